//! Which events `phi events` reads from the agent: the past ones, and the streams of new ones.

use std::time::Duration;

use hyper::Request;
use phi_node::internal::services::verdict::Who;
use serde_json::{Value, json};

use crate::api::ask_error::AskError;
use crate::api::client::{ApiClient, Lines};
use crate::api::past::PastView;
use crate::api::value::{MonoNs, is_id};
use crate::views::findings::FindingsView;
use crate::views::services::ServicesView;

/// The events that a command asks for.
#[derive(Debug)]
pub(super) struct Feed {
    pub(super) client: ApiClient,
    pub(super) who: Option<Who>,
    pub(super) services: Wish,
    pub(super) findings: Wish,
}

/// Whether a kind of events is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Wish {
    No,
    /// People get them without asking, but a program may not expect them.
    ByDefault,
    Asked,
}

/// What the agent has kept.
pub(super) struct Past {
    pub(super) members: PastView,
    pub(super) services: ServicesView,
    findings: FindingsView,
}

/// The streams about members, services and findings, as far as they are wanted.
pub(super) struct Streams {
    members: Option<Lines<Value>>,
    services: Option<Lines<Value>>,
    findings: Option<Lines<Value>>,
}

impl Feed {
    /// Returns whether the user has asked for more than the events of members.
    pub(super) fn has_extras(&self) -> bool {
        [self.services, self.findings].contains(&Wish::Asked)
    }

    pub(super) async fn open(&self) -> Result<Streams, AskError> {
        let members = if self.who.as_ref().is_some_and(|who| who.service.is_some()) {
            None
        } else {
            Some(self.client.lines(Request::get("/v1/events")).await?)
        };
        let services = self.services.open(self.client.service_events()).await?;
        let findings = self.findings.open(self.client.finding_events()).await?;
        Ok(Streams { members, services, findings })
    }

    pub(super) async fn past(&self, since: Option<Duration>) -> Result<Past, AskError> {
        Ok(Past {
            members: self.client.history(since).await?,
            services: self.client.services(self.services != Wish::No).await?,
            findings: self.client.findings(self.findings != Wish::No).await?,
        })
    }

    /// Returns the part of a line that the reader asked for. Every reader gets snapshots and gaps.
    pub(super) fn select(&self, mut line: Value) -> Option<Value> {
        for list in ["members", "services", "findings"] {
            if let Some(all) = line.get_mut(list).and_then(Value::as_array_mut) {
                all.retain(|it| self.admits(it));
            }
        }
        self.admits(&line).then_some(line)
    }

    pub(super) fn admits(&self, line: &Value) -> bool {
        let (Some(who), Ok(member)) = (&self.who, member(line).parse()) else { return true };
        let by_id = who.host.as_ref().filter(|host| is_id(host.as_str(), text(line, "id")));
        who.covers(by_id.unwrap_or(&member), text(line, "service").parse().ok().as_ref())
    }
}

impl Wish {
    async fn open(
        self,
        stream: impl Future<Output = Result<Lines<Value>, AskError>>,
    ) -> Result<Option<Lines<Value>>, AskError> {
        match self {
            Self::No => Ok(None),
            Self::ByDefault | Self::Asked => stream.await.map(Some),
        }
    }
}

impl Past {
    /// Returns all events in the order of time, each with its age.
    pub(super) fn events(&self) -> Vec<(Duration, Value)> {
        let members = self.members.events.iter().map(|it| (it.mono_ns, json!(it)));
        let services = self.services.events.iter().map(|it| (it.mono_ns, json!(it)));
        let findings = self.findings.events.iter().map(|it| (it.mono_ns, json!(it)));
        let mut all: Vec<(MonoNs, Value)> = members.chain(services).chain(findings).collect();
        all.sort_by_key(|(at, _)| *at);
        let age = |at: MonoNs| self.members.as_of_ns.0 - at.0;
        all.into_iter().map(|(at, line)| (age(at), line)).collect()
    }

    /// Returns the time and the age of the moment from which no event is missing, if the agent has
    /// dropped events of services or findings that the history of the members would cover.
    pub(super) fn cut(&self) -> Option<(&str, Duration)> {
        let service = self.services.events.first().map(|it| (it.mono_ns, it.seq, &it.time));
        let finding = self.findings.events.first().map(|it| (it.mono_ns, it.seq, &it.time));
        // Each stream numbers its events from 1.
        let (at, _, time) =
            service.into_iter().chain(finding).filter(|(_, seq, _)| *seq > 1).max()?;
        let age = self.members.as_of_ns.0 - at.0;
        (age.as_secs_f64() < self.members.complete_since_age_s).then_some((time, age))
    }

    /// Returns whether this line of a stream tells something that is part of the past already.
    pub(super) fn covers(&self, line: &Value) -> bool {
        let last = match text(line, "event").split_once('-') {
            Some(("service", _)) => self.services.seq,
            Some(("finding", _)) => self.findings.seq,
            _ => self.members.seq,
        };
        line.get("seq").and_then(Value::as_u64).is_some_and(|seq| seq <= last)
    }
}

impl Streams {
    /// Returns the next line of any stream, or `None` when one has ended.
    pub(super) async fn next(&mut self) -> Option<Value> {
        tokio::select! {
            line = next_line(self.members.as_mut()) => line,
            line = next_line(self.services.as_mut()) => line,
            line = next_line(self.findings.as_mut()) => line,
        }
    }
}

/// Returns the next line but a keep-alive, or `None` at the end. Without a stream, it waits.
async fn next_line(stream: Option<&mut Lines<Value>>) -> Option<Value> {
    let Some(stream) = stream else { return std::future::pending().await };
    loop {
        let line = stream.next().await.ok()??;
        if text(&line, "event") != "keep-alive" {
            return Some(line);
        }
    }
}

/// Returns the text in a field, or nothing.
pub(super) fn text<'a>(line: &'a Value, field: &str) -> &'a str {
    line.get(field).and_then(Value::as_str).unwrap_or_default()
}

pub(super) fn member(line: &Value) -> &str {
    text(line, if line.get("member").is_some() { "member" } else { "name" })
}
