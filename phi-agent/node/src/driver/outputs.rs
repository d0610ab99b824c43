//! Carries out what the core asks for: sends datagrams, publishes events, saves state.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use phi_core::Timestamp;

use super::checks::connects::Connects;
use super::checks::health::listeners;
use super::clients::dates::Dates;
use super::clients::findings;
use super::clients::inquiries::{Inquiries, Testimony};
use super::clients::listeners::Listeners;
use super::clients::news::{News, NewsChannel};
use super::clients::subscribers::Subscribers;
use super::journal::Journal;
use super::network::interfaces;
use super::network::overflow::Overflow;
use super::network::routes::Routes;
use super::network::socket::{Arrival, Socket};
use super::network::unsent::Unsent;
use super::seeds::watch::SeedWatch;
use super::state::writer::StateWriter;
use crate::engine::{Engine, Input, Output, Update};
use crate::event_log::EventLog;
use crate::findings::FindingEvent;
use crate::mailbox::Mailbox;
use crate::proto::NodeControl as _;
use crate::proto::{self, Event, InternalOutput, Member, Node, SeedState};
use crate::services::ServiceError;
use crate::wire::Refusal;

/// Everything that the outputs of the core affect.
#[derive(Debug)]
pub(super) struct Outputs {
    pub(super) listeners: Listeners,
    pub(super) state_writer: StateWriter,
    pub(super) seeds: SeedWatch,
    pub(super) connects: Connects,
    pub(super) inquiries: Inquiries,
    pub(super) member_log: EventLog<Event>,
    pub(super) dates: Dates,
    pub(super) of_findings: Subscribers<FindingEvent, 256>,
    pub(super) news: NewsChannel,
    /// It is there if this agent is the node of a `Cluster`.
    pub(super) mailbox: Option<Arc<Mailbox>>,
    journal: Journal,
    routes: Routes,
    socket: Arc<Socket>,
    overflow: Overflow,
    unsent: Unsent,
    stopped: bool,
}

impl Outputs {
    pub(super) fn new(socket: Arc<Socket>, state_writer: StateWriter) -> Self {
        Self {
            listeners: Listeners::default(),
            state_writer,
            seeds: SeedWatch::default(),
            connects: Connects::default(),
            inquiries: Inquiries::default(),
            member_log: EventLog::default(),
            dates: Dates::default(),
            of_findings: Subscribers::NONE,
            news: NewsChannel::NONE,
            mailbox: None,
            journal: Journal::default(),
            routes: Routes::default(),
            socket,
            overflow: Overflow::default(),
            unsent: Unsent::default(),
            stopped: false,
        }
    }

    /// Gives `input` to the core, and carries out all outputs that follow. If the input is a
    /// datagram, `cause` says how it arrived.
    pub(super) fn handle(
        &mut self,
        engine: &mut Engine,
        input: Input<'_>,
        cause: Option<Arrival>,
        now: Timestamp,
    ) -> Result<(), ServiceError> {
        let handled = engine.handle(input, now);
        self.journal.catch_up(now);
        let mut host = None;
        while let Some(output) = engine.poll_output() {
            let (node, bound) = (engine.node(), self.socket.local_addr());
            match output {
                Output::Node(output) => self.on_node_output(output, node, cause, now),
                Output::Connect(to, wait) => self.connects.start(to, wait, bound.ip()),
                Output::CheckOwn(check) if !check.trigger.fires(|| listeners(check.port)) => {}
                Output::CheckOwn(check) => {
                    // One turn may begin many checks, and a look at the interfaces is slow.
                    let host = host
                        .get_or_insert_with(|| Arc::new(interfaces::host_addresses(node, bound)));
                    self.connects.start_own(check, Arc::clone(host));
                }
                Output::Service(event) => {
                    self.journal.on_service(&event, node.config().identity.id);
                    self.news.send(News::Service(event));
                }
                Output::Finding(event) => {
                    findings::log(&event.finding);
                    self.of_findings.send(event);
                }
                Output::Relabelled(member) => self.news.send(News::Labels(member)),
                Output::Roster(update) => self.publish(update),
                Output::SaveServices(services) => self.state_writer.save_services(&services),
                Output::SaveLeft => self.state_writer.save_left(),
            }
        }
        handled
    }

    /// The same for a datagram.
    pub(super) fn receive(
        &mut self,
        engine: &mut Engine,
        arrival: Arrival,
        bytes: &[u8],
        now: Timestamp,
    ) {
        let bound = self.socket.local_addr();
        let input = Input::Datagram {
            datagram: proto::Input::Datagram { from: arrival.from, arrived: arrival.at, bytes },
            to: arrival.to.map_or(bound, |ip| SocketAddr::new(ip, bound.port())),
            is_secondary: self.routes.is_secondary(arrival, bytes),
        };
        let _never_refused = self.handle(engine, input, Some(arrival), now);
    }

