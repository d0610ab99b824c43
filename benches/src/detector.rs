//! The interface of the detectors that are compared.
//!
//! The detectors themselves are in [`detectors`](crate::detectors).

use anyhow::Result;
use phi_core::model::Nanos;

use crate::recording::Arrival;

/// A failure detector with one setting: a threshold.
pub(crate) trait ThresholdDetector: Sized {
    /// Where it was published.
    const SOURCE: &'static str;

    /// Whether it learns something else when it suspected the sender. Each threshold then needs a
    /// replay of its own, with calls of
    /// [`heartbeat_after_suspicion`](Self::heartbeat_after_suspicion).
    const LEARNS_FROM_VERDICTS: bool = false;

    /// Whether it assumes that heartbeat i is sent at i·η. It is then compared only on recordings
    /// that [keep that schedule](crate::schedule::is_kept).
    const NEEDS_SCHEDULE: bool = false;

    /// Returns the thresholds to try, in ascending order. The lowest raise false alarms all the
    /// time. The highest would not even notice the longest outage in the recordings.
    fn thresholds() -> Vec<f64>;

    /// Returns a detector that has received no heartbeat, for a sender that promises one every
    /// `period`.
    fn start(period: Nanos) -> Result<Self>;

    /// Records an arrival.
    fn heartbeat(&mut self, arrival: Arrival);

    /// Records an arrival that ended a suspicion.
    fn heartbeat_after_suspicion(&mut self, arrival: Arrival) {
        self.heartbeat(arrival);
    }

    /// Returns the timeout at `threshold`. A silence that lasts longer after the last arrival is
    /// suspected. The timeout never falls as thresholds rise.
    fn timeout(&mut self, threshold: f64) -> Nanos;
}

/// A detector of any type, in the middle of a recording.
///
/// Replays are compiled once for this type, and not again for each detector. So a changed detector
/// is built fast.
pub(crate) trait Running {
    fn on_heartbeat(&mut self, arrival: Arrival, after_suspicion: bool);
    fn timeout_at(&mut self, threshold: f64) -> Nanos;
}

/// A detector with a shortest and a longest timeout.
pub(crate) struct Limited(pub(crate) Box<dyn Running>, pub(crate) [Nanos; 2]);

impl Running for Limited {
    fn on_heartbeat(&mut self, arrival: Arrival, after_suspicion: bool) {
        self.0.on_heartbeat(arrival, after_suspicion);
    }

    fn timeout_at(&mut self, threshold: f64) -> Nanos {
        let [shortest, longest] = self.1;
        self.0.timeout_at(threshold).min(longest).max(shortest)
    }
}

impl<D: ThresholdDetector> Running for D {
    fn on_heartbeat(&mut self, arrival: Arrival, after_suspicion: bool) {
        if after_suspicion {
            self.heartbeat_after_suspicion(arrival);
        } else {
            self.heartbeat(arrival);
        }
    }

    fn timeout_at(&mut self, threshold: f64) -> Nanos {
        self.timeout(threshold)
    }
}
