//! Proves that more than half of the members are on this node's side of any partition.
//!
//! An answer that `web1` receives now may have left `db1` before a partition began, so it does not
//! show that the two are still connected. `web1` therefore dates each answer by the time at which
//! it sent the question. The promise that only one side of a partition holds a majority rests on
//! this file alone.
//!
//! Two members are *linked since t* if datagrams that were sent after t have gone from each to the
//! other, directly or through others. That is transitive. There are three ways to learn of links:
//!
//! 1. An answer links its sender, since this node sent the question.
//! 2. A *vouch* is the report of a member, the *helper*, that it hears a third one. It links that
//!    one to the helper, and so to this node if the helper is linked.
//! 3. An answer can pass on the proof of its sender, which then holds for this node too.
//!
//! A [`Proof`] says that more than half of the known members are linked since some time. It counts
//! for a fixed time from then, the *lease*: 12.25 s by default. Without a proof that counts, a node
//! has no majority. No two members are linked across a cut that is older than their link. So one
//! lease after a cut, each proof that counts has members of one side only, and two sides cannot
//! both have more than half. That holds if both sides have known the same members for a lease, and
//! no member lies.
//!
//! Each date is a time on this node's clock, and never later than the truth, with three exceptions:
//!
//! - A handshake has no *echo*: it does not repeat the time of the question that it answers. If it
//!   is dated by the age of the other process, its time on the way extends the lease.
//! - A vouch has no echo, so its time on the way extends the lease. So does a stop of its helper's
//!   clock, by at most [`HELPER_GAP_MAX`]: a longer one leaves a gap in the helper's answers.
//! - A host whose clock has stood still takes its proof for younger than it is. Others refuse that
//!   proof if the stop shows in the clock that comes with it. A stop that is too short for that, or
//!   hidden by drift, can be added again each time the proof passes that host, because heartbeats
//!   still echo questions from before the stop. But no date gets later than such a question. So at
//!   worst the lease starts again when that host resumes.
//!
//! Nothing here depends on how failures are detected, or on the rules that delay that. Dropping an
//! answer is always safe.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::timing::HELPER_GAP_MAX;

/// How far the clock of another member may always seem to fall behind without counting as stopped.
///
/// A rise in the network's delay looks like such a stop, and does not shrink with the heartbeat
/// interval. With a lower value, this node would refuse good proofs after such a rise. With a
/// higher value, a short suspend could extend a proof several times.
const DELAY_CHANGE_MAX: Duration = Duration::from_millis(500);

/// So many `members`, this node included, are linked `since` then.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Proof {
    pub(crate) since: Timestamp,
    pub(crate) members: usize,
}

impl Proof {
    fn is_within_lease(self, terms: Terms) -> bool {
        terms.now < self.since + terms.lease
    }
}

/// The conditions that a proof must satisfy now.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Terms {
    pub(crate) now: Timestamp,
    /// The known members, this node included.
    pub(crate) known: usize,
    pub(crate) lease: Duration,
    pub(crate) interval: Duration,
}

impl Terms {
    /// Returns how many other members make a majority together with this node.
    pub(crate) const fn needed(self) -> usize {
        self.known / 2
    }

    /// Returns a tenth more than [`needed`](Self::needed), because the receivers of a proof may
    /// know more members.
    pub(crate) const fn wanted(self) -> usize {
        self.needed() + self.needed().div_ceil(10)
    }

    fn helper_gap_max(self) -> Duration {
        HELPER_GAP_MAX.of(self.interval)
    }

    /// Returns how far the clock of a member may fall behind, if its proof is to count.
    fn clock_stop_max(self) -> Duration {
        (self.interval / 2).max(DELAY_CHANGE_MAX)
    }
}

/// A proof as the answer to a question passes it on.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Relayed {
    /// When this node sent the question.
    pub(crate) asked: Timestamp,
    /// When the question arrived, on the sender's clock.
    pub(crate) arrived: Duration,
    /// How old the proof was then.
    pub(crate) age: Duration,
    pub(crate) members: usize,
}

/// A helper's report that `subject` has answered it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Vouch {
    pub(crate) subject: NodeId,
    /// When the vouch arrived at this node.
    pub(crate) arrived: Timestamp,
    /// How old the helper's question was, on the helper's clock.
    pub(crate) age: Duration,
}

/// What the answers of one member show.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Link {
    /// The member is linked since this time.
    since: Timestamp,
    /// The end of the last gap in its answers. During a gap, its clock may have stood still.
    gap_end: Timestamp,
}

/// The newest proof, and the answers that can become part of a newer one.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Proofs {
    newest: Option<Proof>,
    /// Since when each member is linked.
    answers: BTreeMap<NodeId, Link>,
    /// The same answers, with the oldest first.
    by_date: BTreeSet<(Timestamp, NodeId)>,
    /// The clocks of the members that pass proofs on.
    clocks: BTreeMap<NodeId, Clock>,
    /// Nothing from before this time counts.
    void_before: Timestamp,
}

impl Proofs {
    pub(crate) const fn newest(&self) -> Option<Proof> {
        self.newest
    }

    /// Returns the newest proof, if it still counts.
    pub(crate) fn current(&self, terms: Terms) -> Option<Proof> {
        self.newest.filter(|proof| proof.is_within_lease(terms))
    }

    pub(crate) fn is_proved(&self, terms: Terms) -> bool {
        self.current(terms).is_some()
    }

    pub(crate) fn linked_since(&self, id: NodeId) -> Option<Timestamp> {
        self.answers.get(&id).map(|link| link.since)
    }

