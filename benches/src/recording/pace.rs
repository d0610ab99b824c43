//! Takes the prober's own pauses and changes of pace out of a recording.
//!
//! Arrival times alone cannot tell a resting prober from a failing network. A file with delays
//! also shows when each probe was sent. If it accounts for every probe, then the time between two
//! answered ones says nothing about the network.

use anyhow::{Context as _, Result};

use super::log::{Beat, Kind, Log};
use super::options::Pauses;
use super::repair::silence_ns;

/// A pace is steady while the probes stay within a quarter of it, and within this time.
const TOLERANCE_NS_MAX: i128 = 250_000_000;

/// For how many probes a deviation from the pace matters. Delays are inferred from so many
/// neighbours, so a slower drift does no harm.
const MEMORY: i128 = 50;

/// A gap is worth a doubt if it lasts three periods, or this much longer than one.
const DOUBTFUL_NS: i128 = 2_000_000_000;

/// The longest time for which a script is taken to wait for a reply. A longer one stays, because it
/// could hide an outage.
const WAIT_NS_MAX: i128 = 10_000_000_000;

const SECOND_NS: i128 = 1_000_000_000;

/// Two answered probes with no answered one between them.
#[derive(Clone, Copy)]
struct Pair {
    lost: i128,
    /// The time from sending the first to sending the second, and the same for their arrivals.
    sent_apart_ns: i128,
    arrived_apart_ns: i128,
    /// The line of the second one, and its distance from that of the first.
    line: u32,
    lines_apart: u32,
}

/// Moves the probes of `log` to one per period, if the prober's pace was not steady. The probes
/// are sorted by number, and all were answered. `shows_losses` says whether a lost one would have
/// left a mark in the file.
pub(super) fn even_out(
    log: &mut Log,
    period_ns: i128,
    shows_losses: bool,
    wanted: Option<Pauses>,
) -> Result<()> {
    if wanted == Some(Pauses::Keep) {
        return Ok(());
    }
    // If probes seem to leave out of order, the delays do not belong to these times.
    let is_in_order = pairs(&log.beats).all(|pair| pair.sent_apart_ns > -period_ns / 2);
    if !(log.has_delays && is_in_order) {
        if wanted == Some(Pauses::Skip) {
            log.warnings.add(format_args!(
                "--pauses skip has no effect: the file does not show when each probe was sent"
            ));
        }
        return Ok(());
    }
    if !shows_losses && wanted.is_none() {
        log.doubts.extend(doubt(&log.beats, period_ns));
        return Ok(());
    }
    let usual_ns = usual_pace_ns(&log.beats).unwrap_or(period_ns);
    let Some(line) = first_unsteady_line(&log.beats, usual_ns, 0) else {
        // Even a steady prober may wait for a reply that is lost.
        let waits_ns =
            pairs(&log.beats).map(|pair| pair.last_wait_ns(usual_ns, log.kind)).collect();
        return take_out(waits_ns, &mut log.beats);
    };
    // Stamps in whole seconds make a steady pace look uneven. That is evened out, but is no pause.
    let paused_at = match pace_behind_whole_seconds_ns(&log.beats, usual_ns) {
        Some(pace_ns) => first_unsteady_line(&log.beats, pace_ns, SECOND_NS),
        None => Some(line),
    };
    take_out(idle_times_ns(&log.beats, period_ns, log.kind), &mut log.beats)?;
    let Some(line) = paused_at else { return Ok(()) };
    log.warnings.add(format_args!(
        "line {line}: the prober paused or changed its pace. That is no fault of the network, so \
         the probes are read as evenly spaced. To keep their times, add --pauses keep"
    ));
    Ok(())
}

/// Takes the times `idle_ns` out of the recording, one before each probe but the first.
fn take_out(idle_ns: Vec<i128>, beats: &mut [Beat]) -> Result<()> {
    let mut removed_ns = 0;
    for (beat, idle_ns) in beats.iter_mut().skip(1).zip(idle_ns) {
        removed_ns += idle_ns;
        let at_ns = i64::try_from(i128::from(beat.at_ns) - removed_ns).ok();
        beat.at_ns =
            at_ns.with_context(|| format!("line {}: the time is out of range", beat.line))?;
    }
    Ok(())
}

fn pairs(beats: &[Beat]) -> impl Iterator<Item = Pair> {
    beats.iter().zip(beats.iter().skip(1)).map(|(first, second)| {
        let arrived_apart_ns = i128::from(second.at_ns) - i128::from(first.at_ns);
        let later_ns = i128::from(second.delay_ns) - i128::from(first.delay_ns);
        Pair {
            lost: i128::from(second.number) - i128::from(first.number) - 1,
            sent_apart_ns: arrived_apart_ns - later_ns,
            arrived_apart_ns,
            line: second.line,
            lines_apart: second.line.abs_diff(first.line),
        }
    })
}

impl Pair {
    /// Returns for how much longer than `pace_ns` the prober rested. It is negative if the prober
    /// hurried.
    fn rest_ns(&self, pace_ns: i128) -> i128 {
        debug_assert_eq!(self.lost, 0);
        let rest_ns = self.sent_apart_ns - pace_ns;
        // Many scripts wait for a late reply before they go on. That time is the network's.
        let was_late = self.sent_apart_ns - self.arrived_apart_ns > pace_ns / 2;
        if was_late { rest_ns.min((self.arrived_apart_ns - pace_ns).max(0)) } else { rest_ns }
    }

