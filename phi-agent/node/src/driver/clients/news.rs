//! The events of members and services, together with the changes that are no numbered events. One
//! channel keeps them in order.

use std::sync::Arc;

use tokio::sync::broadcast;
use tokio::sync::broadcast::error::RecvError;

use super::subscribers::Subscribers;
use crate::driver::clock;
use crate::engine::{Engine, Relabelled};
use crate::proto::Event;
use crate::services::ServiceEvent;

/// One change.
#[derive(Debug)]
#[non_exhaustive]
pub enum News {
    /// An event about a member.
    Member(Arc<Event>),
    /// The new labels of a member.
    Labels(Relabelled),
    /// An event about a service.
    Service(Arc<ServiceEvent>),
    /// Whether the list of services is current from now on.
    Current(bool),
    /// A warning that a member is silent has begun.
    Warning,
}

/// The events about members, in order.
#[derive(Debug)]
pub struct MemberEvents(broadcast::Receiver<Arc<News>>);

impl MemberEvents {
    pub(crate) const fn new(news: broadcast::Receiver<Arc<News>>) -> Self {
        Self(news)
    }

    /// Waits for the next event. No event is lost if the wait is cancelled.
    ///
    /// # Errors
    ///
    /// [`RecvError::Closed`] when the agent has ended. [`RecvError::Lagged`] when this subscriber
    /// has fallen so far behind that it may have missed events. It should then subscribe again.
    pub async fn recv(&mut self) -> Result<Arc<Event>, RecvError> {
        loop {
            if let News::Member(event) = &*self.0.recv().await? {
                return Ok(Arc::clone(event));
            }
        }
    }
}

#[derive(Debug)]
pub(crate) struct NewsChannel {
    subscribers: Subscribers<News, 4_096>,
    /// What the subscribers were last told. `None` until one has followed the services.
    is_current: Option<bool>,
    /// The number of warnings that had begun at the last update.
    warnings: u64,
}

impl NewsChannel {
    pub(crate) const NONE: Self =
        Self { subscribers: Subscribers::NONE, is_current: None, warnings: 0 };

    pub(crate) fn subscribe(&mut self) -> broadcast::Receiver<Arc<News>> {
        self.subscribers.add()
    }

    pub(crate) fn send(&self, news: News) {
        self.subscribers.send(Arc::new(news));
    }

    /// Tells the subscribers of new warnings, and if the list of services has become current or is
    /// no longer.
    pub(crate) fn update(&mut self, engine: &Engine) {
        let warnings = engine.node().stats().warnings;
        if std::mem::replace(&mut self.warnings, warnings) != warnings {
            self.send(News::Warning);
        }
        if self.is_current.is_some() {
            self.set_current(engine.readiness(clock::now()).for_clients());
        }
    }

    pub(crate) fn set_current(&mut self, is_current: bool) {
        if self.is_current.replace(is_current) == Some(!is_current) {
            self.send(News::Current(is_current));
        }
    }
}
