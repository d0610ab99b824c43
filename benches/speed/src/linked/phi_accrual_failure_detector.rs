//! `phi-accrual-failure-detector` 0.1.0, driven through its `Clock` trait: the clock is a number
//! that is set before each call.
//!
//! It converts all times to whole milliseconds. Once its window has been full, its mean and
//! deviation are wrong: they divide by the number of all intervals so far, not of those in the
//! window.

use std::cell::Cell;
use std::collections::HashMap;
use std::fmt;
use std::rc::Rc;
use std::time::Duration;

use anyhow::Result;
use phi_accrual_failure_detector::{
    Clock, Detector as _, FailureDetector, UnsyncDetector, UnsyncState,
};
use phi_core::Timestamp;

use crate::interface::{AccrualDetector, BASELINE, Plan, Setup, WINDOW};
use crate::subjects::Subjects;

type Inner = FailureDetector<UnsyncState<VirtualClock>>;

/// A clock that stands still until it is set (ns).
#[derive(Clone, Debug, Default)]
struct VirtualClock(Rc<Cell<u64>>);

impl VirtualClock {
    fn set(&self, now: Timestamp) {
        self.0.set(now.as_nanos());
    }
}

impl Clock for VirtualClock {
    type Timestamp = u64;

    fn timestamp(&self) -> u64 {
        self.0.get()
    }

    fn elapsed(before: &u64, after: &u64) -> Duration {
        Duration::from_nanos(after.saturating_sub(*before))
    }
}

/// The detector with a window of `SAMPLES` intervals.
pub struct PhiAccrualFailureDetector<const SAMPLES: usize = WINDOW> {
    clock: VirtualClock,
    detector: Inner,
}

impl<const SAMPLES: usize> fmt::Debug for PhiAccrualFailureDetector<SAMPLES> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PhiAccrualFailureDetector").finish_non_exhaustive()
    }
}

impl<const SAMPLES: usize> AccrualDetector for PhiAccrualFailureDetector<SAMPLES> {
    const NAME: &'static str = BASELINE;

    const PLAN: Plan = Plan::ALL;

    type Heard = ();

    fn start(setup: Setup) -> Result<Self> {
        let clock = VirtualClock::default();
        Ok(Self { detector: detector(setup, SAMPLES, &clock)?, clock })
    }

    #[inline]
    fn heartbeat(&mut self, _: u64, now: Timestamp) {
        self.clock.set(now);
        self.detector.heartbeat();
    }

    #[inline]
    fn phi(&mut self, now: Timestamp) -> f64 {
        self.clock.set(now);
        self.detector.phi()
    }
}

/// Many of these detectors in a map, one for each subject, with one clock.
pub struct PhiAccrualFailureDetectors {
    clock: VirtualClock,
    detectors: HashMap<usize, Inner>,
}

impl fmt::Debug for PhiAccrualFailureDetectors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PhiAccrualFailureDetectors").finish_non_exhaustive()
    }
}

impl Subjects for PhiAccrualFailureDetectors {
    const NAME: &'static str = BASELINE;

    fn start(setup: Setup, histories: &[[Timestamp; 3]]) -> Result<Self> {
        let clock = VirtualClock::default();
        let mut detectors = HashMap::with_capacity(histories.len());
        for (subject, history) in histories.iter().enumerate() {
            let detector = detector(setup, WINDOW, &clock)?;
            for arrival in history {
                clock.set(*arrival);
                detector.heartbeat();
            }
            detectors.insert(subject, detector);
        }
        Ok(Self { clock, detectors })
    }

    fn heartbeat(&mut self, subject: usize, now: Timestamp) {
        self.clock.set(now);
        if let Some(detector) = self.detectors.get(&subject) {
            detector.heartbeat();
        }
    }

    fn late(&mut self, now: Timestamp) -> usize {
        self.clock.set(now);
        self.detectors.values().filter(|detector| detector.phi() >= Self::THRESHOLD).count()
    }
}

fn detector(setup: Setup, samples: usize, clock: &VirtualClock) -> Result<Inner> {
    Ok(UnsyncDetector::builder()
        .clock(clock.clone())
        .max_sample_size(samples)
        .min_std_deviation(setup.min_std_dev)
        .acceptable_heartbeat_pause(Duration::ZERO)
        .first_heartbeat_estimate(setup.interval)
        .build()?)
}
