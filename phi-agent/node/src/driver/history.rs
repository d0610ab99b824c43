//! The newest events, for people who ask later what happened.

use std::collections::VecDeque;
use std::sync::Arc;

use phi_core::Timestamp;

use crate::ident::Name;
use crate::proto::Event;

/// The most memory for events (bytes). That is room for a few hundred.
const BYTES_MAX: usize = 128 << 10;

/// The newest events of an agent.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Recent {
    /// The events, the oldest first.
    pub events: Vec<Arc<Event>>,
    /// All events since this time are in the list.
    pub complete_since: Timestamp,
    /// When the agent returned them.
    pub as_of: Timestamp,
}

/// Keeps the newest events, up to a total size.
#[derive(Debug)]
pub(super) struct History {
    events: VecDeque<Arc<Event>>,
    bytes: usize,
    complete_since: Timestamp,
}

impl History {
    /// Returns an empty history that begins at `now`.
    pub(super) const fn new(now: Timestamp) -> Self {
        Self { events: VecDeque::new(), bytes: 0, complete_since: now }
    }

    /// Adds an event, and drops the oldest ones if there is no room.
    pub(super) fn add(&mut self, event: Arc<Event>) {
        self.bytes += size(&event);
        self.events.push_back(event);
        while self.bytes > BYTES_MAX
            && let Some(oldest) = self.events.pop_front()
        {
            self.bytes -= size(&oldest);
            // Other events of the same moment may still be there.
            self.complete_since = oldest.at.saturating_add(std::time::Duration::from_nanos(1));
        }
    }

    /// Returns all events that are left.
    pub(super) fn recent(&self, now: Timestamp) -> Recent {
        let events = self.events.iter().cloned().collect();
        Recent { events, complete_since: self.complete_since, as_of: now }
    }
}

/// Returns how much memory an event takes, with its texts (bytes).
fn size(event: &Event) -> usize {
    let name = |name: &Name| name.as_str().len();
    let labels = event.labels.iter().map(|(key, value)| name(key) + value.len());
    let accusers = event.cause.iter().flat_map(|cause| cause.accusers.as_slice());
    let accusers = accusers.map(|accuser| size_of::<Name>() + name(accuser));
    size_of::<Event>() + name(&event.name) + labels.sum::<usize>() + accusers.sum::<usize>()
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;
    use std::time::Duration;

    use super::*;
    use crate::ident::{Incarnation, NodeId};
    use crate::proto::{Change, Liveness};
    use crate::wire::Labels;

    fn event(number: u64, name: &str) -> Arc<Event> {
        Arc::new(Event {
            number,
            at: Timestamp::from_nanos(number * 10),
            change: Change::State,
            liveness: Liveness::Up,
            id: NodeId::from_bits(1),
            name: name.parse().expect("a name"),
            addr: SocketAddr::from(([10, 0, 0, 1], 1)),
            incarnation: Incarnation::of_start(1),
            phi: None,
            labels: Labels::default(),
            before: Duration::ZERO,
            runs_for: None,
            cause: None,
            back_within: None,
            unconfirmed: false,
        })
    }

    /// Goal: the memory is bounded, the newest events stay, and the history says how far back it
    /// reaches.
    #[test]
    fn the_newest_events_are_kept() {
        let mut history = History::new(Timestamp::from_nanos(5));
        history.add(event(1, "a"));
        assert_eq!(history.recent(Timestamp::MAX).complete_since, Timestamp::from_nanos(5));
        for number in 2..=5_000 {
            history.add(event(number, &"x".repeat(64)));
            assert!(history.bytes <= BYTES_MAX);
        }
        let Recent { events, complete_since, .. } = history.recent(Timestamp::MAX);
        let numbers: Vec<u64> = events.iter().map(|event| event.number).collect();
        let first = numbers.first().copied().expect("some are left");
        assert_eq!(numbers, (first..=5_000).collect::<Vec<_>>());
        assert!(numbers.len() > 200, "{}", numbers.len());
        assert_eq!(complete_since, Timestamp::from_nanos((first - 1) * 10 + 1));
        assert_eq!(history.bytes, events.iter().map(|event| size(event)).sum::<usize>());
    }
}
