//! Names the protective rules of the protocol, the *safeguards*, so that tests can switch each off.
//!
//! For example, [`Safeguard::Isolation`] keeps `web1` from accusing all its neighbours when its own
//! cable is pulled. To show that the rule is needed, the simulator runs without it, and expects
//! something to break. In a build without the simulator there are no switches.

use std::time::Duration;

use super::{FORGET_AFTER, SizeLimit};

/// A rule of the protocol, named by what it does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Safeguard {
    /// More than half of the voters must accuse a member.
    Majority,
    /// A member that others believe to be dead contradicts them with a higher incarnation.
    Refutation,
    /// A node that hears no other member accuses none.
    Isolation,
    /// A stall of the node itself is credited to all members.
    PauseCredit,
    /// The silence timeout grows with the node's own stalls.
    OwnStalls,
    /// The silence timeout grows with the stalls that the subject declares.
    DeclaredStalls,
    /// Observers tell each other when they last heard the accused.
    Vouches,
    /// A message "port unreachable" is a sign of a dead process.
    Refusals,
    /// Suspects do not decide about others.
    SuspectsAbstain,
    /// Accusations reach all neighbours of the accuser.
    Flood,
    /// A verdict from the other side of a partition changes nothing, but the member hears about it.
    Notices,
    /// An observer that is the only voter waits longer.
    SoleElectorWaits,
    /// Helpers for probes are drawn at random.
    RandomHelpers,
    /// Other members probe a silent one, too.
    IndirectProbes,
    /// Rumors are piggybacked on all messages.
    Riding,
    /// Members that have just completed a handshake compare their tables at once.
    HelloPull,
    /// Only a heartbeat that is newer than all before counts.
    Sequence,
    /// A member that was away has no vote for a while.
    ReturnedAbstain,
    /// Neighbours get their heartbeats one after another, not all at once.
    Turns,
    /// Members that are no neighbours check an absent member's host, too.
    Outsiders,
    /// A host whose agent is still heard has not failed.
    StillHeard,
    /// That the host check works is written into the host's own record.
    HostFact,
    /// The silence of `phi beat` is no evidence about its service.
    LostReporter,
    /// After an announced reboot, services stay in maintenance until they are up again.
    AwaitedServices,
    /// A member expires by the age that others hand on, however young this process is.
    InheritedAge,
    /// A node asks what has become of its absent members, and for the tombstones that it lacks.
    Lookups,
    /// An answer to a pull that was cut short goes on where it stopped.
    ResumedPages,
    /// A node accuses deaf members as long as any member hears it, even if they are the majority.
    OneWayVerdicts,
    /// A new member replaces a remembered one only if it has both its address and its name.
    SameName,
    /// A majority needs recent answers of more than half of the known members.
    RollCall,
    /// A member that gets answers from the subject of a trial tells the witnesses.
    Objections,
    /// An answer that counts for the majority can come through a member that has itself answered.
    RelayedAnswers,
    /// An address at which an earlier process has completed a handshake is tried while its member
    /// counts.
    VerifiedAddresses,
    /// A node whose neighbours are behind broken links compares its table with that of its helper.
    HelperPulls,
    /// Answers pass the newest proof of the majority on, so that only one member has to ask.
    SharedProofs,
    /// The silence timeout grows for a member that has repeatedly fallen silent and come back.
    Lapses,
    /// The last record and the leave of an absent member are sent until each neighbour has them.
    RepeatedNews,
    /// An agent that stops waits until a member has confirmed its last record and its leave.
    ConfirmedLeave,
    /// A recovery in the last record of an absent agent ends the outage of its service.
    LastRecovery,
    /// A helper passes a vouch back to the members that have asked it.
    RelayedVouches,
    /// A request for help goes the way by which the last news of its subject has come.
    Routes,
    /// The loss of a host is confirmed only with a proof of the majority that is newer.
    FreshProof,
    /// Its failure is confirmed only when the witnesses have checked again after that proof.
    Recheck,
    /// A member that stops hands the recent stops of others to the member that confirms it.
    Handover,
    /// An equal digest of records from the preferred helper, which leads around broken links,
    /// counts like one from a neighbour.
    BridgeDigest,
}

