//! What is wrong with services, and what to do.

use std::collections::BTreeSet;

use phi_node::internal::services::{ServiceReason, ServiceState};

use super::problem::{Kind, Problem};
use super::status::Status;
use super::words::{date, few, time};
use crate::views::check_hint::CheckHint;
use crate::views::own::{MajorityView, SelfView};
use crate::views::services::{ServiceView, ServicesView};
use crate::views::value::short_id;

pub(crate) const IN_MAINTENANCE: &str = "in maintenance";

/// How long "All is well" waits for the first news of a service (s). One with the default interval
/// is up or down by then. One that reports daily could have died unnoticed at any other time, too.
const FIRST_NEWS_WAIT_S: f64 = 30.0;

impl Status {
    /// Adds the services that are down or not watched as problems, and a count of all as a note.
    pub(crate) fn with_services(mut self, view: &ServicesView) -> Self {
        let all = &view.services;
        if all.is_empty() && view.damaged_file.is_none() {
            return self;
        }
        self.problems.extend(all.iter().filter_map(problem));
        self.problems.extend(view.damaged_file.as_deref().map(loss));
        self.setup = None;
        self.review();
        let note = format!("Services: {}; see `phi services`", counts(all));
        self.notes.extend((!all.is_empty()).then_some(note));
        // A healthy restart looks the same, so this holds back the verdict, but is no problem.
        let is_awaited =
            |it: &&ServiceView| awaits_first_news(it) && it.state_age_s < FIRST_NEWS_WAIT_S;
        if let Some(names) = named(all, is_awaited) {
            self.is_informed = false;
            self.notes.push(format!("Not known until the next heartbeat or check: {names}"));
        }
        self.notes.extend(in_maintenance(all));
        self.notes.extend(notes(all));
        self
    }
}

/// Returns whether the agent of a service has just started to watch it, and cannot tell yet whether
/// it works. It may have died together with the last agent.
fn awaits_first_news(service: &ServiceView) -> bool {
    // A job or a program under `phi beat` reports its own start, so it is known to run.
    let has_check = service.declared && !service.is_declared_job();
    let is_unchecked = has_check && service.reason == ServiceReason::Starting;
    let is_restored = service.reason == ServiceReason::AgentRestarted;
    (is_unchecked || is_restored) && !service.maintenance
}

/// Returns how many services there are in each state. Planned work does not count as down.
fn counts(all: &[ServiceView]) -> String {
    let word = |service: &ServiceView| {
        if service.is_excused() { IN_MAINTENANCE } else { service.state.as_str() }
    };
    let counts =
        ["up", "down", "unknown", IN_MAINTENANCE, "ended"].into_iter().filter_map(|state| {
            let count = all.iter().filter(|service| word(service) == state).count();
            (count > 0).then(|| format!("{count} {state}"))
        });
    counts.collect::<Vec<_>>().join(", ")
}

/// Says why `view` may lack the services of other hosts, if it may.
pub(crate) fn incomplete(view: &ServicesView, own: &SelfView) -> Option<String> {
    let MajorityView { present, known, held, .. } = own.majority;
    let why = if !own.is_connected() {
        "CUT OFF: this host does not reach the others".to_owned()
    } else if !held {
        format!("NO MAJORITY: this host sees only {present} of {known} members")
    } else if !view.current {
        "This host is still catching up with the others".to_owned()
    } else {
        return None;
    };
    Some(format!("{why}, so it cannot know all services"))
}

/// Returns the time by which the maintenance of a service ends.
pub(crate) fn maintenance_end(service: &ServiceView) -> Option<String> {
    let end = time(service.back_by.as_ref()?, service.back_within_s?);
    // A record has the time that was left when it was written, which may be hours ago. After a
    // stall, the same holds for the announcement of a host.
    Some(if service.since_is_bound { format!("{end}, perhaps much earlier") } else { end })
}

/// Returns when a declared job on this host last succeeded, in words.
pub(crate) fn last_success(job: &ServiceView) -> Option<String> {
    Some(match (&job.last_success, job.last_success_known?) {
        (Some(time), _) => date(time),
        (None, true) => "none yet".to_owned(),
        (None, false) => "not known".to_owned(),
    })
}

pub(super) fn problem(it: &ServiceView) -> Option<Problem> {
    let is_unwatched = matches!(it.reason, ServiceReason::Unreported | ServiceReason::DeadlineLost);
    let unwatched = is_unwatched.then_some(Kind::ServiceUnwatched);
    let kind = it.is_alarm().then_some(Kind::ServiceDown).or(unwatched)?;
    Some(Problem {
        service: Some(it.service.clone()),
        name: Some(it.member.clone()),
        id: it.needed_id().map(str::to_owned),
        addr: Some(it.addr),
        since: Some(it.since.clone()),
        age_s: Some(it.state_age_s),
        since_is_bound: it.since_is_bound,
        ..Problem::new(kind, format!("{}: {}", it.path(), it.story()), advice(it))
    })
}

