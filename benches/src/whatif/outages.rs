//! Tells apart three kinds of silence: random losses, short blackouts, and outages.
//!
//! An outage is a failure that a detector should report. So no advice may tolerate it.

use std::time::Duration;

use phi_core::Timestamp;
use serde::Serialize;

use crate::recording::{Arrival, Trace};

/// The rate of random losses is estimated for this many arrivals at a time.
const BLOCK: usize = 100;

/// Losses in a row are a blackout if chance explains them in less than this share of recordings.
const CHANCE_MIN: f64 = 0.05;

/// A long silence that random losses do not explain.
#[derive(Debug, Serialize)]
pub(super) struct Outage {
    pub(super) recording: String,
    /// The time since the first arrival (s).
    pub(super) start_s: f64,
    pub(super) length_s: f64,
}

/// What explains the time between two arrivals.
#[derive(Clone, Copy)]
pub(super) struct Gap {
    /// The rate of random losses around this time.
    pub(super) loss: f64,
    /// One period, and one for each heartbeat that was lost at random.
    pub(super) explained: Duration,
}

/// Returns the gap after each arrival but the last.
///
/// # Formula
///
/// ```text
/// k losses in a row are random if R·p^(k−1) ≥ 0.05
/// where p is the share of nearby arrivals that a loss follows, R their number in the recording
/// ```
pub(super) fn gaps(trace: &Trace) -> Vec<Gap> {
    let pairs = trace.arrivals.iter().zip(trace.arrivals.iter().skip(1));
    let lost: Vec<u32> = pairs.map(|(a, b)| (b.sequence - a.sequence - 1) as u32).collect();
    let runs = |lost: &[u32]| lost.iter().filter(|lost| **lost > 0).count() as f64;
    let (all_runs, period) = (runs(&lost), Duration::from(trace.period));
    let blocks = lost.chunks(BLOCK).flat_map(|block| {
        // A few arrivals at the end are no basis for a high rate.
        let share = runs(block) / block.len().max(BLOCK / 2) as f64;
        // If every second heartbeat is lost, the share is 1, but the rate is a half.
        let sum: f64 = block.iter().copied().map(f64::from).sum();
        let loss = share.min(sum / (sum + block.len() as f64));
        block.iter().map(move |&lost| {
            let is_random = lost > 0 && all_runs * loss.powf(f64::from(lost - 1)) >= CHANCE_MIN;
            Gap { loss, explained: period.saturating_mul(if is_random { lost + 1 } else { 1 }) }
        })
    });
    blocks.collect()
}

/// Returns `trace` without its outages, and adds them to `outages`.
pub(super) fn without(trace: &Trace, shortest: Duration, outages: &mut Vec<Outage>) -> Trace {
    let start = trace.arrivals.first().map(|first| first.at).unwrap_or_default();
    let mut last = Arrival { sequence: 0, at: Timestamp::ORIGIN };
    let mut arrivals = vec![last];
    let pairs = trace.arrivals.iter().zip(trace.arrivals.iter().skip(1));
    let (period, mut backlog) = (Duration::from(trace.period), Duration::ZERO);
    for ((a, b), gap) in pairs.zip(gaps(trace)) {
        let mut silence = Duration::from(b.at.saturating_since(a.at));
        let mut numbers = b.sequence - a.sequence;
        if silence.saturating_sub(gap.explained) > shortest {
            outages.push(Outage {
                recording: trace.name.clone(),
                start_s: Duration::from(a.at.saturating_since(start)).as_secs_f64(),
                length_s: silence.as_secs_f64(),
            });
            (backlog, silence, numbers) = (silence, period, 1);
        } else if silence < period / 2 && !backlog.is_zero() {
            // A queue releases what it has held. That is still a part of the outage.
            backlog = backlog.saturating_sub(period);
            continue;
        } else {
            backlog = Duration::ZERO;
        }
        last = Arrival { sequence: last.sequence + numbers, at: last.at.saturating_add(silence) };
        arrivals.push(last);
    }
    Trace { name: trace.name.clone(), kind: String::new(), period: trace.period, arrivals }
}
