//! Carries out what the node asks for: sends datagrams, publishes events, saves state.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use phi_core::{Phi, Timestamp};
use tokio::sync::broadcast;

use super::findings::Findings;
use super::history::Recent;
use super::host_check::HostChecks;
use super::inquiries::{Inquiries, Testimony};
use super::keeper::Keeper;
use super::listeners::Listeners;
use super::overflow::Overflow;
use super::routes::Routes;
use super::seed_watch::SeedWatch;
use super::socket::{Arrival, Socket};
use super::unsent::Unsent;
use crate::event_log::EventLog;
use crate::proto::{Change, Event, Input, Liveness, Majority, Node, NotDrained, Output, Standing};
use crate::wire::Refusal;

/// Everything that the outputs of a node affect.
#[derive(Debug)]
pub(super) struct Outputs {
    pub(super) listeners: Listeners,
    pub(super) keeper: Keeper,
    routes: Routes,
    pub(super) seeds: SeedWatch,
    pub(super) host_checks: HostChecks,
    pub(super) inquiries: Inquiries,
    pub(super) findings: Findings,
    history: EventLog<Event>,
    socket: Arc<Socket>,
    events: broadcast::Sender<Arc<Event>>,
    overflow: Overflow,
    unsent: Unsent,
    next_timer: Timestamp,
    stopped: bool,
}

impl Outputs {
    pub(super) fn new(
        socket: Arc<Socket>,
        events: broadcast::Sender<Arc<Event>>,
        keeper: Keeper,
        host_checks: HostChecks,
        now: Timestamp,
    ) -> Self {
        Self {
            listeners: Listeners::default(),
            keeper,
            routes: Routes::default(),
            seeds: SeedWatch::default(),
            host_checks,
            inquiries: Inquiries::default(),
            findings: Findings::default(),
            history: EventLog::default(),
            socket,
            events,
            overflow: Overflow::default(),
            unsent: Unsent::default(),
            next_timer: now,
            stopped: false,
        }
    }

    /// Gives `input` to `node` and carries out all outputs that follow.
    pub(super) fn handle(&mut self, node: &mut Node, input: Input<'_>, now: Timestamp) {
        let handled = node.handle(input, now);
        self.finish(node, handled, None, now);
    }

    /// The same for a datagram.
    pub(super) fn receive(
        &mut self,
        node: &mut Node,
        arrival: Arrival,
        bytes: &[u8],
        now: Timestamp,
    ) {
        let input = Input::Datagram { from: arrival.from, arrived: arrival.at, bytes };
        let bound = self.socket.local_addr();
        node.set_local_addr(arrival.to.map_or(bound, |ip| SocketAddr::new(ip, bound.port())));
        let handled = if self.routes.is_secondary(arrival, bytes) {
            node.handle_at_secondary(input, now)
        } else {
            node.handle(input, now)
        };
        self.finish(node, handled, Some(arrival), now);
    }

    /// Sends through `socket` from now on.
    pub(super) fn rebind(&mut self, socket: Arc<Socket>) {
        self.host_checks.own = socket.local_addr().ip();
        (self.socket, self.overflow) = (socket, Overflow::default());
    }

    /// Carries out all outputs of `node`, and learns its next deadline.
    pub(super) fn drain(&mut self, node: &mut Node, now: Timestamp) {
        self.finish(node, Ok(()), None, now);
    }

    fn finish(
        &mut self,
        node: &mut Node,
        handled: Result<(), NotDrained>,
        cause: Option<Arrival>,
        now: Timestamp,
    ) {
        if let Err(error) = handled {
            log!(error, %error, "The protocol rejected an input; this is a defect");
        }
        loop {
            match node.poll_output() {
                Output::Transmit { to, bytes } => {
                    let from = self.routes.source((to, &bytes), cause, node);
                    self.send(to, from, &bytes, now);
                }
                Output::CheckHost(addr) => self.host_checks.start(addr, node.host_check_wait(addr)),
                Output::Event(event) => self.publish(*event, node),
                Output::Refused { by, reason } => {
                    let (what, advice) = explain_refusal(reason);
                    log!(warn, %by, "Another agent refuses this one: {what}; {advice}");
                }
                Output::Seed { addr, state } => self.seeds.record(addr, state, now),
                Output::Heard(heard) => self.listeners.report(&heard),
                Output::Report { by, report } => {
                    let by = node.member(by).map(|member| member.name.clone());
                    let testimony = by.map(|by| Testimony { by, sight: report.sight });
                    let testimony = testimony.iter();
                    testimony.for_each(|it| self.inquiries.answer(report.subject, it));
                }
                Output::Persist { id, start } => self.keeper.save_start(id, start),
                Output::Remember(memory) => self.keeper.save_memory(&memory),
                Output::Stopped => self.stopped = true,
                Output::Timeout(at) => {
                    self.next_timer = at;
                    return;
                }
            }
        }
    }

