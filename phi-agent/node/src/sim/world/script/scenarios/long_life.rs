//! `long-life`: a cluster with years of history must behave like a new one.
//!
//! Fewer than half of the known members are absent in each episode, apart from a power cut. A dead
//! or cut-off host stays so while later episodes go on.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::ident::NodeId;
use crate::proto::Leave;
use crate::sim::scenario::{SEEDS, Scenario};
use crate::sim::world::script::ledger::HostFacts;
use crate::sim::world::script::step::Snapshot;
use crate::sim::world::script::{SECOND, Setting, Site, Step};
use crate::wire::Labels;

const MEMBERS_MIN: usize = 3;
/// The hosts for workers and for the dead. Each new member gets one with a new disk and address.
const SPARE_HOSTS: usize = 48;
/// Members go on reporting a light loss for so long after it, which is no idle traffic.
const LINK_REPORTS_END: Duration = Duration::from_mins(3);
/// The most workers in one history. With the other departures, they stay within the tombstones
/// that are saved: a host that has missed more needs its operator.
const WORKERS_MAX: usize = 700;
/// The workers that run at a time.
const BATCH: usize = 10;
/// After a power cut, all hosts start within this time.
const BOOTING: Duration = Duration::from_secs(20);

/// The name of an episode, its weight, whether it is possible now, and its steps.
type Episode = (&'static str, usize, bool, fn(&mut History));

#[derive(Debug)]
struct History {
    site: Site,
    members_max: usize,
    /// A dead host that is going to return.
    sleeper: Option<usize>,
    backup: Option<(NodeId, Box<Snapshot>)>,
    /// The members so far, including those that are gone, …
    installed: usize,
    /// … and the short-lived workers among them.
    workers: usize,
}

pub(super) fn run(scenario: &Scenario, seed: u64, with_story: bool) -> Site {
    let members_max = scenario.nodes.max(MEMBERS_MIN + 2);
    let site = Site::new(scenario, 2 * members_max + SPARE_HOSTS, seed, with_story);
    let mut life =
        History { site, members_max, sleeper: None, backup: None, installed: 0, workers: 0 };
    let members = life.site.rng.up_to(MEMBERS_MIN + 1, members_max);
    life.add_members(members);
    life.calm_period();
    let young = life.site.measure_vitals(kill_one);
    let (has_partitions, is_lossy) = (life.site.rng.chance(0.5), life.site.rng.below(3) == 0);
    if is_lossy {
        life.site.take(Step::Lose(0.01), 0);
    }
    while life.site.goes_on(scenario.duration) {
        life.calm_period();
        life.episode(has_partitions);
    }
    life.heal();
    life.calm_period();
    let mut site = life.site;
    if is_lossy {
        site.take(Step::Lose(0.0), 0);
        site.pass(LINK_REPORTS_END);
    }
    let departures_expire = site.world.now + scenario.forget_after;
    site.wait_for_expiry();
    site.pass(departures_expire - site.world.now + scenario.bounds.calm_for);
    site.expect_only_tombstones();
    let old = site.measure_vitals(kill_one);
    site.expect_same_vitals(young, old);
    site
}

fn kill_one(site: &mut Site) {
    if let Some(host) = site.pick(&site.ledger.present()) {
        site.take(Step::PowerOff, host);
        update_seeds(site);
    }
}

/// Lets the name of the seeds stand for the first members that are present.
fn update_seeds(site: &mut Site) {
    for host in site.ledger.present() {
        set_seeds(site, host);
    }
}

fn set_seeds(site: &mut Site, host: usize) {
    let seeds = site.ledger.present().into_iter().take(SEEDS).filter(|seed| *seed != host);
    site.take(Step::Set(Setting::Seeds(seeds.collect())), host);
}

impl History {
    /// Draws one of the episodes that are possible now, and lets it happen.
    fn episode(&mut self, has_partitions: bool) {
        let (can_restart, can_lose) = (self.site.ledger.spare() > 0, self.losable() > 0);
        let is_whole = self.minority().is_empty();
        let all: [Episode; _] = [
            ("rolling-restart", 8, can_restart, Self::rolling_restart),
            ("deploy", 6, true, Self::deploy),
            ("death", 8, can_lose, Self::death),
            ("late-return", 3, self.sleeper.is_some(), Self::late_return),
            ("growth", 5, self.live() < self.members_max, Self::growth),
            ("shrinking", 4, can_lose, Self::shrinking),
            ("burst", 2, self.workers < WORKERS_MAX, Self::burst),
            ("power-cut", 3, true, Self::power_cut),
            ("move", 2, can_lose, Self::move_host),
            ("old-disk", 4, can_restart, Self::old_disk),
            ("partition", 5, has_partitions && is_whole && can_lose, Self::partition),
            ("healing", 6, !is_whole, Self::heal),
        ];
        let lots = all.iter().flat_map(|&(name, weight, is_possible, happen)| {
            std::iter::repeat_n((name, happen), weight * usize::from(is_possible))
        });
        if let Some((name, happen)) = self.site.pick(&lots.collect::<Vec<_>>()) {
            self.site.note(name);
            happen(self);
        }
    }

    /// Leaves the cluster alone until the checkers have looked at its count, and tries a join.
    fn calm_period(&mut self) {
        self.site.pass(self.site.ledger.bounds.agree_within + SECOND);
        self.try_join();
    }

    fn try_join(&mut self) {
        let elders = self.site.ledger.present();
        for new in self.add_members(1) {
            self.site.expect_full_table(new, &elders);
            self.retire(new);
        }
        // The next episode may be a power cut, so the departure must reach the disks.
        self.site.pass(self.site.ledger.bounds.calm_for);
    }

    fn rolling_restart(&mut self) {
        for host in self.draw_live(usize::MAX) {
            self.restart(host);
            self.site.expect_join(&[host]);
            self.site.pass_up_to(2 * SECOND);
        }
        // A minority must not gain by a restart either. One that stays up keeps its old table.
        for host in self.minority() {
            if self.site.rng.chance(0.3) {
                self.restart(host);
            }
        }
    }

    /// Replaces some or all members with new ones, in batches.
    fn deploy(&mut self) {
        let count = 1 + self.site.rng.below(2 * self.live());
        for batch in self.draw_live(count).chunks(1 + self.site.rng.below(3)) {
            self.add_members(batch.len());
            self.site.pass_up_to(4 * SECOND);
            for host in batch {
                self.retire(*host);
            }
            self.site.pass_up_to(SECOND);
        }
    }

    fn death(&mut self) {
        let count = 1 + self.site.rng.below(self.losable().min(2));
        for host in self.draw_live(count) {
            self.kill(host);
            self.sleeper.get_or_insert(host);
            self.site.pass_up_to(5 * SECOND);
        }
    }

    fn late_return(&mut self) {
        if let Some(host) = self.sleeper.take() {
            set_seeds(&mut self.site, host);
            self.site.boot(host);
            self.site.expect_join(&[host]);
        }
    }

    fn growth(&mut self) {
        let count = 1 + self.site.rng.below(self.members_max - self.live());
        self.add_members(count);
    }

    fn shrinking(&mut self) {
        let fewest = MEMBERS_MIN.max(self.site.ledger.absent().len() + 1);
        let count = 1 + self.site.rng.below(self.live() - fewest);
        for host in self.draw_live(count) {
            self.retire(host);
            self.site.pass_up_to(2 * SECOND);
        }
    }

    /// Lets up to hundreds of labelled workers come and go, well within `forget-after`.
    fn burst(&mut self) {
        let rng = &mut self.site.rng;
        let batches = rng.up_to(4, 40).min((WORKERS_MAX - self.workers) / BATCH);
        self.workers += batches * BATCH;
        let label = "job".parse().ok().map(|key| (key, "x".repeat(rng.up_to(1, 240))));
        let labels = Labels::new(BTreeMap::from_iter(label)).unwrap_or_default();
        for _ in 0..batches {
            // No worker is the seed of another one.
            let workers: Vec<_> = (0..BATCH).filter_map(|_| self.install(labels.clone())).collect();
            self.site.boot_all(&workers);
            self.site.pass(SECOND / 2);
            self.site.expect_join(&workers);
            self.site.take_on(Step::StopAgent(Leave::Permanent), &workers, Duration::ZERO);
        }
        // After a calm period, many of them would have expired.
        self.site.pass(5 * SECOND);
        self.try_join();
    }

    fn power_cut(&mut self) {
        let mut hosts = self.draw_live(usize::MAX);
        hosts.extend(self.minority());
        let lost = (self.losable() > 0 && self.site.rng.chance(0.5)).then(|| hosts.remove(0));
        if let Some(lost) = lost {
            self.kill(lost);
            self.sleeper.get_or_insert(lost);
        }
        self.site.cut_power();
        let off = self.site.rng.between(SECOND, 2 * self.site.ledger.forget_after);
        self.site.pass(off);
        // In half of the power cuts, the hosts are alike and start within the same second.
        let booting = if self.site.rng.chance(0.5) { BOOTING } else { SECOND };
        let gap_max = booting / u32::try_from(hosts.len()).unwrap_or(u32::MAX);
        for host in hosts {
            self.site.boot(host);
            self.site.pass_up_to(gap_max);
        }
    }

    /// Makes a host the first member of another cluster. It may move back when that one ends.
    fn move_host(&mut self) {
        let Some(founder) = self.draw_live(1).pop() else { return };
        self.kill(founder);
        let mut hosts = vec![founder];
        hosts.extend((0..2).filter_map(|_| self.install(Labels::default())));
        for &host in &hosts {
            let seeds = Vec::from_iter((host != founder).then_some(founder));
            self.site.take(Step::Set(Setting::Cluster("other".parse().ok())), host);
            self.site.take(Step::Set(Setting::Seeds(seeds)), host);
            self.site.boot(host);
        }
        self.site.expect_own_cluster(&hosts);
        self.site.take_on(Step::PowerOff, &hosts, Duration::ZERO);
        if self.site.rng.chance(0.5) {
            self.site.take(Step::Set(Setting::Cluster(None)), founder);
            set_seeds(&mut self.site, founder);
            self.site.boot(founder);
        }
    }

    /// Restores the last backup, if its host is still a member, and makes the next one.
    fn old_disk(&mut self) {
        let next = self.draw_live(1).pop();
        let next =
            next.and_then(|host| Some((self.site.ledger[host].id, self.site.snapshot(host)?)));
        let Some((id, snapshot)) = std::mem::replace(&mut self.backup, next) else { return };
        let Some(host) = self.site.ledger.select(|it| it.id == id && it.is_present()).pop() else {
            return;
        };
        self.site.take_all(&[Step::PowerOff, Step::Restore(snapshot)], &[host], Duration::ZERO);
        self.site.pass_up_to(10 * SECOND);
        self.site.boot(host);
        self.site.expect_join(&[host]);
    }

    fn partition(&mut self) {
        let count = 1 + self.site.rng.below(self.losable());
        let hosts = self.draw_live(count);
        self.site.take_on(self.site.cut_off(&hosts), &hosts, Duration::ZERO);
        update_seeds(&mut self.site);
        self.site.pass_up_to(10 * SECOND);
    }

    fn heal(&mut self) {
        // They must find the majority, so none of them may be the seed of another.
        let minority = self.minority();
        for host in &minority {
            set_seeds(&mut self.site, *host);
        }
        self.site.take_on(Step::Heal, &minority, Duration::ZERO);
    }

    /// Gives an unused host a new identity, name and address, and an empty disk.
    fn install(&mut self, labels: Labels) -> Option<usize> {
        let (now, site) = (self.site.world.now, &mut self.site);
        let is_unused = |host: &&HostFacts| {
            let is_gone = !host.is_member() || host.has_expired(now);
            is_gone && !site.has_process(host.number) && Some(host.number) != self.sleeper
        };
        let unused = site.ledger.hosts.iter().filter(is_unused);
        // A host has only so many addresses.
        let Some(host) = unused.min_by_key(|host| host.installs).map(|host| host.number) else {
            site.report("progress", "members that leave do not end".to_owned());
            return None;
        };
        self.installed += 1;
        let name = Setting::Name(format!("n{host}-{}", self.installed).parse().ok()?);
        for step in [Step::Install, Step::NewAddress, Step::Set(name)] {
            site.take(step, host);
        }
        site.take(Step::Set(Setting::Labels(labels)), host);
        set_seeds(site, host);
        Some(host)
    }

    /// Starts so many new members at once, and waits until they have joined.
    fn add_members(&mut self, count: usize) -> Vec<usize> {
        let mut added = Vec::new();
        for _ in 0..count {
            let ephemeral =
                Labels::default().ephemeral().ok().filter(|_| self.site.rng.chance(0.3));
            added.extend(self.install(ephemeral.unwrap_or_default()));
            // The first member is the seed of the others.
            if let ([first], 0) = (added.as_slice(), self.live()) {
                self.site.boot(*first);
            }
        }
        let waiting = self.site.ledger.select(|host| added.contains(&host.number) && !host.runs());
        self.site.boot_all(&waiting);
        self.site.expect_join(&added);
        update_seeds(&mut self.site);
        added
    }

    fn retire(&mut self, host: usize) {
        self.site.take(Step::StopAgent(Leave::Permanent), host);
        update_seeds(&mut self.site);
    }

    fn restart(&mut self, host: usize) {
        let end = self.site.draw_end();
        self.site.take(end, host);
        self.site.expect_exit(&[host]);
        self.site.pass_up_to(2 * SECOND);
        self.site.take(Step::StartAgent, host);
    }

    fn kill(&mut self, host: usize) {
        self.site.take(Step::PowerOff, host);
        update_seeds(&mut self.site);
    }

    fn live(&self) -> usize {
        self.site.ledger.present().len()
    }

    /// Returns how many members can die or be cut off.
    fn losable(&self) -> usize {
        self.site.ledger.spare().min(self.live().saturating_sub(MEMBERS_MIN))
    }

    fn minority(&self) -> Vec<usize> {
        self.site.ledger.select(HostFacts::is_cut_off)
    }

    /// Draws up to `count` members that are present, in a random order.
    fn draw_live(&mut self, count: usize) -> Vec<usize> {
        let mut hosts = self.site.shuffled(self.site.ledger.present());
        hosts.truncate(count);
        hosts
    }
}
