//! Remembers which silences of a recording are too short to matter at a threshold.
//!
//! The search for a threshold replays a recording many times, and a timeout can cost much more than
//! a heartbeat. But timeouts never fall as thresholds rise, and most silences exceed only the
//! lowest few. So the first replay notes where each one stops, and later replays skip the rest.

/// What the first replay has found. The default knows nothing, and skips no silence.
#[derive(Default)]
pub(crate) struct Sieve {
    /// The thresholds of that replay, in ascending order.
    thresholds: Vec<f64>,
    /// How many of them each silence has exceeded.
    exceeded: Vec<u16>,
}

impl Sieve {
    pub(crate) fn new(thresholds: &[f64]) -> Self {
        Self { thresholds: thresholds.to_vec(), exceeded: Vec::new() }
    }

    /// Records how many thresholds the next silence exceeds.
    pub(crate) fn push(&mut self, exceeded: usize) {
        // No detector has that many thresholds.
        self.exceeded.push(u16::try_from(exceeded).unwrap_or(u16::MAX));
    }

    /// Returns whether the silence after the arrival at `place` can be suspected at `threshold`.
    pub(crate) fn may_exceed(&self, place: usize, threshold: f64) -> bool {
        let Some(exceeded) = self.exceeded.get(place) else { return true };
        let lowest_that_tolerates = self.thresholds.get(usize::from(*exceeded));
        lowest_that_tolerates.is_none_or(|lowest| threshold < *lowest)
    }
}