    /// Returns when the node wants its next [`Input::Timer`].
    pub(super) const fn next_timer(&self) -> Timestamp {
        self.next_timer
    }

    /// Returns whether the node has left the cluster.
    pub(super) const fn is_stopped(&self) -> bool {
        self.stopped
    }

    /// Returns all events from now on.
    pub(super) fn subscribe(&self) -> broadcast::Receiver<Arc<Event>> {
        self.events.subscribe()
    }

    /// Returns the newest events.
    pub(super) fn recent(&self, started: Timestamp, now: Timestamp) -> Recent {
        Recent::of(&self.history, started, now)
    }

    /// Returns how many datagrams could not be sent.
    pub(super) const fn unsent(&self) -> u64 {
        self.unsent.count()
    }

    fn send(&mut self, to: SocketAddr, from: Option<IpAddr>, bytes: &[u8], now: Timestamp) {
        let sent = self.overflow.send(&self.socket, (to, from), bytes, now);
        self.seeds.record_sending(to, sent.is_ok(), now);
        if let Err(error) = sent {
            self.unsent.record(to, &error);
        }
    }

    fn publish(&mut self, event: Event, node: &Node) {
        log(&event);
        self.findings.board.on_event(&event, node);
        let event = self.history.add(|_numbered_by_the_node| event);
        let _no_subscriber = self.events.send(event);
    }
}

/// Logs an event: as a warning if an operator may have to act.
fn log(event: &Event) {
    let Event { name, id, addr, incarnation, phi, .. } = event;
    let phi = phi.and_then(finite);
    let state = event.liveness.as_str();
    match event.change {
        Change::Standing(Standing::Connected) => {
            log!(info, "Connected to the other members again");
        }
        Change::Standing(Standing::CutOff) => {
            log!(warn, "Cut off: this agent hears no other member");
        }
        Change::Standing(Standing::NotHeard) => {
            log!(warn, "Cut off: the other members do not hear this agent");
        }
        Change::Majority(seen @ Majority { present, known }) if seen.is_held() => {
            log!(info, present, known, "This agent sees a majority of the members");
        }
        Change::Majority(Majority { present, known }) => {
            log!(warn, present, known, "This agent sees no majority of the members");
        }
        Change::State if event.liveness == Liveness::Down => {
            let reason = event.cause.as_ref().map(|cause| cause.reason.as_str());
            log!(warn, %name, %id, %addr, %incarnation, reason, phi, "Member is down");
        }
        Change::Stalled(length) => {
            let length = length.as_secs_f64();
            log!(warn, length, "This agent did not run for some seconds");
        }
        Change::State
        | Change::Link(_)
        | Change::NameTaken { .. }
        | Change::Reason
        | Change::Restarted
        | Change::Renamed
        | Change::Moved { .. }
        | Change::Forgotten
        | Change::Replaced
        | Change::NewIdentity => {
            let change = event.change.as_str();
            log!(info, %name, %id, %addr, %incarnation, change, state, phi, "Member changed");
        }
    }
}

/// Returns the value of φ. It says nothing if it is beyond all numbers: the member was not expected
/// any more.
#[doc(hidden)]
#[must_use]
pub fn finite(phi: Phi) -> Option<f64> {
    Some(phi.value()).filter(|phi| *phi < f64::MAX)
}

/// Returns the cause of a refusal, and what an operator can do.
#[doc(hidden)]
#[must_use]
pub const fn explain_refusal(reason: Refusal) -> (&'static str, &'static str) {
    match reason {
        Refusal::ForeignCluster => {
            ("it belongs to another cluster", "set the same `cluster` for both agents")
        }
        Refusal::TableFull => (
            "it has too many members, or too many with this address",
            "raise `members-max` or `members-per-address` there",
        ),
        Refusal::SameIdentity | Refusal::SameIdentityFirst => (
            "another running agent has the same identity",
            "if the state directory was copied, remove the copy",
        ),
        Refusal::OldIncarnation => (
            "it knows a later start of this agent, so the state directory is an old copy",
            "remove the state directory to start as a new member",
        ),
        Refusal::UnknownKey => (
            "it uses a key that this agent lacks",
            "copy the key file to this host, and reload the agent",
        ),
    }
}
