//! The findings in the loop of an agent, and what a [`Handle`](super::Handle) gets of them.

use std::collections::VecDeque;
use std::sync::Arc;

use phi_core::Timestamp;
use tokio::sync::{broadcast, oneshot};

use crate::findings::{Board, Finding, FindingEvent, Matrix};
use crate::proto::Node;
use crate::services::ServiceEvent;

/// The most events that wait for a slow subscriber.
const EVENTS_MAX: usize = 256;

/// The findings that begin or end from now on.
pub type FindingEvents = broadcast::Receiver<Arc<FindingEvent>>;

/// A request from another task.
#[derive(Debug)]
pub(super) enum Request {
    List(oneshot::Sender<FindingSnapshot>),
    Subscribe(oneshot::Sender<(FindingSnapshot, FindingEvents)>),
    Matrices(oneshot::Sender<Vec<Matrix>>),
}

/// All findings at one instant.
#[derive(Debug)]
pub struct FindingSnapshot {
    /// The instant.
    pub as_of: Timestamp,
    /// The current ones first.
    pub findings: Vec<Finding>,
    /// The newest events, the oldest first.
    pub history: Vec<Arc<FindingEvent>>,
}

#[derive(Debug, Default)]
pub(super) struct Findings {
    pub(super) board: Board,
    /// The number of the last event of a service that the board has.
    followed: u64,
    /// The first subscriber creates the channel.
    events: Option<broadcast::Sender<Arc<FindingEvent>>>,
}

impl Findings {
    /// Reports what has changed. `services` are the newest events of services.
    pub(super) fn report(
        &mut self,
        node: &Node,
        services: &VecDeque<Arc<ServiceEvent>>,
        now: Timestamp,
    ) {
        for event in services.range(services.partition_point(|it| it.number <= self.followed)..) {
            self.board.on_service(&event.service, event.at);
            self.followed = event.number;
        }
        for event in self.board.update(node, now) {
            let (kind, subject) = (event.finding.kind.as_str(), &event.finding.subject);
            if event.finding.is_over {
                log!(info, kind, subject = subject.to_string(), "Finding is over");
            } else {
                log!(warn, kind, subject = subject.to_string(), "Finding; run `phi` for details");
            }
            let _no_subscriber = self.events.as_ref().map(|events| events.send(event));
        }
    }

    pub(super) fn on_request(&mut self, request: Request, node: &Node, now: Timestamp) {
        let snapshot = || FindingSnapshot {
            as_of: now,
            findings: self.board.findings().to_vec(),
            history: self.board.log.events().iter().cloned().collect(),
        };
        let _asker_left = match request {
            Request::List(to) => to.send(snapshot()).is_err(),
            Request::Subscribe(to) => {
                let events = self.events.get_or_insert_with(|| broadcast::Sender::new(EVENTS_MAX));
                to.send((snapshot(), events.subscribe())).is_err()
            }
            Request::Matrices(to) => to.send(self.board.matrices(node, now)).is_err(),
        };
    }
}
