//! Checks the column of delays against the rest of a table.
//!
//! A column `time` next to it can say when a probe was sent or when its reply arrived. Probes leave
//! at a steady pace, so the right reading is the one with the steadier sending times.

use super::log::Beat;
use super::names::quoted;

const MS_NS: i64 = 1_000_000;

/// What the times of a table are, judged by its delays.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Times {
    Arrivals,
    /// They look like times of sending, but the delays hardly change any silence.
    LikelySent,
    Sent,
}

/// Judges the times of `beats`. Their delays count as divided by `divisor`.
pub(super) fn judge(beats: &[Beat], divisor: i64) -> Times {
    let intervals = |sent: &dyn Fn(&Beat) -> i64| -> Vec<i64> {
        let mut times: Vec<i64> = arrived(beats).map(sent).collect();
        times.sort_unstable();
        times.iter().zip(times.iter().skip(1)).map(|(a, b)| b.saturating_sub(*a)).collect()
    };
    let if_sent = intervals(&|beat| beat.at_ns);
    let if_arrived = intervals(&|beat| beat.at_ns.saturating_sub(beat.delay_ns / divisor));
    let period = median(if_sent.clone());
    // The sum of the large deviations from the period, and the typical deviation.
    let [sent, arrived] = [if_sent, if_arrived].map(|intervals| {
        let off: Vec<i64> = intervals.into_iter().map(|it| (it - period).abs()).collect();
        let large = off.iter().filter(|it| **it > period / 4).map(|it| i128::from(*it));
        (large.sum::<i128>(), median(off))
    });
    let margin = i128::from(period / 2).max(1);
    if period > 0 && arrived.0 - sent.0 > margin {
        Times::Sent
    } else if period == 0 {
        // The times are too coarse to show a pace, so only a delay beyond their tick matters.
        let is_long = beats.iter().any(|beat| beat.delay_ns / divisor > 1_000 * MS_NS);
        if is_long { Times::Sent } else { Times::Arrivals }
    } else if sent.0 - arrived.0 <= margin && sent.1 < arrived.1 / 2 {
        Times::LikelySent
    } else {
        Times::Arrivals
    }
}

/// Returns a doubt if one delay may stand for no answer: 0 among real delays, or a time limit that
/// several probes in a row reach. `unit_ns` is the unit of the column.
pub(super) fn placeholder(beats: &[Beat], label: &str, unit_ns: i64) -> Option<String> {
    let delays = || beats.iter().filter(|beat| !beat.is_lost).map(|beat| beat.delay_ns);
    let (least, most) = (delays().filter(|ns| *ns > 0).min()?, delays().max()?);
    let (near, mut run, mut longest_run) = (most / 100 * 99 / MS_NS * MS_NS, 0, 0);
    for ns in delays() {
        run = if ns > near { run + 1 } else { 0 };
        longest_run = longest_run.max(run);
    }
    let in_unit = |ns: i64| ns as f64 / unit_ns as f64;
    let (value, count) = if least >= 2 * MS_NS && delays().any(|ns| ns == 0) {
        ("0".to_owned(), delays().filter(|ns| *ns == 0).count())
    } else if longest_run >= 3 && most >= 500 * MS_NS && most / 4 > least {
        let high = || delays().filter(|ns| *ns > near);
        let is_exact = high().all(|ns| ns == most);
        let value =
            if is_exact { in_unit(most).to_string() } else { format!(">{}", in_unit(near)) };
        (value, high().count())
    } else {
        return None;
    };
    Some(format!(
        "the delay {value} in column `{label}` stands out, in {count} of {} rows.\n\
         If it means no answer, add --lost {}\n\
         If it is a real delay, add --lost {}",
        delays().count(),
        quoted(&format!("{label}={value}")),
        quoted(&format!("{label}=none")),
    ))
}

/// Returns the median time between two arrivals (s), if the rows have times.
pub(super) fn interval_s(beats: &[Beat]) -> Option<f64> {
    let pairs = arrived(beats).zip(arrived(beats).skip(1));
    let steps = pairs.map(|(a, b)| b.at_ns.saturating_sub(a.at_ns).saturating_abs());
    Some(median(steps.collect()) as f64 / 1e9).filter(|seconds| *seconds > 0.0)
}

fn arrived(beats: &[Beat]) -> impl Iterator<Item = &Beat> {
    beats.iter().filter(|beat| beat.has_time && !beat.is_lost)
}

fn median(mut values: Vec<i64>) -> i64 {
    let middle = values.len() / 2;
    if values.is_empty() { 0 } else { *values.select_nth_unstable(middle).1 }
}
