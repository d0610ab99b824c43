//! Changes services and labels during random faults, and compares the members' records.

use std::time::Duration;

use super::World;
use crate::sim::history::{Observation, State};
use crate::sim::place::HostId;
use crate::sim::scenario::{Draw, Faults};

impl World {
    /// Lets one host change its record now and then, while a random fault lasts.
    pub(super) fn change_a_record(&mut self) {
        // In the other scenarios, services and labels belong to programs, pods or a script.
        let is_random = matches!(
            self.scenario.faults,
            Faults::Random(Draw::Mixed | Draw::Embedded | Draw::Handover | Draw::Partitions)
        );
        if !is_random || self.truth.is_quiet(Duration::ZERO) || !self.rng.chance(0.2) {
            return;
        }
        let (index, roll) = (self.rng.below(self.hosts.len()), self.rng.below(256));
        if self.hosts.get(index).is_some_and(crate::sim::host::Host::can_run) {
            let id = HostId::new(index);
            self.truth.changed_record(index);
            self.with_process(id, |process, now, outputs| {
                process.change_record(roll, now, outputs);
            });
        }
    }

    /// Shows the checkers each member that is wrong about another one's record.
    pub(super) fn compare_records(&mut self) {
        if self.hosts.iter().any(|host| !host.programs.is_empty()) {
            return; // they change their records at any time
        }
        let (truth, within) = (&self.truth, self.scenario.bounds.agree_within);
        // The checkers would excuse every other difference, and a comparison is slow.
        let may_matter = |observer: usize, subject: usize| {
            let is_cut = || truth.is_cut(subject, observer, within);
            let is_up = || truth.view(observer, subject).is_some_and(|it| it.state == State::Alive);
            truth.is_quiet(within) || is_cut() && is_up() && truth.is_calm(subject, within)
        };
        let hosts = self.hosts.iter().enumerate();
        let running = hosts.filter_map(|(index, host)| Some((index, host.process.as_ref()?)));
        let wrong = running.clone().flat_map(|(observer, process)| {
            let owners = running.clone().filter(move |(subject, _)| may_matter(observer, *subject));
            let unknown = owners.filter(|(_, owner)| !process.knows_record(owner));
            unknown.map(move |(subject, _)| Observation::WrongRecord { observer, subject })
        });
        for observation in wrong.collect::<Vec<_>>() {
            self.check(observation);
        }
    }
}
