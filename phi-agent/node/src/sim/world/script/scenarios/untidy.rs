//! `untidy-fleets`: a fleet with small, lasting defects, on which people work as usual.

use std::time::Duration;

use crate::proto::Leave;
use crate::sim::rng::SimRng;
use crate::sim::scenario::{SEEDS, Scenario};
use crate::sim::workload::Monitoring;
use crate::sim::world::script::checks::Agents;
use crate::sim::world::script::ledger::{Agent, Power};
use crate::sim::world::script::{LAG, SECOND, SIGTERM, Setting, Site, Step};

const HOSTS_MIN: usize = 5;
/// The machines that can become strangers or new members.
const SPARE_HOSTS: usize = 4;
/// The time that a reboot is announced for, and the longest that it takes.
const REBOOT: [Duration; 2] = [Duration::from_mins(2), Duration::from_mins(1)];

pub(super) fn run(scenario: &Scenario, seed: u64, with_story: bool) -> Site {
    let hosts = SimRng::new(seed, 6).up_to(HOSTS_MIN, scenario.nodes.max(HOSTS_MIN));
    let mut site =
        Site::new(&scenario.clone().with_short_days(), hosts + SPARE_HOSTS, seed, with_story);
    // Two hosts reach all others, and stay. One of them is a seed.
    let seed_hub = site.rng.below(SEEDS);
    let mut others = site.shuffled((0..hosts).filter(|host| *host != seed_hub).collect());
    let hubs = [seed_hub, others.pop().unwrap_or(seed_hub)];
    // Defects hit the first of the others, so that they often hit servers.
    let servers = site.rng.up_to(2, 4);
    for &host in others.iter().chain(&hubs).take(servers) {
        let monitoring = if site.rng.chance(0.3) { Monitoring::NoPort } else { Monitoring::Port };
        site.add_server(host, 0, monitoring);
    }
    let is_blocked_first = site.rng.chance(0.5);
    if is_blocked_first {
        block_ports(&mut site, &others);
    }
    for host in 0..hosts {
        site.add_daily_job(host);
        site.boot(host);
    }
    site.settle();
    if !is_blocked_first {
        block_ports(&mut site, &others);
        site.settle();
    }
    let_hosts_expire(&mut site, &others);
    stop_agents(&mut site, &others);
    let end = site.world.elapsed() + scenario.duration;
    while site.goes_on(end) {
        work(&mut site, hubs);
        site.settle();
    }
    if site.rng.chance(0.5) {
        lose_server_in_reboot(&mut site);
    }
    // All that must not have blocked the failover.
    let servers = site.reported_servers();
    site.take_on(Step::CrashServer, &servers, SECOND);
    site.pass(LAG + SECOND);
    site
}

/// Resets a host, which is back before it counts as failed. Its server may have been killed
/// before, and does not start again.
fn lose_server_in_reboot(site: &mut Site) {
    let hosts = site.reported_servers().iter().map(|server| server.host).collect();
    let mut hosts = site.shuffled(hosts);
    // A server without a port leaves the least evidence.
    hosts.sort_by_key(|host| site.ledger[*host].servers.iter().any(|server| server.has_port));
    // Another server must be left to crash.
    let [host, _, ..] = hosts[..] else { return };
    site.note("reboot-without-server");
    if site.rng.chance(0.5) {
        site.take(Step::KillServer, host);
        site.pass_up_to(LAG);
    }
    site.take(Step::PowerOff, host);
    site.pass_up_to(2 * SECOND);
    site.take(Step::PowerOn, host);
    site.take(Step::StartAgent, host);
    site.settle();
}

/// Blocks phi's port between one or two of `hosts` and some of the others.
fn block_ports(site: &mut Site, hosts: &[usize]) {
    let count = site.rng.below(3);
    for (place, &proxy) in hosts.iter().enumerate().rev().take(count) {
        for &server in hosts.iter().take(place) {
            if site.rng.chance(0.6) {
                site.take(Step::BlockPort(server), proxy);
            }
        }
    }
}

