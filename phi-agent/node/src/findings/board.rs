//! The findings of one agent: when each begins and ends, as numbered events.

use std::sync::Arc;
use std::time::Duration;

use phi_core::Timestamp;

use super::causes::{self, Found, PAUSES};
use super::evidence::Evidence;
use super::finding::{Finding, Kind, Subject};
use super::flaps::{Flaps, WINDOW};
use super::matrix::{self, Matrix};
use super::signs::{NOTICE, Signs, quiet_time};
use crate::event_log::{EventLog, Logged};
use crate::proto::{Change, Event, Liveness, Node, Standing};
use crate::services::{Listing, ServiceObservation};
use crate::wire::link_report::{CURRENT, STARVED, Symptom};

/// The most findings that are kept.
const FINDINGS_MAX: usize = 128;
/// The time between two updates while the evidence does not change.
const STEADY: Duration = Duration::from_secs(5);
/// A member repeats its link reports every 20 s, so a steady fault seems to pause for up to this.
const UNREPORTED: Duration = Duration::from_secs(30);

/// A finding has begun, or is over. The numbers are apart from those of other events.
#[derive(Debug)]
pub struct FindingEvent {
    pub number: u64,
    pub at: Timestamp,
    pub finding: Finding,
}

impl Logged for FindingEvent {
    const ROOM: usize = 128;
}

#[derive(Debug, Default)]
pub(crate) struct Board {
    /// The current ones first. Those that are over stay for ten minutes.
    entries: Vec<Entry>,
    pub(crate) log: EventLog<FindingEvent>,
    signs: Signs,
    flaps: Flaps,
    /// When the last event came.
    changed: Timestamp,
    /// Whether the next update may begin a finding. If not, it can wait.
    has_news: bool,
    last_update: Timestamp,
    next_update: Timestamp,
}

#[derive(Debug)]
struct Entry {
    /// As it was last found.
    found: Found,
    /// The longest time for which the fault has not shown, and has then shown again.
    pause: Duration,
}

impl Board {
    pub(crate) fn findings(&self, node: &Node, services: &Listing) -> Vec<Finding> {
        let finding = |entry: &Entry| {
            let finding = entry.found.finding.clone();
            let ends_at = (!finding.is_over).then(|| entry.ends_at());
            let in_maintenance = is_in_maintenance(&finding.subject, node, services);
            Finding { ends_at, in_maintenance, ..finding }
        };
        self.entries.iter().map(finding).collect()
    }

    pub(crate) fn on_event(&mut self, event: &Event, node: &Node) {
        self.flaps.on_event(event, node);
        if event.change == Change::State && event.liveness == Liveness::Down {
            self.signs.on_down(event.id, event.at);
        }
        (self.changed, self.has_news) = (event.at, true);
    }

    pub(crate) fn on_service(&mut self, service: &ServiceObservation, now: Timestamp) {
        self.flaps.on_service(service, now);
        self.has_news |= service.failed || service.is_alarm();
    }

    pub(crate) fn matrices(&self, node: &Node, now: Timestamp) -> Vec<Matrix> {
        let evidence = Evidence::new(node, &node.links(), &self.signs.link_reports(now));
        matrix::all(&evidence, node)
    }

    /// Judges the evidence again, if that is due. Returns the changes.
    pub(crate) fn update(&mut self, node: &Node, now: Timestamp) -> Vec<Arc<FindingEvent>> {
        if now < self.next_update {
            return Vec::new();
        }
        let pause = pause(node.majority().known, node.longest_stall());
        self.next_update = now + pause;
        self.flaps.expire(now);
        // A tolerated lapse causes no event, neither at its verdict's time nor at its end.
        self.has_news |= self.flaps.note_lapses(node, now) > Some(self.last_update);
        self.flaps.note_declared_stalls(node);
        self.has_news |= self.signs.update(node, now);
        let is_ending = |it: &Entry| !it.found.finding.is_over && now >= it.ends_at();
        let is_due = now >= self.last_update + STEADY.max(pause);
        if !(self.has_news || is_due || self.entries.iter().any(is_ending)) {
            return Vec::new();
        }
        let (mut changes, mut current) = (Vec::new(), Vec::new());
        self.has_news = false;
        for found in self.find(node, now) {
            // Signs that are still young may be enough in a second.
            let may_begin = found.finding.lasted < CURRENT && found.is_fresh(now);
            let place = self.enter(found, &current, &mut changes, now);
            self.has_news |= may_begin && place.is_none();
            current.extend(place);
        }
        self.last_update = now;
        changes.extend(self.close(&current, now));
        self.entries.retain(|it| now < it.ends_at() + WINDOW);
        self.entries.sort_by_key(|it| (it.found.finding.is_over, it.found.finding.kind));
        let event = |finding| self.log.add(|number| FindingEvent { number, at: now, finding });
        changes.into_iter().map(event).collect()
    }

    /// Returns what the evidence shows now.
    fn find(&self, node: &Node, now: Timestamp) -> Vec<Found> {
        let link_reports = self.signs.link_reports(now);
        let has_flaps =
            self.flaps.hosts(now).next().is_some() || self.flaps.services(now).next().is_some();
        let majority = node.majority();
        let open = || self.entries.iter().map(|it| &it.found.finding).filter(|it| !it.is_over);
        // However rare the updates are, one comes after a loss has settled.
        let may_be_lost = majority.is_held()
            && majority.present + 1 < majority.known
            && (self.last_update < self.changed + NOTICE || open().any(|it| it.kind == Kind::Lost));
        let has_signs = !link_reports.is_empty() || has_flaps || may_be_lost;
        // A host that is cut off learns nothing new. Its findings stay until their time is up.
        if node.standing().0 != Standing::Connected || !has_signs {
            return Vec::new();
        }
        let has_bad_links = link_reports.iter().any(|it| it.1.symptom != Symptom::Stalls);
        let links = if has_bad_links { node.links() } else { Vec::new() };
        let evidence = Evidence::new(node, &links, &link_reports);
        let is_named =
            |kind, subject: &Subject| open().any(|it| it.kind == kind && it.subject == *subject);
        causes::all((&evidence, &self.flaps), node, is_named, now)
    }

