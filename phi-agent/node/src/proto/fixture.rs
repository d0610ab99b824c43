//! Builds the lower layers with a few members, for tests that need no `Node`.
//!
//! A test of one rule, such as "member 0 sends its table of members when member 1 asks", should not
//! have to run handshakes first. [`layers`] returns a table and a transport in which those are
//! done, and [`drain`] returns what the rule has sent.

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

/// The time at which tests begin. It is far from the origin, so that they can go back in time.
pub(super) const NOW: Timestamp = Timestamp::from_nanos(1 << 40);
/// The incarnation, or version of a member's state, in which all members begin.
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

/// Returns the layers of member 0, which has completed handshakes with the members 1 to `count`.
pub(super) fn layers(count: u16) -> (Membership, Transport) {
    layers_with_met(count, count.into())
}

/// Like [`layers`], but only the first `met` members have completed a handshake.
pub(super) fn layers_with_met(count: u16, met: usize) -> (Membership, Transport) {
    let mut members = Membership::new(&config(0));
    let mut net = Transport::new(Context::new(config(0), &[0; 32], NOW));
    for (index, member) in (1..=count).map(presence).enumerate() {
        members.admit(&member, member.addr, None, &mut net).expect("room");
        if index < met {
            meet(member.id, &mut members);
        }
    }
    drain(&mut net);
    (members, net)
}

/// Records a completed handshake with `id`.
pub(super) fn meet(id: NodeId, members: &mut Membership) {
    let (shown, expected) = (SessionToken::default(), SessionToken::default());
    members.record_handshake(
        id,
        SessionTokens { shown, expected, version: wire::Version::NEWEST },
        NOW,
    );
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
