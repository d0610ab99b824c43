//! The work that the guides describe, as lists of steps, and the conditions that they set.
//!
//! Any work may begin while other work goes on, unless a guide forbids that.

use std::time::Duration;

use super::Days;
use super::fleet::MEMBERS_MIN;
use super::job::{Job, Step, Successor, Work};
use crate::ident::Name;
use crate::proto::Leave;
use crate::sim::place::HostId;
use crate::sim::workload::{Program, Watch};

/// The default of `away-on-stop`.
const AWAY_ON_STOP: Duration = Duration::from_mins(5);
/// The longest start of a service that has no grace period.
pub(super) const START_MAX: Duration = Duration::from_mins(1);
/// Operators announce at least so much more time than they need, and so long a grace period.
pub(super) const MARGIN: Duration = Duration::from_secs(3);

/// What operators begin, with its name in the outcome.
const BEGUN: [(&str, Work); 10] = [
    ("restart", Work::Restart),
    ("rename", Work::Rename),
    ("reboot", Work::Reboot),
    ("maintenance", Work::Maintenance),
    ("deploy", Work::Deploy),
    ("reload", Work::Reload),
    ("key-change", Work::KeyChange),
    ("join", Work::Join),
    ("retire", Work::Retire),
    ("replace", Work::Replace),
];

/// What an operator must know about a service to work on it.
#[derive(Clone, Debug)]
struct Service {
    name: Name,
    watch: Watch,
    grace: Option<Duration>,
}

impl Service {
    fn of(program: &Program) -> Self {
        Self { name: program.name.clone(), watch: program.watch, grace: program.grace }
    }

    /// Returns the longest time that it may need to come up.
    fn start_max(&self) -> Duration {
        self.grace.map_or(START_MAX, |grace| grace.saturating_sub(MARGIN))
    }

    /// Returns whether it tells its agent of a planned end. A check cannot know of one.
    const fn ends_cleanly(&self) -> bool {
        matches!(self.watch, Watch::Parent | Watch::Heartbeats)
    }
}

impl Days {
    /// Installs and starts the first hosts.
    pub(super) fn found_cluster(&mut self) {
        for host in self.fleet.hosts() {
            let mut steps = vec![self.pause(1)];
            steps.extend(Self::join(None));
            self.add_job(Work::Join, host, None, steps);
        }
    }

    /// Draws a piece of work and a host, and begins that work if the guides allow it now.
    pub(super) fn begin_work(&mut self) {
        // Work gets in the way of other work mostly on the same host.
        let busy = self.jobs.last().map(|job| job.host);
        let busy = busy.filter(|it| self.fleet.members.contains_key(it) && self.rng.chance(0.5));
        let Some(mut host) = busy.or_else(|| self.pick(&self.fleet.hosts())) else { return };
        let Some((name, work)) = self.pick(&BEGUN) else { return };
        let is_about_service = matches!(work, Work::Maintenance | Work::Deploy);
        let service = self.pick(&self.services(host)).filter(|_| is_about_service);
        if !self.may_begin(work, host, service.as_ref()) {
            return;
        }
        let steps = match (work, &service) {
            (Work::Restart | Work::Rename, _) => self.restart(host, work == Work::Rename),
            (Work::Reboot, _) => self.reboot(),
            (Work::Maintenance, Some(service)) => self.maintenance(service),
            (Work::Deploy, Some(service)) => self.deploy(service),
            (Work::Reload, _) if self.rng.chance(0.5) => vec![Step::Relabel, Step::Reload(host)],
            (Work::Reload, _) => vec![Step::Reload(host)],
            (Work::KeyChange, _) => self.key_change(),
            (Work::Join, _) => {
                host = self.fleet.unused_host();
                self.fleet.members.insert(host, self.fleet.draw_member(&mut self.rng));
                Self::join(None)
            }
            (Work::Retire, _) => self.retire(host),
            (Work::Replace, _) => self.replace(host),
            (Work::Maintenance | Work::Deploy, None) | (Work::SlowStart, _) => return,
        };
        let service = service.map(|it| it.name);
        let path = service.as_ref().map_or_default(|name| format!("/{name}"));
        self.note(name, format!("{name} of n{}{path}", host.index()));
        self.add_job(work, host, service, steps);
    }

    /// Returns whether one host of a pair is taken out, so that the other has no majority.
    pub(super) fn is_half_out(&self) -> bool {
        let turnover = self.jobs.iter().filter(|job| job.work.is_turnover()).count();
        self.fleet.members.len() == 2 + turnover && self.jobs.iter().any(|job| job.work.takes_out())
    }

