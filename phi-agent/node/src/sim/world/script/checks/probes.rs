//! The promises that answer one step, such as a join. A script waits for each of them.

use std::time::Duration;

use super::{Agents, Checked, count};
use crate::engine::Engine;
use crate::proto::{Liveness, Node, TOMBSTONES_KEPT};
use crate::services::ServiceState;
use crate::sim::place::HostId;
use crate::sim::world::script::ledger::Ledger;
use crate::sim::world::script::{MOMENT, SECOND, Site};

/// How long idle traffic is measured, in intervals.
const IDLE: u32 = 30;
/// Counters in datagrams grow with the uptime, and only larger clusters probe other links.
const TRAFFIC_PERCENT_MAX: u64 = 125;

/// What must not get worse with age.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Vitals {
    /// The idle traffic for each pair of neighbours, which does not depend on the cluster's size.
    bytes_per_link: u64,
    /// The time until all members know that a host has died.
    detection: Duration,
}

impl Site {
    /// Lets time pass until `check` finds nothing wrong, for at most `limit`.
    fn expect(
        &mut self,
        checker: &'static str,
        limit: Duration,
        check: impl Fn(&Ledger, &Agents<'_>) -> Checked,
    ) {
        let deadline = self.world.now + limit;
        while let Err(text) = check(&self.ledger, &Agents::of(&mut self.world)) {
            if self.world.now >= deadline {
                return self.report(checker, text);
            }
            self.pass(MOMENT);
        }
    }

    pub(crate) fn expect_exit(&mut self, hosts: &[usize]) {
        self.expect("progress", self.ledger.bounds.calm_for, |_, agents| {
            let running = hosts.iter().find(|host| agents.node(**host).is_some());
            running.map_or(Ok(()), |host| Err(format!("n{host} does not stop")))
        });
    }

    pub(crate) fn expect_join(&mut self, hosts: &[usize]) {
        for host in hosts {
            self.expect("join", self.ledger.bounds.calm_for, |_, agents| {
                agents
                    .has_joined(*host)
                    .then_some(())
                    .ok_or_else(|| format!("n{host} has not joined"))
            });
        }
    }

    /// A new member must count as the ledger does, and list each member that all `elders` list.
    pub(crate) fn expect_full_table(&mut self, new: usize, elders: &[usize]) {
        self.expect("newcomer", self.ledger.bounds.down_within, |ledger, agents| {
            let lists = |host: usize, id| agents.node(host).and_then(|it| it.member(id)).is_some();
            let first = elders.first().and_then(|elder| agents.node(*elder));
            // A lost page of members that have left is not sent again, because they do not count.
            let known = first.into_iter().flat_map(Node::members);
            let mut due =
                known.filter(|it| !ledger.is_lossy || it.state.liveness != Liveness::Left);
            let lacking = due.find(|member| {
                member.id != ledger[new].id
                    && !lists(new, member.id)
                    && elders.iter().all(|elder| lists(*elder, member.id))
            });
            match lacking {
                Some(member) => Err(format!("n{new} does not list {}", member.name)),
                None => count::of_one(new, ledger, agents),
            }
        });
    }

    /// These hosts must count only each other, and none may be refused.
    pub(crate) fn expect_own_cluster(&mut self, hosts: &[usize]) {
        self.expect("move", self.ledger.bounds.agree_within, |_, agents| {
            let is_well = |node: &Node| {
                let majority = node.majority();
                [majority.present, majority.known] == [hosts.len(); 2]
                    && node.refusals().next().is_none()
            };
            match hosts.iter().find(|host| !agents.node(**host).is_some_and(is_well)) {
                Some(host) => Err(format!("n{host} is not at home in its new cluster")),
                None => Ok(()),
            }
        });
    }

    /// All work is done, so each member must see all hosts and services as up.
    pub(crate) fn expect_all_up(&mut self) {
        let unsettled = self.ledger.servers().map(|server| server.own.unsettled_until).max();
        let limit =
            unsettled.unwrap_or_default() - self.world.now + self.ledger.bounds.agree_within;
        self.expect("agreement", limit, |ledger, agents| {
            count::of_all(ledger, agents)?;
            let has_old_view =
                |host: &usize| agents.engine(*host).is_none_or(|it| !sees_all_up(it, ledger));
            match ledger.running().into_iter().find(has_old_view) {
                Some(reader) => Err(format!("n{reader} does not see all hosts and services as up")),
                None => Ok(()),
            }
        });
    }

    /// Measures the idle traffic, and then the detection of the death that `kill` brings about.
    pub(crate) fn measure_vitals(&mut self, kill: impl FnOnce(&mut Self)) -> Vitals {
        let sent = |site: &Self| site.world.hosts.iter().map(|host| host.sent_bytes).sum::<u64>();
        let before = sent(self);
        self.pass(self.world.scenario.interval * IDLE);
        let any = self.ledger.present().first().and_then(|it| self.world.process(HostId::new(*it)));
        let links = any.map_or(0, |process| process.node().links().len()).max(1);
        let bytes_per_link = (sent(self) - before) / links as u64;
        let died_at = self.world.now;
        kill(self);
        self.expect("completeness", self.ledger.bounds.down_within, count::of_all);
        Vitals { bytes_per_link, detection: self.world.now - died_at }
    }

    /// All that were gone have expired, so only a bounded number of tombstones may remain of them.
    pub(crate) fn expect_only_tombstones(&mut self) {
        let present = self.ledger.present();
        let others = present.len().saturating_sub(1);
        for number in present {
            let Some(host) = self.world.hosts.get(number) else { continue };
            let listed = host.process.as_ref().map_or(0, |it| it.node().members().count());
            let (saved, tombstones) =
                (host.disk.memory.members.len(), host.disk.memory.forgotten.len());
            if listed != others || saved != others || tombstones > TOMBSTONES_KEPT {
                let text = format!(
                    "n{number} lists {listed} of {others} members, and saves {saved} with \
                     {tombstones} tombstones"
                );
                self.report("old-age", text);
            }
        }
    }

    pub(crate) fn expect_same_vitals(&mut self, young: Vitals, old: Vitals) {
        // A death comes at any moment between two heartbeats.
        let detection_max = young.detection + self.world.scenario.interval.max(SECOND);
        if 100 * old.bytes_per_link > TRAFFIC_PERCENT_MAX * young.bytes_per_link
            || old.detection > detection_max
        {
            self.report("old-age", format!("{young:?} have become {old:?}"));
        }
    }
}

/// Returns whether an agent counts all members as present, and lists all their servers as up.
fn sees_all_up(engine: &Engine, ledger: &Ledger) -> bool {
    let majority = engine.node().majority();
    let listing = engine.services().board.listing();
    let up = listing.iter().filter(|it| it.state == ServiceState::Up && !it.maintenance);
    let current = up.filter(|service| {
        let mut hosts = ledger.hosts.iter().filter(|host| host.id == service.id);
        hosts.any(|host| host.is_member() && host.name.as_ref() == Some(&service.member))
    });
    [majority.present, majority.known] == [ledger.members(); 2]
        && current.count() == ledger.targets(|server| server.host.is_member()).len()
}
