//! Holds all queues and rate limits for sending, which other layers get as the parameter `net`.
//!
//! When `web1` decides that `db1` is down, the code that decides should not have to know about
//! queues and rate limits. It calls [`Transport::spread`], and this layer does the rest.
//!
//! [`Transport`] also measures how long answers take at present, so that all layers wait longer on
//! a slow network or an overloaded host.

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use super::bookkeeping::addresses::Addresses;
use super::bookkeeping::budget::Budget;
use super::bookkeeping::contacts;
use super::bookkeeping::contacts::Contacts;
use super::bookkeeping::detours::Detours;
use super::bookkeeping::gossip::{Broadcasts, News};
use super::bookkeeping::join::Join;
use super::bookkeeping::keys::UnknownKeys;
use super::bookkeeping::pulls::Pulls;
use super::bookkeeping::refusals::Refusals;
use super::bookkeeping::routes::Routes;
use super::bookkeeping::transfers::Transfers;
use super::limit::Limit;
use crate::ident::{KeyId, NodeId, SessionId};
use crate::proto::config::Safeguard;
use crate::proto::context::{Context, Timer};
use crate::proto::deadlines::Deadlines;
use crate::proto::io::{Change, InternalOutput, Output, Standing};
use crate::proto::table::{Member, Table};
use crate::proto::timing::{self, Permille};
use crate::proto::watch::Watch;
use crate::seal::Receiver;
use crate::wire::{Hello, Message, Refusal, Rumor, Rumors};

/// Rumors on their way, addresses that get hellos, and the limits on all that a node sends.
#[derive(Debug)]
pub(crate) struct Transport {
    pub(crate) cx: Context,
    pub(crate) join: Join,
    /// The agents that refuse this node, for the operator.
    pub(crate) refusals: Refusals,
    /// The keys that other agents use and this node lacks, for the operator.
    pub(crate) unknown_keys: UnknownKeys,
    pub(crate) detours: Detours,
    pub(crate) routes: Routes,
    /// The members at whose address another process has just shown up.
    pub(crate) successors: Deadlines<NodeId>,
    /// The down member that was last asked whether it is back. Each node begins after its own id.
    pub(crate) last_searched: NodeId,
    pub(super) gossip: Broadcasts,
    pub(super) contacts: Contacts,
    pub(super) pulls: Pulls,
    pub(super) transfers: Transfers,
    pub(super) budget: Budget,
    pub(super) addresses: Addresses,
    /// The joining nodes that this node, as a busy seed, has lately handed over to another member.
    pub(super) introduced: Deadlines<SocketAddr>,
    /// Until when each limited action must not be repeated for each member.
    limits: Deadlines<(NodeId, Limit)>,
    /// How long the median neighbour takes to answer.
    round_trip: Duration,
    /// How long the median neighbour takes to answer if it stalls as it did lately.
    stalled_round_trip: Duration,
}

impl Transport {
    pub(crate) fn new(cx: Context) -> Self {
        Self {
            join: Join::new(cx.now),
            last_searched: cx.me.id(),
            addresses: Addresses::new(cx.me.config().safeguards),
            cx,
            refusals: Refusals::default(),
            unknown_keys: UnknownKeys::default(),
            detours: Detours::default(),
            routes: Routes::default(),
            successors: Deadlines::default(),
            gossip: Broadcasts::default(),
            contacts: Contacts::default(),
            pulls: Pulls::default(),
            transfers: Transfers::default(),
            budget: Budget::default(),
            introduced: Deadlines::default(),
            limits: Deadlines::default(),
            round_trip: Duration::ZERO,
            stalled_round_trip: Duration::ZERO,
        }
    }

    pub(crate) const fn contacts(&self) -> &Contacts {
        &self.contacts
    }

    /// Returns whether the action `limit` is allowed for member `id` now. If so, it is not allowed
    /// again until `wait` has passed.
    pub(crate) fn may(&mut self, limit: Limit, id: NodeId, wait: Permille) -> bool {
        let may = !self.limits.holds(&(id, limit), self.cx.now);
        if may {
            self.limits.set((id, limit), self.cx.after(wait), self.cx.now);
        }
        may
    }

    /// Returns whether `addr` may get a challenge now, and counts it.
    pub(crate) fn may_challenge(&mut self, addr: SocketAddr) -> bool {
        self.budget.take_request(self.cx.now)
            && self.addresses.take_challenge(addr.ip(), self.cx.now)
    }

    /// Returns whether this node's socket may be dropping datagrams. Silence says little then, and
    /// each further question would add an answer to the backlog.
    pub(crate) fn is_far_behind(&self) -> bool {
        self.budget.is_far_behind(self.cx.now)
    }

    /// Returns whether a member that may be back gets a probe at once, and counts it.
    pub(crate) fn may_question(&mut self) -> bool {
        self.budget.take_question(self.cx.now)
    }

