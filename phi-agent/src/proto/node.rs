//! One member of the cluster: takes inputs, gives outputs, and passes each to the rule for it.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use super::config::Config;
use super::io::{ForgetError, Input, Majority, NotDrained, Output, Standing};
use super::local::{DropReason, Local, Patience, Stats, Timer, UnknownKey};
use super::roster::{Member, Roster};
use super::rules::sealing::{self, Opened};
use super::rules::{
    duties, exchange, forget, greet, handshake, hearsay, heartbeat, host_check, judge, learn,
    leave, majority, memory, probe, query, repair, verdict,
};
use crate::ident::{Incarnation, NodeId};
use crate::seal::Ring;
use crate::wire::{Message, Presence, Refusal};

/// The wait with a verdict while datagrams that arrived before it are not read.
const JUDGE_AGAIN: Duration = Duration::from_millis(10);

/// The protocol's state of one process of one member.
#[derive(Debug)]
pub struct Node {
    /// This node's own side.
    local: Local,
    /// The other members.
    roster: Roster,
}

impl Node {
    /// Creates a node that knows no other member. On a real network `seed` must be unguessable: the
    /// session and its proofs come from it.
    #[must_use]
    pub fn new(config: Config, seed: &[u8; 32], now: Timestamp) -> Self {
        let roster = Roster::new(&config);
        let mut local = Local::new(config, seed, now);
        // Nodes that start together do not send their heartbeats together.
        let first = local.rng.part_of(local.me.interval());
        local.timers.set(Timer::Beat, now.saturating_add(first));
        Self { local, roster }
    }

    /// Handles one input. A `now` before an earlier one is replaced by that.
    ///
    /// # Errors
    ///
    /// [`NotDrained`] when outputs of the last input are left. This input is ignored then.
    pub fn handle(&mut self, input: Input<'_>, now: Timestamp) -> Result<(), NotDrained> {
        self.local.outbox.begin()?;
        // Parts subtract times without checks, so time must not go back.
        self.local.now = self.local.now.max(now);
        let is_from_network = matches!(input, Input::Datagram { .. } | Input::Unreachable { .. });
        if !self.local.me.has_stopped() {
            self.route(input);
        }
        let (local, roster) = (&mut self.local, &mut self.roster);
        duties::review(roster, local);
        repair::proceed(roster, local);
        majority::keep_up(roster, local);
        if !is_from_network {
            exchange::tell_neighbours(roster, local);
        } else if local.gossip.has_news() && !local.me.has_stopped() {
            // More datagrams may be waiting: their news is told together, once all are read.
            local.timers.set(Timer::Tell, local.now);
        }
        Ok(())
    }

    fn route(&mut self, input: Input<'_>) {
        let (local, roster) = (&mut self.local, &mut self.roster);
        match input {
            Input::Datagram { from, arrived, bytes } => {
                self.on_datagram(from, arrived.min(self.local.now), bytes);
            }
            Input::Unreachable { to, quoted } => probe::on_unreachable(to, quoted, roster, local),
            Input::HostAnswers(addr) => host_check::on_answer(addr, roster, local),
            Input::Listen(to) => local.outbox.listen(to),
            Input::Keys(ring) => sealing::on_keys(ring, roster, local),
            Input::Timer { read_until } => self.on_timers(read_until),
            // A node that is leaving looks for no members, and leaves only once.
            _ if !local.me.is_running() => {}
            Input::Seeds(seeds) => greet::on_seeds(seeds, roster, local),
            Input::Remembered(known) => memory::on_remembered(known, roster, local),
            Input::ForgetMissing(name) => memory::forget(name, roster, local),
            Input::Ask(id) => query::ask(id, roster, local),
            Input::Forget(id) => forget::order(id, roster, local),
            Input::Leave { back_within } => leave::start(back_within, roster, local),
        }
    }

    /// Returns the next thing to do. [`Output::Timeout`] means that nothing more is due before
    /// then.
    pub fn poll_output(&mut self) -> Output {
        let next = || Output::Timeout(self.local.timers.next().unwrap_or(Timestamp::MAX));
        self.local.outbox.poll().unwrap_or_else(next)
    }

