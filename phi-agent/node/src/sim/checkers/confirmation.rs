//! Confirmation: an agent that stops gets one, unless it can reach no member that stays.

use std::time::Duration;

use super::{Checker, Report};
use crate::sim::history::{Observation, Stop};
use crate::sim::truth::Truth;

/// An agent must use a link that works throughout this last part of its wait.
const LAST: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct Confirmation;

impl Checker for Confirmation {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        let Observation::Stop(Stop { host, confirmed_by: None, is_alone, .. }) = *observation
        else {
            return;
        };
        let Some(fact) = truth.fact(host) else { return };
        let could_run = fact.disturbances == 0 && truth.has_lasted(fact.calm_since, LAST);
        // An agent that lists no member as up does not wait, so it may have had no such second.
        let has_waited = !is_alone || truth.has_lasted(fact.since, LAST);
        if !could_run || !has_waited || fact.unaccountable {
            return;
        }
        let can_reach = |other: &usize| {
            truth.is_calm(*other, LAST)
                && truth.can_meet(host, *other, LAST)
                && truth.knows(host, *other, LAST)
        };
        if let Some(other) = (0..truth.hosts()).filter(|other| *other != host).find(can_reach) {
            report(format!("n{host} has stopped without a confirmation, but reaches n{other}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checkers::settled::Stage;

    fn findings(stop: Stop<'_>, waits_s: u64, heals_after_s: u64) -> usize {
        let mut stage = Stage::new(2, Confirmation);
        stage.truth.set_known(0, &[1]);
        stage.wait(20).truth.close(0, 1, true);
        stage.truth.leaves(0);
        stage.wait(heals_after_s).truth.close(0, 1, false);
        stage.wait(waits_s - heals_after_s).show(&Observation::Stop(stop)).found.len()
    }

    #[test]
    fn a_stop_without_a_confirmation_is_found_if_a_link_worked_in_its_last_second() {
        let unconfirmed = Stop::default();
        assert_eq!(findings(unconfirmed, 6, 5), 1);
        assert_eq!(findings(unconfirmed, 6, 6), 0);
        assert_eq!(findings(Stop { is_alone: true, ..unconfirmed }, 6, 5), 1);
        assert_eq!(findings(Stop { confirmed_by: Some(1), ..unconfirmed }, 6, 5), 0);
    }
}
