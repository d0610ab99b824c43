//! Compares what one agent says about one host with the truth: no alarm may be missing, none may be
//! false, and *failed* needs a failure that a running agent has seen.

use phi_core::Timestamp;

use super::ledger::{HostTruth, Job, Knowledge, Ledger, Server, Standing};
use super::{AWAY_ON_STOP, LAG, SLOWEST_BOOT};
use crate::engine::Engine;
use crate::ident::NodeId;
use crate::proto::{Liveness, Member};
use crate::services::{ServiceObservation, ServiceReason};

/// What one agent says about one host.
#[derive(Clone, Copy, Debug)]
pub(super) struct View {
    pub(super) host: Shown,
    pub(super) has_expired: bool,
    pub(super) server: Option<ServiceView>,
    pub(super) job: Option<ServiceView>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Shown {
    NotListed,
    Quiet,
    Alarm,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct ServiceView {
    #[cfg_attr(not(test), expect(dead_code, reason = "it explains a violation"))]
    pub(super) reason: ServiceReason,
    pub(super) is_alarm: bool,
    pub(super) is_failed: bool,
}

/// What the truth allows an agent to show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Expected {
    Exactly(Shown),
    /// With or without an alarm.
    Listed,
    Anything,
}

impl View {
    pub(super) fn of(id: NodeId, engine: &Engine) -> Self {
        let node = engine.node();
        let host = match node.member(id) {
            Some(member) if member.state.liveness == Liveness::Down || member.is_missing() => {
                Shown::Alarm
            }
            Some(_) => Shown::Quiet,
            None if node.has_not_met(id) => Shown::Alarm,
            None if id == node.config().identity.id => Shown::Quiet,
            None => Shown::NotListed,
        };
        let service = |is_job: bool| {
            let mut all = engine.services().board.listing().iter();
            all.find(|service| service.id == id && service.is_job() == is_job).map(ServiceView::of)
        };
        let has_expired = node.member(id).is_some_and(Member::has_expired);
        Self { host, has_expired, server: service(false), job: service(true) }
    }
}

impl ServiceView {
    fn of(service: &ServiceObservation) -> Self {
        Self { reason: service.reason, is_alarm: service.is_alarm(), is_failed: service.failed }
    }
}

/// Returns what is wrong with the `view` of a `host`.
pub(super) fn check(
    view: View,
    host: &HostTruth,
    ledger: &Ledger,
    now: Timestamp,
) -> Result<(), String> {
    let shown = |service: Option<ServiceView>| match service {
        None => Shown::NotListed,
        Some(service) if service.is_alarm => Shown::Alarm,
        Some(_) => Shown::Quiet,
    };
    let subjects = [("agent", view.host), ("server", shown(view.server)), ("job", shown(view.job))];
    for ((subject, shown), expected) in subjects.into_iter().zip(expected(host, ledger, now)) {
        let fault = match (expected, shown) {
            (Expected::Exactly(expected), _) if expected == shown => continue,
            (Expected::Anything, _) | (Expected::Listed, Shown::Quiet | Shown::Alarm) => continue,
            (_, Shown::NotListed) => "has lost",
            (Expected::Exactly(Shown::NotListed), _) => "still lists",
            (_, Shown::Quiet) => "has no alarm for",
            (_, Shown::Alarm) => "has a false alarm for",
        };
        return Err(format!("{fault} the {subject}"));
    }
    if view.server.is_some_and(|server| server.is_failed) && !may_be_failed(view, host, now) {
        return Err("has a wrong verdict about the server".to_owned());
    }
    Ok(())
}

/// Returns whether all agents must show an alarm about `host` now.
pub(super) fn needs_alarm(host: &HostTruth, ledger: &Ledger, now: Timestamp) -> bool {
    expected(host, ledger, now).contains(&Expected::Exactly(Shown::Alarm))
}

/// Returns what must be shown about the agent, the server and the job of `host`.
fn expected(host: &HostTruth, ledger: &Ledger, now: Timestamp) -> [Expected; 3] {
    match host.standing.state {
        Standing::Spare | Standing::Retired => [after(host.standing.at, Shown::NotListed, now); 3],
        Standing::Runs => {
            let agent = after(host.standing.at, Shown::Quiet, now);
            [agent, server_with_agent(host, now), job_with_agent(host, now)]
        }
        Standing::Stopped | Standing::Lost => {
            let agent = alarm_after(host.down_at(), now);
            let silence = silence_of_host(host, ledger, now);
            [agent, server_without_agent(host, silence, now), job_without_agent(host, silence, now)]
        }
    }
}

fn server_with_agent(host: &HostTruth, now: Timestamp) -> Expected {
    let since = host.server.at.max(host.standing.at);
    match host.server.state {
        Server::Removed => after(host.server.at, Shown::NotListed, now),
        Server::Works | Server::Disabled | Server::ShutDown => after(since, Shown::Quiet, now),
        Server::Dead => alarm_after(since, now),
        Server::NotStarted if now < host.server.at + AWAY_ON_STOP => {
            Expected::Exactly(Shown::Quiet)
        }
        Server::NotStarted => alarm_after(since.max(host.unit_due), now),
    }
}

fn job_with_agent(host: &HostTruth, now: Timestamp) -> Expected {
    let since = host.job.at.max(host.standing.at);
    match host.job.state {
        Job::Removed => after(host.job.at, Shown::NotListed, now),
        Job::OnTime => after(since, Shown::Quiet, now),
        // A disk from before the failure is wrong until the neighbours have corrected it.
        Job::Failed => alarm_after(since, now),
    }
}

/// Returns what must be shown about any service of an absent agent, if only its host decides.
fn silence_of_host(host: &HostTruth, ledger: &Ledger, now: Timestamp) -> Expected {
    // Its server may work, and only the agent could tell.
    if host.is_powered {
        return Expected::Listed;
    }
    // A minority cannot tell a dead host from its own bad link, and a new witness has yet to try.
    let witnessed_at = host.witnesses_since.max(ledger.witnesses_since + LAG);
    alarm_after(host.verdict_at().max(witnessed_at), now)
}

fn server_without_agent(host: &HostTruth, silence: Expected, now: Timestamp) -> Expected {
    // It was healthy until all hosts lost their power.
    let is_slow = host.starts_server
        && matches!(host.knowledge, Knowledge::Missing { at }
            if at == host.standing.at && now < at + SLOWEST_BOOT);
    match host.server.state {
        Server::Removed => after(host.server.at, Shown::NotListed, now),
        Server::Works | Server::Dead if is_slow => Expected::Exactly(Shown::Quiet),
        Server::Works => after(host.server.at, Shown::Quiet, now),
        Server::Dead => silence,
        // It has ended as planned, and the alarm is that for its host.
        Server::ShutDown | Server::NotStarted | Server::Disabled => Expected::Listed,
    }
}

fn job_without_agent(host: &HostTruth, silence: Expected, now: Timestamp) -> Expected {
    match host.job.state {
        Job::Removed => after(host.job.at, Shown::NotListed, now),
        Job::OnTime => silence,
        Job::Failed => alarm_after(host.job.at, now),
    }
}

/// Returns whether a program may replace the server of `host`.
fn may_be_failed(view: View, host: &HostTruth, now: Timestamp) -> bool {
    let was_broken = host.broken_until.is_some_and(|until| now < until + LAG);
    // The host may have been replaced long ago, or a disk may have missed that it has returned.
    let is_from_disk = matches!(host.knowledge, Knowledge::SavedAsDown | Knowledge::Missing { .. });
    let is_old_news = view.has_expired || is_from_disk;
    (host.server.state == Server::Dead || was_broken) && !is_old_news
}

fn after(change: Timestamp, shown: Shown, now: Timestamp) -> Expected {
    if now >= change + LAG { Expected::Exactly(shown) } else { Expected::Anything }
}

fn alarm_after(change: Timestamp, now: Timestamp) -> Expected {
    if now >= change + LAG { Expected::Exactly(Shown::Alarm) } else { Expected::Listed }
}