/// Returns up to two of `hosts`, without which a majority can still restart one by one.
fn draw_spared(site: &mut Site, hosts: &[usize]) -> Vec<usize> {
    let count = site.rng.below(3).min(site.ledger.spare().saturating_sub(1));
    hosts.iter().copied().filter(|host| site.ledger[*host].runs()).take(count).collect()
}

/// Terminates hosts, or only their agents. A stranger may get the address before or after the
/// expiry.
fn let_hosts_expire(site: &mut Site, hosts: &[usize]) {
    let mut late_strangers = Vec::new();
    for host in draw_spared(site, hosts) {
        site.note("expiry");
        let end = if site.rng.chance(0.3) { site.draw_end() } else { Step::PowerOff };
        site.take(end, host);
        site.settle();
        match site.rng.below(3) {
            _ if site.ledger[host].power.state == Power::On => {}
            0 => add_stranger(site, host),
            1 => late_strangers.push(host),
            _ => {}
        }
    }
    site.wait_for_expiry();
    for host in late_strangers {
        add_stranger(site, host);
    }
}

/// Gives the address of `dead` to a machine without an agent, which may have the same port open.
fn add_stranger(site: &mut Site, dead: usize) {
    let Some(stranger) = spare_host(site) else { return };
    site.note("stranger");
    if site.rng.chance(0.7) {
        site.add_server(stranger, 0, Monitoring::Port);
    }
    site.take_all(&[Step::TakeAddress(dead), Step::PowerOn], &[stranger], Duration::ZERO);
}

fn spare_host(site: &Site) -> Option<usize> {
    site.ledger.select(|it| it.agent.state == Agent::Spare && it.power.state == Power::Off).pop()
}

/// Stops agents on machines that run on, with or without their servers.
fn stop_agents(site: &mut Site, hosts: &[usize]) {
    let with_servers = site.rng.chance(0.5);
    for host in draw_spared(site, hosts) {
        site.note("agent-stopped");
        let steps = if with_servers { &[SIGTERM, Step::StopServer][..] } else { &[SIGTERM] };
        site.take_all(steps, &[host], 5 * SECOND);
    }
    site.settle();
}

fn work(site: &mut Site, hubs: [usize; 2]) {
    let running = site.shuffled(site.ledger.running());
    let Some(&host) = running.first() else { return };
    match site.rng.below(6) {
        0 => {
            site.note("rolling-restart");
            site.restart_in_turn(&running, [3 * SECOND, 10 * SECOND]);
        }
        1 => {
            site.note("restart-of-all");
            site.restart_all(&running, &[]);
        }
        2 => {
            site.note("announced-reboot");
            site.take(Step::StopAgent(Leave::Maintenance(REBOOT[0])), host);
            site.take(Step::PowerOff, host);
            site.pass_up_to(REBOOT[1]);
            site.boot(host);
        }
        3 if site.ledger.spare() > 1 && !hubs.contains(&host) => leave(site, host),
        4 => {
            let runs_job = site.rng.chance(0.5);
            if let Some(snapshot) = site.fail_job(host) {
                site.roll_back(host, snapshot, runs_job);
            }
        }
        _ => add_host(site),
    }
}

/// Runs `phi leave`. Whether a refusal has a true reason is for the checker to say.
fn leave(site: &mut Site, host: usize) {
    if Agents::of(&mut site.world).node(host).is_some_and(|node| node.linked_pairs().is_empty()) {
        site.note("leave");
        site.take_all(&[Step::StopAgent(Leave::Permanent), Step::PowerOff], &[host], 5 * SECOND);
    }
}

/// Installs the package, which starts the agent before it has its settings.
fn add_host(site: &mut Site) {
    let Some(host) = spare_host(site) else { return };
    site.note("new-host");
    let seeds = site.ledger[host].seeds.clone();
    site.take(Step::Set(Setting::Seeds(Vec::new())), host);
    site.boot(host);
    site.pass_up_to(LAG);
    site.take(SIGTERM, host);
    site.expect_exit(&[host]);
    site.take(Step::Set(Setting::Seeds(seeds)), host);
    site.add_daily_job(host);
    site.take(Step::StartAgent, host);
}
