//! The newest events of one stream, for programs that ask later what happened.
//!
//! Members, services and findings each have a log, with numbers of its own.

use std::collections::VecDeque;
use std::sync::Arc;

/// An event that a log can keep.
pub(crate) trait Logged {
    /// The room for events of this type.
    const ROOM: usize;

    /// Returns how much of that room this event takes.
    fn size(&self) -> usize {
        1
    }
}

#[derive(Debug)]
pub(crate) struct EventLog<E> {
    events: VecDeque<Arc<E>>,
    used: usize,
    /// The number of the last event.
    last: u64,
    /// The newest event for which there is no room any more.
    dropped: Option<Arc<E>>,
}

impl<E: Logged> EventLog<E> {
    /// Adds the event with the next number, and drops the oldest ones if there is no room.
    pub(crate) fn add(&mut self, numbered: impl FnOnce(u64) -> E) -> Arc<E> {
        self.last += 1;
        let event = Arc::new(numbered(self.last));
        self.used += event.size();
        while self.used > E::ROOM
            && let Some(oldest) = self.events.pop_front()
        {
            self.used -= oldest.size();
            self.dropped = Some(oldest);
        }
        self.events.push_back(Arc::clone(&event));
        event
    }

    /// Returns the events, the oldest first.
    pub(crate) const fn events(&self) -> &VecDeque<Arc<E>> {
        &self.events
    }

    pub(crate) fn last_dropped(&self) -> Option<&E> {
        self.dropped.as_deref()
    }
}

// The derived one would ask for a default event.
impl<E> Default for EventLog<E> {
    fn default() -> Self {
        Self { events: VecDeque::new(), used: 0, last: 0, dropped: None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Logged for (u64, usize) {
        const ROOM: usize = 100;

        fn size(&self) -> usize {
            self.1
        }
    }

    #[test]
    fn the_newest_events_that_fit_are_kept_without_a_gap() {
        let mut log = EventLog::default();
        for (count, size) in (1..500).zip([1, 40, 7, 100, 3, 3, 60].into_iter().cycle()) {
            assert_eq!(log.add(|number| (number, size)).0, count);
            let (gone, gone_size) = log.last_dropped().copied().unwrap_or((0, 101));
            assert!(log.events().iter().map(|it| it.0).eq(gone + 1..=count));
            let used: usize = log.events().iter().map(|it| it.1).sum();
            assert!(used <= 100 && used + gone_size > 100, "{used} and {gone_size}");
        }
    }
}
