//! Passes heartbeat arrivals on to tasks that record them.
//!
//! The number of listeners is bounded, and so is the queue of each. A listener that does not read
//! its queue is removed, so that it cannot delay the loop.

use std::collections::BTreeSet;

use thiserror::Error;
use tokio::sync::mpsc;

use crate::ident::{Name, NodeId};
use crate::proto::{Heard, LISTENED_MAX};

/// Arrivals that wait for one listener: ten seconds of heartbeats at the shortest interval (10 ms).
const HEARD_MAX: usize = 1_024;

/// Why the arrivals of a member cannot be recorded at this agent.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ListenError {
    /// This agent exchanges no heartbeats with the member.
    #[error("this agent does not watch the member")]
    NotObserved {
        /// Names of the members that do.
        observers: Vec<Name>,
    },
    /// The number of listeners has reached its limit.
    #[error("{LISTENED_MAX} recordings are already running")]
    TooMany,
}

/// All listeners. Each one follows one member.
#[derive(Debug, Default)]
pub(crate) struct Listeners {
    all: Vec<(NodeId, mpsc::Sender<Heard>)>,
    /// The members that [`take_change`](Self::take_change) returned last.
    known: Vec<NodeId>,
}

impl Listeners {
    /// Adds a listener for the heartbeats of `id`.
    ///
    /// # Errors
    ///
    /// [`ListenError::TooMany`] when there are [`LISTENED_MAX`] listeners already.
    pub(crate) fn add(&mut self, id: NodeId) -> Result<mpsc::Receiver<Heard>, ListenError> {
        self.all.retain(|(_, listener)| !listener.is_closed());
        if self.all.len() >= LISTENED_MAX {
            return Err(ListenError::TooMany);
        }
        let (listener, heard) = mpsc::channel(HEARD_MAX);
        self.all.push((id, listener));
        Ok(heard)
    }

    /// Removes the listeners of all members that are not `watched`.
    pub(crate) fn retain(&mut self, watched: impl Fn(NodeId) -> bool) {
        self.all.retain(|(id, _)| watched(*id));
    }

    /// Passes `heard` to the listeners of that member. Removes those that closed their queue or
    /// let it fill up.
    pub(crate) fn report(&mut self, heard: &Heard) {
        self.all
            .retain(|(id, listener)| *id != heard.id || listener.try_send(heard.clone()).is_ok());
    }

    /// Returns the members that have listeners, if they changed since the last call.
    pub(crate) fn take_change(&mut self) -> Option<Vec<NodeId>> {
        let ids: BTreeSet<NodeId> = self.all.iter().map(|(id, _)| *id).collect();
        if ids.iter().eq(&self.known) {
            return None;
        }
        self.known = ids.into_iter().collect();
        Some(self.known.clone())
    }
}

#[cfg(test)]
mod tests {
    use phi_core::Timestamp;

    use super::*;
    use crate::ident::Incarnation;
    use crate::wire::Interval;

    fn heard(id: NodeId, number: u64) -> Heard {
        Heard {
            id,
            number,
            incarnation: Incarnation::of_start(1),
            interval: Interval::new(std::time::Duration::from_secs(1)).expect("legal"),
            arrived: Timestamp::ORIGIN,
        }
    }

    /// Goal: a listener receives the heartbeats of its own member only.
    #[test]
    fn listeners_hear_their_own_member() {
        let [one, two] = [1, 2].map(NodeId::from_bits);
        let mut listeners = Listeners::default();
        let mut heard_of_one = listeners.add(one).expect("room");
        let _heard_of_two = listeners.add(two).expect("room");
        listeners.report(&heard(two, 6));
        listeners.report(&heard(one, 7));
        assert_eq!(heard_of_one.try_recv().map(|heard| heard.number), Ok(7));
        assert!(heard_of_one.try_recv().is_err());
    }

    /// Goal: listeners that left or do not read are removed, and each change is returned once.
    #[test]
    fn idle_listeners_are_removed() {
        let [one, two] = [1, 2].map(NodeId::from_bits);
        let mut listeners = Listeners::default();
        assert_eq!(listeners.take_change(), None);
        let _never_read = listeners.add(one).expect("room");
        drop(listeners.add(two).expect("room"));
        assert_eq!(listeners.take_change(), Some(vec![one, two]));
        listeners.report(&heard(two, 1));
        assert_eq!(listeners.take_change(), Some(vec![one]));
        assert_eq!(listeners.take_change(), None);
        (0..=HEARD_MAX as u64).for_each(|number| listeners.report(&heard(one, number)));
        assert_eq!(listeners.take_change(), Some(vec![]));
    }

    /// Goal: the number of listeners is limited, and listeners that leave make room for others.
    #[test]
    fn listeners_are_bounded() {
        let id = NodeId::from_bits(3);
        let mut listeners = Listeners::default();
        let held: Vec<_> = (0..LISTENED_MAX).map(|_| listeners.add(id)).collect();
        assert!(held.iter().all(Result::is_ok));
        assert_eq!(listeners.add(id).err(), Some(ListenError::TooMany));
        drop(held);
        assert!(listeners.add(id).is_ok());
        listeners.retain(|watched| watched != id);
        assert_eq!(listeners.take_change(), None, "no listener is left, as at the start");
    }
}