fn loss(file: &str) -> Problem {
    let what = "the saved list of this host's services was damaged, so some may be missing";
    let advice = format!("compare `phi services` with {file}, and then remove that file");
    Problem::new(Kind::Disk, what.to_owned(), advice)
}

/// Returns how a command must name the host of `service`.
fn host_argument(service: &ServiceView) -> String {
    let member = service.host();
    match service.needed_id() {
        // The name would lead to the namesake that is up.
        Some(id) => short_id(id).to_owned(),
        None if member.starts_with('-') => format!("-- {member}"),
        None => member,
    }
}

/// Returns how `phi beat` must name `service`. It takes what follows `--` for a program, so a slash
/// keeps a name from looking like a flag.
fn service_argument(service: &ServiceView) -> String {
    let name = &service.service;
    if name.as_str().starts_with('-') { format!("/{name}") } else { name.to_string() }
}

/// Returns what to do about a service that is down or unknown.
pub(crate) fn advice(it: &ServiceView) -> String {
    let member = it.host();
    let (host, name) = (host_argument(it), service_argument(it));
    // Next to a standby that has been promoted, a restart makes a second primary.
    let restart = format!("restart it on {member}, unless a standby has replaced it");
    let is_of_host = it.state == ServiceState::Unknown
        || matches!(it.reason, ServiceReason::HostUnreachable | ServiceReason::HostExpired);
    match (it.reason, is_of_host) {
        (ServiceReason::Maintenance, _) => {
            format!("to end it, run on {member}: phi beat {name} --back-within 0s")
        }
        (ServiceReason::Detached, _) => "start it with `phi beat --forking`".to_owned(),
        (ServiceReason::Unreported, _) => format!("restart its `phi beat` on {member}"),
        (ServiceReason::Starting, _) if it.is_declared_job() => "wait for its first run".to_owned(),
        (ServiceReason::DeadlineLost, _) if it.is_declared_job() => {
            format!("check the disk of {member}; the next run ends this")
        }
        (ServiceReason::DeadlineLost, _) => format!(
            "check the disk of {member}; the next heartbeat ends this. If the service is gone \
             permanently, run there: phi beat {name} --forget"
        ),
        _ if awaits_first_news(it) => "wait for its next heartbeat or check".to_owned(),
        (_, true) => format!("see `phi status {host}`"),
        // Its host may have no agent, and `phi beat` cannot reach an embedded member.
        (ServiceReason::PortClosed, false) if it.embedded => format!(
            "see why {member} has ended, and start it again; if it is gone permanently, run: \
             phi forget {host}"
        ),
        (_, false) if it.embedded => format!("see whether {member} hangs, and restart it if so"),
        (reason, false) if it.is_declared_job() => {
            let is_overdue = reason == ServiceReason::Overdue;
            let question =
                if is_overdue { "whether it hangs or did not start" } else { "why it failed" };
            format!(
                "see on {member} {question}; only a successful run ends this. If the job is gone \
                 permanently, remove it from the settings there, and reload"
            )
        }
        _ if it.check_refused => format!(
            "the server runs, but refuses the check; correct `http`, `headers` or `status` of \
             this service in the settings on {member}, and reload there"
        ),
        _ if it.declared => match it.message.as_deref().and_then(CheckHint::parse) {
            Some(CheckHint::CannotCheck) => format!(
                "the server may well work; on {member}, compare `ip address` with its settings, \
                 and see whether the agent has run out of open files"
            ),
            Some(CheckHint::OtherListener(ip)) => format!(
                "{restart}; if the socket at {ip} is the server itself, and not the \
                 proxy of a container, add `address = \"{ip}\"` to its settings there, and reload"
            ),
            None => format!(
                "{restart}; if it is gone permanently, remove it from the settings there, and \
                 reload"
            ),
        },
        // A check command can test anything, even a server on another host.
        (ServiceReason::CheckFailed | ServiceReason::CheckTimeout, false) => format!(
            "see on {member} why its check fails; if a server has stopped, restart that server, \
             unless a standby has replaced it. If the service is gone permanently, end its \
             `phi beat` there, and run: phi beat {name} --forget"
        ),
        // It may be a job, for which a restart means nothing. Other hosts cannot tell.
        (ServiceReason::Silent | ServiceReason::Overdue, false) => format!(
            "see on {member} whether it hangs, has failed or did not start; if it is gone \
             permanently, run there: phi beat {name} --forget"
        ),
        (_, false) => {
            format!("{restart}; if it is gone permanently, run there: phi beat {name} --forget")
        }
    }
}

/// Returns a note that names the services in maintenance, because nothing raises an alarm for them.
fn in_maintenance(all: &[ServiceView]) -> Option<String> {
    let describe = |service: &ServiceView| match maintenance_end(service) {
        Some(end) => format!("{} (ends by {end})", service.title()),
        None => service.title(),
    };
    let names: Vec<_> = all.iter().filter(|service| service.is_excused()).map(describe).collect();
    (!names.is_empty()).then(|| format!("In maintenance, without alarms: {}", few(&names)))
}

