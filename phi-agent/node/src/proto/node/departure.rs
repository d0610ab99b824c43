//! The end of a node that leaves, and whether another member has confirmed it.
//!
//! A *confirmation* is the acknowledgement of both the leave and the last record, by one member.
//! The leave alone is not enough, because only the record tells planned work from a failure. That
//! member passes both on.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use super::Node;
use crate::ident::NodeId;
use crate::proto::context::Timer;
use crate::proto::detect::probe;
use crate::proto::membership::leave::{self, has_said_farewell};
use crate::proto::table::Table;

/// The time between two attempts to get a confirmation. It is not a part of the interval, because
/// the time for which users wait is not either.
const ASK_AGAIN: Duration = Duration::from_millis(100);

/// Members stop *together* if one has done so within this time before the order of the other.
const TOGETHER: Duration = Duration::from_secs(1);

/// The members that get the last record in one attempt. A record can fill several datagrams.
const RECORDS_AT_ONCE: usize = 4;

/// Whether another member has confirmed a graceful leave.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[doc(hidden)]
#[expect(clippy::exhaustive_enums, reason = "the program has an exit code for each one")]
pub enum Confirmation {
    /// This member has.
    By(NodeId),
    /// None has, although some were listed as up.
    Missing,
    /// No member was listed as up, apart from those that have stopped gracefully meanwhile.
    #[default]
    Alone,
}

/// How long a node that leaves waits for a confirmation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Deadlines {
    /// It waits until then if it has listed members as up, …
    pub(crate) with_members: Timestamp,
    /// … and until then if it only remembers members from before its start.
    pub(crate) with_remembered: Timestamp,
}

/// A graceful leave, from its order on.
#[derive(Debug)]
pub(super) struct Departure {
    ordered: Timestamp,
    deadlines: Deadlines,
    /// The members that were present at the order. If they are down by the end, it is likely that
    /// this host has lost its network.
    listed: BTreeSet<NodeId>,
    /// The members whose hosts have said that no agent listens there.
    refusing: BTreeSet<NodeId>,
    confirmed_by: Option<NodeId>,
    last_asked: Option<NodeId>,
}

impl Departure {
    /// Returns whether a member that was or is listed as up may stay, and so needs the news.
    fn has_audience(&self, table: &Table, now: Timestamp) -> bool {
        let listed = self.listed.iter().filter_map(|id| table.get(*id));
        let mut staying = listed.chain(table.present()).filter(|member| !has_said_farewell(member));
        // When a whole cluster stops, no member is left to pass on the last leaves, and only the
        // refusals show who has ended. At other times, a refusal may come from a firewall.
        let is_shutdown = !self.refusing.is_empty() && self.stops_with_others(table, now);
        staying.any(|member| !(is_shutdown && self.refusing.contains(&member.id)))
    }

    fn stops_with_others(&self, table: &Table, now: Timestamp) -> bool {
        let longest = (now - self.ordered) + TOGETHER;
        table.iter().any(|member| has_said_farewell(member) && member.lasted(now) < longest)
    }
}

impl Node {
    /// Says that [`Input::Leave`](crate::proto::Input::Leave) will follow, and how long the node
    /// then waits for a confirmation. A further call only changes the deadlines.
    pub(crate) fn await_confirmation(&mut self, deadlines: Deadlines) {
        let departure = self.departure.get_or_insert_with(|| Departure {
            ordered: self.net.cx.now,
            deadlines,
            listed: self.members.present().map(|member| member.id).collect(),
            refusing: BTreeSet::new(),
            confirmed_by: None,
            last_asked: None,
        });
        departure.deadlines = deadlines;
    }

    /// Makes this node give up the majority `at` this time. A node that leaves does not notice that
    /// it is cut off, so it would otherwise claim the majority until its proof expires.
    pub(crate) const fn resign(&mut self, at: Timestamp) {
        self.net.cx.health.resign(at);
    }

    /// Returns whether a member has confirmed the graceful leave so far.
    pub(crate) fn confirmation(&self) -> Confirmation {
        let Some(departure) = &self.departure else { return Confirmation::Alone };
        match departure.confirmed_by {
            Some(id) => Confirmation::By(id),
            None if departure.has_audience(&self.members, self.net.cx.now) => Confirmation::Missing,
            None => Confirmation::Alone,
        }
    }

    /// Returns until when this node waits for a confirmation. That time may have passed.
    pub(crate) fn confirmation_deadline(&self) -> Timestamp {
        let Some(Departure { deadlines, .. }) = &self.departure else { return Timestamp::ORIGIN };
        match self.confirmation() {
            Confirmation::Missing => deadlines.with_members,
            // A process that has started during a short cut cannot know yet whether it is alone.
            Confirmation::Alone if self.not_met().next().is_some() => deadlines.with_remembered,
            Confirmation::Alone | Confirmation::By(_) => Timestamp::ORIGIN,
        }
    }

    /// Handles a message "port unreachable" from `to`, if this node is leaving.
    pub(super) fn note_refusal_of_leave(&mut self, to: SocketAddr, quoted: &[u8]) {
        let Self { departure: Some(departure), members, net, .. } = self else { return };
        if net.cx.me.config().detection.trusts_refusals() {
            departure.refusing.extend(probe::refusing(to, quoted, members, &net.cx));
        }
    }

    /// Ends a node that leaves, unless it still waits. This is due after each input.
    pub(super) fn review_departure(&mut self) {
        let Self { departure, layers, members, net, .. } = self;
        let now = net.cx.now;
        let Some(leaving) = net.cx.me.leaving() else { return };
        let is_announced = leaving.is_over(now);
        if let Some(departure) = departure {
            let has_record = |id: &NodeId| !layers.records.lacks_own(*id, members);
            let confirmer = leaving.confirmed().find(has_record);
            departure.confirmed_by = departure.confirmed_by.or(confirmer);
        }
        let deadline = self.confirmation_deadline();
        let cx = &mut self.net.cx;
        if now >= deadline {
            if is_announced {
                cx.stop();
            }
        } else if !cx.timers.contains(Timer::Confirmation) {
            cx.timers.set(Timer::Confirmation, deadline.min(now + ASK_AGAIN));
        }
    }

    /// Sends the leave to further members, and the last record to those that know only the leave.
    pub(super) fn ask_for_confirmation(&mut self) {
        if self.net.cx.now >= self.confirmation_deadline() {
            return;
        }
        let Self { departure, layers, members, net, .. } = self;
        layers.records.follow_start(members, net);
        let (Some(departure), Some(leaving)) = (departure, net.cx.me.leaving()) else { return };
        let informed: Vec<NodeId> = leaving.confirmed().take(RECORDS_AT_ONCE).collect();
        for id in informed {
            layers.records.send_own(id, members, net);
        }
        departure.last_asked = leave::search(departure.last_asked, members, net);
    }
}
