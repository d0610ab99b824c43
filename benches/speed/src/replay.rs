//! The operations that are timed with a single detector. All detectors get the same heartbeats and
//! questions.
//!
//! Preparation and operation are separate, so that callers can time only the operation.

use std::hint::black_box;
use std::time::Duration;

use anyhow::Result;
use phi_core::Timestamp;

use crate::interface::{AccrualDetector, Setup, WINDOW};

/// The sender promises one heartbeat per second.
pub const SETUP: Setup =
    Setup { interval: Duration::from_secs(1), min_std_dev: Duration::from_millis(10) };

/// The standard deviation of its intervals (ns). They are distributed uniformly.
const STD_DEV_NS: u64 = 50_000_000;

/// The silences after which φ is computed: the interval plus this number of tenths of the
/// deviation. At these times an observer starts to doubt. The list is repeated.
const DOUBTS_TENTHS: [u64; 8] = [10, 25, 15, 30, 20, 12, 28, 18];

/// An operation that can be timed.
pub trait Operation {
    /// Prepares `count` operations. The state is always similar to the one before the last run.
    ///
    /// # Errors
    ///
    /// When the detector rejects its setup.
    fn prepare(&mut self, count: usize) -> Result<()>;

    /// Does the operations. Only this part is timed.
    fn run(&mut self);
}

/// A heartbeat, and the silence after which φ is computed.
#[derive(Clone, Copy, Debug)]
struct Beat {
    seq: u64,
    at: Timestamp,
    silence: Duration,
}

/// Returns the endless sequence of a sender's heartbeats. It is always the same for the same
/// `sender`.
fn beats(sender: u64) -> impl Iterator<Item = Beat> {
    let mut state = 0x0139_408d_cbbf_7a44_u64 ^ sender.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let mut at = Timestamp::ORIGIN;
    let doubts = DOUBTS_TENTHS.into_iter().cycle();
    (0_u64..).zip(doubts).map(move |(seq, doubt)| {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        let spread_ns = STD_DEV_NS * 2 * 1_732 / 1_000; // an even spread is √12 deviations wide
        let jitter = Duration::from_nanos(state % spread_ns);
        let shortest = SETUP.interval.saturating_sub(Duration::from_nanos(spread_ns / 2));
        at = at.saturating_add(shortest + jitter);
        Beat { seq, at, silence: SETUP.interval + Duration::from_nanos(STD_DEV_NS / 10 * doubt) }
    })
}

/// A detector with a full window, and the operation to do with it.
#[derive(Debug)]
pub struct Replay<D> {
    /// The operation. Its arguments are the detector, the last arrival before the heartbeats, and
    /// the heartbeats.
    action: fn(&mut D, Timestamp, &[Beat]),
    detector: Option<D>,
    /// The number of preparations so far. Each one uses a new sender, because otherwise the
    /// processor could learn to predict the branches.
    sender: u64,
    last: Timestamp,
    beats: Vec<Beat>,
}

impl<D: AccrualDetector> Replay<D> {
    fn new(action: fn(&mut D, Timestamp, &[Beat])) -> Self {
        Self { action, detector: None, sender: 0, last: Timestamp::ORIGIN, beats: Vec::new() }
    }

    /// Returns the operation "a heartbeat, then φ after a silence".
    #[must_use]
    pub fn pair() -> Self {
        Self::new(|detector, _, beats| {
            for beat in beats {
                black_box(detector.heartbeat(beat.seq, beat.at));
                black_box(detector.phi(beat.at.saturating_add(beat.silence)));
            }
        })
    }

    /// Returns the operation "φ after several silences since the same heartbeat".
    #[must_use]
    pub fn phi_again() -> Self {
        Self::new(|detector, last, beats| {
            for beat in beats {
                black_box(detector.phi(last.saturating_add(beat.silence)));
            }
        })
    }

    /// Returns the operation "a heartbeat".
    #[must_use]
    pub fn heartbeat() -> Self {
        Self::new(|detector, _, beats| {
            for beat in beats {
                black_box(detector.heartbeat(beat.seq, beat.at));
            }
        })
    }
}

impl<D: AccrualDetector> Operation for Replay<D> {
    fn prepare(&mut self, count: usize) -> Result<()> {
        self.detector = Some(full(D::start(SETUP)?, self.sender));
        let mut beats = beats(self.sender).skip(WINDOW);
        let before = beats.next();
        self.last = before.map_or(Timestamp::ORIGIN, |beat| beat.at);
        self.beats.clear();
        self.beats.extend(beats.take(count));
        self.sender += 1;
        Ok(())
    }

    fn run(&mut self) {
        if let Some(detector) = &mut self.detector {
            (self.action)(detector, self.last, &self.beats);
        }
    }
}

/// Fills the window of `detector` with the intervals of this `sender`.
pub fn full<D: AccrualDetector>(mut detector: D, sender: u64) -> D {
    for beat in beats(sender).take(WINDOW + 1) {
        detector.heartbeat(beat.seq, beat.at);
    }
    detector
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::interface::Plan;

    /// Goal: the sender has the documented interval and deviation, and silences are plausible.
    #[test]
    fn heartbeats_have_the_documented_intervals() {
        let beats: Vec<Beat> = beats(1).take(100_001).collect();
        let intervals: Vec<f64> = beats
            .array_windows()
            .map(|[beat, next]| next.at.saturating_since(beat.at).get() as f64 / 1e9)
            .collect();
        let mean = intervals.iter().sum::<f64>() / intervals.len() as f64;
        let variance = intervals.iter().map(|x| (x - mean) * (x - mean)).sum::<f64>() / 1e5;
        assert!((mean - 1.0).abs() < 1e-3 && (variance.sqrt() - 0.05).abs() < 1e-3, "{mean}");
        let doubt = |beat: &Beat| (beat.silence.as_secs_f64() - 1.0) / 0.05;
        assert!(beats.iter().map(doubt).all(|z| (1.0..=3.001).contains(&z)));
    }

    /// Goal: each operation does the right number of heartbeats and questions, with a full window.
    #[test]
    fn each_operation_has_the_right_number_of_calls() {
        #[derive(Default)]
        struct Counter(usize, usize);
        impl AccrualDetector for Counter {
            const NAME: &'static str = "counter";
            const PLAN: Plan = Plan::ALL;
            type Heard = ();
            fn start(_: Setup) -> Result<Self> {
                Ok(Self::default())
            }
            fn heartbeat(&mut self, seq: u64, _: Timestamp) {
                assert_eq!(seq, self.0 as u64);
                self.0 += 1;
            }
            fn phi(&mut self, _: Timestamp) -> f64 {
                self.1 += 1;
                0.0
            }
        }
        for (mut replay, heard, asked) in [
            (Replay::<Counter>::pair(), 7, 7),
            (Replay::phi_again(), 0, 7),
            (Replay::heartbeat(), 7, 0),
        ] {
            for _ in 0..2 {
                replay.prepare(7).expect("legal");
                replay.run();
                let counter = replay.detector.as_ref().expect("prepared");
                assert_eq!((counter.0, counter.1), (WINDOW + 1 + heard, asked));
            }
        }
    }
}
