//! The members that the rest of the cluster knows only through this node.
//!
//! They must leave before it does, or no other member hears of that, and all keep counting them.
//! This node has met both groups, so it learns of the gap only from the records of the others.

use std::cmp::Reverse;

use super::Node;
use crate::proto::send::storm;
use crate::proto::state::Liveness;
use crate::proto::table::Member;
use crate::wire::List;

/// The fewest beats between two looks. Each change sends a record to all members, and many members
/// can change at once.
const LOOK_BEATS: u64 = 5;
/// The members that one beat looks at, on average. So a large table is looked at less often.
const LOOKED_AT_PER_BEAT: u64 = 100;

impl Node {
    /// Returns the running members that only this node connects with the rest of the cluster.
    pub(crate) fn dependants(&self) -> Vec<&Member> {
        // Each group knows the other only through this node, so one member must stand for the rest.
        let outwardness = |member: &&Member| {
            let addr = member.path.source;
            let is_seed = self.net.contacts().is_seed(addr);
            let is_lasting = !member.labels.is_ephemeral();
            let age = member.runs_for(self.net.cx.now);
            (!addr.ip().is_loopback(), is_seed, is_lasting, age, Reverse(member.since))
        };
        let records = self.records();
        let outsider = self.members.met().max_by_key(outwardness);
        let record = outsider.and_then(|outsider| records.current(outsider.id));
        let ids = record.map_or(&[][..], |record| record.single_source.as_slice());
        let named = ids.iter().filter_map(|id| self.members.get(*id));
        // The source of a member that this node has not met is another host.
        named
            .filter(|member| member.is_established() && member.state.liveness == Liveness::Up)
            .collect()
    }

    /// Names the members that rest on one source in the record of this node.
    pub(super) fn publish_single_sources(&mut self) {
        let beats = LOOK_BEATS + self.members.len() as u64 / LOOKED_AT_PER_BEAT;
        if !self.net.cx.me.beat().is_multiple_of(beats) {
            return;
        }
        // An overrun seed is silent too, and a record from each new member would add to its load.
        let is_storm_over = |member: &&Member| {
            storm::ends_at(member.addr, &self.members, &self.net) <= self.net.cx.now
        };
        let members = self.members.present().filter(|member| member.rests_on_one_source());
        let named = members.filter(is_storm_over);
        let ids = List::first_of(named.map(|member| member.id).collect::<Vec<_>>());
        if self.records().draft().single_source != ids {
            self.edit_record(self.net.cx.now).single_source = ids;
        }
    }
}
