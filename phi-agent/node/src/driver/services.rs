//! The services in the loop of an agent: requests, publishing, events and the live members.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use phi_core::{Phi, Timestamp};
use tokio::sync::{broadcast, oneshot, watch};

use super::host_check::{Answer, HostChecks};
use super::keeper::Keeper;
use super::services_file::Loaded;
use super::{clock, interfaces, system};
use crate::ident::{Name, NodeId};
use crate::proto::{Node, Reading};
use crate::services::verdict::{Question, Verdict, Who};
use crate::services::{
    Beat, Calendar, Layer, Listing, Registry, Reporter, Saved, ServiceError, ServiceEvent,
    ServiceObservation,
};
use crate::wire::Labels;

/// The most events that wait for a slow subscriber.
const EVENTS_MAX: usize = 4_096;

#[doc(hidden)]
pub type ServiceEvents = broadcast::Receiver<Arc<ServiceEvent>>;

/// A request from another task.
#[derive(Debug)]
pub(super) enum Request {
    Beat(Beat, oneshot::Sender<Result<(), ServiceError>>),
    Remove(Name, u32, oneshot::Sender<Result<(), ServiceError>>),
    Maintain(Name, u32, Duration, oneshot::Sender<Result<(), ServiceError>>),
    List(oneshot::Sender<ServiceSnapshot>),
    Subscribe(oneshot::Sender<(ServiceSnapshot, ServiceEvents)>),
    Verdict(Option<Who>, Question, oneshot::Sender<(Verdict, Timestamp)>),
    Watch(oneshot::Sender<watch::Receiver<Vec<LiveMember>>>),
    SetLabels(Labels),
}

/// A member that is up or suspect. The local agent is one, too.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LiveMember {
    /// Its name.
    pub name: Name,
    /// Its id.
    pub id: NodeId,
    /// The address of its agent.
    pub addr: SocketAddr,
    /// Its current labels.
    pub labels: Labels,
}

/// All services at one instant.
#[derive(Debug)]
#[doc(hidden)]
pub struct ServiceSnapshot {
    #[doc(hidden)]
    pub as_of: Timestamp,
    /// The newest events, the oldest first.
    #[doc(hidden)]
    pub history: Vec<Arc<ServiceEvent>>,
    /// Where a damaged file of services was set aside.
    #[doc(hidden)]
    pub damaged: Option<PathBuf>,
    listing: Listing,
    own: (NodeId, SocketAddr),
    levels: BTreeMap<Name, Phi>,
}

impl ServiceSnapshot {
    /// Returns the services by member and name. The loop leaves this to the task that asked.
    #[doc(hidden)]
    #[must_use]
    pub fn sorted(&self) -> Vec<ServiceObservation> {
        let mut all: Vec<_> = self.listing.iter().cloned().collect();
        for own in all.iter_mut().filter(|it| it.id == self.own.0) {
            (own.addr, own.phi) = (self.own.1, self.levels.get(&own.name).copied());
        }
        all.sort_by(|a, b| a.member.cmp(&b.member));
        all
    }
}

#[derive(Debug)]
pub(super) struct Services {
    layer: Layer,
    saved: Vec<Saved>,
    damaged: Option<PathBuf>,
    /// The first subscriber creates the channel, because it takes much memory.
    events: Option<broadcast::Sender<Arc<ServiceEvent>>>,
    live: watch::Sender<Vec<LiveMember>>,
    generation: u64,
    pub(super) local_addr: SocketAddr,
}

impl Services {
    pub(super) fn new(loaded: Loaded, node: &Node, local_addr: SocketAddr, now: Timestamp) -> Self {
        Self {
            layer: Layer::new(Registry::restore(loaded.services.clone(), calendar(now)), node),
            saved: loaded.services,
            damaged: loaded.damaged,
            events: None,
            live: watch::Sender::default(),
            generation: 0,
            local_addr,
        }
    }

    pub(super) fn due_at(&self) -> Timestamp {
        self.layer.due_at()
    }

    pub(super) fn listing(&self) -> Listing {
        self.layer.board.listing().clone()
    }

    pub(super) const fn history(&self) -> &VecDeque<Arc<ServiceEvent>> {
        self.layer.board.log.events()
    }

    /// Records that the loop runs `now`, and that its next timer was or is `due`.
    pub(super) fn on_wake(&mut self, due: Timestamp, now: Timestamp) {
        self.layer.trust.on_wake(due, now);
    }

