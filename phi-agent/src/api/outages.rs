//! `GET /v1/outages`: what the record says about a period.

use axum::extract::rejection::QueryRejection;
use axum::extract::{Extension, Query, State};
use jiff::tz::TimeZone;
use phi_node::internal::driver::Control;
use serde::Deserialize;

use super::json::Json;
use super::problem::Problem;
use crate::outages::{Question, Record, ReplayError};
use crate::views::outages::OutagesView;
use crate::views::period::{Period, wall_now};

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct OutagesQuery {
    who: Option<String>,
    since: Option<String>,
    until: Option<String>,
    search: String,
    timeline: bool,
}

pub(super) async fn get(
    State(agent): State<Control>,
    Extension(record): Extension<Record>,
    query: Result<Query<OutagesQuery>, QueryRejection>,
) -> Result<Json<OutagesView>, Problem> {
    let Query(OutagesQuery { who, since, until, search, timeline }) = query?;
    let (who, since, until) = (parse("who", who)?, parse("since", since)?, parse("until", until)?);
    let period = Period::new(since, until, wall_now(), &TimeZone::system());
    let period = period.map_err(Problem::BadQuery)?;
    let name = agent.observe_self().await?.node.config.identity.name;
    let is_within_record = since.is_none() || timeline;
    let question = Question { who, period, is_within_record, search, with_timelines: timeline };
    record.answer(name, question).await.map(Json).map_err(|error| match error {
        ReplayError::Unreadable(_) => Problem::Unreadable(error.to_string()),
        ReplayError::TooManySubjects => Problem::BadQuery(error.to_string()),
    })
}

fn parse<T: std::str::FromStr<Err = String>>(
    name: &str,
    text: Option<String>,
) -> Result<Option<T>, Problem> {
    let Some(text) = text else { return Ok(None) };
    // A query turns the plus of an offset into a space.
    let hint = if text.contains(' ') { "; write + as %2B" } else { "" };
    text.parse().map(Some).map_err(|error| Problem::BadQuery(format!("{name}: {error}{hint}")))
}
