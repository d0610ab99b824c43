//! What a history can do to its hosts. Each step keeps the ledger up to date.

use std::net::SocketAddr;

use super::ledger::Absence;
use super::{Checked, Life, SECOND};
use crate::engine::Input;
use crate::ident::NodeId;
use crate::sim::facts::Phase;
use crate::sim::network::effect::Effect;
use crate::sim::network::rule::{Rule, Ways};
use crate::sim::place::{HostId, Hosts};
use crate::sim::scenario::SEEDS;
use crate::sim::world::script::AWAY_ON_STOP;
use crate::wire::Labels;

const PARTITION_RULE: usize = 0;
const LOSS_RULE: usize = 1;

impl Life {
    /// Gives an unused host a new identity, name and address, and an empty disk.
    pub(super) fn install(&mut self, labels: Labels) -> Checked<HostId> {
        let seeds = self.seeds();
        let sleeper = self.ledger.sleeper;
        let hosts = self.world.hosts.iter_mut();
        let unused =
            hosts.filter(|host| host.process.is_none() && Some(host.place.host) != sleeper);
        let Some(host) = unused.min_by_key(|host| host.place.address.moves) else {
            return Err(self.violation("progress", "members that leave do not end".to_owned()));
        };
        self.ledger.installed += 1;
        let slot = host.place.host;
        host.name = format!("n{}-{}", slot.index(), self.ledger.installed).parse().ok();
        host.place.move_on();
        host.cluster = None;
        host.seeds = Some(seeds);
        self.world.install(slot, &mut self.rng);
        if let Some(own) = self.world.scenario.labels.get_mut(slot.index()) {
            *own = labels;
        }
        Ok(slot)
    }

    /// Starts so many new members at once, and waits until they have joined.
    pub(super) fn add_members(&mut self, count: usize) -> Checked<Vec<HostId>> {
        let mut added = Vec::new();
        for _ in 0..count {
            let is_ephemeral = self.rng.chance(0.3);
            let ephemeral = Labels::default().ephemeral().ok().filter(|_| is_ephemeral);
            let host = self.install(ephemeral.unwrap_or_default())?;
            self.note(host, "joins");
            self.world.start(host);
            // The first member is the seed of the others.
            if self.ledger.live.is_empty() {
                self.ledger.live.insert(host);
            }
            added.push(host);
        }
        for host in &added {
            self.await_join(*host)?;
        }
        self.ledger.live.extend(&added);
        self.update_seeds();
        Ok(added)
    }

    pub(super) fn retire(&mut self, host: HostId) {
        self.note(host, "leaves");
        self.ledger.live.remove(&host);
        self.update_seeds();
        self.world.leave(host, None);
    }

    /// Stops a process with or without a graceful leave, and starts the next one.
    pub(super) fn restart(&mut self, host: HostId) -> Checked {
        self.note(host, "restarts");
        if self.rng.chance(0.7) {
            self.world.leave(host, Some(AWAY_ON_STOP));
            self.wait_for("progress", self.world.scenario.bounds.calm_for, |life| {
                life.world.process(host).map(|_| format!("n{} does not stop", host.index()))
            })?;
        } else {
            self.world.kill(host, Phase::Crashed, "crash");
        }
        self.pass_up_to(2 * SECOND)?;
        self.world.start(host);
        Ok(())
    }

    pub(super) fn kill(&mut self, host: HostId) {
        self.note(host, "dies");
        self.world.kill(host, Phase::Dead, "host-death");
        self.mark_absent(host, false);
    }

    pub(super) fn mark_absent(&mut self, host: HostId, is_missing: bool) {
        let (now, scenario) = (self.world.now, &self.world.scenario);
        // The age counts from the first verdict, and a minority has declared all others down.
        let first_verdict = self.ledger.minority.as_ref().map_or(now, |minority| minority.since);
        let counts_until = first_verdict + scenario.forget_after;
        let gone_by = now + scenario.forget_after + scenario.bounds.down_within;
        self.ledger.absent.insert(self.id(host), Absence { counts_until, gone_by, is_missing });
        self.ledger.live.remove(&host);
        self.update_seeds();
    }

    /// Makes an absent host a live member again, and starts it unless it runs.
    pub(super) fn bring_back(&mut self, host: HostId) {
        self.note(host, "returns");
        self.set_seeds(host, &self.seeds());
        self.world.start(host);
        self.ledger.absent.remove(&self.id(host));
        self.ledger.live.insert(host);
    }

    pub(super) fn switch_partition(&mut self, minority: &[HostId], begins: bool) {
        let ways = Ways::Between(vec![Hosts::of(minority.iter().map(|host| host.index()))]);
        self.world.switch_cut(PARTITION_RULE, &ways, begins);
    }

    /// Begins or ends a loss of 1 % on all links.
    pub(super) fn set_lossy(&mut self, is_lossy: bool) {
        self.is_lossy = is_lossy;
        let all = Hosts::all(self.world.hosts.len());
        let rule =
            Rule::new(LOSS_RULE, Ways::OneWay(all.clone(), all), Effect::Loss { share: 0.01 });
        self.world.switch_rule(LOSS_RULE, rule, is_lossy);
    }

    pub(super) fn heal(&mut self) {
        let Some(minority) = self.ledger.minority.take() else { return };
        self.switch_partition(&minority.hosts, false);
        // They must find the majority, so none of them may be the seed of another.
        let seeds = self.seeds();
        for host in minority.hosts {
            self.bring_back(host);
            self.set_seeds(host, &seeds);
        }
    }

    /// Returns the addresses behind the name of the seeds.
    fn seeds(&self) -> Vec<SocketAddr> {
        self.ledger.live.iter().take(SEEDS).filter_map(|host| self.addr(*host)).collect()
    }

    fn update_seeds(&mut self) {
        let seeds = self.seeds();
        for host in self.ledger.live.clone() {
            self.set_seeds(host, &seeds);
        }
    }

    pub(super) fn set_seeds(&mut self, id: HostId, seeds: &[SocketAddr]) {
        let Some(host) = self.world.hosts.get_mut(id.index()) else { return };
        let own = host.place.addr();
        let others: Vec<SocketAddr> = seeds.iter().copied().filter(|seed| *seed != own).collect();
        host.seeds = Some(others.clone());
        self.world.tell(id, Input::Seeds { addrs: &others, has_unresolved: false });
    }

    /// Draws up to `count` live members, in a random order.
    pub(super) fn draw_live(&mut self, count: usize) -> Vec<HostId> {
        let mut hosts: Vec<HostId> = self.ledger.live.iter().copied().collect();
        hosts.sort_by_cached_key(|_| self.rng.bits());
        hosts.truncate(count);
        hosts
    }

    pub(super) fn id(&self, host: HostId) -> NodeId {
        self.world.hosts.get(host.index()).map_or(NodeId::from_bits(0), |host| host.id)
    }

    pub(super) fn addr(&self, host: HostId) -> Option<SocketAddr> {
        Some(self.world.hosts.get(host.index())?.place.addr())
    }

    pub(super) fn note(&mut self, host: HostId, what: &str) {
        self.world.note_fault(|| format!("  n{} {what}", host.index()));
    }
}