/// Returns what people should know about services, although it raises no alarm.
pub(crate) fn notes(all: &[ServiceView]) -> Vec<String> {
    without_requests(all).into_iter().chain(local_only(all)).chain(unchecked(all)).collect()
}

/// Returns the notes about servers that are up, but may be missing from the list to route by.
pub(crate) fn without_requests(all: &[ServiceView]) -> Vec<String> {
    refusing(all).into_iter().chain(flapping(all)).collect()
}

/// Returns the first few services that are `wanted`, if any is.
fn named(all: &[ServiceView], wanted: impl Fn(&&ServiceView) -> bool) -> Option<String> {
    let paths: Vec<_> = all.iter().filter(wanted).map(ServiceView::title).collect();
    (!paths.is_empty()).then(|| few(&paths))
}

fn refusing(all: &[ServiceView]) -> Option<String> {
    let names = named(all, |service| service.port_refuses)?;
    Some(format!(
        "Refuses connections: {names}. The program runs, but gets no requests until its port \
         accepts. If it no longer uses that port, correct `--port`. If a firewall blocks its \
         host's own connections to the port, allow them, or run there: phi beat NAME --forget"
    ))
}

fn flapping(all: &[ServiceView]) -> Option<String> {
    // A service that is down is a problem of its own.
    let names = named(all, |service| service.flaps && service.state == ServiceState::Up)?;
    Some(format!(
        "Flaps: {names}. It went down three times within a minute. If enough other servers are \
         steady, it gets no requests until it has been up for 30 s"
    ))
}

/// Returns a note that names the services which no other host can use.
fn local_only(all: &[ServiceView]) -> Option<String> {
    let paths: Vec<_> = all.iter().filter(|it| it.local_only).map(ServiceView::title).collect();
    let names: Vec<_> = paths.iter().map(String::as_str).collect();
    (!names.is_empty()).then(|| {
        format!(
            "Only on loopback: {}. Other hosts cannot connect, so Prometheus and the DNS get no \
             address. To change that, let the server listen on the address of its host",
            few(&names)
        )
    })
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::diagnosis::cluster;

    #[tokio::test]
    async fn a_service_without_news_since_a_restart_is_neither_well_nor_a_problem() {
        let (members, mut own) = cluster(0).await;
        own.standing_age_s = 600.0;
        let unknown = |reason, mut fields: serde_json::Value| {
            (fields["state"], fields["reason"]) = (json!("unknown"), json!(reason));
            ServiceView::example(&fields)
        };
        for (service, is_awaited) in [
            (unknown("agent-restarted", json!({})), true),
            (unknown("starting", json!({"declared": true, "port": 1})), true),
            (unknown("agent-restarted", json!({"maintenance": true})), false),
            // Its next heartbeat may be a day away.
            (unknown("agent-restarted", json!({"state_age_s": 31})), false),
            // A job has not run yet, a program is starting, and an agent is being upgraded.
            (unknown("starting", json!({"declared": true})), false),
            (unknown("starting", json!({"port": 1})), false),
            (unknown("agent-absent", json!({})), false),
        ] {
            let view = ServicesView { services: vec![service], ..ServicesView::default() };
            let status = Status::new(&members, &own, &[]).with_services(&view);
            assert!(status.well, "{status:?}");
            assert_eq!(status.summary().starts_with("All is well"), !is_awaited, "{view:?}");
            assert_eq!(status.notes.concat().contains("or check: db1/pg"), is_awaited, "{view:?}");
        }
    }

    #[test]
    fn no_advice_is_a_plain_restart_or_the_restart_of_a_check() {
        for reason in ["failed", "exited", "killed", "check-failed", "check-timeout", "port-closed"]
        {
            for (declared, failed) in [(false, false), (false, true), (true, false), (true, true)] {
                let fields =
                    json!({"reason": reason, "port": 1, "declared": declared, "failed": failed});
                let advice = advice(&ServiceView::example(&fields));
                assert!(advice.contains("unless a standby has replaced it"), "{advice}");
                let is_command = reason.starts_with("check") && !declared;
                assert_eq!(advice.contains("restart it"), !is_command, "{advice}");
            }
        }
    }

    #[test]
    fn only_a_service_that_is_missed_counts_as_in_maintenance() {
        let service = |(state, maintenance)| {
            ServiceView::example(&json!({"state": state, "maintenance": maintenance}))
        };
        let all =
            [("down", true), ("unknown", true), ("ended", true), ("down", false)].map(service);
        assert_eq!(counts(&all), "1 down, 2 in maintenance, 1 ended");
    }

    #[test]
    fn the_advice_for_an_embedded_member_needs_no_agent_on_its_host() {
        for reason in ["port-closed", "silent", "host-unreachable"] {
            let fields = serde_json::json!({"embedded": true, "reason": reason});
            let advice = advice(&ServiceView::example(&fields));
            assert!(!advice.contains("phi beat") && advice.contains("db1"), "{advice}");
        }
    }
}
