//! Limits all *repair* of a node together: the traffic with which it catches up with other members.
//!
//! Repair consists of handshakes, *pulls* (requests for a table of members), and *records* (the
//! data that members publish about themselves). When 1,000 hosts start at once, `web1` needs a
//! handshake with each, and many ask it for its table. At full speed, that would fill the sockets,
//! and heartbeats would be lost behind it.
//!
//! So `web1` keeps few requests in flight, and only an answer or a timeout makes room for the next
//! one. Repair thus slows down by itself when the hosts or the network do. Answers to other members
//! come out of token buckets. Heartbeats, the probes of a watched member, and *refutations*, with
//! which a member contradicts a false claim about it, never ask for the budget.

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use crate::bucket::{Bucket, Rate};
use crate::ident::NodeId;

/// The most requests that await an answer. With many more, their answers could flood this node, and
/// with fewer, a join would take more round trips. A node that is behind with its datagrams has
/// only one, as the test `a_node_that_is_behind_has_one_request_in_flight` demands.
const IN_FLIGHT_MAX: usize = 8;

/// The full datagrams with which this node answers pulls, for all askers together. Without a limit,
/// a member that all others join through would be too busy for its heartbeats. The burst is enough
/// to send their tables to 64 members that join together.
const ANSWER_DATAGRAMS: Rate = Rate::per_second(32, 256);

/// The first datagram of each answer can take more from the same bucket. So when many nodes ask at
/// once, each still learns of some other members, and can ask those.
const FIRST_ANSWER_DATAGRAMS: Rate =
    Rate { burst: ANSWER_DATAGRAMS.burst + 128, ..ANSWER_DATAGRAMS };

/// The share of the same bucket for members that have left, and for the notes that members were
/// forgotten. Those can be thousands, so they leave half of the bucket to what a node needs in
/// order to join.
const HISTORY_DATAGRAMS: Rate = Rate { burst: ANSWER_DATAGRAMS.burst / 2, ..ANSWER_DATAGRAMS };

/// The datagrams of records with a program's key-value pairs. They have their own bucket, so that
/// they cannot use up the one for tables.
const VALUE_DATAGRAMS: Rate = Rate::per_second(128, 256);

/// A node is *behind* if datagrams wait this long in its socket. It then drops some requests, so
/// that the heartbeats in between are read in time. A much lower limit would drop requests in each
/// short burst, and a much higher one would let heartbeats wait until they count as late.
const LAG_BEHIND: Duration = Duration::from_millis(200);

/// The requests that a node which is behind serves in the time that one of them waits. It drops the
/// others, so a longer backlog leads to less work. Serving none would keep new members out for as
/// long as the overload lasts.
const REQUESTS_SERVED_BEHIND: u32 = 8;

/// A node is *far behind* if datagrams wait this long. Its socket may then be dropping some, so it
/// serves even fewer requests, and does not take the silence of others for a broken link of its
/// own.
const LAG_FAR_BEHIND: Duration = Duration::from_secs(1);

/// The requests that a node which is far behind serves in the time that one of them waits. Each
/// answer draws the next datagram of a handshake, which a full socket would only drop.
const REQUESTS_SERVED_FAR_BEHIND: u32 = 2;

/// A node that leaves its socket unread for this long was paused. The wait of those datagrams says
/// nothing about the load, so it does not count as lag.
const UNREAD_UNTIL_PAUSE: Duration = Duration::from_secs(2);

/// The probes that this node sends at once when a single other member reports that an absent member
/// is back. The limit keeps a flood of such reports from causing a flood of probes.
const PROBES_OF_RETURNED: Rate = Rate::per_second(8, 32);

/// The datagrams with gossip for members that are suspected of having failed. A few members that
/// have lost a large cluster suspect all of it, and would tell each suspect about each other one.
const GOSSIP_FOR_SUSPECTS: Rate = Rate::per_second(128, 512);

/// The extra copies of news for members that have just returned, as after a partition, and so must
/// catch up. A liar can make all members refute again and again. Without a limit, all would then
/// seem to have just returned, and keep getting copies.
const GOSSIP_FOR_RETURNED: Rate = Rate::per_second(64, 2_048);

/// A request that waits for its answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Request {
    Handshake(SocketAddr),
    Pull(NodeId),
    Records(NodeId),
}

/// The requests in flight, and what the answers to others have cost.
#[derive(Debug, Default)]
pub(crate) struct Budget {
    in_flight: Vec<(Request, Timestamp)>,
    answers: Bucket,
    values: Bucket,
    questions: Bucket,
    for_suspects: Bucket,
    for_returned: Bucket,
    /// While this node is behind, each request that it serves moves this time further ahead.
    behind_until: Timestamp,
    /// How long the last datagram had waited in the socket, without any pause of this node.
    lag: Duration,
    /// When the last datagram was read.
    read_at: Timestamp,
    /// When the last pause ended.
    resumed_at: Timestamp,
}

impl Budget {
    /// Records that a datagram is read which has been in the socket since `arrived`.
    pub(crate) fn on_datagram(&mut self, arrived: Timestamp, now: Timestamp) {
        if now >= arrived.max(self.read_at) + UNREAD_UNTIL_PAUSE {
            self.resumed_at = now;
        }
        let waited = now - arrived.max(self.resumed_at);
        (self.lag, self.read_at) = (waited.min(UNREAD_UNTIL_PAUSE), now);
    }

    /// Returns how far this node is behind with its datagrams.
    pub(crate) fn lag(&self, now: Timestamp) -> Duration {
        if now < self.read_at + self.lag { self.lag } else { Duration::ZERO }
    }

    /// Returns whether this node is behind with its datagrams.
    pub(crate) fn is_behind(&self, now: Timestamp) -> bool {
        self.lag(now) >= LAG_BEHIND
    }

