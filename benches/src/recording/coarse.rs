//! Time stamps without seconds: reads them if they tell the heartbeats apart, or else says why not.

use super::cells::is_date;
use super::clock::{Stamp, is_calendar_date};
use super::lines::Lines;
use super::log::Beat;
use super::names::quoted;

const SECOND_NS: u64 = 1_000_000_000;

/// Fewer rows do not show how fine their stamps are.
const ROWS_MIN: usize = 10;

/// How many lines at the start are looked at.
const SAMPLE_LINES: usize = 100;

/// Completes a date, or a date with hours and minutes, to a time with seconds.
pub(super) fn completed(text: &str) -> Option<String> {
    if !text.contains(':') {
        return (is_date(text) && is_calendar_date(text)).then(|| format!("{text} 00:00:00"));
    }
    // Without a date, `14:13` can as well be minutes and seconds.
    with_seconds(text).filter(|text| Stamp::find(text).is_some_and(|stamp| stamp.has_date()))
}

/// Adds seconds to the time in `text`, if that has only hours and minutes.
fn with_seconds(text: &str) -> Option<String> {
    let (time, rest) = text.split_at_checked(text.find(':')? + 3)?;
    let goes_on = rest.starts_with(|sign: char| sign.is_ascii_digit() || ":.".contains(sign));
    Some(format!("{time}:00{rest}")).filter(|text| !goes_on && Stamp::find(text).is_some())
}

/// Returns a hint if most lines have a time without seconds.
pub(super) fn hint(lines: &Lines<'_>) -> Option<String> {
    let texts = || lines.head().take(SAMPLE_LINES).map(|line| line.text.as_str());
    (texts().filter_map(with_seconds).count() * 2 > texts().count()).then(|| {
        format!(
            "The time stamps have no seconds. If they are hours and minutes, add seconds with: \
             sed -E 's/[0-9]:[0-9]{{2}}/&:00/' {} > seconds.txt",
            quoted(lines.source())
        )
    })
}

/// Returns why the stamps in `column` are refused, if many `beats` share each of them. Every step
/// of such a clock would look like a silence.
pub(super) fn refusal(beats: &[Beat], column: &str, has_delay: bool) -> Option<String> {
    let times = || beats.iter().filter(|beat| beat.has_time).map(|beat| beat.at_ns);
    let steps = || times().zip(times().skip(1)).map(|(a, b)| a.abs_diff(b));
    let (rows, ticks) = (times().count(), steps().filter(|ns| *ns > 0).count());
    let tick_ns = steps().filter(|ns| *ns > 0).min();
    // Whole seconds are fine enough to show any outage.
    let is_tick = |tick_ns: u64| tick_ns > SECOND_NS && steps().all(|ns| ns % tick_ns == 0);
    if rows < ROWS_MIN || ticks * 3 > rows * 2 || !tick_ns.is_none_or(is_tick) {
        return None;
    }
    let cause = match tick_ns {
        Some(ns) => format!("they change only every {} s, and rows share them", ns / SECOND_NS),
        None => "all rows have the same one".to_owned(),
    };
    let remedy = if has_delay {
        // The first and the last stamp can have fewer rows than the others.
        let rows_per_tick = beats.chunk_by(|a, b| a.at_ns == b.at_ns).map(<[Beat]>::len).max()?;
        let period_ms = tick_ns.map_or(1_000, |ns| ns / 1_000_000 / rows_per_tick as u64).max(1);
        format!(
            "If each probe has a row, read only the delays, with the true interval, like this: \
             --ignore {} --period {period_ms}ms",
            quoted(column)
        )
    } else {
        "Export or record them with seconds, as in: ping -D HOST > ping.log".to_owned()
    };
    Some(format!("the time stamps in column `{column}` are too coarse: {cause}. {remedy}"))
}
