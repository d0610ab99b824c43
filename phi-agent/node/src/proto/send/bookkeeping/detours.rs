//! Remembers which members help this node around broken links, and which members it helps itself.
//!
//! Suppose that `a1` and `b1` are in two sites that have lost each other, while `hub1` still
//! reaches both. `a1` asks other members, its *helpers*, to probe `b1`, and only `hub1` can answer
//! with a *vouch*: "I still hear `b1`". Helpers that are drawn at random rarely include `hub1`, so
//! both sides remember it:
//!
//! - `a1` keeps the member that vouched last as its *preferred helper*, and asks it each time.
//! - `hub1` keeps the members that keep asking it, such as `a1`, as its *dependants*.
//!
//! News travels the same way: a node also gossips with its preferred helper and its dependants.

use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::deadlines::Deadlines;
use crate::proto::table::{Member, Table};
use crate::proto::timing;

/// The most helpers that a node remembers. One is not enough: if links heal one by one, each silent
/// member may need another helper. But a retry asks all of them, so each costs traffic.
const HELPERS_MAX: usize = 3;

/// The members that lead around broken links.
#[derive(Debug, Default)]
pub(crate) struct Detours {
    /// The members that last vouched for a silent one, and when. The newest comes first.
    helpers: Vec<(NodeId, Timestamp)>,
    /// The member that this node heard last.
    last_heard: Option<NodeId>,
    /// The members that have lately got a vouch from this node.
    helped: Deadlines<NodeId>,
    /// Those among `helped` that got their first vouch only a moment ago. They are no dependants
    /// yet, because packet loss can explain a few requests.
    new: Deadlines<NodeId>,
}

impl Detours {
    /// Records that `helper` has heard a member that this node does not hear.
    pub(crate) fn on_vouch(&mut self, helper: NodeId, now: Timestamp) {
        self.helpers.retain(|(id, _)| *id != helper);
        self.helpers.insert(0, (helper, now));
        self.helpers.truncate(HELPERS_MAX);
    }

    /// Returns the helpers that have worked lately, the newest first.
    pub(crate) fn helpers(&self, own: Duration, now: Timestamp) -> impl Iterator<Item = NodeId> {
        let from = now - timing::HELPER_MEMORY.of(own);
        self.helpers.iter().filter(move |(_, at)| *at > from).map(|(id, _)| *id)
    }

    pub(crate) const fn on_heard(&mut self, id: NodeId) {
        self.last_heard = Some(id);
    }

    /// Returns the member that was heard last, if no neighbour is heard. It may be a *hub*: this
    /// node's only link to the cluster.
    ///
    /// A random draw would need many seconds to find one hub among 1,000 members. But the hub
    /// probes this node before it believes the others' verdict about it, and so shows itself.
    pub(crate) fn likely_hub(&self, table: &Table, now: Timestamp) -> Option<NodeId> {
        let hears_neighbour = table.neighbours().filter_map(Member::active_watch).any(|watch| {
            let silence_max = timing::ISOLATED_SILENCE.of(watch.interval.get());
            watch.signs.life().is_some_and(|last| now <= last + silence_max)
        });
        // A silent neighbour may be the last one that was heard.
        self.last_heard.filter(|id| !hears_neighbour && table.watch(*id).is_none())
    }

    /// Records that this node has vouched to `asker`.
    pub(crate) fn on_helped(&mut self, asker: NodeId, interval: Duration, now: Timestamp) {
        let until = now + timing::DEPENDANT_WINDOW.of(interval);
        if !self.helped.holds(&asker, now) {
            self.new.set(asker, until, now);
        }
        self.helped.set(asker, until, now);
    }

    /// Returns the preferred helper: the member that vouched last, if that was recent and a helper
    /// is still needed. `own` is this node's heartbeat interval.
    ///
    /// A helper is needed while the link to a neighbour fails in any direction, or while this node
    /// has dependants. This node may be their only way to the other site, although it has no
    /// neighbour there itself.
    pub(crate) fn preferred_helper(
        &self,
        table: &Table,
        own: Duration,
        now: Timestamp,
    ) -> Option<NodeId> {
        let (helper, at) = *self.helpers.first()?;
        let mut watches = table.neighbours().filter_map(Member::active_watch);
        let has_broken_link = watches.any(|watch| {
            let last = watch.signs.life().unwrap_or_else(|| watch.signs.since());
            let silent_from = last + timing::ISOLATED_SILENCE.of(watch.interval.get());
            now > silent_from || watch.fault.is_some()
        });
        let is_needed = has_broken_link || self.dependants(now).next().is_some();
        let is_recent = now < at + timing::PREFERRED_HELPER_LIFETIME.of(own);
        (is_needed && is_recent && table.is_present(helper)).then_some(helper)
    }

    /// Returns the members that keep asking this node for help.
    pub(crate) fn dependants(&self, now: Timestamp) -> impl Iterator<Item = NodeId> {
        self.helped.keys(now).filter(move |id| self.is_dependant(*id, now))
    }

    pub(crate) fn is_dependant(&self, id: NodeId, now: Timestamp) -> bool {
        self.helped.holds(&id, now) && !self.new.holds(&id, now)
    }
}

#[cfg(test)]
mod tests {
    use crate::proto::test_network::{Net, id};

    #[test]
    fn a_node_keeps_its_helper_whichever_direction_is_broken() {
        for cut in [(1, 2), (2, 1)] {
            let mut net = Net::agents(5);
            net.cuts.insert(cut);
            net.run_ms(15_000);
            let (_, members, transport) = net.parts(1);
            assert!(transport.preferred_helper(members).is_some(), "{cut:?}");
        }
    }

    /// Method: two sites of six keep only the link between 6 and 7. The ring decides whether those
    /// two watch a host of the other site, so each host takes that role in turn.
    #[test]
    #[ignore = "long: .ci/run"]
    fn long_both_ends_of_a_single_link_prefer_a_helper_until_the_sites_are_joined_again() {
        let mut ends_without_far_neighbour = 0;
        for shift in 0..12 {
            let mut net = Net::agents(12);
            let host = |position: u16| (position + shift) % 12 + 1;
            let (left, right) = ([0, 1, 2, 3, 4, 5].map(host), [6, 7, 8, 9, 10, 11].map(host));
            let links = left.iter().flat_map(|a| right.map(|b| (*a, b)));
            let lost = links.filter(|link| *link != (left[5], right[0]));
            net.cuts.extend(lost.flat_map(|(a, b)| [(a, b), (b, a)]));
            net.run_ms(40_000);
            for (end, far) in [(left[5], &right[1..]), (right[0], &left[..5])] {
                let (_, members, transport) = net.parts(end);
                assert!(transport.preferred_helper(members).is_some(), "{end} with shift {shift}");
                let watches_far = far.iter().any(|it| members.watch(id(*it)).is_some());
                ends_without_far_neighbour += usize::from(!watches_far);
            }
            net.cuts.clear();
            net.run_ms(40_000);
            for number in 1..=12 {
                let (_, members, transport) = net.parts(number);
                assert_eq!(
                    transport.preferred_helper(members),
                    None,
                    "{number} with shift {shift}"
                );
            }
        }
        assert!(ends_without_far_neighbour > 0);
    }
}
