//! `GET /v1/available`: the list to route by, once or whenever it changes.

use std::time::Duration;

use axum::extract::rejection::QueryRejection;
use axum::extract::{Extension, Query, State};
use axum::response::{IntoResponse, Response};
use futures_util::stream;
use serde::Deserialize;
use tokio::time::{sleep, timeout};

use super::json::{self, Json, KEEP_ALIVE_INTERVAL, line};
use super::peer::Peer;
use super::problem::Problem;
use crate::driver::{Availability, Handle, Stale, Stopped, Target};
use crate::ident::Name;
use crate::views::available::{AvailableView, StaleView, TargetView};
use crate::views::filter::Label;

/// The least time between two looks for one stream. Changes that come together make one list, and
/// many streams do not keep a large cluster's agent busy.
const SPACING: Duration = Duration::from_millis(20);

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct AvailableQuery {
    service: Option<Name>,
    label: Option<Label>,
    below: Option<f64>,
    follow: bool,
}

type Answer = Result<AvailableView, Stale>;

/// The state of one stream.
struct Follower {
    agent: Handle,
    query: AvailableQuery,
    seen: Availability,
    sent: Answer,
}

pub(super) async fn get(
    State(agent): State<Handle>,
    Extension(peer): Extension<Peer>,
    query: Result<Query<AvailableQuery>, QueryRejection>,
) -> Result<Response, Problem> {
    let Query(query) = query?;
    if query.below.is_some_and(|below| below.is_nan() || below <= 0.0) {
        return Err(Problem::BadQuery("`below` must be a level above 0, such as 2".to_owned()));
    }
    let seen = agent.availability(query.service.clone()).await?;
    let answer = query.answer(&seen);
    if !query.follow {
        let list = answer.map_err(|stale| Problem::Stale(StaleView::from(stale).why))?;
        return Ok(Json(list).into_response());
    }
    let place = peer.place_for_stream()?;
    let first = line_of(&answer);
    // The next list is only made when the client is ready for it, so a slow one skips some.
    let rest = stream::unfold(Follower { agent, query, seen, sent: answer }, |mut it| async {
        Some((it.next_line().await.ok()?, it))
    });
    Ok(json::stream(first, rest, place))
}

impl AvailableQuery {
    fn answer(&self, seen: &Availability) -> Answer {
        let targets = seen.targets.as_ref().map_err(|stale| *stale)?;
        let mut admitted: Vec<&Target> = targets.iter().filter(|it| self.admits(it)).collect();
        admitted.sort_by_key(|target| (&target.name, target.id));
        let available = admitted.into_iter().map(TargetView::from).collect();
        Ok(AvailableView { available, majority: seen.majority.into() })
    }

    fn admits(&self, target: &Target) -> bool {
        self.below.is_none_or(|below| target.suspicion.get() < below)
            && self.label.as_ref().is_none_or(|label| label.is_among(&target.labels))
    }
}

impl Follower {
    async fn next_line(&mut self) -> Result<Vec<u8>, Stopped> {
        // Without a list, a keep-alive that says why must come before the plain one would.
        let longest = if self.sent.is_ok() { Duration::MAX } else { KEEP_ALIVE_INTERVAL * 4 / 5 };
        timeout(longest, self.until_changed()).await.unwrap_or(Ok(()))?;
        Ok(line_of(&self.sent))
    }

    async fn until_changed(&mut self) -> Result<(), Stopped> {
        loop {
            self.seen.outdated().await;
            sleep(SPACING).await;
            self.seen = self.agent.availability(self.query.service.clone()).await?;
            let answer = self.query.answer(&self.seen);
            if answer != self.sent {
                self.sent = answer;
                return Ok(());
            }
        }
    }
}

fn line_of(answer: &Answer) -> Vec<u8> {
    match answer {
        Ok(list) => line(list),
        Err(stale) => line(&StaleView::from(*stale)),
    }
}
