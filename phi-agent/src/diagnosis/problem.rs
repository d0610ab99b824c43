//! One thing that is wrong: what, since when, and what to do.

use std::net::SocketAddr;

use phi_node::ident::Name;
use serde::Serialize;

use super::words::{self, few};
use crate::views::findings::FindingView;
use crate::views::value::with_id;

/// One thing that is wrong.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct Problem {
    #[serde(rename = "problem")]
    pub(crate) kind: Kind,
    /// The member that it is about. This can be the host itself.
    pub(crate) name: Option<Name>,
    /// Its id, if other members have the same name.
    pub(crate) id: Option<String>,
    /// The service that it is about. It runs on that member.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) service: Option<Name>,
    /// The address of that member.
    pub(crate) addr: Option<SocketAddr>,
    /// Since when, as wall-clock time for people.
    pub(crate) since: Option<String>,
    /// How long it has been so (s).
    pub(crate) age_s: Option<f64>,
    /// Whether it may be much older than that.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) since_is_bound: bool,
    /// What is wrong.
    pub(crate) what: String,
    /// What to do.
    pub(crate) advice: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) finding: Option<Box<FindingView>>,
    /// The problems that this one explains.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) beneath: Vec<Self>,
}

impl Problem {
    /// Returns a problem that is about no member, or about this host.
    pub(crate) fn new(kind: Kind, what: String, advice: impl Into<String>) -> Self {
        let (name, id, addr, since, age_s) = (None, None, None, None, None);
        let (advice, finding, beneath) = (advice.into(), None, Vec::new());
        Self {
            kind,
            name,
            service: None,
            id,
            addr,
            since,
            age_s,
            since_is_bound: false,
            what,
            advice,
            finding,
            beneath,
        }
    }

    /// Returns what it is about, for people.
    pub(crate) fn subject(&self) -> Option<String> {
        let of_finding = self.finding.as_ref().map(|it| it.subject.as_str());
        let name = of_finding.or_else(|| self.name.as_ref().map(Name::as_str))?;
        Some(with_id(name, self.id.as_deref()))
    }

    /// Returns since when it is so, for people.
    pub(crate) fn since_in_words(&self) -> Option<String> {
        Some(words::time_and_age(self.since.as_ref()?, self.age_s?, self.since_is_bound))
    }

    pub(crate) fn title(&self) -> &str {
        self.finding.as_ref().map_or_else(|| self.kind.title(), |it| &it.title)
    }

    /// Returns `host/service`.
    fn service_path(&self) -> Option<String> {
        Some(format!("{}/{}", self.subject()?, self.service.as_ref()?))
    }

    /// Lists the hosts and the services beneath it that are down.
    pub(crate) fn victims(&self) -> Vec<String> {
        let of = |kind| self.beneath.iter().filter(move |it| it.kind == kind);
        let hosts: Vec<_> = of(Kind::Down).filter_map(Self::subject).collect();
        let services: Vec<_> = of(Kind::ServiceDown).filter_map(Self::service_path).collect();
        [hosts, services].iter().filter(|it| !it.is_empty()).map(|it| few(it)).collect()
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
    /// It may work, but nothing would notice if it stopped working.
    ServiceUnwatched,
    Link,
    NameTaken,
    NotMet,
    Seed,
    Refused,
    Disk,
    Reload,
    Advertise,
    Size,
    Lost,
    Cut,
    Lossy,
    Slow,
    Stalling,
    Flapping,
    /// Of a kind that only a later version knows.
    Finding,
}

impl Kind {
    /// Returns the heading for people.
    const fn title(self) -> &'static str {
        match self {
            Self::CutOff | Self::NotHeard => "CUT OFF",
            Self::Key => "KEY",
            Self::NoMajority => "NO MAJORITY",
            Self::Down => "DOWN",
            Self::Suspect => "SUSPECT",
            Self::Missing => "MISSING",
            Self::ServiceDown => "SERVICE DOWN",
            Self::ServiceUnwatched => "SERVICE NOT WATCHED",
            Self::Link => "LINK",
            Self::NameTaken => "NAME TAKEN",
            Self::NotMet => "NOT MET",
            Self::Seed => "SEED MISSING",
            Self::Refused => "REFUSED",
            Self::Disk => "DISK",
            Self::Reload => "RELOAD FAILED",
            Self::Advertise => "WRONG ADDRESS",
            Self::Size => "TOO MANY MEMBERS",
            Self::Lost
            | Self::Cut
            | Self::Lossy
            | Self::Slow
            | Self::Stalling
            | Self::Flapping
            | Self::Finding => "FINDING",
        }
    }
}
