//! What one witness found out about an absent member: by checking its host and its ports.

use std::num::NonZeroU16;

use bincode::{Decode, Encode};

use crate::ident::{Incarnation, NodeId};

/// The most ports of absent members that one witness checks.
pub(crate) const PORTS_MAX: usize = 64;

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Trial {
    pub(crate) subject: NodeId,
    /// The incarnation in which the subject is absent.
    pub(crate) incarnation: Incarnation,
    /// Whether the witness was chosen as one that is no neighbour of the subject.
    pub(crate) is_outsider: bool,
    /// Whether datagrams of the subject's agent still arrive, here or at a member that vouches.
    pub(crate) hears: bool,
    pub(crate) host: Outcome,
    pub(crate) ports: Vec<(NonZeroU16, Outcome)>,
}

/// The result of the latest connects to one address, from the best to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub(crate) enum Outcome {
    Answers,
    /// It is too early to say.
    Open,
    /// The first few have failed.
    Tried,
    /// All have failed, but none is known to have ever worked.
    Exhausted,
    /// All have failed, although they worked before.
    Lost,
}

impl Trial {
    /// Returns the outcome for a port, or for the host.
    pub(crate) fn outcome(&self, port: Option<NonZeroU16>) -> Outcome {
        let Some(port) = port else { return self.host };
        self.ports.iter().find(|it| it.0 == port).map_or(Outcome::Open, |it| it.1)
    }

    pub(crate) fn outcomes(&self) -> impl Iterator<Item = Outcome> {
        self.ports.iter().map(|it| it.1).chain([self.host])
    }
}
