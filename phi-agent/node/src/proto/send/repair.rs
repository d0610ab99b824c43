//! Begins the pulls and handshakes that wait, as far as the budget allows.

use phi_core::Timestamp;

use super::transport::Transport;
use super::{hello, sync};
use crate::proto::context::Timer;
use crate::proto::table::Table;

/// Sends the requests that are due, and sets when the next one is.
pub(crate) fn proceed(table: &Table, net: &mut Transport) {
    let now = net.cx.now;
    while net.cx.me.is_running() {
        let pull_at = net.pulls.due_at(net.cx.me.interval());
        let hello_at = net.contacts.has_waiting().then(|| net.addresses.free_at(now));
        let Some(due) = pull_at.into_iter().chain(hello_at).min() else { break };
        let due = Timestamp::max(due, net.budget.free_at(now));
        if due > now {
            return net.cx.timers.set(Timer::Repair, due);
        }
        if pull_at.is_some_and(|at| at <= now) {
            sync::pull_next(table, net);
        } else {
            hello::visit_next(table, net);
        }
    }
    net.cx.timers.cancel(Timer::Repair);
}
