//! Puts the heartbeats of a file on one counter and one clock.
//!
//! Numbers and times check each other: a heartbeat is expected one period after the one before.
//! That tells apart counters that wrap, restarts, late heartbeats and clock steps.

use anyhow::{Context as _, Result};

use super::BEATS_MAX;
use super::log::{Beat, Kind, Log, Run, Summary, Warnings};

const SECOND_NS: i128 = 1_000_000_000;
const HOUR_NS: i128 = 3_600 * SECOND_NS;

/// If ping sends nothing for longer, its clock was set or its host slept. Less is a stall.
const STALL_NS_MAX: i128 = 10 * SECOND_NS;

/// How many neighbours of a heartbeat are consulted.
const NEAR: usize = 32;

/// The new number of the first heartbeat. Later lines can have lower numbers.
const ORIGIN: i128 = BEATS_MAX as i128;

/// The state within one run.
struct Repair<'a> {
    kind: Kind,
    is_numbered: bool,
    waits: bool,
    period_ns: i128,
    /// The number at which the counter may wrap.
    modulus: Option<i128>,
    /// The heartbeat with the highest number so far, and the number that the file gives it.
    top: Beat,
    top_in_file: i128,
    /// The new number of the first heartbeat since the last restart.
    bottom: i128,
    /// What is added to the times of the file.
    shift_ns: i128,
    warnings: &'a mut Warnings,
}

/// Renumbers the heartbeats of `log`, and corrects their times. Returns how many heartbeats are
/// known to be lost after the last one.
pub(super) fn repair(log: &mut Log, period_ns: i128) -> Result<u64> {
    let (kind, is_numbered, modulus) = (log.kind, log.is_numbered, modulus(log));
    let runs = std::iter::once(Run::default()).chain(log.runs.iter().copied());
    let ends = log.runs.iter().map(|run| run.start).chain([log.beats.len()]);
    let (mut last, mut missing, mut last_shift_ns): (Option<Beat>, u64, i128) = (None, 0, 0);
    let (waits, is_loop, mut lost_runs) = (log.waits, log.is_loop(), 0);
    let warnings = &mut log.warnings;
    if is_loop {
        warnings.add(format_args!("the runs of a loop are joined, one period apart"));
    }
    for (run, end) in runs.zip(ends) {
        let beats = log.beats.get_mut(run.start..end).unwrap_or_default();
        let Some(first) = beats.first_mut() else {
            let lost = run.summary.map_or(run.unanswered, |it| it.sent);
            (missing, lost_runs) = (missing + lost, lost_runs + i128::from(is_loop && lost > 0));
            continue;
        };
        let top_in_file = i128::from(first.number);
        let head = run.first.map_or(0, |it| first.number.saturating_sub(it)).min(BEATS_MAX);
        missing += head;
        let (mut bottom, mut shift_ns) = (ORIGIN, 0);
        if let Some(last) = last {
            // Nothing was recorded between two runs, so that time is no silence.
            let step = i128::from(missing) + 1;
            bottom = i128::from(last.number) + step;
            let apart = first.sent_ns().zip(last.sent_ns()).map(|(new, old)| new - old);
            let silence = |apart| (step * period_ns).max(silence_ns(apart, lost_runs, period_ns));
            // `last` is repaired, and `first` is not yet.
            shift_ns = apart.map_or(0, |apart| silence(apart + last_shift_ns) - apart);
            if !is_loop {
                let line = first.line;
                warnings.add(format_args!("line {line}: another run is joined without a gap"));
            }
        } else if missing > 0 {
            warnings.add(format_args!("the first {missing} got no reply; not counted as lost"));
        }
        *first = moved(*first, bottom, shift_ns)?;
        let top = *first;
        let mut repair = Repair {
            kind,
            is_numbered,
            waits,
            period_ns,
            modulus,
            top,
            top_in_file,
            bottom,
            shift_ns,
            warnings,
        };
        for index in 1..beats.len() {
            if let (done, [beat, later @ ..]) = beats.split_at_mut(index) {
                *beat = repair.next(*beat, done, later)?;
            }
        }
        (last, last_shift_ns, lost_runs) = (Some(repair.top), repair.shift_ns, 0);
        let seen = head + repair.top.number - top.number + 1;
        let tail = run.summary.and_then(|summary| compare(summary, beats, seen, warnings));
        missing = tail.unwrap_or(run.unanswered);
    }
    Ok(missing)
}

