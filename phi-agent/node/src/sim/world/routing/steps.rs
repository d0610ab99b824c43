//! What an episode can do to a site. Each step keeps the facts up to date.

use std::fmt;
use std::time::Duration;

use phi_core::Timestamp;

use super::facts::{Agent, HostFacts, Machine, ServerFacts};
use super::{LOOK, SECOND, Site, Slot};
use crate::engine::Input;
use crate::proto::Leave;
use crate::sim::facts::Phase;
use crate::sim::network::rule::Ways;
use crate::sim::place::{HostId, Hosts};
use crate::sim::workload::Watch;
use crate::sim::world::script::AWAY_ON_STOP;

/// How long a fault of the network may show in the lists after its end.
const RECOVERY: Duration = Duration::from_secs(5);

/// One thing that happens to a host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    StopAgent,
    KillAgent,
    StartAgent,
    StopServer,
    StartServer,
    /// The server opens its port, but neither serves nor passes its check until it has started.
    WarmUp,
    /// The server's program runs, but opens its port only when it has started.
    Launch,
    /// The server fails its check, and still serves.
    FailCheck,
    PassCheck,
    Hang,
    Resume,
    PowerOff,
    PowerOn,
}

/// What a step hits: a host with all its servers, or only one of them.
#[derive(Clone, Copy, Debug)]
pub(super) struct Victim {
    host: usize,
    program: Option<usize>,
}

impl From<usize> for Victim {
    fn from(host: usize) -> Self {
        Self { host, program: None }
    }
}

impl From<Slot> for Victim {
    fn from(Slot { host, program }: Slot) -> Self {
        Self { host, program: Some(program) }
    }
}

impl Victim {
    pub(super) fn covers(self, slot: Slot) -> bool {
        self.host == slot.host && self.program.is_none_or(|program| program == slot.program)
    }
}

impl fmt::Display for Victim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "n{}", self.host)?;
        self.program.iter().try_for_each(|program| write!(f, "/s{program}"))
    }
}

impl Step {
    /// Returns its name in the story and in the summary.
    const fn name(self) -> &'static str {
        match self {
            Self::StopAgent => "stop-agent",
            Self::KillAgent => "kill-agent",
            Self::StartAgent => "start-agent",
            Self::StopServer => "stop-server",
            Self::StartServer => "start-server",
            Self::WarmUp => "warm-up",
            Self::Launch => "launch",
            Self::FailCheck => "fail-check",
            Self::PassCheck => "pass-check",
            Self::Hang => "hang",
            Self::Resume => "resume",
            Self::PowerOff => "power-off",
            Self::PowerOn => "power-on",
        }
    }
}

impl Site {
    pub(super) fn take(&mut self, step: Step, victim: impl Into<Victim>) {
        let victim: Victim = victim.into();
        let number = victim.host;
        let id = HostId::new(number);
        // A graceful leave takes a moment, and a service manager waits for it.
        while matches!(step, Step::StartAgent | Step::PowerOff) && self.is_stopping(number) {
            self.pass(LOOK);
        }
        self.world.note_fault(|| format!("{victim}: {}", step.name()));
        *self.world.tally.occurred.entry(step.name()).or_default() += 1;
        self.record(step, victim);
        let now = self.world.now;
        let Some(host) = self.world.hosts.get_mut(number) else { return };
        let programs = (0..).zip(&mut host.programs).filter_map(|(place, program)| {
            victim.covers(Slot { host: number, program: place }).then_some(program)
        });
        match step {
            Step::StopAgent => {
                self.world.stop_agent(id, Input::Leave(Leave::Restart(AWAY_ON_STOP)));
            }
            Step::KillAgent => self.world.kill(id, Phase::Crashed, "crash"),
            Step::StartAgent => self.world.start(id),
            Step::StopServer => {
                programs.for_each(|program| program.stop(host.process.is_some(), now));
                self.world.wake(id);
            }
            Step::StartServer | Step::WarmUp => {
                for program in programs {
                    program.start(&mut self.rng, now);
                    program.fails_check = step == Step::WarmUp;
                    program.is_port_late = false;
                }
            }
            Step::Launch => {
                // A program that reports for itself does so only when it serves.
                for program in programs.filter(|program| program.watch != Watch::Heartbeats) {
                    program.start(&mut self.rng, now);
                    program.is_port_late = true;
                }
            }
            Step::FailCheck | Step::PassCheck => {
                programs.for_each(|program| program.fails_check = step == Step::FailCheck);
            }
            Step::Hang | Step::Resume => self.world.set_paused(id, step == Step::Hang),
            Step::PowerOff => self.world.kill(id, Phase::Dead, "host-death"),
            Step::PowerOn => host.powered = true,
        }
    }

    fn is_stopping(&self, number: usize) -> bool {
        let has_ended = self.facts.hosts.get(number).is_some_and(|host| host.agent == Agent::Ended);
        has_ended && self.world.process(HostId::new(number)).is_some()
    }

