//! The presets of `phi_core::Peers`, with their limits for silences.
//!
//! # Formula
//!
//! ```text
//! Peers::new:         L = clamp(L of `calibrated` at φ = 4, 3 η, 30 η)
//! Peers::responsive:  the same, but at most the limit of `phi_core::Responsive`
//! ```
//!
//! A suspected silence of more than 10 η is not learnt, unless it directly follows another silence
//! of that length.
//!
//! `Peers` needs the clock of `std` and regular polls, so this uses a `Detector`. A test compares
//! both.

use std::time::Duration;

use anyhow::Result;
use phi_core::model::{Model, Nanos};
use phi_core::{Calibrated, Detector, Responsive, Timestamp};

use super::{Entry, ThresholdDetector, constant, model};
use crate::recording::Arrival;

/// The threshold of both presets.
pub(super) const THRESHOLD: f64 = 4.0;

/// Only a silence of more periods can be an outage.
const OUTAGE_PERIODS: u32 = 10;

/// Returns both presets, and a fixed timeout that is about as quick as the first.
pub(crate) fn presets() -> [Entry; 3] {
    [
        Entry::new::<Preset<Responsive>>("responsive", "phi-core, the quick preset")
            .known_as("phi, Peers::responsive")
            .shipped_with(THRESHOLD),
        Entry::new::<Preset<Calibrated>>("new", "phi-core, the patient preset")
            .known_as("phi, Peers::new")
            .shipped_with(THRESHOLD),
        Entry::new::<constant::Constant>("constant", "a fixed timeout")
            .known_as("fixed timeout of 5")
            .shipped_with(5.0),
    ]
}

trait PresetModel: Model + Sized {
    fn of(period: Duration) -> Result<Self>;
}

impl PresetModel for Responsive {
    fn of(period: Duration) -> Result<Self> {
        Ok(Self::new(period)?)
    }
}

impl PresetModel for Calibrated {
    fn of(period: Duration) -> Result<Self> {
        Ok(Self::new(period)?.with_longest_silence(period * 30)?)
    }
}

struct Preset<M> {
    detector: Detector<M>,
    period: Duration,
    is_heard: bool,
    /// When the last long silence ended.
    returned: Option<Timestamp>,
}

impl<M: PresetModel> Preset<M> {
    fn ends_long_silence(&self, arrival: Arrival) -> bool {
        self.is_heard && self.detector.elapsed(arrival.at) > self.period * OUTAGE_PERIODS
    }
}

impl<M: PresetModel> ThresholdDetector for Preset<M> {
    const SOURCE: &'static str = "phi-core";

    const LEARNS_FROM_VERDICTS: bool = true;

    fn thresholds() -> Vec<f64> {
        vec![THRESHOLD]
    }

    fn start(period: Nanos) -> Result<Self> {
        let detector = Detector::new(M::of(period.into())?, Timestamp::ORIGIN);
        Ok(Self { detector, period: period.into(), is_heard: false, returned: None })
    }

    fn heartbeat(&mut self, arrival: Arrival) {
        if self.ends_long_silence(arrival) {
            self.returned = Some(arrival.at);
        }
        self.is_heard = true;
        self.detector.heartbeat_seq(arrival.sequence, arrival.at);
    }

    fn heartbeat_after_suspicion(&mut self, arrival: Arrival) {
        let last = self.detector.last();
        let is_slow = self.returned.is_some_and(|at| last < at.saturating_add(self.period / 2));
        if self.ends_long_silence(arrival) && !is_slow {
            self.detector.resume(last);
        }
        self.heartbeat(arrival);
    }

    fn timeout(&mut self, threshold: f64) -> Nanos {
        model::timeout(&self.detector, threshold).max((self.period * 3).into())
    }
}

#[cfg(test)]
mod tests {
    use phi_core::{Change, Clock, Peers};

    use super::*;
    use crate::recording::Trace;
    use crate::worlds::World;

    fn down_before(peers: &mut Peers<()>, clock: Clock, end: Timestamp) -> Option<Timestamp> {
        loop {
            let now = peers.next_deadline().filter(|at| clock.at(*at) < end)?;
            if std::iter::from_fn(|| peers.poll(now)).last() == Some(Change::Down(())) {
                return Some(clock.at(now));
            }
        }
    }

    /// Goal: the real `Peers` reports `Down` exactly when these detectors time out.
    #[test]
    fn presets_are_those_of_peers() {
        let trace = World::parse("lossburst").expect("known").trace();
        compare_with_peers(&trace);
        for seed in 0..30 {
            let mut random = fastrand::Rng::with_seed(seed);
            let mut at = Timestamp::ORIGIN;
            // In each thousand, some heartbeats come in bursts and after long silences.
            let arrivals = (0..3_000).map(|sequence| {
                let is_troubled = sequence % 1_000 > 990;
                let periods = random.choice([0.2, 1.0, 16.0]).filter(|_| is_troubled);
                let periods = periods.unwrap_or(1.0) * (0.5 + random.f64());
                at = at.saturating_add(Duration::from(trace.period).mul_f64(periods));
                Arrival { sequence, at }
            });
            compare_with_peers(&Trace { arrivals: arrivals.collect(), ..trace.clone() });
        }
    }

    fn compare_with_peers(trace: &Trace) {
        for (entry, preset) in presets().iter().zip([Peers::responsive, Peers::new]) {
            let (mut peers, clock) = (preset(trace.period.into()), Clock::new());
            let mut detector = (entry.start)(trace).expect("legal");
            let (mut real, mut replayed) = (Vec::new(), Vec::new());
            let ends = trace.arrivals.iter().skip(1).map(|next| next.at);
            let last = trace.arrivals.last().expect("arrivals").at;
            let ends = ends.chain([last.saturating_add(Duration::from(trace.period) * 31)]);
            let mut suspects = false;
            for (arrival, end) in trace.arrivals.iter().zip(ends) {
                peers.heartbeat_at((), Some(arrival.sequence), clock.instant(arrival.at));
                real.extend(down_before(&mut peers, clock, end));
                detector.on_heartbeat(*arrival, suspects);
                let deadline = arrival.at.saturating_add(detector.timeout_at(THRESHOLD));
                suspects = deadline < end;
                replayed.extend(suspects.then_some(deadline));
            }
            assert!(real.len() > 1);
            assert_eq!(real, replayed, "{}", entry.name);
        }
    }
}
