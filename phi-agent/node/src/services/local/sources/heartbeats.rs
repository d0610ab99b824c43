//! A service that sends its own heartbeats. Its silence is evidence about it.

use phi_core::Timestamp;

use super::rhythm::{Reports, Terms};
use crate::services::failure::Evidence;
use crate::services::local::check::{CheckId, OwnCheck};
use crate::services::local::report::{Beat, ServiceError};
use crate::services::local::saved::{Calendar, Saved};
use crate::wire::service::ServiceReason::{self, Ended};

#[derive(Debug)]
pub(in crate::services::local) struct ByHeartbeats {
    pub(super) reports: Reports,
    /// Whether the service has sent one to this process. Otherwise it is only known from the disk.
    has_reported: bool,
}

impl ByHeartbeats {
    pub(super) const fn new(reports: Reports) -> Self {
        Self { reports, has_reported: false }
    }

    /// Continues the `reports` of a reporter with a first heartbeat.
    pub(super) fn take_over(
        reports: Reports,
        beat: &Beat,
        now: Timestamp,
    ) -> Result<Self, ServiceError> {
        let mut it = Self::new(reports);
        it.record(beat, true, now)?;
        Ok(it)
    }

    /// Records a report. Returns whether the disk must learn of it, even in the same state.
    pub(super) fn on_report(&mut self, beat: &Beat, now: Timestamp) -> Result<bool, ServiceError> {
        let is_new_sender = !self.has_reported;
        let has_changed = self.record(beat, is_new_sender, now)?;
        Ok(is_new_sender || has_changed || self.reports.is_rare())
    }

    fn record(
        &mut self,
        beat: &Beat,
        is_new_sender: bool,
        now: Timestamp,
    ) -> Result<bool, ServiceError> {
        // A single heartbeat keeps the flags that it omits.
        let terms = Terms {
            grace: beat.grace.or_else(|| self.reports.grace()),
            port: beat.port.or_else(|| self.reports.port_number()),
            is_new_port: is_new_sender && beat.port.is_some(),
            awaits_port: false,
            // Each such report is the end of another run of the job.
            is_new_end: beat.reason == Ended,
            may_warm_up: false,
        };
        let has_changed = self.reports.record(beat, terms, now)?;
        self.has_reported = true;
        Ok(has_changed)
    }

    pub(super) fn save(&self, saved: &mut Saved, calendar: Calendar) {
        self.reports.save(saved, self.reason(), self.reports.job_deadline(), calendar);
    }

    pub(super) fn judge(&mut self, then: Timestamp, now: Timestamp) {
        self.reports.judge(self.reports.limit(), then, now);
    }

    pub(super) fn reason(&self) -> ServiceReason {
        self.reports.reason()
    }

    pub(super) fn evidence(&self) -> Evidence<'static> {
        if self.reports.is_from_disk() {
            return Evidence::Outdated;
        }
        if !self.has_reported {
            return Evidence::Nothing;
        }
        self.reports.evidence_of_word().unwrap_or_else(|| Evidence::Heartbeats {
            says_failed: self.reports.last_report.says_failed(),
            have_stopped: self.reports.has_stopped(),
        })
    }

    pub(super) fn is_waiting(&self) -> bool {
        self.reports.needs_port_after_crash() || self.reports.is_waiting()
    }

    pub(super) fn take_check(&mut self, id: CheckId, now: Timestamp) -> Option<OwnCheck> {
        if !self.reports.needs_port_after_crash() {
            return None;
        }
        self.reports.take_connect(id, true, now)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::wire::service::ServiceReason::{Alive, Silent};

    const TICK: Duration = Duration::from_millis(250);
    const TICKS_PER_BEAT: u32 = 4;

    struct Service {
        source: ByHeartbeats,
        now: Timestamp,
    }

    impl Service {
        fn new() -> Self {
            let reports = Reports::new(TICK * TICKS_PER_BEAT, Timestamp::ORIGIN).unwrap();
            Self { source: ByHeartbeats::new(reports), now: Timestamp::ORIGIN }
        }

        /// Sends a heartbeat after a silence. Returns the tick at which that took the service down.
        fn beat_after(&mut self, ticks: u32) -> Option<u32> {
            let mut down_at = None;
            for tick in 1..=ticks {
                self.now = self.now + TICK;
                self.source.judge(self.now, self.now);
                let is_down = self.source.reason() == Silent;
                down_at = down_at.or_else(|| is_down.then_some(tick));
            }
            self.source.on_report(&Beat::own("a".parse().unwrap(), 1, Alive), self.now).unwrap();
            assert_eq!(self.source.reason(), Alive);
            down_at
        }

        fn live(&mut self, beats: u32) {
            for _ in 0..beats {
                assert_eq!(self.beat_after(TICKS_PER_BEAT), None);
            }
        }
    }

    /// Goal: no crash loop teaches the detector to wait, at any age and however short the lives.
    #[test]
    fn each_crash_of_a_loop_is_noticed_as_fast_as_the_first() {
        for seed in 0..60 {
            let mut random = fastrand::Rng::with_seed(seed);
            let mut service = Service::new();
            service.live(random.choice([1, 60, 3_600]).unwrap());
            let longest_silence = random.choice([8, 20, 60]).unwrap() * TICKS_PER_BEAT;
            let longest_life = random.choice([0, 10, 60]).unwrap();
            let first = service.beat_after(longest_silence).expect("the first crash is noticed");
            for _ in 0..60 {
                service.live(random.u32(..=longest_life));
                let down_at = service.beat_after(random.u32(first..=longest_silence));
                assert!(down_at.is_some_and(|tick| tick <= first), "seed {seed}: {down_at:?}");
            }
        }
    }
}
