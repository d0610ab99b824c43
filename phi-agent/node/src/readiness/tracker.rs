//! Remembers what an agent may have missed, and how far it has caught up.

use std::time::Duration;

use phi_core::Timestamp;

use super::catch_up::CatchUp;
use super::delay::Delay;
use super::freshness::Freshness;
use super::questions::Readiness;
use super::unheard::Unheard;
use crate::ident::NodeId;
use crate::proto::Node;

#[derive(Debug)]
pub(crate) struct Tracker {
    freshness: Freshness,
    catch_up: CatchUp,
    unheard: Unheard,
    /// The rule that held back the last answer.
    last_delay: Option<Delay>,
}

impl Tracker {
    pub(crate) fn new(node: &Node) -> Self {
        Self {
            freshness: Freshness::default(),
            catch_up: CatchUp::new(node.started()),
            unheard: Unheard::default(),
            last_delay: None,
        }
    }

    pub(crate) const fn at<'a>(&'a self, node: &'a Node, now: Timestamp) -> Readiness<'a> {
        let Self { freshness, catch_up, unheard, .. } = self;
        Readiness { node, freshness, catch_up, unheard, now }
    }

    /// Returns whether the agent has never caught up.
    pub(crate) const fn is_starting(&self) -> bool {
        self.catch_up.is_starting()
    }

    /// Returns when [`take_probes`](Self::take_probes) is due.
    pub(crate) fn due_at(&self) -> Timestamp {
        self.unheard.due_at()
    }

    /// Begins to wait for the members that `node` has read from its disk.
    pub(crate) fn on_restored(&mut self, node: &Node) {
        self.catch_up.on_restored(node);
        self.unheard = Unheard::of(node);
    }

    /// Records that the node runs `now`, and should have when its timer was `due`.
    pub(crate) fn on_wake(&mut self, due: Timestamp, now: Timestamp) {
        self.freshness.on_wake(due, now);
    }

    /// Records that the host has slept. Its own services slept too, but all others went on.
    pub(crate) fn on_resume(&mut self, slept: Duration, node: &mut Node, now: Timestamp) {
        self.freshness.on_resume(slept, now);
        // The network may need any time to come back, so waiting is not enough.
        node.doubt_records(now);
    }

    /// Records that the services are about to be read. Returns whether the majority has come or
    /// gone since the last time.
    pub(crate) fn on_reading(&mut self, node: &Node, now: Timestamp) -> bool {
        if node.records().is_cut_from_news() {
            self.freshness.on_cut_from_news(now);
        }
        self.freshness.on_majority(node.may_judge(), now)
    }

    /// Draws the conclusions from a turn, after the services were read.
    pub(crate) fn update(&mut self, node: &Node, now: Timestamp) {
        self.catch_up.update(node, now);
    }

    /// Records that a list waits for a member that has not answered.
    pub(crate) fn on_waiting_list(&mut self, now: Timestamp) {
        self.unheard.on_waiting_list(now);
    }

    /// Returns the members that helpers should probe now.
    pub(crate) fn take_probes(&mut self, node: &Node, now: Timestamp) -> Vec<NodeId> {
        self.unheard.take_due(node, now)
    }

    /// Logs the rule that holds back an answer. A client asks often, so only a change gets a line.
    pub(crate) fn on_answer(&mut self, delay: Option<Delay>) {
        let before = std::mem::replace(&mut self.last_delay, delay);
        if let Some(delay) = delay.filter(|delay| before != Some(*delay)) {
            log!(debug, rule = delay.as_str(), "Answer waits");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::test_network::Net;

    #[test]
    fn the_list_is_current_again_a_second_after_a_cut_from_all_neighbours() {
        let net = Net::agents(3);
        let node = net.node(1);
        let mut tracker = Tracker::new(node);
        assert!(tracker.at(node, net.now).for_services());
        tracker.freshness.on_cut_from_news(net.now);
        let after = |millis| tracker.at(node, net.now + Duration::from_millis(millis));
        assert_eq!([999, 1_000].map(|millis| after(millis).for_services()), [false, true]);
    }
}
