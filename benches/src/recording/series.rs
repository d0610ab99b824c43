//! Turns the heartbeats of any format into arrivals: numbered, sorted, and starting at zero.

use std::fmt;

use anyhow::{Context as _, Result, bail, ensure};
use phi_core::model::{INTERVAL_MAX, Nanos};
use serde::Serialize;

use super::BEATS_MAX;
use super::log::{Beat, Kind, Log};
use super::options::Pauses;
use super::pace::even_out;
use super::repair::repair;
use super::sleep::remove_sleeps;
use super::zones::warn_of_whole_hours;

/// What is known about a recording, besides its arrivals.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(crate) struct Counts {
    pub(crate) period_ns: u64,
    /// Heartbeats that arrived.
    pub(crate) arrived: u64,
    /// Heartbeats between the first and the last that did not arrive, if the file shows that.
    pub(crate) lost: Option<u64>,
    /// Duplicates, which were omitted.
    pub(crate) twice: u64,
    /// Heartbeats that were sent after the last arrival.
    pub(crate) lost_at_end: u64,
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} arrivals, one every {} ms, ", self.arrived, self.period_ns as f64 / 1e6)?;
        match self.lost {
            Some(lost) => write!(f, "{lost} lost")?,
            None => write!(f, "losses unknown")?,
        }
        if self.twice > 0 {
            write!(f, ", {} duplicates omitted", self.twice)?;
        }
        if self.lost_at_end > 0 {
            write!(f, ", and the last {} got no reply", self.lost_at_end)?;
        }
        Ok(())
    }
}

/// Leaves only the arrivals in `log`. `period` is the interval that the user has stated.
///
/// # Formula
///
/// ```text
/// number:  as given, or the position in order of sending, or the position in the file
/// period:  as given, or the median of (x_k − x_{k−1}) / (s_k − s_{k−1}), where x_k is the time
///          when heartbeat s_k was sent, or else when it arrived
/// arrival: as given, or sent_k + delay_k, or s_k·period + delay_k
/// ```
pub(super) fn series(
    log: &mut Log,
    period: Option<Nanos>,
    pauses: Option<Pauses>,
) -> Result<Counts> {
    let arrived = || log.beats.iter().filter(|beat| !beat.is_lost);
    enough(arrived().count())?;
    let has_times = arrived().any(|beat| beat.has_time);
    if let Some(odd) = arrived().find(|beat| beat.has_time != has_times) {
        bail!("line {}: some heartbeats have a time stamp, and some have none", odd.line);
    }
    let knows_losses = log.is_numbered || log.beats.iter().any(|beat| beat.is_lost);
    let stated = period.or(log.period).map(|period| i128::from(period.get()));
    if log.kind == Kind::Table {
        order_rows(log);
    }
    if !log.is_numbered {
        number(&mut log.beats);
    }
    let mut lost_at_end = 0;
    if log.kind != Kind::Published {
        // A loop around `ping -c 1` gives all replies the same number.
        let rhythm = interval_ns(log, 0).filter(|ns| *ns > 0).or(stated);
        let rhythm = rhythm.or_else(|| interval_ns(log, 1));
        let rhythm_ns = valid(rhythm, log)?;
        lost_at_end = repair(log, rhythm_ns.into())?;
    }
    if !log.is_numbered && log.has_sent && log.beats.iter().all(|beat| beat.has_time) {
        log.beats.sort_unstable_by_key(|beat| (beat.sent_ns(), beat.number));
        number(&mut log.beats);
    }
    log.beats.sort_unstable_by_key(|beat| (beat.number, beat.is_lost, beat.at_ns, beat.line));
    let twice = remove_duplicates(log);
    let period_ns = valid(stated.or_else(|| interval_ns(log, 0)), log)?;
    // The one published data set with numbers has only delays.
    let on_grid = !has_times || (log.kind == Kind::Published && log.is_numbered);
    let highest = |beats: &[Beat]| beats.last().map_or(0, |beat| beat.number);
    let (first, end) = (log.beats.first().map_or(0, |beat| beat.number), highest(&log.beats));
    ensure!(
        end - first < BEATS_MAX,
        "there are more than {BEATS_MAX} heartbeats. Import the file in parts"
    );
    if !on_grid && log.kind != Kind::Published {
        remove_sleeps(log, period_ns.into(), pauses)?;
    }
    log.beats.retain(|beat| !beat.is_lost);
    enough(log.beats.len())?;
    let (arrived, last) = (log.beats.len() as u64, highest(&log.beats));
    let lost = knows_losses.then(|| last - first + 1 - arrived);
    if !on_grid && log.kind != Kind::Published {
        // The numbers of Windows only count lines, and a filter may have kept only the replies.
        let is_complete = lost > Some(0) || log.runs.iter().any(|run| run.summary.is_some());
        let shows_losses = knows_losses && (is_complete || !log.waits);
        even_out(log, period_ns.into(), shows_losses, pauses)?;
    }
    start_at_zero(log, first, on_grid.then_some(period_ns))?;
    if log.kind == Kind::Table {
        warn_of_whole_hours(&log.beats, period_ns.cast_signed(), &mut log.warnings);
    }
    Ok(Counts { period_ns, arrived, lost, twice, lost_at_end: lost_at_end + (end - last) })
}

