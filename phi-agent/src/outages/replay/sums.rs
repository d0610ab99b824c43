//! Adds up how a subject has spent a period, and each step of its timeline.

use std::time::Duration;

use super::blindness::Blindness;
use crate::outages::line::State;
use crate::views::outages::{Figure, Row, Step, WallTime};
use crate::views::period::Period;
use crate::views::value::seconds;

/// The number of steps in a timeline.
const STEPS: u32 = 240;

#[derive(Debug, Default)]
pub(super) struct Sums {
    total: Times,
    /// It is empty unless the question asks for this timeline.
    steps: Box<[Times]>,
    pub(super) outages: u64,
    pub(super) is_job: bool,
    /// Whether rows of version 0.15.0 are in the sums.
    pub(super) has_old_rows: bool,
}

#[derive(Clone, Copy, Debug, Default)]
struct Times {
    up: Duration,
    down: Duration,
    ended: Duration,
    planned: Duration,
    unknown: Duration,
    waiting: Duration,
}

impl Sums {
    pub(super) fn new(with_timeline: bool) -> Self {
        let steps = (0..if with_timeline { STEPS } else { 0 }).map(|_| Times::default());
        Self { steps: steps.collect(), ..Self::default() }
    }

    /// Adds a `piece` in which the record has this `state`. Its blind parts are unknown.
    pub(super) fn add(&mut self, state: State, piece: Period, blind: &Blindness, period: Period) {
        if state == State::Absent {
            return;
        }
        self.add_parts(piece, period, |times, part| {
            let seen = blind.seen_time(part);
            times.add(state, seen);
            times.add(State::Unknown, part.length().saturating_sub(seen));
        });
    }

    /// Adds a row of version 0.15.0, from `earliest` on. It does not say when each of its outages
    /// was, so each part gets an even share.
    pub(super) fn add_old(&mut self, row: &Row, earliest: WallTime, period: Period) {
        let span = row.until - row.from;
        let piece = Period { since: row.from.max(earliest), until: row.until };
        let state = if row.planned { State::Planned } else { State::Down };
        self.add_parts(piece, period, |times, part| {
            times.add(state, row.length.min(span).mul_f64(part.length().div_duration_f64(span)));
        });
        self.has_old_rows = true;
    }

    /// Adds the times of `old`, which has only rows of version 0.15.0.
    pub(super) fn add_all_old(&mut self, old: &Self) {
        let steps = self.steps.iter_mut().zip(&old.steps);
        for (times, old) in steps.chain([(&mut self.total, &old.total)]) {
            times.down += old.down;
            times.planned += old.planned;
        }
        self.has_old_rows = true;
    }

    /// Returns whether the subject has existed in the period.
    pub(super) fn has_existed(&self) -> bool {
        let Times { unknown, waiting, .. } = self.total;
        self.has_old_rows || !(self.total.known() + unknown + waiting).is_zero()
    }

    pub(super) fn figure(&self, period: Period) -> Figure {
        let Times { up, down, ended, planned, .. } = self.total;
        let (known, unknown) = (self.total.known(), self.unknown(self.total, period));
        let share = |part: Duration, whole: Duration| {
            (!whole.is_zero() && !self.is_job).then(|| part.div_duration_f64(whole))
        };
        let step = |(times, step): (&Times, Period)| -> Step {
            [times.up, times.down + times.ended, times.planned, self.unknown(*times, step)]
                .map(seconds)
        };
        Figure {
            up_s: seconds(up),
            unplanned_s: seconds(down + ended),
            planned_s: seconds(planned),
            unknown_s: seconds(unknown),
            absent_s: seconds(period.length().saturating_sub(known + unknown)),
            ended_s: seconds(ended),
            count: self.outages,
            // The known time of version 0.15.0 has only outages.
            up_share: share(up, known).filter(|_| !self.has_old_rows),
            up_share_min: share(up, known + unknown),
            up_share_max: share(up + unknown, known + unknown),
            job: self.is_job,
            timeline: self.steps.iter().zip(steps(period, 0)).map(step).collect(),
        }
    }

    /// Returns the unknown time in `period`, which has these `times`.
    fn unknown(&self, times: Times, period: Period) -> Duration {
        let waiting_job = if self.is_job { times.waiting } else { Duration::ZERO };
        if self.has_old_rows {
            // Version 0.15.0 has not recorded when a subject was up, or when it existed.
            period.length().saturating_sub(times.known() + waiting_job)
        } else {
            // A job does not exist between its runs. Any other service may have been needed.
            times.unknown + times.waiting.saturating_sub(waiting_job)
        }
    }

    /// Calls `add` for the part of `piece` in the period, and for its part in each step.
    fn add_parts(&mut self, piece: Period, period: Period, add: impl Fn(&mut Times, Period)) {
        let Some(inside) = period.part(piece.since, piece.until) else { return };
        add(&mut self.total, inside);
        if self.steps.is_empty() {
            return;
        }
        // Most pieces touch only a few steps.
        let elapsed = (inside.since - period.since) * STEPS;
        let first = elapsed.as_millis() / period.length().as_millis();
        let first = u32::try_from(first).unwrap_or(STEPS);
        let touched = steps(period, first).take_while(|step| step.since < inside.until);
        for (times, step) in self.steps.iter_mut().skip(first as usize).zip(touched) {
            if let Some(part) = step.part(inside.since, inside.until) {
                add(times, part);
            }
        }
    }
}

impl Times {
    fn add(&mut self, state: State, time: Duration) {
        let sum = match state {
            State::Absent => return,
            State::Ended => &mut self.ended,
            State::Planned => &mut self.planned,
            State::Down => &mut self.down,
            State::Unknown => &mut self.unknown,
            State::Waiting => &mut self.waiting,
            State::Up => &mut self.up,
        };
        *sum += time;
    }

    fn known(self) -> Duration {
        self.up + self.down + self.ended + self.planned
    }
}

/// Returns the steps of a timeline from the number `first` on.
fn steps(period: Period, first: u32) -> impl Iterator<Item = Period> {
    let begin = move |step: u32| period.since + period.length() * step / STEPS;
    (first..STEPS).map(move |step| Period { since: begin(step), until: begin(step + 1) })
}
