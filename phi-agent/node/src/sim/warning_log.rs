//! When each member was under a warning on each other one.

use std::collections::BTreeMap;
use std::time::Duration;

/// One warning, as one observer held it. Times count from the start of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Warned {
    pub(super) observer: usize,
    pub(super) subject: usize,
    pub(super) from: Duration,
    /// When an all-clear, a verdict or the expiry ended it.
    pub(super) until: Option<Duration>,
}

#[derive(Debug, Default)]
pub(super) struct WarningLog {
    pub(super) all: Vec<Warned>,
    /// For each observer and subject, the place in `all` of the warning that stands.
    open: BTreeMap<usize, BTreeMap<usize, usize>>,
}

impl WarningLog {
    /// Records that `observer` holds warnings about these `subjects` now, and about no others.
    pub(super) fn record(&mut self, observer: usize, subjects: &[usize], now: Duration) {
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
