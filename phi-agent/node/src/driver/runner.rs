//! The loop of an agent: waits for something to happen, reads the network, and drives the node.

use std::sync::Arc;
use std::time::Duration;

use phi_core::Timestamp;
use tokio::sync::{broadcast, mpsc, oneshot};

use super::alarm::Alarm;
use super::ending::GoodBye;
use super::history::Recent;
use super::host_check::Answer;
use super::inquiries::Testimony;
use super::keys::KeyObservation;
use super::lateness::Lateness;
use super::listeners::ListenError;
use super::observation::{MemberObservation, Observation, SelfObservation};
use super::outputs::Outputs;
use super::resolver::{self, Resolved};
use super::seeds::Seed;
use super::services::{Request, Services};
use super::socket::{Inbox, Socket};
use super::{clock, findings, interfaces};
use crate::ident::NodeId;
use crate::proto::{Event, ForgetError, Heard, Input, Member, Memory, Node};
use crate::seal::Ring;

/// The longest time that a good-bye may take. At the default interval, the node repeats its
/// good-bye for half a second. With longer intervals it would take longer than users want to wait.
const LEAVE_MAX: Duration = Duration::from_millis(600);

/// How long a backlog of datagrams may delay a timer that is due, such as that of a heartbeat.
const READ_MAX: Duration = Duration::from_millis(5);

/// A request from another task.
#[derive(Debug)]
pub(super) enum Command {
    Services(Request),
    Findings(findings::Request),
    Observe(oneshot::Sender<Observation>),
    Subscribe(oneshot::Sender<(Observation, broadcast::Receiver<Arc<Event>>)>),
    Listen(NodeId, oneshot::Sender<Result<mpsc::Receiver<Heard>, ListenError>>),
    SetSeeds(Vec<Seed>),
    /// Counts only the members in the list. Returns whether there were others.
    ForgetMissing(String, oneshot::Sender<bool>),
    /// Asks the observers of a member. The reply has their number and their answers.
    Ask(NodeId, oneshot::Sender<(usize, mpsc::Receiver<Testimony>)>),
    Recent(oneshot::Sender<Recent>),
    IsLeaving(oneshot::Sender<bool>),
    SetKeys(Ring),
    SetReloadError(Option<String>),
    Rebind(Arc<Socket>),
    Forget {
        id: NodeId,
        without_majority: bool,
        reply: oneshot::Sender<Result<(), ForgetError>>,
    },
    /// Says good-bye and ends the agent. With a time, it says that it will be back.
    Leave {
        back_within: Option<Duration>,
    },
    /// Says that the absence is maintenance, and then leaves for this time.
    LeaveForMaintenance(Duration),
}

/// What other tasks send to the loop.
#[derive(Debug)]
pub(super) struct Sources {
    pub(super) commands: mpsc::Receiver<Command>,
    pub(super) seeds: mpsc::Receiver<Vec<Resolved>>,
}

/// A node and its surroundings.
#[derive(Debug)]
pub(super) struct Runner {
    node: Node,
    services: Services,
    good_bye: Option<GoodBye>,
    inbox: Inbox,
    outputs: Outputs,
    sources: Sources,
    alarm: Alarm,
    lateness: Lateness,
    reload_error: Option<String>,
    /// False once all handles have been dropped.
    has_handles: bool,
    /// When the agent ends even if no member has confirmed its good-bye.
    leave_by: Timestamp,
}

/// What ended the wait.
enum Wake {
    Network,
    Timer,
    Command(Command),
    Seeds(Vec<Resolved>),
    /// A check of a host has ended.
    HostChecked(Option<Answer>),
}

impl Runner {
    pub(super) fn new(
        node: Node,
        inbox: Inbox,
        outputs: Outputs,
        sources: Sources,
        services: Services,
    ) -> Self {
        Self {
            node,
            services,
            good_bye: None,
            inbox,
            outputs,
            sources,
            alarm: Alarm::default(),
            lateness: Lateness::default(),
            reload_error: None,
            has_handles: true,
            leave_by: Timestamp::MAX,
        }
    }

