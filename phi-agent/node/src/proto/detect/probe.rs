//! Questions whether a member is there: asked directly, and through others.

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::context::{Context, Timer};
use crate::proto::diagnose::cause;
use crate::proto::membership::claims::verify;
use crate::proto::membership::{Membership, majority};
use crate::proto::send::greeting::hello;
use crate::proto::send::relaying::helpers;
use crate::proto::send::relaying::helpers::Help;
use crate::proto::send::{Limit, Transport, messages};
use crate::proto::state::Liveness;
use crate::proto::stats::DropReason;
use crate::proto::table::Table;
use crate::proto::timing;
use crate::proto::watch::ProbeWait;
use crate::wire::Header;

/// All members together ask one member that is down each 1/8 interval.
const DEAD_ASKED_BY: u32 = 8;

/// A node without a majority tries to ask all that are down within so many intervals, …
const DEAD_ROUND: u32 = 8;

/// … but asks at most so many times as often as usual.
const DEAD_SPEEDUP_MAX: u32 = 8;

/// Asks `id` whether it is there, if a probe is due. Returns when the next one is.
pub(crate) fn ask(id: NodeId, members: &mut Membership, net: &mut Transport) -> Timestamp {
    let Some(watch) = members.watch_mut(id) else { return Timestamp::MAX };
    let slack = net.slack_of(watch);
    // If the member is heard, only its deafness is in doubt.
    let is_heard = net.cx.since(watch.signs.last()) < timing::DOUBT_MIN.of(watch.interval.get());
    let backlog = if is_heard { watch.backlog() } else { Duration::ZERO };
    let silent_from = watch.signs.last() + timing::BUSY_SILENCE.of(watch.interval.get());
    let probing = watch.doubt(net.cx.now);
    let due_at = probing.due_at(silent_from);
    if net.cx.now < due_at {
        return due_at;
    }
    let spacing = probing.count_probe();
    // More probes than two in a round trip would only add to the load that makes it long.
    let interval = net.cx.me.interval();
    let spacing = spacing.of(interval).max(slack / 6).min(interval);
    // The same holds for the member's backlog. Four probes still fit into the time that it gains.
    let kind = if backlog / 2 > spacing { ProbeWait::WhileHeard } else { ProbeWait::Fixed };
    let spacing = spacing.max(backlog / 2);
    // Without jitter, all observers would ask at the same time.
    let wait = net.cx.rng.jittered(spacing);
    probing.wait(kind, wait, net.cx.now);
    let next = probing.due_at(silent_from);
    let (needs_help, is_retry) = (probing.needs_help(), probing.has_asked_helpers());
    messages::send_probe(id, members, net);
    if needs_help && net.cx.has(Safeguard::IndirectProbes) {
        let help = Help { observers: 1, random: 2, is_retry };
        for helper in helpers::choose(id, help, |_| true, members, net) {
            messages::send_relay(helper, id, members, net);
        }
    }
    next
}

/// Returns whether a refusal quotes what this node sent since it last heard `id`. Others are old or
/// made up, because a session can be read off the wire.
fn is_caused(quoted: &[u8], id: NodeId, table: &Table, cx: &Context) -> bool {
    let Ok(header) = Header::parse(quoted) else { return false };
    header.session == cx.outbox.session()
        && header.sequence <= cx.outbox.sealer().sequence()
        && table.get(id).is_some_and(|member| member.seals.is_unanswered(header.sequence))
}

/// Returns the members at `to` for which a datagram was meant that their host has refused.
pub(crate) fn refusing(to: SocketAddr, quoted: &[u8], table: &Table, cx: &Context) -> Vec<NodeId> {
    let there = table.all_at(to).map(|member| member.id);
    there.filter(|id| is_caused(quoted, *id, table, cx)).collect()
}

/// Handles a message "port unreachable": the host at `to` answers, but no process listens there.
pub(crate) fn on_unreachable(
    to: SocketAddr,
    quoted: &[u8],
    members: &mut Membership,
    net: &mut Transport,
) {
    // Only a datagram of this session can have caused it.
    let own = net.cx.outbox.session();
    if Header::parse(quoted).is_ok_and(|header| header.session == own) {
        hello::on_refusal(to, members, net);
    }
    let there = refusing(to, quoted, members, &net.cx);
    if there.is_empty() {
        return net.cx.outbox.count_drop(DropReason::Unsolicited);
    }
    net.cx.outbox.stats_mut().refusals += 1;
    if !net.cx.has(Safeguard::Refusals) {
        return;
    }
    // Several members may have used the address, one after the other. Their host lives.
    for id in &there {
        cause::on_refusal(*id, members, net);
    }
    if !net.cx.me.config().detection.trusts_refusals() {
        return;
    }
    let Some(id) = there.into_iter().find(|id| members.is_present(*id)) else { return };
    net.cx.health.record_refused(net.cx.now);
    verify::on_refusal(id, members, net);
    let Some(watch) = members.watch_mut(id) else { return };
    let is_first = watch.doubt(net.cx.now).count_refusal(net.cx.now);
    net.cx.timers.set(Timer::Judge(id), net.cx.now);
    // All observers ask now, so that their waits for a contradiction run at the same time.
    if is_first && net.may(Limit::Refusal, id, timing::REFUTE_SPACING) {
        for observer in members.unsuspected_observers(id, net.cx.now) {
            if observer != net.cx.me.id() {
                messages::send_relay(observer, id, members, net);
            }
        }
    }
}

/// Asks one of the members that are down whether it is back, so that partitions heal by themselves.
pub(crate) fn ask_a_dead(members: &mut Membership, net: &mut Transport) {
    let down = members.iter().filter(|member| member.state.liveness == Liveness::Down);
    // They take turns, because only the link to one of them may have healed.
    let next = down.map(|member| member.id).min_by_key(|id| (*id <= net.last_searched, *id));
    let Some(id) = next else { return };
    net.last_searched = id;
    // One that this node has not met since its start gets no question. If another member has its
    // address now, silence says nothing about its host.
    let source = members.get(id).filter(|it| it.is_established()).map(|it| it.path.source);
    if source.is_some_and(|source| members.at(source) == Some(id))
        && let Some(mut member) = members.get_mut(id)
    {
        cause::note_asked(&mut member, &mut net.cx);
    }
    messages::send_search(id, members, net);
    let spacing = search_spacing(members, &net.cx);
    let wait = net.cx.rng.jittered(spacing);
    net.cx.timers.set(Timer::Dead, net.cx.now + wait);
}

/// Returns the time between two questions to members that are down.
fn search_spacing(members: &Membership, cx: &Context) -> Duration {
    let interval = cx.me.interval();
    // The more members ask, the less often each of them needs to.
    let askers = u32::try_from(members.present_count() + 1).unwrap_or(u32::MAX);
    let usual = (interval * askers / DEAD_ASKED_BY).max(interval);
    if majority::may_judge(members, cx) {
        return usual;
    }
    // One healed link can bring the majority back, and no other member would find it.
    let down = u32::try_from(members.count(Liveness::Down)).unwrap_or(u32::MAX);
    let wanted = interval * DEAD_ROUND / down.max(1);
    wanted.clamp(usual / DEAD_SPEEDUP_MAX, usual)
}
