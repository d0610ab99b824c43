//! The detector inside `lazily` 0.61.0. Its times are ticks: nanoseconds here.
//!
//! `lazily` is a library for other purposes. Nothing else of it is used.

use anyhow::Result;
use lazily::PhiAccrual;
use phi_core::Timestamp;

use crate::interface::{AccrualDetector, Plan, Setup, WINDOW};

/// The detector.
#[derive(Debug)]
pub(super) struct Lazily(PhiAccrual);

impl AccrualDetector for Lazily {
    const NAME: &'static str = "lazily 0.61.0";

    const PLAN: Plan = Plan::ALL;

    type Heard = ();

    fn start(setup: Setup) -> Result<Self> {
        Ok(Self(PhiAccrual::new(WINDOW, setup.min_std_dev.as_nanos() as f64)))
    }

    #[inline]
    fn heartbeat(&mut self, _: u64, now: Timestamp) {
        self.0.heartbeat(now.as_nanos());
    }

    #[inline]
    fn phi(&mut self, now: Timestamp) -> f64 {
        self.0.phi(now.as_nanos())
    }
}
