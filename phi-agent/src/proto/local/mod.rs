//! This node's own side: who it is, how it is doing, what time it is, and its ways to act.
//!
//! A rule gets it as `local`, next to the [`Roster`](super::roster::Roster) of the other members.
//! Each part in here keeps its own state.

pub(crate) mod addresses;
mod answers;
mod budget;
mod census;
pub(crate) mod contacts;
mod denials;
mod gossip;
mod health;
mod keys;
mod leaving;
mod myself;
mod outbox;
mod patience;
mod proof;
mod pulls;
mod questions;
mod refusals;
pub(crate) mod rng;
mod stats;
mod timers;

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::{NodeId, SessionId};
use crate::proto::config::{Config, Safeguard};
use crate::proto::io::{Change, Event, Output, Standing};
use crate::proto::pace::{self, Permille};
use crate::proto::state::Liveness;
use crate::seal::Receiver;
use crate::wire::{Farewell, Hello, Message, Pass, Presence, Refusal, Rumor, Rumors, SentAt, Span};

use addresses::Addresses;
use budget::Budget;
pub(crate) use budget::Request;
use census::Census;
use contacts::Contacts;
use denials::Denials;
pub(crate) use gossip::{Gossip, News};
pub(crate) use health::{Health, Neighbours};
pub use keys::UnknownKey;
pub(crate) use keys::UnknownKeys;
pub(crate) use leaving::Leaving;
pub(crate) use myself::{Answer, Myself};
pub(crate) use outbox::Outbox;
pub use patience::Patience;
pub(crate) use proof::{ProofSecret, is_own_word};
use pulls::Pulls;
pub(crate) use questions::Questions;
use refusals::Refusals;
pub(crate) use rng::Rng;
pub use stats::{DropReason, Stats};
pub(crate) use timers::{Timer, Timers};

/// The most challenges in a second. A large cluster that starts at once needs about as many.
const CHALLENGES_MAX: u32 = 1_000;

/// Everything that a node knows about itself, and its ways to act.
#[derive(Debug)]
pub(crate) struct Local {
    /// The time of the input that is being handled. It never goes back.
    pub(crate) now: Timestamp,
    /// How long the datagram has waited that is being handled, if it is one.
    pub(crate) waited: Duration,
    pub(crate) me: Myself,
    pub(crate) health: Health,
    pub(crate) timers: Timers,
    pub(crate) rng: Rng,
    pub(crate) outbox: Outbox,
    pub(crate) gossip: Gossip,
    pub(crate) contacts: Contacts,
    pub(crate) census: Census,
    pub(crate) secret: ProofSecret,
    pub(crate) denials: Denials,
    pub(crate) refusals: Refusals,
    pub(crate) unknown_keys: UnknownKeys,
    /// This node begins no new session before that.
    pub(crate) renew_from: Timestamp,
    pub(crate) questions: Questions,
    pub(crate) pulls: Pulls,
    pub(crate) budget: Budget,
    pub(crate) addresses: Addresses,
    /// How long the median neighbour takes to answer.
    pub(crate) round_trip: Duration,
    farewell: Farewell,
    started: Timestamp,
    /// The challenges since this time.
    challenges: (Timestamp, u32),
}

impl Local {
    /// Creates the side of a node that starts at `now`. All secrets and random numbers come from
    /// `seed`.
    pub(crate) fn new(config: Config, seed: &[u8; 32], now: Timestamp) -> Self {
        // One seed gives three secrets that reveal nothing about each other.
        let farewell = Farewell(proof::first_half(&proof::keyed(seed, &[b"farewell"])));
        let jitter = proof::keyed(seed, &[b"jitter"]).first_chunk().copied().unwrap_or_default();
        Self {
            now,
            waited: Duration::ZERO,
            me: Myself::new(config, now),
            health: Health::new(now),
            timers: Timers::default(),
            rng: Rng::new(u64::from_be_bytes(jitter)),
            outbox: Outbox::new(proof::session_of(farewell)),
            gossip: Gossip::default(),
            contacts: Contacts::default(),
            census: Census::default(),
            secret: ProofSecret::new(proof::keyed(seed, &[b"proofs"])),
            denials: Denials::default(),
            refusals: Refusals::default(),
            unknown_keys: UnknownKeys::default(),
            renew_from: now,
            questions: Questions::default(),
            pulls: Pulls::default(),
            budget: Budget::default(),
            addresses: Addresses::default(),
            round_trip: Duration::ZERO,
            farewell,
            started: now,
            challenges: (now, 0),
        }
    }

