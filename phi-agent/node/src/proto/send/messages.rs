//! Builds one message for one member, and sends it at once.
//!
//! A layer that wants to probe `db1` knows only its id. The functions here add the rest: this
//! node's *incarnation* (the version of its state), the address and the key for `db1`, and the
//! token from their handshake. If `db1` has not completed a handshake with this node, it could not
//! accept the message. The message is then dropped, and `db1` gets a *hello* in its place, which
//! begins a handshake.

use phi_core::Timestamp;

use super::bookkeeping::budget::Budget;
use super::transport::Transport;
use crate::ident::{Incarnation, NodeId};
use crate::proto::absent::Absent;
use crate::proto::state::Liveness;
use crate::proto::table::{Member, SessionTokens, Table};
use crate::proto::timing;
use crate::seal::Receiver;
use crate::wire::{
    Gossip, Leave, Message, Probe, Query, Relay, Rumor, Rumors, Span, WireState, fit_rumors,
};

/// The bytes for a list of members, or of pieces of news, in one datagram. That is what remains of
/// its 1,200 bytes without the header, what encryption adds, and the fields before the list. A
/// longer list could not be sent.
pub(crate) const LIST_BYTES: usize = 1_120;

/// Sends a message to a member. Before their handshake, the member gets a hello instead.
pub(crate) fn send(id: NodeId, message: Message, table: &Table, net: &mut Transport) {
    let Some(member) = table.get(id) else { return };
    if let Some(tokens) = member.path.tokens {
        return net.cx.outbox.send(member.path.source, &receiver(member, tokens), message);
    }
    // A member that is away, down or has left gets no hello, because it may never have existed.
    let spacing = timing::HELLO_SPACING.of(net.cx.me.interval()).max(net.slack());
    // A host that is missing after a power cut may start at any time, even after its verdict.
    let is_expected = matches!(
        member.absent(),
        None | Some(Absent::Missing | Absent::Down { was_missing: true })
    );
    let is_given_up = member.is_addr_disputed() && net.contacts.is_given_up(member.path.source);
    if is_expected
        && !is_given_up
        && net.contacts.may_send_hello(member.path.source, spacing, net.cx.now)
    {
        net.start_handshake(member.path.source);
    }
}

/// Returns how to seal and encode for `member`, whose handshake has brought these `tokens`.
pub(super) fn receiver(member: &Member, tokens: SessionTokens) -> Receiver {
    let SessionTokens { shown, version, .. } = tokens;
    Receiver { session: member.session, key: member.seals.key(), session_token: shown, version }
}

/// Sends one rumor to a member at once.
pub(crate) fn send_rumor(id: NodeId, rumor: Rumor, table: &Table, net: &mut Transport) {
    send_rumors(id, Rumors::first_of([rumor]), table, net);
}

pub(crate) fn send_rumors(id: NodeId, rumors: Rumors, table: &Table, net: &mut Transport) {
    // A few members that have lost a large cluster accuse all of it, and would tell each suspect
    // about each other one. A suspect that runs also learns of its accusation from the probes.
    let is_suspect = table.get(id).is_some_and(|member| member.state.liveness == Liveness::Suspect);
    if is_suspect && !net.budget.take_for_suspect(net.cx.now) {
        return;
    }
    let incarnation = net.cx.me.incarnation();
    send(id, Message::Gossip(Gossip { incarnation, rumors }), table, net);
}

/// Tells a member in which of its incarnations others believe that it is gone.
pub(crate) fn send_notice(
    id: NodeId,
    incarnation: Incarnation,
    table: &Table,
    net: &mut Transport,
) {
    send_rumor(id, Rumor::Notice { id, incarnation }, table, net);
}

/// Asks `id` what it knows about `subject`.
pub(crate) fn send_query(id: NodeId, subject: NodeId, table: &Table, net: &mut Transport) {
    let incarnation = net.cx.me.incarnation();
    let query = Query { incarnation, subject };
    send(id, Message::Query(query), table, net);
}