    pub(super) fn on_request(&mut self, request: Request, node: &mut Node, now: Timestamp) {
        self.report(node, now); // datagrams were read just before
        match request {
            Request::Beat(beat, to) => reply(to, self.layer.registry.beat(&beat, runs, now)),
            Request::Maintain(name, uid, time, to) => {
                reply(to, self.layer.registry.maintain((&name, uid), time, now));
            }
            Request::Remove(name, uid, to) => reply(to, self.layer.registry.remove(&name, uid)),
            Request::List(to) => reply(to, self.snapshot(node, now)),
            Request::Subscribe(to) => {
                let snapshot = self.snapshot(node, now);
                let events = self.events.get_or_insert_with(|| broadcast::Sender::new(EVENTS_MAX));
                reply(to, (snapshot, events.subscribe()));
            }
            Request::Verdict(who, question, to) => {
                if let Some(who) = who.as_ref().filter(|_| question == Question::Failure) {
                    Layer::ask_for_checks(who, node, now);
                }
                reply(to, (self.layer.verdict((who.as_ref(), question), node, now), now));
            }
            Request::Watch(to) => {
                self.update_live(node);
                reply(to, self.live.subscribe());
            }
            Request::SetLabels(labels) if labels == node.config().identity.labels => {}
            Request::SetLabels(labels) => node.set_labels(labels, now),
        }
    }

    /// Judges the services of this host, and passes changes to the node and the disk.
    pub(super) fn judge(&mut self, node: &mut Node, keeper: &Keeper, now: Timestamp) {
        if !self.layer.judge(node, now) {
            return;
        }
        let saved = self.layer.registry.save(calendar(now));
        if saved != self.saved {
            keeper.save_services(&saved);
            self.saved = saved;
        }
    }

    /// Starts the connects to the ports of services, here and on other hosts.
    pub(super) fn connect(&mut self, node: &mut Node, checks: &mut HostChecks) {
        for port in self.layer.registry.take_connects() {
            checks.public = interfaces::own_addr(node, self.local_addr).map(|addr| addr.ip());
            checks.start_own_port(port);
        }
        for addr in node.take_connects() {
            checks.start_port(addr, node.host_check_wait(addr));
        }
    }

    pub(super) fn on_connected(&mut self, answer: Answer, node: &mut Node, now: Timestamp) {
        match answer {
            Answer::Port(addr) => node.on_connected(addr, now),
            Answer::OwnPort(port) => self.layer.registry.on_connected(port),
            Answer::Host(_) => {}
        }
    }

    /// Reports what has changed in the cluster.
    pub(super) fn report(&mut self, node: &mut Node, now: Timestamp) {
        for event in self.layer.take_events(node, now) {
            log(&event.service, node);
            let _no_subscriber = self.events.as_ref().map(|events| events.send(event));
        }
        if self.generation != node.records().map_or(0, Reading::generation)
            && !self.live.is_closed()
        {
            self.update_live(node);
        }
    }

    fn snapshot(&self, node: &Node, now: Timestamp) -> ServiceSnapshot {
        ServiceSnapshot {
            as_of: now,
            history: self.layer.board.log.events().iter().cloned().collect(),
            damaged: self.damaged.clone(),
            listing: self.listing(),
            own: (node.config().identity.id, self.own_addr(node)),
            levels: self.layer.registry.levels(now),
        }
    }

    fn own_addr(&self, node: &Node) -> SocketAddr {
        interfaces::own_addr(node, self.local_addr).unwrap_or(self.local_addr)
    }

    fn update_live(&mut self, node: &Node) {
        self.generation = node.records().map_or(0, Reading::generation);
        let (own, addr) = (&node.config().identity, self.own_addr(node));
        let present = node.members().filter(|it| it.state.liveness.is_present());
        let mut live: Vec<_> = present
            .map(|it| (&it.name, it.id, it.addr, &it.labels))
            .chain([(&own.name, own.id, addr, &own.labels)])
            .map(|(name, id, addr, labels)| (name.clone(), id, addr, labels.clone()))
            .map(|(name, id, addr, labels)| LiveMember { name, id, addr, labels })
            .collect();
        live.sort_by(|a, b| (&a.name, a.id).cmp(&(&b.name, b.id)));
        self.live.send_if_modified(|known| std::mem::replace(known, live) != *known);
    }
}

fn calendar(now: Timestamp) -> Calendar {
    let unix = clock::wall_time(now).duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    Calendar { now, unix }
}

/// Returns whether the process of a reporter may still exist.
fn runs(reporter: Reporter) -> bool {
    let pid = reporter.pid.filter(|pid| *pid > 0);
    pid.is_none_or(system::may_run)
}

fn reply<T>(to: oneshot::Sender<T>, answer: T) {
    let _asker_left = to.send(answer);
}

/// Logs failures, and all changes on this host. A start would otherwise log the whole cluster.
fn log(service: &ServiceObservation, node: &Node) {
    let ServiceObservation { member, name, reason, code, failed, .. } = service;
    if service.is_alarm() {
        log!(warn, %member, %name, ?reason, code, failed, "Service is down");
    } else if service.id == node.config().identity.id {
        log!(info, %member, %name, ?reason, "Service changed");
    }
}
