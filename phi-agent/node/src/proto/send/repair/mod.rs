//! Fetches the news that gossip has missed, which is also called anti-entropy.
//!
//! If `web1` was cut off while `db7` joined, no gossip will tell it. But the hash of its table of
//! members differs from its neighbours', so it *pulls*, or asks for, the parts that differ.
//!
//! [`sync`] notices the difference, and [`pages`] answers a pull. [`records`] sends what members
//! say about themselves, such as their services. This file starts the pulls and handshakes that are
//! waiting, a few at a time, so that their answers do not crowd out the heartbeats.

pub(crate) mod pages;
pub(crate) mod records;
pub(crate) mod sync;

use phi_core::Timestamp;

use super::greeting::hello;
use super::transport::Transport;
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
