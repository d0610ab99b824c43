//! Runs one case of the sweep.

use std::collections::VecDeque;
use std::time::Duration;

use phi_core::Timestamp;

use super::case::{Case, Fault, Kind, Step};
use super::view::View;
use crate::engine::Input;
use crate::proto::Confirmation;
use crate::proto::Leave;
use crate::services::ServiceObservation;
use crate::sim::facts::Phase;
use crate::sim::network::rule::Ways;
use crate::sim::place::{HostId, Hosts};
use crate::sim::scenario::Scenario;
use crate::sim::workload::{Life, Monitoring, Program, USER, Watch};
use crate::sim::world::World;
use crate::sim::world::script::{self, AWAY_ON_STOP, SECOND, Script};
use crate::wire::Labels;

/// The members meet, and learn that hosts and ports answer.
const SETTLE: Duration = Duration::from_secs(9);
/// No fault begins earlier than this before the first step.
const LEAD: Duration = Duration::from_secs(5);
const CALM: Duration = Duration::from_secs(30);
const WINDOW: Duration = Duration::from_mins(30);
const MOMENT: Duration = Duration::from_millis(10);

pub(super) const SIGTERM: Input<'static> = Input::Leave(Leave::Restart(AWAY_ON_STOP));
pub(super) const MAINTENANCE: Input<'static> = Input::Leave(Leave::Maintenance(WINDOW));

/// The end of a run.
pub(super) struct Ending {
    /// That of the last stop, if the operation has one.
    pub(super) confirmation: Option<Confirmation>,
    pub(super) views: Vec<View>,
}

pub(in crate::sim::world) struct Site {
    pub(in crate::sim::world) world: World,
    next_report: Timestamp,
    /// When the fault begins (`true`) and ends, and the host that it hits.
    switches: VecDeque<(Timestamp, bool, Kind, HostId)>,
}

impl Site {
    /// Returns a cluster in which these hosts have a server.
    pub(in crate::sim::world) fn new(
        scenario: &Scenario,
        seed: u64,
        servers: &[(HostId, Watch)],
    ) -> Self {
        let mut world = World::new(scenario, seed, false).without_checkers();
        for &(host, watch) in servers {
            let (rng, now) = (&mut world.rng, world.now);
            let mut program = Program::server(0, Monitoring::PortAndCheck, rng, now).unwrap();
            (program.watch, program.token) = (watch, None);
            program.start(rng, now);
            world.hosts[host.index()].programs = vec![program];
        }
        let mut site = Self { next_report: world.now, world, switches: VecDeque::new() };
        site.pass(SETTLE);
        site
    }

    pub(super) fn run(case: &Case, without: Option<&str>) -> Ending {
        let mut scenario = Scenario::quiet("planned work", case.members, WINDOW);
        if let Some(safeguard) = without {
            scenario = scenario.without(safeguard).unwrap();
        }
        let mut rng = crate::sim::rng::SimRng::new(case.seed, 9);
        let chosen = rng.choose(3, case.members);
        let turn = rng.below(3);
        let [host, other, operator] = [0, 1, 2].map(|role| HostId::new(chosen[(role + turn) % 3]));
        // Only a server with a reporter can end as planned, or be removed without a reload.
        let needs_reporter = case.steps.iter().any(|step| matches!(step, Step::End | Step::Remove));
        let watch = if needs_reporter || rng.chance(0.5) { Watch::Check } else { Watch::Settings };

        let mut site = Self::new(&scenario, case.seed, &[(host, watch)]);
        site.pass(rng.between(Duration::ZERO, SECOND));
        site.prepare(case.steps[0], host);
        if let Some(fault) = case.fault {
            // The command `phi forget` runs on another host.
            let working = if case.steps == [Step::Forget] { operator } else { host };
            site.schedule(fault, if fault.kind == Kind::CutOfHost { working } else { other });
        }
        site.pass(LEAD);
        for step in case.steps {
            site.take(*step, (host, operator), case.gap);
        }
        site.wait_until(|site| site.switches.is_empty());
        site.pass(CALM);

        let world = &mut site.world;
        assert_eq!(world.broken, None, "{case:?}");
        let stops = |step| matches!(step, Step::Leave | Step::LeaveForMaintenance | Step::Sigterm);
        let has_stopped = case.steps.iter().copied().any(stops);
        let observers = (0..case.members).map(HostId::new).filter(|observer| *observer != host);
        Ending {
            confirmation: has_stopped.then(|| world.hosts[host.index()].confirmation),
            views: observers.map(|observer| View::of(observer, host, world)).collect(),
        }
    }

    pub(in crate::sim::world) fn pass(&mut self, time: Duration) {
        script::pass(self, time);
    }

