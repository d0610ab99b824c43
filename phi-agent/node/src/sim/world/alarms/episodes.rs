//! Draws what happens to a site: a fault, routine events that must not end its alarm, and then the
//! repair.

use super::ledger::{Job, Server, Standing};
use super::{AWAY_ON_STOP, HOSTS_MIN, LAG, SECOND, SLOWEST_BOOT, START_LAG, Site};
use crate::engine::Disk;
use crate::sim::place::HostId;

impl Site {
    pub(super) fn episode(&mut self) {
        let old_disks: Vec<Disk> = self.world.hosts.iter().map(|host| host.disk.clone()).collect();
        self.fault();
        for _ in 0..=self.rng.below(3) {
            let calm = if self.rng.chance(0.3) { 5 * SECOND } else { 2 * AWAY_ON_STOP };
            self.pass_up_to(calm);
            self.trouble(&old_disks);
            self.settle();
        }
        self.repair();
    }

    fn draw_from(&mut self, hosts: &[usize]) -> Option<usize> {
        hosts.get(self.rng.below(hosts.len().max(1))).copied()
    }

    /// Returns a host that runs an agent and a server.
    fn draw_victim(&mut self) -> Option<usize> {
        let mut healthy = self.ledger.running();
        healthy.retain(|host| self.server_of(*host) == Some(Server::Works));
        self.draw_from(&healthy)
    }

    fn fault(&mut self) {
        let Some(host) = self.draw_victim() else { return };
        // Each of these happens while the agent runs, and may be followed by its loss.
        match self.rng.below(8) {
            0 => self.crash_server(host),
            1 | 2 => self.fail_job(host),
            3 => {
                self.note("service-removed", &[host]);
                let with_job = self.rng.chance(0.5);
                self.uninstall(host, with_job);
                self.pass(LAG);
            }
            4 | 5 if self.has_unit(host) => return self.reboot_without_unit(host),
            _ => return self.lose_agent(host),
        }
        if self.rng.chance(0.5) {
            self.lose_agent(host);
        }
    }

    fn crash_server(&mut self, host: usize) {
        self.note("server-crash", &[host]);
        self.end_server(host, Server::Dead);
        self.pass(LAG);
    }

    fn fail_job(&mut self, host: usize) {
        self.run_job(host, Job::OnTime);
        self.pass(SECOND);
        let snapshot = self.world.hosts.get(host).map(|machine| machine.disk.clone());
        self.note("job-failure", &[host]);
        self.run_job(host, Job::Failed);
        self.pass(LAG);
        if let Some(snapshot) = snapshot.filter(|_| self.rng.chance(0.4)) {
            self.roll_back(host, snapshot);
        }
    }

    /// Boots `host` from a `snapshot` of its disk.
    pub(super) fn roll_back(&mut self, host: usize, snapshot: Disk) {
        self.note("snapshot", &[host]);
        // In half of the cases, the agent has restarted since the snapshot.
        if self.rng.chance(0.5) {
            self.restart_in_turn(&[host]);
            self.world.forget_start(HostId::new(host));
        }
        self.power_off(host);
        if let Some(machine) = self.world.hosts.get_mut(host) {
            machine.disk = snapshot;
        }
        self.pass_up_to(2 * LAG);
        self.boot(host);
        self.settle();
    }

    fn reboot_without_unit(&mut self, host: usize) {
        let is_disabled = self.rng.chance(0.2);
        if is_disabled {
            self.note("unit-disabled", &[host]);
            self.end_server(host, Server::Disabled);
        }
        self.shut_down(host);
        self.pass_up_to(AWAY_ON_STOP / 2);
        self.boot_without_server(host);
        if is_disabled {
            return;
        }
        if self.rng.chance(0.2) {
            self.note("unit-late", &[host]);
            self.pass_up_to(AWAY_ON_STOP.saturating_sub(5 * SECOND));
            self.start_server(host);
        } else {
            self.note("unit-does-not-return", &[host]);
        }
    }

    fn lose_agent(&mut self, host: usize) {
        if !self.ledger.can_spare_agent() {
            return;
        }
        match self.rng.below(5) {
            0 => {
                self.note("agent-stopped", &[host]);
                self.stop_agents(&[host]);
            }
            1 => {
                self.note("shutdown", &[host]);
                self.shut_down(host);
            }
            _ => {
                self.note("host-death", &[host]);
                self.power_off(host);
            }
        }
    }

    fn trouble(&mut self, old_disks: &[Disk]) {
        match self.rng.below(9) {
            0 | 1 => self.restart_all(old_disks),
            2 | 3 => self.cut_power(old_disks),
            4 => {
                self.note("rolling-restart", &[]);
                let began = self.world.now;
                self.restart_in_turn(&self.ledger.running());
                self.ledger.on_rolling_restart(began, self.world.now);
            }
            5 => self.reuse_address(),
            _ => self.wait_for_expiry(),
        }
    }

