//! Lets another thread see how far the runs of a scenario have come. No run reads it.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// The time that all runs have simulated so far. Its clones share that count.
#[derive(Clone, Debug, Default)]
pub struct Progress {
    millis: Arc<AtomicU64>,
}

impl Progress {
    /// Returns that time.
    #[must_use]
    pub fn simulated(&self) -> Duration {
        Duration::from_millis(self.millis.load(Ordering::Relaxed))
    }

    pub(super) fn add(&self, time: Duration) {
        self.millis.fetch_add(time.as_millis().try_into().unwrap_or(0), Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::{Scenario, run};

    #[test]
    fn each_run_adds_its_time() {
        let scenario = Scenario::mixed(2, Duration::from_mins(1));
        for runs in 1..=2 {
            drop(run(&scenario, 0));
            assert_eq!(scenario.progress.simulated().as_secs(), 60 * runs);
        }
    }
}
