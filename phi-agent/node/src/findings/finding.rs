//! One cause that explains several signs.

use std::fmt;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::{Name, NodeId};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    pub kind: Kind,
    pub subject: Subject,
    pub direction: Option<Direction>,
    /// Loss in thousandths, a time in milliseconds, or a number of failures.
    pub amount: u32,
    /// The links or members that show the fault, and how many could.
    pub share: (usize, usize),
    /// Whether only probes show it, and no heartbeats.
    pub is_probed: bool,
    /// The other values of the label whose members reach both of a pair.
    pub bridges: Vec<String>,
    /// When it was last seen, and how long it had lasted then.
    pub seen: Timestamp,
    pub lasted: Duration,
    pub is_over: bool,
}

/// The kinds, in the order in which they explain signs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// Most members of a label are down.
    Lost,
    Stalling,
    Flapping,
    Lossy,
    Cut,
    Slow,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    Network,
    /// The key and the value of a label.
    Label(Name, String),
    /// The links between two values of one label.
    Pair(Name, [String; 2]),
    Host(Who),
    Link([Who; 2]),
    Service(Who, Name),
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Who {
    pub name: Name,
    pub id: NodeId,
}

/// Seen from the subject, or from the first of two.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    Out,
    In,
    Both,
}

impl Finding {
    pub(super) fn is(&self, other: &Self) -> bool {
        (self.kind, &self.subject) == (other.kind, &other.subject)
    }
}

impl Kind {
    pub const ALL: [Self; 6] =
        [Self::Lost, Self::Stalling, Self::Flapping, Self::Lossy, Self::Cut, Self::Slow];

    /// Returns its name, as in all output.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Lost => "lost",
            Self::Stalling => "stalling",
            Self::Flapping => "flapping",
            Self::Lossy => "lossy",
            Self::Cut => "cut",
            Self::Slow => "slow",
        }
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Network => f.write_str("the network"),
            Self::Label(key, value) => write!(f, "{key}={value}"),
            Self::Pair(key, [a, b]) => write!(f, "{key}={a} and {key}={b}"),
            Self::Host(host) => write!(f, "{}", host.name),
            Self::Link([a, b]) => write!(f, "{} and {}", a.name, b.name),
            Self::Service(host, service) => write!(f, "{}/{service}", host.name),
        }
    }
}
