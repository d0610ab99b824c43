//! Decides whether a fixed number of members, with different names, are on this node's side.
//!
//! Like the majority, this needs both the table and answers. The table ends the quorum early, as
//! soon as members fall silent. But it shows only that no verdict has come, and a new process even
//! lists members that it has never heard. So enough members must also have answered a question that
//! this node sent within one lease. No answer crosses a cut that is older than its question, so the
//! lease ends the quorum for certain.
//!
//! The proof of the majority cannot serve here: it may cover fewer members, and it has no names.
//! Names count, because a process and its successor can both answer within one lease.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::{Name, NodeId};
use crate::proto::{Liveness, Member, Node, Suspicion};

/// The lease is so many intervals longer than the silence timeout. Together with the longest pause
/// that keeps a tenure, it must end within the time that the majority promises.
const LEASE_INTERVALS: u32 = 6;
/// An answer is renewed after so many intervals. The echo in a neighbour's heartbeat is younger.
const RENEW_INTERVALS: u32 = 3;
/// The rounds of probes in one interval, while answers are missing.
const ROUNDS_PER_INTERVAL: u32 = 2;
/// A round asks so many more members than are missing, because some may not answer.
const SPARE_PROBES: usize = 8;
/// The most probes in one round, so that the answers do not fill the socket.
const PROBES_MAX: usize = 64;

#[derive(Debug)]
pub(super) struct QuorumWatch {
    quorum: NonZeroUsize,
    /// The names of the members that are up and not silent, this node's included.
    listed: usize,
    /// Enough names have answered questions from this time on. It stays when one of them goes, so
    /// that there is time to ask another member.
    answered_since: Option<Timestamp>,
    /// The generation of the node that `listed` shows.
    generation: Option<u64>,
    /// When the next round may begin, while answers are missing.
    retry_at: Option<Timestamp>,
    /// The next round goes on after this member, so that one without a link blocks no other.
    last_asked: Option<NodeId>,
    due_at: Timestamp,
}

impl QuorumWatch {
    pub(super) const fn new(quorum: NonZeroUsize) -> Self {
        Self {
            quorum,
            listed: 1,
            answered_since: None,
            generation: None,
            retry_at: None,
            last_asked: None,
            due_at: Timestamp::MAX,
        }
    }

    /// Changes the size. The table must list the new one at once. The lease of the old one runs
    /// out, so that there is time to ask more members, as when one of them goes.
    pub(super) const fn resize(&mut self, quorum: NonZeroUsize) {
        self.quorum = quorum;
        self.generation = None; // counts again
    }

    pub(super) const fn size(&self) -> usize {
        self.quorum.get()
    }

    pub(super) const fn listed(&self) -> usize {
        self.listed
    }

    /// Returns when a round of probes is due, or the lease ends.
    pub(super) const fn due_at(&self) -> Timestamp {
        self.due_at
    }

    /// Returns whether the quorum holds now.
    pub(super) fn update(&mut self, node: &Node, now: Timestamp) -> bool {
        let has_changed = self.generation.replace(node.generation()) != Some(node.generation());
        // The level of a member under a warning rises with time alone.
        let is_rising = node.warned(now).next().is_some();
        if has_changed || is_rising || self.lacks_answers(node, now) {
            self.count(node, now);
        }
        debug_assert_eq!(self.listed, 1 + answers_by_name(node, now).len());
        let expires_at = self.expires_at(node);
        let is_held = self.listed >= self.size() && now < expires_at;
        let lost_at = if is_held { expires_at } else { Timestamp::MAX };
        if self.lacks_answers(node, now) {
            self.due_at = lost_at.min(*self.retry_at.get_or_insert(now));
        } else {
            // The next renewal needs no timer, because the node runs once in each interval.
            (self.retry_at, self.due_at) = (None, lost_at);
        }
        is_held
    }