    fn record(&mut self, step: Step, victim: Victim) {
        let now = self.world.now;
        if let Some(host) = self.facts.hosts.get_mut(victim.host) {
            record_of_host(step, host, self.facts.layout.drops_icmp, now);
        }
        let servers = self.facts.all_servers.iter_mut();
        for server in servers.filter(|server| victim.covers(server.slot)) {
            record_of_server(step, server, now);
        }
    }

    /// Takes the same step on each of `victims`, at random moments `within` this time.
    pub(super) fn take_on(
        &mut self,
        step: Step,
        victims: &[impl Into<Victim> + Copy],
        within: Duration,
    ) {
        self.take_all(&[step], victims, within);
    }

    /// Takes `steps` in their order on each of `victims`, at random moments `within` this time.
    pub(super) fn take_all(
        &mut self,
        steps: &[Step],
        victims: &[impl Into<Victim> + Copy],
        within: Duration,
    ) {
        let mut plan = Vec::new();
        for victim in victims {
            let draw = |_| self.world.now + self.rng.between(Duration::ZERO, within);
            let mut times: Vec<_> = steps.iter().map(draw).collect();
            times.sort_unstable();
            plan.extend(times.into_iter().zip(steps).map(|(at, step)| (at, *step, *victim)));
        }
        plan.sort_by_key(|(at, ..)| *at);
        for (at, step, victim) in plan {
            self.pass(at - self.world.now);
            self.take(step, victim);
        }
    }

    /// Reboots `heir` with the address of `dead`, which gets the other address when it returns.
    pub(super) fn hand_over_address(&mut self, dead: usize, heir: usize) {
        self.take_all(&[Step::StopServer, Step::StopAgent, Step::PowerOff], &[heir], 2 * SECOND);
        self.pass(10 * SECOND);
        self.world.note_fault(|| format!("n{heir} gets the address of n{dead}"));
        self.world.swap_addresses_of(dead, HostId::new(heir));
        self.take_all(&[Step::PowerOn, Step::StartAgent, Step::StartServer], &[heir], 2 * SECOND);
    }

    /// Cuts each of `hosts` from all others for a moment.
    pub(super) fn blip(&mut self, hosts: &[usize], length: Duration) {
        self.facts.blip_until = self.world.now + length + RECOVERY;
        let all = Hosts::all(self.facts.layout.hosts);
        self.cut(&Ways::Both(Hosts::of(hosts.iter().copied()), all), |site| site.pass(length));
    }

    pub(super) fn break_link(&mut self, ends: [usize; 2], meanwhile: impl FnOnce(&mut Self)) {
        self.facts.bad_link = Some(ends);
        let [one, other] = ends.map(|end| Hosts::of([end]));
        self.cut(&Ways::Both(one, other), meanwhile);
        self.facts.bad_link = None;
    }

    pub(super) fn cut(&mut self, ways: &Ways, meanwhile: impl FnOnce(&mut Self)) {
        self.world.switch_cut(0, ways, true);
        meanwhile(self);
        self.world.switch_cut(0, ways, false);
        self.pass(RECOVERY);
    }
}

fn record_of_host(step: Step, host: &mut HostFacts, drops_icmp: bool, now: Timestamp) {
    let agent = match (step, host.agent) {
        (Step::KillAgent, Agent::Silent) => Agent::Killed,
        (Step::KillAgent, _) if drops_icmp => Agent::Silent,
        (Step::KillAgent | Step::StopAgent, _) => Agent::Ended,
        (Step::StartAgent, _) | (Step::Resume, Agent::Silent) => Agent::Runs,
        (Step::Hang | Step::PowerOff, Agent::Runs) => Agent::Silent,
        (_, unchanged) => unchanged,
    };
    // A boot begins a new silence, in which the host answers.
    if agent != host.agent || step == Step::PowerOn {
        host.set_agent(agent, now);
    }
    host.is_missing &= agent != Agent::Runs;
    host.machine = match (step, host.machine) {
        (Step::Hang, _) => Machine::Hung,
        (Step::PowerOff, _) => Machine::Off,
        (Step::Resume | Step::PowerOn, _) => Machine::On,
        (_, unchanged) => unchanged,
    };
}

fn record_of_server(step: Step, server: &mut ServerFacts, now: Timestamp) {
    server.outages += u32::from(matches!(step, Step::StopServer | Step::FailCheck));
    if matches!(step, Step::FailCheck | Step::PassCheck | Step::StartServer) {
        server.sick_for = (step == Step::FailCheck).then_some(Duration::ZERO);
    }
    server.broken_since = match step {
        Step::StartServer | Step::Resume => None,
        Step::Hang
        | Step::PowerOff
        | Step::PowerOn
        | Step::StopServer
        | Step::WarmUp
        | Step::Launch => server.broken_since.or(Some(now)),
        Step::StopAgent
        | Step::KillAgent
        | Step::StartAgent
        | Step::FailCheck
        | Step::PassCheck => server.broken_since,
    };
}