    /// Returns who this node is and how it works. The identity is the current one.
    #[must_use]
    pub const fn config(&self) -> &Config {
        self.local.me.config()
    }

    /// Returns the current incarnation of this node.
    #[must_use]
    pub const fn incarnation(&self) -> Incarnation {
        self.local.me.incarnation()
    }

    /// Returns all other members, in order of their ids.
    pub fn members(&self) -> impl Iterator<Item = &Member> {
        self.roster.iter()
    }

    /// Returns the member `id`, if it is known and not this node itself.
    #[must_use]
    pub fn member(&self, id: NodeId) -> Option<&Member> {
        self.roster.get(id)
    }

    /// Returns the observers of `subject`, as this node sees it. The subject watches them, too.
    #[must_use]
    pub fn observers(&self, subject: NodeId) -> BTreeSet<NodeId> {
        self.roster.observers(subject)
    }

    /// Returns whether this node can reach the others, and since when that is so. If it is cut off,
    /// it accuses no member.
    #[must_use]
    pub fn standing(&self) -> (Standing, Timestamp) {
        if self.local.census.is_alone() {
            return (Standing::CutOff, self.started()); // it has met none since its start
        }
        self.local.health.standing()
    }

    /// Returns how long `member` may be silent now before that counts, if this node watches it.
    #[must_use]
    pub fn patience(&self, member: &Member) -> Option<Patience> {
        member.active_watch().map(|watch| self.local.patience(watch.interval, watch.stall))
    }

    /// Returns the address where others reach this node, once one of them has said so.
    #[must_use]
    pub fn addr(&self) -> Option<SocketAddr> {
        self.local.me.addr()
    }

    /// Returns when this process started.
    #[must_use]
    pub const fn started(&self) -> Timestamp {
        self.local.started()
    }

    /// Returns how many members this node sees, and how many there are.
    #[must_use]
    pub fn majority(&self) -> Majority {
        majority::count(&self.roster, &self.local)
    }

    /// Returns the members from before its start that this node has not met since.
    pub fn not_met(&self) -> impl Iterator<Item = &Presence> {
        self.local.census.missing()
    }

    /// Returns whether [`Input::Forget`] may remove the member `id` now.
    ///
    /// # Errors
    ///
    /// [`ForgetError`] when the member is there, is unknown, or when this node sees no majority.
    pub fn may_forget(&self, id: NodeId, without_majority: bool) -> Result<(), ForgetError> {
        forget::check(id, without_majority, &self.roster, &self.local)
    }

    /// Returns the number of the last [`Event`](super::Event), or 0 before the first one.
    #[must_use]
    pub const fn last_event(&self) -> u64 {
        self.local.outbox.last_event()
    }

    /// Returns the keys of this node. The last one seals.
    #[must_use]
    pub const fn keys(&self) -> &Ring {
        self.local.outbox.sealer().ring()
    }

    /// Returns the keys that others used lately and this node lacks.
    pub fn unknown_keys(&self) -> impl Iterator<Item = &UnknownKey> {
        self.local.unknown_keys.iter()
    }

    /// Returns the agents that refuse this node, each with its reason.
    pub fn refusals(&self) -> impl Iterator<Item = (SocketAddr, Refusal)> {
        let is_there = |addr| self.roster.at(addr).is_some_and(|id| self.roster.is_present(id));
        let named = |addr| self.local.contacts.is_named_by_user(addr);
        self.local.refusals.iter().filter(move |(addr, _)| is_there(*addr) || named(*addr))
    }

    /// Returns the counters.
    #[must_use]
    pub const fn stats(&self) -> &Stats {
        self.local.outbox.stats()
    }

