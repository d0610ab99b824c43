//! Keeps an instance that fails again and again from reloading a proxy each time.

use std::time::Duration;

use phi_core::Timestamp;

use crate::wire::service::Service;
use crate::wire::service::ServiceReason::{Alive, CheckFailed, CheckTimeout, Exited, Killed};

/// An instance flaps after three outages within this time, …
const OUTAGES_WITHIN: Duration = Duration::from_mins(1);
/// … until it has been up for so long.
const STEADY_FOR: Duration = Duration::from_secs(30);

/// The recent outages of one instance.
#[derive(Clone, Copy, Debug)]
pub(super) struct Flapping {
    /// Until when the last two outages count, the older one first.
    counts_until: [Timestamp; 2],
    up_since: Option<Timestamp>,
    flaps: bool,
}

impl Flapping {
    pub(super) const NEVER: Self =
        Self { counts_until: [Timestamp::ORIGIN; 2], up_since: None, flaps: false };

    /// Follows what the instance's own agent has `written`, so warnings about its host never count.
    pub(super) fn after(mut self, written: &Service, now: Timestamp) -> Self {
        if self.ends_at().is_some_and(|at| now >= at) {
            self.flaps = false;
        }
        if written.is_job() {
            return Self::NEVER; // each success clears its alarm
        }
        if written.reason == Alive || written.was_up {
            self.up_since.get_or_insert(now);
            return self;
        }
        let was_up = self.up_since.take().is_some();
        if was_up && matches!(written.reason, CheckFailed | CheckTimeout | Exited | Killed) {
            let [older, newer] = self.counts_until;
            self.flaps |= now < older;
            self.counts_until = [newer, now + OUTAGES_WITHIN];
        }
        self
    }

    pub(super) const fn flaps(self) -> bool {
        self.flaps
    }

    /// Returns when it stops flapping, unless it fails again.
    pub(super) fn ends_at(self) -> Option<Timestamp> {
        self.up_since.filter(|_| self.flaps).map(|since| since + STEADY_FOR)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::service::ServiceReason::{self, Ended, Maintenance, Starting};

    /// Returns in which seconds an instance flaps that has `reason` in the seconds of `outages`.
    fn flapping_seconds(reason: ServiceReason, outages: &[u64]) -> Vec<u64> {
        let mut flapping = Flapping::NEVER;
        let flaps = |second: &u64| {
            let reason = if outages.contains(second) { reason } else { Alive };
            let now = Timestamp::ORIGIN + Duration::from_secs(*second);
            flapping = flapping.after(&Service::new("web".parse().unwrap(), reason), now);
            flapping.flaps()
        };
        (0..300).filter(flaps).collect()
    }

    #[test]
    fn three_outages_in_a_minute_flap_until_it_has_been_up_for_thirty_seconds() {
        for reason in [CheckFailed, CheckTimeout, Exited, Killed] {
            assert_eq!(flapping_seconds(reason, &[1, 3, 60]), (60..91).collect::<Vec<_>>());
            assert_eq!(flapping_seconds(reason, &[1, 3, 60, 89]), (60..120).collect::<Vec<_>>());
            assert!(flapping_seconds(reason, &[1, 3, 61]).is_empty());
            assert!(flapping_seconds(reason, &[1, 2, 3, 4, 5, 9]).is_empty());
        }
    }

    #[test]
    fn a_job_never_flaps() {
        let mut flapping = Flapping::NEVER;
        for reason in [Alive, Exited].into_iter().cycle().take(20) {
            let job = Service { is_declared: true, ..Service::new("job".parse().unwrap(), reason) };
            flapping = flapping.after(&job, Timestamp::ORIGIN);
        }
        assert!(!flapping.flaps());
    }

    #[test]
    fn planned_work_never_flaps() {
        for reason in [Ended, Maintenance, Starting] {
            assert!(flapping_seconds(reason, &[1, 3, 5, 7, 9]).is_empty());
        }
    }
}
