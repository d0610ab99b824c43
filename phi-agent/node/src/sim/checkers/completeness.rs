//! Completeness: all members report a member down within a limit after it is gone.
//!
//! "All" means the undisturbed members of the majority. The limit starts again when an old datagram
//! of the dead member arrives, because that looks like life. It also starts again for an observer
//! that learns about the member only after it is gone. A recent pause of any member extends the
//! limit as much as it can extend the silence timeout.

use std::collections::BTreeSet;
use std::time::Duration;

use phi_core::Timestamp;

use super::wait_log::WaitLog;
use super::{Checker, Report};
use crate::sim::facts::{Fact, Phase, View};
use crate::sim::history::{Observation, State};
use crate::sim::truth::Truth;

/// A stall extends the silence timeout by up to so many intervals, …
const EXTENSION: u32 = 6;
/// … for so many.
const STALL_MEMORY: u32 = 60;
/// An accuser without voters decides alone after 10 intervals. Up to 6 pass before it accuses, and
/// it then asks one last time.
const ALONE_WITHIN: u32 = 17;

#[derive(Debug, Default)]
pub(super) struct Completeness {
    within: Duration,
    interval: Duration,
    /// When any member last came out of a pause.
    stalled_at: Option<Timestamp>,
    /// Cases that already have a finding: observer, subject, and session of the subject.
    reported: BTreeSet<(usize, usize, u32)>,
    waits: WaitLog,
}

impl Completeness {
    pub(super) fn new(within: Duration, interval: Duration) -> Self {
        Self { within, interval, ..Self::default() }
    }

    /// Returns the limit for a verdict that would be due now.
    fn limit(&self, truth: &Truth) -> Duration {
        let extended = self.within + self.interval * EXTENSION;
        let memory = extended + self.interval * STALL_MEMORY;
        let has_stalled = self.stalled_at.is_some_and(|at| !truth.has_lasted(at, memory));
        if has_stalled { extended } else { self.within }
    }

    /// Returns the members whose end all others must know by now.
    fn overdue<'a>(&self, truth: &'a Truth) -> impl Iterator<Item = (usize, &'a Fact)> + use<'a> {
        let within = self.limit(truth);
        truth.facts().filter(move |(subject, fact)| {
            let gone_for = truth.now - truth.gone_since(*subject);
            matches!(fact.phase, Phase::Crashed | Phase::Dead | Phase::Left)
                && !fact.unaccountable
                && gone_for > within
        })
    }

    /// Returns whether `observer` has had the time for a verdict without any votes.
    fn had_time_alone(&self, observer: usize, subject: usize, view: View, truth: &Truth) -> bool {
        let within = self.interval * ALONE_WITHIN;
        truth.has_lasted(truth.gone_since(subject).max(view.present_since), within)
            && truth.is_in_majority(observer, within)
    }

    fn observers<'a>(&self, truth: &'a Truth) -> impl Iterator<Item = usize> + use<'a> {
        let within = self.limit(truth);
        (0..truth.hosts()).filter(move |host| {
            truth.is_informed(*host, within) && truth.is_in_majority(*host, within)
        })
    }
}

