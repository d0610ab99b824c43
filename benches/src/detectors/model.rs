//! A detector of `phi-core` with any of its models.
//!
//! The other files in this folder choose models and parameters.

use anyhow::Result;
use phi_core::model::{Model, Nanos};
use phi_core::{Detector, Threshold, Timestamp};

use super::ThresholdDetector;
use crate::recording::Arrival;

/// A model of `phi-core` with its parameters.
pub(crate) trait ModelChoice {
    type Model: Model;
    const SOURCE: &'static str;

    /// Whether the detector gets the sequence numbers of heartbeats.
    const NUMBERED: bool = false;

    /// As [`ThresholdDetector::thresholds`].
    fn thresholds() -> Vec<f64>;

    /// Returns a model that has learnt nothing, for a sender with this period.
    fn model(period: Nanos) -> Result<Self::Model>;
}

/// The detector that users of `phi-core` get. Its deadlines are the timeouts.
pub(crate) struct WithModel<M: ModelChoice>(Detector<M::Model>);

impl<M: ModelChoice> ThresholdDetector for WithModel<M> {
    const SOURCE: &'static str = M::SOURCE;

    fn thresholds() -> Vec<f64> {
        M::thresholds()
    }

    fn start(period: Nanos) -> Result<Self> {
        Ok(Self(Detector::new(M::model(period)?, Timestamp::ORIGIN)))
    }

    fn heartbeat(&mut self, arrival: Arrival) {
        if M::NUMBERED {
            self.0.heartbeat_seq(arrival.sequence, arrival.at);
        } else {
            self.0.heartbeat(arrival.at);
        }
    }

    fn timeout(&mut self, threshold: f64) -> Nanos {
        timeout(&self.0, threshold)
    }
}

/// Returns the time from the last arrival to the deadline of `detector` at `threshold`.
pub(super) fn timeout<M: Model>(detector: &Detector<M>, threshold: f64) -> Nanos {
    let deadline = Threshold::new(threshold).map(|threshold| detector.deadline(threshold));
    deadline.map_or(Nanos::MAX, |deadline| deadline.saturating_since(detector.last()))
}

/// Returns a detector after heartbeats at these times.
#[cfg(test)]
pub(super) fn after_heartbeats<D: ThresholdDetector>(period_ns: u64, times_ns: &[u64]) -> D {
    let mut detector = D::start(Nanos::new(period_ns)).expect("legal");
    for (sequence, &at) in (0..).zip(times_ns) {
        let at = Timestamp::from_nanos(at);
        detector.heartbeat(Arrival { sequence, at });
    }
    detector
}
