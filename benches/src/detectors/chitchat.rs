//! chitchat's φ: a silence in units of a smoothed mean interval. A suspicion clears the history.
//!
//! # Formula
//!
//! ```text
//! L = μ·h,  μ = (Σx + 5·p)/(n + 5)
//! where h is the threshold (8 in chitchat), Σx and n are sum and number of the last 1,000
//! intervals up to 10 η, and p = 5 η is the prior mean
//! ```
//!
//! When a node is found dead, its window is cleared, but the time of its last heartbeat is kept. A
//! node without intervals in its window is dead at every threshold. So it is dead until its second
//! heartbeat, both at first and after a silence of more than 10 η. The level is a number of mean
//! intervals, not the logarithm of a probability, so it promises nothing.
//!
//! Source: `failure_detector.rs` of chitchat 0.13, whose defaults are 5 s and 10 s with a round of
//! 1 s; `phi_core::ported::ExponentialConfig::chitchat`.

use std::f64::consts::LN_10;

use anyhow::Result;
use phi_core::model::Nanos;
use phi_core::ported::{Exponential, ExponentialConfig};
use phi_core::{Detector, Timestamp};

use super::{ThresholdDetector, model, periods};
use crate::recording::Arrival;

const WINDOW: usize = 1_000;

/// The detector.
pub(crate) struct Chitchat {
    detector: Detector<Exponential<[u64; WINDOW]>>,
    config: ExponentialConfig,
}

impl ThresholdDetector for Chitchat {
    const SOURCE: &'static str = "chitchat 0.13";

    const LEARNS_FROM_VERDICTS: bool = true;

    fn thresholds() -> Vec<f64> {
        periods()
    }

    fn start(period: Nanos) -> Result<Self> {
        let times = |count: u64| Nanos::new(period.get().saturating_mul(count)).into();
        let config = ExponentialConfig::chitchat(times(5), times(10))?;
        let model = Exponential::new([0; WINDOW], config)?;
        Ok(Self { detector: Detector::new(model, Timestamp::ORIGIN), config })
    }

    fn heartbeat(&mut self, arrival: Arrival) {
        self.detector.heartbeat(arrival.at);
    }

    fn heartbeat_after_suspicion(&mut self, arrival: Arrival) {
        let last = self.detector.last();
        if let Ok(fresh) = Exponential::new([0; WINDOW], self.config) {
            self.detector = Detector::new(fresh, last);
        }
        self.detector.heartbeat(last);
        self.heartbeat(arrival);
    }

    fn timeout(&mut self, threshold: f64) -> Nanos {
        if self.detector.samples() == 0 {
            return Nanos::ZERO;
        }
        model::timeout(&self.detector, threshold / LN_10)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the timeout is the one computed by hand. The intervals are 100, 140 and 1,001 ns with
    /// η = 100. The last is too long to be learnt, so the mean is (240 + 5·500)/7 = 391.43. Eight
    /// means are 3,131.4.
    #[test]
    fn timeouts_match_a_manual_calculation() {
        let mut chitchat: Chitchat = model::after_heartbeats(100, &[0, 100, 240, 1_241]);
        assert_eq!(chitchat.timeout(8.0).get(), 3_132);
    }

    /// Goal: after a suspicion, the detector only knows the silence that ended it. If that was too
    /// long to be learnt, the node is dead until its next heartbeat.
    #[test]
    fn a_suspicion_clears_the_history() {
        let at = |at| Arrival { sequence: 90, at: Timestamp::from_nanos(at) };
        for (silence, known) in [(900, 1), (9_000, 0)] {
            let mut chitchat: Chitchat = model::after_heartbeats(100, &[0, 100, 200, 300]);
            chitchat.heartbeat_after_suspicion(at(300 + silence));
            assert_eq!(chitchat.detector.samples(), known, "{silence}");
            assert_eq!(chitchat.timeout(8.0) == Nanos::ZERO, known == 0);
            chitchat.heartbeat_after_suspicion(at(300 + silence + 100));
            assert_eq!(chitchat.detector.samples(), 1, "{silence}: the last one");
        }
    }
}
