//! Holds the evidence that this node reaches most members, and updates it when a member changes.
//!
//! `web1` holds a majority only while it has a *proof*: recent answers from more than half of the
//! members. When `db1` goes down or is forgotten, `web1` must drop its answer, stop waiting for it,
//! and perhaps choose another *spare*, a member that it keeps ready to pass it a proof. [`Tally`]
//! passes each such change to these parts:
//!
//! | module | what it holds |
//! |---|---|
//! | [`proof`] | the answers, and the newest proof that most members are on this side |
//! | [`poll`] | the questions that this node has sent, and those that are due |
//! | [`line`](mod@line) | the order in which members take over collecting the proof for all |
//! | [`spares`] | the members that can pass a proof on if the neighbours cannot |
//! | [`arrivals`] | when the recent proofs have arrived |

mod arrivals;
mod line;
pub(crate) mod poll;
pub(crate) mod proof;
mod spares;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::state::Liveness;
use crate::wire::Interval;
use arrivals::Arrivals;
use poll::Poll;
use proof::Proofs;
use spares::Spares;

/// The answers that this node has, and its questions.
#[derive(Debug, Default)]
pub(crate) struct Tally {
    pub(crate) proofs: Proofs,
    pub(crate) arrivals: Arrivals,
    pub(crate) poll: Poll,
    pub(crate) spares: Spares,
    /// How often the neighbours answer, as of the last beat. It is at least this node's interval.
    pub(crate) echo_interval: Option<Interval>,
    /// Whether the table listed a majority at the last count.
    pub(crate) was_listed: bool,
}

impl Tally {
    /// Records the new state of `id`. A member that is no longer up must answer again.
    pub(crate) fn on_state(&mut self, id: NodeId, liveness: Liveness) {
        self.spares.on_change(id);
        if liveness != Liveness::Up {
            self.proofs.drop_answer(id);
            self.poll.forget(id);
        }
    }

    /// Drops all about a member that has left the table.
    pub(crate) fn forget(&mut self, id: NodeId) {
        self.proofs.forget(id);
        self.spares.on_change(id);
        self.poll.forget(id);
    }

    /// Returns the date of the newest proof.
    pub(crate) fn proved_since(&self) -> Option<Timestamp> {
        self.proofs.newest().map(|proof| proof.since)
    }

    /// Starts again without any answer.
    pub(crate) fn void(&mut self, now: Timestamp) {
        self.proofs.void_before(now);
        self.poll.restart();
    }
}