    /// Runs until the node has left the cluster. The node leaves when it is told to, or when all
    /// handles have been dropped. It looks for members at the `remembered` addresses, too.
    pub(super) async fn run(mut self, keys: Ring, remembered: Memory) {
        self.judge_services(); // this writes the first record
        self.handle(Input::Keys(&keys), clock::now());
        self.handle(Input::Remembered(&remembered), clock::now());
        loop {
            let wake = self.wait().await;
            self.services.on_wake(self.outputs.next_timer(), clock::now());
            // Always read the network first. A heartbeat that has arrived must count before the
            // node judges its sender.
            let unread_since = self.read_network();
            match wake {
                Wake::Network | Wake::Timer | Wake::HostChecked(None) => {}
                Wake::Command(command) => self.on_command(command),
                Wake::Seeds(seeds) => self.on_seeds(seeds),
                Wake::HostChecked(Some(Answer::Host(addr))) => {
                    self.handle(Input::HostAnswers(addr), clock::now());
                }
                Wake::HostChecked(Some(answer)) => {
                    self.services.on_connected(answer, &mut self.node, clock::now());
                }
            }
            self.update_listeners();
            self.judge_services();
            let now = clock::now();
            let deadline = self.outputs.next_timer();
            if now >= deadline {
                self.lateness.record(now.saturating_since(deadline).into());
                self.handle(Input::Timer { read_until: unread_since.unwrap_or(now) }, now);
            }
            self.services.connect(&mut self.node, &mut self.outputs.host_checks);
            self.services.report(&mut self.node, now);
            self.outputs.findings.report(&self.node, self.services.history(), now);
            self.leave_if_due(now);
            if self.outputs.is_stopped() || now >= self.leave_by {
                break;
            }
            if unread_since.is_some() {
                tokio::task::yield_now().await; // other tasks must run even during a flood
            }
        }
        self.outputs.keeper.finish().await;
    }

    fn judge_services(&mut self) {
        let now = clock::now();
        self.services.judge(&mut self.node, &self.outputs.keeper, now);
        self.outputs.drain(&mut self.node, now);
    }

    fn leave_if_due(&mut self, now: Timestamp) {
        let due = self.good_bye.take_if(|it| now >= it.due_at(&self.node));
        let Some(GoodBye { back_within, .. }) = due else { return };
        self.leave_by = self.leave_by.min(now.saturating_add(LEAVE_MAX));
        if back_within.is_none() {
            self.outputs.keeper.save_left();
        }
        self.handle(Input::Leave { back_within }, now);
    }

    async fn wait(&mut self) -> Wake {
        let end = self.good_bye.map_or(self.leave_by, |it| it.due_at(&self.node));
        let deadline = self.outputs.next_timer().min(self.services.due_at()).min(end);
        tokio::select! {
            () = self.inbox.readable() => Wake::Network,
            () = self.alarm.until(deadline) => Wake::Timer,
            Some(seeds) = self.sources.seeds.recv() => Wake::Seeds(seeds),
            Some(addr) = self.outputs.host_checks.next() => Wake::HostChecked(addr),
            command = self.sources.commands.recv(), if self.has_handles => {
                self.has_handles = command.is_some();
                Wake::Command(command.unwrap_or(Command::Leave { back_within: None }))
            }
        }
    }

    /// Reads all errors and datagrams that have arrived. If there are too many to read at once,
    /// returns when the last of them arrived.
    fn read_network(&mut self) -> Option<Timestamp> {
        let Self { node, inbox, outputs, .. } = self;
        inbox.read_refusals(|to, quoted| {
            outputs.handle(node, Input::Unreachable { to, quoted }, clock::now());
        });
        let until = outputs.next_timer().max(clock::now().saturating_add(READ_MAX));
        inbox.drain(until, |arrival, bytes, now| outputs.receive(node, arrival, bytes, now))
    }

    fn handle(&mut self, input: Input<'_>, now: Timestamp) {
        self.outputs.handle(&mut self.node, input, now);
    }

    fn on_seeds(&mut self, seeds: Vec<Resolved>) {
        let now = clock::now();
        self.node.set_unresolved_seeds(seeds.iter().any(|seed| seed.problem.is_some()));
        let addrs = self.outputs.seeds.resolve(seeds, now);
        self.handle(Input::Seeds(&addrs), now);
    }

