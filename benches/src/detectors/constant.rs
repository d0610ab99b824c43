//! A constant timeout. It learns nothing from arrivals. The other detectors have to be better.
//!
//! # Formula
//!
//! ```text
//! L = h·η, where h is the threshold (periods), η the nominal period
//! ```
//!
//! Source: none. Configuration files call it `timeout`.

use anyhow::Result;
use phi_core::model::Nanos;

use super::{ThresholdDetector, periods, to_nanos};
use crate::recording::Arrival;

/// The detector. It stores the nominal period (ns).
pub(crate) struct Constant(f64);

impl ThresholdDetector for Constant {
    const SOURCE: &'static str = "none";

    fn thresholds() -> Vec<f64> {
        periods()
    }

    fn start(period: Nanos) -> Result<Self> {
        Ok(Self(period.get() as f64))
    }

    fn heartbeat(&mut self, _: Arrival) {}

    fn timeout(&mut self, threshold: f64) -> Nanos {
        to_nanos(threshold * self.0)
    }
}
