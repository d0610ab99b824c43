//! Sends probes to members that may have failed, and handles ICMP "port unreachable".
//!
//! A heartbeat of `db1` that does not reach `web1` may only be lost. So `web1` sends *probes*,
//! which `db1` must answer at once. Perhaps only their direct link is broken, so `web1` also asks
//! other members, its *helpers*, to probe `db1`. If only the agent of `db1` has died, its host
//! refuses the probes, and `web1` need not wait for the timeout.
//!
//! After a partition, each side lists the other as down, and no heartbeats cross any more. To
//! notice when it heals, this node also keeps probing members that are down, at a low rate.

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
use crate::proto::send::helpers;
use crate::proto::send::helpers::Help;
use crate::proto::send::{Limit, Transport, messages};
use crate::proto::state::Liveness;
use crate::proto::stats::DropReason;
use crate::proto::table::Table;
use crate::proto::timing;
use crate::proto::watch::ProbeWait;
use crate::wire::Header;

/// Probes that all members together send in one interval to members that are down. The rate is
/// shared, so that a dead host gets no more traffic from a large cluster than from a small one.
const DOWN_PROBES_PER_INTERVAL: u32 = 8;

/// Intervals in which a node without a majority tries to probe each member that is down. One healed
/// link can bring its majority back, so it should find that link soon.
const INTERVALS_TO_PROBE_ALL_DOWN: u32 = 8;

/// How many times its usual rate a node without a majority may use for those probes. This bounds
/// the traffic when hundreds of members are down.
const DOWN_PROBE_SPEEDUP_MAX: u32 = 8;

/// Probes `id`, if a probe is due. Returns when the next one is due.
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
    // The same holds for a member that is behind with its datagrams. Four probes still fit into the
    // extra time that such a member gets.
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

/// Returns whether a refusal quotes what this node sent since it last heard `id`. Any other refusal
/// is old or forged, because a session can be read off the wire.
fn quotes_unanswered_datagram(quoted: &[u8], id: NodeId, table: &Table, cx: &Context) -> bool {
    let Ok(header) = Header::parse(quoted) else { return false };
    header.session == cx.outbox.session()
        && header.sequence <= cx.outbox.sealer().sequence()
        && table.get(id).is_some_and(|member| member.seals.is_unanswered(header.sequence))
}

/// Returns the members at `to` that the refused datagram, whose start is `quoted`, was meant for.
pub(crate) fn refusing(to: SocketAddr, quoted: &[u8], table: &Table, cx: &Context) -> Vec<NodeId> {
    let there = table.all_at(to).map(|member| member.id);
    there.filter(|id| quotes_unanswered_datagram(quoted, *id, table, cx)).collect()
}

/// Handles a message "port unreachable": the host at `to` answers, but no process listens there.
pub(crate) fn on_unreachable(
    to: SocketAddr,
    quoted: &[u8],
    members: &mut Membership,
    net: &mut Transport,
) {
    // The refusal counts only if it quotes a datagram of this session.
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
    // All observers probe now, so that they wait at the same time for an answer that would show the
    // refusal to be forged.
    if is_first && net.may(Limit::Refusal, id, timing::REFUTE_SPACING) {
        for observer in members.unsuspected_observers(id, net.cx.now) {
            if observer != net.cx.me.id() {
                messages::send_relay(observer, id, members, net);
            }
        }
    }
}

/// Asks one of the members that are down whether it is back, so that partitions heal by themselves.
pub(crate) fn probe_next_down_member(members: &mut Membership, net: &mut Transport) {
    let down = members.iter().filter(|member| member.state.liveness == Liveness::Down);
    // They take turns, because only the link to one of them may have healed.
    let next = down.map(|member| member.id).min_by_key(|id| (*id <= net.last_searched, *id));
    let Some(id) = next else { return };
    net.last_searched = id;
    // Silence counts as evidence about the host only if a real probe goes to it. That needs a
    // handshake since this node's start, and an address that no other member has taken.
    let source =
        members.get(id).filter(|member| member.is_established()).map(|member| member.path.source);
    if source.is_some_and(|source| members.at(source) == Some(id))
        && let Some(mut member) = members.get_mut(id)
    {
        cause::record_probe_while_down(&mut member, &mut net.cx);
    }
    messages::send_search(id, members, net);
    let spacing = search_spacing(members, &net.cx);
    let wait = net.cx.rng.jittered(spacing);
    net.cx.timers.set(Timer::Dead, net.cx.now + wait);
}

/// Returns the time between two probes of members that are down.
fn search_spacing(members: &Membership, cx: &Context) -> Duration {
    let interval = cx.me.interval();
    // The more members ask, the less often each of them needs to.
    let askers = u32::try_from(members.present_count() + 1).unwrap_or(u32::MAX);
    let usual = (interval * askers / DOWN_PROBES_PER_INTERVAL).max(interval);
    if majority::may_judge(members, cx) {
        return usual;
    }
    // One healed link can bring the majority back, and no other member would find it.
    let down = u32::try_from(members.count(Liveness::Down)).unwrap_or(u32::MAX);
    let wanted = interval * INTERVALS_TO_PROBE_ALL_DOWN / down.max(1);
    wanted.clamp(usual / DOWN_PROBE_SPEEDUP_MAX, usual)
}
