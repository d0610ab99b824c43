//! Chooses the hosts that this node checks.
//!
//! When the agent of `web2` is absent, a few members, its *witnesses*, must find out whether its
//! host still runs, and all must agree who does so without asking each other. The neighbours of
//! `web2` have checked it rarely all along, so they know that the check works, and now check it
//! often. But `web2` may be cut off from just those. So the next few witnesses in the order of ids
//! that are not its neighbours, the *outsiders*, check it too.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use super::results;
use super::target::{Connects, Role, Target};
use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::records::{Reading, Store};
use crate::proto::send::Transport;
use crate::proto::state::Liveness;
use crate::proto::table::{Member, Table};
use crate::wire::Header;
use crate::wire::reach::ReachReport;
use crate::wire::record::{CHECKED_MAX, Check, Content};
use crate::wire::trial::{PORTS_MAX, Trial};

/// Non-neighbours that check an absent host. Calling the host lost needs the results of two, so the
/// third lets one of them restart.
const OUTSIDERS_PER_HOST: usize = 3;
/// How many witnesses after the absent member, in the order of ids, can be its outsiders. That
/// leaves room to skip its neighbours. A member further away need not compute them at all.
const OUTSIDER_CANDIDATES: usize = 16;
/// For this long after an agent has announced its stop or was declared down, its datagrams are no
/// sign of life. An agent that stops still repeats its leave, and other datagrams may be on their
/// way. If those counted, a host that is gone would seem to run for many more seconds.
pub(crate) const LATE_DATAGRAMS_WINDOW: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct Witness {
    targets: BTreeMap<NodeId, Target>,
    /// The members that are away or down.
    absent: BTreeSet<NodeId>,
    /// Whether a member or a record has changed since this node last chose the absent members to
    /// check.
    is_stale: bool,
}

/// What one round of checks has led to.
#[derive(Debug, Default)]
pub(super) struct Round {
    pub(super) connects: Connects,
    pub(super) checks: Vec<(NodeId, Check)>,
    pub(super) trials: Vec<Trial>,
    pub(super) reaches: Vec<ReachReport>,
    /// The members to tell that their host answers.
    pub(super) reached: Vec<NodeId>,
}

impl Witness {
    pub(crate) fn absent(&self) -> impl Iterator<Item = NodeId> {
        self.absent.iter().copied()
    }

    /// Returns whether a member with services is checked.
    pub(super) fn is_busy(&self, store: &Store) -> bool {
        self.targets.keys().any(|id| !store.services(*id).is_empty())
    }

    /// Returns whether all `neighbours` have been checked, and no member needs any result.
    pub(super) fn is_idle(&self, neighbours: &[NodeId], records: Reading<'_>) -> bool {
        let is_idle = |(id, target): (&NodeId, &Target)| {
            !results::is_wanted(records, *id) && (target.is_settled() || self.absent.contains(id))
        };
        // A neighbour becomes a target with its handshake, which is no event.
        self.targets.iter().all(is_idle)
            && neighbours.iter().all(|id| self.targets.contains_key(id))
    }

    /// Returns whether no member, record or address has changed since the last round.
    pub(super) fn is_current(&self, table: &Table) -> bool {
        let has_same_address = |(id, target): (&NodeId, &Target)| {
            table.get(*id).is_some_and(|member| member.host() == target.addr)
        };
        !self.is_stale && self.targets.iter().all(has_same_address)
    }

    /// Records that the member `id` or its record has changed.
    pub(crate) fn on_change(&mut self, id: NodeId, table: &Table) {
        self.is_stale = true;
        if table.get(id).is_some_and(is_absent) {
            self.absent.insert(id);
        } else {
            self.absent.remove(&id);
        }
    }