    fn on_command(&mut self, command: Command) {
        match command {
            Command::Services(it) => self.services.on_request(it, &mut self.node, clock::now()),
            Command::Findings(it) => self.outputs.findings.on_request(it, &self.node, clock::now()),
            Command::Observe(reply) => {
                let _asker_left = reply.send(self.observe());
            }
            Command::Subscribe(reply) => {
                let _asker_left = reply.send((self.observe(), self.outputs.subscribe()));
            }
            Command::Listen(id, reply) => {
                let _asker_left = reply.send(self.listen(id));
            }
            Command::SetSeeds(seeds) => {
                if seeds.is_empty() {
                    self.on_seeds(Vec::new());
                }
                self.sources.seeds = resolver::start(seeds, self.inbox.socket().reach());
            }
            Command::Rebind(socket) => {
                self.sources.seeds = resolver::start(self.outputs.seeds.named(), socket.reach());
                self.inbox = Inbox::new(Arc::clone(&socket), clock::now());
                self.services.local_addr = socket.local_addr();
                self.outputs.rebind(socket);
            }
            Command::SetReloadError(error) => self.reload_error = error,
            Command::ForgetMissing(name, reply) => {
                let before = self.node.majority().known;
                self.handle(Input::ForgetMissing(&name), clock::now());
                let _asker_left = reply.send(self.node.majority().known < before);
            }
            Command::Ask(id, reply) => {
                let _asker_left = reply.send(self.ask(id));
            }
            Command::Recent(reply) => {
                let _asker_left =
                    reply.send(self.outputs.recent(self.node.started(), clock::now()));
            }
            Command::IsLeaving(reply) => {
                let is_leaving = self.good_bye.is_some() || self.leave_by < Timestamp::MAX;
                let _asker_left = reply.send(is_leaving);
            }
            Command::SetKeys(keys) => self.handle(Input::Keys(&keys), clock::now()),
            Command::Forget { id, without_majority, reply } => {
                let checked = self.node.may_forget(id, without_majority);
                if checked.is_ok() {
                    self.handle(Input::Forget(id), clock::now());
                }
                let _asker_left = reply.send(checked);
            }
            Command::Leave { back_within } => {
                self.good_bye.get_or_insert(GoodBye { back_within, announced: None });
            }
            Command::LeaveForMaintenance(_) if self.good_bye.is_some() => {}
            Command::LeaveForMaintenance(time) => {
                let now = clock::now();
                self.node.edit_record(now).in_maintenance = true;
                self.good_bye = Some(GoodBye { back_within: Some(time), announced: Some(now) });
            }
        }
    }

    fn listen(&mut self, id: NodeId) -> Result<mpsc::Receiver<Heard>, ListenError> {
        if self.node.member(id).is_some_and(Member::is_observed) {
            return self.outputs.listeners.add(id);
        }
        let observers = self.node.observers(id);
        let observers = self.node.members().filter(|member| observers.contains(&member.id));
        let observers = observers.map(|member| member.name.clone()).collect();
        Err(ListenError::NotObserved { observers })
    }

    /// Asks the observers of `id`. Returns their number, and their answers as they come.
    fn ask(&mut self, id: NodeId) -> (usize, mpsc::Receiver<Testimony>) {
        let answers = self.outputs.inquiries.add(id);
        let observers = self.node.observers(id);
        let others = observers.iter().filter(|observer| self.node.member(**observer).is_some());
        let expected = others.count();
        self.handle(Input::Ask(id), clock::now());
        (expected, answers)
    }

    /// Ends recordings of members that this node no longer watches. Tells the node whose
    /// heartbeats to report from now on.
    fn update_listeners(&mut self) {
        let watched = |id| self.node.member(id).is_some_and(Member::is_observed);
        self.outputs.listeners.retain(watched);
        if let Some(ids) = self.outputs.listeners.take_change() {
            self.handle(Input::Listen(&ids), clock::now());
        }
    }

    fn observe(&self) -> Observation {
        let now = clock::now();
        let (standing, standing_since) = self.node.standing();
        Observation {
            as_of: now,
            last_event: self.node.last_event(),
            node: SelfObservation {
                config: self.node.config().clone(),
                local_addr: self.inbox.socket().local_addr(),
                receive_buffer_bytes: self.inbox.socket().receive_buffer_bytes(),
                unsent: self.outputs.unsent(),
                unsaved: self.outputs.keeper.problem(),
                reload_error: self.reload_error.clone(),
                timers_late: self.lateness.clone(),
                standing,
                standing_since,
                majority: self.node.majority(),
                not_met: self.node.not_met().map(|it| (it.name.clone(), it.addr)).collect(),
                addr: interfaces::own_addr(&self.node, self.inbox.socket().local_addr()),
                started: self.node.started(),
                stats: self.node.stats().clone(),
                refusals: self.node.refusals().collect(),
                seeds: self.outputs.seeds.all(),
                keys: KeyObservation::all(&self.node, now),
                unknown_keys: self.node.unknown_keys().copied().collect(),
            },
            members: MemberObservation::all(&self.node, now),
            services: self.services.listing(),
            findings: self.outputs.findings.board.findings().to_vec(),
        }
    }
}
