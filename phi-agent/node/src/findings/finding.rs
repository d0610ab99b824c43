//! One cause that explains several signs.

use std::fmt;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::{Name, NodeId};

/// The keys of labels that say where a host is, the smallest place first.
pub(super) const PLACES: [&str; 4] = ["rack", "zone", "dc", "region"];
/// The most hosts that a subject lists by name.
const LISTED_MAX: usize = 4;

#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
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
    pub hint: Option<Hint>,
    /// When it was last seen, and how long it had lasted then.
    pub seen: Timestamp,
    pub lasted: Duration,
    pub is_over: bool,
    /// When it ends unless its fault shows again. An event does not say that.
    pub ends_at: Option<Timestamp>,
    /// Whether its subject is in maintenance, so that it is no alarm. Nor does an event say that.
    pub in_maintenance: bool,
}

/// The kinds, in the order in which they explain signs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// Nearly all members of a group fell silent together.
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
    /// The ends of several bad links, if no cause stands out. Sorted by name.
    Among(Vec<Who>),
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
    /// Only between the members of a group.
    Within,
}

/// Something that the agent knows about the host of a finding, and that changes the advice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Hint {
    /// This other member has the same address.
    SharesAddress(Name),
    /// It is the agent's own host. Its failures are then losses of contact with the majority.
    IsOwn,
    /// It flaps because its agent stalls.
    Stalls,
}

/// Returns whether labels with this key say where a host is, and so what power and switches it has.
#[must_use]
pub fn is_place(key: &Name) -> bool {
    PLACES.contains(&key.as_str())
}

impl Finding {
    /// Returns whether `later` is this finding again. Without a cause, the bad links may vary.
    pub(super) fn is(&self, later: &Self) -> bool {
        self.kind == later.kind
            && match (&self.subject, &later.subject) {
                (Subject::Among(all), Subject::Among(_) | Subject::Link(_)) => {
                    later.subject.hosts().iter().all(|it| all.contains(it))
                }
                (first, second) => first == second,
            }
    }
}

impl Subject {
    /// Returns the hosts that it names one by one.
    #[must_use]
    pub fn hosts(&self) -> &[Who] {
        match self {
            Self::Network | Self::Label(..) | Self::Pair(..) => &[],
            Self::Host(host) | Self::Service(host, _) => std::slice::from_ref(host),
            Self::Link(ends) => ends,
            Self::Among(all) => all,
        }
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

impl Direction {
    /// Returns its name, as in all output.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Out => "out",
            Self::In => "in",
            Self::Both => "both",
            Self::Within => "within",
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
            Self::Among(all) => {
                let names: Vec<&str> = all.iter().map(|it| it.name.as_str()).collect();
                match names.split_at(names.len().saturating_sub(1).min(LISTED_MAX)) {
                    (first, [last]) => write!(f, "{} and {last}", first.join(", ")),
                    (first, rest) => write!(f, "{} and {} more", first.join(", "), rest.len()),
                }
            }
            Self::Service(host, service) => write!(f, "{}/{service}", host.name),
        }
    }
}
