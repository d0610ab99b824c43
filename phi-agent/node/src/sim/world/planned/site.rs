//! Runs one case of the sweep.

use std::time::Duration;

use super::case::{Case, Fault, Kind, Work};
use super::view::View;
use crate::engine::Input;
use crate::proto::{Confirmation, Leave};
use crate::services::ServiceObservation;
use crate::sim::place::{HostId, Hosts};
use crate::sim::rng::SimRng;
use crate::sim::workload::Watch;
use crate::sim::world::script::Step::{self, StartAgent, StopAgent};
use crate::sim::world::script::{SECOND, SIGTERM, Setting, Site};
use crate::sim::world::trials::scenario;
use crate::wire::Labels;

/// All members know of a death by then.
const SETTLE: Duration = Duration::from_secs(9);
/// No fault begins earlier than this before the first step.
const LEAD: Duration = Duration::from_secs(5);
const CALM: Duration = Duration::from_secs(30);
const WINDOW: Duration = Duration::from_mins(30);
const MOMENT: Duration = Duration::from_millis(10);

pub(super) const MAINTENANCE: Step = StopAgent(Leave::Maintenance(WINDOW));

/// The end of a run.
pub(super) struct Ending {
    /// That of the last stop, if the operation has one.
    pub(super) confirmation: Option<Confirmation>,
    pub(super) views: Vec<View>,
}

pub(super) const fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

/// Returns a cluster in which each host has a server.
pub(super) fn with_servers(members: usize, seed: u64, without: Option<&str>) -> Site {
    let servers: Vec<_> = (0..members).map(|host| (HostId::new(host), Watch::Settings)).collect();
    Site::unchecked(&scenario(members, without), seed, &servers)
}

pub(super) fn run(case: &Case, without: Option<&str>) -> Ending {
    let scenario = scenario(case.members, without);
    let mut rng = SimRng::new(case.seed, 9);
    let chosen = rng.choose(3, case.members);
    let turn = rng.below(3);
    let [host, other, operator] = [0, 1, 2].map(|role| chosen[(role + turn) % 3]);
    // Only a server with a reporter can end as planned, or be removed without a reload.
    let needs_reporter = case.steps.iter().any(|work| matches!(work, Work::End | Work::Remove));
    let watch = if needs_reporter || rng.chance(0.5) { Watch::Check } else { Watch::Settings };

    let mut site = Site::unchecked(&scenario, case.seed, &[(HostId::new(host), watch)]);
    site.pass(rng.between(Duration::ZERO, SECOND));
    if let [first @ (Work::Recover | Work::Forget), ..] = case.steps {
        site.take(if *first == Work::Recover { Step::CrashServer } else { Step::PowerOff }, host);
        site.pass(SETTLE);
    }
    if let Some(fault) = case.fault {
        // The command `phi forget` runs on another host.
        let working = if case.steps == [Work::Forget] { operator } else { host };
        site.schedule_fault(fault, if fault.kind == Kind::CutOfHost { working } else { other });
    }
    site.pass(LEAD);
    for work in case.steps {
        site.work(*work, (host, operator), case.gap);
    }
    site.finish_agenda();
    site.pass(CALM);

    let world = &mut site.world;
    assert_eq!(world.broken, None, "{case:?}");
    let stops = |work| matches!(work, Work::Leave | Work::LeaveForMaintenance | Work::Sigterm);
    let observers = (0..case.members).filter(|observer| *observer != host).map(HostId::new);
    Ending {
        confirmation: case.steps.iter().copied().any(stops).then(|| world.hosts[host].confirmation),
        views: observers.map(|observer| View::of(observer, HostId::new(host), world)).collect(),
    }
}

impl Site {
    pub(super) fn wait_until(&mut self, holds: impl Fn(&mut Self) -> bool) {
        self.wait_for(CALM, MOMENT, holds).expect("each step ends");
    }

    pub(super) fn stop(&mut self, host: HostId, order: Step) {
        self.take(order, host.index());
        self.wait_until(|site| site.world.process(host).is_none());
    }

    fn schedule_fault(&mut self, fault: Fault, target: usize) {
        let offset = Duration::from_micros(fault.offset_us.unsigned_abs());
        let first_step = self.world.now + LEAD;
        let at = if fault.offset_us < 0 { first_step - offset } else { first_step + offset };
        let [begin, end] = match fault.kind {
            Kind::CutOfHost | Kind::CutOfOther => {
                [Step::Cut(Hosts::all(self.world.hosts.len())), Step::Heal]
            }
            Kind::PauseOfOther => [Step::Hang, Step::Resume],
            Kind::CrashOfOther => [Step::KillAgent, StartAgent],
            Kind::RestartOfOther => [SIGTERM, StartAgent],
        };
        self.schedule(at, begin, target);
        self.schedule(at + fault.length, end, target);
    }

    fn work(&mut self, work: Work, (host, operator): (usize, usize), gap: Duration) {
        let id = HostId::new(host);
        let steps = match work {
            Work::Leave => return self.stop(id, StopAgent(Leave::Permanent)),
            Work::LeaveForMaintenance => return self.stop(id, MAINTENANCE),
            Work::Sigterm => return self.stop(id, SIGTERM),
            Work::PowerOff => {
                self.pass(gap);
                return self.take(Step::PowerOff, host);
            }
            Work::Forget => {
                // The operator repeats a command that is refused.
                let dead = self.world.hosts[host].id;
                self.wait_until(|site| site.node(operator).may_forget(dead, false).is_ok());
                return self.world.tell(HostId::new(operator), Input::Forget(dead));
            }
            Work::Restart => {
                self.stop(id, SIGTERM);
                self.pass(10 * MOMENT);
                vec![StartAgent]
            }
            Work::AnnounceWindow => vec![Step::Maintain(WINDOW), Step::CrashServer],
            Work::End => vec![Step::StopServer],
            Work::Remove => vec![Step::RemoveServer],
            Work::Relabel => {
                let labels = Labels::new([("s0".parse().unwrap(), "new".to_owned())].into());
                vec![Step::Set(Setting::Labels(labels.unwrap())), Step::Reload]
            }
            Work::Recover => vec![Step::StartServer],
        };
        for step in steps {
            self.take(step, host);
        }
        self.wait_until(|site| {
            let services = site.engine(host).services();
            work != Work::Recover
                || !services.board.listing().iter().any(ServiceObservation::is_alarm)
        });
        self.pass(gap);
    }
}
