//! How strangers become members: both sides prove that they are alive now, at their address.
//!
//! ```text
//!  newcomer                      member
//!     │ Hello(cluster)             │
//!     ├───────────────────────────▶│  nothing is stored
//!     │        Challenge(proof)    │
//!     │◀───────────────────────────┤  not longer than the Hello
//!     │ Join(proof, challenge, me) │
//!     ├───────────────────────────▶│  the proof is valid: the newcomer is a member here
//!     │   Welcome(challenge, me)   │
//!     │◀───────────────────────────┤  the challenge came back: the member is one there
//! ```
//!
//! A message of an unproven session gets a challenge as well. So a member that restarts is known
//! again after one round trip.
//!
//! Join and Welcome also bring a *pass*: the receiver shows it on all later datagrams. So no host
//! can speak for a member from a false address, even if it knows the sessions of all members.

use std::net::SocketAddr;

use super::{greet, hearsay, heartbeat, identity, memory, refute};
use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::local::{DropReason, Local, addresses};
use crate::proto::pace;
use crate::proto::roster::{Limit, Member, Passes, Roster};
use crate::proto::state::{STARTS_MAX, State};
use crate::seal::Receiver;
use crate::wire::{
    Challenge, Header, Identity, Join, Message, Pass, Presence, Refusal, Refused, SEAL_BYTES, Span,
    Welcome,
};

/// The length of a challenge in plaintext (bytes): header and proof.
const CHALLENGE_BYTES: usize = 46;

/// Where a stranger's datagram came from.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Stranger {
    pub(crate) addr: SocketAddr,
    /// Its session and its key, among others.
    pub(crate) header: Header,
    /// The length of its datagram. No answer to it may be longer.
    pub(crate) bytes: usize,
}

impl Stranger {
    /// Sends an answer, under the key of what it answers.
    fn answer(self, message: Message, local: &mut Local) {
        let Header { session, key, .. } = self.header;
        let receiver = Receiver { session, key: Some(key), pass: Pass::default() };
        local.outbox.send(self.addr, &receiver, message);
    }
}

/// Asks a stranger to prove its address. Only a datagram that is at least as long as the challenge
/// gets one, so that an attacker gains nothing from a forged address.
///
/// A stranger from another cluster learns that with its Join: only then can it check the refusal.
pub(crate) fn challenge(from: Stranger, local: &mut Local) -> Result<(), DropReason> {
    local.health.record_asked(local.now);
    let seal = if from.header.key.is_key() { SEAL_BYTES } else { 0 };
    if from.bytes < CHALLENGE_BYTES + seal {
        return Ok(());
    }
    // Under a flood of strangers, the members come first.
    if !local.take_challenge(from.addr) {
        return Err(DropReason::Busy);
    }
    let proof = local.secret.challenge(from.addr, from.header.session, local.now);
    from.answer(Message::Challenge(Challenge { proof }), local);
    Ok(())
}

pub(crate) fn on_challenge(
    from: Stranger,
    challenge: Challenge,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    // A stranger could make this node send its identity to any address otherwise.
    if local.contacts.take_answer(from.addr) {
        greet::on_progress(from.addr, local);
    } else if !may_have_restarted(from.addr, roster, local) {
        return Err(DropReason::Unsolicited);
    }
    greet::report(from.addr, roster, local);
    let config = local.me.config();
    let join = Join {
        proof: challenge.proof,
        challenge: local.secret.challenge(from.addr, from.header.session, local.now),
        pass: local.secret.pass(from.addr, from.header.session),
        cluster: config.cluster.clone(),
        identity: config.identity.clone(),
        runs_for: local.runs_for(),
    };
    from.answer(Message::Join(join), local);
    Ok(())
}

pub(crate) fn on_join(
    from: Stranger,
    join: &Join,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    if !local.secret.accepts(join.proof, from.addr, from.header.session, local.now) {
        return Err(DropReason::Proof);
    }
    let id = join.identity.id;
    let before = roster.get(id).and_then(Member::accused);
    let accepted = accept(from, join, roster, local);
    if let Err(reason) = accepted {
        let refusal = if reason == DropReason::SameIdentity {
            Some(identity::refusal(from, id, roster, local))
        } else {
            reason.refusal()
        };
        if let Some(refusal) = refusal {
            // The newcomer needs the known incarnation to step over it.
            let known = roster.last_incarnation(id);
            let known = known.filter(|_| refusal == Refusal::OldIncarnation);
            let refused = Refused { proof: join.challenge, reason: refusal, known };
            from.answer(Message::Refused(refused), local);
        }
        return Err(reason);
    }
    let welcome = Welcome {
        proof: join.challenge,
        pass: local.secret.pass(from.addr, from.header.session),
        identity: local.me.config().identity.clone(),
        runs_for: local.runs_for(),
        accused: roster.get(id).and_then(Member::accused).or(before),
        seen_at: from.addr,
        table: roster.digest(&local.me),
    };
    from.answer(Message::Welcome(welcome), local);
    if accepted == Ok(true) {
        // A new process greets all members by itself. Gossip is faster only in a large cluster.
        if local.is_new(join.runs_for.get()) && roster.len() < addresses::REPAIR_MAX {
            local.gossip.withdraw(id);
        }
        memory::tell_forgotten(id, roster, local);
    }
    Ok(())
}

