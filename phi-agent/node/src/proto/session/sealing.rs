//! Decrypts datagrams, finds their senders, and keeps members in touch while their keys differ.
//!
//! You add a new key to `web1` before `db1` has it. `web1` *seals*, or encrypts, with its newest
//! key, so `db1` cannot open its heartbeats and would soon call it down. So `db1` answers that it
//! lacks the key, and `web1` uses an older one for `db1` until a later test of the new key
//! succeeds.
//!
//! ```text
//! parse ──▶ key is held ──▶ not the own session ──▶ sequence is new ──▶ opens ──▶ decode
//!               │ no
//!               ▼
//!    a member learns that its key is unknown here, and uses another one
//! ```
//!
//! So keys can be added and removed on all hosts in any order. A wrong order costs one datagram.

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use super::handshake;
use super::peer::UnauthenticatedPeer;
use super::sessions::Sessions;
use crate::ident::NodeId;
use crate::proto::context::Context;
use crate::proto::detect::isolation;
use crate::proto::io::Standing;
use crate::proto::membership::Membership;
use crate::proto::membership::claims::{refute, verify};
use crate::proto::send::{Limit, Transport, messages};
use crate::proto::stats::DropReason;
use crate::proto::table::{Sender, Table};
use crate::proto::timing;
use crate::seal::Ring;
use crate::wire::codec::{self, Body};
use crate::wire::{Cookie, Envelope, Header, Kind, Message, Refusal, Refused, SessionToken};

/// The most members that are tested for the newest key in one heartbeat interval, so that reloading
/// the keys in a large cluster causes no flood.
const KEY_TESTS_PER_BEAT: usize = 8;

/// The least time between two new *sessions*, the ids of this process that its datagrams carry.
///
/// A process that no member hears may have been restored from a snapshot, so that its datagrams
/// look like replays. A new session ends that. But a link that is broken in one direction looks the
/// same, and without this limit, the node would keep taking new sessions in vain.
const NEW_SESSION_SPACING: Duration = Duration::from_mins(1);

/// A datagram that has been opened, with its sender.
#[derive(Debug)]
pub(crate) struct Opened<T = Message> {
    pub(crate) from: UnauthenticatedPeer,
    /// The member that sent it, if it is one.
    pub(crate) member: Option<Sender>,
    pub(crate) message: T,
}

