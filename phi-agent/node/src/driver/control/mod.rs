//! What only the `phi` program asks of its agent.
#![expect(clippy::missing_errors_doc, reason = "each request fails if the agent has ended")]

pub(super) mod available;
mod news;
mod services;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;

use super::agent::{Agent, Handle, Stopped};
use super::clients::history::Recent;
use super::clients::inquiries::Testimony;
use super::clients::listeners::ListenError;
use super::clients::observation::{MemberObservation, Observation};
use super::clients::overview::Overview;
use super::clock;
use super::network::socket::{BindError, Socket};
use super::seeds::seed::Seed;
use crate::engine::Input;
use crate::findings::Finding;
use crate::ident::{Name, NodeId};
use crate::proto::{self, ForgetError, Heard, InternalInput};
use crate::services::{JobTimes, Listing};

/// The longest wait for the observers of a member. Most answer within a round trip.
const ANSWERS_WITHIN: Duration = Duration::from_millis(500);

/// A [`Handle`] with the further requests that the `phi` program needs.
#[derive(Clone, Debug)]
pub struct Control(Handle);

/// All that the metrics show, at one instant.
#[derive(Debug)]
pub struct Figures {
    /// The agent and the other members.
    pub seen: Observation,
    /// The services of all members.
    pub services: Listing,
    /// The declared jobs of this host.
    pub jobs: BTreeMap<Name, JobTimes>,
    /// The bad hosts, links and zones.
    pub findings: Vec<Finding>,
}

impl Deref for Control {
    type Target = Handle;

    fn deref(&self) -> &Handle {
        &self.0
    }
}

impl Control {
    /// Returns the control of `agent`.
    #[must_use]
    pub fn of(agent: &Agent) -> Self {
        Self(agent.handle())
    }

    /// Returns what the metrics show.
    pub async fn figures(&self) -> Result<Figures, Stopped> {
        let figures = self.ask(|runner| {
            let (seen, engine) = (runner.observe(), &runner.engine);
            Figures {
                services: engine.services().board.listing().rated(engine.node(), seen.as_of),
                jobs: engine.services().registry.job_times(),
                findings: engine.all_findings(),
                seen,
            }
        });
        figures.await.map(|figures| Figures { seen: figures.seen.sorted(), ..figures })
    }

    /// Returns the states of the members and of their services. The levels of suspicion in that
    /// listing are not current.
    pub async fn overview(&self, with_others: bool) -> Result<(Overview, Listing), Stopped> {
        self.ask(move |runner| {
            runner.tell(Input::Look { has_failed: None });
            let overview = Overview::of(&runner.engine, with_others, clock::now());
            (overview, runner.engine.services().board.listing().clone())
        })
        .await
    }

    /// Looks for members at `seeds` from now on, and at no other seeds.
    pub async fn set_seeds(&self, seeds: Vec<Seed>) -> Result<(), Stopped> {
        self.order(|it| it.set_seeds(seeds)).await
    }

    /// Makes all members forget `id`, which is away, down or left.
    pub async fn forget(
        &self,
        id: NodeId,
        without_majority: bool,
    ) -> Result<Result<(), ForgetError>, Stopped> {
        self.ask(move |it| {
            let checked = it.engine.node().may_forget(id, without_majority);
            checked.map(|()| it.tell_node(proto::Input::Internal(InternalInput::Forget(id))))
        })
        .await
    }

    /// Ends the wait for a confirmation, if the agent is leaving.
    pub async fn stop_waiting(&self) -> Result<(), Stopped> {
        self.order(|runner| runner.tell(Input::StopWaiting)).await
    }

    /// Returns how many datagrams the kernel has dropped because the receive buffer was full.
    /// Returns `None` if the kernel does not provide this number.
    ///
    /// This reads a table of all UDP sockets, which blocks the thread for a moment.
    #[must_use]
    pub fn receive_drops(&self) -> Option<u64> {
        let counter = *self.drops.borrow();
        let count = counter.count();
        count.inspect_err(|error| log!(debug, %error, "Cannot read dropped datagrams")).ok()
    }