impl Checker for Completeness {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        if let Observation::Wait(news) = observation {
            self.waits.record(*news, truth);
        }
        if let Observation::Pause { begins: false, .. } = observation {
            self.stalled_at = Some(truth.now);
        }
        let Observation::Tick = observation else { return };
        let since = |at| truth.now - at;
        let gone: Vec<_> = self.overdue(truth).collect();
        if gone.is_empty() {
            return;
        }
        let observers = self.observers(truth);
        let pairs = observers.flat_map(|observer| gone.iter().map(move |gone| (observer, gone)));
        for (observer, (subject, fact)) in pairs {
            let is_late = |view: &View| {
                view.state.is_present() && since(view.present_since) > self.limit(truth)
            };
            let Some(view) = truth.view(observer, *subject).filter(is_late) else { continue };
            // Members that never knew the suspect cannot vote, and look like ones behind a cut.
            let mut others =
                (0..truth.hosts()).filter(|host| *host != observer && truth.runs(*host));
            let has_no_voters = others.all(|other| truth.view(other, *subject).is_none());
            if has_no_voters
                && view.state == State::Suspect
                && !self.had_time_alone(observer, *subject, view, truth)
            {
                continue;
            }
            if self.reported.insert((observer, *subject, fact.sessions)) {
                let mut sentences = vec![format!(
                    "n{observer} reports n{subject} {}, but n{subject} has been gone for {:.1} s",
                    view.state.as_str(),
                    since(fact.since).as_secs_f64(),
                )];
                sentences.extend(self.waits.explain(observer, *subject, fact.since, truth));
                report(sentences.join(". "));
            }
        }
    }

    fn is_in_force(&self, truth: &Truth) -> bool {
        self.overdue(truth).next().is_some() && self.observers(truth).next().is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checkers::settled::{FIRST, Stage};

    fn stage() -> Stage<Completeness> {
        Stage::new(3, Completeness::new(Duration::from_secs(10), Duration::from_secs(1)))
    }

    #[test]
    fn only_an_accuser_without_voters_gets_the_time_to_decide_alone() {
        for (has_voter, limit_s) in [(true, 10), (false, 16)] {
            let mut stage = stage();
            stage.says(0, 1, State::Alive, FIRST).says(1, 0, State::Alive, FIRST);
            stage.says(0, 2, State::Suspect, FIRST).wait(20);
            if has_voter {
                stage.says(1, 2, State::Down, FIRST);
            }
            stage.truth.ended(2, Phase::Dead);
            assert_eq!([limit_s, 1].map(|seconds| stage.wait(seconds).found.len()), [0, 1]);
        }
    }

    #[test]
    fn only_a_recent_pause_extends_the_limit() {
        for (calm_s, limit_s) in [(59, 16), (70, 10)] {
            let mut stage = stage();
            stage.all_meet().show(&Observation::Pause { host: 2, begins: false }).wait(calm_s);
            stage.truth.ended(2, Phase::Dead);
            assert_eq!([limit_s, 1].map(|seconds| stage.wait(seconds).found.len()), [0, 2]);
        }
    }

    /// Goal: an observer that does not notice a death is reported, and only once.
    #[test]
    fn the_dead_must_be_noticed() {
        let mut stage = stage();
        stage.all_meet().wait(20);
        stage.truth.ended(2, Phase::Dead);
        stage.wait(5).says(0, 2, State::Down, FIRST);
        stage.wait(4).wait(2).wait(1);
        assert_eq!(stage.found, ["n1 reports n2 alive, but n2 has been gone for 11.0 s"]);
    }

    /// Goal: a late datagram of the dead member starts the limit again for all observers. Another
    /// late datagram starts it again only for its receiver.
    #[test]
    fn late_datagrams_look_like_life() {
        let mut stage = stage();
        stage.all_meet().wait(20);
        stage.truth.ended(2, Phase::Dead);
        stage.wait(9);
        stage.truth.heard(2, 1, Duration::from_secs(9));
        stage.wait(9);
        stage.truth.heard(0, 1, Duration::from_secs(5));
        stage.wait(2);
        assert_eq!(stage.found, ["n0 reports n2 alive, but n2 has been gone for 20.0 s"]);
        stage.wait(9);
        assert_eq!(stage.found.len(), 2, "{:?}", stage.found);
    }

    /// Goal: the limit starts again for an observer that was disturbed.
    #[test]
    fn disturbed_observers_get_more_time() {
        let mut stage = stage();
        stage.all_meet().wait(20).says(0, 2, State::Down, FIRST);
        stage.truth.ended(2, Phase::Crashed);
        stage.truth.disturb(1, true);
        stage.wait(15);
        stage.truth.disturb(1, false);
        stage.wait(9);
        assert!(stage.found.is_empty(), "{:?}", stage.found);
        stage.wait(2);
        assert_eq!(stage.found.len(), 1);
    }
}
