//! `alarms`: a fault, routine events that must not end its alarm, and then the repair. Each host
//! has a server and a job.

use std::time::Duration;

use crate::sim::rng::SimRng;
use crate::sim::scenario::Scenario;
use crate::sim::workload::Monitoring;
use crate::sim::world::script::ledger::{Agent, HostFacts, Life, Power, ServerFacts};
use crate::sim::world::script::step::Snapshot;
use crate::sim::world::script::{
    AWAY_ON_STOP, LAG, MOMENT, SECOND, SIGTERM, SLOWEST_BOOT, START_LAG, Site, Step,
};

const HOSTS_MIN: usize = 3;

/// The disk of each host at the start of the episode.
type OldDisks = [Option<Box<Snapshot>>];

pub(super) fn run(scenario: &Scenario, seed: u64, with_story: bool) -> Site {
    let hosts = SimRng::new(seed, 6).up_to(HOSTS_MIN, scenario.nodes.max(HOSTS_MIN));
    let mut site = build(scenario, hosts, seed, with_story);
    while site.goes_on(scenario.duration) {
        let old_disks: Vec<_> = (0..=hosts).map(|host| site.snapshot(host)).collect();
        fault(&mut site);
        for _ in 0..=site.rng.below(3) {
            let calm = if site.rng.chance(0.3) { 5 * SECOND } else { 2 * AWAY_ON_STOP };
            site.pass_up_to(calm);
            trouble(&mut site, &old_disks);
            site.settle();
        }
        repair(&mut site);
    }
    site
}

/// Starts so many `hosts`, and lets the cluster settle. One more host stays off, as a spare.
pub(crate) fn build(scenario: &Scenario, hosts: usize, seed: u64, with_story: bool) -> Site {
    let mut site = Site::new(&scenario.clone().with_short_days(), hosts + 1, seed, with_story);
    for host in 0..hosts {
        site.install_services(host);
        site.boot(host);
    }
    site.settle();
    site
}

/// Returns a host that runs an agent and a server.
fn draw_victim(site: &mut Site) -> Option<usize> {
    let healthy = site.reported_servers();
    site.pick(&healthy).map(|target| target.host)
}

fn fault(site: &mut Site) {
    let Some(host) = draw_victim(site) else { return };
    let has_unit = site.ledger[host].servers.iter().any(ServerFacts::is_unit);
    // Each of these happens while the agent runs, and may be followed by its loss.
    match site.rng.below(8) {
        0 => {
            site.take(Step::CrashServer, host);
            site.pass(LAG);
        }
        1 | 2 => {
            if let Some(snapshot) = site.fail_job(host).filter(|_| site.rng.chance(0.4)) {
                site.roll_back(host, snapshot, false);
            }
        }
        3 => {
            let with_job = site.rng.chance(0.5);
            site.remove_services(host, with_job);
            site.pass(LAG);
        }
        4 | 5 if has_unit => return reboot_without_unit(site, host),
        _ => return lose_agent(site, host),
    }
    if site.rng.chance(0.5) {
        lose_agent(site, host);
    }
}

fn reboot_without_unit(site: &mut Site, host: usize) {
    let is_disabled = site.rng.chance(0.2);
    if is_disabled {
        site.note("unit-disabled");
        site.take(Step::StopServer, host);
        site.pass(MOMENT);
    }
    site.shut_down(host);
    site.pass_up_to(AWAY_ON_STOP / 2);
    site.take_all(&[Step::PowerOn, Step::StartAgent], &[host], Duration::ZERO);
    if !is_disabled && site.rng.chance(0.2) {
        site.note("unit-late");
        site.pass_up_to(AWAY_ON_STOP.saturating_sub(5 * SECOND));
        site.take(Step::StartServer, host);
    } else if !is_disabled {
        site.note("unit-does-not-return");
    }
}

fn lose_agent(site: &mut Site, host: usize) {
    match site.rng.below(5) {
        _ if site.ledger.spare() == 0 => {}
        0 => site.take(SIGTERM, host),
        1 => site.shut_down(host),
        _ => site.take(Step::PowerOff, host),
    }
}