    pub(super) fn wait_until(&mut self, holds: impl Fn(&Self) -> bool) {
        let limit = self.world.now + CALM;
        while !holds(self) {
            assert!(self.world.now < limit, "a step does not end");
            self.pass(MOMENT);
        }
    }

    pub(super) fn stop(&mut self, host: HostId, order: Input<'static>) {
        self.world.stop_agent(host, order);
        self.wait_until(|site| site.world.process(host).is_none());
    }

    /// Brings about what the first step needs.
    fn prepare(&mut self, first: Step, host: HostId) {
        if first == Step::Recover {
            self.set_life(host, Life::Dead);
            self.pass(SETTLE);
        } else if first == Step::Forget {
            self.world.kill(host, Phase::Dead, "host-death");
            self.pass(SETTLE);
        }
    }

    fn schedule(&mut self, fault: Fault, target: HostId) {
        let offset = Duration::from_micros(fault.offset_us.unsigned_abs());
        let first_step = self.world.now + LEAD;
        let begin = if fault.offset_us < 0 { first_step - offset } else { first_step + offset };
        self.switches.push_back((begin, true, fault.kind, target));
        self.switches.push_back((begin + fault.length, false, fault.kind, target));
    }

    fn switch(&mut self, begins: bool, kind: Kind, target: HostId) {
        let world = &mut self.world;
        match (kind, begins) {
            (Kind::CutOfHost | Kind::CutOfOther, _) => {
                let ways = Ways::Both(Hosts::of([target.index()]), Hosts::all(world.hosts.len()));
                world.switch_cut(0, &ways, begins);
            }
            (Kind::PauseOfOther, _) => world.set_paused(target, begins),
            (Kind::CrashOfOther, true) => world.kill(target, Phase::Crashed, "crash"),
            (Kind::RestartOfOther, true) => world.stop_agent(target, SIGTERM),
            (Kind::CrashOfOther | Kind::RestartOfOther, false) => world.start_after_stop(target),
        }
    }

    fn take(&mut self, step: Step, (host, operator): (HostId, HostId), gap: Duration) {
        let name = "s0".parse().unwrap();
        match step {
            Step::Leave => {
                self.stop(host, Input::Leave(Leave::Permanent));
            }
            Step::LeaveForMaintenance => self.stop(host, MAINTENANCE),
            Step::Sigterm => self.stop(host, SIGTERM),
            Step::Restart => {
                self.stop(host, SIGTERM);
                self.pass(10 * MOMENT);
                self.world.start(host);
                self.pass(gap);
            }
            Step::PowerOff => {
                self.pass(gap);
                self.world.kill(host, Phase::Dead, "host-death");
            }
            Step::AnnounceWindow => {
                self.world.tell(host, Input::Maintain { name: &name, uid: USER, time: WINDOW });
                self.set_life(host, Life::Dead);
                self.pass(gap);
            }
            Step::End => {
                self.world.hosts[host.index()].programs[0].stop(true, self.world.now);
                self.world.wake(host);
                self.pass(gap);
            }
            Step::Remove => {
                self.world.hosts[host.index()].programs[0].cut_off(self.world.now);
                self.world.tell(host, Input::Remove { name: &name, uid: USER });
                self.pass(gap);
            }
            Step::Relabel => {
                let labels = Labels::new([(name, "new".to_owned())].into()).unwrap();
                self.world.tell(host, Input::Labels(&labels));
                self.pass(gap);
            }
            Step::Recover => {
                self.set_life(host, Life::Works);
                self.wait_until(|site| {
                    let services = site.world.process(host).unwrap().engine().services();
                    !services.board.listing().iter().any(ServiceObservation::is_alarm)
                });
                self.pass(gap);
            }
            Step::Forget => {
                // The operator repeats a command that is refused.
                let id = self.world.hosts[host.index()].id;
                self.wait_until(|site| {
                    site.world.process(operator).unwrap().node().may_forget(id, false).is_ok()
                });
                self.world.tell(operator, Input::Forget(id));
            }
        }
    }

    pub(in crate::sim::world) fn set_life(&mut self, host: HostId, life: Life) {
        let program = &mut self.world.hosts[host.index()].programs[0];
        (program.life, program.since) = (life, self.world.now);
    }
}

impl Script for Site {
    fn world(&mut self) -> &mut World {
        &mut self.world
    }

    fn due_at(&self) -> Timestamp {
        self.switches.front().map_or(self.next_report, |(at, ..)| self.next_report.min(*at))
    }

    fn on_due(&mut self) {
        if self.world.now >= self.next_report {
            self.next_report = self.next_report + SECOND;
            let hosts = self.world.hosts.iter().filter(|host| !host.programs.is_empty());
            self.world.report_programs(hosts.map(|host| host.place.host).collect::<Vec<_>>());
        } else if let Some((_, begins, kind, target)) = self.switches.pop_front() {
            self.switch(begins, kind, target);
        }
    }
}
