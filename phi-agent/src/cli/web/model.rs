//! What `phi web` knows. All tabs share it, so the load on the agent does not grow with them.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use phi_core::Timestamp;

use super::documents::{Charts, Snapshot, json};
use super::series::{Sample, Series, WINDOW};
use crate::api::view::MemberView;
use crate::diagnosis::words;
use crate::views::value::wall;

/// The least time between two questions to the observers of a member.
const INQUIRY_SPACING: Duration = Duration::from_millis(700);

/// How long their answers are shown.
const INQUIRY_LIFETIME: Duration = Duration::from_secs(3);

/// The most members whose observers are asked. Further ones show only what this host knows.
const INQUIRIES_MAX: usize = 8;

/// A named JSON document. A stream sends only those that have changed.
pub(super) type Part = (&'static str, Arc<str>);

#[derive(Debug)]
pub(super) struct Model {
    snapshot: Snapshot,
    parts: [Part; 4],
    /// When the snapshot came.
    answered: Timestamp,
    /// When the last finished request began, whether it succeeded or failed.
    asked: Timestamp,
    /// When the newest browser came.
    visited: Timestamp,
    /// Why the agent does not answer. The snapshot is old then.
    outage: Option<String>,
    series: Series,
    inquiries: Vec<Inquiry>,
}

/// A question to the observers of a member that a tab shows.
#[derive(Debug)]
struct Inquiry {
    id: String,
    asked: Timestamp,
    answer: Option<MemberView>,
}

impl Model {
    pub(super) fn new(snapshot: Snapshot, now: Timestamp) -> Self {
        Self {
            parts: parts(&snapshot),
            snapshot,
            answered: now,
            asked: now,
            visited: now,
            outage: None,
            series: Series::default(),
            inquiries: Vec::new(),
        }
    }

    /// Returns the snapshot, unless it is old.
    pub(super) fn current(&self) -> Option<&Snapshot> {
        self.outage.is_none().then_some(&self.snapshot)
    }

    pub(super) const fn on_visit(&mut self, now: Timestamp) {
        self.visited = now;
    }

    /// Returns whether a browser has connected since that request began.
    pub(super) fn has_new_browser(&self) -> bool {
        self.visited >= self.asked
    }

    /// Stores the result of the request that began at `asked`: a snapshot, or why it failed.
    pub(super) fn on_reply(
        &mut self,
        reply: Result<Snapshot, String>,
        asked: Timestamp,
        now: Timestamp,
    ) {
        self.asked = asked;
        match reply {
            Ok(snapshot) => self.on_snapshot(snapshot, now),
            Err(why) => self.on_outage(&why, now),
        }
    }

    fn on_snapshot(&mut self, snapshot: Snapshot, now: Timestamp) {
        let members = &snapshot.members.members;
        for member in members {
            self.record(member, now);
        }
        let absent = members.iter().filter(|member| !member.state.is_present());
        let absent: BTreeSet<&str> = absent.map(|member| member.id.as_str()).collect();
        self.series.expire(now, |id| absent.contains(id));
        self.inquiries.retain(|it| it.asked + INQUIRY_LIFETIME > now);
        (self.parts, self.snapshot, self.outage) = (parts(&snapshot), snapshot, None);
        self.answered = now;
    }

    pub(super) fn on_outage(&mut self, why: &str, now: Timestamp) {
        self.outage = Some(format!("{why}. Its last answer came at {}.", time(self.answered, now)));
    }

    /// Returns the parts for a browser that came at `visited`. The snapshot may be hours older, so
    /// the browser gets it only once the agent has been asked again.
    pub(super) fn parts(&self, visited: Timestamp) -> Vec<Part> {
        let outage = ("outage", json(&self.outage).into());
        if self.asked >= visited {
            self.parts.iter().cloned().chain([outage]).collect()
        } else {
            self.outage.is_some().then_some(outage).into_iter().collect()
        }
    }

    /// Returns whether to ask the observers of member `id` now.
    pub(super) fn start_inquiry(&mut self, id: &str, now: Timestamp) -> bool {
        if self.outage.is_some() || self.member(id).is_none() {
            return false;
        }
        let has_room = self.inquiries.len() < INQUIRIES_MAX;
        match self.inquiries.iter_mut().find(|it| it.id == id) {
            Some(last) if last.asked + INQUIRY_SPACING <= now => last.asked = now,
            None if has_room => {
                self.inquiries.push(Inquiry { id: id.to_owned(), asked: now, answer: None });
            }
            Some(_) | None => return false,
        }
        true
    }

    pub(super) fn on_answer(&mut self, member: MemberView, now: Timestamp) {
        if !member.observed {
            self.record(&member, now);
        }
        if let Some(inquiry) = self.inquiries.iter_mut().find(|it| it.id == member.id) {
            inquiry.answer = Some(member);
        }
    }

    /// Returns everything about member `id`.
    pub(super) fn detail(&self, id: &str, now: Timestamp) -> Option<String> {
        let mut member = self.member(id)?.clone();
        let mut answers = self.inquiries.iter().filter_map(|it| it.answer.as_ref());
        if let Some(answer) = answers.find(|it| it.id == id && it.state == member.state) {
            member.told_by.clone_from(&answer.told_by);
            member.extended_patience.clone_from(&answer.extended_patience);
        }
        // No more samples come, and the last ones show how it failed.
        let has_ended = !member.state.is_present() || self.outage.is_some();
        let end = self.series.last(id).filter(|_| has_ended);
        let charts = Charts {
            window_s: WINDOW.as_secs(),
            samples: self.series.of(id, end.unwrap_or(now)),
            end: end.map(|end| time(end, now)),
        };
        Some(self.snapshot.detail(&member, charts))
    }

    fn member(&self, id: &str) -> Option<&MemberView> {
        self.snapshot.members.members.iter().find(|member| member.id == id)
    }

    fn record(&mut self, member: &MemberView, now: Timestamp) {
        if let Some(sample) = Sample::of(member) {
            self.series.record(&member.id, sample, now);
        }
    }
}

fn time(then: Timestamp, now: Timestamp) -> String {
    words::time(&wall(then), (now - then).as_secs_f64())
}

fn parts(snapshot: &Snapshot) -> [Part; 4] {
    [
        ("answer", snapshot.answer().into()),
        ("tiles", snapshot.tiles().into()),
        ("timeline", snapshot.timeline().into()),
        ("links", json(&snapshot.links.1.matrices).into()),
    ]
}
