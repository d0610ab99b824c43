//! The loop of an agent: waits for something to happen, reads the network, and drives the core.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use phi_core::Timestamp;
use tokio::sync::{mpsc, watch};

use super::alarm::Alarm;
use super::clients::departure::Departure;
use super::clients::followers::Followers;
use super::clients::inquiries::Testimony;
use super::clients::keys::KeyObservation;
use super::clients::lateness::Lateness;
use super::clients::listeners::ListenError;
use super::clients::observation::{MemberObservation, Observation, SelfDetail, SelfObservation};
use super::clients::services::ServiceSnapshot;
use super::network::interfaces;
use super::network::socket::{Inbox, Socket};
use super::outputs::Outputs;
use super::seeds::join_problem::join_problem;
use super::seeds::resolver::{self, Resolved};
use super::seeds::seed::Seed;
use super::{clock, system};
use crate::engine::{Answer, Engine, Input};
use crate::ident::NodeId;
use crate::mailbox::Mailbox;
use crate::proto::{self, Heard, InternalInput, Liveness, Member};
use crate::seal::Ring;
use crate::services::verdict::{Question, Verdict, Who};
use crate::services::{Beat, Reporter, ServiceError, TakenAs};

/// How long a backlog of datagrams may delay a timer that is due, such as that of a heartbeat.
const READ_MAX: Duration = Duration::from_millis(5);

/// A request from another task. The loop runs it after it has read the network.
pub(super) type Command = Box<dyn FnOnce(&mut Runner) + Send>;

/// What other tasks send to the loop.
#[derive(Debug)]
pub(super) struct Sources {
    pub(super) commands: mpsc::Receiver<Command>,
    pub(super) seeds: mpsc::Receiver<Vec<Resolved>>,
}

/// The core of an agent, and its surroundings.
#[derive(Debug)]
pub(super) struct Runner {
    pub(super) engine: Engine,
    pub(super) outputs: Outputs,
    pub(super) reload_error: Option<String>,
    pub(super) needs_restart: Vec<String>,
    /// Where a damaged file of services was set aside.
    pub(super) damaged: Option<PathBuf>,
    pub(super) followers: Followers,
    /// Says at the end what has become of the graceful leave.
    pub(super) departure: watch::Sender<Departure>,
    inbox: Inbox,
    sources: Sources,
    alarm: Alarm,
    lateness: Lateness,
    /// False once all handles have been dropped.
    has_handles: bool,
}

/// What ended the wait.
enum Wake {
    /// A datagram, the deadline, or a connect without an answer.
    Other,
    Command(Command),
    Seeds(Vec<Resolved>),
    Answered(Answer),
    Requested,
    NoHandles,
}

impl Runner {
    pub(super) fn new(engine: Engine, inbox: Inbox, outputs: Outputs, sources: Sources) -> Self {
        Self {
            engine,
            outputs,
            followers: Followers::default(),
            reload_error: None,
            needs_restart: Vec::new(),
            damaged: None,
            departure: watch::Sender::default(),
            inbox,
            sources,
            alarm: Alarm::default(),
            lateness: Lateness::default(),
            has_handles: true,
        }
    }

    /// Runs until the node has left the cluster. The node leaves when it is told to, or when all
    /// handles have been dropped.
    pub(super) async fn run(mut self, keys: Ring) {
        self.tell_node(proto::Input::Keys(&keys));
        self.tell(Input::Restore);
        let mut suspends = clock::SuspendWatch::new();
        let mut is_unsaved = false;
        while !self.outputs.is_stopped() {
            let wake = self.wait().await;
            // Always read the network first. A heartbeat that has arrived must count before the
            // node judges its sender.
            let unread_since = self.read_network();
            // After the datagrams, which may be from before the suspend, and before any question.
            if let Some(slept) = suspends.take_suspend() {
                self.tell(Input::Resumed { slept });
            }
            self.engine.wake(clock::now());
            match wake {
                Wake::Other => {}
                Wake::Command(command) => command(&mut self),
                Wake::Seeds(seeds) => self.on_seeds(seeds),
                Wake::Answered(answer) => self.tell(Input::Answered(&answer)),
                Wake::Requested => self.serve_mailbox(),
                Wake::NoHandles => {
                    self.has_handles = false;
                    self.tell(Input::Leave(proto::Leave::Permanent));
                }
            }
            self.update_listeners();
            if is_unsaved != self.outputs.state_writer.lacks_services() {
                is_unsaved = !is_unsaved;
                self.tell(Input::Unsaved(is_unsaved));
            }
            let (now, due) = (clock::now(), self.engine.node().deadline());
            if now >= due {
                self.lateness.record(now - due);
            }
            let read_until = unread_since.unwrap_or(now);
            self.tell(Input::Proceed { read_until, unix: clock::wall() });
            self.followers.update(&self.engine);
            self.outputs.news.update(&self.engine);
            self.report_to_mailbox();
            if unread_since.is_some() {
                tokio::task::yield_now().await; // other tasks must run even during a flood
            }
        }
        Box::pin(self.finish()).await;
    }

