//! The interface of the detectors that are timed: heartbeats in, φ out, on the caller's clock.

use std::hint::black_box;
use std::time::Duration;

use anyhow::Result;
use phi_core::Timestamp;

/// The number of intervals that every detector with a window remembers.
pub const WINDOW: usize = 1_000;

/// The name of the detector that the goals refer to.
pub const BASELINE: &str = "phi-accrual-failure-detector 0.1.0";

/// What a detector is told about the sender, as far as it has settings for it.
#[derive(Clone, Copy, Debug)]
pub struct Setup {
    /// The interval that the sender promises.
    pub interval: Duration,
    /// The lowest standard deviation to assume.
    pub min_std_dev: Duration,
}

/// A failure detector for one sender. Its output is a level of suspicion, φ.
///
/// It tolerates no pause, and it learns from every interval.
pub trait AccrualDetector: Sized + 'static {
    /// Its name in tables.
    const NAME: &'static str;

    /// What is measured of it.
    const PLAN: Plan;

    /// What it returns for a heartbeat.
    type Heard;

    /// Returns a detector that has received no heartbeat.
    ///
    /// # Errors
    ///
    /// When the detector rejects this setup.
    fn start(setup: Setup) -> Result<Self>;

    /// Records heartbeat number `seq`, which arrived at `now`.
    ///
    /// A detector that does not use sequence numbers ignores `seq`. Its caller would have to filter
    /// duplicates. The time for that is not counted.
    fn heartbeat(&mut self, seq: u64, now: Timestamp) -> Self::Heard;

    /// Returns the number that the detector calls φ.
    fn phi(&mut self, now: Timestamp) -> f64;
}

/// What is measured of a detector.
#[derive(Clone, Copy, Debug)]
pub struct Plan {
    /// Whether `accuracy` compares its φ with the exact φ of the normal distribution.
    pub accuracy: bool,
    /// A heartbeat and a φ, as a pair. Its goal says how many times fewer instructions than the
    /// baseline it takes.
    pub pair: Measure<f64>,
    /// φ without a new arrival.
    pub phi_again: Measure<f64>,
    /// A heartbeat.
    pub heartbeat: Measure<f64>,
    /// The size of the detector (bytes).
    pub memory: Measure<usize>,
}

impl Plan {
    /// Measures everything. There are no goals.
    pub const ALL: Self = Self {
        accuracy: true,
        pair: Measure::Report,
        phi_again: Measure::Report,
        heartbeat: Measure::Report,
        memory: Measure::Report,
    };
}

/// Whether something is measured, and the goal for it.
#[derive(Clone, Copy, Debug)]
pub enum Measure<G> {
    /// It is not measured.
    Skip,
    /// It is measured without a goal.
    Report,
    /// It is measured and compared with this goal.
    Goal(G),
}

/// Something to do for each detector. Its type is known at compile time, so calls are not slower
/// than in a user's program.
pub trait Visitor {
    /// Handles detector `D`.
    fn visit<D: AccrualDetector>(&mut self);
}

/// A detector that does nothing. Its time is the time of the loop, which is subtracted from the
/// others.
#[derive(Debug)]
pub struct EmptyLoop;

impl AccrualDetector for EmptyLoop {
    const NAME: &'static str = "(empty loop)";

    const PLAN: Plan = Plan { accuracy: false, memory: Measure::Skip, ..Plan::ALL };

    type Heard = ();

    fn start(_: Setup) -> Result<Self> {
        Ok(Self)
    }

    #[inline]
    fn heartbeat(&mut self, seq: u64, now: Timestamp) {
        black_box((seq, now));
    }

    #[inline]
    fn phi(&mut self, now: Timestamp) -> f64 {
        black_box(now);
        0.0
    }
}
