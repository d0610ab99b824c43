//! `phi-detector` 0.4.0. It takes intervals instead of times, so the time of the last heartbeat is
//! stored here.
//!
//! It has no window, and its only setting is the interval. It uses whole milliseconds.

use std::fmt;

use anyhow::Result;
use phi_core::Timestamp;
use phi_detector::PingWindow;

use crate::interface::{AccrualDetector, Plan, Setup};

/// The detector.
pub struct PhiDetector {
    pings: PingWindow,
    last: Option<Timestamp>,
}

impl fmt::Debug for PhiDetector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PhiDetector").finish_non_exhaustive()
    }
}

impl AccrualDetector for PhiDetector {
    const NAME: &'static str = "phi-detector 0.4.0";

    const PLAN: Plan = Plan::ALL;

    type Heard = ();

    fn start(setup: Setup) -> Result<Self> {
        Ok(Self { pings: PingWindow::new(setup.interval), last: None })
    }

    #[inline]
    fn heartbeat(&mut self, _: u64, now: Timestamp) {
        if let Some(last) = self.last.replace(now) {
            self.pings.add_ping(now.saturating_since(last).into());
        }
    }

    #[inline]
    fn phi(&mut self, now: Timestamp) -> f64 {
        let silence = now.saturating_since(self.last.unwrap_or(now));
        self.pings.normal_dist().phi(silence.into())
    }
}