    /// Sends through `socket` from now on.
    pub(super) fn rebind(&mut self, socket: Arc<Socket>) {
        (self.socket, self.overflow) = (socket, Overflow::default());
    }

    /// Returns whether the node has left the cluster.
    pub(super) const fn is_stopped(&self) -> bool {
        self.stopped
    }

    /// Returns how many datagrams could not be sent.
    pub(super) const fn unsent(&self) -> u64 {
        self.unsent.count()
    }

    fn publish(&self, update: Update) {
        if let Some(mailbox) = &self.mailbox {
            mailbox.publish(update);
        }
    }

    fn on_node_output(
        &mut self,
        output: proto::Output,
        node: &Node,
        cause: Option<Arrival>,
        now: Timestamp,
    ) {
        use proto::Output;
        match output {
            Output::Transmit { to, bytes } => {
                let from = self.routes.source((to, &bytes), cause, node);
                self.send(to, from, &bytes, now);
            }
            Output::Event(mut event) => {
                self.dates.on_event(&mut event);
                let event = self.member_log.add(|_numbered_by_the_node| *event);
                self.journal.on_member(&event, self.mailbox.is_some());
                self.news.send(News::Member(event));
            }
            Output::Persist { id, start } => self.state_writer.save_start(id, start),
            Output::Stopped => {
                self.journal.flush(now);
                self.stopped = true;
            }
            Output::Internal(output) => self.on_internal_output(output, node, now),
            Output::Timeout(_) => {} // the core keeps these
        }
    }

    fn on_internal_output(&mut self, output: InternalOutput, node: &Node, now: Timestamp) {
        match output {
            InternalOutput::Refused { by, reason } => {
                let (what, advice) = explain_refusal(reason);
                log!(warn, %by, "Another agent refuses this one: {what}; {advice}");
            }
            InternalOutput::Seed { addr, state: SeedState::Answers }
                if is_absent_at(addr, node) =>
            {
                self.seeds.record_absent(addr, now);
            }
            InternalOutput::Seed { addr, state } => self.seeds.record(addr, state, now),
            InternalOutput::Heard(heard) => self.listeners.report(&heard),
            InternalOutput::Report { by, report } => {
                if let Some(by) = node.member(by).map(|member| member.name.clone()) {
                    self.inquiries.answer(report.subject, &Testimony { by, sight: report.sight });
                }
            }
            InternalOutput::Remember(memory) => {
                self.state_writer.save_memory(&memory, &node.saved_setup());
            }
            InternalOutput::CheckHost(_) => {} // the core keeps these
        }
    }

    fn send(&mut self, to: SocketAddr, from: Option<IpAddr>, bytes: &[u8], now: Timestamp) {
        let sent = self.overflow.send(&self.socket, (to, from), bytes, now);
        self.seeds.record_sending(to, sent.is_ok(), now);
        if let Err(error) = sent {
            self.unsent.record(to, &error);
        }
    }
}

/// Returns whether `addr` belongs to a member, and none of those is present.
fn is_absent_at(addr: SocketAddr, node: &Node) -> bool {
    let there = node.members().filter(|member| member.addr == addr);
    there.map(Member::is_present).max() == Some(false)
}

/// Returns the cause of a refusal, and what an operator can do.
#[must_use]
pub const fn explain_refusal(reason: Refusal) -> (&'static str, &'static str) {
    match reason {
        Refusal::ForeignCluster => (
            "it belongs to another cluster",
            "if both belong together, set the same `cluster`; if not, correct `seeds`",
        ),
        Refusal::TableFull => (
            "it has too many members, or too many with this address",
            "raise `members-max` or `members-per-address` there",
        ),
        Refusal::SameIdentity | Refusal::SameIdentityFirst => (
            "another running agent has the same identity",
            "if the state directory was copied, remove the copy",
        ),
        Refusal::OldIncarnation => (
            "the number of starts in the state directory of this agent is far from the one that it \
             knows",
            "remove the state directory to start as a new member, and run `phi forget` for the old \
             one if it stays listed",
        ),
        Refusal::OlderProtocol => (
            "it runs an older version of phi, whose protocol this agent no longer speaks",
            "upgrade that host. The changelog names the versions that a rolling upgrade must not \
             skip",
        ),
        Refusal::NewerProtocol => (
            "it runs a newer version of phi, which no longer speaks the protocol of this agent",
            "upgrade this host. The changelog names the versions that a rolling upgrade must not \
             skip",
        ),
        Refusal::UnknownKey => (
            "it uses a key that this agent lacks",
            "if both belong to one cluster, copy the key file to this host, and reload the agent",
        ),
    }
}
