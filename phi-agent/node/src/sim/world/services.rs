//! Runs the programs of all hosts, and shows the checkers what members say about their failures.

use std::time::Duration;

use super::World;
use super::agenda::Event;
use crate::services::verdict::Who;
use crate::sim::history::{Answer, Observation, ProgramFact};
use crate::sim::host::Host;
use crate::sim::place::HostId;
use crate::sim::workload::{Life, Program};

const PROGRAMS: u16 = 2;
/// No program changes in so much time before the end, so that traffic can return to normal.
const CALM: Duration = Duration::from_secs(60);
const SECOND: Duration = Duration::from_secs(1);

impl World {
    pub(super) fn start_programs(&mut self) {
        if !self.scenario.has_programs() {
            return;
        }
        for host in &mut self.hosts {
            let draw = |number| Program::draw(number, &mut self.dice, self.now);
            host.programs = (0..PROGRAMS).filter_map(draw).collect();
            let at = self.now.saturating_add(self.dice.between(Duration::ZERO, SECOND));
            self.agenda.schedule(at, Event::Work(host.place.host));
        }
    }

    /// Lets one second pass for the programs of a host.
    pub(super) fn work(&mut self, id: HostId) {
        self.agenda.schedule(self.now.saturating_add(SECOND), Event::Work(id));
        let Some(host) = self.hosts.get_mut(id.index()) else { return };
        let runs = host.powered && host.suspended == 0;
        let mut news = Vec::new();
        for program in host.programs.iter_mut().filter(|_| runs) {
            let before = (program.life, program.token);
            if self.now.saturating_add(CALM) < self.end {
                program.change(&mut self.dice, self.now);
            }
            program.report(host.process.is_some(), self.now);
            news.extend(
                (before != (program.life, program.token))
                    .then(|| format!("n{}/{program}", id.index())),
            );
        }
        let of = |(number, it): (usize, &Program)| ProgramFact {
            host: id.index(),
            number,
            works: it.life == Life::Works && runs,
            is_dead: it.life == Life::Dead,
            is_reported: it.is_reported(),
            has_port: it.port.is_some(),
            is_firewalled: host.firewalls > 0,
            is_suspended: host.suspended > 0,
            moves: host.place.moves,
        };
        for fact in host.programs.iter().enumerate().map(of).collect::<Vec<_>>() {
            self.check(Observation::Program(fact));
        }
        for text in news {
            self.note_fault(|| text);
        }
        self.wake(id);
    }

    /// Asks one member about each service, and about each host.
    pub(super) fn ask_about_services(&mut self, observer: usize) {
        if self.checkers.is_empty() || !self.scenario.has_programs() {
            return;
        }
        let names = |host: &Host| host.programs.iter().map(|it| it.name.clone()).collect();
        let hosts: Vec<Vec<_>> = self.hosts.iter().map(names).collect();
        let Some(asked) = self.hosts.get_mut(observer).filter(|host| host.can_run()) else {
            return;
        };
        let (now, mut answers) = (asked.clock.shown(self.now), Vec::new());
        let Some(process) = &mut asked.process else { return };
        let has_majority = process.node().majority().is_held();
        for (host, services) in hosts.iter().enumerate() {
            let mut who = Who { host: format!("n{host}").parse().ok(), service: None };
            let host_failed = process.has_failed(&who, now);
            answers.extend(services.iter().enumerate().map(|(number, name)| {
                who.service = Some(name.clone());
                let failed = process.has_failed(&who, now);
                Answer { observer, has_majority, host, number, failed, host_failed }
            }));
        }
        for answer in answers {
            self.check(Observation::Failure(answer));
        }
    }
}