    fn may_begin(&self, work: Work, host: HostId, service: Option<&Service>) -> bool {
        let here = || self.jobs.iter().filter(|job| job.host == host);
        let count = |is: fn(Work) -> bool| self.jobs.iter().filter(|job| is(job.work)).count();
        let is_agent_free = here().all(|job| !job.work.takes_out() && !job.work.is_turnover());
        let is_idle = is_agent_free && here().all(|job| job.service.is_none());
        let absent = count(Work::takes_out);
        let staying = self.fleet.members.len() - count(Work::is_turnover);
        // "Do not take half of the hosts out at once." A pair has no other way.
        let is_whole_pair = self.fleet.is_pair() && staying == 2 && absent == 0;
        let may_take_out = is_agent_free && (2 * (absent + 1) < staying || is_whole_pair);
        let may_remove = is_idle && 2 * absent + 1 < staying;
        let may_use_service = service.is_some_and(|service| {
            here().all(|job| job.work != Work::Reboot && !job.work.is_turnover())
                && here().all(|job| job.service.as_ref() != Some(&service.name))
        });
        match work {
            Work::Restart | Work::Rename => may_take_out,
            // New firmware can need a second reboot, before the services are up again.
            Work::Reboot => {
                may_take_out && here().all(|it| it.service.is_none() || it.work == Work::SlowStart)
            }
            Work::Maintenance => may_use_service,
            Work::Deploy => may_use_service && service.is_some_and(Service::ends_cleanly),
            Work::Reload => true,
            Work::KeyChange => {
                count(|work| work == Work::KeyChange) == 0 && !self.fleet.keys.contains(&u8::MAX)
            }
            Work::Join => {
                self.fleet.members.len() < self.fleet.members_max
                    && self.fleet.has_unused_host(&self.world)
            }
            Work::Retire => {
                let is_needed = self.fleet.seeds.contains(&host) && self.new_seeds(host).is_empty();
                may_remove && staying > MEMBERS_MIN && !is_needed
            }
            Work::Replace => may_remove && self.fleet.is_ephemeral(host),
            Work::SlowStart => false,
        }
    }

    /// `systemctl restart phi`, or a stop of less than five minutes.
    fn restart(&mut self, host: HostId, renames: bool) -> Vec<Step> {
        let back_within = (!self.fleet.is_ephemeral(host)).then_some(AWAY_ON_STOP);
        let longest_s = self.pick(&[1, 1, 1, 10, 10, 30, 30, 280]).unwrap_or(1);
        let stop = Step::StopAgent(back_within.map_or(Leave::Permanent, Leave::Restart));
        let mut steps = vec![stop, Step::AwaitExit, self.pause(longest_s)];
        steps.extend(renames.then_some(Step::Rename));
        steps.extend([Step::StartAgent, Step::AwaitJoined]);
        steps
    }

    /// `phi leave --back-within`, and a reboot. A few take longer than `away-on-stop`.
    fn reboot(&mut self) -> Vec<Step> {
        let off_s = if self.rng.chance(0.03) { 400 } else { 60 };
        let [stop_s, shutdown_s, boot_s] = [10, 10, 3];
        let needed = Duration::from_secs(stop_s + shutdown_s + off_s + boot_s) + START_MAX + MARGIN;
        let back_within = self.pick(&[needed, Duration::from_hours(2)]);
        vec![
            Step::StopAgent(back_within.map_or(Leave::Permanent, Leave::Maintenance)),
            Step::AwaitExit,
            self.pause(stop_s),
            Step::KillPrograms,
            self.pause(shutdown_s),
            Step::PowerOff,
            self.pause(off_s),
            Step::PowerOn,
            self.pause(boot_s),
            Step::StartAgent,
            Step::AwaitJoined,
        ]
    }

    /// Lets each service of a host that has just been switched on start in its own time.
    pub(super) fn start_services(&mut self, host: HostId) {
        for service in self.services(host) {
            let steps = self.start(&service);
            self.add_job(Work::SlowStart, host, Some(service.name), steps);
        }
    }

    fn start(&mut self, service: &Service) -> Vec<Step> {
        let up_after = self.rng.between(Duration::ZERO, service.start_max());
        let launched_after = self.rng.between(Duration::ZERO, up_after);
        vec![
            Step::Wait(launched_after),
            Step::Launch,
            Step::Wait(up_after.saturating_sub(launched_after)),
            Step::BecomeReady,
        ]
    }

    /// `phi beat NAME --back-within`, a restart of the service, and perhaps `--back-within 0s`.
    fn maintenance(&mut self, service: &Service) -> Vec<Step> {
        let stop_s = 3;
        let time = Duration::from_secs(stop_s) + service.start_max() + MARGIN;
        let stop =
            if service.ends_cleanly() && self.rng.chance(0.5) { Step::End } else { Step::Kill };
        let mut steps = vec![Step::Maintain(time), self.pause(stop_s), stop];
        steps.extend(self.start(service));
        if self.rng.chance(0.5) {
            steps.extend([self.pause(5), Step::Maintain(Duration::ZERO)]);
        } else {
            steps.push(Step::Wait(time));
        }
        steps
    }