impl Safeguard {
    /// All safeguards, each with the name by which a run of the simulator switches it off.
    pub const ALL: [(&'static str, Self); 45] = [
        ("majority", Self::Majority),
        ("refutation", Self::Refutation),
        ("isolation", Self::Isolation),
        ("pause-credit", Self::PauseCredit),
        ("own-stalls", Self::OwnStalls),
        ("declared-stalls", Self::DeclaredStalls),
        ("vouches", Self::Vouches),
        ("refusals", Self::Refusals),
        ("suspects-abstain", Self::SuspectsAbstain),
        ("flood", Self::Flood),
        ("notices", Self::Notices),
        ("sole-elector-waits", Self::SoleElectorWaits),
        ("random-helpers", Self::RandomHelpers),
        ("indirect-probes", Self::IndirectProbes),
        ("riding", Self::Riding),
        ("hello-pull", Self::HelloPull),
        ("sequence", Self::Sequence),
        ("returned-abstain", Self::ReturnedAbstain),
        ("turns", Self::Turns),
        ("outsiders", Self::Outsiders),
        ("still-heard", Self::StillHeard),
        ("host-fact", Self::HostFact),
        ("lost-reporter", Self::LostReporter),
        ("awaited-services", Self::AwaitedServices),
        ("inherited-age", Self::InheritedAge),
        ("lookups", Self::Lookups),
        ("resumed-pages", Self::ResumedPages),
        ("one-way-verdicts", Self::OneWayVerdicts),
        ("same-name", Self::SameName),
        ("roll-call", Self::RollCall),
        ("shared-proofs", Self::SharedProofs),
        ("objections", Self::Objections),
        ("relayed-answers", Self::RelayedAnswers),
        ("verified-addresses", Self::VerifiedAddresses),
        ("helper-pulls", Self::HelperPulls),
        ("lapses", Self::Lapses),
        ("repeated-news", Self::RepeatedNews),
        ("confirmed-leave", Self::ConfirmedLeave),
        ("last-recovery", Self::LastRecovery),
        ("hearsay", Self::RelayedVouches),
        ("routes", Self::Routes),
        ("fresh-proof", Self::FreshProof),
        ("recheck", Self::Recheck),
        ("handover", Self::Handover),
        ("bridge-digest", Self::BridgeDigest),
    ];

    #[cfg(feature = "sim")]
    const fn bit(self) -> u64 {
        1 << self as u32
    }
}

/// The safeguards that are on: all, unless the simulator switches some off.
#[cfg(feature = "sim")]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Safeguards {
    off: u64,
    /// Whether the limits that depend on size are those for a few dozen members.
    has_shrunk_limits: bool,
    /// Whether a short `forget-after` stands for the default, so that hosts expire within a run.
    has_short_days: bool,
}

#[cfg(feature = "sim")]
impl Safeguards {
    /// Switches one safeguard off.
    #[cfg(any(test, feature = "sim"))]
    pub(crate) const fn without(self, safeguard: Safeguard) -> Self {
        Self { off: self.off | safeguard.bit(), ..self }
    }

    pub(crate) const fn with_shrunk_limits(self) -> Self {
        Self { has_shrunk_limits: true, ..self }
    }

    pub(crate) const fn with_short_days(self) -> Self {
        Self { has_short_days: true, ..self }
    }

    pub(crate) const fn usual_forget_after(self) -> Duration {
        if self.has_short_days { Duration::ZERO } else { FORGET_AFTER }
    }

    pub(crate) const fn limit(self, limit: SizeLimit) -> usize {
        if self.has_shrunk_limits { limit.shrunk } else { limit.usual }
    }

    pub(crate) const fn has(self, safeguard: Safeguard) -> bool {
        self.off & safeguard.bit() == 0
    }
}

/// All safeguards.
#[cfg(not(feature = "sim"))]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Safeguards;

#[cfg(not(feature = "sim"))]
impl Safeguards {
    #[expect(clippy::unused_self, reason = "the simulator's asks itself")]
    pub(crate) const fn has(self, _safeguard: Safeguard) -> bool {
        true
    }

    #[expect(clippy::unused_self, reason = "the simulator's asks itself")]
    pub(crate) const fn limit(self, limit: SizeLimit) -> usize {
        limit.usual
    }

    #[expect(clippy::unused_self, reason = "the simulator's asks itself")]
    pub(crate) const fn usual_forget_after(self) -> Duration {
        FORGET_AFTER
    }
}

#[cfg(all(test, feature = "sim"))]
mod tests {
    use super::*;

    /// Goal: each switch turns off its own rule and no other one.
    #[test]
    fn switches_are_independent() {
        for (name, safeguard) in Safeguard::ALL {
            let without = Safeguards::default().without(safeguard);
            let off: Vec<_> =
                Safeguard::ALL.into_iter().filter(|(_, other)| !without.has(*other)).collect();
            assert_eq!(off, [(name, safeguard)]);
        }
    }
}
