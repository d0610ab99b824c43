//! The library interface of an agent: start it, ask it, subscribe to events, make it leave.

mod services;

use std::net::SocketAddr;
use std::sync::Arc;

use thiserror::Error;
use tokio::sync::{broadcast, mpsc, oneshot, watch};
use tokio::task::{AbortHandle, JoinHandle};

use super::clients::departure::Departure;
use super::clients::news::{MemberEvents, News};
use super::clients::observation::Observation;
use super::network::socket::{Inbox, Socket};
use super::options::{Options, StartError};
use super::outputs::Outputs;
use super::runner::{Command, Runner, Sources};
use super::seeds::resolver;
use super::seeds::seed::Seed;
use super::state::dir::{StateDir, StoredIdentity};
use super::state::writer::StateWriter;
use super::state::{services_file, verdicts_file};
use super::system::DropCounter;
use super::{clock, entropy};
use crate::engine::{Engine, Input, Launch};
use crate::mailbox::Mailbox;
use crate::proto::{self, Leave, SEEDS_MAX};
use crate::seal::Ring;
use crate::services::Calendar;

/// The most requests that wait for the loop. Further callers wait until there is room.
const COMMANDS_MAX: usize = 64;

/// A running agent. It ends when it is told to leave, or when all its handles have been dropped.
///
/// If a panic drops it, the agent ends without a graceful leave, and the others report it as down.
#[derive(Debug)]
pub struct Agent {
    _on_panic: AbortOnPanic,
    handle: Handle,
    task: JoinHandle<()>,
    pub(super) first_news: Option<broadcast::Receiver<Arc<News>>>,
}

impl Agent {
    /// Starts an agent on the current tokio runtime.
    ///
    /// This reads and writes the state directory, so a disk that hangs blocks the thread. Use
    /// [`spawn_blocking`](tokio::task::spawn_blocking) if that can happen.
    ///
    /// # Errors
    ///
    /// [`StartError`] when an option is illegal, the address cannot be bound, or the state
    /// directory cannot be used. No task is left running, but the state directory may already
    /// count this start.
    pub fn start(options: Options) -> Result<Self, StartError> {
        Self::start_with(options, None)
    }

    /// The same. With a `mailbox`, the agent is the node of a `Cluster`.
    pub(super) fn start_with(
        options: Options,
        mailbox: Option<&Arc<Mailbox>>,
    ) -> Result<Self, StartError> {
        let keys = options.ring()?;
        let entropy = entropy::seed().map_err(StartError::Entropy)?;
        let bind = if options.dual_stack { Socket::bind_dual_stack } else { Socket::bind };
        let socket = Arc::new(bind(options.bind)?);
        let mut state = match &options.state_dir {
            Some(dir) => StoredIdentity::open(dir)?,
            None => StoredIdentity::ephemeral().map_err(StartError::Entropy)?,
        };
        let (local_addr, drops) = (socket.local_addr(), watch::Sender::new(socket.drops()));
        let config = options.node_config(state.id, state.incarnation, local_addr.port())?;

        // The services of a `Cluster` end with its process.
        let dir = state.dir.as_mut().filter(|_| mailbox.is_none());
        let services = dir.map(services_file::load).transpose()?.unwrap_or_default();

        let verdicts = verdicts_file::load(&state).unwrap_or_default();

        let (command_sender, commands) = mpsc::channel(COMMANDS_MAX);
        let mut seeds = options.seeds;
        let seed_names = seeds.iter().map(Seed::to_string).collect();
        let saved = state.dir.iter().flat_map(StateDir::load_addrs);
        let room = SEEDS_MAX.saturating_sub(seeds.len());
        seeds.extend(saved.filter_map(|addr| addr.to_string().parse::<Seed>().ok()).take(room));
        let has_seeds = !seeds.is_empty();
        let seeds = resolver::start(seeds, socket.reach());
        let now = clock::now();
        let inbox = Inbox::new(Arc::clone(&socket), now);
        let launch = Launch {
            config,
            entropy,
            seed_names,
            has_unresolved_seeds: has_seeds,
            checks_hosts: options.host_check,
            confirmation_wait: options.confirmation_wait,
            boot: super::system::boot_id(),
        };
        let disk = state.take_disk(services.services);
        let engine = Engine::start(launch, disk, Calendar { now, unix: clock::wall() });
        let outputs = Outputs::new(socket, StateWriter::start(state));
        let mut runner = Runner::new(engine, inbox, outputs, Sources { commands, seeds });
        runner.damaged = services.damaged;
        runner.outputs.dates.verdicts = verdicts;
        if let Some(mailbox) = mailbox {
            runner.attach(Arc::clone(mailbox), has_seeds);
        }
        let first_news = mailbox.is_none().then(|| runner.outputs.news.subscribe());
        let task = tokio::spawn(runner.run(keys));
        let guard = || AbortOnPanic(task.abort_handle());
        let handle =
            Handle { _on_panic: Arc::new(guard()), commands: command_sender, local_addr, drops };
        Ok(Self { _on_panic: guard(), handle, task, first_news })
    }