/// Keeps the first heartbeat with each number. Returns how many arrivals were removed.
fn remove_duplicates(log: &mut Log) -> u64 {
    let (mut twice, mut at_other_times) = (0, 0);
    log.beats.dedup_by(|later, first| {
        let is_twin = later.number == first.number && !later.is_lost;
        twice += u64::from(is_twin);
        at_other_times += usize::from(is_twin && later.at_ns != first.at_ns);
        later.number == first.number
    });
    // A network repeats a few datagrams, and exports that overlap repeat the times as well.
    if log.kind == Kind::Table && at_other_times > (log.beats.len() / 4).max(2) {
        log.doubts.push(format!(
            "each number comes twice, or nearly so ({at_other_times} of {}). In a capture of both \
             directions, the requests hide the losses.\n\
             Export only the replies, with tshark's -Y 'icmp.type == 0'",
            log.beats.len()
        ));
    }
    twice
}

fn enough(count: usize) -> Result<()> {
    ensure!(count > 1, "there are too few arrivals ({count}). At least two are needed");
    Ok(())
}

fn number(beats: &mut [Beat]) {
    (0..).zip(beats).for_each(|(number, beat)| beat.number = number);
}

/// Sorts a table that has the newest row first, or is sorted by some other column.
fn order_rows(log: &mut Log) {
    let times = || log.beats.iter().filter_map(Beat::time_ns);
    let pairs = || times().zip(times().skip(1));
    let (falls, rises) = (pairs().filter(|(a, b)| b < a).count(), pairs().filter(|(a, b)| b > a));
    let rises = rises.count();
    if falls < 2 || falls * 3 < rises || !log.runs.is_empty() {
        return;
    }
    if rises * 3 < falls {
        log.beats.reverse();
    } else if times().count() == log.beats.len() {
        log.beats.sort_unstable_by_key(|beat| (beat.at_ns, beat.number));
    } else if log.is_numbered {
        log.beats.sort_unstable_by_key(|beat| beat.number);
    }
}

/// Returns the median time per number between neighbours. Numbers count as `apart_min` or more
/// apart.
fn interval_ns(log: &Log, apart_min: u64) -> Option<i128> {
    let time = if log.has_sent { Beat::sent_ns } else { Beat::time_ns };
    let times = || log.beats.iter().filter_map(|beat| Some((beat.number, time(beat)?)));
    let rates = times().zip(times().skip(1)).filter_map(|(a, b)| {
        let apart = i64::try_from(b.0.saturating_sub(a.0).max(apart_min)).ok()?;
        i64::try_from(b.1 - a.1).ok()?.checked_div(apart)
    });
    let mut rates: Vec<i64> = rates.collect();
    let middle = (!rates.is_empty()).then_some(rates.len() / 2)?;
    let median = *rates.select_nth_unstable(middle).1;
    // Stamps in whole seconds give most neighbours the same time.
    let ticks = || rates.iter().map(|rate| i128::from(*rate).clamp(0, 1_000_000_000)).sum::<i128>();
    Some(if median == 0 { ticks() / rates.len() as i128 } else { median.into() })
}

fn valid(period_ns: Option<i128>, log: &Log) -> Result<u64> {
    let ns =
        period_ns.context("too few times. Name their column with --arrival, or set --period")?;
    let order = match log.kind {
        Kind::Table if log.is_numbered => "Check --sequence and --arrival",
        _ => "Sort the lines by time",
    };
    ensure!(ns >= 0, "times fall as numbers rise. {order}");
    let unit = if log.has_unit { ", or check --unit" } else { "" };
    u64::try_from(ns).ok().filter(|ns| (1..=INTERVAL_MAX.get()).contains(ns)).with_context(|| {
        format!("the median interval is {ns} ns. Set the interval with --period{unit}")
    })
}

/// Sorts arrivals by time, and counts from the number `first` and from the first arrival. With
/// `grid_ns`, heartbeats count as sent exactly so far apart.
fn start_at_zero(log: &mut Log, first: u64, grid_ns: Option<u64>) -> Result<()> {
    let hint = match (grid_ns, log.has_unit) {
        (Some(_), _) => "Check --period, or split the file there",
        (None, true) => "Check --unit, or split the file there",
        (None, false) => "Correct the date, or split the file there",
    };
    let beats = &mut log.beats;
    let at = |beat: &Beat| match grid_ns {
        Some(ns) => i128::from(beat.number - first) * i128::from(ns) + i128::from(beat.delay_ns),
        None => beat.at_ns.into(),
    };
    beats.sort_unstable_by_key(|beat| (at(beat), beat.number));
    let (start, mut last) = (beats.first().map_or(0, at), 0);
    for beat in beats {
        let since = i64::try_from(at(beat) - start).ok();
        last = since.filter(|ns| ns.abs_diff(last) <= INTERVAL_MAX.get()).with_context(|| {
            format!("line {}: there is a silence of more than 13 days. {hint}", beat.line)
        })?;
        (beat.number, beat.at_ns) = (beat.number - first, last);
    }
    Ok(())
}
