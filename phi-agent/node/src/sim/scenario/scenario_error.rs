//! Errors of scenarios that do not concern the text of a file.

use thiserror::Error;

use crate::sim::place::HOSTS_MAX;

/// A scenario cannot run at this size.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum SizeError {
    /// There are no members, or too many.
    #[error("{nodes} members are not possible; use 1 to {}", HOSTS_MAX / 2)]
    Nodes {
        /// The requested number.
        nodes: usize,
    },
    /// The duration is zero or too long.
    #[error("the duration must be above 0 and at most a year")]
    Duration,
    /// A fault names a member that does not exist.
    #[error("the fault `{fault}` names member {missing}, but the last of {nodes} is {}", nodes - 1)]
    Missing {
        /// The fault.
        fault: &'static str,
        /// The member.
        missing: usize,
        /// The number of members.
        nodes: usize,
    },
}

/// No safeguard has this name.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("unknown safeguard {name:?}; did you mean {nearest:?}? --list shows all")]
pub struct UnknownSafeguard {
    /// The requested name.
    pub name: String,
    /// The most similar name.
    pub nearest: &'static str,
}

/// No shipped scenario has this name.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("unknown scenario {name:?}; did you mean {nearest:?}? --list shows all")]
pub struct UnknownScenario {
    /// The requested name.
    pub name: String,
    /// The most similar name.
    pub nearest: &'static str,
}
