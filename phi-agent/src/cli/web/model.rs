//! What `phi web` knows. All tabs share it, so the load on the agent does not grow with them.

use std::sync::Arc;
use std::time::Duration;

use phi_core::Timestamp;

use super::documents::{Snapshot, json};
use super::series::{Sample, Series};
use crate::api::view::MemberView;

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
    pub(super) fn new(snapshot: Snapshot) -> Self {
        Self {
            parts: parts(&snapshot),
            snapshot,
            outage: None,
            series: Series::default(),
            inquiries: Vec::new(),
        }
    }

    /// Returns the snapshot, unless it is old.
    pub(super) fn current(&self) -> Option<&Snapshot> {
        self.outage.is_none().then_some(&self.snapshot)
    }

    pub(super) fn on_snapshot(&mut self, snapshot: Snapshot, now: Timestamp) {
        snapshot.members.members.iter().for_each(|member| self.record(member, now));
        self.inquiries.retain(|it| it.asked + INQUIRY_LIFETIME > now);
        (self.parts, self.snapshot, self.outage) = (parts(&snapshot), snapshot, None);
    }

    pub(super) fn on_outage(&mut self, why: String) {
        self.outage = Some(why);
    }

    pub(super) fn parts(&self) -> Vec<Part> {
        self.parts.iter().cloned().chain([("outage", json(&self.outage).into())]).collect()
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
        Some(self.snapshot.detail(&member, self.series.of(id, now)))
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

fn parts(snapshot: &Snapshot) -> [Part; 4] {
    [
        ("answer", snapshot.answer().into()),
        ("tiles", snapshot.tiles().into()),
        ("timeline", snapshot.timeline().into()),
        ("links", json(&snapshot.links.1.matrices).into()),
    ]
}