fn trouble(site: &mut Site, old_disks: &OldDisks) {
    let running = site.ledger.running();
    match site.rng.below(9) {
        0 | 1 => {
            site.note("restart-of-all");
            let end = site.draw_end();
            site.end_all(end);
            use_old_disk(site, &running, old_disks);
            for host in running {
                site.pass_up_to(SECOND);
                site.take(Step::StartAgent, host);
            }
        }
        2 | 3 => cut_power(site, old_disks),
        4 => {
            site.note("rolling-restart");
            site.restart_in_turn(&running, [Duration::ZERO, 5 * SECOND]);
        }
        5 => site.reuse_address(),
        _ if site.ledger.absent().is_empty() => {}
        _ => {
            site.note("expiry");
            site.wait_for_expiry();
        }
    }
}

/// Switches all hosts off. One of them may boot minutes after the others, or never.
fn cut_power(site: &mut Site, old_disks: &OldDisks) {
    let straggler = draw_victim(site).filter(|_| site.ledger.spare() > 0 && site.rng.chance(0.5));
    let prompt = site.ledger.select(|host| host.runs() && Some(host.number) != straggler);
    site.note("power-cut");
    site.cut_power();
    use_old_disk(site, &prompt, old_disks);
    for host in prompt {
        site.pass_up_to(2 * SECOND);
        site.boot(host);
    }
    let Some(straggler) = straggler else { return };
    if site.rng.chance(0.5) {
        site.note("slow-boot");
        site.pass_up_to(SLOWEST_BOOT.saturating_sub(START_LAG));
        site.boot(straggler);
    } else {
        site.note("lost-in-power-cut");
        site.pass(SLOWEST_BOOT + START_LAG);
    }
}

/// Sometimes lets one of `hosts` lose all that it has saved about the others in this episode.
fn use_old_disk(site: &mut Site, hosts: &[usize], old_disks: &OldDisks) {
    let Some(host) = site.pick(hosts).filter(|_| site.rng.chance(0.3)) else { return };
    let (Some(mut own), Some(Some(old))) = (site.snapshot(host), old_disks.get(host)) else {
        return;
    };
    own.disk.memory.clone_from(&old.disk.memory);
    own.disk.setup.clone_from(&old.disk.setup);
    site.note("old-disk");
    site.take(Step::Restore(own), host);
}

/// Brings each host back or retires it, and repairs all services.
fn repair(site: &mut Site) {
    for host in site.ledger.select(|host| host.absence.is_some()) {
        let can_shrink = site.ledger.select(HostFacts::is_member).len() > HOSTS_MIN;
        if site.ledger[host].power.state == Power::On {
            site.take(Step::StartAgent, host);
        } else if can_shrink && site.rng.chance(0.3) {
            site.retire(host);
        } else {
            site.boot(host);
        }
    }
    site.pass(LAG);
    site.note("repair");
    for host in site.ledger.running() {
        site.install_services(host);
        site.take(Step::StartServer, host);
        site.run_job(host, 0);
    }
    site.settle();
}

impl Site {
    /// Gives `host` a server and a job, as far as it has none.
    pub(crate) fn install_services(&mut self, host: usize) {
        if self.ledger[host].servers.iter().all(|server| server.life.state == Life::Removed) {
            self.add_server(host, 0, Monitoring::Port);
        }
        if !self.ledger[host].jobs.iter().any(|job| job.is(&job.declared.name)) {
            self.add_daily_job(host);
        }
        self.take(Step::Reload, host);
    }

    /// Removes the server of `host` as an operator does, and perhaps its job.
    pub(crate) fn remove_services(&mut self, host: usize, with_job: bool) {
        self.take(Step::RemoveServer, host);
        if with_job {
            self.take(Step::RemoveJobs, host);
        }
        self.take(Step::Reload, host);
    }

    /// Lets the operator forget `host`, which is off, as soon as the others have noticed that.
    pub(crate) fn retire(&mut self, host: usize) {
        self.settle();
        self.take(Step::Forget, host);
        self.settle();
    }

    /// Lets the spare host join, at the address of a host that is off and down.
    pub(crate) fn reuse_address(&mut self) {
        let now = self.world.now;
        let spares = self.ledger.select(|host| host.agent.state == Agent::Spare);
        let dead = self.ledger.select(|host| {
            host.power.state == Power::Off && host.absence.is_some_and(|it| now >= it.down_at + LAG)
        });
        let Some((&spare, &dead)) = spares.first().zip(dead.first()) else { return };
        self.note("address-reused");
        self.take(Step::TakeAddress(dead), spare);
        self.install_services(spare);
        self.boot(spare);
    }
}
