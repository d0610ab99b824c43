//! May clients use an instance of a service? Its state alone does not say: an instance whose agent
//! is upgraded is `unknown`, and serves as well as before.

use super::agentless::Evidence;
use crate::ident::NodeId;
use crate::proto::{Liveness, Node, Suspicion};
use crate::wire::service::{Service, ServiceReason};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Usability {
    /// It is up, as far as its host is.
    WithHost,
    /// It was up, and its agent is back but has not said so again.
    Unconfirmed,
    /// It was up, and its agent is suspect or absent.
    WithoutAgent,
    /// There is weak evidence against it. It is used only if too few instances would remain.
    Reserve,
    /// There is strong evidence against it, and it has no news from its agent.
    RuledOut,
    Unusable,
}

impl Usability {
    /// Judges an instance on the member `id`. `written` is what its record says, and `reason` what
    /// `node` concludes from that. [`given`](Self::given) adds the evidence against it.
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
            Some(_) => Self::WithoutAgent,
        }
    }

    /// Applies the `evidence` that has come up since its agent went away.
    pub(super) const fn given(self, evidence: Evidence) -> Self {
        match (self, evidence) {
            (Self::Unconfirmed | Self::WithoutAgent, Evidence::Weak) => Self::Reserve,
            (Self::Unconfirmed | Self::WithoutAgent, Evidence::Strong) => Self::RuledOut,
            _ => self,
        }
    }

    pub(super) const fn is_usable(self) -> bool {
        matches!(self, Self::WithHost | Self::Unconfirmed | Self::WithoutAgent)
    }

    /// Returns the level of an instance whose member has the level `host`.
    pub(super) fn suspicion(self, host: Suspicion) -> Suspicion {
        match self {
            Self::WithHost => host,
            Self::Unconfirmed => host.max(Suspicion::WITHOUT_AGENT),
            Self::WithoutAgent => Suspicion::WITHOUT_AGENT,
            // The level rises with that of a silent member, until the verdict.
            Self::Reserve | Self::RuledOut if host >= Suspicion::SUSPECT => host,
            Self::Reserve | Self::RuledOut | Self::Unusable => Suspicion::ABSENT,
        }
    }
}
