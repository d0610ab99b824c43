//! Spreads the heartbeats to the neighbours evenly over the interval.
//!
//! If `db1` sent all its heartbeats at once, one pause of its process would delay all of them, and
//! all its neighbours would miss it together. So each neighbour has its own time in the interval,
//! its *turn*. One of K neighbours has then heard `db1` at most about 1/K of an interval ago, and
//! can tell the others that it is alive.

use std::time::Duration;

/// Returns the turn of one more neighbour, counted from the beginning of a beat. It is the middle
/// of the longest gap between the other turns, which stay as they are.
pub(crate) fn free_turn(mut taken: Vec<Duration>, interval: Duration) -> Duration {
    taken.sort_unstable();
    let Some(first) = taken.first().copied() else { return Duration::ZERO };
    taken.push(first + interval);
    let pauses = taken.array_windows().map(|[from, to]| (to.saturating_sub(*from), *from));
    // Any of several equal gaps would do, but the choice must be the same each time.
    let (pause, from) = pauses.max().unwrap_or_default();
    let turn = from + pause / 2;
    turn.checked_sub(interval).unwrap_or(turn) // the gap may reach into the next beat
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn ms(lengths: &[u64]) -> Vec<Duration> {
        lengths.iter().map(|length| Duration::from_millis(*length)).collect()
    }

    /// Goal: four neighbours get their heartbeats a quarter of an interval apart.
    #[test]
    fn turns_are_spread_evenly() {
        let mut taken = Vec::new();
        for _ in 0..4 {
            taken.push(free_turn(taken.clone(), SECOND));
        }
        taken.sort_unstable();
        assert_eq!(taken, ms(&[0, 250, 500, 750]));
    }

    /// Goal: a new neighbour takes the place of one that has gone, also around the end of a beat.
    #[test]
    fn a_gap_is_filled() {
        assert_eq!(free_turn(ms(&[0, 250, 750]), SECOND), ms(&[500])[0]);
        assert_eq!(free_turn(ms(&[250, 500, 750]), SECOND), Duration::ZERO);
        assert_eq!(free_turn(ms(&[400, 900]), SECOND), ms(&[150])[0]);
        assert_eq!(free_turn(ms(&[700]), SECOND), ms(&[200])[0]);
    }
}
