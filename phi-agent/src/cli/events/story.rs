//! Events as text for people.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use phi_node::ident::Name;
use phi_node::internal::services::{ServiceReason, ServiceState};
use serde::Deserialize;
use serde_json::Value;

use super::feed::{Feed, Past, Wish, text};
use crate::api::change::EventView;
use crate::api::value::is_id;
use crate::cli::services;
use crate::diagnosis::words::{self, address, coarse, time};
use crate::views::findings::FindingView;
use crate::views::services::ServiceView;
use crate::views::view::MemberView;

/// The least width of the column of names.
const WIDTH_MIN: usize = 8;

/// Turns the lines of a feed into text. It must see them in order.
pub(super) struct Story<'a> {
    feed: &'a Feed,
    names: Names,
    /// The members with the name or id that was asked for.
    meant: Vec<MemberView>,
    /// The services whose failure has not ended, by the id of their member and their name.
    failing: BTreeSet<(String, Name)>,
    width: usize,
}

/// One event in words.
struct Row {
    age: Duration,
    time: String,
    subject: String,
    what: String,
}

impl<'a> Story<'a> {
    pub(super) fn new(feed: &'a Feed, mut members: Vec<MemberView>) -> Self {
        let mut names = Names::default();
        for member in &members {
            names.add(&member.name, &member.id, member.addr);
        }
        let host = feed.who.as_ref().and_then(|who| who.host.as_ref());
        members
            .retain(|it| host.is_some_and(|host| it.name == *host || is_id(host.as_str(), &it.id)));
        Self { feed, names, meant: members, failing: BTreeSet::new(), width: WIDTH_MIN }
    }

    /// Returns a heading, and the events that are not older than `since`.
    pub(super) fn past(&mut self, past: &Past, since: Option<Duration>) -> Vec<String> {
        for event in &past.members.events {
            self.names.add(&event.name, &event.id, event.addr);
        }
        let mut rows = Vec::new();
        for (age, line) in past.events() {
            // An older event can begin a failure whose end is shown.
            let row = self.row(&line, age);
            rows.extend(row.filter(|_| since.is_none_or(|since| age <= since)));
        }
        // The agent may have dropped the event that began a failure.
        let failing = past.services.services.iter().filter(|it| is_failure(it));
        self.failing.extend(failing.map(|it| (it.id.clone(), it.service.clone())));
        self.width = rows.iter().map(|row| row.subject.chars().count()).fold(WIDTH_MIN, usize::max);

        let mut lines = Vec::new();
        let mut start = (past.members.complete_since.as_str(), past.members.complete_since_age_s);
        if let Some((time, age)) = past.cut() {
            start = (time, age.as_secs_f64());
            lines.push("Some older events are only in the log: journalctl -u phi".to_owned());
            let older = rows.partition_point(|row| row.age > age);
            lines.extend(rows.drain(..older).map(|row| self.align(&row)));
        }
        let (since, age) = start;
        lines.push(format!("Events since {} ({}):", time(since, age), coarse(age)));
        lines.extend(rows.iter().map(|row| self.align(row)));
        lines.extend(rows.is_empty().then(|| "none".to_owned()));
        lines
    }

    /// Returns the text for a new line of the feed, if people want to see it.
    pub(super) fn next(&mut self, line: &Value) -> Option<String> {
        if text(line, "event") == "gap" {
            let missed = line.get("missed").and_then(Value::as_u64);
            let missed = missed.map_or_else(|| "some".to_owned(), |missed| missed.to_string());
            return Some(format!("… {missed} events are missing here"));
        }
        self.row(line, Duration::ZERO).map(|row| self.align(&row))
    }

    fn align(&self, Row { time, subject, what, .. }: &Row) -> String {
        format!("{time}  {subject:<width$} {what}", width = self.width)
    }

    fn row(&mut self, line: &Value, age: Duration) -> Option<Row> {
        let (subject, what) = if let Ok(it) = FindingView::deserialize(line) {
            self.shows_finding(&it).then(|| (it.subject.clone(), it.change()))?
        } else if !self.feed.admits(line) {
            return None;
        } else if let Ok(it) = ServiceView::deserialize(line) {
            self.shows_service(&it).then(|| (it.path(), services::change(&it)))?
        } else {
            let it = EventView::deserialize(line).ok()?;
            (self.names.shown(&it), words::event(&it))
        };
        Some(Row { age, time: time(text(line, "time"), age.as_secs_f64()), subject, what })
    }

    fn shows_finding(&self, finding: &FindingView) -> bool {
        let Some(who) = &self.feed.who else { return true };
        (who.host.is_none() || self.meant.iter().any(|member| finding.has(member)))
            && (who.service.is_none() || who.service == finding.service)
    }

    /// Without `--services`, only failures and their ends are shown. Starts and restarts of agents
    /// change each service, and would bury the rest.
    fn shows_service(&mut self, service: &ServiceView) -> bool {
        let key = (service.id.clone(), service.service.clone());
        let is_part_of_failure = if is_failure(service) {
            self.failing.insert(key);
            true
        } else if service.state == ServiceState::Unknown && service.reason != ServiceReason::Removed
        {
            self.failing.contains(&key)
        } else {
            self.failing.remove(&key)
        };
        is_part_of_failure || self.feed.services == Wish::Asked
    }
}

fn is_failure(service: &ServiceView) -> bool {
    (service.is_alarm() || service.failed) && service.reason != ServiceReason::Removed
}

/// The names of members and in events, each with the ids and addresses of those that had it.
#[derive(Debug, Default)]
struct Names {
    bearers: BTreeMap<Name, BTreeSet<(String, SocketAddr)>>,
    shared: BTreeSet<Name>,
}

impl Names {
    fn add(&mut self, name: &Name, id: &str, addr: SocketAddr) {
        let bearers = self.bearers.entry(name.clone()).or_default();
        // A member may move, and a host may be installed again.
        if bearers.iter().any(|(other, at)| other != id && *at != addr) {
            self.shared.insert(name.clone());
        }
        bearers.insert((id.to_owned(), addr));
    }

    /// Returns the name in this event, with the address if members of several hosts had it.
    fn shown(&mut self, event: &EventView) -> String {
        self.add(&event.name, &event.id, event.addr);
        if self.shared.contains(&event.name) && !event.addr.ip().is_unspecified() {
            format!("{} ({})", event.name, address(event.addr))
        } else {
            event.name.to_string()
        }
    }
}
