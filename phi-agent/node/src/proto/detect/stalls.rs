//! Notices that this node itself was late, so that it does not blame other members for that.
//!
//! Suppose that `web1` swaps, and does not run for five seconds. When it wakes up, all its
//! neighbours seem to have been silent for that long. Such a *stall* shows in timers that fire
//! late, and in datagrams that have waited in the socket. `web1` remembers the stall, which extends
//! its timeouts, and does not count that time as silence of its neighbours.

use std::time::Duration;

use phi_core::Timestamp;

use crate::proto::config::Safeguard;
use crate::proto::context::{Context, Timer};
use crate::proto::io::Change;
use crate::proto::membership::Membership;
use crate::proto::timing;

/// Records how late this node handles something that was due at `due`.
pub(crate) fn note_lateness(due: Timestamp, cx: &mut Context) {
    let late = cx.since(due);
    if late >= timing::STALL_MIN.of(cx.me.interval()) {
        let memory = timing::STALL_MEMORY.of(cx.me.interval());
        cx.health.record_stall(late, cx.now, cx.now - memory);
    }
}

/// Records a stall of this node that has just ended. Call it before any datagram is read, or the
/// gap that the stall leaves in a member's heartbeats could be taken for a lapse of that member.
pub(crate) fn note_own_silence(cx: &mut Context) {
    if own_stall(cx).is_some() {
        cx.silences.record_own(cx.now);
    }
}

/// If this node was late by more than half an interval, takes that time off the silence of all
/// watched members.
///
/// What did not arrive meanwhile is not their fault. What did arrive was handled before, with its
/// true time of arrival.
pub(crate) fn credit_stall(members: &mut Membership, cx: &mut Context) {
    let Some(late) = own_stall(cx) else { return };
    if !cx.has(Safeguard::PauseCredit) {
        return;
    }
    cx.outbox.stats_mut().stalls += 1;
    log!(
        debug,
        late_ms = late.as_secs_f64() * 1e3,
        "This agent was stalled: crediting all members"
    );
    if is_long(late, cx) {
        cx.emit_own(Change::Stalled(late));
    }
    cx.health.credit(late, cx.now);
    for id in members.watched() {
        if let Some(watch) = members.watch_mut(id) {
            watch.credit(late, cx.now);
            cx.timers.set(Timer::Judge(id), cx.now);
        }
    }
}

/// Returns for how long this process did not run, if its next timer is over half an interval late.
fn own_stall(cx: &Context) -> Option<Duration> {
    let late = cx.since(cx.timers.next()?);
    (late > timing::CREDITED_STALL_MIN.of(cx.me.interval())).then_some(late)
}

/// Returns whether the others may have declared this node down during a stall.
fn is_long(stall: Duration, cx: &Context) -> bool {
    let config = cx.me.config();
    stall >= config.detection.patience(config.identity.interval)
}