    /// Checks the hosts of `neighbours` from now on. Absent members stay targets, although they
    /// have no neighbours.
    pub(super) fn review(&mut self, neighbours: &[NodeId], table: &Table) {
        self.targets.retain(|id, target| {
            let member = table.get(*id).filter(|member| member.host() == target.addr);
            member.is_some_and(|member| match member.state.liveness {
                Liveness::Up => target.role == Role::Neighbour && neighbours.contains(id),
                Liveness::Suspect | Liveness::Away | Liveness::Down => true,
                Liveness::Left => false,
            })
        });
        // Only a handshake shows that an address is the member's own.
        for member in neighbours
            .iter()
            .filter_map(|id| table.get(*id))
            .filter(|member| member.is_established())
        {
            self.take_on(member, Role::Neighbour);
        }
    }

    /// Takes on the absent members for which this node is one of the chosen witnesses.
    pub(super) fn volunteer(&mut self, records: Reading<'_>) {
        if !std::mem::take(&mut self.is_stale) {
            return;
        }
        let own = records.cx.me.id();
        // A full table drops absent members without an event.
        if self.absent.len() != records.table.absent_count() {
            self.absent.retain(|id| records.table.get(*id).is_some());
        }
        let is_near = |id: &NodeId| {
            records.store.witnesses(*id).take(OUTSIDER_CANDIDATES).any(|witness| witness == own)
        };
        let near: Vec<_> =
            self.absent().filter(|id| results::is_wanted(records, *id)).filter(is_near).collect();
        for member in near.into_iter().filter_map(|id| records.table.get(id)) {
            // If one host links two sites, the accusers know fewer members than that host does.
            // They may then choose other outsiders, and wait for this node.
            let is_stuck = results::lacks_only_outsiders(records, member.id);
            let count = if is_stuck { OUTSIDER_CANDIDATES } else { OUTSIDERS_PER_HOST };
            let outsiders = results::outsiders(records, member.id, count);
            if outsiders.contains(&own) {
                self.take_on(member, Role::Outsider).role = Role::Outsider;
            } else if outsiders.len() < OUTSIDERS_PER_HOST && records.cx.has(Safeguard::Outsiders) {
                self.take_on(member, Role::Helper); // a small cluster has too few non-neighbours
            }
        }
        self.assign_turns(records);
    }

    /// Spreads the witnesses of each absent member evenly over the pause between two port checks.
    fn assign_turns(&mut self, records: Reading<'_>) {
        let has_services =
            |id: &NodeId| self.absent.contains(id) && !records.store.services(*id).is_empty();
        for (id, target) in self.targets.iter_mut().filter(|(id, _)| has_services(id)) {
            let mut witnesses = records.table.observers(*id);
            witnesses.extend(results::outsiders(records, *id, OUTSIDERS_PER_HOST));
            let rank = witnesses.range(..records.cx.me.id()).count();
            target.schedule.set_rank(rank, witnesses.len());
        }
    }

    /// Records a datagram, which may be from an agent that is missed. Returns whether that is news.
    ///
    /// Such a datagram can only prevent a verdict, so it need not be authenticated.
    pub(crate) fn on_datagram(
        &mut self,
        addr: SocketAddr,
        bytes: &[u8],
        records: Reading<'_>,
    ) -> bool {
        if self.absent.is_empty() && !self.targets.values().any(Target::is_failing) {
            return false; // the usual case, which must be cheap
        }
        let Ok(Header { session, .. }) = Header::parse(bytes) else { return false };
        let (table, now) = (records.table, records.cx.now);
        let id = table.owner(session).or_else(|| table.at(addr));
        let member = id.and_then(|id| table.get(id)).filter(|member| {
            let is_gone = is_absent(member) && now > member.since + LATE_DATAGRAMS_WINDOW;
            results::is_wanted(records, member.id)
                && (is_gone || self.targets.get(&member.id).is_some_and(Target::is_failing))
        });
        member.is_some_and(|member| self.take_on(member, Role::Helper).on_heard(member, now))
    }

    /// Records that `id` has answered what another member has `asked`. Returns whether that is news
    /// for its trial.
    pub(super) fn on_vouch(&mut self, id: NodeId, asked: Timestamp, records: Reading<'_>) -> bool {
        let member =
            records.table.get(id).filter(|member| is_absent(member) && asked > member.since);
        let Some((member, target)) = member.zip(self.targets.get_mut(&id)) else { return false };
        // If the host dies, the answer has expired by the time of any verdict.
        let patience = records.cx.me.config().detection.patience(member.interval);
        target.hear_until(asked + patience)
    }

