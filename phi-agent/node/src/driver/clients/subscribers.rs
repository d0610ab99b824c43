//! The tasks that follow one stream of events.

use std::sync::Arc;

use tokio::sync::broadcast;

/// At most `WAITING_MAX` events wait for a slow subscriber. A slower one misses events, and is told
/// so. The first subscriber creates the channel, because it takes much memory.
#[derive(Debug)]
pub(crate) struct Subscribers<E, const WAITING_MAX: usize>(Option<broadcast::Sender<Arc<E>>>);

impl<E, const WAITING_MAX: usize> Subscribers<E, WAITING_MAX> {
    pub(crate) const NONE: Self = Self(None);

    /// Returns all events from now on.
    pub(crate) fn add(&mut self) -> broadcast::Receiver<Arc<E>> {
        self.0.get_or_insert_with(|| broadcast::Sender::new(WAITING_MAX)).subscribe()
    }

    pub(crate) fn send(&self, event: Arc<E>) {
        let _no_subscriber = self.0.as_ref().map(|channel| channel.send(event));
    }
}
