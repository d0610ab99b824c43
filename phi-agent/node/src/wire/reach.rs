//! Whether one witness still reaches the host of an absent member, and the ports of its services.
//!
//! Unlike a [`Trial`](super::trial::Trial), this needs no majority, so only routing may use it.

use std::num::NonZeroU16;

use bincode::{Decode, Encode};

use crate::ident::NodeId;

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ReachReport {
    pub(crate) subject: NodeId,
    /// The start in which the subject is absent.
    pub(crate) start: u64,
    /// The checks that have a result. The port `None` stands for the host check.
    pub(crate) results: Vec<(Option<NonZeroU16>, Reach)>,
}

/// The state of a check that has worked before, from the best to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub(crate) enum Reach {
    Answers,
    /// The last few connects got no answer. That may be a blip of the network.
    Unanswered,
    /// The port refuses connections, or no answer has come for longer than a blip.
    Gone,
}

impl ReachReport {
    pub(crate) fn result(&self, port: Option<NonZeroU16>) -> Option<Reach> {
        self.results.iter().find(|(checked, _)| *checked == port).map(|(_, reach)| *reach)
    }

    pub(crate) fn has_failure(&self) -> bool {
        self.results.iter().any(|(_, reach)| *reach != Reach::Answers)
    }
}
