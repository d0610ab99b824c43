//! `GET /v1/service-events`: a snapshot of the services, then every change.

use axum::extract::rejection::QueryRejection;
use axum::extract::{Extension, Query, State};
use axum::response::Response;
use phi_node::ident::Name;
use phi_node::internal::driver::{Control, News, ServiceSnapshot};
use phi_node::internal::services::OneService;
use phi_node::internal::services::ServiceEvent;
use serde::{Deserialize, Serialize};

use super::json::{self, Subscribed, line};
use super::peer::Peer;
use super::problem::Problem;
use crate::views::services::{ServiceEventView, ServicesView};

/// Unknown parameters are ignored, as they always were on this route.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct StreamQuery {
    service: Option<OneService>,
    /// Adds a line whenever `current` changes.
    current: bool,
}

#[derive(Debug, Serialize)]
#[serde(tag = "event", rename = "service-snapshot")]
struct Snapshot {
    #[serde(flatten)]
    services: ServicesView,
}

#[derive(Debug, Serialize)]
#[serde(tag = "event", rename = "service-current")]
struct Current {
    current: bool,
}

pub(super) async fn get(
    State(agent): State<Control>,
    Extension(peer): Extension<Peer>,
    query: Result<Query<StreamQuery>, QueryRejection>,
) -> Result<Response, Problem> {
    let Query(query) = query?;
    let place = peer.place_for_stream()?;
    let reader = query.clone();
    let subscribe = move || query.clone().subscribe(agent.clone());
    let (first, news) = subscribe().await?;
    let show = move |news: &News| reader.news_line(news);
    Ok(json::stream(first, json::follow(news, subscribe, show), place))
}

impl StreamQuery {
    async fn subscribe(self, agent: Control) -> Subscribed<News> {
        let (seen, news) = agent.follow_service_news().await?;
        Ok((self.snapshot_line(&seen), news))
    }

    fn snapshot_line(&self, seen: &ServiceSnapshot) -> Vec<u8> {
        let mut services = ServicesView::new(seen, false);
        services.services.retain(|it| self.admits(&it.service));
        line(&Snapshot { services })
    }

    fn event_line(&self, event: &ServiceEvent) -> Option<Vec<u8>> {
        self.admits(&event.service.name).then(|| line(&ServiceEventView::new(event)))
    }

    fn news_line(&self, news: &News) -> Option<Vec<u8>> {
        match news {
            News::Service(event) => self.event_line(event),
            News::Current(current) => self.current.then(|| line(&Current { current: *current })),
            News::Member(_) | News::Labels(_) | _ => None,
        }
    }

    fn admits(&self, service: &Name) -> bool {
        self.service.as_ref().is_none_or(|OneService(wanted)| wanted == service)
    }
}
