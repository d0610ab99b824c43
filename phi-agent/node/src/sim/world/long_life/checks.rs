//! The promises of a long life.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{Checked, Life, SECOND};
use crate::ident::NodeId;
use crate::proto::{Liveness, Node, TOMBSTONES_KEPT};
use crate::sim::history::Violation;
use crate::sim::place::HostId;
use crate::sim::process::Process;

/// The time between two looks at a condition.
const STEP: Duration = Duration::from_millis(100);
/// How long idle traffic is measured, in intervals.
const IDLE: u32 = 30;
/// Counters in datagrams grow with the uptime, and only larger clusters probe other links.
const TRAFFIC_PERCENT_MAX: u64 = 125;

/// What must not get worse with age.
#[derive(Clone, Copy, Debug)]
pub(super) struct Vitals {
    /// The idle traffic for each pair of neighbours, which does not depend on the cluster's size.
    bytes_per_link: u64,
    /// The time until all members know that a host has died.
    detection: Duration,
}

impl Life {
    /// Leaves the cluster alone. Then all must count as the ledger does, and so must a new member.
    pub(super) fn calm_period(&mut self) -> Checked {
        self.pass(self.world.scenario.bounds.agree_within)?;
        let now = self.world.now;
        self.ledger.absent.retain(|_, absence| now < absence.gone_by);
        if let Some(text) = self.ledger.live.iter().find_map(|host| self.miscount(*host)) {
            return Err(self.violation("count", text));
        }
        self.check_joiner()
    }

    /// Says what the member on `host` has wrong about who belongs to the cluster.
    fn miscount(&self, host: HostId) -> Option<String> {
        let observer = host.index();
        let Some(node) = self.node(host) else { return Some(format!("n{observer} has ended")) };
        let state = |id| node.member(id).map(|member| member.state.liveness);
        let others = self.ledger.live.iter().filter(|other| **other != host);
        let live: BTreeSet<NodeId> = others.map(|other| self.id(*other)).collect();
        let is_missed = |id: &&NodeId| !state(**id).is_some_and(Liveness::is_present);
        if let Some(id) = live.iter().find(is_missed) {
            return Some(format!("n{observer} misses {}, which runs", self.name(*id)));
        }
        for (id, absence) in &self.ledger.absent {
            let is_right =
                state(*id).map_or(self.world.now >= absence.counts_until, Liveness::is_absent);
            if !is_right {
                return Some(format!("n{observer} does not count {} as absent", self.name(*id)));
            }
        }
        let listed = node.members().filter(|member| member.state.liveness != Liveness::Left);
        let mut counted =
            listed.map(|member| member.id).chain(node.not_met().map(|member| member.id));
        if let Some(id) =
            counted.find(|id| !live.contains(id) && !self.ledger.absent.contains_key(id))
        {
            return Some(format!("n{observer} still counts {}", self.name(id)));
        }
        let majority = node.majority();
        (!majority.is_held()).then(|| format!("n{observer} counts {majority:?}"))
    }

    /// A new member must join, and list each member that all others list. Then it leaves.
    pub(super) fn check_joiner(&mut self) -> Checked {
        let elders = self.ledger.live.clone();
        let Some(joiner) = self.add_members(1)?.pop() else { return Ok(()) };
        // A lost page of members that have left is not sent again, because they do not count.
        let is_lossy = self.is_lossy || self.world.scenario.loss > 0.0;
        self.wait_for("newcomer", self.world.scenario.bounds.down_within, |life| {
            let lists =
                |host: &HostId, id| life.node(*host).and_then(|node| node.member(id)).is_some();
            let known = life.node(*elders.first()?)?.members();
            let mut due =
                known.filter(|member| !is_lossy || member.state.liveness != Liveness::Left);
            let lacking = due.find(|member| {
                member.id != life.id(joiner)
                    && !lists(&joiner, member.id)
                    && elders.iter().all(|elder| lists(elder, member.id))
            });
            let lacking =
                lacking.map(|member| format!("n{} does not list {}", joiner.index(), member.name));
            lacking.or_else(|| life.miscount(joiner))
        })?;
        self.retire(joiner);
        // The next episode may be a power cut, so the departure must reach the disks.
        self.pass(self.world.scenario.bounds.calm_for)
    }

    pub(super) fn await_join(&mut self, host: HostId) -> Checked {
        self.wait_for("join", self.world.scenario.bounds.calm_for, |life| {
            let has_joined = match life.world.embedded.program(host) {
                Some(program) => program.mailbox.problem().is_none(),
                None => life.node(host).is_some_and(Node::has_agreed),
            };
            (!has_joined).then(|| format!("n{} has not joined", host.index()))
        })
    }

