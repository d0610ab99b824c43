//! The recent figures of members, for the charts. The agent keeps only the current ones.

use std::collections::VecDeque;
use std::time::Duration;

use phi_core::Timestamp;
use serde::Serialize;

use crate::api::view::MemberView;

/// How far back the charts reach.
pub(super) const WINDOW: Duration = Duration::from_secs(60);

/// The samples of all members within [`WINDOW`], the oldest first.
#[derive(Debug, Default)]
pub(super) struct Series(VecDeque<(Timestamp, String, Sample)>);

#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct Sample {
    age_s: f64,
    phi: f64,
    rtt_s: Option<f64>,
    lost: Option<u64>,
}

impl Sample {
    /// Returns the figures of `member`, if it has any. Other observers report only φ.
    pub(super) fn of(member: &MemberView) -> Option<Self> {
        let rtt_s = member.rtt_s.filter(|_| member.observed);
        Some(Self {
            age_s: 0.0,
            phi: member.phi?,
            rtt_s,
            lost: member.observed.then_some(member.lost),
        })
    }
}

impl Series {
    pub(super) fn record(&mut self, id: &str, sample: Sample, now: Timestamp) {
        while self.0.front().is_some_and(|(at, ..)| *at < now.saturating_sub(WINDOW)) {
            self.0.pop_front();
        }
        self.0.push_back((now, id.to_owned(), sample));
    }

    pub(super) fn of(&self, id: &str, now: Timestamp) -> Vec<Sample> {
        let age = |at: &Timestamp| Duration::from(now.saturating_since(*at));
        let own = self.0.iter().filter(|(at, of, _)| of == id && age(at) <= WINDOW);
        own.map(|(at, _, sample)| Sample { age_s: age(at).as_secs_f64(), ..*sample }).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn samples_expire_also_if_their_member_is_gone() {
        let at = |second| Timestamp::ORIGIN.saturating_add(Duration::from_secs(second));
        let sample = Sample { age_s: 0.0, phi: 1.0, rtt_s: None, lost: None };
        let mut series = Series::default();
        series.record("gone", sample, at(0));
        (1..=600).for_each(|second| series.record("here", sample, at(second)));
        assert_eq!(series.0.len(), 61);
        assert_eq!(series.of("here", at(650)).len(), 11);
        assert!(series.of("gone", at(600)).is_empty());
    }
}
