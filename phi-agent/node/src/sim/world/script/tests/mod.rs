//! Directed scripts: one situation at a time, with tighter limits than the checkers have.

mod alarms;
mod routing;

use std::time::Duration;

use phi_core::Timestamp;

use super::checks::Agents;
use super::ledger::Ledger;
use super::{LAG, MOMENT, SECOND, Site, Step};
use crate::engine::Engine;
use crate::ident::NodeId;
use crate::proto::Node;
use crate::readiness::Readiness;
use crate::services::ServiceObservation;
use crate::sim::place::HostId;
use crate::sim::rng::SimRng;
use crate::sim::scenario::Scenario;
use crate::sim::workload::{Life, Monitoring, Program, Watch};
use crate::sim::world::World;

const ZERO: Duration = Duration::ZERO;

/// Returns the ledger of so many hosts, each with a server that has long been up.
pub(super) fn ledger_with_servers(hosts: usize) -> Ledger {
    let (now, mut rng) = (Timestamp::ORIGIN + LAG, SimRng::new(0, 0));
    let ids: Vec<_> = (1..).map(NodeId::from_bits).take(hosts).collect();
    let mut ledger = Ledger::new(&Scenario::named("routing").unwrap(), &ids, now);
    for host in 0..hosts {
        let server = Program::server(0, Monitoring::PortAndCheck, &mut rng, now).unwrap();
        for step in [Step::PowerOn, Step::AddServer(Box::new(server)), Step::StartAgent] {
            ledger.record(&step, host.into());
        }
    }
    (1..=30).for_each(|second| ledger.advance(now + second * SECOND));
    ledger
}

impl Site {
    /// Returns a cluster without checkers, in which these hosts have a server. Its members have
    /// met, and have learnt that hosts and ports answer.
    pub(crate) fn unchecked(scenario: &Scenario, seed: u64, servers: &[(HostId, Watch)]) -> Self {
        let mut site = Self::around(World::new(scenario, seed, false).without_checkers());
        site.checks.next_look = Timestamp::MAX;
        for host in 0..scenario.nodes {
            // The world has scheduled these starts itself.
            site.ledger.record(&Step::PowerOn, host.into());
            site.ledger.record(&Step::StartAgent, host.into());
        }
        for &(host, watch) in servers {
            let (now, rng) = (site.world.now, &mut site.world.rng);
            let mut program = Program::server(0, Monitoring::PortAndCheck, rng, now).unwrap();
            (program.watch, program.token) = (watch, None);
            program.start(rng, now);
            site.take(Step::AddServer(Box::new(program)), host.index());
        }
        site.pass(9 * SECOND);
        site
    }

    /// Changes the life of the server on `host`. Its reporter says so with its next report.
    pub(crate) fn set_life(&mut self, host: HostId, life: Life) {
        let program = &mut self.world.hosts[host.index()].programs[0];
        (program.life, program.since) = (life, self.world.now);
    }

    fn agents(&mut self) -> Agents<'_> {
        Agents::of(&mut self.world)
    }

    pub(crate) fn engine(&self, host: usize) -> &Engine {
        self.world.process(HostId::new(host)).unwrap().engine()
    }

    pub(crate) fn node(&self, host: usize) -> &Node {
        self.engine(host).node()
    }

    fn readiness(&self, host: usize) -> Readiness<'_> {
        self.engine(host).readiness(self.world.hosts[host].clock.shown(self.world.now))
    }

    /// Returns what `reader` says about the service `name` on `host`.
    pub(crate) fn listed(
        &self,
        reader: usize,
        host: usize,
        name: &str,
    ) -> Option<&ServiceObservation> {
        let mut all = self.engine(reader).services().board.listing().iter();
        all.find(|service| service.id == self.ledger[host].id && service.name.as_str() == name)
    }

    /// Looks after each `step` whether a condition `holds`. Returns how long that has taken, or
    /// `None` after the `limit`.
    pub(crate) fn wait_for(
        &mut self,
        limit: Duration,
        step: Duration,
        holds: impl Fn(&mut Self) -> bool,
    ) -> Option<Duration> {
        let began = self.world.now;
        while !holds(self) {
            if self.world.now >= began + limit {
                return None;
            }
            self.pass(step);
        }
        Some(self.world.now - began)
    }

    /// Returns how long it takes until a condition `holds`, but at most a minute.
    fn time_until(&mut self, holds: impl Fn(&mut Self) -> bool) -> Duration {
        self.wait_for(60 * SECOND, MOMENT, holds).unwrap_or(60 * SECOND)
    }
}