    /// No member joins or leaves on the side of a minority, so it must never hold a majority.
    pub(super) fn check_minority(&self) -> Checked {
        let Some(minority) = &self.ledger.minority else { return Ok(()) };
        let verdicts_in = minority.since + self.world.scenario.bounds.agree_within;
        let holds =
            |host: &&HostId| self.node(**host).is_some_and(|node| node.majority().is_held());
        match minority.hosts.iter().find(holds).filter(|_| self.world.now >= verdicts_in) {
            Some(host) => {
                let text = format!("n{} holds a majority on the smaller side", host.index());
                Err(self.violation("split-brain", text))
            }
            None => Ok(()),
        }
    }

    /// These hosts must count only each other, and none may be refused.
    pub(super) fn check_other_cluster(&mut self, hosts: &[HostId]) -> Checked {
        self.wait_for("move", self.world.scenario.bounds.agree_within, |life| {
            let is_well = |node: &Node| {
                let majority = node.majority();
                [majority.present, majority.known] == [hosts.len(); 2]
                    && node.refusals().next().is_none()
            };
            let unwell = hosts.iter().find(|host| !life.node(**host).is_some_and(is_well))?;
            Some(format!("n{} is not at home in its new cluster", unwell.index()))
        })
    }

    /// Measures the idle traffic, and then lets a host die.
    pub(super) fn measure_vitals(&mut self) -> Checked<Vitals> {
        let sent = |life: &Self| life.world.hosts.iter().map(|host| host.sent_bytes).sum::<u64>();
        let before = sent(self);
        self.pass(self.world.scenario.interval * IDLE)?;
        let any = self.ledger.live.iter().find_map(|host| self.node(*host));
        let links = any.map_or(0, |node| node.links().len()).max(1);
        let bytes_per_link = (sent(self) - before) / links as u64;
        let died_at = self.world.elapsed();
        for dead in self.draw_live(1) {
            self.kill(dead);
            self.wait_for("completeness", self.world.scenario.bounds.down_within, |life| {
                life.ledger.live.iter().find_map(|host| life.miscount(*host))
            })?;
        }
        Ok(Vitals { bytes_per_link, detection: self.world.elapsed().saturating_sub(died_at) })
    }

    /// Waits until all that are gone have expired. Then only bounded tombstones may tell the
    /// cluster from the `young` one.
    pub(super) fn check_old_age(&mut self, young: Vitals) -> Checked {
        let last = self.ledger.absent.values().map(|absence| absence.gone_by).max();
        let rest = last.map_or(Duration::ZERO, |last| last - self.world.now);
        self.pass(
            rest.max(self.world.scenario.forget_after) + self.world.scenario.bounds.calm_for,
        )?;
        self.ledger.absent.clear();
        let others = self.ledger.live.len() - 1;
        for host in self.ledger.live.iter().filter_map(|host| self.world.hosts.get(host.index())) {
            let listed = self.node(host.place.host).map_or(0, |node| node.members().count());
            let (saved, tombstones) =
                (host.disk.memory.members.len(), host.disk.memory.forgotten.len());
            if listed != others || saved != others || tombstones > TOMBSTONES_KEPT {
                let text = format!(
                    "n{} lists {listed} of {others} members, and saves {saved} with {tombstones} \
                     tombstones",
                    host.place.host.index()
                );
                return Err(self.violation("old-age", text));
            }
        }
        let old = self.measure_vitals()?;
        // A death comes at any moment between two heartbeats.
        let detection_max = young.detection + self.world.scenario.interval.max(SECOND);
        if 100 * old.bytes_per_link > TRAFFIC_PERCENT_MAX * young.bytes_per_link
            || old.detection > detection_max
        {
            return Err(self.violation("old-age", format!("{young:?} have become {old:?}")));
        }
        Ok(())
    }

    /// Lets time pass until nothing is `wrong`, for at most `limit`.
    pub(super) fn wait_for(
        &mut self,
        checker: &'static str,
        limit: Duration,
        wrong: impl Fn(&Self) -> Option<String>,
    ) -> Checked {
        let deadline = self.world.now + limit;
        while let Some(text) = wrong(self) {
            if self.world.now >= deadline {
                return Err(self.violation(checker, text));
            }
            self.pass(STEP)?;
        }
        Ok(())
    }

    pub(super) fn violation(&self, checker: &'static str, text: String) -> Violation {
        Violation { at: self.world.elapsed(), checker, text }
    }

    fn node(&self, host: HostId) -> Option<&Node> {
        self.world.process(host).map(Process::node)
    }

    /// Returns what the story calls the member `id`.
    fn name(&self, id: NodeId) -> String {
        self.world.truth.home(id).map_or_else(|| id.to_string(), |host| format!("n{host}"))
    }
}
