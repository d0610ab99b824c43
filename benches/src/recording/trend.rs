//! Tells a clock from a measurement, such as a round trip, by the order of its values.

use super::names::quoted;

/// Fewer steps against the trend are reordered rows, however short the file is.
const TURNS_MIN: usize = 3;

/// Returns whether `times` fall about as often as they rise. A clock keeps its direction, apart
/// from a few reordered rows or restarts. Equal neighbours say nothing: a coarse clock has them
/// too.
pub(super) fn is_missing(times: impl Iterator<Item = i128> + Clone) -> bool {
    let steps = times.clone().zip(times.skip(1));
    let rises = steps.clone().filter(|(earlier, later)| later > earlier).count();
    let falls = steps.filter(|(earlier, later)| later < earlier).count();
    // A file with its newest row first has a trend too.
    let turns = rises.min(falls);
    turns >= TURNS_MIN && 4 * turns >= rises + falls
}

/// Says which flags settle what the `column` has. `clock_flag` confirms that it is a clock.
pub(super) fn choices(column: &str, clock_flag: &str) -> String {
    let column = quoted(column);
    format!(
        "If it has round trips or delays, add --delay {column}\n\
         If it is a clock, add {clock_flag} {column}"
    )
}
