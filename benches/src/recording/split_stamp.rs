//! Finds the cells that belong to a time of day, when separators have split a time stamp.
//!
//! Without its date, a silence of a night would look like a clock that was set back.

use std::ops::Range;

use jiff::fmt::strtime;

use super::cells::is_date;
use super::clock::{Stamp, is_calendar_date};
use super::names::is_in;

/// Returns the cells of the stamp around the time of day at `index`, if there are several.
pub(super) fn cells(row: &[String], index: usize) -> Option<Range<usize>> {
    let mut start = index;
    if !Stamp::find(row.get(index)?)?.has_date() {
        start -= date_cells(row.get(..index)?);
    }
    let has_date = Stamp::find(&row.get(start..=index)?.join(" "))?.has_date();
    if has_date && row.get(..start)?.last().is_some_and(|cell| is_name("%a", cell)) {
        start -= 1; // the weekday
    }
    let has_half = row.get(index + 1).is_some_and(|cell| is_in("am pm", cell));
    let end = index + 1 + usize::from(has_half);
    let has_year = |end: &usize| {
        let text = row.get(start..*end).unwrap_or_default().join(" ");
        Stamp::find(&text).is_some_and(|stamp| stamp.zone_and_year().is_some())
    };
    // The zone and the year of `date` are in the same cell as the time, or in up to two more.
    let end = (end..=end + 2).find(has_year).unwrap_or(end);
    Some(start..end).filter(|cells| cells.len() > 1)
}

/// Returns how many cells at the end of `before` are a date.
fn date_cells(before: &[String]) -> usize {
    let last = |count: usize| before.get(before.len().checked_sub(count)?..);
    let is_whole_date = |count: &usize| {
        let text = last(*count).unwrap_or_default().join(" ");
        // Three plain numbers can be anything.
        let has_month = text.split([' ', '-', '/']).any(|word| is_name("%b", word));
        (has_month || is_date(text.trim_start_matches(['[', '(']))) && is_calendar_date(&text)
    };
    (1..=3).find(is_whole_date).unwrap_or(0)
}

/// Returns whether `word` is the name of a weekday (`%a`) or of a month (`%b`).
fn is_name(format: &str, word: &str) -> bool {
    strtime::parse(format, word.trim_matches(['[', '(', ','])).is_ok()
}
