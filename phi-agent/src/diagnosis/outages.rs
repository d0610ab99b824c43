//! Shows people one problem for a dead host and its services, and one for the far side of a split.
//! Programs get an entry for each host and service.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::net::SocketAddr;

use phi_node::ident::Name;
use phi_node::internal::proto::Liveness;

use super::problem::{Kind, Problem};
use super::split::silent_members;
use super::status::Status;
use crate::views::change::WhyView;
use crate::views::own::SelfView;
use crate::views::terms::Reason;
use crate::views::view::{MemberView, MembersView};

impl Status {
    /// Moves problems beneath the one that explains them.
    pub(crate) fn folded(mut self, view: &MembersView, own: &SelfView) -> Self {
        self.fold_split(view, own);
        self.fold_dead_hosts(view);
        self
    }

    /// Moves the silent hosts and their services beneath the loss of the majority.
    fn fold_split(&mut self, view: &MembersView, own: &SelfView) {
        let Some(place) = self.problems.iter().position(|it| it.kind == Kind::NoMajority) else {
            return;
        };
        let silent = silent_members(view, own);
        // The advice about a single host is still the best.
        if silent.len() < 2 {
            return;
        }
        let hosts: BTreeSet<_> =
            silent.iter().map(|member| (Some(member.name.clone()), Some(member.addr))).collect();
        let is_part = |problem: &mut Problem| {
            matches!(problem.kind, Kind::Down | Kind::Suspect | Kind::Missing | Kind::ServiceDown)
                && hosts.contains(&host_of(problem))
        };
        let beneath: Vec<_> = self.problems.extract_if(place + 1.., is_part).collect();
        if let Some(split) = self.problems.get_mut(place) {
            split.beneath = beneath;
        }
    }

    /// Moves the services of each dead host beneath the problem of that host.
    fn fold_dead_hosts(&mut self, view: &MembersView) {
        let dead = view.members.iter().filter(|member| is_host_dead(member));
        let mut victims: BTreeMap<_, Vec<Problem>> =
            dead.map(|member| ((Some(member.name.clone()), Some(member.addr)), vec![])).collect();
        // A host that is cut off lists no dead hosts. Their services must not vanish then.
        let listed = self.problems.iter().filter(|problem| problem.kind == Kind::Down);
        let listed: BTreeSet<_> = listed.map(host_of).collect();
        victims.retain(|host, _| listed.contains(host));

        for problem in mem::take(&mut self.problems) {
            match victims.get_mut(&host_of(&problem)) {
                Some(services) if problem.kind == Kind::ServiceDown => services.push(problem),
                Some(_) | None => self.problems.push(problem),
            }
        }
        for problem in self.problems.iter_mut().filter(|problem| problem.kind == Kind::Down) {
            problem.beneath = victims.remove(&host_of(problem)).unwrap_or_default();
        }
    }
}

fn host_of(problem: &Problem) -> (Option<Name>, Option<SocketAddr>) {
    (problem.name.clone(), problem.addr)
}

/// If only the agent is dead, a service that is down has a cause of its own.
fn is_host_dead(member: &MemberView) -> bool {
    let answers = |why: &WhyView| why.host_answers || why.reason() == Some(Reason::Refused);
    member.state == Liveness::Down && !member.why.as_ref().is_some_and(answers)
}
