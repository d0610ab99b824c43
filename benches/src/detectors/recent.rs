//! The last arrivals and the next expected one, for Chen's detector and those derived from it.

use std::collections::VecDeque;

use phi_core::model::Nanos;

use crate::recording::Arrival;

/// The last `WINDOW` arrivals with exact sums.
///
/// # Formula
///
/// ```text
/// EA = (1/n)·Σ (t_i − η·s_i) + (s_k + 1)·η
/// where t_i and s_i are arrival and sequence number of the n last heartbeats, s_k the last of
/// them, η the period of the sender
/// ```
///
/// Source: \[Chen02\], section 5.2 (estimation of expected arrival times, NFD-E).
pub(super) struct Recent<const WINDOW: usize> {
    arrivals: VecDeque<Arrival>,
    sum_at: i128,
    sum_sequence: i128,
}

impl<const WINDOW: usize> Recent<WINDOW> {
    pub(super) fn new() -> Self {
        Self { arrivals: VecDeque::with_capacity(WINDOW), sum_at: 0, sum_sequence: 0 }
    }

    pub(super) fn record(&mut self, arrival: Arrival) {
        if self.arrivals.len() == WINDOW
            && let Some(oldest) = self.arrivals.pop_front()
        {
            self.add(oldest, -1);
        }
        self.arrivals.push_back(arrival);
        self.add(arrival, 1);
    }

    /// Returns the time from the last arrival to the next expected one (ns), for a sender with this
    /// `period`. It is negative if that time has already passed, and `None` before the first
    /// arrival.
    pub(super) fn expected_ns(&self, period: Nanos) -> Option<f64> {
        let last = self.arrivals.back()?;
        let count = self.arrivals.len() as i128;
        let period = i128::from(period.get());
        let sum = self.sum_at - period * self.sum_sequence;
        let from = i128::from(last.at.as_nanos()) - period * (i128::from(last.sequence) + 1);
        Some((sum - count * from) as f64 / count as f64)
    }

    /// Returns the period of the sender, estimated from the first and the last arrival in the
    /// window. `None` if there are fewer than two.
    pub(super) fn estimated_period(&self) -> Option<Nanos> {
        let (first, last) = (self.arrivals.front()?, self.arrivals.back()?);
        let elapsed = last.at.saturating_since(first.at).get();
        elapsed.checked_div(last.sequence - first.sequence).map(Nanos::new)
    }

    fn add(&mut self, arrival: Arrival, sign: i128) {
        self.sum_at += sign * i128::from(arrival.at.as_nanos());
        self.sum_sequence += sign * i128::from(arrival.sequence);
    }
}

#[cfg(test)]
mod tests {
    use phi_core::Timestamp;

    use super::*;

    fn recent<const WINDOW: usize>(arrivals: &[(u64, u64)]) -> Recent<WINDOW> {
        let mut recent = Recent::new();
        for &(sequence, at) in arrivals {
            recent.record(Arrival { sequence, at: Timestamp::from_nanos(at) });
        }
        recent
    }

    /// Goal: three arrivals give the expected time computed by hand, with η = 10. The arrivals
    /// shifted by η·s are 3, 5 and 10, so their mean is 6. The next heartbeat has number 5 and is
    /// expected at 56. That is 6 after the last arrival at 50.
    #[test]
    fn three_arrivals_match_a_manual_calculation() {
        let recent = recent::<3>(&[(0, 777), (1, 13), (2, 25), (4, 50)]);
        assert_eq!(recent.expected_ns(Nanos::new(10)), Some(6.0));
        assert_eq!(recent.estimated_period(), Some(Nanos::new(12)), "37 ns in 3 heartbeats");
    }

    /// Goal: with a window of one, the next arrival is expected one period after the last.
    #[test]
    fn a_window_of_one_predicts_one_period() {
        let recent = recent::<1>(&[(0, 0), (7, 123)]);
        assert_eq!(recent.expected_ns(Nanos::new(10)), Some(10.0));
        assert_eq!(recent.estimated_period(), None);
    }
}
