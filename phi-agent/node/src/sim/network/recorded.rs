//! A link that replays the losses and delays of a real network.

use std::sync::Arc;
use std::time::Duration;

use phi_core::Timestamp;

use crate::sim::host_clock::START;
use crate::sim::place::HostId;

/// The state of a recorded link, until the next sample.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub struct LinkSample {
    /// The time since the start of the run.
    pub at: Duration,
    /// The probability that a datagram is lost.
    pub loss: f64,
    /// The extra delay of a datagram from member 0.
    pub delay: Duration,
    /// The extra delay of a datagram to member 0.
    pub return_delay: Duration,
}

impl LinkSample {
    /// Returns the state from `at` on, with the same delay in both directions.
    #[must_use]
    pub const fn new(at: Duration, loss: f64, delay: Duration) -> Self {
        Self { at, loss, delay, return_delay: delay }
    }

    pub(super) const fn delay_from(&self, sender: HostId) -> Duration {
        if sender.index() == 0 { self.delay } else { self.return_delay }
    }
}

/// The link between member 0 and all others.
#[derive(Clone, Debug, Default)]
pub(in crate::sim) struct RecordedLink(Arc<[LinkSample]>);

impl RecordedLink {
    pub(in crate::sim) fn new(mut samples: Vec<LinkSample>) -> Self {
        samples.sort_by_key(|sample| sample.at);
        Self(samples.into())
    }

    /// Returns the sample for a datagram, if it takes this link.
    pub(super) fn sample(&self, from: HostId, to: HostId, now: Timestamp) -> Option<&LinkSample> {
        let elapsed =
            (from.index() == 0 || to.index() == 0).then(|| now.saturating_since(START))?;
        self.0.get(self.0.partition_point(|it| it.at <= Duration::from(elapsed)).checked_sub(1)?)
    }
}
