//! Remembers how far a long table of members has been sent, so that the rest can follow later.
//!
//! `web3` *pulls*, or asks for, the table of `db1`, which lists 2,000 members that are down. The
//! traffic budget of `db1` runs out in the middle. If each pull began again with the first member,
//! `web3` would never get the last ones. So `db1` keeps a [`Transfer`] with the last member that it
//! has sent.

use std::collections::VecDeque;

use crate::ident::{NodeId, SessionId};
use crate::proto::table::digest::Parts;
use crate::wire::Digest;

/// The most transfers at a time. They share one budget, so more of them would only all be slow. A
/// further asker must pull again.
const TRANSFERS_MAX: usize = 16;

#[derive(Debug, Default)]
pub(crate) struct Transfers(VecDeque<Transfer>);

/// What is left of one section of an answer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Transfer {
    pub(crate) to: NodeId,
    /// The process that has asked. The next one needs the section from its start.
    pub(crate) session: SessionId,
    pub(crate) wanted: Wanted,
    pub(crate) section: Section,
    /// The last member that was sent. They go in the order of their ids.
    pub(crate) cursor: Option<NodeId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Section {
    /// The members that count: first those that are away or down, then those that are present.
    Counted,
    /// The members that have left.
    Left,
}

/// The parts of the table that a pull asks for, for each kind of member.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wanted {
    /// The parts from which absent members, and those that have left, are wanted.
    pub(crate) gone: Parts,
    /// The parts from which present members are wanted.
    pub(crate) present: Parts,
    /// The parts whose hash is zero in the pull. They are kept apart from `gone`, because most
    /// parts are empty in a small cluster, and a pull must not draw a long history each time.
    pub(crate) zero: Parts,
}

impl Wanted {
    pub(crate) fn new(theirs: &Digest, own: &Digest) -> Self {
        let parts = |holds: fn(u32, u32) -> bool| -> Parts {
            let pairs = theirs.0.into_iter().zip(own.0).enumerate();
            pairs.map(|(part, (theirs, own))| Parts::from(holds(theirs, own)) << part).sum()
        };
        let differing = parts(|theirs, own| theirs != own);
        // An inverted hash says that the asker knows the same present members, and wants only the
        // others.
        let complement = parts(|theirs, own| theirs == !own);
        let zero = parts(|theirs, _| theirs == 0);
        Self {
            gone: if zero == Parts::MAX { zero } else { differing },
            present: differing & !complement | zero,
            zero,
        }
    }
}

impl Transfer {
    /// Returns the parts through which the cursor moves.
    pub(crate) const fn parts(&self) -> Parts {
        let is_first_burst = matches!(self.section, Section::Counted) && self.cursor.is_none();
        if is_first_burst { self.wanted.gone | self.wanted.zero } else { self.wanted.gone }
    }
}

impl Transfers {
    /// Lets `transfer` wait for its next turn. Without room, the asker must pull again.
    pub(crate) fn push(&mut self, transfer: Transfer) {
        if self.0.len() < TRANSFERS_MAX {
            self.0.push_back(transfer);
        }
    }

    /// Returns the transfer that answers a new pull. If an unfinished one for the same asker covers
    /// the wanted parts, the answer continues from its cursor.
    pub(crate) fn merge(&mut self, new: Transfer) -> Transfer {
        let is_same = |old: &Transfer| old.session == new.session && old.section == new.section;
        let index = self.0.iter().position(is_same);
        match index.and_then(|index| self.0.remove(index)) {
            Some(old) if new.wanted.gone & !old.wanted.gone == 0 => {
                let wanted = Wanted { gone: old.wanted.gone, ..new.wanted };
                Transfer { wanted, ..old }
            }
            Some(_) | None => new,
        }
    }

    /// Removes and returns all transfers. Those that a node needs in order to join come first.
    pub(crate) fn take(&mut self) -> Vec<Transfer> {
        let mut all = Vec::from(std::mem::take(&mut self.0));
        all.sort_by_key(|transfer| transfer.section == Section::Left);
        all
    }
}