/// Opens a datagram. Unauthenticated peers get no further than the header, unless they say who they
/// are.
pub(crate) fn open(
    (addr, arrived): (SocketAddr, Timestamp),
    bytes: &[u8],
    sessions: &mut Sessions,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<Opened<Body>, DropReason> {
    let envelope = Envelope::parse(bytes)?;
    let header = envelope.header;
    if !net.cx.outbox.sealer().ring().holds(header.key) {
        on_unknown_key(addr, header, members, net);
        return Err(DropReason::UnknownKey);
    }
    if header.session == net.cx.outbox.session() {
        return Err(DropReason::OwnSession);
    }
    if header.key.is_key() {
        check_copy(header, members)?;
    }
    let body = net.cx.outbox.open(&envelope)?;
    let from = UnauthenticatedPeer { addr, header, bytes: bytes.len() };
    let is_handshake = header.kind.is_handshake();
    // A node that leaves accepts handshakes only if no member has confirmed its leave, so that it
    // searches for one.
    let is_searching = net.cx.me.leaving().is_some_and(|leaving| leaving.is_searching());
    let may_handshake = net.cx.me.is_running() || is_searching;
    // A member that cannot open the leave message says so, and must get it again under another key.
    if is_handshake && header.kind != Kind::Refused && !may_handshake {
        return Err(DropReason::Leaving);
    }
    sessions.keys_may_differ |= header.key != net.cx.outbox.sealer().ring().sealing();
    let member = sender(addr, &envelope, members);
    if let Some(mut member) = member.and_then(|id| members.get_mut(id)) {
        member.seals_mut().record(header, net.cx.outbox.sealer(), net.cx.now);
    } else if is_handshake {
        let there = members.at(addr).and_then(|id| members.get(id));
        if let Some(member) = there.filter(|member| member.session != header.session) {
            verify::on_successor(member, net);
        }
    } else {
        // It may be a member that has restarted: the challenge lets it prove itself.
        handshake::challenge(from, sessions, net)?;
        return Err(DropReason::Unproven);
    }
    let message = codec::decode(envelope.code, &body)?;
    if let Body::Message(Message::Refused(refused)) = &message
        && !net.cx.me.is_running()
    {
        // No member confirms the leave of a process that has lost its start counter, until that
        // process has taken a later start.
        let is_outdated = refused.reason == Refusal::OldIncarnation && is_searching;
        if refused.reason != Refusal::UnknownKey && !is_outdated {
            return Err(DropReason::Leaving);
        }
    }
    Ok(Opened { from, member: member.map(|id| Sender { id, arrived }), message })
}

/// Returns the member that sent this. Its session and its address are no secrets. A seal shows that
/// it is a member, and in plaintext only the member itself knows its session token.
fn sender(addr: SocketAddr, envelope: &Envelope<'_>, table: &Table) -> Option<NodeId> {
    let member = table.sender(envelope.header.session, addr)?;
    let is_genuine = envelope.header.key.is_key()
        || !envelope.header.kind.is_handshake()
            && member.path.tokens.is_some_and(|tokens| tokens.expected == envelope.session_token);
    is_genuine.then_some(member.id)
}

/// Checks that a sealed datagram is no copy of an earlier one.
fn check_copy(header: Header, members: &mut Membership) -> Result<(), DropReason> {
    let owner = members.owner(header.session);
    let Some(mut member) = owner.and_then(|id| members.get_mut(id)) else { return Ok(()) };
    if member.seals.allows(header.sequence) {
        return Ok(());
    }
    if let Some(watch) = member.active_watch_mut() {
        watch.counts.duplicates += 1;
    }
    Err(DropReason::Replayed)
}

/// Uses these keys from now on.
pub(crate) fn on_keys(ring: &Ring, sessions: &mut Sessions, net: &mut Transport) {
    sessions.keys_may_differ = true;
    net.cx.outbox.set_ring(ring);
    net.unknown_keys.retain(|id| !ring.holds(id));
}

/// Asks some members that used another key whether they have the newest one. Without this, two
/// members whose handshake used an old key would each wait for the other to switch.
pub(crate) fn try_newest(sessions: &mut Sessions, members: &mut Membership, net: &mut Transport) {
    if !sessions.keys_may_differ {
        return;
    }
    let newest = net.cx.outbox.sealer().ring().sealing();
    let due =
        members.established().filter(|member| member.seals.lacks(newest)).map(|member| member.id);
    let mut due: Vec<NodeId> = due.collect();
    let differ = members.iter().any(|member| member.seals.lacks(newest));
    sessions.keys_may_differ = differ;
    for id in net.cx.rng.draw(&mut due, KEY_TESTS_PER_BEAT) {
        if !net.may(Limit::NewestKey, id, timing::NEWEST_KEY_SPACING) {
            continue;
        }
        if let Some(mut member) = members.get_mut(id) {
            member.seals_mut().try_newest();
        }
        messages::send_probe(id, members, net);
    }
}

/// Begins a new session if this process was restored from a memory snapshot.
///
/// A virtual machine can be restored from a snapshot. Then this node uses old sequences again, and
/// all others take its datagrams for copies. It hears them, but no member shows that it is heard.
pub(crate) fn renew_if_restored(sessions: &mut Sessions, table: &Table, net: &mut Transport) {
    let is_sealed = net.cx.outbox.sealer().ring().sealing().is_key();
    let patience = timing::NEW_SESSION_WAIT.of(isolation::echo_interval(table, &net.cx).get());
    if !is_sealed
        || net.cx.health.standing().0 != Standing::NotHeard
        || !net.cx.health.seems_unheard(patience, net.cx.now)
        || net.cx.now < sessions.renew_from
    {
        return;
    }
    log!(warn, "No member hears this one: beginning a new session");
    if let Some(start) = net.cx.me.step_over(net.cx.me.incarnation(), net.cx.now) {
        sessions.renew_from = net.cx.now + NEW_SESSION_SPACING;
        net.cx.begin_session(sessions.secret.next_session(net.cx.now));
        refute::announce_start(start, net);
    }
}

/// Tells a member that this node lacks its key. It may have another one.
fn on_unknown_key(addr: SocketAddr, header: Header, table: &Table, net: &mut Transport) {
    let is_there = table.at(addr).is_some_and(|id| table.is_present(id));
    if header.kind.is_handshake() && is_there {
        return; // a hello also tries old keys, but this member has a common one
    }
    let sender = table.sender(header.session, addr);
    let is_established = sender.is_some() && !header.kind.is_handshake();
    net.unknown_keys.note(header.key, addr, is_established, net.cx.now);
    let Some(member) = sender else {
        // The operator named this address, or a member was there: there is no key in common.
        if net.contacts().is_seed_or_remembered(addr) {
            net.on_refused(addr, Refusal::UnknownKey);
        }
        // A member that has started again with an old key learns from a hello which one is used.
        let spacing = timing::UNKNOWN_KEY_SPACING.of(net.cx.me.interval());
        if table.at(addr).is_some() && net.contacts().may_send_hello(addr, spacing, net.cx.now) {
            net.start_handshake(addr);
        }
        return;
    };
    let (id, shown) = (member.id, member.path.tokens.map(|tokens| tokens.shown));
    if net.may(Limit::UnknownKey, id, timing::UNKNOWN_KEY_SPACING) {
        let cookie = cookie_of(shown.unwrap_or_default());
        let refused = Refused { cookie, reason: Refusal::UnknownKey, known: None };
        messages::send(id, Message::Refused(refused), table, net);
    }
}

/// Uses the key of this answer for a member that lacks the newest one.
pub(crate) fn on_key_refused(
    from: UnauthenticatedPeer,
    refused: Refused,
    members: &mut Membership,
    cx: &Context,
) -> Result<(), DropReason> {
    let member = members.sender(from.header.session, from.addr);
    let member = member.filter(|member| {
        member.path.tokens.is_some_and(|tokens| cookie_of(tokens.expected) == refused.cookie)
    });
    let id = member.ok_or(DropReason::Unproven)?.id;
    if let Some(mut member) = members.get_mut(id) {
        member.seals_mut().want(from.header.key, cx.outbox.sealer());
    }
    Ok(())
}

/// Returns the cookie that only the member with this session token can give, also in plaintext.
fn cookie_of(SessionToken(session_token): SessionToken) -> Cookie {
    let mut cookie = [0; 16];
    cookie.iter_mut().zip(session_token).for_each(|(target, byte)| *target = byte);
    Cookie(cookie)
}
