//! The events to come, in order of time. Events at the same time keep the order in which they were
//! scheduled.

use std::collections::BTreeMap;

use phi_core::Timestamp;

use crate::sim::fault::KeyChange;
use crate::sim::place::{Endpoint, HostId};
use crate::sim::process::Packet;
use crate::sim::scenario::Step;

/// An event of the simulation.
#[derive(Debug)]
pub(super) enum Event {
    Arrive(Flight),
    /// The process runs, if the token is still valid.
    Run(HostId, u64),
    Start(HostId),
    BeginFault(usize),
    /// A repeating fault happens once more.
    RepeatFault(usize),
    EndFault(usize),
    /// All members look up the addresses of the seeds.
    LookUpSeeds,
    /// The key directory of a host changes.
    ChangeKey(HostId, KeyChange),
    /// A second passes for the programs of a host.
    Work(HostId),
    /// A second passes for the programs that embed a member.
    RunEmbedders,
    Deploy(Step),
    /// All pods look up the name that lists them.
    LookUpPods,
    /// The deploys of the members that reach only one host are long over.
    SettleInnerMembers,
    Tick,
    /// Traffic counts from now on.
    CountTraffic,
}

/// A packet in the network.
#[derive(Debug)]
pub(super) struct Flight {
    pub(super) from: Endpoint,
    pub(super) to: Endpoint,
    pub(super) sent: Timestamp,
    pub(super) packet: Packet,
}

/// All events to come.
#[derive(Debug, Default)]
pub(super) struct EventQueue {
    /// The key is the time of an event, and its number in the order of scheduling.
    entries: BTreeMap<(Timestamp, u64), Event>,
    noted: u64,
}

impl EventQueue {
    pub(super) fn schedule(&mut self, at: Timestamp, what: Event) {
        self.noted += 1;
        self.entries.insert((at, self.noted), what);
    }

    /// Removes and returns the next event, if it happens by `end`.
    pub(super) fn next(&mut self, end: Timestamp) -> Option<(Timestamp, Event)> {
        let first = self.entries.first_entry()?;
        let (at, _) = *first.key();
        (at <= end).then(|| (at, first.remove()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: events happen in order of time, then in the order of scheduling.
    #[test]
    fn things_happen_in_order() {
        let at = Timestamp::from_nanos;
        let mut event_queue = EventQueue::default();
        for (time, fault) in [(5, 0), (3, 1), (5, 2), (9, 3)] {
            event_queue.schedule(at(time), Event::BeginFault(fault));
        }
        let mut order = Vec::new();
        while let Some((time, Event::BeginFault(fault))) = event_queue.next(at(8)) {
            order.push((time.as_nanos(), fault));
        }
        assert_eq!(order, [(3, 1), (5, 0), (5, 2)]);
    }
}