/// Returns the silence between two replies that are `apart_ns` apart, if the sender sent nothing
/// while it waited for each of the `lost` probes between them.
///
/// The time from the first lost probe to the last is a blackout. The wait for the last one says
/// nothing about the network, so a single loss is no stall.
pub(super) fn silence_ns(apart_ns: i128, lost: i128, period_ns: i128) -> i128 {
    if lost == 0 { period_ns } else { (apart_ns - period_ns) * (lost - 1) / lost + 2 * period_ns }
}

/// Returns how many probes followed the last reply, if ping's own summary fits the lines.
fn compare(
    summary: Summary,
    beats: &mut [Beat],
    seen: u64,
    warnings: &mut Warnings,
) -> Option<u64> {
    let Summary { sent, received, line } = summary;
    beats.sort_unstable_by_key(|beat| beat.number);
    let replies = beats.chunk_by(|a, b| a.number == b.number).count() as u64;
    if replies == received && seen <= sent {
        return Some(sent - seen);
    }
    warnings.add(format_args!(
        "line {line}: ping counted {received} replies to {sent} probes, but the lines show \
         {replies} to {seen}"
    ));
    None
}

/// Returns the range of the counter: 16 bits for ping, or a usual size that the numbers fill.
fn modulus(log: &Log) -> Option<i128> {
    let highest = i128::from(log.beats.iter().map(|beat| beat.number).max()?);
    if log.kind == Kind::Ping {
        return Some(1 << 16).filter(|size| highest < *size && !log.waits);
    }
    let falls = !log.beats.is_sorted_by_key(|beat| beat.number);
    let mut sizes = [8, 15, 16, 31, 32].into_iter().map(|bits| 1_i128 << bits);
    sizes.find(|size| falls && (size * 3 / 4..*size).contains(&highest))
}

fn moved(beat: Beat, number: i128, shift_ns: i128) -> Result<Beat> {
    let line = beat.line;
    let number = u64::try_from(number).ok().filter(|number| *number < 2 * BEATS_MAX);
    let number = number.with_context(|| {
        format!("line {line}: there are more than {BEATS_MAX} heartbeats. Import the file in parts")
    })?;
    let at_ns = beat.time_ns().map_or(0, |at| at + shift_ns).try_into().ok();
    let at_ns = at_ns.with_context(|| format!("line {line}: the time is out of range"))?;
    Ok(Beat { number, at_ns, ..beat })
}

