//! TCP's retransmission timer: the smoothed interval plus a multiple of its smoothed variation.
//!
//! # Formula
//!
//! ```text
//! L = S + h·V
//! first interval x:  S = x,  V = x/2
//! later:             V = ¾·V + ¼·|S − x|,  S = ⅞·S + ⅛·x
//! where h is the threshold (K = 4 in TCP), x the interval between two arrivals
//! ```
//!
//! TCP measures round trips, and this detector the intervals between heartbeats. Two rules of TCP
//! are left out: the timeout of at least 1 s, and its doubling after each retransmission.
//!
//! Source: RFC 6298, section 2.

use anyhow::Result;
use phi_core::Timestamp;
use phi_core::model::Nanos;

use super::{ThresholdDetector, decades, to_nanos};
use crate::recording::Arrival;

/// The detector.
pub(crate) struct Tcp {
    last: Option<Timestamp>,
    /// S and V (ns).
    smoothed: Option<(f64, f64)>,
}

impl ThresholdDetector for Tcp {
    const SOURCE: &'static str = "RFC 6298";

    fn thresholds() -> Vec<f64> {
        decades(-1, 5)
    }

    fn start(_: Nanos) -> Result<Self> {
        Ok(Self { last: None, smoothed: None })
    }

    fn heartbeat(&mut self, arrival: Arrival) {
        let Some(last) = self.last.replace(arrival.at) else { return };
        let interval = arrival.at.saturating_since(last).get() as f64;
        self.smoothed = Some(match self.smoothed {
            None => (interval, interval / 2.0),
            Some((mean, variation)) => {
                let error = (mean - interval).abs();
                (mean + (interval - mean) / 8.0, variation + (error - variation) / 4.0)
            }
        });
    }

    fn timeout(&mut self, threshold: f64) -> Nanos {
        self.smoothed.map_or(Nanos::MAX, |(mean, variation)| to_nanos(mean + threshold * variation))
    }
}

#[cfg(test)]
mod tests {
    use super::super::model::after_heartbeats;
    use super::*;

    /// Goal: the timeout is the one computed by hand. After intervals of 80 and 120, S is 85 and V
    /// is 40.
    #[test]
    fn timeouts_match_a_manual_calculation() {
        let mut tcp: Tcp = after_heartbeats(100, &[0, 80]);
        assert_eq!(tcp.timeout(4.0).get(), 80 + 4 * 40);
        let mut tcp: Tcp = after_heartbeats(100, &[0, 80, 200]);
        assert_eq!(tcp.timeout(4.0).get(), 85 + 4 * 40);
    }
}
