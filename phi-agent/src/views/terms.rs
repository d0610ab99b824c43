//! The names in the documents, as enums.
//!
//! The public fields are text, so that a client can read a newer agent. Code that decides uses
//! these enums instead. A new name then fails to compile until each `match` handles it.

use phi_node::internal::driver::SeedProblem;
use phi_node::internal::findings;
use phi_node::internal::proto::{self, Change, Fault};
use phi_node::internal::wire::{self, Cause, Staller};

/// Declares an enum with the name of each variant, and the variant `Unknown`.
macro_rules! terms {
    ($(#[$doc:meta])* $name:ident { $($variant:ident = $text:literal,)+ }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(crate) enum $name<'a> {
            $($variant,)+
            /// A name from a newer agent.
            Unknown(&'a str),
        }

        impl<'a> $name<'a> {
            pub(crate) fn parse(text: &'a str) -> Self {
                match text {
                    $($text => Self::$variant,)+
                    other => Self::Unknown(other),
                }
            }

            pub(crate) const fn as_str(self) -> &'a str {
                match self {
                    $(Self::$variant => $text,)+
                    Self::Unknown(text) => text,
                }
            }
        }
    };
}

terms! {
    /// Whether an agent can reach the others.
    Standing {
        Connected = "connected",
        CutOff = "cut-off",
        NotHeard = "not-heard",
    }
}

terms! {
    /// Why a member is not there.
    Reason {
        Silent = "silent",
        Refused = "refused",
        Deaf = "deaf",
        DidNotReturn = "did-not-return",
        Missing = "missing",
    }
}

terms! {
    /// The direction of a link that is broken.
    LinkFault {
        NotHeard = "not-heard",
        NotHearing = "not-hearing",
    }
}

terms! {
    /// Why a seed does not answer.
    SeedFault {
        NameNotFound = "name-not-found",
        OutOfReach = "out-of-reach",
        Refused = "refused",
        NoRoute = "no-route",
        Silent = "silent",
    }
}

terms! {
    /// Why a member may be silent for longer than usual.
    PatienceReason {
        MemberStalled = "member-stalled",
        ObserverStalled = "observer-stalled",
        Lapses = "lapses",
    }
}

terms! {
    /// An event that is no change of state.
    EventKind {
        ReasonChanged = "reason-changed",
        LinkNotHeard = "link-not-heard",
        LinkNotHearing = "link-not-hearing",
        LinkHealed = "link-healed",
        NameTaken = "name-taken",
        Restarted = "restarted",
        Renamed = "renamed",
        AddressChanged = "address-changed",
        Forgotten = "forgotten",
        Replaced = "replaced",
        CutOff = "cut-off",
        NotHeard = "not-heard",
        Connected = "connected",
        Stalled = "stalled",
        NewIdentity = "new-identity",
        MajorityHeld = "majority-held",
        MajorityLost = "majority-lost",
    }
}

terms! {
    /// What a finding says is wrong.
    FindingKind {
        Lost = "lost",
        Stalling = "stalling",
        Flapping = "flapping",
        Lossy = "lossy",
        Cut = "cut",
        Slow = "slow",
    }
}

terms! {
    /// What kind of subject a finding has.
    Scope {
        Network = "network",
        Label = "label",
        Pair = "pair",
        Host = "host",
        Link = "link",
        Links = "links",
        Service = "service",
    }
}

terms! {
    /// Which packets of its subject a finding concerns.
    Direction {
        Out = "out",
        In = "in",
        Both = "both",
        Within = "within",
    }
}

impl From<findings::Kind> for FindingKind<'_> {
    fn from(value: findings::Kind) -> Self {
        match value {
            findings::Kind::Lost => Self::Lost,
            findings::Kind::Stalling => Self::Stalling,
            findings::Kind::Flapping => Self::Flapping,
            findings::Kind::Lossy => Self::Lossy,
            findings::Kind::Cut => Self::Cut,
            findings::Kind::Slow => Self::Slow,
        }
    }
}

impl From<findings::Direction> for Direction<'_> {
    fn from(value: findings::Direction) -> Self {
        match value {
            findings::Direction::Out => Self::Out,
            findings::Direction::In => Self::In,
            findings::Direction::Both => Self::Both,
            findings::Direction::Within => Self::Within,
        }
    }
}

impl From<proto::Standing> for Standing<'_> {
    fn from(value: proto::Standing) -> Self {
        match value {
            proto::Standing::Connected => Self::Connected,
            proto::Standing::CutOff => Self::CutOff,
            proto::Standing::NotHeard => Self::NotHeard,
        }
    }
}

impl From<Fault> for LinkFault<'_> {
    fn from(value: Fault) -> Self {
        match value {
            Fault::NotHeard => Self::NotHeard,
            Fault::NotHearing => Self::NotHearing,
        }
    }
}

impl From<SeedProblem> for SeedFault<'_> {
    fn from(value: SeedProblem) -> Self {
        match value {
            SeedProblem::NameNotFound => Self::NameNotFound,
            SeedProblem::OutOfReach => Self::OutOfReach,
            SeedProblem::Refused => Self::Refused,
            SeedProblem::NoRoute => Self::NoRoute,
            SeedProblem::Silent => Self::Silent,
            _ => Self::Unknown("unknown"),
        }
    }
}

impl From<Staller> for PatienceReason<'_> {
    fn from(value: Staller) -> Self {
        match value {
            Staller::Member => Self::MemberStalled,
            Staller::Observer => Self::ObserverStalled,
        }
    }
}

impl From<&Cause> for Reason<'_> {
    fn from(cause: &Cause) -> Self {
        match cause.reason {
            _ if cause.is_missing() => Self::Missing,
            wire::Reason::Silent => Self::Silent,
            wire::Reason::Refused => Self::Refused,
            wire::Reason::Deaf => Self::Deaf,
            wire::Reason::DidNotReturn => Self::DidNotReturn,
        }
    }
}

impl EventKind<'_> {
    /// Returns the kind of `change`, or `None` for a change of state.
    pub(crate) fn of(change: &Change) -> Option<Self> {
        Some(match change {
            Change::State => return None,
            Change::Reason => Self::ReasonChanged,
            Change::Link(Some(Fault::NotHeard)) => Self::LinkNotHeard,
            Change::Link(Some(Fault::NotHearing)) => Self::LinkNotHearing,
            Change::Link(None) => Self::LinkHealed,
            Change::NameTaken { .. } => Self::NameTaken,
            Change::Restarted => Self::Restarted,
            Change::Renamed => Self::Renamed,
            Change::Moved { .. } => Self::AddressChanged,
            Change::Forgotten => Self::Forgotten,
            Change::Replaced => Self::Replaced,
            Change::Standing(proto::Standing::CutOff) => Self::CutOff,
            Change::Standing(proto::Standing::NotHeard) => Self::NotHeard,
            Change::Standing(proto::Standing::Connected) => Self::Connected,
            Change::Stalled(_) => Self::Stalled,
            Change::NewIdentity => Self::NewIdentity,
            Change::Majority(seen) if seen.is_held() => Self::MajorityHeld,
            Change::Majority(_) => Self::MajorityLost,
        })
    }
}