    /// Returns the members that must get a probe now.
    pub(super) fn take_probes(&mut self, node: &Node, now: Timestamp) -> Vec<NodeId> {
        if self.retry_at.is_none_or(|retry_at| now < retry_at) {
            return Vec::new();
        }
        self.retry_at = Some(now + interval(node) / ROUNDS_PER_INTERVAL);
        let answers = answers_by_name(node, now);
        let recent_count = answers.values().filter(|date| is_recent(**date, node, now)).count();
        let missing = self.others_needed().saturating_sub(recent_count);
        // A member that this node has not met gets hellos, and a handshake is an answer.
        let is_due = |member: &&Member| {
            member.is_established() && !is_recent(member.path.answered, node, now)
        };
        let mut due: Vec<NodeId> =
            heard(node, now).filter(is_due).map(|member| member.id).collect();
        // Each node begins at its own id, so that not all ask the same members.
        let last_asked = self.last_asked.unwrap_or_else(|| node.config().identity.id);
        let first = due.partition_point(|id| *id <= last_asked);
        due.rotate_left(first);
        due.truncate((missing + SPARE_PROBES).min(PROBES_MAX));
        self.last_asked = due.last().copied();
        due
    }

    fn count(&mut self, node: &Node, now: Timestamp) {
        let answers = answers_by_name(node, now);
        self.listed = 1 + answers.len();
        let mut dates: Vec<Option<Timestamp>> = answers.into_values().collect();
        dates.sort_unstable();
        let oldest_needed = dates.len().checked_sub(self.others_needed());
        let since = oldest_needed.and_then(|index| *dates.get(index)?);
        self.answered_since = self.answered_since.max(since);
    }

    /// Returns whether the table lists a quorum, whose answers are missing or getting old.
    fn lacks_answers(&self, node: &Node, now: Timestamp) -> bool {
        let has_answers = self.others_needed() == 0 || is_recent(self.answered_since, node, now);
        self.listed >= self.size() && !has_answers && !node.is_leaving()
    }

    fn expires_at(&self, node: &Node) -> Timestamp {
        if self.others_needed() == 0 {
            return Timestamp::MAX;
        }
        let config = node.config();
        let timeout = config.detection.patience(config.identity.interval);
        let lease = timeout.saturating_add(interval(node) * LEASE_INTERVALS);
        self.answered_since.map_or(Timestamp::ORIGIN, |since| since + lease)
    }

    const fn others_needed(&self) -> usize {
        self.size() - 1
    }
}

/// Returns the members that are up and not about to be suspect, except this node's namesakes.
fn heard(node: &Node, now: Timestamp) -> impl Iterator<Item = &Member> {
    node.members().filter(move |member| {
        member.state.liveness == Liveness::Up
            && member.name != node.config().identity.name
            && node.suspicion(member.id, now) < Suspicion::HALFWAY
    })
}

/// Returns their names, each with the date of its newest answer.
fn answers_by_name(node: &Node, now: Timestamp) -> BTreeMap<&Name, Option<Timestamp>> {
    let mut answers = BTreeMap::new();
    for member in heard(node, now) {
        let newest: &mut Option<Timestamp> = answers.entry(&member.name).or_default();
        *newest = member.path.answered.max(*newest);
    }
    answers
}

fn is_recent(date: Option<Timestamp>, node: &Node, now: Timestamp) -> bool {
    date.is_some_and(|date| now < date + interval(node) * RENEW_INTERVALS)
}

fn interval(node: &Node) -> Duration {
    node.config().identity.interval.get()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::test_network::{Net, id};

    /// Method: nodes 1 and 2 lose their link, but both reach the others. So no verdict comes.
    #[test]
    fn a_member_that_is_up_but_does_not_answer_counts_only_for_a_lease() {
        let mut net = Net::agents(5);
        net.run_ms(3_000);
        let [mut of_all, mut of_four] =
            [5, 4].map(|size| QuorumWatch::new(size.try_into().unwrap()));
        assert!(of_all.update(net.node(1), net.now));
        net.partition(&[1], &[2], true);
        net.run_ms(6_000);
        assert!(of_all.update(net.node(1), net.now));
        assert_eq!(of_all.take_probes(net.node(1), net.now), [id(2)]);
        net.run_ms(3_250);
        assert!(!of_all.update(net.node(1), net.now) && of_all.listed() == 5);
        assert!(of_four.update(net.node(1), net.now));
    }
}
