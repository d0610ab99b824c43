//! Sends reports in the background, so that trouble with the agent delays nothing.

use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::time::Duration;

use phi_node::internal::driver::{clock, random_bits};
use phi_node::internal::services::{EVERY, ServiceReason, TakenAs};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Interval, MissedTickBehavior, sleep, timeout};

use super::BeatArgs;
use super::contact::Contact;
use super::link::{Cause, Link, RETRY};
use super::report::Report;
use crate::cli::stderr::warn;
use crate::views::services::BeatRequest;

/// The longest message (bytes).
pub(super) const MESSAGE_MAX: usize = 400;
/// Between two attempts that the agent refuses.
const RETRY_REFUSED: Duration = Duration::from_secs(1);
/// How long the last report waits for an agent that restarts.
const LAST_MAX: Duration = Duration::from_secs(3);
/// The same for the result of a job, which nothing else would tell the agent.
const RESULT_MAX: Duration = Duration::from_mins(1);
/// How long a decision waits for the agent's first answer.
const ANSWER_MAX: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct Reporter {
    every: Duration,
    grace: Option<Duration>,
    newest: watch::Sender<BeatRequest>,
    contact: watch::Receiver<Contact>,
    task: JoinHandle<()>,
}

impl Reporter {
    /// Returns the first request of a `phi beat` that stays.
    pub(super) fn first(args: &BeatArgs) -> BeatRequest {
        let random = random_bits().ok().and_then(|bits| u32::try_from(bits >> 96).ok());
        BeatRequest {
            every_s: Some(args.interval().as_secs_f64()),
            reason: ServiceReason::Starting,
            reporter: Some(random.unwrap_or_else(std::process::id)),
            ..args.request()
        }
    }

    pub(super) fn start(args: &BeatArgs, link: Link, first: BeatRequest) -> Self {
        let (newest, reports) = watch::channel(first);
        let (outcomes, contact) = watch::channel(Contact::new(link.name.clone(), clock::now()));
        let task = tokio::spawn(deliver(link, reports, outcomes));
        Self { every: args.interval(), grace: args.grace, newest, contact, task }
    }

    /// Returns what the agent takes the reports for. A short program can end before the answer.
    pub(super) async fn await_answer(&mut self) -> Option<TakenAs> {
        let answer = self.contact.wait_for(|contact| contact.taken_as().is_some());
        timeout(ANSWER_MAX, answer).await.ok()?.ok()?.taken_as()
    }

    /// Returns a timer for the heartbeats. Its first tick is at once.
    pub(super) fn ticks(&self) -> Interval {
        let mut ticks = tokio::time::interval(self.every);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        ticks
    }

    /// Sets the text of the next reports. This sends nothing, because a text is no heartbeat.
    pub(super) fn set_message(&self, text: &str) {
        let short = (0..=MESSAGE_MAX).rev().find_map(|end| text.get(..end));
        self.newest.send_if_modified(|newest| {
            newest.message = short.filter(|text| !text.is_empty()).map(str::to_owned);
            false
        });
    }

    /// Adds the program's own status to the next reports. That is the whole result of a job, so it
    /// goes out at once. For any other service, that would repeat an outdated report.
    pub(super) fn set_status(&self, status: ExitStatus) {
        let is_job = self.contact.borrow().is_job();
        let byte = |number: i32| u8::try_from(number).unwrap_or(u8::MAX);
        self.newest.send_if_modified(|newest| {
            newest.exit_status = status.code().map(byte);
            newest.signal = status.signal().map(byte);
            is_job
        });
    }

    pub(super) fn send(&self, report: Report) {
        let grace = self.grace.map(|it| it.saturating_add(report.extension).min(*EVERY.end()));
        let check_age = report.check_began.map(|began| clock::now().saturating_since(began));
        self.newest.send_modify(|newest| {
            newest.reason = report.reason;
            newest.code = (report.code != 0).then_some(report.code);
            newest.evidence = report.is_evidence.then_some(true);
            if report.is_in_shutdown {
                newest.mark_shutdown();
            }
            newest.check_age_s = check_age.map(|age| Duration::from(age).as_secs_f64());
            newest.grace_s = grace.map(|grace| grace.as_secs_f64());
        });
    }

    /// Sends the last report, and waits a moment for its delivery. The result of a job waits
    /// longer, unless `stop` ends. Returns what the agent has taken the reports for, if any.
    pub(super) async fn finish(self, report: Report, stop: impl Future) -> Option<TakenAs> {
        self.send(report);
        self.newest.send_modify(|newest| newest.last = true);
        let patience = async {
            sleep(LAST_MAX).await;
            if self.contact.borrow().is_job() {
                let _has_waited = timeout(RESULT_MAX.saturating_sub(LAST_MAX), stop).await;
            }
        };
        let is_lost = tokio::select! {
            _ = self.task => false,
            () = patience => true,
        };
        let contact = self.contact.borrow();
        if is_lost {
            warn(&contact.warning_of_lost_end());
        }
        contact.taken_as()
    }
}

/// Delivers the newest report, until the last one has arrived or was refused.
async fn deliver(
    mut link: Link,
    mut reports: watch::Receiver<BeatRequest>,
    contact: watch::Sender<Contact>,
) {
    let started = clock::now();
    loop {
        let mut report = reports.borrow_and_update().clone();
        report.running_for = report.port.map(|_| clock::now() - started);
        let failure = match link.send(&report).await {
            Ok(taken_as) => {
                contact.send_modify(|contact| contact.on_taken(taken_as));
                // A repeated result could overwrite that of a later run.
                let is_result = taken_as == TakenAs::Job && report.has_program_ended();
                if report.last || is_result || reports.changed().await.is_err() {
                    return;
                }
                continue;
            }
            Err(failure) => failure,
        };
        let is_refusal = failure.cause == Cause::Refusal;
        let mut warning = None;
        contact.send_modify(|it| warning = it.on_failure(failure, report.last, clock::now()));
        warning.inspect(|warning| warn(warning));
        // The name may belong to another program, and this end says nothing about that one.
        if !is_refusal {
            sleep(RETRY).await;
        } else if timeout(RETRY_REFUSED, reports.wait_for(|it| it.last)).await.is_ok() {
            return;
        }
    }
}