/// Announces the leave to `id`, if this node is leaving.
pub(crate) fn send_leave(id: NodeId, table: &Table, net: &mut Transport) {
    let Some(leaving) = net.cx.me.leaving() else { return };
    let back_within = leaving.back_within().map(Span::of);
    let leave_token = net.cx.leave_token(back_within.is_some());
    let leave = Leave { incarnation: net.cx.me.incarnation(), back_within, leave_token };
    send(id, Message::Leave(leave), table, net);
}

/// Sends any number of rumors about members that are gone, as far as the budget allows.
pub(crate) fn send_corrections(id: NodeId, rumors: &[Rumor], table: &Table, net: &mut Transport) {
    send_all(id, rumors, |budget, now| budget.take_datagram(false, now), table, net);
}

/// Like [`send_corrections`], for rumors that the receiver only keeps for later. They get a smaller
/// share of the budget.
pub(crate) fn send_history(id: NodeId, rumors: &[Rumor], table: &Table, net: &mut Transport) {
    send_all(id, rumors, Budget::take_history, table, net);
}

fn send_all(
    id: NodeId,
    mut rest: &[Rumor],
    take: fn(&mut Budget, Timestamp) -> bool,
    table: &Table,
    net: &mut Transport,
) {
    while !rest.is_empty() && take(&mut net.budget, net.cx.now) {
        let fitting = fit_rumors(rest, LIST_BYTES);
        rest = rest.get(fitting.as_slice().len().max(1)..).unwrap_or_default();
        send_rumors(id, fitting, table, net);
    }
}

pub(crate) fn send_probe(id: NodeId, table: &Table, net: &mut Transport) {
    send_probe_with(id, net.piggybacked_rumors(), table, net);
}

pub(crate) fn send_probe_with(id: NodeId, rumors: Rumors, table: &Table, net: &mut Transport) {
    let probe = Probe {
        subject: id,
        incarnation: net.cx.me.incarnation(),
        sent: net.cx.sent_at(),
        accused: table.get(id).and_then(Member::accused),
        rumors,
    };
    send(id, Message::Probe(probe), table, net);
}

/// Probes a member that may have restarted. With encryption, an absent member also gets a hello.
pub(crate) fn send_search(id: NodeId, table: &Table, net: &mut Transport) {
    send_probe(id, table, net);
    // If it has started again, it cannot open what was sealed for its last process.
    let gone = table.get(id).filter(|member| !member.is_present() && member.is_established());
    if let Some(addr) = gone.map(|member| member.path.source)
        && net.cx.outbox.sealer().ring().sealing().is_key()
    {
        net.start_handshake(addr);
    }
}

/// Asks `helper` to probe `subject`.
pub(crate) fn send_relay(helper: NodeId, subject: NodeId, table: &Table, net: &mut Transport) {
    let relay = Relay { incarnation: net.cx.me.incarnation(), subject };
    send(helper, Message::Relay(relay), table, net);
}

/// Tells `asker` how long ago `subject` was heard, and how long ago it heard an observer.
pub(crate) fn send_vouch(
    subject: NodeId,
    asker: NodeId,
    (age, heard): (Span, Option<Span>),
    table: &Table,
    net: &mut Transport,
) {
    let Some(member) = table.get(subject) else { return };
    let incarnation = member.state.incarnation;
    send_rumor(asker, Rumor::Vouch { subject, incarnation, age, heard }, table, net);
}

/// Tells the member `to` that member `id` is alive in `incarnation`.
pub(crate) fn tell_alive(
    to: NodeId,
    id: NodeId,
    incarnation: Incarnation,
    table: &Table,
    net: &mut Transport,
) {
    let wire_state = WireState::Alive;
    send_rumor(to, Rumor::Found { id, incarnation, wire_state }, table, net);
}