    fn on_datagram(&mut self, from: SocketAddr, arrived: Timestamp, bytes: &[u8]) {
        self.local.outbox.stats_mut().datagrams_received += 1;
        judge::note_lateness(arrived, &mut self.local);
        self.local.waited = self.local.since(arrived);
        let opened = sealing::open(from, arrived, bytes, &mut self.roster, &mut self.local);
        if let Err(reason) = opened.and_then(|opened| self.on_message(opened)) {
            self.local.outbox.count_drop(reason);
            tracing::trace!(%from, ?reason, "Dropped a datagram");
        }
        self.local.waited = Duration::ZERO;
    }

    /// Handles a message: a handshake of any sender, everything else only of a member.
    fn on_message(&mut self, opened: Opened) -> Result<(), DropReason> {
        let Opened { from, member, message } = opened;
        let (local, roster) = (&mut self.local, &mut self.roster);
        match (member, message) {
            // A handshake proves its sender by itself.
            (_, Message::Hello(_)) => handshake::challenge(from, local),
            (_, Message::Challenge(it)) => handshake::on_challenge(from, it, roster, local),
            (_, Message::Join(join)) => handshake::on_join(from, &join, roster, local),
            (_, Message::Welcome(welcome)) => handshake::on_welcome(from, &welcome, roster, local),
            (_, Message::Refused(refused)) if refused.reason == Refusal::UnknownKey => {
                sealing::on_key_refused(from, refused, roster, local)
            }
            (_, Message::Refused(it)) => handshake::on_refused(from, it, roster, local),
            (None, _) => Err(DropReason::Unproven),
            (Some(from), Message::Heartbeat(it)) => {
                heartbeat::on_heartbeat(from, &it, roster, local)
            }
            (Some(from), Message::Gossip(gossip)) => learn::on_gossip(from, &gossip, roster, local),
            (Some(from), Message::Probe(probe)) => probe::on_probe(from, &probe, roster, local),
            (Some(from), Message::Ack(ack)) => probe::on_ack(from, &ack, roster, local),
            (Some(from), Message::Relay(relay)) => probe::on_relay(from, relay, roster, local),
            (Some(from), Message::Pull(pull)) => exchange::on_pull(from, &pull, roster, local),
            (Some(from), Message::Page(page)) => learn::on_page(from, &page, roster, local),
            (Some(from), Message::Query(query)) => query::on_query(from, &query, roster, local),
            (Some(from), Message::Report(it)) => query::on_report(from, &it, roster, local),
            (Some(from), Message::Leave(leave)) => leave::on_leave(from, leave, roster, local),
            (Some(from), Message::LeaveAck(ack)) => leave::on_leave_ack(from.id, ack, local),
        }
    }

    fn on_timers(&mut self, read_until: Timestamp) {
        let (local, roster) = (&mut self.local, &mut self.roster);
        judge::note_lateness(local.timers.next().unwrap_or(local.now), local);
        judge::credit_stall(roster, local);
        while let Some((timer, due)) = local.timers.pop_due(local.now) {
            let is_judgement =
                matches!(timer, Timer::Judge(_) | Timer::Count(_) | Timer::Answer(_));
            if is_judgement && due > read_until {
                // A sign of life may be among the datagrams that are not read yet.
                local.timers.postpone(timer, due, local.now.saturating_add(JUDGE_AGAIN));
                continue;
            }
            match timer {
                Timer::Beat => heartbeat::begin_beat(due, roster, local),
                Timer::Heartbeat(id) => heartbeat::send(id, roster, local),
                Timer::Judge(id) => judge::judge(id, roster, local),
                Timer::Count(id) => verdict::count(id, roster, local),
                Timer::Answer(id) => hearsay::on_answer_due(id, roster, local),
                Timer::Gone(id) if roster.is_away(id) => leave::on_return_due(id, roster, local),
                Timer::Gone(id) => forget::on_due(id, roster, local),
                Timer::Collect => exchange::announce(roster, local),
                Timer::Takeover => duties::take_over(roster, local),
                Timer::Dead => hearsay::ask_a_dead(roster, local),
                Timer::Contact(addr) => greet::on_due(addr, roster, local),
                Timer::Leave => leave::repeat(roster, local),
                Timer::Tell | Timer::Repair => {} // both happen at the end of this input
            }
        }
    }
}
