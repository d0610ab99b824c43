//! Satzger's detector: the share of recent intervals that were shorter than the silence.
//!
//! # Formula
//!
//! ```text
//! h ≤ 1:  L = the ⌈h·n⌉-th shortest of the last n = 1,000 intervals
//! h > 1:  L = h times the longest of them
//! where h is the threshold
//! ```
//!
//! The paper ends at h = 1, where any silence longer than all intervals in the window is suspected.
//! Thresholds above 1 were added here, because low rates of false alarms need them. The detector is
//! good only with these.
//!
//! Source: Satzger, Pietzowski, Trumler, Ungerer: A new adaptive accrual failure detector for
//! dependable distributed systems, SAC 2007. The paper does not define the size of the window.

use std::collections::VecDeque;

use anyhow::Result;
use phi_core::Timestamp;
use phi_core::model::Nanos;

use super::{ThresholdDetector, decades, to_nanos};
use crate::recording::Arrival;

const WINDOW: usize = 1_000;

/// The rounding error of a product like 0.994 × 1,000, which should be a whole number.
const ROUNDING: f64 = 1e-9;

/// The detector.
pub(crate) struct Satzger {
    last: Option<Timestamp>,
    intervals: VecDeque<Nanos>,
    sorted: Vec<Nanos>,
}

impl Satzger {
    fn longest(&self) -> Option<f64> {
        self.sorted.last().map(|longest| longest.get() as f64)
    }
}

impl ThresholdDetector for Satzger {
    const SOURCE: &'static str = "Satzger et al. 2007";

    fn thresholds() -> Vec<f64> {
        let shares = [0.3, 0.5, 0.7, 0.8, 0.9, 0.95, 0.97, 0.98, 0.99, 0.994, 0.996, 0.998, 0.999];
        let times = decades(-3, 3).into_iter().map(|excess| 1.0 + excess);
        shares.into_iter().chain([1.0]).chain(times).collect()
    }

    fn start(_: Nanos) -> Result<Self> {
        let intervals = VecDeque::with_capacity(WINDOW);
        Ok(Self { last: None, intervals, sorted: Vec::with_capacity(WINDOW) })
    }

    fn heartbeat(&mut self, arrival: Arrival) {
        let Some(last) = self.last.replace(arrival.at) else { return };
        if self.intervals.len() == WINDOW
            && let Some(oldest) = self.intervals.pop_front()
            && let Ok(place) = self.sorted.binary_search(&oldest)
        {
            self.sorted.remove(place);
        }
        let interval = arrival.at.saturating_since(last);
        self.intervals.push_back(interval);
        self.sorted.insert(self.sorted.partition_point(|other| *other < interval), interval);
    }

    fn timeout(&mut self, threshold: f64) -> Nanos {
        let Some(longest) = self.longest() else { return Nanos::MAX };
        let rank = threshold * self.sorted.len() as f64 - ROUNDING;
        let place = rank.ceil().max(1.0) as usize - 1;
        match self.sorted.get(place) {
            Some(interval) if threshold <= 1.0 => *interval,
            _ => to_nanos(threshold.max(1.0) * longest),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::model::after_heartbeats;
    use super::*;

    /// Goal: the timeouts are those computed by hand, for the intervals 5, 1, 4, 2 and 3.
    #[test]
    fn timeouts_match_a_manual_calculation() {
        let mut satzger: Satzger = after_heartbeats(1, &[0, 5, 6, 10, 12, 15]);
        for (threshold, timeout) in [(0.2, 1), (0.21, 2), (0.6, 3), (1.0, 5), (1.001, 5), (2.0, 10)]
        {
            assert_eq!(satzger.timeout(threshold).get(), timeout, "{threshold}");
        }
    }

    /// Goal: an interval that left the window no longer counts.
    #[test]
    fn the_window_slides() {
        let mut times: Vec<u64> = vec![0, 900];
        times.extend((1..=WINDOW as u64).map(|beat| 900 + 10 * beat));
        let mut satzger: Satzger = after_heartbeats(10, &times);
        assert_eq!(satzger.timeout(1.0).get(), 10);
        assert_eq!((satzger.sorted.len(), satzger.intervals.len()), (WINDOW, WINDOW));
    }
}
