//! Two-window Chen (2W-FD): a short and a long window each predict the next arrival. The later
//! prediction counts.
//!
//! # Formula
//!
//! ```text
//! L = max(EA_1, EA_1000) − t_k + h·η
//! where EA_n is the expected arrival from the last n (see `recent.rs`), t_k the last arrival,
//! h the threshold (the margin in periods), η the nominal period
//! ```
//!
//! The paper tried several sizes and found windows of 1 and 1,000 best.
//!
//! Source: Tomsic, Sens, Garcia, Arantes, Sopena: 2W-FD: a failure detector algorithm with `QoS`,
//! IPDPS 2015.

use anyhow::Result;
use phi_core::model::Nanos;

use super::recent::Recent;
use super::{ThresholdDetector, decades, to_nanos};
use crate::recording::Arrival;

/// The detector.
pub(crate) struct TwoWindow {
    long: Recent<1_000>,
    period: Nanos,
}

impl TwoWindow {
    /// Returns the later prediction (ns after the last arrival). A window of one always predicts
    /// one period.
    fn expected_ns(&self) -> f64 {
        let long = self.long.expected_ns(self.period).unwrap_or(f64::INFINITY);
        long.max(self.period.get() as f64)
    }
}

impl ThresholdDetector for TwoWindow {
    const SOURCE: &'static str = "Tomsic et al. 2015";

    const NEEDS_SCHEDULE: bool = true;

    fn thresholds() -> Vec<f64> {
        decades(-3, 4)
    }

    fn start(period: Nanos) -> Result<Self> {
        Ok(Self { long: Recent::new(), period })
    }

    fn heartbeat(&mut self, arrival: Arrival) {
        self.long.record(arrival);
    }

    fn timeout(&mut self, threshold: f64) -> Nanos {
        to_nanos(self.expected_ns() + threshold * self.period.get() as f64)
    }
}

#[cfg(test)]
mod tests {
    use phi_core::Timestamp;

    use super::*;

    /// Goal: the later prediction counts, as computed by hand with η = 10. After arrivals at 0 and
    /// 16, the long window predicts 23 and the short one 26. After 0 and 4, they predict 17 and 14.
    #[test]
    fn the_later_prediction_counts() {
        for (second, timeout) in [(16, 10 + 5), (4, 13 + 5)] {
            let mut detector = TwoWindow::start(Nanos::new(10)).expect("legal");
            for (sequence, at) in [(0, 0), (1, second)] {
                detector.heartbeat(Arrival { sequence, at: Timestamp::from_nanos(at) });
            }
            assert_eq!(detector.timeout(0.5).get(), timeout);
        }
    }
}