    pub(super) fn restart_in_turn(&mut self, hosts: &[usize]) {
        for host in hosts {
            self.stop_agents(&[*host]);
            self.pass_up_to(SECOND);
            self.start_agent(*host);
            self.pass_up_to(5 * SECOND);
        }
    }

    fn restart_all(&mut self, old_disks: &[Disk]) {
        let running = self.ledger.running();
        self.note("restart-of-all", &running);
        if self.rng.chance(0.7) {
            self.stop_agents(&running);
        } else {
            for host in &running {
                self.kill_agent(*host);
            }
        }
        self.on_all_ended(&running);
        self.use_old_disk(&running, old_disks);
        for host in running {
            self.pass_up_to(SECOND);
            self.start_agent(host);
        }
    }

    /// Switches all hosts off. One of them may boot minutes after the others, or never.
    fn cut_power(&mut self, old_disks: &[Disk]) {
        let mut running = self.ledger.running();
        let straggler = self.draw_victim().filter(|_| self.ledger.can_spare_agent());
        let straggler = straggler.filter(|_| self.rng.chance(0.5));
        self.note("power-cut", &running);
        for host in self.ledger.powered() {
            self.power_off(host);
        }
        self.on_all_ended(&running);
        running.retain(|host| Some(*host) != straggler);
        self.use_old_disk(&running, old_disks);
        for host in running {
            self.pass_up_to(2 * SECOND);
            self.boot(host);
        }
        let Some(straggler) = straggler else { return };
        if self.rng.chance(0.5) {
            self.note("slow-boot", &[straggler]);
            self.pass_up_to(SLOWEST_BOOT.saturating_sub(START_LAG));
            self.boot(straggler);
        } else {
            self.note("lost-in-power-cut", &[straggler]);
            self.pass(SLOWEST_BOOT + START_LAG);
        }
    }

    /// Sometimes lets one of `hosts` lose all that it has saved about the others in this episode.
    fn use_old_disk(&mut self, hosts: &[usize], old_disks: &[Disk]) {
        let Some(host) = self.draw_from(hosts).filter(|_| self.rng.chance(0.3)) else { return };
        let Some((machine, old)) = self.world.hosts.get_mut(host).zip(old_disks.get(host)) else {
            return;
        };
        machine.disk.memory.clone_from(&old.memory);
        machine.disk.setup.clone_from(&old.setup);
        self.note("old-disk", &[host]);
    }

    /// Lets the spare host join, at the address of a host that is off and down.
    pub(super) fn reuse_address(&mut self) {
        let now = self.world.now;
        let spares = self.ledger.select(|host| host.standing.state == Standing::Spare);
        let dead = self
            .ledger
            .select(|host| host.is_absent() && !host.is_powered && now >= host.down_at() + LAG);
        let Some((&spare, &dead)) = spares.first().zip(dead.first()) else { return };
        self.note("address-reused", &[dead, spare]);
        self.world.swap_addresses_of(dead, HostId::new(spare));
        self.install(spare);
        self.boot(spare);
    }

    /// Waits until all absent hosts have expired.
    pub(super) fn wait_for_expiry(&mut self) {
        let (absent, running) = (self.ledger.absent(), self.ledger.running());
        let has_expired = |site: &Self, host: usize| {
            let mut views = running.iter().filter_map(|reader| site.view_of(*reader, host));
            views.all(|view| view.has_expired)
        };
        let longest = AWAY_ON_STOP + SLOWEST_BOOT + self.world.scenario.forget_after + START_LAG;
        let end = self.world.now + longest;
        while self.world.now < end && !absent.iter().all(|host| has_expired(self, *host)) {
            self.pass(SECOND);
        }
        for host in absent {
            if has_expired(self, host) {
                self.note("expiry", &[host]);
            } else {
                self.report(format!("n{host} has not expired everywhere after {longest:?}"));
            }
        }
    }

    /// Brings each host back or retires it, and repairs all services.
    fn repair(&mut self) {
        let powered = self.ledger.powered();
        for host in self.ledger.absent() {
            if powered.contains(&host) {
                self.start_agent(host);
            } else if self.ledger.members() > HOSTS_MIN && self.rng.chance(0.3) {
                self.retire(host);
            } else {
                self.boot(host);
            }
        }
        self.pass(LAG);
        self.note("repair", &[]);
        for host in self.ledger.running() {
            self.install(host);
            self.start_server(host);
            self.run_job(host, Job::OnTime);
        }
        self.settle();
    }
}