    /// Records when the datagram arrived that is handled now.
    pub(crate) fn on_datagram(&mut self, arrived: Timestamp) {
        self.cx.waited = self.cx.since(arrived);
        self.budget.on_datagram(arrived, self.cx.now);
    }

    /// Measures again how long the neighbours take to answer.
    pub(crate) fn measure_round_trip(&mut self, table: &Table) {
        let stall_max = timing::SLOW_ANSWER_MAX.of(self.cx.me.interval());
        let median = |stall_max: Duration| {
            let watches = table.neighbours().filter_map(Member::active_watch);
            let mut times: Vec<_> =
                watches.filter_map(|watch| Some(watch.rtt? + watch.stall.min(stall_max))).collect();
            times.sort_unstable();
            // The lower median, so that one neighbour cannot slow this node down.
            times.get(times.len().saturating_sub(1) / 2).copied()
        };
        if let Some(both) = median(Duration::ZERO).zip(median(stall_max)) {
            (self.round_trip, self.stalled_round_trip) = both;
        }
    }

    /// Returns how long an answer may take because the network or the hosts are slow.
    pub(crate) fn slack(&self) -> Duration {
        self.wait_for(self.stalled_round_trip)
    }

    /// Like [`slack`](Self::slack), for a neighbour that may be slower than the others.
    pub(crate) fn slack_of(&self, watch: &Watch) -> Duration {
        self.wait_for(self.stalled_round_trip.max(watch.rtt.unwrap_or_default()))
    }

    /// Returns how long the answer of one member may take now. A stall of the past does not count:
    /// it would delay each hop of all news for a minute.
    pub(crate) fn answer_wait(&self, watch: Option<&Watch>) -> Duration {
        self.wait_for(self.round_trip.max(watch.and_then(|watch| watch.rtt).unwrap_or_default()))
    }

    fn wait_for(&self, round_trip: Duration) -> Duration {
        let answer = round_trip.saturating_add(self.budget.lag(self.cx.now));
        answer.saturating_mul(3).min(contacts::BACKOFF_MAX)
    }

    /// Returns the preferred helper: the member that reaches the neighbours which this node cannot
    /// reach. There is none while all links work. [`Detours`] has the exact rule.
    pub(crate) fn preferred_helper(&self, table: &Table) -> Option<NodeId> {
        let preferred_helper =
            self.detours.preferred_helper(table, self.cx.me.interval(), self.cx.now);
        preferred_helper.filter(|_| self.cx.has(Safeguard::RandomHelpers))
    }

    /// Records that `via` has brought news of `subject`.
    pub(crate) fn learn_route(&mut self, subject: NodeId, via: NodeId) {
        if via == subject {
            self.routes.remove(subject);
        } else if self.cx.has(Safeguard::Routes) {
            self.routes.on_news(subject, via, self.cx.me.interval(), self.cx.now);
        }
    }

    /// Returns the next member on the way to `subject`, if others have lately brought news of it.
    pub(crate) fn route(&self, subject: NodeId, table: &Table) -> Option<NodeId> {
        let via = self.routes.next_hop(subject, self.cx.me.interval(), self.cx.now);
        via.filter(|via| table.is_present(*via))
    }

    /// Returns when a request that is sent now counts as lost.
    pub(crate) fn timeout(&self) -> Timestamp {
        self.cx.now + self.slack().max(contacts::BACKOFF_FIRST)
    }

    /// Returns the rumors that are piggybacked on the next message.
    pub(crate) fn piggybacked_rumors(&mut self) -> Rumors {
        if self.cx.has(Safeguard::Riding) {
            self.gossip.piggyback(self.cx.now)
        } else {
            Rumors::default()
        }
    }

    /// Says hello at an address. Returns how long to wait for an answer.
    pub(crate) fn start_handshake(&mut self, addr: SocketAddr) -> Duration {
        if !self.addresses.take_hello(addr.ip(), self.cx.now) {
            return contacts::BACKOFF_FIRST;
        }
        // The other side may lack the newest key, so the keys take turns.
        let key = self.cx.outbox.sealer().ring().turn(self.contacts.hellos(addr));
        let is_joiner = self.join.is_seeking();
        self.send_hello(addr, key, is_joiner);
        self.contacts.on_hello(addr, self.cx.now).max(self.slack())
    }

    /// Says hello at an address where `member` may be. Unlike
    /// [`start_handshake`](Self::start_handshake), this begins no handshake with whatever agent
    /// answers. Returns whether the hello was sent.
    pub(crate) fn probe_address(&mut self, addr: SocketAddr, member: &Member) -> bool {
        let may = self.addresses.take_hello(addr.ip(), self.cx.now);
        if may {
            let ring = self.cx.outbox.sealer().ring();
            let key = member.seals.wanted().filter(|key| ring.holds(*key));
            self.send_hello(addr, key.unwrap_or_else(|| ring.sealing()), false);
        }
        may
    }

    /// Returns whether an address that only one member has named may get one more
    /// [`probe_address`](Self::probe_address), and counts that.
    pub(crate) fn may_try_unverified(&mut self, addr: SocketAddr) -> bool {
        self.contacts.take_unverified(addr, self.cx.now)
    }

