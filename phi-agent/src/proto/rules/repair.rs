//! Begins the pulls and handshakes that wait, as far as the budget allows.

use phi_core::Timestamp;

use super::{exchange, greet};
use crate::proto::local::{Local, Timer};
use crate::proto::roster::Roster;

/// Sends the requests that are due, and sets when the next one is.
pub(crate) fn proceed(roster: &mut Roster, local: &mut Local) {
    let now = local.now;
    while local.me.is_running() {
        let pull_at = local.pulls.due_at(local.me.interval());
        let hello_at = local.contacts.has_waiting().then(|| local.addresses.free_at(now));
        let Some(due) = pull_at.into_iter().chain(hello_at).min() else { break };
        let due = Timestamp::max(due, local.budget.free_at(now));
        if due > now {
            return local.timers.set(Timer::Repair, due);
        }
        if pull_at.is_some_and(|at| at <= now) {
            exchange::pull_next(roster, local);
        } else {
            greet::visit_next(roster, local);
        }
    }
    local.timers.cancel(Timer::Repair);
}
