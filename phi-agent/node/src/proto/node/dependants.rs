//! Finds the groups of members that reach each other only through this node.
//!
//! `web1` runs containers whose agents reach only `web1`, and the cluster also has `db1` and `db2`.
//! If `web1` left permanently, the containers and the other hosts would keep counting each other as
//! down. So one group must leave before `web1` does.
//!
//! `web1` itself reaches both groups, and cannot see the gap. So each member names in its *record*,
//! the data that it publishes about itself, its *single-source* members: those that it does not
//! reach, and knows from the reports of only one other member. `web1` learns of the gap from those
//! records, but cannot tell which group should stay.

use super::Node;
use crate::proto::send::greeting::storm;
use crate::proto::table::Member;
use crate::wire::List;

/// The fewest *beats*, or heartbeat intervals, between two updates of the single-source members in
/// this node's record. Each update sends a record to all members, so changes that come together
/// should share one. A longer time would leave the others unaware of a gap for longer.
const BEATS_BETWEEN_UPDATES_MIN: u64 = 5;
/// The time between two updates grows by one beat for every 100 members. An update walks the whole
/// table of members, so this keeps the work per beat small in a large cluster.
const MEMBERS_PER_EXTRA_BEAT: u64 = 100;

impl Node {
    /// Returns each pair of running members in which the first counts the second, but reaches it
    /// only through this node, which has had a handshake with both. There are none if it can leave
    /// without harm.
    pub(crate) fn linked_pairs(&self) -> Vec<(&Member, &Member)> {
        let names = |member: &Member| {
            let record = self.records().current(member.id);
            record.map_or(&[][..], |record| record.single_source.as_slice())
        };
        let linked = |id| self.members.get(id).filter(|member| member.is_established());
        let mut pairs = Vec::new();
        for member in self.members.established() {
            let named = names(member).iter().copied().filter_map(linked);
            pairs.extend(named.filter(|to| self.members.is_up(to.id)).map(|to| (member, to)));
        }
        // A single container names all other hosts, but they do not count it, and lose nothing. A
        // program on loopback trusts the addresses of its host, and so names no member in turn.
        let do_both_count = |(member, other): &(&Member, &Member)| {
            names(other).contains(&member.id) || other.path.source.ip().is_loopback()
        };
        if pairs.iter().any(do_both_count) { pairs } else { Vec::new() }
    }

    /// Names the members that rest on one source in the record of this node.
    pub(super) fn publish_single_sources(&mut self) {
        let beats = BEATS_BETWEEN_UPDATES_MIN + self.members.len() as u64 / MEMBERS_PER_EXTRA_BEAT;
        if !self.net.cx.me.beat().is_multiple_of(beats) {
            return;
        }
        // An overrun seed is silent too, and a record from each new member would add to its load.
        let is_storm_over = |member: &&Member| {
            storm::ends_at(member.addr, &self.members, &self.net) <= self.net.cx.now
        };
        let members = self.members.present().filter(|member| member.is_unroutable());
        let named = members.filter(is_storm_over);
        let ids = List::first_of(named.map(|member| member.id).collect::<Vec<_>>());
        if self.records().draft().single_source != ids {
            self.edit_record(self.net.cx.now).single_source = ids;
        }
    }
}
