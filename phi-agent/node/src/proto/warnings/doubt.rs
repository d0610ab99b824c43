//! Decides after how many unanswered probes this node tells others that a member is silent.
//!
//! `web1` is an *observer* of `web3`, one of the few members that watch it, and probes it because
//! it is silent. If it reported that after one lost probe, proxies would keep dropping healthy
//! servers. So after a few probes it sends a *doubt* to the other observers, and one that misses
//! `web3` too issues the *warning*, which tells all members of the silence before `web3` is
//! declared down. Without such a second observer, `web1` needs more probes. A recent *stall*, in
//! which either host ran late, delays both steps.

use std::time::Duration;

use phi_core::Timestamp;

use crate::proto::context::outlasting;
use crate::proto::send::Transport;
use crate::proto::table::Table;
use crate::proto::timing;
use crate::proto::watch::Watch;

/// Unanswered probes before a doubt. The second one also goes through other members, so one broken
/// link does not cause a doubt.
const PROBES_BEFORE_DOUBT: u32 = 3;
/// Unanswered probes before a warning that no other observer confirms. The others may have died
/// with the member, but loss on one link must not be enough.
const PROBES_BEFORE_WARNING_ALONE: u32 = 8;
/// The most intervals of silence for which a recent stall of the member holds a warning back. Sick
/// hosts often stall before they die, so without a limit, proxies would hear late of just those
/// deaths. And if the host only pauses again, the warning that it is silent is still true.
const EXCUSED_INTERVALS_MAX: u32 = 3;
/// The least time that the last of these probes gets for its answer, however short the round trip
/// is. Without it, a brief delay on a fast network would make that probe count as unanswered.
const ANSWER_WAIT_MIN: Duration = Duration::from_millis(50);

/// Returns when this node doubts the member, unless a sign of life comes first.
pub(super) fn due_at(watch: &Watch, net: &Transport) -> Option<Timestamp> {
    unanswered_at(PROBES_BEFORE_DOUBT, watch, net)
}

/// Returns whether this node may warn without a second observer. The others may be dead too.
pub(super) fn is_enough_alone(watch: &Watch, table: &Table, net: &Transport) -> bool {
    let is_unanswered =
        unanswered_at(PROBES_BEFORE_WARNING_ALONE, watch, net).is_some_and(|at| at <= net.cx.now);
    // A node that hears no member would warn about all its neighbours. But in a cluster of two, it
    // has no other member to hear.
    let lately = net.cx.now - watch.interval.get();
    let hears = net.cx.health.has_heard_since(lately) || table.present_count() < 2;
    is_unanswered && hears
}

/// Returns whether a warning that came after this `silence` was held back for a recent stall. That
/// is how a member that is not an observer knows of the stall.
pub(super) fn has_excused_stall(silence: Duration, interval: Duration) -> bool {
    // The length of the silence is rounded on its way. Other warnings come much sooner.
    silence + interval / 10 >= interval * EXCUSED_INTERVALS_MAX
}

/// Returns when so many `probes` count as unanswered.
fn unanswered_at(probes: u32, watch: &Watch, net: &Transport) -> Option<Timestamp> {
    let probing = watch.probing()?;
    let sent_at = probing.sent_at(probes)?;
    let health = &net.cx.health;
    let can_judge = health.is_connected_since(net.cx.now)
        && health.may_accuse(net.cx.now)
        && !net.is_far_behind();
    // After "port unreachable", the host works, and the verdict comes sooner than any warning.
    if !can_judge || watch.may_be_unaware() || probing.refusals() > 0 {
        return None;
    }
    // The usual wait is three round trips, and an answer through a helper takes two.
    let answer_wait = ANSWER_WAIT_MIN.max(net.answer_wait(Some(watch)) * 2 / 3);
    let answered_by = sent_at + answer_wait;
    let silent_from = watch.signs.last() + normal_silence(watch, net);
    Some(answered_by.max(silent_from))
}

/// Returns the longest silence that is no news. A deaf member answers no probe, but is not silent.
fn normal_silence(watch: &Watch, net: &Transport) -> Duration {
    let interval = watch.interval.get();
    let of_member = silence_after(watch.stall, interval).min(interval * EXCUSED_INTERVALS_MAX);
    let own = silence_after(net.cx.longest_stall(), interval);
    of_member.max(own).min(net.cx.patience(watch).length)
}

/// Returns the silence to expect after a recent `stall`. Such a host is likely to stall again.
fn silence_after(stall: Duration, interval: Duration) -> Duration {
    if stall < timing::STALL_MIN.of(interval) {
        return timing::DOUBT_MIN.of(interval);
    }
    outlasting(stall, interval)
}
