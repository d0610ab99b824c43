//! One thing that is wrong: what, since when, and what to do.

use std::net::SocketAddr;

use serde::Serialize;

use crate::ident::Name;

/// One thing that is wrong.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct Problem {
    #[serde(rename = "problem")]
    pub(crate) kind: Kind,
    /// The member that it is about. This can be the host itself.
    pub(crate) name: Option<Name>,
    /// Its id, if other members have the same name.
    pub(crate) id: Option<String>,
    /// The address of that member.
    pub(crate) addr: Option<SocketAddr>,
    /// Since when, as wall-clock time for people.
    pub(crate) since: Option<String>,
    /// How long it has been so (s).
    pub(crate) age_s: Option<f64>,
    /// What is wrong.
    pub(crate) what: String,
    /// What to do.
    pub(crate) advice: String,
}

impl Problem {
    /// Returns a problem that is about no member, or about this host.
    pub(crate) fn new(kind: Kind, what: String, advice: impl Into<String>) -> Self {
        let (name, id, addr, since, age_s) = (None, None, None, None, None);
        Self { kind, name, id, addr, since, age_s, what, advice: advice.into() }
    }
}

/// The kinds of problems.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Kind {
    CutOff,
    NotHeard,
    Key,
    NoMajority,
    Down,
    Suspect,
    Missing,
    ServiceDown,
    Link,
    NameTaken,
    NotMet,
    Seed,
    Refused,
    Disk,
    Reload,
}

impl Kind {
    /// Returns the heading for people.
    pub(crate) const fn title(self) -> &'static str {
        match self {
            Self::CutOff | Self::NotHeard => "CUT OFF",
            Self::Key => "KEY",
            Self::NoMajority => "NO MAJORITY",
            Self::Down => "DOWN",
            Self::Suspect => "SUSPECT",
            Self::Missing => "NOT BACK",
            Self::ServiceDown => "SERVICE DOWN",
            Self::Link => "LINK",
            Self::NameTaken => "NAME TAKEN",
            Self::NotMet => "NOT MET",
            Self::Seed => "SEED MISSING",
            Self::Refused => "REFUSED",
            Self::Disk => "DISK",
            Self::Reload => "RELOAD FAILED",
        }
    }
}
