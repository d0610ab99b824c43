//! Finds out whether only the agent of a silent member hangs, or its whole host is gone.
//!
//! `db1` is silent, and its port does not refuse datagrams. Its agent may be frozen while its
//! servers still work, or the host may be dead. So before `web1` accuses `db1`, it asks its
//! *driver*, the program that does its IO, to check whether that host answers.
//!
//! The answer does not decide whether `db1` is down. It matters for the list of servers to which
//! proxies send requests. If fewer than half of a service's servers would remain there, phi adds
//! those whose agent is silent, but only if their host answers.

use std::net::SocketAddr;

use super::cause;
use crate::ident::NodeId;
use crate::proto::context::Context;
use crate::proto::io::{InternalOutput, Output};
use crate::proto::membership::Membership;
use crate::proto::send::Transport;
use crate::proto::state::Liveness;
use crate::wire::Reason;

/// Asks the driver whether the host of `id` answers, once in each period of probing.
pub(crate) fn ask(id: NodeId, members: &mut Membership, cx: &mut Context) {
    let now = cx.now;
    let Some(mut member) = members.get_mut(id).filter(|member| member.may_check_host()) else {
        return;
    };
    let addr = member.host();
    let watch = member.active_watch_mut();
    if watch.is_some_and(|watch| watch.doubt(now).take_host_check()) {
        cx.outbox.push(Output::Internal(InternalOutput::CheckHost(addr)));
    }
}

/// Counts the answer of the host at `addr` like a refusal, if its agent is known to have ended.
/// Returns whether it did. The cause then stays as it is, so there is no news to spread.
pub(crate) fn renew_cause(addr: SocketAddr, members: &mut Membership) -> bool {
    let Some(mut member) = members.on_host(addr).and_then(|id| members.get_mut(id)) else {
        return false;
    };
    let is_renewed = member.state.liveness == Liveness::Down
        && member.cause.as_ref().is_some_and(cause::rests_on_refusals);
    if is_renewed {
        *member.unrefused_mut() = 0;
    }
    is_renewed
}

/// Records that the host at `addr` answers, although its member is silent.
pub(crate) fn on_answer(addr: SocketAddr, members: &mut Membership, net: &mut Transport) {
    let Some(id) = members.on_host(addr) else { return };
    let Some(mut member) = members.get_mut(id) else { return };
    if member.state.liveness == Liveness::Down {
        cause::improve(id, true, Reason::Silent, members, net); // the verdict was faster
    } else if let Some(watch) = member.active_watch_mut()
        && watch.probing().is_some()
    {
        watch.doubt(net.cx.now).note_host_answer();
        // If the vote is already decided, the cause is not worked out again before the verdict.
        cause::improve_cause(&mut member, true, Reason::Silent, &mut net.cx);
    }
}