    /// Returns all events since the start, including the first one. Returns `None` on later calls.
    ///
    /// Use [`Handle::subscribe`] to subscribe at any other time.
    pub fn take_first_events(&mut self) -> Option<MemberEvents> {
        self.first_news.take().map(MemberEvents::new)
    }

    /// Returns a handle, through which any task can use the agent.
    #[must_use]
    pub fn handle(&self) -> Handle {
        self.handle.clone()
    }

    /// Waits until the agent has ended, after someone has told it to leave through a handle.
    ///
    /// # Errors
    ///
    /// [`Broken`] when the agent ended for another reason: a defect, or the end of its runtime.
    ///
    /// # Panics
    ///
    /// When this method or [`leave`](Self::leave) is called after this method has returned.
    pub async fn ended(&mut self) -> Result<(), Broken> {
        (&mut self.task).await.map_err(Broken)
    }

    /// Announces the leave to the other members and ends the agent, within about half a second.
    ///
    /// # Errors
    ///
    /// [`Broken`] when the agent ended without a graceful leave, because of a defect or because its
    /// runtime ended.
    pub async fn leave(mut self) -> Result<(), Broken> {
        let _stopped_already = self.handle.leave(Leave::Permanent).await;
        self.ended().await
    }
}

/// Ends the agent without a graceful leave if a panic drops this. The others then report it as
/// down.
#[derive(Debug)]
struct AbortOnPanic(AbortHandle);

impl Drop for AbortOnPanic {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.0.abort();
        }
    }
}

/// Access to a running agent from any task.
#[derive(Clone, Debug)]
pub struct Handle {
    /// It is dropped first, because the end of the channel orders a graceful leave.
    _on_panic: Arc<AbortOnPanic>,
    commands: mpsc::Sender<Command>,
    local_addr: SocketAddr,
    /// The counter of the current socket.
    pub(super) drops: watch::Sender<DropCounter>,
}

/// The state of the cluster as an agent sees it, and all later events.
#[derive(Debug)]
pub struct Subscription {
    /// The state when the subscription began.
    pub snapshot: Observation,
    /// All events after [`Observation::last_event`] of the snapshot, without gaps.
    pub events: MemberEvents,
}

impl Handle {
    /// Returns the address that the agent is bound to.
    #[must_use]
    pub const fn local_addr(&self) -> SocketAddr {
        self.local_addr
    }

    /// Returns what the agent sees now.
    ///
    /// # Errors
    ///
    /// [`Stopped`] when the agent has ended.
    pub async fn observe(&self) -> Result<Observation, Stopped> {
        self.ask(|it| it.observe()).await.map(Observation::sorted)
    }

    /// Returns what the agent sees now, and all events from now on.
    ///
    /// # Errors
    ///
    /// [`Stopped`] when the agent has ended.
    pub async fn subscribe(&self) -> Result<Subscription, Stopped> {
        let (snapshot, news) = self.ask(|it| (it.observe(), it.outputs.news.subscribe())).await?;
        Ok(Subscription { snapshot: snapshot.sorted(), events: MemberEvents::new(news) })
    }

