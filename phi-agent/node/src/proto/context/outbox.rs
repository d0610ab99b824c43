//! Queues the datagrams, events and requests for the *driver*: the program that does a node's IO.
//!
//! One heartbeat can make `web1` send several datagrams and report that `db1` is back. The protocol
//! does no IO, so it puts all of that into the [`Outbox`], in order. The driver must take it all
//! before the next input. The outbox also encrypts the datagrams, numbers the events and keeps the
//! counters.

use std::borrow::Cow;
use std::collections::{BTreeSet, VecDeque};
use std::net::SocketAddr;

use phi_core::Timestamp;

use crate::ident::{NodeId, SessionId};
use crate::proto::io::{Event, Heard, InternalOutput, LISTENED_MAX, NotDrained, Output};
use crate::proto::stats::{DropReason, Stats};
use crate::seal::{Receiver, Ring, Sealer, Unopened};
use crate::wire::record::Packet;
use crate::wire::{EncodeError, Envelope, Heartbeat, Message};

/// The queue of outputs, and what numbers them.
#[derive(Debug)]
pub(crate) struct Outbox {
    sealer: Sealer,
    /// The number of the last event.
    events: u64,
    queue: VecDeque<Output>,
    /// Whether the driver has taken everything since the last input.
    is_drained: bool,
    /// The members whose heartbeats the driver wants to know about.
    listened: BTreeSet<NodeId>,
    stats: Stats,
}

impl Outbox {
    pub(crate) fn new(session: SessionId) -> Self {
        Self {
            sealer: Sealer::new(session, Ring::plaintext()),
            events: 0,
            queue: VecDeque::new(),
            is_drained: true,
            listened: BTreeSet::new(),
            stats: Stats::default(),
        }
    }

    /// Returns how many outputs this input has caused so far.
    pub(crate) fn pending(&self) -> usize {
        self.queue.len()
    }

    pub(crate) const fn session(&self) -> SessionId {
        self.sealer.session()
    }

    pub(crate) const fn sealer(&self) -> &Sealer {
        &self.sealer
    }

    /// Opens a datagram, and returns its body.
    pub(crate) fn open<'a>(&mut self, sealed: &Envelope<'a>) -> Result<Cow<'a, [u8]>, DropReason> {
        self.sealer.open(sealed).map_err(|Unopened| DropReason::Unopened)
    }

    /// Uses these keys from now on.
    pub(crate) fn set_ring(&mut self, ring: &Ring) {
        self.sealer.set_ring(ring.clone());
    }

    /// Sends everything as another session from now on.
    pub(super) fn begin_session(&mut self, session: SessionId) {
        self.sealer = Sealer::new(session, self.sealer.ring().clone());
    }

    pub(crate) const fn last_event(&self) -> u64 {
        self.events
    }

    pub(crate) const fn stats(&self) -> &Stats {
        &self.stats
    }

    pub(crate) const fn stats_mut(&mut self) -> &mut Stats {
        &mut self.stats
    }

    /// Begins a new input.
    ///
    /// # Errors
    ///
    /// [`NotDrained`] when outputs of the last input are left.
    pub(crate) const fn begin(&mut self) -> Result<(), NotDrained> {
        if !self.is_drained {
            return Err(NotDrained);
        }
        self.is_drained = false;
        Ok(())
    }

    /// Returns the next output. `None` ends the input.
    pub(crate) fn poll(&mut self) -> Option<Output> {
        let next = self.queue.pop_front();
        self.is_drained |= next.is_none();
        next
    }

    pub(crate) fn push(&mut self, output: Output) {
        self.queue.push_back(output);
    }

    /// Numbers and seals a message, and queues it as a datagram.
    pub(crate) fn send(&mut self, to: SocketAddr, receiver: &Receiver, message: Message) {
        let sealed = self.sealer.seal(message, receiver);
        self.transmit(to, sealed);
    }

    /// Numbers and seals a packet of records, and queues it as a datagram.
    pub(crate) fn send_records(&mut self, to: SocketAddr, receiver: &Receiver, packet: &Packet) {
        let sealed = self.sealer.seal_records(&packet.encode(), receiver);
        self.transmit(to, sealed);
    }

    fn transmit(&mut self, to: SocketAddr, sealed: Result<Vec<u8>, EncodeError>) {
        match sealed {
            Ok(bytes) => {
                self.stats.datagrams_sent += 1;
                self.stats.bytes_sent += bytes.len() as u64;
                self.push(Output::Transmit { to, bytes });
            }
            // Lists are filled up to the length of a datagram, so this is a defect of ours.
            Err(error) => debug_assert!(false, "a message is too long: {error}"),
        }
    }

    /// Returns the members that the events of this input are about.
    pub(crate) fn subjects(&self) -> impl Iterator<Item = NodeId> {
        self.queue.iter().filter_map(|output| {
            if let Output::Event(event) = output { Some(event.id) } else { None }
        })
    }

    /// Numbers an event and queues it.
    pub(crate) fn tell(&mut self, event: Event) {
        self.events += 1;
        self.push(Output::Event(Box::new(Event { number: self.events, ..event })));
    }

    /// Drops what a datagram said, and counts why.
    pub(crate) fn count_drop(&mut self, reason: DropReason) {
        self.stats.count_drop(reason);
    }

    /// Reports the heartbeats of these members from now on, and of no others.
    pub(crate) fn listen(&mut self, to: &[NodeId]) {
        self.listened = to.iter().copied().take(LISTENED_MAX).collect();
    }

    /// Reports a heartbeat of `id`, if the driver wants to know about it.
    pub(crate) fn report_heard(&mut self, id: NodeId, heartbeat: &Heartbeat, arrived: Timestamp) {
        if self.listened.contains(&id) {
            let Heartbeat { number, incarnation, interval, .. } = *heartbeat;
            self.push(Output::Internal(InternalOutput::Heard(Heard {
                id,
                number,
                incarnation,
                interval,
                arrived,
            })));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: an input is refused until the driver has taken everything that the last one caused.
    #[test]
    fn inputs_wait_until_the_outbox_is_drained() {
        let mut outbox = Outbox::new(SessionId::from_bits(1));
        assert_eq!(outbox.begin(), Ok(()));
        outbox.push(Output::Stopped);
        assert_eq!(outbox.begin(), Err(NotDrained));
        assert_eq!(outbox.poll(), Some(Output::Stopped));
        assert_eq!(outbox.begin(), Err(NotDrained), "the driver has not seen the end yet");
        assert_eq!(outbox.poll(), None);
        assert_eq!(outbox.begin(), Ok(()));
    }
}