    /// Returns whether this node is so far behind that its socket may be dropping datagrams.
    pub(crate) fn is_far_behind(&self, now: Timestamp) -> bool {
        self.lag(now) >= LAG_FAR_BEHIND
    }

    /// Returns when the next request may begin, if no answer comes before.
    pub(crate) fn free_at(&mut self, now: Timestamp) -> Timestamp {
        self.in_flight.retain(|(_, until)| *until > now);
        let first = self.in_flight.iter().map(|(_, until)| *until).min();
        let most = if self.is_behind(now) { 1 } else { IN_FLIGHT_MAX };
        first.filter(|_| self.in_flight.len() >= most).unwrap_or(now)
    }

    /// Counts `request` until it is answered, or until `until`.
    pub(crate) fn begin(&mut self, request: Request, until: Timestamp) {
        self.in_flight.push((request, until));
    }

    /// Records that `request` was answered. Returns whether it was in flight.
    pub(crate) fn end(&mut self, request: Request) -> bool {
        let before = self.in_flight.len();
        self.in_flight.retain(|(other, _)| *other != request);
        self.in_flight.len() < before
    }

    /// Returns whether a request of another node is served, and counts it. All joining nodes ask
    /// the same few members, whose heartbeats must not queue behind those requests. Without this
    /// limit, the simulator's row `busier-seeds-100` gets no full view.
    pub(crate) fn take_request(&mut self, now: Timestamp) -> bool {
        if !self.is_behind(now) {
            return true;
        }
        let waited = self.lag(now);
        let may = self.behind_until < now + waited;
        if may {
            let served = if self.is_far_behind(now) {
                REQUESTS_SERVED_FAR_BEHIND
            } else {
                REQUESTS_SERVED_BEHIND
            };
            self.behind_until = self.behind_until.max(now) + waited / served;
        }
        may
    }

    /// Returns whether one more datagram of an answer may be sent, and counts it.
    pub(crate) fn take_datagram(&mut self, is_first: bool, now: Timestamp) -> bool {
        let rate = if is_first { FIRST_ANSWER_DATAGRAMS } else { ANSWER_DATAGRAMS };
        self.answers.take(1, rate, now)
    }

    /// Returns whether one more datagram about members that have left, or with tombstones, may be
    /// sent, and counts it.
    pub(crate) fn take_history(&mut self, now: Timestamp) -> bool {
        self.answers.take(1, HISTORY_DATAGRAMS, now)
    }

    /// Returns whether one more datagram with values may be sent, and counts it.
    pub(crate) fn take_values(&mut self, now: Timestamp) -> bool {
        self.values.take(1, VALUE_DATAGRAMS, now)
    }

    /// Returns whether one more datagram with gossip may go to a suspect, and counts it.
    pub(crate) fn take_for_suspect(&mut self, now: Timestamp) -> bool {
        self.for_suspects.take(1, GOSSIP_FOR_SUSPECTS, now)
    }

    /// Returns whether one more member that is back gets a copy of the news, and counts it.
    pub(crate) fn take_for_returned(&mut self, now: Timestamp) -> bool {
        self.for_returned.take(1, GOSSIP_FOR_RETURNED, now)
    }

    /// Returns whether one more member that may be back gets a probe at once, and counts it.
    pub(crate) fn take_question(&mut self, now: Timestamp) -> bool {
        self.questions.take(1, PROBES_OF_RETURNED, now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp::from_nanos(7);
    const LATER: Timestamp = Timestamp::from_nanos(1_000_000_007);

    #[test]
    fn only_an_answer_or_a_timeout_makes_room() {
        let mut budget = Budget::default();
        let request = |id| Request::Pull(NodeId::from_bits(id));
        for id in 0..8 {
            assert_eq!(budget.free_at(NOW), NOW);
            budget.begin(request(id), LATER);
        }
        assert!(!budget.end(request(8)));
        assert_eq!(budget.free_at(NOW), LATER);
        assert!(budget.end(request(3)));
        assert_eq!(budget.free_at(NOW), NOW);
    }

    #[test]
    fn a_node_that_is_behind_sheds_requests() {
        let serve = |ms| {
            let mut budget = Budget::default();
            budget.on_datagram(LATER - Duration::from_millis(ms), LATER);
            (0..99).filter(|_| budget.take_request(LATER)).count()
        };
        assert_eq!([1_000, 400, 1].map(serve), [2, 8, 99]);
    }

    #[test]
    fn a_node_that_is_behind_has_one_request_in_flight() {
        let now = Timestamp::ORIGIN + LAG_BEHIND;
        let mut budget = Budget::default();
        budget.begin(Request::Pull(NodeId::from_bits(1)), Timestamp::MAX);
        assert_eq!(budget.free_at(now), now);
        budget.on_datagram(Timestamp::ORIGIN, now);
        assert_eq!(budget.free_at(now), Timestamp::MAX);
    }

    #[test]
    fn a_pause_is_no_backlog() {
        let at = |ms: u64| Timestamp::from_nanos(ms * 1_000_000);
        let mut budget = Budget::default();
        let lags =
            [(100, 400), (500, 9_000), (600, 9_250), (9_100, 9_500)].map(|(arrived, now)| {
                budget.on_datagram(at(arrived), at(now));
                budget.lag(at(now)).as_millis()
            });
        assert_eq!(lags, [300, 0, 250, 400]);
    }

    #[test]
    fn answers_are_bounded_for_all_askers_together() {
        let mut budget = Budget::default();
        let mut take = |first, now| (0..999).filter(|_| budget.take_datagram(first, now)).count();
        assert_eq!([take(false, NOW), take(true, NOW), take(true, LATER)], [256, 128, 32]);
    }
}
