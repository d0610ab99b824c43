//! Decides what a new process does with each member that the last process has saved.
//!
//! `web1` restarts, and its disk lists `db1` as up and `db2` as left. `db1` must count against the
//! majority until `web1` knows more, and its address is a way back into the cluster. `db2` only
//! needs its entry again. If the settings of `web1` have changed, both may belong to a cluster that
//! `web1` is no longer in.

use std::net::SocketAddr;

use super::moves::PossibleMove;
use super::setup::Setup;
use crate::proto::absent::Absent;
use crate::proto::config::MembersMax;
use crate::proto::io::REMEMBERED_MAX;
use crate::wire::{Presence, WireState};

/// The saved members, sorted by what becomes of them.
#[derive(Debug)]
pub(crate) struct Restored<'a> {
    /// The members that had left. They go straight into the table.
    pub(crate) left: Vec<&'a Presence>,
    /// Unless they had expired, these count until this node learns what became of them.
    pub(crate) remembered: Vec<&'a Presence>,
    /// Where this node says hello. The members that were up come first.
    pub(crate) contacts: Vec<SocketAddr>,
    pub(crate) possible_move: Option<PossibleMove>,
}

impl<'a> Restored<'a> {
    /// Sorts the members that were `saved` together with the `earlier` setup.
    pub(crate) fn new(saved: &'a [Presence], earlier: Option<Setup>, current: &Setup) -> Self {
        let has_new_seeds = earlier.as_ref().is_some_and(|earlier| earlier.seeds != current.seeds);
        let (mut left, mut remembered, mut to_contact) = (Vec::new(), Vec::new(), Vec::new());
        for member in saved.iter().take(MembersMax::MAX) {
            match Absent::on_disk(member) {
                Absent::Left => left.push(member),
                // The new seeds may be those of another cluster, and this node would merge the two.
                Absent::Parted if has_new_seeds => {}
                Absent::Parted => to_contact.push(member),
                Absent::Remembered
                | Absent::Missing
                | Absent::Away
                | Absent::Down { .. }
                | Absent::Expired => {
                    remembered.push(member);
                    to_contact.push(member);
                }
            }
        }
        let possible_move = earlier
            .filter(|earlier| !earlier.fits(current))
            .map(|earlier| PossibleMove::new(earlier, remembered.iter().copied()));
        if possible_move.is_some() {
            left.clear(); // they would spread to a cluster that never knew them
        }
        to_contact.sort_by_key(|member| member.wire_state != WireState::Alive);
        let contacts = to_contact.iter().take(REMEMBERED_MAX).map(|member| member.addr).collect();
        Self { left, remembered, contacts, possible_move }
    }
}
