//! The recent figures of members, for the charts. The agent keeps only the current ones.

use std::collections::VecDeque;
use std::time::Duration;

use phi_core::Timestamp;
use serde::Serialize;

use crate::api::view::MemberView;

/// How far back the charts reach.
pub(super) const WINDOW: Duration = Duration::from_secs(60);

/// Loss is the mean over this time, and over at least ten heartbeats.
const LOSS_WINDOW: Duration = Duration::from_secs(30);

/// The samples of all members within [`WINDOW`], the oldest first.
#[derive(Debug, Default)]
pub(super) struct Series(VecDeque<(Timestamp, String, Sample)>);

#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct Sample {
    age_s: f64,
    phi: f64,
    rtt_s: Option<f64>,
    /// The share of heartbeats that were lost in the [`LOSS_WINDOW`] before.
    loss: Option<f64>,
    /// The heartbeats that were lost in all, and the time between two.
    #[serde(skip)]
    lost: Option<(u64, f64)>,
}

impl Sample {
    /// Returns the figures of `member`, if it has any. Other observers report only φ.
    pub(super) fn of(member: &MemberView) -> Option<Self> {
        let rtt_s = member.rtt_s.filter(|_| member.observed);
        Some(Self {
            age_s: 0.0,
            phi: member.phi?,
            rtt_s,
            loss: None,
            lost: member.observed.then_some((member.lost, member.mean_s)),
        })
    }
}

impl Series {
    pub(super) fn record(&mut self, id: &str, mut sample: Sample, now: Timestamp) {
        let from = now - LOSS_WINDOW;
        let first = self.0.iter().find(|(at, of, it)| of == id && *at >= from && it.lost.is_some());
        sample.loss = sample.lost.map(|(lost, interval_s)| {
            let (at, before) =
                first.and_then(|(at, _, it)| Some((*at, it.lost?.0))).unwrap_or((now, lost));
            let expected = (now - at).as_secs_f64() / interval_s;
            let lost = u32::try_from(lost.saturating_sub(before)).unwrap_or(u32::MAX);
            (f64::from(lost) / expected.max(10.0)).min(1.0)
        });
        while self.0.front().is_some_and(|(at, ..)| *at < now - WINDOW) {
            self.0.pop_front();
        }
        self.0.push_back((now, id.to_owned(), sample));
    }

    pub(super) fn of(&self, id: &str, now: Timestamp) -> Vec<Sample> {
        let age = |at: &Timestamp| now - *at;
        let own = self.0.iter().filter(|(at, of, _)| of == id && age(at) <= WINDOW);
        own.map(|(at, _, sample)| Sample { age_s: age(at).as_secs_f64(), ..*sample }).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loss_is_a_share_of_the_recent_heartbeats() {
        let at = |second| Timestamp::ORIGIN + Duration::from_secs(second);
        let mut series = Series::default();
        for second in 0..=100 {
            let lost = Some((1_000 + second / 5, 1.0));
            series.record(
                "a",
                Sample { age_s: 0.0, phi: 1.0, rtt_s: None, loss: None, lost },
                at(second),
            );
        }
        assert_eq!(series.of("a", at(100)).last().unwrap().loss, Some(0.2));
    }

    #[test]
    fn samples_expire_also_if_their_member_is_gone() {
        let at = |second| Timestamp::ORIGIN + Duration::from_secs(second);
        let sample = Sample { age_s: 0.0, phi: 1.0, rtt_s: None, loss: None, lost: None };
        let mut series = Series::default();
        series.record("gone", sample, at(0));
        (1..=600).for_each(|second| series.record("here", sample, at(second)));
        assert_eq!(series.0.len(), 61);
        assert_eq!(series.of("here", at(650)).len(), 11);
        assert!(series.of("gone", at(600)).is_empty());
    }
}