impl Repair<'_> {
    /// Returns `beat` repaired. `done` are the repaired ones before it.
    fn next(&mut self, beat: Beat, done: &[Beat], later: &[Beat]) -> Result<Beat> {
        let mut step = self.step(&beat);
        let (top, line) = (i128::from(self.top.number), beat.line);
        if step < 0 && self.is_restart(&beat, step, done, later) {
            self.warnings.add(format_args!("line {line}: the numbers restart"));
            (step, self.bottom) = (1, top + 1);
        }
        // This checks the range, so that the products below fit.
        moved(beat, top + step, 0)?;
        let delays_ns = i128::from(beat.delay_ns) - i128::from(self.top.delay_ns);
        let waited = self.elapsed_ns(&beat).filter(|ns| self.waits && step > 1 && *ns > 0);
        if let Some(apart_ns) = waited.map(|ns| ns - delays_ns) {
            let idle_ns = apart_ns - silence_ns(apart_ns, step - 1, self.period_ns);
            // Less is the jitter of the time stamps.
            self.shift_ns -= if idle_ns > self.period_ns / 2 { idle_ns } else { 0 };
        } else if let Some(jump_ns) = self.clock_step_ns(&beat, step, done) {
            let seconds = jump_ns as f64 / 1e9;
            self.warnings
                .add(format_args!("line {line}: a clock step of {seconds:+.1} s is undone"));
            self.shift_ns -= jump_ns;
        }
        let repaired = moved(beat, top + step, self.shift_ns)?;
        // A lost heartbeat without a time would hide a clock step.
        if step > 0 && (beat.has_time || !self.top.has_time || self.bottom > top) {
            (self.top, self.top_in_file) = (repaired, beat.number.into());
        }
        Ok(repaired)
    }

    /// Returns the time from the highest heartbeat to `beat`.
    fn elapsed_ns(&self, beat: &Beat) -> Option<i128> {
        Some(beat.time_ns()? + self.shift_ns - self.top.time_ns()?)
    }

    /// Returns by how many numbers `beat` is ahead of the highest one, allowing for wraps.
    fn step(&self, beat: &Beat) -> i128 {
        let step = i128::from(beat.number) - self.top_in_file;
        let Some(size) = self.modulus.filter(|_| step != 1 && step != 0) else { return step };
        let closest_to = |aim: i128| step + (aim - step + size / 2).div_euclid(size) * size;
        let Some(expected) = self.elapsed_ns(beat).map(|ns| ns / self.period_ns) else {
            return if step > 0 && size - step > size / 64 { step } else { closest_to(0) };
        };
        // Ping's rhythm changes by a few percent while it gets no replies.
        if expected > 0 && (closest_to(expected) - expected).abs() <= 2 + expected / 20 {
            closest_to(expected)
        } else if closest_to(0).abs() <= size / 64 {
            closest_to(0)
        } else {
            step
        }
    }

    /// Returns whether a number that falls starts a new count, or is only late or duplicated.
    fn is_restart(&self, beat: &Beat, step: i128, done: &[Beat], later: &[Beat]) -> bool {
        let top = i128::from(self.top.number);
        let twin = |step: i128| {
            let middle = done.partition_point(|it| i128::from(it.number) < top + step);
            let mut near = done.iter().skip(middle.saturating_sub(NEAR)).take(2 * NEAR);
            near.find(|it| i128::from(it.number) == top + step)
        };
        let mut ahead = later.iter().take(NEAR).map(|it| (self.step(it), it));
        let Some((next, _)) = ahead.clone().find(|(next, _)| *next != step) else {
            return step.unsigned_abs() > NEAR as u128 && beat.number <= 1;
        };
        if !(step..=0).contains(&next) {
            return false;
        }
        let at = beat.time_ns().map(|at| at + self.shift_ns);
        let is_at = |step: i128, at| twin(step).is_some_and(|twin| twin.time_ns() == Some(at));
        // Exports can overlap. But a time of 0 is a clock that restarts with the counter.
        let is_copy = at.is_some_and(|at| beat.at_ns != 0 && is_at(step, at));
        let is_below = top + step < self.bottom && self.elapsed_ns(beat).is_none_or(|ns| ns > 0);
        let is_taken = is_below || twin(step).or_else(|| twin(next)).is_some();
        // After late heartbeats, the old count goes on in its rhythm.
        let resumes = ahead.find(|(ahead, _)| *ahead > 0).is_some_and(|(ahead, it)| {
            self.elapsed_ns(it).is_some_and(|ns| (ns / self.period_ns - ahead).abs() <= -step / 2)
        });
        is_taken && !is_copy && !resumes
    }

    /// Returns by how much the clock was set just before `beat`, if it was.
    fn clock_step_ns(&self, beat: &Beat, step: i128, done: &[Beat]) -> Option<i128> {
        let elapsed = self.elapsed_ns(beat).filter(|_| step > 0)?;
        let jump = elapsed - step * self.period_ns;
        if elapsed >= 0 && jump < STALL_NS_MAX {
            return None;
        }
        // Summer time. Without numbers, an hour forward may as well be an outage.
        if (jump.abs() - HOUR_NS).abs() < (self.period_ns / 2).min(SECOND_NS) {
            return (self.is_numbered || jump < 0).then_some(jump.signum() * HOUR_NS);
        }
        if self.kind == Kind::Ping {
            let jump = jump - i128::from(beat.delay_ns) + i128::from(self.top.delay_ns);
            let is_forward = step == 1 && jump > STALL_NS_MAX.max(self.period_ns);
            return (elapsed < 0 || is_forward).then_some(jump);
        }
        // In a table that is sorted by number, time also falls after a late heartbeat. But it
        // falls only back to the schedule.
        let offset = |it: &Beat| Some(it.time_ns()? - i128::from(it.number) * self.period_ns);
        let schedule = done.iter().rev().take(NEAR).filter_map(offset).min()?;
        let is_early = elapsed < -SECOND_NS && offset(&self.top)? + jump / 2 < schedule;
        let has_restarted = elapsed < 0 && self.bottom > i128::from(self.top.number);
        (is_early || has_restarted).then_some(jump)
    }
}
