//! What a member's record means now, given the member's state and the checks of its host.

use phi_core::Timestamp;

use super::store::{Record, Store};
use super::testimony::{Testimony, WITNESSES_MIN};
use crate::ident::{Name, NodeId};
use crate::proto::config::Safeguard;
use crate::proto::context::Context;
use crate::proto::io::Standing;
use crate::proto::state::Liveness;
use crate::proto::table::{Member, Table};
use crate::wire::complaint::Complaint;
use crate::wire::record::{Check, Content};
use crate::wire::service::{Service, ServiceReason};
use crate::wire::trial::{Outcome, Trial};

/// The records, as this node must understand them.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reading<'a> {
    pub(super) store: &'a Store,
    pub(super) table: &'a Table,
    pub(super) cx: &'a Context,
}

impl<'a> Reading<'a> {
    /// Returns the version of the agent of `id`.
    pub(crate) fn agent(self, id: NodeId) -> Option<&'a Name> {
        let content = &self.store.get(id)?.body.content;
        content.agent.as_ref().filter(|_| content.is_bare() || self.is_of_this_start(id))
    }

    /// Returns the services of `id`, sorted by name.
    pub(crate) fn services(self, id: NodeId) -> Vec<Service> {
        let Some(record) = self.store.get(id) else { return Vec::new() };
        let mut services = record.body.content.services.clone();
        let Some(member) = self.table.get(id) else { return services }; // it is this node
        let doubt = match member.state.liveness {
            _ if self.cx.health.standing().0 != Standing::Connected => ServiceReason::CutOff,
            Liveness::Up if record.version.incarnation == member.state.incarnation => {
                return services;
            }
            Liveness::Up => ServiceReason::Outdated,
            Liveness::Suspect => ServiceReason::Suspect,
            Liveness::Left => ServiceReason::AgentLeft,
            Liveness::Away | Liveness::Down => ServiceReason::AgentAbsent,
        };
        let is_absent = doubt == ServiceReason::AgentAbsent && !services.is_empty();
        let testimony = is_absent.then(|| self.testimony(member));
        for it in &mut services {
            (it.reason, it.failed) = match &testimony {
                Some(testimony) => self.without_agent(it, record, member, testimony),
                None if (it.reason, doubt) == (ServiceReason::Ended, ServiceReason::AgentLeft) => {
                    (it.reason, Some(false))
                }
                None => (doubt, None),
            };
            (it.code, it.message) = (0, String::new());
        }
        services
    }

    /// Returns whether the host of an absent `member` has failed, or `None` if that is not known.
    pub(crate) fn has_host_failed(self, member: &Member) -> Option<bool> {
        let testimony = self.testimony(member);
        if self.is_in_maintenance(member.id) || testimony.has_sign_of_life() {
            return Some(false);
        }
        testimony.is_lost(None).then_some(true)
    }

    /// Returns whether `id` is away for maintenance, and not overdue.
    pub(crate) fn is_in_maintenance(self, id: NodeId) -> bool {
        self.table.get(id).is_some_and(|member| member.state.liveness == Liveness::Away)
            && self.current(id).is_some_and(|content| content.in_maintenance)
    }

    /// Returns whether `id` would complain about its links.
    pub(crate) fn measures(self, id: NodeId) -> bool {
        self.store.get(id).is_some_and(|it| it.body.content.measures) && self.agent(id).is_some()
    }

    /// Returns all complaints with their owners, and with their ages at `now`.
    pub(crate) fn complaints(self, now: Timestamp) -> impl Iterator<Item = (NodeId, Complaint)> {
        let records = self.store.complaining().filter(move |(id, _)| self.is_of_this_start(*id));
        records.flat_map(move |(id, record)| {
            let aged =
                move |it: &Complaint| Complaint { ages: it.ages.after(record.age(now)), ..*it };
            record.body.content.complaints.iter().map(move |it| (id, aged(it)))
        })
    }

    /// Returns whether a neighbour cannot check the host of `id`.
    pub(crate) fn is_check_blocked(self, id: NodeId) -> bool {
        self.checks(id).any(|check| check == Check::Blocked)
    }

    /// Returns whether any member fails to reach the host of `id`.
    pub(super) fn is_accused(self, id: NodeId) -> bool {
        self.checks(id).any(|check| matches!(check, Check::Fails(_)))
    }

    /// Returns whether anyone needs to know what the checks of the absent member `id` find.
    pub(super) fn is_in_question(self, id: NodeId) -> bool {
        let is_lost = |trial: &Trial| trial.outcomes().any(|it| it == Outcome::Lost);
        self.is_accused(id) || self.is_asked_for(id) || self.trials(id).any(is_lost)
    }

    /// Returns whether the host of `id` must be checked while its agent is absent.
    pub(super) fn is_wanted(self, id: NodeId) -> bool {
        !self.store.services(id).is_empty() || self.is_asked_for(id)
    }

    /// Returns whether failed checks of this node count although none has worked here.
    pub(super) fn may_rely_on_check(self, id: NodeId) -> bool {
        self.has(Safeguard::HostFact)
            && self.current(self.cx.me.id()).is_some_and(|own| own.is_witness)
            && self.current(id).is_some_and(|content| content.is_reached)
            && !self.is_check_blocked(id)
    }

    /// Returns whether `id` would write into its record that the host check works, and has not.
    pub(super) fn lacks_fact(self, id: NodeId) -> bool {
        let lacks = |it: &Content| it.is_witness && !it.is_reached && !it.services.is_empty();
        self.current(id).is_some_and(lacks)
    }

    /// Returns the first `count` witnesses that are no neighbours of `id`.
    pub(super) fn outsiders(self, id: NodeId, count: usize) -> Vec<NodeId> {
        let neighbours = self.table.observers(id);
        let outsiders = self.store.witnesses(id).filter(|it| !neighbours.contains(it));
        outsiders.take(if self.has(Safeguard::Outsiders) { count } else { 0 }).collect()
    }

    /// Returns the reason of a service whose agent is away or down, and whether it has failed.
    fn without_agent(
        self,
        it: &Service,
        record: &Record,
        member: &Member,
        testimony: &Testimony<'_>,
    ) -> (ServiceReason, Option<bool>) {
        use ServiceReason::{AgentAbsent, Detached, Ended, Maintenance, Overdue};
        let is_planned = matches!(it.reason, Ended | Overdue);
        let is_closed =
            it.port.is_some() && !is_planned && it.reason != Detached && testimony.is_lost(it.port);
        let reason = match (testimony.is_unreachable(it.port), is_closed) {
            _ if record.maintenance_ends(it) > Some(self.cx.now) => return (Maintenance, None),
            (true, _) if it.reason == Ended => Ended,
            (true, _) => ServiceReason::HostUnreachable,
            (false, true) => ServiceReason::PortClosed,
            // A service that had ended may have started again unseen.
            (false, false) => return (AgentAbsent, None),
        };
        if is_planned || self.is_in_maintenance(member.id) {
            return (reason, Some(false));
        }
        let has_failed = is_closed || testimony.is_lost_with_host(it.port);
        (reason, (testimony.trials.len() >= WITNESSES_MIN).then_some(has_failed))
    }

    fn testimony(self, member: &Member) -> Testimony<'a> {
        let (id, incarnation) = (member.id, member.state.incarnation);
        let trials: Vec<_> = self.trials(id).filter(|it| it.incarnation == incarnation).collect();
        let checks: Vec<_> = self.checks(id).collect();
        let is_open = !trials.is_empty() || !checks.is_empty();
        Testimony {
            start: incarnation.start,
            outsiders: if is_open { self.outsiders(id, WITNESSES_MIN).len() } else { 0 },
            is_heard: self.has(Safeguard::StillHeard) && trials.iter().any(|it| it.hears),
            checks,
            trials,
        }
    }

    fn is_asked_for(self, id: NodeId) -> bool {
        self.about(id).any(|content| content.asks.contains(&id))
    }

    fn checks(self, subject: NodeId) -> impl Iterator<Item = Check> {
        let of = move |it: &Content| Some(it.checks.iter().find(|it| it.0 == subject)?.1);
        self.about(subject).filter_map(of)
    }

    fn trials(self, subject: NodeId) -> impl Iterator<Item = &'a Trial> {
        self.about(subject).filter_map(move |it| it.trials.iter().find(|it| it.subject == subject))
    }

    /// Returns the records about `subject` whose owners could still correct them.
    fn about(self, subject: NodeId) -> impl Iterator<Item = &'a Content> {
        let is_there = move |id| id == self.cx.me.id() || self.table.is_present(id);
        let all = self.store.about(subject);
        let all = all.filter(move |(id, _)| is_there(*id) && self.is_of_this_start(*id));
        all.map(|(_, record)| &record.body.content)
    }

    fn current(self, id: NodeId) -> Option<&'a Content> {
        Some(&self.store.get(id).filter(|_| self.is_of_this_start(id))?.body.content)
    }

    const fn has(self, safeguard: Safeguard) -> bool {
        self.cx.me.config().safeguards.has(safeguard)
    }

    fn is_of_this_start(self, id: NodeId) -> bool {
        let written = self.store.get(id).map(|record| record.version.incarnation.start);
        self.table.get(id).is_none_or(|member| Some(member.state.incarnation.start) == written)
    }
}