    /// Writes the last state to the disk, and reports the result of the graceful leave.
    async fn finish(self) {
        if self.engine.has_waited_in_vain() {
            log!(
                warn,
                "No member has confirmed that this agent stops. The others may report this host as \
                 down, and its services as failed"
            );
        }
        let awaits_services = self.engine.waits_for_confirmation();
        let is_saved = self.outputs.state_writer.finish(awaits_services).await;
        self.departure.send_replace(Departure {
            confirmation: self.engine.node().confirmation(),
            is_maintenance_kept: is_saved || !self.engine.needs_disk(),
        });
    }

    /// Makes this agent the node of a `Cluster`, which lists its own member from now on.
    pub(super) fn attach(&mut self, mailbox: Arc<Mailbox>, has_seeds: bool) {
        self.engine.keep_roster(self.local_addr(), has_seeds);
        self.outputs.mailbox = Some(mailbox);
        self.serve_mailbox();
    }

    fn serve_mailbox(&mut self) {
        let Some(mailbox) = self.outputs.mailbox.clone() else { return };
        if let Some(seeds) = mailbox.serve(|input| self.tell(input)) {
            self.set_seeds(seeds.iter().filter_map(|seed| seed.parse().ok()).collect());
        }
    }

    fn report_to_mailbox(&self) {
        let Some(mailbox) = &self.outputs.mailbox else { return };
        mailbox.publish_stats(self.engine.node().stats());
        mailbox.explain(|| {
            let seeds = self.outputs.seeds.all().into_iter();
            join_problem(self.engine.node(), seeds.filter_map(|it| Some((it.seed, it.problem?))))
        });
    }

    /// Gives a request about a service to the core, and carries out all that follows.
    pub(super) fn request(&mut self, input: Input<'_>) -> Result<(), ServiceError> {
        self.outputs.handle(&mut self.engine, input, None, clock::now())
    }

    /// The same for an input that cannot fail.
    pub(super) fn tell(&mut self, input: Input<'_>) {
        let _never_refused = self.request(input);
    }

    pub(super) fn tell_node(&mut self, input: proto::Input<'_>) {
        self.tell(Input::Node(input));
    }

    async fn wait(&mut self) -> Wake {
        let requested = async {
            self.outputs.mailbox.as_ref()?.requested().await;
            Some(Wake::Requested)
        };
        tokio::select! {
            Some(wake) = requested => wake,
            () = self.inbox.readable() => Wake::Other,
            () = self.alarm.until(self.engine.deadline()) => Wake::Other,
            Some(seeds) = self.sources.seeds.recv() => Wake::Seeds(seeds),
            Some(it) = self.outputs.connects.next() => it.map_or(Wake::Other, Wake::Answered),
            command = self.sources.commands.recv(), if self.has_handles => {
                command.map_or(Wake::NoHandles, Wake::Command)
            }
        }
    }

    /// Reads all errors and datagrams that have arrived. If there are too many to read at once,
    /// returns when the last of them arrived.
    fn read_network(&mut self) -> Option<Timestamp> {
        let Self { engine, inbox, outputs, .. } = self;
        inbox.read_refusals(|to, quoted| {
            let input = Input::Node(proto::Input::Unreachable { to, quoted });
            let _never_refused = outputs.handle(engine, input, None, clock::now());
        });
        let until = engine.node().deadline().max(clock::now() + READ_MAX);
        inbox.drain(until, |arrival, bytes, now| outputs.receive(engine, arrival, bytes, now))
    }

    fn on_seeds(&mut self, seeds: Vec<Resolved>) {
        let has_unresolved = seeds.iter().any(|seed| seed.problem.is_some());
        let addrs = self.outputs.seeds.resolve(seeds, clock::now());
        self.tell(Input::Seeds { addrs: &addrs, has_unresolved });
    }

    pub(super) fn set_seeds(&mut self, seeds: Vec<Seed>) {
        self.tell(Input::SeedNames(&seeds.iter().map(Seed::to_string).collect()));
        if seeds.is_empty() {
            self.on_seeds(Vec::new()); // the resolver has nothing to report then
        }
        self.sources.seeds = resolver::start(seeds, self.inbox.socket().reach());
    }

    /// Moves to `socket`. It may reach other addresses of the seeds, so they are looked up again.
    pub(super) fn rebind(&mut self, socket: Arc<Socket>) {
        self.sources.seeds = resolver::start(self.outputs.seeds.named(), socket.reach());
        self.inbox = Inbox::new(Arc::clone(&socket), clock::now());
        self.outputs.rebind(socket);
    }

    pub(super) fn listen(&mut self, id: NodeId) -> Result<mpsc::Receiver<Heard>, ListenError> {
        let node = self.engine.node();
        if node.member(id).is_some_and(Member::is_observed) {
            return self.outputs.listeners.add(id);
        }
        let observers = node.observers(id);
        let observers = node.members().filter(|member| observers.contains(&member.id));
        let observers = observers.map(|member| member.name.clone()).collect();
        Err(ListenError::NotObserved { observers })
    }