    /// Accepts these keys from now on, and seals with the last one.
    ///
    /// # Errors
    ///
    /// [`Stopped`] when the agent has ended.
    pub async fn set_keys(&self, keys: Ring) -> Result<(), Stopped> {
        self.order(move |it| it.tell_node(proto::Input::Keys(&keys))).await
    }

    /// Announces the leave to the other members and ends the agent. Returns when it has ended. That
    /// takes about half a second, unless it has [to wait](Options::confirmation_wait).
    ///
    /// # Errors
    ///
    /// [`Stopped`] when the agent had already ended, or when an earlier order to leave has made it
    /// too late for a maintenance.
    pub async fn leave(&self, leave: Leave) -> Result<Departure, Stopped> {
        let order = self.ask(move |runner| {
            let is_too_late = matches!(leave, Leave::Maintenance(_)) && runner.engine.is_leaving();
            runner.tell(Input::Leave(leave));
            (!is_too_late).then(|| runner.departure.subscribe())
        });
        let departure = order.await?.ok_or(Stopped)?;
        self.commands.closed().await;
        Ok(*departure.borrow())
    }

    /// Lets the loop run `command`, and does not wait for that.
    pub(super) async fn order(
        &self,
        command: impl FnOnce(&mut Runner) + Send + 'static,
    ) -> Result<(), Stopped> {
        self.commands.send(Box::new(command)).await.map_err(|_| Stopped)
    }

    /// Lets the loop run `question`, and returns the answer.
    pub(super) async fn ask<T: Send + 'static>(
        &self,
        question: impl FnOnce(&mut Runner) -> T + Send + 'static,
    ) -> Result<T, Stopped> {
        let (reply, answer) = oneshot::channel();
        self.order(|it| drop(reply.send(question(it)))).await?;
        answer.await.map_err(|_| Stopped)
    }
}

/// The agent has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("the agent has ended")]
pub struct Stopped;

/// The agent ended without a graceful leave.
#[derive(Debug, Error)]
#[error("the agent ended before it could leave the cluster: {0}")]
pub struct Broken(tokio::task::JoinError);

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures_util::FutureExt as _;
    use tokio::time::timeout;

    use super::*;
    use crate::driver::clock;
    use crate::driver::control::Control;
    use crate::proto::Heard;

    /// The time limit of every wait. No test comes near it.
    const LIMIT: Duration = Duration::from_mins(1);

    fn start(name: &str, seeds: Vec<Seed>) -> Agent {
        let legal = |name: &str| name.parse().expect("a name");
        let options = Options::new(legal(name), legal("test"));
        let bind = "127.0.0.1:0".parse().expect("an address");
        let interval = Duration::from_millis(50);
        // A busy machine may stall the test. That is still far less than a step of the clock.
        let detection = options.detection.with_tolerated_pause(Duration::from_secs(20));
        Agent::start(Options { bind, seeds, interval, detection, ..options }).expect("it starts")
    }

    async fn ten_of(mut heard: mpsc::Receiver<Heard>) {
        for _ in 0..10 {
            heard.recv().await.expect("a heartbeat");
        }
    }

    /// Goal: a wrong wall clock harms no member.
    ///
    /// Method: two agents on real sockets. Their wall clock is set an hour ahead, then an hour
    /// back, and then right again. Heartbeats must go on, and nothing else may happen.
    #[tokio::test]
    async fn steps_of_the_wall_clock_change_nothing() {
        let one = start("one", Vec::new());
        let seed = one.handle().local_addr().to_string().parse().expect("a seed");
        let _two = start("two", vec![seed]);
        let mut news = one.handle().subscribe().await.expect("it runs").events;
        let up = timeout(LIMIT, news.recv()).await.expect("in time").expect("an event");
        let (hour, right) = (Duration::from_hours(1), Duration::ZERO);
        for step in [(right, hour), (hour, right), (right, right)] {
            clock::WRONG_BY.set(step);
            let heard = Control::of(&one).listen(up.id).await.expect("it runs").expect("observed");
            timeout(LIMIT, ten_of(heard)).await.expect("in time");
        }
        let further = news.recv().now_or_never();
        assert!(further.is_none(), "{further:?}");
    }
}
