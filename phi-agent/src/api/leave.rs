//! `POST /v1/leave`: the request and the response.

use std::time::Duration;

use phi_node::internal::proto::{AWAY_MAX, Confirmation};
use serde::{Deserialize, Serialize};

/// The request body. An empty body means the same as an empty object: leave permanently.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct LeaveRequest {
    /// Announces a restart: the agent will be back within this time (s).
    #[serde(default)]
    back_within_s: Option<f64>,
}

/// The response, which the agent sends after it has left.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LeaveResponse {
    /// Always true: the agent has stopped.
    pub left: bool,
    /// The announced duration of the restart, if it is one (s).
    pub back_within_s: Option<f64>,
    /// Whether another member has confirmed it.
    pub outcome: LeaveOutcome,
}

/// Whether another member knows that the agent has left.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum LeaveOutcome {
    /// A member has confirmed it, and tells the others that it reaches.
    Confirmed,
    /// The agent listed members as up, but none has confirmed it. They may report the host as down,
    /// and its services as failed.
    Unconfirmed,
    /// The agent listed no member as up, or all of those have stopped gracefully too.
    Alone,
}

impl LeaveRequest {
    pub(super) fn new(back_within: Option<Duration>) -> Self {
        Self { back_within_s: back_within.map(|time| time.as_secs_f64()) }
    }

    /// Parses a request body. The error says what is wrong with it.
    pub(super) fn parse(body: &[u8]) -> Result<Self, String> {
        if body.is_empty() {
            return Ok(Self::default());
        }
        serde_json::from_slice(body)
            .map_err(|error| format!("{error}; send {{\"back_within_s\": 30}}, or an empty body"))
    }

    /// Returns the duration of a restart, or `None` for a permanent leave. The error says what is
    /// wrong.
    pub(super) fn back_within(self) -> Result<Option<Duration>, String> {
        let Some(seconds) = self.back_within_s else { return Ok(None) };
        let time = Duration::try_from_secs_f64(seconds).ok();
        let legal = time.filter(|time| !time.is_zero() && *time <= AWAY_MAX);
        let max = AWAY_MAX.as_secs();
        legal.map(Some).ok_or_else(|| {
            format!("back_within_s is {seconds}, but must be above 0 and at most {max}")
        })
    }
}

impl LeaveResponse {
    pub(super) fn new(back_within: Option<Duration>, confirmation: Confirmation) -> Self {
        let outcome = match confirmation {
            Confirmation::By(_member) => LeaveOutcome::Confirmed,
            Confirmation::Missing => LeaveOutcome::Unconfirmed,
            Confirmation::Alone => LeaveOutcome::Alone,
        };
        let back_within_s = back_within.map(|time| time.as_secs_f64());
        Self { left: true, back_within_s, outcome }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn back_within(body: &str) -> Result<Option<Duration>, String> {
        LeaveRequest::parse(body.as_bytes()).and_then(LeaveRequest::back_within)
    }

    /// Goal: the server reads back the same time that the client wrote.
    #[test]
    fn requests_are_read_as_written() {
        for time in [None, Some(Duration::from_millis(1_500)), Some(AWAY_MAX)] {
            let body = serde_json::to_string(&LeaveRequest::new(time)).expect("writable");
            assert_eq!(back_within(&body), Ok(time));
        }
        assert_eq!((back_within(""), back_within("{}")), (Ok(None), Ok(None)));
    }

    /// Goal: an illegal request is rejected, and the error says what to change.
    #[test]
    fn illegal_requests_are_rejected() {
        for (body, word) in [
            ("{\"back_within_s\": 0}", "above 0"),
            ("{\"back_within_s\": -1}", "above 0"),
            ("{\"back_within_s\": 86401}", "at most 86400"),
            ("{\"back_within_s\": 1e300}", "at most 86400"),
            ("{\"back_within\": 3}", "back_within_s"),
            ("[", "line 1"),
        ] {
            let error = back_within(body).expect_err(body);
            assert!(error.contains(word), "{body}: {error}");
        }
    }
}
