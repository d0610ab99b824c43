//! Remembers a start or a cut until the agent has caught up. Its lists may be too short until then,
//! so a program had better keep the one that it has.

use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::{Liveness, Member, Node, Standing, Suspicion, reach};
use crate::wire::service::Service;
use crate::wire::{Cause, Presence};

/// While members and values keep changing, no neighbour may ever know exactly the same ones. A
/// member that has been connected for so many intervals has caught up all the same.
pub(super) const CATCH_UP_MAX: u32 = 10;
/// An agent that has met nobody after so many intervals is not starting any more, but cut off.
const START_MAX: u32 = 5;
/// After a restart of all agents, only a member itself knows whether its servers serve. An agent
/// waits so many intervals for the members that it remembers, …
const WAIT_IN_MINORITY: u32 = 30;
/// … and so many once it has a majority, because it then knows most servers.
const WAIT_IN_MAJORITY: u32 = 5;
/// It then waits up to so many for the witnesses to try the servers that it knows from its disk.
const WAIT_FOR_WITNESSES: u32 = 15;

/// Why an agent's levels and lists may be wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Stale {
    /// It does not know all members and services yet.
    Starting,
    /// It did not run for a second or more, and may have missed news.
    Stalled,
    /// It reaches no other member, or has not caught up since it does again.
    CutOff,
}

impl Stale {
    /// Returns its name, as in all output.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Starting => "starting",
            Self::Stalled => "stalled",
            Self::CutOff => "cut-off",
        }
    }
}

#[derive(Debug)]
pub(super) struct CatchUp {
    cause: Option<Stale>,
    /// When the agent was last cut off, or has started.
    cut_at: Timestamp,
    /// Whether it has never caught up.
    is_starting: bool,
    /// The members from before its start that it may still have to wait for.
    awaited: Vec<NodeId>,
    contact: PeerContact,
}

/// Whether an agent still hears others, and if not, whether it knows why.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PeerContact {
    Peers,
    /// The last peer, if it had any, has fallen silent. The agent itself may be cut off.
    Lost(Option<NodeId>),
    /// The host of the last peer has outlived its agent, so the network was working.
    Survivor,
}

impl CatchUp {
    pub(super) const fn new(now: Timestamp) -> Self {
        Self {
            cause: Some(Stale::Starting),
            cut_at: now,
            is_starting: true,
            awaited: Vec::new(),
            contact: PeerContact::Peers,
        }
    }

    /// Begins to wait for the members that `node` has read from its disk.
    pub(super) fn on_restored(&mut self, node: &Node) {
        // An earlier process has already waited for these in vain.
        let was_missing = |member: &Presence| member.cause.as_ref().is_some_and(Cause::is_missing);
        let is_awaited = |member: &&Presence| {
            !was_missing(member) || node.records().has_server_on_disk(member.id)
        };
        self.awaited = node.not_met().filter(is_awaited).map(|member| member.id).collect();
    }

    pub(super) const fn is_starting(&self) -> bool {
        self.is_starting
    }

    /// Returns why the view of `node` is stale, if it is.
    pub(super) fn cause(&self, node: &Node, now: Timestamp) -> Option<Stale> {
        if self.is_cut_off(node, now) {
            let is_young = now < node.started() + intervals(START_MAX, node);
            let is_starting = self.cause == Some(Stale::Starting) && is_young;
            return Some(if is_starting { Stale::Starting } else { Stale::CutOff });
        }
        if self.awaits_members(node, now) {
            return Some(Stale::Starting);
        }
        let is_overdue = now >= self.cut_at + intervals(CATCH_UP_MAX, node);
        self.cause.filter(|_| !is_overdue && !has_caught_up(node))
    }

    pub(super) fn update(&mut self, node: &Node, now: Timestamp) {
        self.contact = self.contact.next(node, now);
        // This keeps the search for an awaited member short in a large cluster.
        while self.awaited.pop_if(|id| is_accounted_for(*id, node)).is_some() {}
        self.cause = self.cause(node, now);
        if self.cause.is_none() {
            self.is_starting = false;
            self.awaited = Vec::new();
        } else if self.is_cut_off(node, now) {
            self.cut_at = now;
        }
    }

