//! The operations that are timed with many detectors. There are 100,000 subjects, and 100 are late.
//!
//! The operations with a single detector are in [`replay`](crate::replay).

use std::hint::black_box;
use std::time::{Duration, Instant};

use anyhow::Result;
use phi_core::{Config, Peers, Threshold, Timestamp};

use crate::interface::{AccrualDetector, EmptyLoop, Setup};
use crate::replay::{Operation, SETUP};

/// The number of subjects.
pub const SUBJECTS: usize = 100_000;

/// One subject in this many has fallen silent.
const SILENT_EVERY: usize = 1_000;

/// The time of the question: 1 s after the oldest of the last heartbeats of living subjects.
const NOW: Timestamp = Timestamp::from_nanos(101_000_000_000);

/// `Peers` counts a pause as silence after it has listened for this long.
const HOLD: Duration = Duration::from_secs(3);

/// Many subjects, each with a detector.
pub trait Subjects: Sized + 'static {
    /// Its name in tables.
    const NAME: &'static str;

    /// The φ at which a subject is late. A model with its own scale replaces this.
    const THRESHOLD: f64 = 8.0;

    /// Whether a late subject is reported only once, so that each question needs new subjects.
    const REPORTS_ONCE: bool = false;

    /// Creates one subject for each history of three arrivals.
    ///
    /// # Errors
    ///
    /// When a detector rejects this setup.
    fn start(setup: Setup, histories: &[[Timestamp; 3]]) -> Result<Self>;

    /// Records a heartbeat of one subject.
    fn heartbeat(&mut self, subject: usize, now: Timestamp);

    /// Returns how many subjects are late.
    fn late(&mut self, now: Timestamp) -> usize;
}

impl Subjects for EmptyLoop {
    const NAME: &'static str = <Self as AccrualDetector>::NAME;

    fn start(_: Setup, _: &[[Timestamp; 3]]) -> Result<Self> {
        Ok(Self)
    }

    fn heartbeat(&mut self, subject: usize, now: Timestamp) {
        black_box((subject, now));
    }

    fn late(&mut self, now: Timestamp) -> usize {
        black_box(now);
        0
    }
}

/// The peers of `phi-core`. Their φ of 3 is one mistake in 1,000 heartbeats.
#[derive(Debug)]
pub struct PhiCorePeers {
    peers: Peers<usize>,
    /// The time of [`Timestamp::ORIGIN`].
    origin: Instant,
}

impl PhiCorePeers {
    fn instant(&self, at: Timestamp) -> Instant {
        self.origin + Duration::from_nanos(at.as_nanos())
    }
}

impl Subjects for PhiCorePeers {
    const NAME: &'static str = "phi-core Peers";

    const THRESHOLD: f64 = 3.0;

    const REPORTS_ONCE: bool = true;

    /// The silent subjects stop in a pause, which begins to count at the time of the question.
    fn start(setup: Setup, histories: &[[Timestamp; 3]]) -> Result<Self> {
        let config = Config::for_interval(setup.interval)?
            .with_threshold(Threshold::new(Self::THRESHOLD)?)
            .with_max_peers(histories.len());
        let mut subjects = Self { peers: Peers::with_config(config), origin: Instant::now() };
        let mut arrivals: Vec<(Timestamp, usize)> =
            histories.iter().zip(0..).flat_map(|(times, key)| times.map(|at| (at, key))).collect();
        arrivals.sort_unstable();
        let mut next_poll = NOW.saturating_sub(HOLD);
        for (at, subject) in arrivals {
            if at >= next_poll {
                subjects.late(next_poll);
                next_poll = next_poll.saturating_add(setup.interval / 2);
            }
            subjects.heartbeat(subject, at);
        }
        Ok(subjects)
    }

    fn heartbeat(&mut self, subject: usize, now: Timestamp) {
        self.peers.heartbeat_at(subject, None, self.instant(now));
    }

    fn late(&mut self, now: Timestamp) -> usize {
        let now = self.instant(now);
        std::iter::from_fn(|| self.peers.poll(now)).count()
    }
}

/// Returns three arrivals for each subject, 1 s apart.
///
/// The last heartbeats of living subjects are spread over one second. Silent subjects stopped 20 s
/// earlier.
fn histories(count: usize) -> Vec<[Timestamp; 3]> {
    let history = |subject: usize| {
        let phase = Duration::from_secs(1).mul_f64(subject as f64 / count as f64);
        let silent = if subject.is_multiple_of(SILENT_EVERY) { 20 } else { 0 };
        let arrival =
            |second| Timestamp::ORIGIN.saturating_add(Duration::from_secs(second) + phase);
        [98, 99, 100].map(|second: u64| arrival(second - silent))
    };
    (0..count).map(history).collect()
}

/// The question "who is late?", asked about all subjects.
#[derive(Debug)]
pub struct Scan<S>(Option<S>);

impl<S> Default for Scan<S> {
    fn default() -> Self {
        Self(None)
    }
}

impl<S: Subjects> Operation for Scan<S> {
    /// Creates the subjects, once if possible. There is always one question.
    fn prepare(&mut self, _count: usize) -> Result<()> {
        if self.0.is_none() || S::REPORTS_ONCE {
            self.0 = Some(S::start(SETUP, &histories(SUBJECTS))?);
        }
        Ok(())
    }

    fn run(&mut self) {
        if let Some(subjects) = &mut self.0 {
            black_box(subjects.late(black_box(NOW)));
        }
    }
}

/// A heartbeat of one subject after the other. This is the price for knowing who is late.
#[derive(Debug)]
pub struct Heartbeats<S> {
    subjects: Option<S>,
    next: usize,
    beats: Vec<(usize, Timestamp)>,
}

impl<S> Default for Heartbeats<S> {
    fn default() -> Self {
        Self { subjects: None, next: 0, beats: Vec::new() }
    }
}

impl<S: Subjects> Operation for Heartbeats<S> {
    /// Continues with the next subjects. There are so many that these were not touched recently.
    fn prepare(&mut self, count: usize) -> Result<()> {
        if self.subjects.is_none() {
            self.subjects = Some(S::start(SETUP, &histories(SUBJECTS))?);
        }
        let beat = |number: usize| {
            let at = NOW.saturating_add(Duration::from_micros(10 * number as u64));
            (number * 7_919 % SUBJECTS, at)
        };
        self.beats.clear();
        self.beats.extend((self.next..self.next + count).map(beat));
        self.next += count;
        Ok(())
    }

    fn run(&mut self) {
        if let Some(subjects) = &mut self.subjects {
            for (subject, at) in &self.beats {
                subjects.heartbeat(*subject, *at);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn late<S: Subjects>() -> usize {
        let mut subjects = S::start(SETUP, &histories(5_000)).expect("legal");
        subjects.late(NOW)
    }

    /// Goal: every implementation finds exactly the silent subjects.
    #[test]
    fn silent_subjects_are_late() {
        assert_eq!(late::<PhiCorePeers>(), 5);
        #[cfg(feature = "rivals")]
        assert_eq!(late::<crate::linked::PhiAccrualFailureDetectors>(), 5);
    }
}
