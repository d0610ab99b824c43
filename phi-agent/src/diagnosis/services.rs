//! What is wrong with services, and what to do.

use std::collections::BTreeSet;

use super::problem::{Kind, Problem};
use super::status::Status;
use super::words::few;
use crate::services::{ServiceReason, ServiceState};
use crate::views::services::{ServiceView, ServicesView};

impl Status {
    /// Adds the services that are down as problems, and a count of all as a note.
    pub(crate) fn with_services(mut self, view: &ServicesView) -> Self {
        let all = &view.services;
        if all.is_empty() {
            return self;
        }
        let with = |state| all.iter().filter(move |it| it.state == state);
        self.problems.extend(with(ServiceState::Down).map(problem));
        (self.well, self.setup) = (self.problems.is_empty(), None);
        if !self.well {
            self.summary = self.summary.replacen("All is well: ", "", 1);
        }
        let states =
            [ServiceState::Up, ServiceState::Down, ServiceState::Unknown, ServiceState::Ended];
        let counts = states.into_iter().map(|state| (with(state).count(), state.as_str()));
        let counts: Vec<_> =
            counts.filter(|it| it.0 > 0).map(|it| format!("{} {}", it.0, it.1)).collect();
        self.notes.push(format!("Services: {}; see `phi services`", counts.join(", ")));
        self.notes.extend(unchecked(all));
        self
    }
}

fn problem(it: &ServiceView) -> Problem {
    Problem {
        name: Some(it.member.clone()),
        addr: Some(it.addr),
        since: Some(it.since.clone()),
        age_s: Some(it.state_age_s),
        ..Problem::new(Kind::ServiceDown, format!("{}: {}", it.path(), it.why), advice(it))
    }
}

/// Returns what to do about a service that is down or unknown.
pub(crate) fn advice(it: &ServiceView) -> String {
    let ServiceView { member, service, .. } = it;
    if it.state == ServiceState::Unknown || it.reason == ServiceReason::HostUnreachable {
        return format!("see `phi status {member}`");
    }
    format!(
        "restart it on {member}; if it is gone for good, run there: phi beat {service} --forget"
    )
}

/// Returns a note that names the hosts which cannot be checked.
pub(crate) fn unchecked(all: &[ServiceView]) -> Option<String> {
    let blocked = || all.iter().filter(|it| !it.host_check);
    let port = blocked().next()?.addr.port();
    let hosts: BTreeSet<&str> = blocked().map(|it| it.member.as_str()).collect();
    Some(format!(
        "The host check does not work for {}: if such a host dies, its services may stay unknown. \
         The check needs TCP port {port} to pass, `host-check` on, and no `advertise`",
        few(&Vec::from_iter(hosts))
    ))
}
