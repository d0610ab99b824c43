//! Why a list leaves out a member or an instance. It is for people: no rule depends on it.

use std::fmt;

use crate::proto::Liveness;
use crate::wire::service::ServiceReason;

/// Its text is a clause about one member or instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Exclusion {
    Member(Liveness),
    Service(ServiceReason),
    Warning,
    Flapping,
    LocalOnly,
    /// Only the word of one other member shows where its member is.
    SingleSource,
    PortRefuses,
    SilentAgent,
    AddressTaken,
    /// Its agent has ended, and the witnesses no longer reach it.
    Unreached,
}

impl fmt::Display for Exclusion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Member(liveness) => write!(f, "it is {}", liveness.as_str()),
            Self::Service(reason) => f.write_str(&reason.why(None)),
            Self::Warning => f.write_str("its host is silent, and under a warning"),
            Self::Flapping => f.write_str("it flaps"),
            Self::LocalOnly => f.write_str("it listens only on loopback"),
            Self::SingleSource => f.write_str("only one other member reaches it"),
            Self::PortRefuses => f.write_str("its port refuses connections"),
            Self::SilentAgent => f.write_str("its agent is silent"),
            Self::AddressTaken => f.write_str("another member has its address"),
            Self::Unreached => f.write_str("its agent has stopped, and connections to it fail"),
        }
    }
}