/// Makes a newcomer a member, unless there is a reason against it. Returns whether it is new here.
fn accept(
    from: Stranger,
    join: &Join,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<bool, DropReason> {
    let config = local.me.config();
    if join.cluster != config.cluster {
        return Err(DropReason::ForeignCluster);
    }
    // A copied state directory: two processes claim one identity.
    if join.identity.id == config.identity.id {
        return Err(DropReason::SameIdentity);
    }
    establish(from, &join.identity, join.runs_for, roster, local)?;
    Ok(meet(from, join.identity.id, join.pass, roster, local))
}

pub(crate) fn on_welcome(
    from: Stranger,
    welcome: &Welcome,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    if !local.secret.accepts(welcome.proof, from.addr, from.header.session, local.now) {
        return Err(DropReason::Proof);
    }
    let id = welcome.identity.id;
    if id == local.me.id() {
        return Err(DropReason::SameIdentity);
    }
    if local.me.see_at(welcome.seen_at, local.now) {
        local.announce_self();
    }
    let is_seed = local.contacts.is_named_by_user(from.addr);
    establish(from, &welcome.identity, welcome.runs_for, roster, local)?;
    if meet(from, id, welcome.pass, roster, local) {
        memory::tell_forgotten(id, roster, local);
    }
    if let Some(claim) = welcome.accused {
        local.census.on_witness();
        refute::refute(claim, Some(id), roster, local);
    }
    if roster.get(id).and_then(Member::accused).is_some() {
        hearsay::notify(id, pace::NOTICE_SPACING, roster, local);
    }
    // The newcomer learns the whole table now, not one heartbeat later.
    // A seed may know another part of the cluster. With all others, heartbeats show differences.
    let is_news = local.pulls.is_unread(id) || is_seed && welcome.table != roster.digest(&local.me);
    if is_news && local.has(Safeguard::HelloPull) {
        super::exchange::pull(id, local);
    }
    Ok(())
}

/// Handles a refusal. If the cluster knows a later start of this member, the state directory is an
/// old copy or lost its last write. This node then continues after that start and asks again.
pub(crate) fn on_refused(
    from: Stranger,
    refused: Refused,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    if !local.secret.accepts(refused.proof, from.addr, from.header.session, local.now) {
        return Err(DropReason::Proof);
    }
    if matches!(refused.reason, Refusal::SameIdentity | Refusal::SameIdentityFirst) {
        let is_first = refused.reason == Refusal::SameIdentityFirst;
        identity::on_denied(from.addr, is_first, roster, local);
        return Ok(());
    }
    let known = refused.known.filter(|_| refused.reason == Refusal::OldIncarnation);
    if let Some(start) = known.and_then(|known| local.me.step_over(known, local.now)) {
        refute::announce_start(start, local);
        return Ok(()); // the next Join will be accepted
    }
    if known.is_some_and(|known| local.me.is_near(known)) {
        return Ok(()); // this node has just stepped over, because another one refused it, too
    }
    local.on_refused(from.addr, refused.reason);
    Ok(())
}

/// Gives the proven session to the member `identity`.
fn establish(
    from: Stranger,
    identity: &Identity,
    runs_for: Span,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    let id = identity.id;
    // Sessions are random, so two members with one session are an attack.
    if roster.owner(from.header.session).is_some_and(|owner| owner != id) {
        return Err(DropReason::ForeignSession);
    }
    identity::contest(from, identity, roster, local)?;
    let presence = identity.presence(from.addr, from.header.session);
    let presence = Presence { lasted: runs_for, ..presence };
    if let Some(member) = roster.get_mut(id) {
        let known = member.state.incarnation;
        let is_same_start = known.start == identity.incarnation.start;
        let is_same_process = member.session == from.header.session;
        let is_far = identity.incarnation.start.saturating_sub(known.start) > STARTS_MAX;
        let is_repeated = is_same_start && !is_same_process;
        if identity.incarnation < known || is_far || is_repeated {
            // A message of the known process was only late. Another process must step over.
            return Err(if is_same_process { DropReason::Overtaken } else { DropReason::Stale });
        }
        // It has only proved again where it is: nothing else changes.
        if member.source == from.addr && is_same_start {
            member.placed = member.placed.max(identity.placed);
            member.learn_details(&presence, Some(id), local.now);
            roster.apply(id, State::up(identity.incarnation), None, local);
            return Ok(());
        }
    }
    if roster.has_forgotten(id, identity.incarnation) {
        return Err(DropReason::Stale); // it was forgotten, so others would not believe in it
    }
    roster.admit(&presence, from.addr, Some(id), local)?;
    if let Some(member) = roster.get_mut(id) {
        member.advertises = identity.advertise.is_some();
    }
    Ok(())
}

/// Records that this node and the process of `id` have proved themselves to each other. From now on
/// they talk. Returns whether they had not met before.
fn meet(from: Stranger, id: NodeId, shown: Pass, roster: &mut Roster, local: &mut Local) -> bool {
    let expected = local.secret.pass(from.addr, from.header.session);
    greet::on_established(from.addr, roster, local);
    local.denials.remove(from.addr);
    local.refusals.remove(from.addr);
    local.unknown_keys.on_met(from.addr);
    let was_announced = roster.get(id).is_some_and(|member| member.is_confirmed);
    let is_new = roster.meet(id, Passes { shown, expected }, local.now);
    if let Some(member) = roster.get_mut(id) {
        member.seals.meet(from.header, local.outbox.sealer(), local.now);
    }
    if is_new {
        if !was_announced {
            local.announce(id, None);
        }
        heartbeat::send(id, roster, local); // if it is a neighbour
    }
    is_new
}

/// Returns whether there is a member at `addr` that may have started again, so that it does not
/// know this node any more.
fn may_have_restarted(addr: SocketAddr, roster: &mut Roster, local: &Local) -> bool {
    let there = roster.at(addr).filter(|id| roster.get(*id).is_some_and(Member::is_met));
    there.is_some_and(|id| roster.may(Limit::Join, id, pace::HELLO_SPACING, local))
}
