//! The events of members and services, together with the changes that are no numbered events. One
//! channel keeps them in order.

use std::sync::Arc;

use tokio::sync::broadcast;

use super::agent::{Handle, Stopped};
use super::clock;
use super::observation::Observation;
use super::services::ServiceSnapshot;
use super::subscribers::Subscribers;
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
pub(super) struct NewsChannel {
    subscribers: Subscribers<News, 4_096>,
    /// What the subscribers were last told. `None` before the first one.
    is_current: Option<bool>,
}

impl NewsChannel {
    pub(super) const NONE: Self = Self { subscribers: Subscribers::NONE, is_current: None };

    pub(super) fn send(&self, news: News) {
        if self.is_current.is_some() {
            self.subscribers.send(Arc::new(news));
        }
    }

    /// Tells the subscribers if the list of services has become current, or is no longer.
    pub(super) fn update(&mut self, engine: &Engine) {
        if self.is_current.is_some() {
            self.set_current(engine.services().is_current(engine.node(), clock::now()));
        }
    }

    fn set_current(&mut self, is_current: bool) {
        if self.is_current.replace(is_current) == Some(!is_current) {
            self.send(News::Current(is_current));
        }
    }
}

impl Handle {
    /// Returns all members, and all news from then on.
    #[doc(hidden)]
    pub async fn follow_member_news(
        &self,
    ) -> Result<(Observation, broadcast::Receiver<Arc<News>>), Stopped> {
        let subscribed = self.ask(|runner| {
            runner.engine.report_labels();
            let channel = &mut runner.outputs.news;
            channel.is_current.get_or_insert(false);
            let news = channel.subscribers.add();
            (runner.observe(), news)
        });
        let (snapshot, news) = subscribed.await?;
        Ok((snapshot.sorted(), news))
    }

    /// Returns all services, and all news from then on.
    #[doc(hidden)]
    pub async fn follow_service_news(
        &self,
    ) -> Result<(ServiceSnapshot, broadcast::Receiver<Arc<News>>), Stopped> {
        self.ask(|runner| {
            let snapshot = runner.services();
            runner.outputs.news.set_current(snapshot.is_current);
            (snapshot, runner.outputs.news.subscribers.add())
        })
        .await
    }
}