    fn deploy(&mut self, service: &Service) -> Vec<Step> {
        // Only an agent that runs can learn of the planned end.
        let mut steps = vec![Step::AwaitAgent, Step::End];
        steps.extend(self.start(service));
        steps
    }

    fn key_change(&mut self) -> Vec<Step> {
        let newest = self.fleet.keys.last().copied().unwrap_or_default();
        self.fleet.keys.insert(newest + 1);
        let mut steps = self.on_each_host(Step::CopyKey);
        steps.extend([Step::AwaitOldKeyUnused, Step::GiveUpOldKey]);
        steps
    }

    /// Changes a file on each host and reloads its agent: in any order, and up to 10 s apart.
    pub(super) fn on_each_host(&mut self, change: fn(HostId) -> Step) -> Vec<Step> {
        let mut hosts = self.fleet.hosts();
        let apart_s = (60 / hosts.len() as u64).min(self.pick(&[1, 10]).unwrap_or(1));
        let mut steps = Vec::new();
        while !hosts.is_empty() {
            let host = hosts.swap_remove(self.rng.below(hosts.len()));
            steps.extend([change(host), Step::Reload(host), self.pause(apart_s)]);
        }
        steps
    }

    /// A new host. It has a new name, unless it takes that of the host which it replaces.
    pub(super) fn join(name: Option<Name>) -> Vec<Step> {
        vec![Step::Install(name), Step::StartAgent, Step::AwaitJoined]
    }

    fn retire(&mut self, host: HostId) -> Vec<Step> {
        let mut steps = Vec::new();
        if self.fleet.seeds.contains(&host) {
            let successor = self.pick(&self.new_seeds(host));
            self.fleet.seeds.retain(|seed| *seed != host);
            self.fleet.seeds.extend(successor);
            steps = self.on_each_host(Step::CopySeeds);
        }
        steps.extend([Step::RemoveDeclared, Step::Reload(host), self.pause(3), Step::EndReported]);
        steps.extend(self.leave_for_good());
        steps.push(Step::Discard);
        steps
    }

    /// An autoscaler shuts a host down, and starts another one.
    fn replace(&mut self, host: HostId) -> Vec<Step> {
        // Without a check, a service may end before its agent as well as after it.
        let ends_first = self.services(host).iter().all(Service::ends_cleanly);
        let mut steps =
            Vec::from_iter((ends_first && self.rng.chance(0.5)).then_some(Step::EndReported));
        steps.extend(self.leave_for_good());
        let (keeps_name, keeps_address) = (self.rng.chance(0.3), self.rng.chance(0.3));
        steps.extend([self.pause(20), Step::Succeed(Successor { keeps_name, keeps_address })]);
        steps
    }

    fn leave_for_good(&mut self) -> [Step; 5] {
        let leave = Step::StopAgent(Leave::Permanent);
        [self.pause(2), leave, Step::AwaitExit, self.pause(5), Step::PowerOff]
    }

    /// Returns the hosts that can take the place of the seed `old`.
    fn new_seeds(&self, old: HostId) -> Vec<HostId> {
        let mut hosts = self.fleet.hosts();
        hosts.retain(|host| {
            let stays = self.jobs.iter().all(|job| job.host != *host || !job.work.is_turnover());
            let is_seed = *host == old || self.fleet.seeds.contains(host);
            stays && !is_seed && !self.fleet.is_ephemeral(*host)
        });
        hosts
    }

    fn services(&self, host: HostId) -> Vec<Service> {
        let host = self.world.hosts.get(host.index());
        host.iter().flat_map(|host| &host.programs).map(Service::of).collect()
    }

    fn add_job(&mut self, work: Work, host: HostId, service: Option<Name>, steps: Vec<Step>) {
        let now = self.world.now;
        self.jobs.push(Job {
            work,
            host,
            service,
            steps: steps.into(),
            due: now,
            has_left: false,
            has_trouble: false,
            progressed: now,
        });
    }

    /// Draws a pause. Scripts are quick and people are slow, so short pauses are more likely.
    fn pause(&mut self, longest_s: u64) -> Step {
        let share = self.rng.unit();
        Step::Wait(Duration::from_secs(longest_s).mul_f64(share * share))
    }

    pub(super) fn pick<T: Clone>(&mut self, choices: &[T]) -> Option<T> {
        choices.get(self.rng.below(choices.len())).cloned()
    }

    /// Counts something that happens, and adds it to the story.
    pub(super) fn note(&mut self, kind: &'static str, text: String) {
        *self.world.tally.occurred.entry(kind).or_default() += 1;
        self.world.note_fault(|| text);
    }
}