    /// Asks the observers of `id`. Returns their number, and their answers as they come.
    pub(super) fn ask_observers(&mut self, id: NodeId) -> (usize, mpsc::Receiver<Testimony>) {
        let (answers, node) = (self.outputs.inquiries.add(id), self.engine.node());
        // This node may be an observer itself, and is not in its table.
        let others = node.observers(id).iter().filter(|it| node.member(**it).is_some()).count();
        self.tell_node(proto::Input::Internal(InternalInput::Ask(id)));
        (others, answers)
    }

    /// Ends recordings of members that this node will not hear again. Tells the node whose
    /// heartbeats to report from now on.
    fn update_listeners(&mut self) {
        let node = self.engine.node();
        self.outputs.listeners.retain(|id| {
            let Some(member) = node.member(id) else { return false };
            // The verdict may be false, and such a silence is what a recording is for.
            let is_down = member.state.liveness == Liveness::Down;
            // After its return, a neighbour is not watched until the next handshake.
            let is_neighbour = || node.observers(node.config().identity.id).contains(&id);
            member.is_observed() || is_down || is_neighbour()
        });
        if let Some(ids) = self.outputs.listeners.take_change() {
            self.tell_node(proto::Input::Internal(InternalInput::Listen(&ids)));
        }
    }

    pub(super) fn local_addr(&self) -> SocketAddr {
        self.inbox.socket().local_addr()
    }

    pub(super) fn services(&mut self) -> ServiceSnapshot {
        self.tell(Input::Look { has_failed: None });
        ServiceSnapshot::of(
            &self.engine,
            self.local_addr(),
            self.damaged.clone(),
            &self.outputs.dates.stalls,
        )
    }

    /// Hands in a report about a service. Returns what the engine has taken it for.
    pub(super) fn report(&mut self, beat: &Beat) -> Result<TakenAs, ServiceError> {
        self.request(Input::Beat { beat, runs })?;
        Ok(self.engine.services().registry.taken_as(&beat.name))
    }

    /// Returns the answer about `who` or the majority, and its time.
    pub(super) fn verdict(
        &mut self,
        who: Option<&Who>,
        question: Question,
    ) -> (Verdict, Timestamp) {
        self.tell(Input::Look { has_failed: who.filter(|_| question == Question::Failure) });
        let now = clock::now();
        (self.engine.verdict(who, question, now), now)
    }

    pub(super) fn observe(&self) -> Observation {
        let (own, node) = (self.observe_self(), self.engine.node());
        self.with_members(MemberObservation::all(node, own.as_of), own)
    }

    pub(super) fn with_members(
        &self,
        mut members: Vec<MemberObservation>,
        own: Observation,
    ) -> Observation {
        for member in &mut members {
            let learned =
                self.engine.node().member(member.id).map_or(own.as_of, |known| known.since);
            self.outputs.dates.correct(member, learned);
        }
        Observation { members, ..own }
    }

    /// Leaves out the other members.
    pub(super) fn observe_self(&self) -> Observation {
        let (now, node, socket) = (clock::now(), self.engine.node(), self.inbox.socket());
        let (standing, standing_since) = node.standing();
        Observation {
            as_of: now,
            last_event: node.last_event(),
            node: SelfObservation {
                config: node.config().clone(),
                local_addr: socket.local_addr(),
                standing,
                majority: node.majority(),
                addr: interfaces::own_addr(node, socket.local_addr()),
                started: node.started(),
                stats: node.stats().clone(),
                detail: SelfDetail {
                    receive_buffer_bytes: socket.receive_buffer_bytes(),
                    unsent: self.outputs.unsent(),
                    unsaved: self.outputs.state_writer.problem(),
                    reload_error: self.reload_error.clone(),
                    needs_restart: self.needs_restart.clone(),
                    advertises_wrong_address: node.advertises_wrong_address(),
                    timers_late: self.lateness.clone(),
                    standing_since,
                    stale: self.engine.readiness(now).for_lists().err(),
                    not_met: node.not_met().map(|it| (it.name.clone(), it.addr)).collect(),
                    linked_pairs: Vec::from_iter(
                        node.linked_pairs()
                            .into_iter()
                            .map(|(member, other)| (member.name.clone(), other.name.clone())),
                    ),
                    refusals: node.refusals().collect(),
                    seeds: self.outputs.seeds.all(),
                    keys: KeyObservation::all(node, now),
                    unknown_keys: node.unknown_keys().copied().collect(),
                },
            },
            members: Vec::new(),
        }
    }
}

/// Returns whether the process of a reporter may still exist.
fn runs(reporter: Reporter) -> bool {
    reporter.pid.filter(|pid| *pid > 0).is_none_or(system::may_run)
}
