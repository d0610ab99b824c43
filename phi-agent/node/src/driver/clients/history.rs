//! The newest events, for people who ask later what happened.

use std::sync::Arc;
use std::time::Duration;

use phi_core::Timestamp;

use crate::event_log::{EventLog, Logged};
use crate::ident::Name;
use crate::proto::Event;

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

impl Recent {
    /// Returns what `log` has left of the events since the agent `started`.
    pub(crate) fn of(log: &EventLog<Event>, started: Timestamp, now: Timestamp) -> Self {
        // Other events of the same moment as a dropped one may still be there.
        let after = |dropped: &Event| dropped.at + Duration::from_nanos(1);
        let complete_since = log.last_dropped().map_or(started, after);
        Self { events: log.events().iter().cloned().collect(), complete_since, as_of: now }
    }
}

impl Logged for Event {
    /// In bytes. That is room for a few hundred events.
    const ROOM: usize = 128 << 10;

    /// Returns how much memory it takes, with its texts.
    fn size(&self) -> usize {
        let name = |name: &Name| name.as_str().len();
        let labels = self.labels.iter().map(|(key, value)| name(key) + value.len());
        let accusers = self.cause.iter().flat_map(|cause| cause.accusers.as_slice());
        let accusers = accusers.map(|accuser| size_of::<Name>() + name(accuser));
        size_of::<Self>() + name(&self.name) + labels.sum::<usize>() + accusers.sum::<usize>()
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::*;
    use crate::ident::{Incarnation, NodeId};
    use crate::proto::internal::EventDetail;
    use crate::proto::{Change, Liveness};
    use crate::wire::Labels;

    fn event(number: u64, name: &str) -> Event {
        Event {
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
            cause: None,
            back_within: None,
            detail: EventDetail::default(),
        }
    }

    /// Goal: the memory is bounded, the newest events stay, and the history says how far back it
    /// reaches.
    #[test]
    fn the_newest_events_are_kept() {
        let mut log = EventLog::default();
        let recent = |log: &_| Recent::of(log, Timestamp::from_nanos(5), Timestamp::MAX);
        log.add(|number| event(number, "a"));
        assert_eq!(recent(&log).complete_since, Timestamp::from_nanos(5));
        for _ in 2..=5_000 {
            log.add(|number| event(number, &"x".repeat(64)));
        }
        let Recent { events, complete_since, .. } = recent(&log);
        let numbers: Vec<u64> = events.iter().map(|event| event.number).collect();
        let first = numbers.first().copied().expect("some are left");
        assert_eq!(numbers, (first..=5_000).collect::<Vec<_>>());
        assert!(numbers.len() > 200, "{}", numbers.len());
        assert_eq!(complete_since, Timestamp::from_nanos((first - 1) * 10 + 1));
        assert!(events.iter().map(|event| event.size()).sum::<usize>() <= 128 << 10);
    }
}