    /// Returns the time that lies `length` ahead, in parts of this node's own interval.
    pub(crate) fn after(&self, length: Permille) -> Timestamp {
        self.now.saturating_add(length.of(self.me.interval()))
    }

    /// Returns how long ago `mark` was.
    pub(crate) fn since(&self, mark: Timestamp) -> Duration {
        self.now.saturating_since(mark).into()
    }

    /// Returns whether a rule of the protocol is on. Only the simulator switches rules off.
    pub(crate) const fn has(&self, safeguard: Safeguard) -> bool {
        self.me.config().safeguards.has(safeguard)
    }

    /// Returns when this node started.
    pub(crate) const fn started(&self) -> Timestamp {
        self.started
    }

    /// Returns this node's longest stall of the last minute or so.
    pub(crate) fn longest_stall(&self) -> Duration {
        let memory = pace::STALL_MEMORY.of(self.me.interval());
        self.health.longest_stall(self.now.saturating_sub(memory))
    }

    /// Returns the time on this node's own clock, for messages that come back.
    pub(crate) fn sent_at(&self) -> SentAt {
        SentAt(Span::of(self.since(self.started)))
    }

    /// Returns when this node sent what now comes back. A made-up time may be far in the future.
    pub(crate) fn time_of(&self, SentAt(since_start): SentAt) -> Timestamp {
        self.started.saturating_add(since_start.get())
    }

    /// Returns the rumors that ride on the next message.
    pub(crate) fn riding(&mut self) -> Rumors {
        if self.has(Safeguard::Riding) { self.gossip.ride(self.now) } else { Rumors::default() }
    }

    /// Returns how long an answer may take because the network or the hosts are slow.
    pub(crate) fn slack(&self) -> Duration {
        self.round_trip.saturating_mul(3).min(contacts::BACKOFF_MAX)
    }

    /// Returns when a request that is sent now counts as lost.
    pub(crate) fn timeout(&self) -> Timestamp {
        self.now.saturating_add(self.slack().max(contacts::BACKOFF_FIRST))
    }

    /// Says hello at an address. Returns how long to wait for an answer.
    pub(crate) fn greet(&mut self, addr: SocketAddr) -> Duration {
        if !self.addresses.take_hello(addr.ip(), self.now) {
            return contacts::BACKOFF_FIRST;
        }
        // The padding makes the hello as long as any answer, so an attacker gains nothing.
        let cluster = self.me.config().cluster.clone();
        // The other side may lack the newest key, so the keys take turns.
        let key = self.outbox.sealer().ring().turn(self.contacts.hellos(addr));
        let session = SessionId::from_bits(0); // not known yet
        let receiver = Receiver { session, key: Some(key), pass: Pass::default() };
        let hello = Hello { cluster, padding: [0; 16] };
        self.outbox.send(addr, &receiver, Message::Hello(hello));
        self.contacts.on_hello(addr, self.now).max(self.slack())
    }

    /// Returns whether a stranger may get one more challenge now, and counts it.
    pub(crate) fn take_challenge(&mut self, addr: SocketAddr) -> bool {
        if self.since(self.challenges.0) >= Duration::from_secs(1) {
            self.challenges = (self.now, 0);
        }
        self.challenges.1 += 1;
        self.challenges.1 <= CHALLENGES_MAX && self.addresses.take_challenge(addr.ip(), self.now)
    }

    /// Spreads a rumor: to all neighbours at the end of this input, but not back to `source`, and
    /// then on other messages for a while.
    pub(crate) fn spread(&mut self, rumor: Rumor, source: Option<NodeId>) {
        // After that, the tables are compared anyway.
        let until = self.after(pace::RUMOR_AGE);
        self.gossip.tell(News { rumor, sources: source.into_iter().collect() }, until);
    }

