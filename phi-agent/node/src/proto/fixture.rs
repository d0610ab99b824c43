//! The lower layers with a few members, for tests that need no `Node`.

use std::time::Duration;

use phi_core::Timestamp;

use super::config::Config;
use super::context::Context;
use super::io::{Change, Output};
use super::membership::Membership;
use super::send::Transport;
use super::table::{Sender, SessionTokens};
use crate::ident::{Incarnation, NodeId};
use crate::wire::{self, Datagram, Message, Presence, SessionToken};

pub(super) const NOW: Timestamp = Timestamp::from_nanos(1 << 40);
pub(super) const FIRST: Incarnation = Incarnation::of_start(1);

pub(crate) fn id(number: u16) -> NodeId {
    NodeId::from_bits(number.into())
}

pub(super) fn from(number: u16) -> Sender {
    Sender { id: id(number), arrived: NOW }
}

pub(crate) fn config(number: u16) -> Config {
    Config::new(id(number), presence(number).name, FIRST, Duration::from_secs(1)).expect("legal")
}

/// Returns a member whose port is its number.
pub(super) fn presence(number: u16) -> Presence {
    let name = format!("n{number}").parse().expect("a name");
    Presence { name, addr: ([127, 0, 0, 1], number).into(), ..wire::member(number, 1) }
}

/// Returns the layers of member 0, which has met the members 1 to `count`.
pub(super) fn layers(count: u16) -> (Membership, Transport) {
    layers_with_met(count, count.into())
}

/// The same, but the node has met only so many members, in the order of their ids.
pub(super) fn layers_with_met(count: u16, met: usize) -> (Membership, Transport) {
    let mut members = Membership::new(&config(0));
    let mut net = Transport::new(Context::new(config(0), &[0; 32], NOW));
    for (place, member) in (1..=count).map(presence).enumerate() {
        members.admit(&member, member.addr, None, &mut net).expect("room");
        if place < met {
            meet(member.id, &mut members);
        }
    }
    drain(&mut net);
    (members, net)
}

pub(super) fn meet(id: NodeId, members: &mut Membership) {
    let (shown, expected) = (SessionToken::default(), SessionToken::default());
    members.meet(id, SessionTokens { shown, expected, version: wire::Version::NEWEST }, NOW);
}

/// Takes all outputs. Returns the messages and the events.
pub(super) fn drain(net: &mut Transport) -> (Vec<Message>, Vec<Change>) {
    let (mut messages, mut events) = (Vec::new(), Vec::new());
    while let Some(output) = net.cx.outbox.poll() {
        if let Output::Transmit { bytes, .. } = output {
            messages.push(Datagram::decode(&bytes).expect("plaintext").message);
        } else if let Output::Event(event) = output {
            events.push(event.change);
        }
    }
    (messages, events)
}
