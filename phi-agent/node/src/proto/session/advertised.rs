//! Tests whether other members can reach this node at the address in its `advertise` setting.
//!
//! `web1` is behind NAT and advertises a public address, but its operator has forgotten to map the
//! port. `web1` cannot test that itself, because NAT may treat it differently from other hosts. So
//! it asks the members to try, until one of them reaches it there. If all fail, it warns the
//! operator. No rule depends on the result. A try is a *Hello*, which begins a handshake, and
//! `web1` answers it with a *Challenge*.
//!
//! ```text
//!  this node                          member
//!     ├── Test ─────────────────────────▶│
//!     │◀── Hello, at the listed address ─┤
//!     │◀───────────────────────── Tried ─┤  the path of their handshake works
//!     ├── Challenge ────────────────────▶│
//!     │◀─────────────────────── Reached ─┤
//! ```

use std::collections::BTreeMap;
use std::time::Duration;

use phi_core::Timestamp;

use super::paths::send_note;
use crate::ident::{NodeId, SessionId};
use crate::proto::records::Records;
use crate::proto::send::{Limit, Transport};
use crate::proto::table::{Member, Table};
use crate::proto::timing;
use crate::wire::path::PathNote;

/// The members that are asked in one *beat*, or heartbeat interval, while the result is open. All
/// must try before this node warns, but a large cluster must not be asked at once.
const MEMBERS_ASKED_PER_BEAT: usize = 4;

/// The Hellos that must have failed in all before this node warns. A small cluster has few members,
/// and any Hello may be lost.
const FAILED_TRIES_MIN: usize = 10;

/// The Hellos of each member that must have failed. That member may be the only one that can reach
/// the address, and its first Hello may be lost.
const FAILED_TRIES_PER_MEMBER: usize = 2;

/// The beats between the last try and the warning. A member reports its try at once, so its
/// `Reached` can still be on the way, and an earlier warning could be false.
const BEATS_FOR_LATE_ANSWER: u64 = 3;

/// The beats between two requests for a test after the warning, or if some members never answer.
/// The tests go on to show when the port has been mapped. That can take days, so they are rare.
const BEATS_BETWEEN_SLOW_QUESTIONS: u64 = 10;

/// The most members whose address this node tests at a time, which bounds its memory. A further
/// member gets no answer, and asks again later.
const TESTS_MAX: usize = 64;

/// How long this node awaits the answer to a Hello that it has sent for another member's test. With
/// a much shorter time, a slow answer would count as a failure. Without an end, old tests would
/// leave no room for new ones.
const TEST_LIFETIME: Duration = Duration::from_secs(15);

/// What this node knows about its own advertised address.
#[derive(Debug)]
pub(crate) enum OwnAddress {
    Testing(Poll),
    /// A member has reached this process there.
    Reached,
}

/// The questions so far, none of which has led to this process.
#[derive(Debug, Default)]
pub(crate) struct Poll {
    /// The member that was asked last. They take turns in the order of their ids.
    last: Option<NodeId>,
    questions: usize,
    /// How often a member has reported that it has sent its Hello.
    tries: usize,
    tried_by: BTreeMap<NodeId, usize>,
    /// The beat in which all members had tried.
    failed_in: Option<u64>,
    /// Whether the operator has been warned.
    is_wrong: bool,
}

impl Default for OwnAddress {
    fn default() -> Self {
        Self::Testing(Poll::default())
    }
}

impl OwnAddress {
    /// Returns whether all members have failed to reach this process at its advertised address.
    pub(crate) const fn is_wrong(&self) -> bool {
        matches!(self, Self::Testing(Poll { is_wrong: true, .. }))
    }

    pub(crate) fn on_beat(&mut self, records: &Records, table: &Table, net: &mut Transport) {
        let Self::Testing(poll) = self else { return };
        let Some(advertise) = net.cx.me.config().identity.advertise else { return };
        if !poll.is_wrong && poll.has_failed(table, net.cx.me.beat()) {
            poll.is_wrong = true;
            log!(warn, %advertise, "No member reaches this agent at the address in `advertise`");
        }
        if !net.is_far_behind() {
            poll.ask(records, table, net);
        }
    }