    /// Returns for how long the prober waited for the last of the lost probes, beyond its
    /// `pace_ns`. It sent nothing meanwhile, so that time says nothing about the network.
    fn last_wait_ns(&self, pace_ns: i128, kind: Kind) -> i128 {
        // A log of ping shows whether it waits, so its repair has taken that time out already.
        if self.lost <= 0 || kind == Kind::Ping {
            return 0;
        }
        let wait_ns = self.sent_apart_ns - silence_ns(self.sent_apart_ns, self.lost, pace_ns);
        // Less is the jitter of a prober that does not wait. A timer can overshoot the longest.
        let is_wait = (pace_ns / 2..=WAIT_NS_MAX + TOLERANCE_NS_MAX).contains(&wait_ns);
        if is_wait { wait_ns } else { 0 }
    }
}

/// Returns the pairs with no lost probe between them.
fn neighbours(beats: &[Beat]) -> impl Iterator<Item = Pair> {
    pairs(beats).filter(|pair| pair.lost == 0)
}

/// Returns the prober's own pace. `--period` may state another, but that alone moves no probe.
fn usual_pace_ns(beats: &[Beat]) -> Option<i128> {
    median(neighbours(beats).map(|pair| pair.sent_apart_ns)).filter(|ns| *ns > 0)
}

/// Returns the mean of the steps near `usual_ns`, if the stamps have only whole seconds.
fn pace_behind_whole_seconds_ns(beats: &[Beat], usual_ns: i128) -> Option<i128> {
    let whole = neighbours(beats).filter_map(|pair| {
        [pair.arrived_apart_ns, pair.sent_apart_ns].into_iter().find(|ns| ns % SECOND_NS == 0)
    });
    let steps: Vec<i128> = whole.filter(|ns| (ns - usual_ns).abs() < SECOND_NS * 3 / 2).collect();
    // The few others are pauses, and the places where runs were joined.
    let are_most = steps.len() * 10 > neighbours(beats).count() * 9;
    are_most.then(|| steps.iter().sum::<i128>() / steps.len() as i128)
}

/// Returns the line at which the probes first leave `pace_ns`. Stamps can be off by `tick_ns`.
fn first_unsteady_line(beats: &[Beat], pace_ns: i128, tick_ns: i128) -> Option<u32> {
    let tolerance_ns = (pace_ns / 4).min(TOLERANCE_NS_MAX) + tick_ns;
    let mut behind_ns = 0;
    for pair in neighbours(beats) {
        behind_ns += pair.rest_ns(pace_ns) - behind_ns / MEMORY;
        if behind_ns.abs() > tolerance_ns {
            return Some(pair.line);
        }
    }
    None
}

/// Returns the time to take out before each probe but the first.
fn idle_times_ns(beats: &[Beat], period_ns: i128, kind: Kind) -> Vec<i128> {
    let mut idle_ns = Vec::with_capacity(beats.len());
    let mut pace_before_ns = period_ns;
    let mut pairs = pairs(beats).peekable();
    while let Some(pair) = pairs.next() {
        if pair.lost == 0 {
            idle_ns.push(pair.rest_ns(period_ns));
            pace_before_ns = pair.sent_apart_ns;
            continue;
        }
        let after = pairs.peek().filter(|next| next.lost == 0);
        let nearby_ns = after.map_or(0, |next| next.sent_apart_ns).max(pace_before_ns);
        let pace_ns = pair.sent_apart_ns / (pair.lost + 1);
        // The time from the first lost probe to the last is a blackout, and stays. The steps into
        // it and out of it are the prober's. But longer steps than nearby may be waits for a reply.
        let is_paced = pace_ns <= nearby_ns * 3 / 2;
        idle_ns.push(if is_paced {
            2 * (pace_ns - period_ns)
        } else {
            pair.last_wait_ns(period_ns, kind)
        });
    }
    idle_ns
}

/// Returns a doubt if probes are missing from a file that shows no loss.
fn doubt(beats: &[Beat], period_ns: i128) -> Option<String> {
    let usual_lines = median(pairs(beats).map(|pair| pair.lines_apart))?;
    let shortest_ns = (2 * period_ns).min(DOUBTFUL_NS).max(period_ns / 2);
    // A prober that went on to log other hosts did not pause.
    let mut gaps = pairs(beats)
        .filter(|pair| pair.lost == 0 && pair.lines_apart <= usual_lines)
        .filter(|pair| pair.rest_ns(period_ns) > shortest_ns);
    let first = gaps.next()?;
    Some(format!(
        "the prober paused, or it logs no lost probes: the file has no probe in the {:.3} s before \
         line {} (such gaps: {}).\n\
         If it paused, add --pauses skip\n\
         If probes were lost, add --pauses keep",
        first.sent_apart_ns as f64 / 1e9,
        first.line,
        gaps.count() + 1
    ))
}

fn median<T: Ord + Copy>(values: impl Iterator<Item = T>) -> Option<T> {
    let mut values: Vec<T> = values.collect();
    let middle = (!values.is_empty()).then_some(values.len() / 2)?;
    Some(*values.select_nth_unstable(middle).1)
}
