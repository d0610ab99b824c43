//! Collects the facts about one instance that the list to route by needs, and gives it a level.
//!
//! Its state alone does not say whether clients may use it: an instance whose agent is upgraded is
//! `unknown`, and serves as well as before.

use phi_core::Timestamp;

use super::agentless::{Agentless, Look};
use super::exclusion::Exclusion;
use super::flapping::Flapping;
use super::route::{Check, EvidenceAgainst, Facts, Reserve};
use crate::ident::{Name, NodeId};
use crate::proto::{Liveness, Member, Node, Reading, Suspicion};
use crate::wire::service::{Service, ServiceReason};

#[derive(Clone, Copy, Debug)]
pub(super) struct Usability {
    pub(super) facts: Facts,
    /// `None` if the instance does not serve, whatever its agent does.
    support: Option<Support>,
    agentless: Option<Agentless>,
    flapping: Flapping,
    pub(super) is_port_closed: bool,
}

/// What supports the belief that an instance serves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Support {
    /// Its agent says so.
    Confirmed,
    /// Its agent is back, but has not said so again.
    Unconfirmed,
    /// Its agent said so, and is now suspect or absent.
    WithoutAgent,
}

/// One reading of an instance.
#[derive(Clone, Copy, Debug)]
pub(super) struct Seen<'a> {
    pub(super) id: NodeId,
    pub(super) member: &'a Name,
    /// What its record says, …
    pub(super) written: &'a Service,
    /// … and what this agent concludes from that.
    pub(super) reason: ServiceReason,
    /// Whether it has failed at any time since it was last up.
    pub(super) has_outage_failed: bool,
    pub(super) node: &'a Node,
    pub(super) records: Reading<'a>,
    pub(super) is_starting: bool,
    pub(super) now: Timestamp,
}

impl Usability {
    /// An instance before its first reading.
    pub(super) const UNSEEN: Self = Self {
        facts: Facts::RULED_OUT,
        support: None,
        agentless: None,
        flapping: Flapping::NEVER,
        is_port_closed: false,
    };

    /// Returns the conclusion from this one and a new reading.
    pub(super) fn after(self, seen: Seen<'_>) -> Self {
        let support = seen.support();
        let agentless = match seen.look() {
            Some(look) => Some(Agentless::after(self.agentless, look)),
            None if seen.is_unconfirmed() => self.agentless.map(Agentless::after_return),
            None => None,
        };
        let found = agentless.map_or(EvidenceAgainst::None, Agentless::evidence);
        let is_port_closed = seen.written.is_port_closed;
        let evidence = match support {
            None => EvidenceAgainst::Strong,
            Some(_) if is_port_closed => EvidenceAgainst::Strong,
            Some(_) if seen.is_explained_by_own_cut(found) => EvidenceAgainst::None,
            Some(_) => found,
        };
        let clear_until = if evidence == EvidenceAgainst::None {
            Timestamp::MAX
        } else {
            self.facts.clear_until.min(seen.now)
        };
        let flapping = self.flapping.after(seen.written, seen.now);
        let check = if seen.written.is_fallback { Check::Fails } else { Check::Passes };
        let flaps = flapping.flaps();
        let facts = Facts { check, evidence, clear_until, flaps };
        if facts != self.facts {
            let (member, service) = (seen.member, &seen.written.name);
            log!(debug, %member, %service, ?check, ?evidence, flaps, "New facts for routing");
        }
        Self { facts, support, agentless, flapping, is_port_closed }
    }

    /// Returns when time alone next changes the facts.
    pub(super) fn changes_at(self) -> Option<Timestamp> {
        let settles_at = self.agentless.and_then(Agentless::changes_at);
        settles_at.into_iter().chain(self.flapping.ends_at()).min()
    }

    /// Returns why a list may leave it out, unless the reason of its state says that.
    pub(super) fn exclusion(self) -> Option<Exclusion> {
        match (self.facts.check, self.facts.evidence) {
            _ if self.support.is_none() => None,
            _ if self.is_port_closed => Some(Exclusion::PortRefuses),
            (Check::Passes, EvidenceAgainst::None) if self.facts.flaps => Some(Exclusion::Flapping),
            (_, EvidenceAgainst::None) => None,
            _ => self.agentless.map(Agentless::exclusion),
        }
    }

    /// Returns the level of the instance in a list that has it. Its member has the level `host`.
    pub(super) fn listed_level(self, host: Suspicion) -> Suspicion {
        match self.support {
            _ if self.facts.evidence.is_weak() => Suspicion::WITHOUT_AGENT,
            Some(Support::Confirmed) => host,
            Some(Support::Unconfirmed) => host.max(Suspicion::WITHOUT_AGENT),
            Some(Support::WithoutAgent) => Suspicion::WITHOUT_AGENT,
            None => Suspicion::ABSENT,
        }
    }

    /// Returns the level that users see, given the `reserve` of the whole service.
    pub(super) fn level(self, host: Suspicion, reserve: Reserve) -> Suspicion {
        // Flapping, and the closed port of a program that runs, change only the list.
        let is_trusted = self.facts.evidence == EvidenceAgainst::None
            || self.support == Some(Support::Confirmed);
        if self.support.is_none() || self.facts.check == Check::Fails {
            Suspicion::ABSENT
        } else if is_trusted || reserve.admits(self.facts) {
            self.listed_level(host)
        } else if host >= Suspicion::SUSPECT {
            host // it rises with that of a silent member, until the verdict
        } else {
            Suspicion::ABSENT
        }
    }
}

impl<'a> Seen<'a> {
    fn support(self) -> Option<Support> {
        // After a failure, only a new sign of life counts, because its host may have rebooted. But
        // the floor exists for checks that have failed.
        let has_failed = self.has_outage_failed && !self.written.is_fallback;
        if has_failed || !self.may_serve() {
            None
        } else if self.missed().is_some() || self.reason == ServiceReason::CutOff {
            Some(Support::WithoutAgent)
        } else if self.is_unconfirmed() {
            Some(Support::Unconfirmed)
        } else {
            Some(Support::Confirmed)
        }
    }

    /// Returns whether it served at the last news, and no verdict or maintenance has ended that.
    fn may_serve(self) -> bool {
        use ServiceReason::{AgentAbsent, CutOff, Outdated, Suspect};
        let Self { written, reason, .. } = self;
        // Any other reason is a conclusion about the host or the service.
        let is_open =
            reason == written.reason || matches!(reason, AgentAbsent | CutOff | Outdated | Suspect);
        written.has_served() && is_open && !self.records.is_in_maintenance(self.id)
    }

    fn is_unconfirmed(self) -> bool {
        self.may_serve() && (self.awaits_news() || self.reason == ServiceReason::Outdated)
    }

    /// Returns whether it was up before its agent restarted, which cannot tell yet.
    fn awaits_news(self) -> bool {
        self.written.was_up
    }

    /// To an agent that is cut off, all others are silent. Only an earlier verdict still counts.
    fn is_explained_by_own_cut(self, evidence: EvidenceAgainst) -> bool {
        let is_suspect = self.missed().is_some_and(Member::is_present);
        self.reason == ServiceReason::CutOff && (evidence.is_weak() || is_suspect)
    }

    /// Returns its member, unless that is up.
    fn missed(self) -> Option<&'a Member> {
        self.node.member(self.id).filter(|member| member.state.liveness != Liveness::Up)
    }

    fn look(self) -> Option<Look<'a>> {
        let Self { written, node, records, is_starting, now, .. } = self;
        let port = written.witnessed_port();
        Some(Look { member: self.missed()?, port, node, records, is_starting, now })
    }
}
