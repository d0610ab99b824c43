//! Bertier's detector: Chen's expected arrival with an adaptive margin. The margin follows the
//! errors of the expectation, as TCP's retransmission timer follows round-trip times.
//!
//! # Formula
//!
//! ```text
//! L = EA_{k+1} + β·delay + h·var − t_k
//! after each arrival:  err = t_k − EA_k − delay
//!                      delay += γ·err,   var += γ·(|err| − var);   both 0 at first
//! where EA is the expected arrival from the last 1,000 (see `recent.rs`), t_k the last arrival,
//! h the threshold, β = 1, γ = 0.1
//! ```
//!
//! The paper sets h (called φ there) to 4. Here all values of h are measured. The paper assumes
//! numbers without gaps. Here a heartbeat after a lost one is expected one period later.
//!
//! Source: Bertier, Marin, Sens: Implementation and performance evaluation of an adaptable failure
//! detector, DSN 2002. γ is the one of Jacobson's estimator, from the same paper.

use anyhow::Result;
use phi_core::Timestamp;
use phi_core::model::Nanos;

use super::recent::Recent;
use super::{ThresholdDetector, decades, to_nanos};
use crate::recording::Arrival;

const GAMMA: f64 = 0.1;

/// The detector.
pub(crate) struct Bertier {
    recent: Recent<1_000>,
    period: Nanos,
    last: Option<(Arrival, f64)>,
    delay_ns: f64,
    var_ns: f64,
}

impl Bertier {
    /// Returns the part of the timeout that does not depend on the threshold (ns).
    fn base_ns(&self) -> f64 {
        self.last.map_or(f64::INFINITY, |(_, expected_ns)| expected_ns) + self.delay_ns
    }

    /// Returns how much later than expected `at` is (ns). Each heartbeat that was lost before
    /// `sequence` moves the expected time by one period.
    fn lateness_ns(&self, sequence: u64, at: Timestamp) -> Option<f64> {
        let (last, expected_ns) = self.last?;
        let lost = (sequence - last.sequence).saturating_sub(1) as f64;
        let since_ns = at.saturating_since(last.at).get() as f64;
        Some(since_ns - expected_ns - lost * self.period.get() as f64)
    }
}

impl ThresholdDetector for Bertier {
    const SOURCE: &'static str = "Bertier, Marin, Sens 2002";

    const NEEDS_SCHEDULE: bool = true;

    fn thresholds() -> Vec<f64> {
        decades(-2, 5)
    }

    fn start(period: Nanos) -> Result<Self> {
        Ok(Self { recent: Recent::new(), period, last: None, delay_ns: 0.0, var_ns: 0.0 })
    }

    fn heartbeat(&mut self, arrival: Arrival) {
        if let Some(late_ns) = self.lateness_ns(arrival.sequence, arrival.at) {
            let error_ns = late_ns - self.delay_ns;
            self.delay_ns += GAMMA * error_ns;
            self.var_ns += GAMMA * (error_ns.abs() - self.var_ns);
        }
        self.recent.record(arrival);
        self.last = self.recent.expected_ns(self.period).map(|expected| (arrival, expected));
    }

    fn timeout(&mut self, threshold: f64) -> Nanos {
        to_nanos(self.base_ns() + threshold * self.var_ns)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: three arrivals give the values computed by hand, with η = 10. The first is at 0. The
    /// second is at 14, but expected at 10: err 4, delay 0.4, var 0.4. The third is at 30, but
    /// expected at 22: err 30 − 22 − 0.4 = 7.6, delay 1.16, var 1.12. The next is expected at (0 +
    /// 4 + 10)/3 + 30 = 34.667.
    #[test]
    fn three_arrivals_match_a_manual_calculation() {
        let mut bertier = Bertier::start(Nanos::new(10)).expect("legal");
        for (sequence, at) in [(0, 0), (1, 14), (2, 30)] {
            bertier.heartbeat(Arrival { sequence, at: Timestamp::from_nanos(at) });
        }
        assert!((bertier.delay_ns - 1.16).abs() < 1e-12, "{}", bertier.delay_ns);
        assert!((bertier.var_ns - 1.12).abs() < 1e-12, "{}", bertier.var_ns);
        let silence = 4.0 + 2.0 / 3.0 + 1.16;
        assert!((bertier.base_ns() - silence).abs() < 1e-12, "{}", bertier.base_ns());
        assert_eq!(bertier.timeout(100.0).get(), (silence + 112.0).round() as u64);
    }

    /// Goal: if all heartbeats were exactly on time, no threshold tolerates a late one.
    #[test]
    fn without_errors_only_the_expected_time_counts() {
        let mut bertier = Bertier::start(Nanos::new(10)).expect("legal");
        for (sequence, at) in [(0, 0), (1, 10), (2, 20)] {
            bertier.heartbeat(Arrival { sequence, at: Timestamp::from_nanos(at) });
        }
        assert_eq!([0.01, 1e5].map(|h| bertier.timeout(h).get()), [10, 10]);
    }
}