    /// Sends a hello. With `is_joiner`, a busy seed may hand this node over to another member.
    fn send_hello(&mut self, addr: SocketAddr, key: KeyId, is_joiner: bool) {
        let session = SessionId::from_bits(0); // not known yet
        let hello = Hello { cluster: self.cx.me.config().cluster.clone(), is_joiner };
        self.cx.outbox.send(
            addr,
            &Receiver::in_handshake(session, Some(key)),
            Message::Hello(hello),
        );
    }

    /// Stops looking for the members from before this start, and forgets what they have answered.
    pub(crate) fn forget_remembered(&mut self) {
        for addr in self.contacts.take_remembered() {
            self.cx.timers.cancel(Timer::Contact(addr));
            self.refusals.remove(addr);
            self.unknown_keys.on_met(addr);
        }
    }

    /// Spreads a rumor: to all neighbours at the end of this input, but not back to `source`, and
    /// then on other messages for a while.
    pub(crate) fn spread(&mut self, rumor: Rumor, source: Option<NodeId>) {
        // A member that has missed the rumor until then gets it by comparing tables.
        let until = self.cx.after(timing::RUMOR_LIFETIME);
        self.gossip.tell(News { rumor, sources: source.into_iter().collect() }, until);
    }

    /// Spreads what is known about `id`, soon and together with other new members.
    pub(crate) fn announce(&mut self, id: NodeId, source: Option<NodeId>) {
        if let Some(earliest) = self.gossip.announce(id, source) {
            // The wait is random, so that two neighbours that learn of a new member at the same
            // time need not both tell each other.
            let wait = self.cx.rng.part_of(timing::ANNOUNCE_DELAY.of(self.cx.me.interval()) * 2);
            self.cx.timers.set(Timer::Collect, earliest.max(self.cx.now) + wait);
        }
    }

    /// Spreads what is true of this node itself.
    pub(crate) fn announce_self(&mut self) {
        if let Some(presence) = self.cx.presence() {
            self.spread(Rumor::Presence(Box::new(presence)), None);
        }
    }

    /// Records whether this node can reach the others. A node that is connected again gives them
    /// time to be heard before it accuses any.
    pub(crate) fn stand(&mut self, standing: Standing) {
        let was_cut_off = self.cx.health.standing().0 == Standing::CutOff;
        if self.cx.health.stand(standing, self.cx.now, self.cx.after(timing::ACCUSATION_HOLD)) {
            if was_cut_off {
                self.join.on_reconnected(self.cx.now);
                self.pulls = Pulls::default(); // its pauses have grown with each lost pull
            }
            self.cx.emit_own(Change::Standing(standing));
        }
    }

    /// Records that the agent at `by` refuses this node.
    pub(crate) fn on_refused(&mut self, by: SocketAddr, reason: Refusal) {
        self.contacts.on_refused(by);
        if self.refusals.add(by, reason, self.cx.now) {
            self.cx.outbox.push(Output::Internal(InternalOutput::Refused { by, reason }));
        }
    }

    /// Announces a new process of `id`, in place of all rumors about the last one.
    pub(crate) fn announce_restart(&mut self, id: NodeId, source: Option<NodeId>) {
        self.gossip.on_restart(id);
        self.announce(id, source);
    }

    /// Records that `source` needs no announcement of `id`.
    pub(crate) fn on_known(&mut self, id: NodeId, source: NodeId) {
        self.gossip.on_known(id, source);
    }

    /// Forgets what this node said about its old id, and the answers.
    pub(crate) fn on_new_identity(&mut self) {
        (self.gossip, self.refusals) = (Broadcasts::default(), Refusals::default());
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;
    use crate::proto::fixture::{drain, id, layers};

    /// Returns how many of 999 new addresses are contacted within 4 s.
    fn contacted(mut contact: impl FnMut(SocketAddr, &Member, &mut Transport) -> bool) -> usize {
        let (members, mut net) = layers(1);
        let member = members.get(id(1)).unwrap();
        let addrs = (1..=999_u32).map(|number| SocketAddr::from((Ipv4Addr::from(number), 1)));
        let contacted = addrs.filter(|addr| {
            net.cx.now = net.cx.now + Duration::from_millis(4);
            contact(*addr, member, &mut net)
        });
        contacted.count()
    }

    #[test]
    fn hellos_and_challenges_keep_to_the_budget_of_addresses() {
        let has_sent = |net: &mut Transport| !drain(net).0.is_empty();
        let handshakes = contacted(|addr, _, net| {
            net.start_handshake(addr);
            has_sent(net)
        });
        let probes = contacted(|addr, member, net| {
            net.probe_address(addr, member);
            has_sent(net)
        });
        let challenges = contacted(|addr, _, net| net.may_challenge(addr));
        assert_eq!([handshakes, probes, challenges], [256; 3]);
    }
}
