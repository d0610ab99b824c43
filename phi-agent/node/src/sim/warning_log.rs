//! When each member was under a warning on each other one.

use std::collections::BTreeMap;
use std::time::Duration;

/// An expiry does not change the generation of a node, so the log notices it up to this much later.
const EXPIRY_RESOLUTION: Duration = Duration::from_millis(100);

/// One warning, as one observer held it. Times count from the start of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Warned {
    pub(super) observer: usize,
    pub(super) subject: usize,
    pub(super) from: Duration,
    /// When an all-clear, a verdict or the expiry ended it.
    pub(super) until: Option<Duration>,
}

/// When the warnings of an observer were read.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reading {
    pub(super) at: Duration,
    /// The generation of its node, if it was running.
    pub(super) generation: Option<u64>,
}

#[derive(Debug, Default)]
pub(super) struct WarningLog {
    pub(super) all: Vec<Warned>,
    /// For each observer and subject, the place in `all` of the warning that stands.
    open: BTreeMap<usize, BTreeMap<usize, usize>>,
    last_readings: BTreeMap<usize, Reading>,
}

impl WarningLog {
    /// Returns whether `reading` can be skipped. In a large partition, each observer holds hundreds
    /// of warnings, and reading them after every datagram would take most of the run.
    pub(super) fn is_current(&self, observer: usize, reading: Reading) -> bool {
        self.last_readings.get(&observer).is_some_and(|last| {
            last.generation == reading.generation && reading.at < last.at + EXPIRY_RESOLUTION
        })
    }

    /// Records that `observer` holds warnings about these `subjects` now, and about no others.
    pub(super) fn record(&mut self, observer: usize, subjects: &[usize], reading: Reading) {
        self.last_readings.insert(observer, reading);
        let now = reading.at;
        if subjects.is_empty() && !self.open.contains_key(&observer) {
            return;
        }
        let mut before = self.open.remove(&observer).unwrap_or_default();
        for &subject in subjects {
            let place = before.remove(&subject).unwrap_or_else(|| {
                self.all.push(Warned { observer, subject, from: now, until: None });
                self.all.len() - 1
            });
            self.open.entry(observer).or_default().insert(subject, place);
        }
        for place in before.into_values() {
            if let Some(ended) = self.all.get_mut(place) {
                ended.until = Some(now);
            }
        }
    }
}