    /// Returns what the agent knows of itself, without the other members.
    pub async fn observe_self(&self) -> Result<Observation, Stopped> {
        self.ask(|runner| runner.observe_self()).await
    }

    /// Returns the same, with the members that are wanted and their namesakes.
    pub async fn observe_members(
        &self,
        is_wanted: impl Fn(NodeId, &Name) -> bool + Send + 'static,
    ) -> Result<Observation, Stopped> {
        let seen = self.ask(move |runner| {
            let own = runner.observe_self();
            let members = MemberObservation::matching(is_wanted, runner.engine.node(), own.as_of);
            runner.with_members(members, own)
        });
        seen.await.map(Observation::sorted)
    }

    /// Returns the heartbeats of member `id` as they arrive from now on, without duplicates.
    ///
    /// The channel closes when the receiver is too slow, when the member stops gracefully, or when
    /// it gets other observers. It stays open while the member is down.
    pub async fn listen(
        &self,
        id: NodeId,
    ) -> Result<Result<mpsc::Receiver<Heard>, ListenError>, Stopped> {
        self.ask(move |it| it.listen(id)).await
    }

    /// Returns the newest events, as far back as they are kept.
    pub async fn recent(&self) -> Result<Recent, Stopped> {
        self.ask(|it| Recent::of(&it.outputs.member_log, it.engine.node().started(), clock::now()))
            .await
    }

    /// Asks the observers of member `id` what they know about it. Returns the answers that come
    /// within half a second.
    pub async fn ask_observers(&self, id: NodeId) -> Result<Vec<Testimony>, Stopped> {
        let (expected, mut answers) = self.ask(move |it| it.ask_observers(id)).await?;
        let mut testimonies = Vec::new();
        let all = async {
            while testimonies.len() < expected
                && let Some(testimony) = answers.recv().await
            {
                testimonies.push(testimony);
            }
        };
        let _some_are_late = tokio::time::timeout(ANSWERS_WITHIN, all).await;
        Ok(testimonies)
    }

    /// Moves the agent to `addr`. [`Handle::local_addr`] stays the first address.
    pub async fn rebind(&self, addr: SocketAddr) -> Result<(), BindError> {
        let socket = Arc::new(Socket::bind(addr)?);
        log!(info, %addr, "Listening on a new address");
        self.drops.send_replace(socket.drops());
        let _agent_has_ended = self.order(|it| it.rebind(socket)).await;
        Ok(())
    }

    /// Waits for another turn of the agent. It has then sent all news of the earlier turns.
    pub async fn next_turn(&self) -> Result<(), Stopped> {
        self.ask(|_| ()).await
    }

    /// Returns whether the agent was told to leave. Any answer shows that its loop runs.
    pub async fn is_leaving(&self) -> Result<bool, Stopped> {
        self.ask(|it| it.engine.is_leaving()).await
    }

    /// Records why the last reload has failed, or that it has not.
    pub async fn set_reload_error(&self, error: Option<String>) {
        let _agent_has_ended = self.order(|it| it.reload_error = error).await;
    }

    /// Records the settings that were changed, and take effect only at the next start.
    pub async fn set_needs_restart(&self, settings: Vec<String>) {
        let _agent_has_ended = self.order(|it| it.needs_restart = settings).await;
    }

    /// Forgets the members called `name` that were known before the last start and never met since.
    /// Returns whether there were any.
    pub async fn forget_missing(&self, name: String) -> Result<bool, Stopped> {
        self.ask(move |it| {
            let before = it.engine.node().majority().known;
            it.tell_node(proto::Input::Internal(InternalInput::ForgetMissing(&name)));
            it.engine.node().majority().known < before
        })
        .await
    }
}
