//! Sends heartbeats in the background, so that an absent or frozen agent delays nothing.

use std::time::Duration;

use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Interval, MissedTickBehavior, sleep, timeout};

use crate::api::ask_error::AskError;
use crate::api::client::ApiClient;
use crate::cli::exit::{Exit, warn};
use crate::ident::Name;
use crate::services::ServiceReason;
use crate::views::services::BeatRequest;

/// Between two attempts to reach the agent.
const RETRY: Duration = Duration::from_millis(250);
/// How long the last report waits for an agent that restarts.
const LAST_MAX: Duration = Duration::from_secs(3);

#[derive(Debug)]
pub(super) struct Reporter {
    pub(super) every: Duration,
    newest: watch::Sender<BeatRequest>,
    task: JoinHandle<()>,
}

impl Reporter {
    /// Registers the service. Fails only if it is rejected for good.
    pub(super) async fn start(
        client: ApiClient,
        name: Name,
        every: Duration,
    ) -> Result<Self, Exit> {
        let every_s = Some(every.as_secs_f64());
        let first = BeatRequest { every_s, reason: ServiceReason::Starting, code: 0 };
        if let Err(
            error @ (AskError::Refused { status: 403 | 409, .. } | AskError::NotPermitted { .. }),
        ) = client.beat(&name, &first).await
        {
            return Err(error.into());
        }
        let (newest, reports) = watch::channel(first);
        Ok(Self { every, newest, task: tokio::spawn(deliver(client, name, reports)) })
    }

    /// Returns a timer for the heartbeats. Its first tick is at once.
    pub(super) fn ticks(&self) -> Interval {
        let mut ticks = tokio::time::interval(self.every);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        ticks
    }

    /// Sends one heartbeat.
    pub(super) fn send(&self, reason: ServiceReason, code: u8) {
        self.newest.send_modify(|newest| (newest.reason, newest.code) = (reason, code));
    }

    /// Sends the last report, and waits a moment for its delivery.
    pub(super) async fn finish(self, reason: ServiceReason, code: u8) {
        self.send(reason, code);
        drop(self.newest);
        if timeout(LAST_MAX, self.task).await.is_err() {
            warn("the agent did not learn of this end, and will report the service as down");
        }
    }
}

async fn deliver(client: ApiClient, name: Name, mut reports: watch::Receiver<BeatRequest>) {
    let mut is_failing = false;
    while is_failing || reports.changed().await.is_ok() {
        let report = *reports.borrow_and_update();
        let sent = client.beat(&name, &report).await;
        if let (Err(error), false) = (&sent, is_failing) {
            warn(&format!("cannot report {name}, and will keep trying: {error}"));
        }
        is_failing = sent.is_err();
        if is_failing {
            sleep(RETRY).await;
        }
    }
}