    /// Records that the host at `addr` answers. Returns whether a check of it was open.
    pub(crate) fn on_answer(&mut self, addr: SocketAddr) -> bool {
        let targets = self.targets.values_mut().filter(|target| target.addr == addr);
        targets.map(Target::on_answer).filter(|was_open| *was_open).count() > 0
    }

    /// Records that a service takes connections at `addr`.
    pub(crate) fn on_connected(&mut self, addr: SocketAddr) {
        for series in self.targets.values_mut().filter_map(|target| target.port_mut(addr)) {
            series.on_answer();
        }
    }

    /// Records that a connection to the service at `addr` was refused.
    pub(crate) fn on_port_closed(&mut self, addr: SocketAddr) {
        for series in self.targets.values_mut().filter_map(|target| target.port_mut(addr)) {
            series.streak.on_refusal();
        }
    }

    /// Returns whether the host of a present member answers, while its agent is silent.
    pub(crate) fn reaches_silent_host(&self, table: &Table) -> bool {
        self.targets
            .iter()
            .any(|(id, target)| table.is_present(*id) && target.is_only_agent_missed())
    }

    /// Discards the failures of absent members' hosts. In a minority, the fault may be here.
    pub(super) fn abstain(&mut self) {
        self.targets.values_mut().filter(|target| target.is_missed()).for_each(Target::excuse);
    }

    /// Does the checks that are due. Returns when the next one is.
    pub(super) fn proceed(
        &mut self,
        records: Reading<'_>,
        net: &Transport,
        round: &mut Round,
    ) -> Timestamp {
        let all = self.targets.iter_mut();
        let all = all.filter_map(|(id, target)| Some((records.table.get(*id)?, target)));
        let mut all: Vec<_> = all
            .filter(|(member, _)| member.is_present() || results::is_wanted(records, member.id))
            .collect();
        // If there are too many, those that have been absent for the longest time are left out.
        all.sort_by_key(|(member, _)| (!member.is_present(), Reverse(member.since)));
        let (mut due, mut absent_room) = (Timestamp::MAX, PORTS_MAX);
        for (member, target) in all.into_iter().take(CHECKED_MAX) {
            let services = records.store.services(member.id);
            // The ports of all absent members go into one record, and so share one limit.
            let mut room = PORTS_MAX;
            let room = if member.is_present() { &mut room } else { &mut absent_room };
            target.follow(member, services, room);
            due = due.min(target.plan_ports(member, records));
            due = due.min(target.proceed(member, !services.is_empty(), &mut round.connects, net));
            if !member.is_present() {
                round.trials.extend(target.trial(member, records));
                round
                    .reaches
                    .extend(target.reach(member, records).filter(|_| !services.is_empty()));
            } else if records.current(member.id).is_some_and(lacks_is_reached)
                && target.take_news(member)
            {
                round.reached.push(member.id);
            }
            let check = target.check(member, records).filter(|_| !services.is_empty());
            round.checks.extend(check.map(|check| (member.id, check)));
        }
        let remaining =
            records.draft().trials.iter().filter_map(|last| results::after_return(last, records));
        round.trials.extend(remaining.take(CHECKED_MAX - round.trials.len()));
        // In a fixed order, so that the same results are no change of the record.
        round.checks.sort_by_key(|check| check.0);
        round.trials.sort_by_key(|trial| trial.subject);
        round.reaches.sort_by_key(|report| report.subject);
        due
    }

    fn take_on(&mut self, member: &Member, role: Role) -> &mut Target {
        self.targets.entry(member.id).or_insert_with(|| Target::new(member.host(), role))
    }
}

/// Returns whether the owner of a record would write that its host check works, and has not.
const fn lacks_is_reached(record: &Content) -> bool {
    record.is_witness && !record.is_reached && !record.services.is_empty()
}

const fn is_absent(member: &Member) -> bool {
    member.state.liveness.is_absent()
}
