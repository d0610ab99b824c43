//! Corrects the times that people are shown. No rule of the core uses them.
//!
//! The core dates what it learns by its monotonic clock. That misses the time in which all hosts
//! were off, and is late by the length of a stall.

use std::collections::VecDeque;
use std::time::Duration;

use phi_core::Timestamp;

use super::observation::MemberObservation;
use crate::driver::clock;
use crate::driver::state::verdicts_file::Verdicts;
use crate::ident::{Incarnation, NodeId};
use crate::proto::{Change, Event, Liveness};

/// News of this long before the report of a stall has waited in the socket, …
const READ_BEFORE: Duration = Duration::from_secs(1);
/// … and for this long after it, the agent catches up.
const CATCH_UP: Duration = Duration::from_secs(5);

const STALLS_MAX: usize = 64;

#[derive(Debug, Default)]
pub(crate) struct Dates {
    /// The verdicts from before the start.
    pub(crate) verdicts: Verdicts,
    pub(crate) stalls: Stalls,
}

/// When the last long stalls ended.
#[derive(Clone, Debug, Default)]
pub(crate) struct Stalls(VecDeque<Timestamp>);

impl Stalls {
    pub(crate) fn add(&mut self, end: Timestamp) {
        self.0.truncate(STALLS_MAX - 1);
        self.0.push_front(end);
    }

    /// Returns whether what the agent learned `then` may have happened during a stall.
    pub(crate) fn may_have_delayed(&self, then: Timestamp) -> bool {
        self.0.iter().any(|end| (*end - READ_BEFORE..=*end + CATCH_UP).contains(&then))
    }
}

impl Dates {
    /// Takes note of a stall, and gives an old verdict its true age.
    pub(crate) fn on_event(&mut self, event: &mut Event) {
        if let Change::Stalled(_) = event.change {
            self.stalls.add(event.at);
        } else if event.liveness == Liveness::Down {
            event.before = event.before.max(self.age(event.id, event.incarnation));
        }
    }

    /// Corrects a member whose state the agent has `learned` at that time.
    pub(crate) fn correct(&self, member: &mut MemberObservation, learned: Timestamp) {
        member.detail.since_is_bound = self.stalls.may_have_delayed(learned);
        if member.liveness == Liveness::Down {
            member.lasted = member.lasted.max(self.age(member.id, member.incarnation));
        }
    }

    /// Returns the age of a verdict from before the start, or zero for any other.
    fn age(&self, id: NodeId, incarnation: Incarnation) -> Duration {
        let date = self.verdicts.get(&(id, incarnation));
        date.map_or_default(|date| clock::wall().saturating_sub(*date))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::test_network::{Net, id};

    const DAY: Duration = Duration::from_hours(24);

    #[test]
    fn only_the_same_verdict_gets_its_date_from_the_disk() {
        let mut net = Net::agents(3);
        net.power_off(3);
        net.run_ms(20_000);
        let members = MemberObservation::all(net.node(1), net.now);
        let dead = members.into_iter().find(|member| member.id == id(3)).unwrap();
        let today = clock::wall();
        for (incarnation, date, is_old) in [
            (dead.incarnation, today.saturating_sub(DAY), true),
            (Incarnation::of_start(9), today.saturating_sub(DAY), false),
            (dead.incarnation, today + DAY, false),
        ] {
            let verdicts = [((dead.id, incarnation), date)].into();
            let mut member = dead.clone();
            Dates { verdicts, ..Dates::default() }.correct(&mut member, net.now);
            assert_eq!((member.lasted >= DAY, member.lasted == dead.lasted), (is_old, !is_old));
        }
    }

    #[test]
    fn only_what_was_learned_at_the_end_of_a_stall_may_be_late() {
        let (net, mut dates) = (Net::agents(2), Dates::default());
        let (end, ten) = (net.now + DAY, Duration::from_secs(10));
        dates.on_event(&mut net.node(1).member(id(2)).unwrap().event(Change::Stalled(ten), end));
        let are_late = [end - ten, end, end + ten].map(|then| dates.stalls.may_have_delayed(then));
        assert_eq!(are_late, [false, true, false]);
    }
}
