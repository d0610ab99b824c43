//! The work that the guides describe, as lists of actions, and the conditions that they set.
//!
//! Any work may begin while other work goes on, unless a guide forbids that.

use std::time::Duration;

use super::Action::{self, AwaitExit, AwaitJoined, Take, Wait};
use super::{Days, MEMBERS_MIN};
use crate::ident::Name;
use crate::proto::Leave;
use crate::sim::workload::Watch;
use crate::sim::world::script::ledger::ServerFacts;
use crate::sim::world::script::{AWAY_ON_STOP, Step, Target};

/// The longest start of a service that has no grace period.
const START_MAX: Duration = Duration::from_mins(1);
/// Operators announce at least so much more time than they need, and so long a grace period.
const MARGIN: Duration = Duration::from_secs(3);

/// What operators begin, with its name in the outcome.
const BEGUN: [(&str, Work); 10] = [
    ("restart", Work::Restart),
    ("rename", Work::Rename),
    ("reboot", Work::Reboot),
    ("maintenance", Work::Maintenance),
    ("deploy", Work::Deploy),
    ("new-settings", Work::Reload),
    ("key-change", Work::KeyChange),
    ("join", Work::Join),
    ("retire", Work::Retire),
    ("replace", Work::Replace),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Work {
    Restart,
    Rename,
    Reboot,
    /// A service starts after a reboot.
    SlowStart,
    Maintenance,
    /// A service ends as planned, and starts again.
    Deploy,
    Reload,
    KeyChange,
    Join,
    Retire,
    Replace,
}

impl Work {
    /// Returns whether the host is absent for a time, and counts against the majority.
    const fn takes_out(self) -> bool {
        matches!(self, Self::Restart | Self::Rename | Self::Reboot)
    }

    /// Returns whether the host is not a member yet, or soon no more.
    const fn is_turnover(self) -> bool {
        matches!(self, Self::Join | Self::Retire | Self::Replace)
    }
}

/// Returns the longest time that a server may need to come up.
fn start_max(server: &ServerFacts) -> Duration {
    server.grace.map_or(START_MAX, |grace| grace.saturating_sub(MARGIN))
}

/// Returns whether a server tells its agent of a planned end. A check cannot know of one.
const fn ends_cleanly(server: &ServerFacts) -> bool {
    matches!(server.watch, Watch::Parent | Watch::Heartbeats)
}

/// A new host. It has a new name, unless it takes that of the host which it replaces.
pub(super) fn join(name: Option<Name>) -> Vec<Action> {
    vec![Action::Install(name), Take(Step::StartAgent), AwaitJoined]
}

impl Days {
    /// Draws a piece of work and a host, and begins that work if the guides allow it now.
    pub(super) fn begin_work(&mut self) {
        // Work gets in the way of other work mostly on the same host.
        let busy = self.tasks.last().map(|task| task.target.host);
        let busy = busy.filter(|it| self.members.contains_key(it) && self.site.rng.chance(0.5));
        let Some(host) = busy.or_else(|| self.site.pick(&self.hosts())) else { return };
        let Some((name, work)) = self.site.pick(&BEGUN) else { return };
        let is_about_server = matches!(work, Work::Maintenance | Work::Deploy);
        let server = self.site.pick(&self.servers(host)).filter(|_| is_about_server);
        let mut target = server.as_ref().map_or_else(|| host.into(), |(target, _)| *target);
        if !self.may_begin(work, target) {
            return;
        }
        let actions = match (work, server) {
            (Work::Restart | Work::Rename, _) => self.restart(host, work == Work::Rename),
            (Work::Reboot, _) => self.reboot(),
            (Work::Maintenance, Some((_, server))) => self.maintenance(&server),
            (Work::Deploy, Some((_, server))) if ends_cleanly(&server) => self.deploy(&server),
            (Work::Reload, _) if self.site.rng.chance(0.5) => {
                vec![Action::Relabel, Take(Step::Reload)]
            }
            (Work::Reload, _) => vec![Take(Step::Reload)],
            (Work::KeyChange, _) => self.key_change(),
            (Work::Join, _) => {
                target = self.add_member().into();
                join(None)
            }
            (Work::Retire, _) => self.retire(host),
            (Work::Replace, _) => self.replace(host),
            (Work::Maintenance | Work::Deploy | Work::SlowStart, _) => return,
        };
        self.site.note(name);
        self.add_task(work, target, actions);
    }

    fn may_begin(&self, work: Work, target: Target) -> bool {
        let host = target.host;
        let here = || self.tasks.iter().filter(|task| task.target.host == host);
        let count = |is: fn(Work) -> bool| self.tasks.iter().filter(|task| is(task.work)).count();
        let is_agent_free = here().all(|task| !task.work.takes_out() && !task.work.is_turnover());
        let is_idle = is_agent_free && here().all(|task| task.target.server.is_none());
        let absent = count(Work::takes_out);
        let staying = self.members.len() - count(Work::is_turnover);
        // "Do not take half of the hosts out at once." A pair has no other way.
        let is_whole_pair = self.members.len() == 2 && staying == 2 && absent == 0;
        let may_take_out = is_agent_free && (2 * (absent + 1) < staying || is_whole_pair);
        let may_remove = is_idle && 2 * absent + 1 < staying;
        match work {
            Work::Restart | Work::Rename => may_take_out,
            // New firmware can need a second reboot, before the services are up again.
            Work::Reboot => {
                may_take_out
                    && here().all(|it| it.target.server.is_none() || it.work == Work::SlowStart)
            }
            Work::Maintenance | Work::Deploy => here()
                .all(|it| it.work != Work::Reboot && !it.work.is_turnover() && it.target != target),
            Work::Reload => true,
            Work::KeyChange => {
                count(|work| work == Work::KeyChange) == 0 && !self.keys.contains(&u8::MAX)
            }
            Work::Join => self.members.len() < self.members_max && self.has_unused_host(),
            Work::Retire => {
                let is_needed = self.seeds.contains(&host) && self.new_seeds(host).is_empty();
                may_remove && staying > MEMBERS_MIN && !is_needed
            }
            Work::Replace => may_remove && self.is_ephemeral(host),
            Work::SlowStart => false,
        }
    }

    /// `systemctl restart phi`, or a stop of less than five minutes.
    fn restart(&mut self, host: usize, renames: bool) -> Vec<Action> {
        let leave =
            if self.is_ephemeral(host) { Leave::Permanent } else { Leave::Restart(AWAY_ON_STOP) };
        let longest_s = self.site.pick(&[1, 1, 1, 10, 10, 30, 30, 280]).unwrap_or(1);
        let mut actions = vec![Take(Step::StopAgent(leave)), AwaitExit, self.pause(longest_s)];
        actions.extend(renames.then_some(Action::Rename));
        actions.extend([Take(Step::StartAgent), AwaitJoined]);
        actions
    }

    /// `phi leave --back-within`, and a reboot. A few take longer than `away-on-stop`.
    fn reboot(&mut self) -> Vec<Action> {
        let off_s = if self.site.rng.chance(0.03) { 400 } else { 60 };
        let [stop_s, shutdown_s, boot_s] = [10, 10, 3];
        let needed = Duration::from_secs(stop_s + shutdown_s + off_s + boot_s) + START_MAX + MARGIN;
        let back_within = if self.site.rng.chance(0.5) { needed } else { Duration::from_hours(2) };
        vec![
            Take(Step::StopAgent(Leave::Maintenance(back_within))),
            AwaitExit,
            self.pause(stop_s),
            Take(Step::KillServer),
            self.pause(shutdown_s),
            Take(Step::PowerOff),
            self.pause(off_s),
            Action::Boot,
            self.pause(boot_s),
            Take(Step::StartAgent),
            AwaitJoined,
        ]
    }

    pub(super) fn start_services(&mut self, host: usize) {
        for (target, server) in self.servers(host) {
            let actions = self.start(&server);
            self.add_task(Work::SlowStart, target, actions);
        }
    }

    fn start(&mut self, server: &ServerFacts) -> Vec<Action> {
        let up_after = self.site.rng.between(Duration::ZERO, start_max(server));
        let launched_after = self.site.rng.between(Duration::ZERO, up_after);
        let loads_for = up_after.saturating_sub(launched_after);
        vec![Wait(launched_after), Take(Step::Load), Wait(loads_for), Take(Step::StartServer)]
    }

    /// `phi beat NAME --back-within`, a restart of the service, and perhaps `--back-within 0s`.
    fn maintenance(&mut self, server: &ServerFacts) -> Vec<Action> {
        let stop_s = 3;
        let time = Duration::from_secs(stop_s) + start_max(server) + MARGIN;
        let is_clean = ends_cleanly(server) && self.site.rng.chance(0.5);
        let stop = if is_clean { Step::StopServer } else { Step::CrashServer };
        let mut actions = vec![Take(Step::Maintain(time)), self.pause(stop_s), Take(stop)];
        actions.extend(self.start(server));
        if self.site.rng.chance(0.5) {
            actions.extend([self.pause(5), Take(Step::Maintain(Duration::ZERO))]);
        } else {
            actions.push(Wait(time));
        }
        actions
    }

    fn deploy(&mut self, server: &ServerFacts) -> Vec<Action> {
        // Only an agent that runs can learn of the planned end.
        [Action::AwaitAgent, Take(Step::StopServer)].into_iter().chain(self.start(server)).collect()
    }

    fn key_change(&mut self) -> Vec<Action> {
        self.keys.insert(self.keys.last().copied().unwrap_or_default() + 1);
        let mut actions = self.on_each_host(Action::CopyKey);
        actions.extend([Action::AwaitOldKeyUnused, Action::GiveUpOldKey]);
        actions
    }

    /// Makes a change on each host: in any order, and up to 10 s apart.
    pub(super) fn on_each_host(&mut self, change: fn(usize) -> Action) -> Vec<Action> {
        let hosts = self.site.shuffled(self.hosts());
        let apart_s = (60 / hosts.len() as u64).min(self.site.pick(&[1, 10]).unwrap_or(1));
        hosts.into_iter().flat_map(|host| [change(host), self.pause(apart_s)]).collect()
    }

    fn retire(&mut self, host: usize) -> Vec<Action> {
        let mut actions = Vec::new();
        if self.seeds.contains(&host) {
            let successor = self.site.pick(&self.new_seeds(host));
            self.seeds.retain(|seed| *seed != host);
            self.seeds.extend(successor);
            actions = self.on_each_host(Action::CopySeeds);
        }
        actions.extend([Action::RemoveDeclared, Take(Step::Reload), self.pause(3)]);
        actions.push(Take(Step::StopServer));
        actions.extend(self.leave_for_good());
        actions.push(Action::Discard);
        actions
    }

    /// An autoscaler shuts a host down, and starts another one.
    fn replace(&mut self, host: usize) -> Vec<Action> {
        // Without a check, a service may end before its agent as well as after it.
        let ends_first = self.site.ledger[host].servers.iter().all(ends_cleanly);
        let rng = &mut self.site.rng;
        let mut actions =
            Vec::from_iter((ends_first && rng.chance(0.5)).then_some(Take(Step::StopServer)));
        let succeed =
            Action::Succeed { keeps_name: rng.chance(0.3), keeps_address: rng.chance(0.3) };
        actions.extend(self.leave_for_good());
        actions.extend([self.pause(20), succeed]);
        actions
    }

    fn leave_for_good(&mut self) -> [Action; 5] {
        let leave = Take(Step::StopAgent(Leave::Permanent));
        [self.pause(2), leave, AwaitExit, self.pause(5), Take(Step::PowerOff)]
    }

    /// Returns the hosts that can take the place of the seed `old`.
    fn new_seeds(&self, old: usize) -> Vec<usize> {
        let mut hosts = self.hosts();
        hosts.retain(|host| {
            let stays =
                self.tasks.iter().all(|it| it.target.host != *host || !it.work.is_turnover());
            stays && *host != old && !self.seeds.contains(host) && !self.is_ephemeral(*host)
        });
        hosts
    }

    fn is_ephemeral(&self, host: usize) -> bool {
        self.members.get(&host).is_some_and(|member| member.is_ephemeral)
    }

    fn servers(&self, host: usize) -> Vec<(Target, ServerFacts)> {
        let here = self.site.ledger.servers().filter(|server| server.target.host == host);
        here.map(|server| (server.target, server.own.clone())).collect()
    }

    /// Draws a pause. Scripts are quick and people are slow, so short pauses are more likely.
    pub(super) fn pause(&mut self, longest_s: u64) -> Action {
        let share = self.site.rng.unit();
        Wait(Duration::from_secs(longest_s).mul_f64(share * share))
    }
}
