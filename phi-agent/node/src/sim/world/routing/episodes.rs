//! Draws what happens to a site: a fault, some trouble while it lasts, and then the repair.

use std::time::Duration;

use super::facts::{Agent, Machine};
use super::steps::Step::{
    FailCheck, Hang, KillAgent, Launch, PassCheck, PowerOff, PowerOn, Resume, StartAgent,
    StartServer, StopAgent, StopServer, WarmUp,
};
use super::steps::Victim;
use super::{Monitoring, SECOND, Site, Slot};

/// Long enough for each limit of the checker to run out.
const LONG: Duration = Duration::from_secs(25);
/// A trouble so soon after a fault races with the warning and the verdict.
const SOON: Duration = Duration::from_secs(3);

impl Site {
    pub(super) fn episode(&mut self) {
        self.fault();
        for _ in 0..self.rng.below(3) {
            let within = if self.rng.chance(0.5) { SOON } else { LONG };
            self.pass_up_to(within);
            self.trouble();
        }
        self.pass_up_to(2 * LONG);
        self.repair();
    }

    /// Hits one host, or any number of them. A fault of servers may spare some on each host.
    fn fault(&mut self) {
        let servers = self.facts.layout.servers;
        let count = if self.rng.chance(0.5) { 1 } else { 1 + self.rng.below(servers) };
        let hosts = self.rng.choose(count, servers);
        let has_checks = self.facts.layout.monitoring == Monitoring::PortAndCheck;
        let mut some = self.facts.slots(|server| hosts.contains(&server.slot.host));
        some.retain(|slot| slot.program == 0 || self.rng.chance(0.5));
        match self.rng.below(if has_checks { 18 } else { 11 }) {
            0 => self.take_on(Hang, &hosts, SECOND),
            1 => {
                self.take_on(Hang, &hosts, SECOND);
                self.pass(10 * SECOND);
                self.take_on(KillAgent, &hosts, 10 * SECOND);
            }
            2 => self.take_all(&[StopAgent, StopServer, PowerOff], &hosts, 5 * SECOND),
            3 => self.take_all(&[StopServer, StopAgent, PowerOff], &hosts, 5 * SECOND),
            4 => self.take_on(PowerOff, &hosts, SECOND),
            5 => self.take_on(StopAgent, &hosts, 3 * SECOND),
            6 => self.take_on(KillAgent, &hosts, 3 * SECOND),
            7 => self.take_all(&[StopAgent, StopServer], &hosts, LONG),
            8 => self.take_on(StopServer, &some, SECOND),
            9 => {} // the trouble hits a healthy site
            10 => self.open_late(&some),
            11 | 12 => self.take_on(FailCheck, &some, 3 * SECOND),
            13 => {
                self.take_on(FailCheck, &some, 3 * SECOND);
                self.pass(10 * SECOND);
                self.take_on(KillAgent, &hosts, 3 * SECOND);
            }
            14 => self.start_slowly(&some),
            15 => self.reboot_slowly(&hosts),
            16 => self.flap(&some),
            _ => {
                self.flap(&some);
                // The second fault comes while they are still damped.
                self.pass_up_to(10 * SECOND);
                let second = self.rng.below(servers);
                let step = if self.rng.chance(0.5) { FailCheck } else { PowerOff };
                self.take(step, second);
            }
        }
    }

    /// Restarts servers, whose ports stay closed until the repair.
    pub(super) fn open_late(&mut self, servers: &[impl Into<Victim> + Copy]) {
        self.take_on(StopServer, servers, SECOND);
        self.pass(2 * SECOND);
        // Without a port, phi cannot know when a program that runs begins to serve.
        if self.facts.layout.has_ports() {
            self.take_on(Launch, servers, 3 * SECOND);
        }
    }

    /// Restarts servers, which warm up until the repair. Their ports are closed for a check or two.
    pub(super) fn start_slowly(&mut self, servers: &[impl Into<Victim> + Copy]) {
        self.take_on(StopServer, servers, SECOND);
        self.pass(2 * SECOND);
        self.take_on(WarmUp, servers, 3 * SECOND);
    }

    /// The same after a power loss. No agent sees a closed port.
    fn reboot_slowly(&mut self, hosts: &[usize]) {
        self.take_on(PowerOff, hosts, SECOND);
        self.pass(10 * SECOND);
        self.take_all(&[PowerOn, WarmUp, StartAgent], hosts, 3 * SECOND);
    }

