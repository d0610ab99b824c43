//! How the program subscribes to the news.

use std::sync::Arc;

use tokio::sync::broadcast;

use super::Control;
use crate::driver::agent::{Agent, Stopped};
use crate::driver::clients::news::News;
use crate::driver::clients::observation::Observation;
use crate::driver::clients::services::ServiceSnapshot;

impl Control {
    /// Returns all news since the start of `agent`. Returns `None` on later calls.
    pub const fn take_first_news(agent: &mut Agent) -> Option<broadcast::Receiver<Arc<News>>> {
        agent.first_news.take()
    }

    /// Returns all members, and all news from then on. New labels are only news on request.
    pub async fn follow_member_news(
        &self,
        with_labels: bool,
    ) -> Result<(Observation, broadcast::Receiver<Arc<News>>), Stopped> {
        let subscribed = self.ask(move |runner| {
            if with_labels {
                runner.engine.report_labels();
            }
            let news = runner.outputs.news.subscribe();
            (runner.observe(), news)
        });
        let (snapshot, news) = subscribed.await?;
        Ok((snapshot.sorted(), news))
    }

    /// Returns all services, and all news from then on.
    pub async fn follow_service_news(
        &self,
    ) -> Result<(ServiceSnapshot, broadcast::Receiver<Arc<News>>), Stopped> {
        self.ask(|runner| {
            let snapshot = runner.services();
            runner.outputs.news.set_current(snapshot.is_current);
            (snapshot, runner.outputs.news.subscribe())
        })
        .await
    }
}
