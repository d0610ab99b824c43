//! Looks inside a node after its turn: at its invariants, its waits and its log.

use super::World;
use crate::proto::{Change, Majority, Standing, WaitChange};
use crate::sim::history::{Observation, Violation, WaitNews};

impl World {
    pub(super) fn inspect(&mut self, observer: usize) {
        self.narrate_log(observer);
        let process = self.hosts.get_mut(observer).and_then(|host| host.process.as_mut());
        let Some(process) = process else { return };
        let changes = process.node_mut().take_wait_changes();
        if process.take_invariants_due()
            && self.broken.is_none()
            && let Err(broken) = process.node().check_invariants()
        {
            let subject = broken.member.and_then(|id| self.truth.home(id));
            let about = subject.map_or_default(|subject| format!(" for n{subject}"));
            let text = format!("n{observer} breaks \"{}\"{about}", broken.invariant);
            self.broken = Some(Violation { at: self.elapsed(), checker: "invariants", text });
        }
        for WaitChange { subject, step, reason } in changes {
            if let Some(reason) = reason {
                *self.tally.outcome.waits.entry(reason.as_str()).or_default() += 1;
            }
            if let Some(subject) = self.truth.home(subject) {
                self.check(Observation::Wait(WaitNews { observer, subject, step, reason }));
            }
        }
    }

    /// Adds a change of a member's majority or standing to a narrated story.
    pub(super) fn narrate(&mut self, member: usize, change: Change) {
        if self.scenario.narrated.is_none() {
            return;
        }
        if let Change::Majority(majority @ Majority { present, known }) = change {
            let verb = if majority.is_held() { "holds" } else { "loses" };
            self.note_fault(|| format!("  n{member} {verb} the majority ({present} of {known})"));
        } else if let Change::Standing(standing) = change {
            let state = match standing {
                Standing::Connected => "connected",
                Standing::CutOff => "cut off",
                Standing::NotHeard => "not heard",
            };
            self.note_fault(|| format!("  n{member} is {state}"));
        }
    }

    /// Takes the lines of the turn that `member` has just had.
    fn narrate_log(&mut self, member: usize) {
        let Some(log) = &self.log else { return };
        let lines = log.take();
        if self.scenario.narrated.as_ref().is_some_and(|chosen| chosen.contains(&member)) {
            for line in lines {
                self.note_fault(|| format!("    n{member}: {line}"));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::sim::Scenario;

    #[test]
    fn a_suspect_without_a_timer_fails_the_run_even_without_checkers() {
        let text = "title = 'x'\nnodes = 2\nduration = '30s'\n\
                    [[fault]]\nat = '20s'\nnodes = [1]\nfault = 'host-death'";
        let scenario = Scenario::parse("x", text).unwrap();
        assert_eq!(World::new(&scenario, 0, false).run().0.findings, []);
        let mut world = World::new(&scenario, 0, false).without_checkers();
        while world.now < world.end {
            world.run_until(world.now + Duration::from_millis(1));
            if let Some(process) = &mut world.hosts[0].process {
                process.node_mut().lose_timers_of_suspects();
            }
        }
        let findings = world.finish().0.findings;
        assert_eq!(findings[0].text, "n0 breaks \"every suspect has a timer\" for n1");
    }
}
