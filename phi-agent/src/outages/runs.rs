//! Tells a job from a worker that has a grace period. The live view shows the same for both.

use std::time::Duration;

use phi_core::Timestamp;
use phi_node::internal::services::ServiceReason;

use super::line::{ACCURACY, State, Status};
use super::look::spelling;

/// The wait that is assumed for a job that only the last process has seen wait.
const USUAL_WAIT: Duration = Duration::from_hours(24);

/// The runs of one instance. It is a job once a run has ended sooner than the wait before it, and
/// until one lasts longer. So a single stop makes no job of a worker. A first run has no wait
/// before it, and must end within [`ACCURACY`].
#[derive(Debug, Default)]
pub(super) struct Runs {
    is_past_first_run: bool,
    ended_at: Option<Timestamp>,
    started_at: Option<Timestamp>,
    /// If it is a job: how long it has waited for its last finished run.
    wait: Option<Duration>,
}

impl Runs {
    /// Goes on from the `last` status in the record.
    pub(super) fn resume(last: &Status) -> Self {
        let wait = last.is_job.then_some(USUAL_WAIT);
        Self { is_past_first_run: true, wait, ..Self::default() }
    }

    /// Takes note of what the live view shows. Returns whether the instance is a job.
    pub(super) fn follow(&mut self, status: &Status, now: Timestamp) -> bool {
        if is_running(status) {
            let run = now - *self.started_at.get_or_insert(now);
            self.wait.take_if(|wait| run > *wait);
        } else if status.state == State::Waiting {
            let started_at = self.started_at.take();
            let run = started_at.map_or_default(|started_at| now - started_at);
            if let Some((ended_at, started_at)) = self.ended_at.zip(started_at) {
                self.wait = Some(started_at - ended_at).filter(|wait| run < *wait);
            } else if !self.is_past_first_run && run < ACCURACY {
                self.wait = Some(ACCURACY);
            }
            self.is_past_first_run = true;
            if started_at.is_some() || self.ended_at.is_none() {
                self.ended_at = Some(now);
            }
        } else if status.state.is_out() {
            // A run that has failed says nothing about the rhythm.
            *self = Self { is_past_first_run: true, wait: self.wait, ..Self::default() };
        }
        self.wait.is_some()
    }
}

pub(super) fn is_running(status: &Status) -> bool {
    status.state == State::Up
        || (status.state == State::Unknown && status.reason == spelling(ServiceReason::Starting))
}
