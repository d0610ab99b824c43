//! Lets the simulator ask a node whether its invariants hold, and what it waits for.
//!
//! If `web1` lists `db1` as suspect and has lost the timer that counts the accusations against it,
//! `db1` stays suspect forever. A simulated run would show that only much later, when `db1` is
//! never declared down. These checks show it at the input that has caused it.

use phi_core::Timestamp;

use super::Node;
use crate::proto::context::{Timer, WaitChange};
use crate::proto::invariant::{Broken, ensure_for};
use crate::proto::membership::majority;
use crate::proto::state::Liveness;

impl Node {
    /// Returns the first invariant that does not hold. It walks the whole table.
    pub(crate) fn check_invariants(&self) -> Result<(), Broken> {
        self.members.check_invariants()?;
        // A node that leaves judges no member, and has dropped those timers.
        if self.net.cx.me.is_running() { self.check_timers() } else { Ok(()) }
    }

    /// Checks that no verdict can get stuck.
    fn check_timers(&self) -> Result<(), Broken> {
        let cx = &self.net.cx;
        let will_fire = |timer| cx.timers.deadline(timer).is_some_and(|at| at < Timestamp::MAX);
        for member in self.members.iter() {
            let id = member.id;
            if member.state.liveness == Liveness::Suspect {
                ensure_for(id, will_fire(Timer::Count(id)), "every suspect has a timer")?;
            }
            if member.unconfirmed_claim().is_some() {
                ensure_for(id, will_fire(Timer::Answer(id)), "every open claim has a timer")?;
            }
            if member.is_observed() {
                ensure_for(id, will_fire(Timer::Judge(id)), "every watch has a timer")?;
            }
        }
        for (id, step) in cx.waits.steps() {
            ensure_for(id, will_fire(Timer::of_step(id, step)), "every wait has a timer")?;
        }
        Ok(())
    }

    /// Returns whether this node is collecting a proof of the majority for all.
    pub(crate) const fn is_collecting(&self) -> bool {
        majority::is_collecting(&self.members)
    }

    /// Returns how the waits have changed since the last call. The first call begins the record.
    pub(crate) fn take_wait_changes(&mut self) -> Vec<WaitChange> {
        self.net.cx.waits.take_changes()
    }

    /// Breaks an invariant, as soon as there is a suspect.
    #[cfg(test)]
    pub(crate) fn lose_timers_of_suspects(&mut self) {
        for member in self.members.iter() {
            self.net.cx.timers.cancel(Timer::Count(member.id));
        }
    }
}
