//! The delays that a file states: how long each heartbeat was on its way.

use std::time::Duration;

/// The delays of the arrivals of a trace.
pub(crate) struct Transit {
    /// The time that each direction takes at best, or zero if that is unknown.
    pub(crate) base: Duration,
    /// How much longer than at best each arrival took.
    pub(crate) extra: Vec<Duration>,
}

impl Transit {
    /// Takes round trips, measured on one clock and in a known unit.
    pub(super) fn of_round_trips(delays_ns: &[i64]) -> Self {
        let shortest_ns = delays_ns.iter().copied().min().unwrap_or_default();
        let extra = delays_ns.iter().map(|ns| Duration::from_nanos(ns.abs_diff(shortest_ns)));
        Self { base: Duration::from_nanos(shortest_ns.unsigned_abs()) / 2, extra: extra.collect() }
    }

    /// Takes delays with an unknown offset, as between two clocks. Those can drift or be set, so
    /// only a rise counts that also ends.
    pub(super) fn of_offsets(delays_ns: &[i64]) -> Self {
        let lowest_so_far = |lowest: &mut i64, ns: &i64| {
            *lowest = (*lowest).min(*ns);
            Some(*lowest)
        };
        let before = delays_ns.iter().scan(i64::MAX, lowest_so_far);
        let after: Vec<i64> = delays_ns.iter().rev().scan(i64::MAX, lowest_so_far).collect();
        let floors = before.zip(after.into_iter().rev()).map(|(before, after)| before.max(after));
        let extra =
            floors.zip(delays_ns).map(|(floor, ns)| Duration::from_nanos(ns.abs_diff(floor)));
        Self { base: Duration::ZERO, extra: extra.collect() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn between_two_clocks_a_queue_is_a_delay_but_drift_and_a_step_are_none() {
        let extra_ns = |delays_ns: &[i64]| -> Vec<u128> {
            Transit::of_offsets(delays_ns).extra.iter().map(Duration::as_nanos).collect()
        };
        assert_eq!(extra_ns(&[-90, -50, -50, -90]), [0, 40, 40, 0]);
        for clocks in [[1, 2, 3, 4], [4, 3, 2, 1], [5, 5, 90, 90], [90, 90, 5, 5]] {
            assert_eq!(extra_ns(&clocks), [0; 4], "{clocks:?}");
        }
    }
}
