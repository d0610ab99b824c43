//! The state to which some lines have led. A new process goes on from there, and a full file
//! replaces its oldest lines with it.

use std::collections::BTreeMap;
use std::sync::Arc;

use phi_node::ident::Name;

use super::line::{Change, Line, Scope, State, Status, Subject, View};
use crate::views::outages::WallTime;

#[derive(Debug, Default)]
pub(super) struct Snapshot {
    /// The subjects that exist, by host and service.
    hosts: BTreeMap<Option<Name>, BTreeMap<Option<Name>, Arc<Status>>>,
    view: View,
    at: WallTime,
}

impl Snapshot {
    pub(super) fn apply(&mut self, line: &Line) {
        match line {
            Line::Change(change) => self.apply_change(change),
            Line::View(view) if view.is_reset() => {
                self.hosts.clear();
                self.view = View::reset();
            }
            Line::View(view) => (self.at, self.view) = (view.at, view.clone()),
            Line::Old(_) => {}
        }
    }

    pub(super) const fn view(&self) -> &View {
        &self.view
    }

    pub(super) fn statuses(&self) -> impl Iterator<Item = (Subject, &Status)> {
        self.hosts.iter().flat_map(|(host, statuses)| {
            statuses.iter().map(move |(service, status)| {
                (Subject { host: host.clone(), service: service.clone() }, &**status)
            })
        })
    }

    /// Returns the lines that lead here from nothing.
    pub(super) fn lines(&self) -> Vec<Line> {
        let changes = self.statuses().map(|(subject, status)| (self.at, subject, status.clone()));
        let view = Line::View(View { at: self.at, ..self.view.clone() });
        [view].into_iter().chain(Change::grouped(changes).map(Line::Change)).collect()
    }

    fn apply_change(&mut self, change: &Change) {
        self.at = change.at;
        let status = Arc::new(change.status());
        let statuses = self.hosts.entry(change.host.clone()).or_default();
        match &change.scope {
            Scope::Host => statuses.extend([(None, Arc::clone(&status))]),
            Scope::Services(names) => {
                statuses.extend(names.iter().map(|name| (Some(name.clone()), Arc::clone(&status))));
            }
            Scope::AllServices => {
                for (_, old) in statuses.iter_mut().filter(|(service, _)| service.is_some()) {
                    *old = Arc::clone(&status);
                }
            }
        }
        if status.state == State::Absent {
            statuses.retain(|_, status| status.state != State::Absent);
            if statuses.is_empty() {
                self.hosts.remove(&change.host);
            }
        }
    }
}