    pub(crate) fn on_tried(&mut self, by: NodeId) {
        // An answer without a question must not speed up the result.
        if let Self::Testing(poll) = self
            && poll.tries < poll.questions
        {
            poll.tries += 1;
            *poll.tried_by.entry(by).or_default() += 1;
        }
    }

    pub(crate) fn on_reached(&mut self) {
        if self.is_wrong() {
            log!(info, "A member reaches this agent at its advertised address now");
        }
        *self = Self::Reached;
    }
}

impl Poll {
    /// Returns whether each member has tried in vain, and the last answer is overdue.
    fn has_failed(&mut self, table: &Table, beat: u64) -> bool {
        self.tried_by.retain(|id, _| table.is_present(*id));
        // A member that has not tried yet may be the one beyond the NAT.
        let has_tried =
            |member: &Member| self.tried_by.get(&member.id) >= Some(&FAILED_TRIES_PER_MEMBER);
        let have_all_tried = table.established().all(has_tried);
        if self.tries < FAILED_TRIES_MIN || self.tried_by.is_empty() || !have_all_tried {
            self.failed_in = None;
            return false;
        }
        beat >= *self.failed_in.get_or_insert(beat) + BEATS_FOR_LATE_ANSWER
    }

    fn ask(&mut self, records: &Records, table: &Table, net: &mut Transport) {
        // Some members may never answer, so the fast pace must end even without a result.
        let is_hurried = !self.is_wrong && self.questions < 3 * (table.len() + FAILED_TRIES_MIN);
        let count = if is_hurried {
            MEMBERS_ASKED_PER_BEAT
        } else {
            usize::from(net.cx.me.beat().is_multiple_of(BEATS_BETWEEN_SLOW_QUESTIONS))
        };
        let reading = records.read(table, &net.cx);
        let able =
            || table.established().map(|member| member.id).filter(|id| reading.has_record(*id));
        let is_later = |id: &NodeId| Some(*id) > self.last;
        let in_turn = able().filter(is_later).chain(able().filter(|id| !is_later(id)));
        for id in in_turn.take(count).collect::<Vec<_>>() {
            self.last = Some(id);
            self.questions += 1;
            send_note(id, PathNote::Test, records, table, net);
        }
    }
}

/// The tests that this node runs for other members, by the sessions of their processes.
#[derive(Debug, Default)]
pub(crate) struct AddressTests(BTreeMap<SessionId, Test>);

#[derive(Debug)]
struct Test {
    until: Timestamp,
    is_reached: bool,
}

impl AddressTests {
    /// Tests the listed address of `member`, which has asked for that. Returns the answer.
    pub(crate) fn on_request(&mut self, member: &Member, net: &mut Transport) -> Option<PathNote> {
        self.0.retain(|_, test| net.cx.now < test.until);
        let test = self.0.get(&member.session);
        if member.path.source == member.addr || test.is_some_and(|test| test.is_reached) {
            return Some(PathNote::Reached);
        }
        let has_room = test.is_some() || self.0.len() < TESTS_MAX;
        if !has_room || !net.may(Limit::AddressTest, member.id, timing::NOTICE_ANSWER_WAIT) {
            return None;
        }
        let until = net.cx.now + TEST_LIFETIME;
        self.0.insert(member.session, Test { until, is_reached: false });
        net.probe_address(member.addr, member).then_some(PathNote::Tried)
    }

    /// Records a Challenge of `session`. Returns whether it is the first answer to a test. Its
    /// source does not matter, because NAT may have changed it.
    pub(crate) fn on_challenge(&mut self, session: SessionId) -> bool {
        let test = self.0.get_mut(&session);
        test.is_some_and(|test| !std::mem::replace(&mut test.is_reached, true))
    }
}
