//! Replays a recording through a detector as its users run it: at one threshold, and from the first
//! heartbeat on.

use anyhow::Result;
use phi_core::model::Nanos;

use crate::course::Course;
use crate::detectors::Entry;
use crate::outages::Silence;

/// What a detector has done on one recording.
#[derive(Default)]
pub(crate) struct Outcome {
    /// The numbers of the heartbeats after which it raised a false alarm.
    pub(crate) false_alarms: Vec<u64>,
    pub(crate) outages_missed: u64,
    /// The arrivals that were sent outside of outages.
    pub(crate) arrivals: u64,
    /// The timeout after those (ns): the mean, and the last one.
    pub(crate) timeout_mean_ns: f64,
    pub(crate) timeout_end_ns: f64,
}

pub(crate) fn replay(entry: &Entry, threshold: f64, course: &Course) -> Result<Outcome> {
    let mut detector = (entry.start)(&course.trace)?;
    let (mut outcome, mut suspects, mut timeouts) = (Outcome::default(), false, 0.0);
    for step in course.steps() {
        detector.on_heartbeat(step.arrival, suspects && entry.learns_from_verdicts);
        let timeout = detector.timeout_at(threshold);
        suspects = step.exceeds(timeout);
        outcome.outages_missed += u64::from(step.is_missed(timeout));
        if step.silence == Silence::Backlog {
            continue;
        }
        outcome.arrivals += 1;
        // With a timeout of zero the peer was not up, so it did not go down.
        if suspects && step.silence == Silence::Ordinary && timeout > Nanos::ZERO {
            outcome.false_alarms.push(step.arrival.sequence);
        }
        // TCP's timer has no timeout until it has measured an interval.
        if timeout < Nanos::MAX {
            timeouts += 1.0;
            outcome.timeout_end_ns = timeout.get() as f64;
            outcome.timeout_mean_ns += outcome.timeout_end_ns;
        }
    }
    outcome.timeout_mean_ns /= timeouts;
    Ok(outcome)
}
