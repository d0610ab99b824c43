//! Chen's detector with estimated arrivals: a constant margin after the expected arrival.
//!
//! # Formula
//!
//! ```text
//! L = EA − t_k + h·η
//! where EA is the expected arrival of the next heartbeat (see `recent.rs`), t_k the last arrival,
//! h the threshold (the margin α in periods), η the nominal period
//! ```
//!
//! The window is 32, as in the paper's simulations of NFD-E, or 1,000, as in later papers that
//! compare with it. The paper assumes that senders keep their period exactly. For senders that
//! drift, the variant `-est` estimates η from the first and the last arrival in the window.
//!
//! Source: \[Chen02\] Chen, Toueg, Aguilera: On the quality of service of failure detectors, IEEE
//! Transactions on Computers 51(5), 2002.

use anyhow::Result;
use phi_core::model::Nanos;

use super::recent::Recent;
use super::{ThresholdDetector, decades, to_nanos};
use crate::recording::Arrival;

/// The detector with `WINDOW` arrivals. The period is estimated if `ESTIMATED` is set, else
/// nominal.
pub(crate) struct Chen<const WINDOW: usize, const ESTIMATED: bool> {
    recent: Recent<WINDOW>,
    period: Nanos,
}

impl<const WINDOW: usize, const ESTIMATED: bool> Chen<WINDOW, ESTIMATED> {
    /// Returns the time from the last arrival to the expected one (ns).
    fn expected_ns(&self) -> f64 {
        let estimated = ESTIMATED.then(|| self.recent.estimated_period()).flatten();
        let period = estimated.unwrap_or(self.period);
        self.recent.expected_ns(period).unwrap_or(f64::INFINITY)
    }
}

impl<const WINDOW: usize, const ESTIMATED: bool> ThresholdDetector for Chen<WINDOW, ESTIMATED> {
    const SOURCE: &'static str = "Chen, Toueg, Aguilera 2002";

    const NEEDS_SCHEDULE: bool = true;

    fn thresholds() -> Vec<f64> {
        decades(-3, 4)
    }

    fn start(period: Nanos) -> Result<Self> {
        Ok(Self { recent: Recent::new(), period })
    }

    fn heartbeat(&mut self, arrival: Arrival) {
        self.recent.record(arrival);
    }

    fn timeout(&mut self, threshold: f64) -> Nanos {
        to_nanos(self.expected_ns() + threshold * self.period.get() as f64)
    }
}

#[cfg(test)]
mod tests {
    use phi_core::Timestamp;

    use super::*;

    fn timeout<const ESTIMATED: bool>(threshold: f64) -> u64 {
        let mut chen = Chen::<32, ESTIMATED>::start(Nanos::new(10)).expect("legal");
        for (sequence, at) in [(1, 13), (2, 25), (4, 50)] {
            chen.heartbeat(Arrival { sequence, at: Timestamp::from_nanos(at) });
        }
        chen.timeout(threshold).get()
    }

    /// Goal: the timeout is the one computed by hand, with the arrivals of the test in `recent.rs`
    /// and a margin of 2 periods. With the estimated period of 12, the shifted arrivals are 1, 1
    /// and 2. Their mean is 4/3, so the next arrival is expected at 61.3.
    #[test]
    fn timeouts_match_a_manual_calculation() {
        assert_eq!(timeout::<false>(2.0), 6 + 20);
        assert_eq!(timeout::<true>(2.0), 11 + 20);
    }
}