    /// Spreads what is known about `id`, soon and together with other newcomers.
    pub(crate) fn announce(&mut self, id: NodeId, source: Option<NodeId>) {
        if let Some(earliest) = self.gossip.announce(id, source) {
            // Neighbours that meet a newcomer at the same time need not both tell each other.
            let wait = self.rng.part_of(pace::COLLECT.of(self.me.interval()) * 2);
            self.timers.set(Timer::Collect, earliest.max(self.now).saturating_add(wait));
        }
    }

    /// Returns whether a process that has run for this long is still filling its table.
    pub(crate) fn is_new(&self, runs_for: Duration) -> bool {
        runs_for < pace::RETURNED.of(self.me.interval())
    }

    /// Returns how long this process has been running.
    pub(crate) fn runs_for(&self) -> Span {
        Span::of(self.since(self.started))
    }

    /// Returns what others are told about this node, once it knows its address.
    pub(crate) fn presence(&self) -> Option<Presence> {
        Some(Presence { lasted: self.runs_for(), ..self.me.presence(self.outbox.session())? })
    }

    /// Spreads what is true of this node itself.
    pub(crate) fn announce_self(&mut self) {
        if let Some(presence) = self.presence() {
            self.spread(Rumor::Presence(Box::new(presence)), None);
        }
    }

    /// Records whether this node can reach the others. A node that is connected again gives them
    /// time to be heard before it accuses any.
    pub(crate) fn stand(&mut self, standing: Standing) {
        let was_cut_off = self.health.standing().0 == Standing::CutOff;
        if self.health.stand(standing, self.now, self.after(pace::HOLD)) {
            if was_cut_off {
                self.pulls = Pulls::default(); // members may be gone that seem to be there
            }
            self.tell_of_self(Change::Standing(standing));
        }
    }

    /// Records that this node has met no other member since its start, although it looks for some.
    pub(crate) fn stand_alone(&mut self) {
        if self.health.stand(Standing::CutOff, self.started, self.after(pace::HOLD)) {
            let event = self.event(Change::Standing(Standing::CutOff));
            self.outbox.tell(Event { before: self.since(self.started), ..event });
        }
    }

    /// Sends everything as another session from now on, which ends with `farewell`.
    pub(crate) fn begin_session(&mut self, farewell: Farewell) {
        self.farewell = farewell;
        self.outbox.begin_session(proof::session_of(farewell));
    }

    /// Takes a new id and a new session. Returns the old id.
    pub(crate) fn become_new(&mut self) -> NodeId {
        let old = self.me.id();
        let (id, farewell) = self.secret.identity_after(old);
        self.me.rename(id);
        self.begin_session(farewell);
        // What this node said about itself was about the old id, and so were the answers.
        (self.gossip, self.denials) = (Gossip::default(), Denials::default());
        self.refusals = Refusals::default();
        old
    }

    /// Records that the agent at `by` refuses this node.
    pub(crate) fn on_refused(&mut self, by: SocketAddr, reason: Refusal) {
        if self.refusals.add(by, reason) {
            self.outbox.push(Output::Refused { by, reason });
        }
    }

    /// Reports a change of this node itself.
    pub(crate) fn tell_of_self(&mut self, change: Change) {
        let event = self.event(change);
        self.outbox.tell(event);
    }

    /// Returns the event that this node itself has changed.
    fn event(&self, change: Change) -> Event {
        let identity = &self.me.config().identity;
        // An event needs an address, also before any other member has said where it sees this node.
        let addr = self.me.addr().unwrap_or_else(|| SocketAddr::from(([0, 0, 0, 0], 0)));
        Event {
            number: 0,
            at: self.now,
            change,
            liveness: Liveness::Up,
            id: identity.id,
            name: identity.name.clone(),
            addr,
            incarnation: identity.incarnation,
            phi: None,
            labels: identity.labels.clone(),
            before: Duration::ZERO,
            runs_for: Some(self.since(self.started)),
            cause: None,
            back_within: None,
            unconfirmed: false,
        }
    }

    /// Returns what this node reveals when it says good-bye.
    pub(crate) fn farewell(&self, will_return: bool) -> Farewell {
        if will_return { proof::hashed(self.farewell) } else { self.farewell }
    }

    /// Ends this node: no timer fires any more.
    pub(crate) fn stop(&mut self) {
        self.me.stop();
        self.timers.clear();
        self.outbox.push(Output::Stopped);
    }
}
