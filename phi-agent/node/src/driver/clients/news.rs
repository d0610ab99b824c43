//! The events of members and services, together with the changes that are no numbered events. One
//! channel keeps them in order.

use std::sync::Arc;

use tokio::sync::broadcast;

use super::subscribers::Subscribers;
use crate::driver::clock;
use crate::engine::{Engine, Relabelled};
use crate::proto::Event;
use crate::services::ServiceEvent;

/// One change.
#[derive(Debug)]
#[doc(hidden)]
#[non_exhaustive]
pub enum News {
    #[doc(hidden)]
    Member(Arc<Event>),
    #[doc(hidden)]
    Labels(Relabelled),
    #[doc(hidden)]
    Service(Arc<ServiceEvent>),
    /// Whether the list of services is current from now on.
    #[doc(hidden)]
    Current(bool),
}

#[derive(Debug)]
pub(crate) struct NewsChannel {
    subscribers: Subscribers<News, 4_096>,
    /// What the subscribers were last told. `None` before the first one.
    is_current: Option<bool>,
}

impl NewsChannel {
    pub(crate) const NONE: Self = Self { subscribers: Subscribers::NONE, is_current: None };

    pub(crate) fn subscribe(&mut self) -> broadcast::Receiver<Arc<News>> {
        self.is_current.get_or_insert(false);
        self.subscribers.add()
    }

    pub(crate) fn send(&self, news: News) {
        if self.is_current.is_some() {
            self.subscribers.send(Arc::new(news));
        }
    }

    /// Tells the subscribers if the list of services has become current, or is no longer.
    pub(crate) fn update(&mut self, engine: &Engine) {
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