    fn awaits_members(&self, node: &Node, now: Timestamp) -> bool {
        if self.awaited.iter().rev().all(|id| is_accounted_for(*id, node)) {
            return false;
        }
        let (since, wait) = match node.judges_since() {
            Some(since) if self.awaited.iter().any(|id| awaits_witnesses(*id, node)) => {
                (since, WAIT_FOR_WITNESSES)
            }
            Some(since) => (since, WAIT_IN_MAJORITY),
            None => (self.cut_at, WAIT_IN_MINORITY),
        };
        now < since + intervals(wait, node)
    }

    fn is_cut_off(&self, node: &Node, now: Timestamp) -> bool {
        match node.standing() {
            (Standing::Connected, _) => {
                matches!(self.contact.next(node, now), PeerContact::Lost(_))
            }
            // If hosts answer, all other agents may have crashed where ICMP is dropped. Warnings
            // have then shortened the list, and clients would keep that short one. So the agent
            // answers for one more interval, in which it lists those servers again.
            (Standing::CutOff, since) => {
                let is_new = self.cause.is_none() && now < since + intervals(1, node);
                !(is_new && node.reaches_silent_host())
            }
            (Standing::NotHeard, _) => true,
        }
    }
}

impl PeerContact {
    fn next(self, node: &Node, now: Timestamp) -> Self {
        // The protocol lets the last two members judge each other, because neither can tell which
        // one is cut off. Only for a pair is that as good as any answer.
        let is_alone = node.present_count() < 2
            && node.majority().known > 2
            && node.members().all(|member| node.suspicion(member.id, now) > Suspicion::NONE);
        let last = match self {
            _ if !is_alone => return Self::Peers,
            Self::Survivor => return self,
            Self::Lost(id) => id.and_then(|id| node.member(id)),
            Self::Peers => node.members().min_by_key(|it| (!it.is_present(), it.lasted(now))),
        };
        match last {
            Some(member) if member.has_host_outlived_agent() => Self::Survivor,
            last => Self::Lost(last.map(|member| member.id)),
        }
    }
}

fn intervals(count: u32, node: &Node) -> Duration {
    node.config().identity.interval.get() * count
}

/// Returns whether `node` knows the services of a member that it remembers, or that it is gone.
fn is_accounted_for(id: NodeId, node: &Node) -> bool {
    let Some(member) = node.member(id) else { return !node.has_not_met(id) };
    // A recalled record must not shorten the wait: it lists a server only if too few remain.
    let has_record = node.records().get(id).is_some() && !node.records().is_recalled(id);
    member.state.liveness == Liveness::Left || has_record
}

/// Returns whether the list of all services may still lack those of an absent host. A program that
/// follows alarms would take that for their end.
pub(super) fn awaits_disk(node: &Node, now: Timestamp) -> bool {
    let is_in_time = |since: Timestamp| now < since + intervals(WAIT_FOR_WITNESSES, node);
    node.judges_since().is_some_and(is_in_time) && node.records().has_services_on_disk()
}

/// Returns whether only a disk knows a server of `id`, and it is still open whether that answers.
fn awaits_witnesses(id: NodeId, node: &Node) -> bool {
    if node.member(id).is_some_and(Member::has_expired) {
        return false; // no witness checks it, and no list has it
    }
    let records = node.records();
    let Some(record) = records.get(id) else { return records.has_server_on_disk(id) };
    let content = &record.body.content;
    let is_untried = node.member(id).is_some_and(|host| reach::of(host, None, records).is_none());
    content.is_recalled && content.services.iter().any(Service::has_served) && is_untried
}

fn has_caught_up(node: &Node) -> bool {
    // A lone agent, and the survivor of a pair, have nobody to ask.
    if node.present_count() == 0 {
        return true;
    }
    // An instance stays usable while its agent is away, so the absent members matter too.
    let has_records = node.records().is_synced() && !node.records().seeks_absent();
    node.is_steady() && node.has_agreed() && has_records
}
