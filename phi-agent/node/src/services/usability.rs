//! May clients use an instance of a service? Its state alone does not say: an instance whose agent
//! is upgraded is `unknown`, and serves as well as before.

use crate::ident::NodeId;
use crate::proto::{CheckResults, Liveness, Member, Node, Reading, Suspicion};
use crate::wire::Reason;
use crate::wire::service::{Service, ServiceReason};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Usability {
    /// It is up, as far as its host is.
    WithHost,
    /// It was up, and its agent is back but has not said so again.
    Unconfirmed,
    /// It was up, and only its agent is away or dead.
    WithoutAgent,
    Unusable,
}

impl Usability {
    /// Judges an instance on the member `id`. `written` is what its record says, and `reason` what
    /// `node` concludes from that.
    pub(super) fn of(id: NodeId, written: &Service, reason: ServiceReason, node: &Node) -> Self {
        use ServiceReason::{AgentAbsent, AgentRestarted, Alive, CutOff, Outdated, Suspect};
        let Some(records) = node.records() else { return Self::Unusable };
        // An older agent does not say what a service was before the restart. Most were up.
        let is_old = records.get(id).is_some_and(|record| !record.body.content.warns);
        let awaits_news = written.was_up || is_old && written.reason == AgentRestarted;
        let was_up = written.reason == Alive || awaits_news;
        // Any other reason is a conclusion about the host or the service.
        let is_open =
            reason == written.reason || matches!(reason, AgentAbsent | CutOff | Outdated | Suspect);
        if !was_up || !is_open || records.is_in_maintenance(id) {
            return Self::Unusable;
        }
        match node.member(id).filter(|member| member.state.liveness != Liveness::Up) {
            None if awaits_news || reason == Outdated => Self::Unconfirmed,
            None => Self::WithHost,
            Some(member) if has_only_lost_agent(member, records) => Self::WithoutAgent,
            Some(member) if member.state.liveness == Liveness::Suspect => Self::WithHost,
            // The host went silent. The witnesses may need seconds to confirm that it is lost.
            Some(_) => Self::Unusable,
        }
    }

    /// Returns the level of an instance whose member has the level `host`.
    pub(super) fn suspicion(self, host: Suspicion) -> Suspicion {
        match self {
            Self::WithHost => host,
            Self::Unconfirmed => host.max(Suspicion::WITHOUT_AGENT),
            Self::WithoutAgent => Suspicion::WITHOUT_AGENT,
            Self::Unusable => Suspicion::ABSENT,
        }
    }
}

/// Returns whether the host of a member that is not up is known to have outlived its agent.
fn has_only_lost_agent(member: &Member, records: Reading<'_>) -> bool {
    let cause = member.known_cause();
    match (member.state.liveness, cause.map(|cause| cause.reason)) {
        (Liveness::Up | Liveness::Left, _) => false,
        (Liveness::Away, _) | (_, Some(Reason::Refused | Reason::DidNotReturn)) => true,
        // An agent that hangs may be the first sign of a host that does. The verdict decides.
        (Liveness::Suspect, _) => false,
        (Liveness::Down, _) => {
            cause.is_some_and(|cause| cause.host_answers)
                || CheckResults::of(member, records).host_answers()
        }
    }
}
