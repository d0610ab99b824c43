//! The recent figures of members, for the charts. The agent keeps only the current ones.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use phi_core::Timestamp;
use serde::Serialize;

use crate::api::view::MemberView;

/// How far back the charts reach.
pub(super) const WINDOW: Duration = Duration::from_mins(1);

/// Loss is the mean over this time, and over at least ten heartbeats.
const LOSS_WINDOW: Duration = Duration::from_secs(30);

/// The samples of each member within [`WINDOW`] of its last one, the oldest first.
#[derive(Debug, Default)]
pub(super) struct Series(BTreeMap<String, VecDeque<(Timestamp, Sample)>>);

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
        let samples = self.0.entry(id.to_owned()).or_default();
        let from = now - LOSS_WINDOW;
        let first = samples.iter().find(|(at, it)| *at >= from && it.lost.is_some());
        sample.loss = sample.lost.map(|(lost, interval_s)| {
            let (at, before) =
                first.and_then(|(at, it)| Some((*at, it.lost?.0))).unwrap_or((now, lost));
            let expected = (now - at).as_secs_f64() / interval_s;
            let lost = u32::try_from(lost.saturating_sub(before)).unwrap_or(u32::MAX);
            (f64::from(lost) / expected.max(10.0)).min(1.0)
        });
        while samples.pop_front_if(|(at, _)| *at < now - WINDOW).is_some() {}
        samples.push_back((now, sample));
    }

    /// Drops the members without a recent sample, unless their last minute `is_wanted`.
    pub(super) fn expire(&mut self, now: Timestamp, is_wanted: impl Fn(&str) -> bool) {
        self.0.retain(|id, samples| {
            samples.back().is_some_and(|(at, _)| *at >= now - WINDOW) || is_wanted(id)
        });
    }

    /// Returns the time of the last sample of member `id`.
    pub(super) fn last(&self, id: &str) -> Option<Timestamp> {
        Some(self.0.get(id)?.back()?.0)
    }

    /// Returns the samples of the [`WINDOW`] before `end`, with their ages at that time.
    pub(super) fn of(&self, id: &str, end: Timestamp) -> Vec<Sample> {
        let all = self.0.get(id).into_iter().flatten();
        let recent = all.filter(|(at, _)| end - *at <= WINDOW);
        recent.map(|(at, sample)| Sample { age_s: (end - *at).as_secs_f64(), ..*sample }).collect()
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
    fn samples_expire_unless_they_are_the_last_minute_of_a_wanted_member() {
        let at = |second| Timestamp::ORIGIN + Duration::from_secs(second);
        let sample = Sample { age_s: 0.0, phi: 1.0, rtt_s: None, loss: None, lost: None };
        let mut series = Series::default();
        for second in 0..=600 {
            let ids: &[&str] = if second <= 100 { &["down", "forgotten", "up"] } else { &["up"] };
            for id in ids {
                series.record(id, sample, at(second));
            }
            series.expire(at(second), |id| id == "down");
        }
        assert_eq!(series.0.values().map(VecDeque::len).collect::<Vec<_>>(), [61, 61]);
        assert_eq!(series.of("up", at(650)).len(), 11);
        assert_eq!([series.last("down"), series.last("forgotten")], [Some(at(100)), None]);
        assert_eq!(series.of("down", at(100)).len(), 61);
    }
}
