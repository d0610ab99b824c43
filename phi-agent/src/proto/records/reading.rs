//! What a member's record means now, given the member's state and the checks of its host.

use super::store::Store;
use crate::ident::{Name, NodeId};
use crate::proto::context::Context;
use crate::proto::io::Standing;
use crate::proto::state::Liveness;
use crate::proto::table::{Member, Table};
use crate::wire::record::Check;
use crate::wire::service::{Service, ServiceReason};

/// So many members must fail to reach a host. The path from one of them may be broken.
const WITNESSES_MIN: usize = 2;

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
        let reason = match member.state.liveness {
            _ if self.cx.health.standing().0 != Standing::Connected => ServiceReason::CutOff,
            Liveness::Up if record.version.incarnation == member.state.incarnation => {
                return services;
            }
            Liveness::Up => ServiceReason::Outdated,
            Liveness::Suspect => ServiceReason::Suspect,
            Liveness::Left => ServiceReason::AgentLeft,
            _ if self.is_unreachable(member) => ServiceReason::HostUnreachable,
            Liveness::Away | Liveness::Down => ServiceReason::AgentAbsent,
        };
        // In all other cases, a service that had ended may have started again unseen.
        let is_final = matches!(reason, ServiceReason::AgentLeft | ServiceReason::HostUnreachable);
        for it in services.iter_mut().filter(|it| !is_final || it.reason != ServiceReason::Ended) {
            (it.reason, it.code) = (reason, 0);
        }
        services
    }

    /// Returns whether a neighbour cannot check the host of `id`.
    pub(crate) fn is_check_blocked(self, id: NodeId) -> bool {
        self.checks(id).any(|check| check == Check::Blocked)
    }

    /// Returns whether any member fails to reach the host of `id`.
    pub(super) fn is_accused(self, id: NodeId) -> bool {
        self.checks(id).any(|check| matches!(check, Check::Fails(_)))
    }

    fn is_unreachable(self, member: &Member) -> bool {
        let fails = Check::Fails(member.state.incarnation.start);
        self.checks(member.id).filter(|check| *check == fails).count() >= WITNESSES_MIN
            && self.checks(member.id).all(|check| check != Check::Answers)
    }

    /// Returns the results of the witnesses that could still correct them.
    fn checks(self, subject: NodeId) -> impl Iterator<Item = Check> {
        let is_there = move |id| id == self.cx.me.id() || self.table.is_present(id);
        let all = self.store.checks(subject);
        all.filter(move |(id, _)| is_there(*id) && self.is_of_this_start(*id)).map(|it| it.1)
    }

    fn is_of_this_start(self, id: NodeId) -> bool {
        let written = self.store.get(id).map(|record| record.version.incarnation.start);
        self.table.get(id).is_none_or(|member| Some(member.state.incarnation.start) == written)
    }
}