    /// Returns whether this node has seen the clock of `id`. If not, it will refuse the next proof
    /// that `id` passes on.
    pub(crate) fn knows_clock(&self, id: NodeId) -> bool {
        self.clocks.contains_key(&id)
    }

    pub(crate) fn answer_count(&self) -> usize {
        self.answers.len()
    }

    /// Returns the date of the newest answer.
    pub(crate) fn last_answer(&self) -> Option<Timestamp> {
        self.by_date.last().map(|(since, _)| *since)
    }

    /// Records that the known member `id` has answered a question that this node `asked` then.
    pub(crate) fn on_answer(&mut self, id: NodeId, asked: Timestamp, terms: Terms) {
        let is_news = self.linked_since(id) < Some(asked);
        // A date in the future is made up.
        if !is_news || !(self.void_before..=terms.now).contains(&asked) {
            return;
        }
        let gap_end = match self.answers.get(&id) {
            Some(link) if terms.now <= link.since + terms.helper_gap_max() => link.gap_end,
            Some(_) | None => terms.now,
        };
        if let Some(before) = self.answers.insert(id, Link { since: asked, gap_end }) {
            self.by_date.remove(&(before.since, id));
        }
        self.by_date.insert((asked, id));
        self.conclude(terms);
    }

    /// Records the vouch of `helper` for a known member.
    pub(crate) fn on_vouch(&mut self, helper: NodeId, vouch: Vouch, terms: Terms) {
        // A vouch can also arrive across a cut in one direction, from the other side.
        let Some(&link) = self.answers.get(&helper) else { return };
        // A host that resumes from a suspend takes its old answers for new ones. So the whole age
        // must lie after the helper's last gap, and before the one that may have begun since.
        let sent = vouch.arrived.min(link.since + terms.helper_gap_max());
        let asked = sent - vouch.age;
        if asked > link.gap_end {
            self.on_answer(vouch.subject, asked.min(link.since), terms);
        }
    }

    /// Takes over the proof that the known member `id` has passed on.
    pub(crate) fn on_relayed(&mut self, id: NodeId, relayed: Relayed, terms: Terms) {
        let Relayed { asked, arrived, age, members } = relayed;
        if asked > terms.now {
            return; // a date in the future is made up
        }
        let reading = Clock::read(asked, arrived);
        let clock = self.clocks.entry(id).or_insert(reading);
        clock.update(reading, terms.clock_stop_max());
        // A host that resumes from a suspend takes its old proof for a new one. So its clock must
        // have been seen running since before the proof.
        let is_age_true = arrived.checked_sub(age) > Some(clock.running_since);
        if is_age_true {
            self.accept(Proof { since: asked - age, members }, terms);
        }
    }

    /// Makes a proof of the newest answers, if there are enough.
    pub(crate) fn conclude(&mut self, terms: Terms) {
        while self.answers.len() > terms.wanted() {
            self.drop_oldest();
        }
        let Some(spare) = self.answers.len().checked_sub(terms.needed()) else { return };
        let Some(&(oldest_needed, _)) = self.by_date.iter().nth(spare) else { return };
        // Spare answers must not make the proof much older.
        self.drop_before(oldest_needed - terms.interval);
        if let Some(&(since, _)) = self.by_date.first() {
            self.accept(Proof { since, members: 1 + self.answers.len() }, terms);
        }
    }

    /// Keeps `proof` if it counts, and is the newest one.
    fn accept(&mut self, proof: Proof, terms: Terms) {
        let counts = 2 * proof.members > terms.known
            && proof.since >= self.void_before
            && proof.is_within_lease(terms);
        if counts && Some(proof) > self.newest {
            self.newest = Some(proof);
        }
    }

    /// Voids all proofs and answers from before `time`, also those that are still on their way.
    pub(crate) fn void_before(&mut self, time: Timestamp) {
        self.void_before = self.void_before.max(time);
        self.newest.take_if(|proof| proof.since < time);
        self.drop_before(time);
    }

    /// Drops the answer of `id`.
    pub(crate) fn drop_answer(&mut self, id: NodeId) {
        if let Some(link) = self.answers.remove(&id) {
            self.by_date.remove(&(link.since, id));
        }
    }

    /// Drops all about a member that is no longer known.
    pub(crate) fn forget(&mut self, id: NodeId) {
        self.drop_answer(id);
        self.clocks.remove(&id);
    }

    fn drop_before(&mut self, time: Timestamp) {
        while self.by_date.first().is_some_and(|(since, _)| *since < time) {
            self.drop_oldest();
        }
    }

    fn drop_oldest(&mut self) {
        if let Some((_, id)) = self.by_date.pop_first() {
            self.answers.remove(&id);
        }
        debug_assert_eq!(self.answers.len(), self.by_date.len());
    }
}

/// The clock of another member. If it stands still, it falls behind that of this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Clock {
    /// The clock has not stood still for long since it showed this time.
    running_since: Duration,
    /// The least by which it has been behind since then (ns).
    behind_ns: i128,
}

impl Clock {
    /// Returns a clock that showed `theirs` when a question arrived that was `asked` then.
    fn read(asked: Timestamp, theirs: Duration) -> Self {
        let behind_ns = i128::from(asked.as_nanos()) - theirs.as_nanos().cast_signed();
        Self { running_since: theirs, behind_ns }
    }

    fn update(&mut self, reading: Self, stop_max: Duration) {
        if reading.behind_ns - self.behind_ns > stop_max.as_nanos().cast_signed() {
            *self = reading;
        } else {
            self.behind_ns = self.behind_ns.min(reading.behind_ns);
        }
    }
}

#[cfg(test)]
mod model;
#[cfg(test)]
mod tests;
