//! The one real fault after all the work. Each member must report it within the manual's bounds.

use std::time::Duration;

use phi_core::Timestamp;

use super::Days;
use super::alarms::Victim;
use crate::ident::Name;
use crate::proto::Liveness;
use crate::services::verdict::Who;
use crate::sim::fault::{Action, Fault, FaultKind, HostFault};
use crate::sim::place::{HostId, Hosts};
use crate::sim::workload::Life;

/// The longest time from the end of the work to the fault.
const PAUSE_MAX: Duration = Duration::from_secs(10);
/// The time between two looks at what the members have found.
const LOOK: Duration = Duration::from_millis(250);

/// What each member must report.
#[derive(Debug)]
struct Expected {
    victim: Victim,
    /// The services that have failed.
    services: Vec<Name>,
    /// How much later than usual the manual allows that to be known.
    delay: Duration,
}

impl Days {
    pub(super) fn end_with_a_fault(&mut self) {
        let pause = self.rng.between(Duration::ZERO, PAUSE_MAX);
        self.pass(pause);
        let Some(host) = self.pick(&self.fleet.hosts()).filter(|_| self.alarms.is_quiet()) else {
            return;
        };
        let Some(name) = self.world.hosts.get(host.index()).and_then(|it| it.name.clone()) else {
            return;
        };
        let Some(expected) = self.break_something(host) else { return };
        self.alarms.victim = Some(expected.victim.clone());
        let bound = self.world.scenario.bounds.down_within + expected.delay;
        let deadline = self.world.now + bound;
        let mut blind = self.fleet.hosts();
        blind.retain(|observer| self.world.process(*observer).is_some());
        while !blind.is_empty() && self.world.now < deadline {
            self.pass(LOOK);
            blind.retain(|observer| !self.has_found(*observer, &name, &expected));
        }
        if let Some(observer) = blind.first() {
            let text =
                format!("n{} has not found the fault of {name} in {bound:.0?}", observer.index());
            self.alarms.raise("last-fault", text, &self.world);
        }
    }

    /// Kills a program on the host `id`, or its agent, or the whole host.
    fn break_something(&mut self, id: HostId) -> Option<Expected> {
        let host = self.world.hosts.get_mut(id.index())?;
        let (member, roll) = (host.id, self.rng.below(3));
        let all: Vec<Name> = host.programs.iter().map(|it| it.name.clone()).collect();
        if roll == 0
            && let Some(program) = host.programs.get_mut(self.rng.below(all.len()))
        {
            program.life = Life::Dead;
            let (name, delay) = (program.name.clone(), program.delay());
            self.note("program-crash", format!("FAULT: n{}/{name} crashes", id.index()));
            let victim = Victim::Service(member, name.clone());
            return Some(Expected { victim, services: vec![name], delay });
        }
        let (kind, fault, victim, mut services) = match roll {
            1 => ("crash", HostFault::Crash, Victim::Agent(member), Vec::new()),
            _ => ("host-death", HostFault::HostDeath, Victim::Host(member), all),
        };
        if self.fleet.is_pair() {
            // The survivor has no majority, and so says of no service that it has failed.
            self.alarms.excuse_majority(Timestamp::MAX);
            services.clear();
        }
        self.world.faults.push(Fault {
            kind: FaultKind::named(kind).ok()?,
            at: self.world.elapsed(),
            lasts: None,
            action: Action::Host(Hosts::of([id.index()]), fault),
        });
        self.world.switch_fault(self.world.faults.len() - 1, true);
        Some(Expected { victim, services, delay: Duration::ZERO })
    }

    fn has_found(&mut self, observer: HostId, host: &Name, expected: &Expected) -> bool {
        if let Victim::Agent(id) | Victim::Host(id) = expected.victim {
            let member = self.world.process(observer).and_then(|it| it.node().member(id));
            if member.is_none_or(|it| it.state.liveness != Liveness::Down) {
                return false;
            }
        }
        expected.services.iter().all(|service| {
            self.ask(observer, &Who { host: Some(host.clone()), service: Some(service.clone()) })
        })
    }
}