    pub(super) fn flap(&mut self, servers: &[impl Into<Victim> + Copy]) {
        let is_hit = |slot: Slot| servers.iter().any(|victim| (*victim).into().covers(slot));
        for outage in 1..=4 + self.rng.below(6) {
            self.take_on(FailCheck, servers, SECOND / 2);
            self.pass(2 * SECOND);
            if outage == 3 {
                self.facts.flapping = self.facts.slots(|server| is_hit(server.slot));
            }
            self.take_on(PassCheck, servers, SECOND / 2);
            self.pass(2 * SECOND);
        }
        // They flap for 30 s more, but an agent that restarts from now on does not know that.
        self.facts.flapping.clear();
    }

    fn trouble(&mut self) {
        let mut running = self.facts.running();
        running.sort_by_cached_key(|_| self.rng.bits());
        let Some(&first) = running.first() else { return };
        match self.rng.below(7) {
            0 => self.restart_in_turn(&[first]),
            1 => self.restart_in_turn(&running),
            2 => self.restart_all(&running, &[]),
            3 => {
                let (prompt, late) = running.split_at(self.rng.below(running.len().div_ceil(2)));
                self.restart_all(prompt, late);
            }
            4 => {
                let length = self.rng.between(SECOND / 2, 3 * SECOND);
                let hosts = if self.rng.chance(0.5) { vec![first] } else { running };
                self.blip(&hosts, length);
            }
            5 => {
                let server = self.rng.below(self.facts.layout.servers);
                // Without a third host, no other member would reach the server.
                if running.iter().any(|other| ![first, server].contains(other)) && first != server {
                    self.lose_link(first, server);
                }
            }
            _ => {
                if let Some(&dead) = self.facts.select(|host| host.machine == Machine::Off).first()
                {
                    self.hand_over_address(dead, first);
                }
            }
        }
    }

    /// Breaks one link. In half of the cases, the agent at one end restarts meanwhile.
    fn lose_link(&mut self, reader: usize, server: usize) {
        let restarts = self.rng.chance(0.5);
        let is_server = self.rng.chance(0.5) && self.facts.running().contains(&server);
        let end = if is_server { server } else { reader };
        self.break_link([reader, server], |site| {
            if restarts {
                site.pass_up_to(10 * SECOND);
                site.restart_in_turn(&[end]);
            }
            site.pass(LONG);
        });
    }

    pub(super) fn restart_in_turn(&mut self, hosts: &[usize]) {
        let end = if self.rng.chance(0.7) { StopAgent } else { KillAgent };
        for host in hosts {
            self.take_all(&[end, StartAgent], &[*host], 3 * SECOND);
            self.pass(3 * SECOND);
        }
    }

    /// Restarts all running agents within three seconds, but the `late` ones start 15 s later.
    pub(super) fn restart_all(&mut self, prompt: &[usize], late: &[usize]) {
        for host in &mut self.facts.hosts {
            host.is_missing = host.agent != Agent::Runs;
        }
        let end = if self.rng.chance(0.7) { StopAgent } else { KillAgent };
        self.take_on(end, late, SECOND);
        self.take_all(&[end, StartAgent], prompt, 3 * SECOND);
        if !late.is_empty() {
            self.pass(15 * SECOND);
            self.take_on(StartAgent, late, 3 * SECOND);
        }
    }

    /// Brings all hosts back. After a boot, either the agent or the server starts first.
    pub(super) fn repair(&mut self) {
        let hung = self.facts.select(|host| host.machine == Machine::Hung);
        self.take_on(Resume, &hung, SECOND);
        let off = self.facts.select(|host| host.machine == Machine::Off);
        self.take_on(PowerOn, &off, 3 * SECOND);
        let without_agent = self.facts.select(|host| host.agent != Agent::Runs);
        let broken = self.facts.slots(|server| server.broken_since.is_some());
        if self.rng.below(2) == 0 {
            self.take_on(StartAgent, &without_agent, 3 * SECOND);
            self.take_on(StartServer, &broken, 3 * SECOND);
        } else {
            self.take_on(StartServer, &broken, 3 * SECOND);
            self.take_on(StartAgent, &without_agent, 3 * SECOND);
        }
        // Only its own agent can tell that a check passes again.
        let sick = self.facts.slots(|server| server.sick_for.is_some());
        self.take_on(PassCheck, &sick, SECOND);
        self.pass(15 * SECOND);
        self.pass_up_to(10 * SECOND);
    }
}