    /// Continues or begins the finding for `found`. Returns its place, unless it has none or one of
    /// those that are `taken` already.
    fn enter(
        &mut self,
        mut found: Found,
        taken: &[usize],
        begun: &mut Vec<Finding>,
        now: Timestamp,
    ) -> Option<usize> {
        let is_it = |it: &Entry, is_over| {
            it.found.finding.is_over == is_over && it.found.finding.is(&found.finding)
        };
        if let Some(place) = self.entries.iter().position(|it| is_it(it, false)) {
            let entry = self.entries.get_mut(place).filter(|_| !taken.contains(&place))?;
            let (old, new) = (&entry.found.finding, &mut found.finding);
            new.seen = new.seen.max(old.seen);
            let pause: Duration = new.seen - old.seen;
            new.lasted = old.lasted.saturating_add(pause);
            new.subject.clone_from(&old.subject);
            *entry = Entry { found, pause: entry.pause.max(pause) };
            return Some(place);
        }
        // Old signs are remembered to continue a finding, but do not begin one.
        if !found.is_settled || !found.is_fresh(now) {
            return None;
        }
        // While the evidence for a named cause wavers, its links are no finding of their own.
        let mut open = self.entries.iter().map(|it| &it.found).filter(|it| !it.finding.is_over);
        if matches!(found.finding.subject, Subject::Link(_) | Subject::Among(_))
            && open.any(|it| {
                it.finding.kind == found.finding.kind && !it.links.is_disjoint(&found.links)
            })
        {
            return None;
        }
        // A fault that returns soon may go on like that. Loss says by itself how often it shows.
        let before = self.entries.iter().position(|it| is_it(it, true));
        let is_loss = found.finding.kind == Kind::Lossy;
        let pause = before
            .and_then(|it| self.entries.get(it))
            .filter(|_| !is_loss)
            .map(|it| it.pause.max(found.finding.seen - it.found.finding.seen));
        let entry = Entry { found, pause: pause.unwrap_or_default() };
        // If there is no room, a finding that is over gives up its place.
        let place = match before {
            None if self.entries.len() < FINDINGS_MAX => self.entries.len(),
            None => self.entries.iter().rposition(|it| it.found.finding.is_over)?,
            Some(place) => place,
        };
        begun.push(entry.found.finding.clone());
        self.entries.splice(place..self.entries.len().min(place + 1), [entry]);
        Some(place)
    }

    /// Ends the findings whose fault has not shown for too long, and those whose links are all
    /// explained by the `current` ones. Returns them.
    fn close(&mut self, current: &[usize], now: Timestamp) -> Vec<Finding> {
        let is_replaced = |(place, Entry { found: old, .. }): (usize, &Entry)| {
            let others = current.iter().filter_map(|it| self.entries.get(*it)).map(|it| &it.found);
            let others = others.filter(|it| it.finding.kind == old.finding.kind);
            !current.contains(&place)
                && !old.links.is_empty()
                && old.links.iter().all(|link| others.clone().any(|it| it.links.contains(link)))
        };
        let replaced: Vec<bool> = self.entries.iter().enumerate().map(is_replaced).collect();
        let mut ended = Vec::new();
        for (entry, is_replaced) in self.entries.iter_mut().zip(replaced) {
            let is_quiet = now >= entry.ends_at();
            let Found { finding, links, .. } = &mut entry.found;
            if !(is_quiet || is_replaced) || std::mem::replace(&mut finding.is_over, true) {
                continue;
            }
            ended.push(finding.clone());
            self.flaps.on_ended(finding);
            if !is_replaced {
                self.signs.forget(finding.kind, links, now);
            }
        }
        ended
    }
}

/// Returns whether people have announced work on `subject`, which is often its repair.
fn is_in_maintenance(subject: &Subject, node: &Node, services: &Listing) -> bool {
    match subject {
        Subject::Service(host, name) => {
            services.named(name).any(|service| service.id == host.id && service.maintenance)
        }
        Subject::Host(_) | Subject::Link(_) => {
            subject.hosts().iter().any(|host| node.records().is_in_maintenance(host.id))
        }
        // The work on one host says nothing about the others.
        Subject::Network | Subject::Label(..) | Subject::Pair(..) | Subject::Among(_) => false,
    }
}

/// Returns the least time between two updates, whose work grows with the number of `members`.
///
/// An agent that has stalled needs its time for heartbeats. In a general overload, the stalls are
/// evidence themselves, so that frequent updates would prolong it.
fn pause(members: usize, longest_stall: Duration) -> Duration {
    let per_member_ms = if longest_stall < STARVED { 1 } else { 32 };
    Duration::from_millis(900 + per_member_ms * members as u64)
}

impl Entry {
    /// Returns when the finding ends, unless its fault shows again.
    fn ends_at(&self) -> Timestamp {
        let unlikely = self.pause.saturating_sub(UNREPORTED).saturating_mul(PAUSES);
        self.found.finding.seen + quiet_time(unlikely.max(self.found.unlikely))
    }
}

#[cfg(test)]
mod tests;
