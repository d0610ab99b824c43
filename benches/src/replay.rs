//! Replays a recording through a detector as its users run it: at one threshold, and from the first
//! heartbeat on.

use anyhow::Result;
use phi_core::Timestamp;
use phi_core::model::Nanos;

use crate::detectors::Entry;
use crate::recording::Trace;

/// Returns the timeout after each arrival (periods), and the number of false alarms.
pub(crate) fn replay(entry: &Entry, threshold: f64, trace: &Trace) -> Result<(Vec<f64>, u64)> {
    let mut detector = (entry.start)(trace)?;
    let (mut timeouts, mut alarms) = (Vec::new(), 0);
    let (mut last, mut timeout) = (Timestamp::ORIGIN, Nanos::MAX);
    for arrival in &trace.arrivals {
        let suspects = arrival.at.saturating_since(last) > timeout;
        // With a timeout of zero the peer was not up, so it did not go down.
        alarms += u64::from(suspects && timeout > Nanos::ZERO);
        detector.on_heartbeat(*arrival, suspects && entry.learns_from_verdicts);
        (last, timeout) = (arrival.at, detector.timeout_at(threshold));
        // TCP's timer has no timeout until it has measured an interval.
        if timeout < Nanos::MAX {
            timeouts.push(timeout.get() as f64 / trace.period.get() as f64);
        }
    }
    Ok((timeouts, alarms))
}
