//! The time at which each heartbeat must have been sent, inferred from the arrivals.
//!
//! A recording has only the observer's clock. So a delay here is the part that varies: the time
//! beyond the fastest transit.

use crate::recording::{Arrival, Trace};

/// How many arrivals before and after a heartbeat determine the offset of the schedule.
const NEIGHBOURS: usize = 50;

/// A recording keeps its schedule if it drifts by at most [`DRIFT_MAX`] periods within this many
/// arrivals. No detector looks further back, so the slow drift of a clock does no harm.
const WINDOW: usize = 1_000;
const DRIFT_MAX: f64 = 10.0;

/// A sender wanders if its schedule usually moves by more than [`WANDER_NS_MAX`] within this many
/// arrivals. Below that, it can feign only a fraction of a second of delay.
const WANDER_BLOCK: usize = 10;
const WANDER_NS_MAX: f64 = 50e6;

/// Returns whether heartbeat i of `trace` was sent at about i·η, where η is the nominal period.
///
/// # Formula
///
/// ```text
/// b_j = min(t_k/η − s_k) over the j-th block of 50 arrivals,   |b_i − b_j| ≤ 10 if |i − j| ≤ 20
/// where t is the arrival, s the sequence number
/// ```
///
/// The earliest arrival of a block stands for its schedule, so late heartbeats are no drift.
pub(crate) fn is_kept(trace: &Trace) -> bool {
    let offsets = block_offsets(trace, NEIGHBOURS);
    offsets.iter().enumerate().all(|(block, first)| {
        let mut later = offsets.iter().skip(block + 1).take(WINDOW / NEIGHBOURS);
        later.all(|offset| (offset - first).abs() <= DRIFT_MAX)
    })
}

/// Returns whether the sender sleeps for varying times. It can stay near its schedule by chance,
/// but each slow phase would look like a queue.
pub(crate) fn wanders(trace: &Trace) -> bool {
    let offsets = block_offsets(trace, WANDER_BLOCK);
    let moves = || offsets.iter().zip(offsets.iter().skip(1)).map(|(before, after)| after - before);
    let drift = median(moves().collect());
    let usual_move = median(moves().map(|it| (it - drift).abs()).collect());
    usual_move * trace.period.get() as f64 > WANDER_NS_MAX
}

/// Returns the offset of the earliest arrival in each block of `size` from the schedule (periods).
fn block_offsets(trace: &Trace, size: usize) -> Vec<f64> {
    let period_ns = trace.period.get() as f64;
    let offset = |it: &Arrival| it.at.as_nanos() as f64 / period_ns - it.sequence as f64;
    let lowest = |block: &[Arrival]| block.iter().map(offset).fold(f64::INFINITY, f64::min);
    trace.arrivals.chunks_exact(size).map(lowest).collect()
}

/// Returns how late each arrival is, compared with the sender's schedule (ns, ≥ 0).
///
/// # Formula
///
/// ```text
/// r_k = t_k − s_k·m,   delay_k = r_k − max(min(r_{k−50} … r_k), min(r_k … r_{k+50}))
/// where t is the arrival, s the sequence number, m the median of (t_k − t_{k−1}) / (s_k − s_{k−1})
/// ```
///
/// The rate is the median, because many senders drift from their nominal period. The offset is the
/// higher of the two minima, because a pause of the sender raises it for good. So heartbeats after
/// a pause are compared with later heartbeats.
pub(crate) fn delays_ns(trace: &Trace) -> Vec<f64> {
    let rate = median_rate_ns(trace);
    let heights: Vec<f64> = trace
        .arrivals
        .iter()
        .map(|arrival| arrival.at.as_nanos() as f64 - arrival.sequence as f64 * rate)
        .collect();
    let lowest = |range: &[f64]| range.iter().copied().fold(f64::INFINITY, f64::min);
    let delay = |k: usize, height: f64| {
        let before = heights.get(k.saturating_sub(NEIGHBOURS)..=k).map_or(height, lowest);
        let after = heights.get(k..heights.len().min(k + NEIGHBOURS + 1)).map_or(height, lowest);
        height - before.max(after)
    };
    heights.iter().enumerate().map(|(k, &height)| delay(k, height)).collect()
}

/// Returns the median time between two heartbeats sent (ns). It is 0 for a single arrival.
fn median_rate_ns(trace: &Trace) -> f64 {
    let later = trace.arrivals.iter().skip(1);
    let rates: Vec<f64> = trace
        .arrivals
        .iter()
        .zip(later)
        .map(|(a, b)| b.at.saturating_since(a.at).get() as f64 / (b.sequence - a.sequence) as f64)
        .collect();
    median(rates)
}

/// Returns 0 for no values.
fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    let at = |place: usize| values.get(place).copied().unwrap_or_default();
    f64::midpoint(at(values.len().saturating_sub(1) / 2), at(values.len() / 2))
}

#[cfg(test)]
mod tests {
    use phi_core::Timestamp;
    use phi_core::model::Nanos;

    use super::*;

    fn delays_of(sent: impl Iterator<Item = (u64, u64)>) -> Vec<f64> {
        delays_ns(&trace_of(sent))
    }

    fn trace_of(sent: impl Iterator<Item = (u64, u64)>) -> Trace {
        let arrivals = sent
            .map(|(sequence, at)| Arrival { sequence, at: Timestamp::from_nanos(at) })
            .collect();
        let (name, kind) = (String::new(), String::new());
        Trace { name, kind, period: Nanos::new(1_000), arrivals }
    }

    /// Goal: only the sender can break its schedule. Losses, a stall and a slow clock do not.
    #[test]
    fn drift_and_pauses_break_the_schedule() {
        let is_kept_by = |at: fn(u64) -> u64| {
            is_kept(&trace_of((0..50_000).filter(|s| s % 7 != 3).map(|s| (s, at(s)))))
        };
        assert!(is_kept_by(|s| s * 1_001));
        assert!(is_kept_by(|s| if (300..330).contains(&s) { 330_000 } else { s * 1_000 }));
        assert!(!is_kept_by(|s| s * 1_020));
        assert!(!is_kept_by(|s| s * 980));
        assert!(!is_kept_by(|s| s * 1_000 + if s > 30_000 { 11_000 } else { 0 }));
    }

    /// Goal: a late heartbeat has exactly its delay, even if the sender's rate is not the nominal
    /// one.
    #[test]
    fn drift_is_not_a_delay() {
        let late = |s: u64| if s == 70 { 400 } else { 0 };
        let delays = delays_of((0..200).map(|s| (s, 5_000 + s * 1_013 + late(s))));
        for (s, delay) in delays.iter().enumerate() {
            assert_eq!(*delay, if s == 70 { 400.0 } else { 0.0 }, "{s}");
        }
    }

    /// Goal: a pause of the sender starts a new schedule, and losses do not move it.
    #[test]
    fn a_pause_of_the_sender_is_not_a_delay() {
        let pause = |s: u64| if s >= 100 { 30_000 } else { 0 };
        let sent = (0..200).filter(|s| s % 7 != 3).map(|s| (s, s * 1_000 + pause(s)));
        assert!(delays_of(sent).iter().all(|&delay| delay == 0.0));
    }
}
