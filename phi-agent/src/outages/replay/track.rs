//! Turns the states of one subject into its sums and its episodes.

use std::rc::Rc;
use std::time::Duration;

use super::blindness::Blindness;
use super::sums::Sums;
use crate::outages::line::{ACCURACY, State, Status};
use crate::views::outages::{ROW_MIN, Row, WallTime};
use crate::views::period::Period;

/// Outages with the same cause that are less than this apart make one row.
pub(super) const MERGED_WITHIN: Duration = Duration::from_mins(1);

#[derive(Debug)]
pub(super) struct Track {
    /// Its last change. That does not hold while the agent is blind.
    status: Rc<Status>,
    /// The time up to which all is counted.
    counted_until: WallTime,
    /// The last time at which its state was known.
    known_until: Option<WallTime>,
    /// The last outage and the last unknown time. A later piece can still join them.
    outage: Option<Episode>,
    doubt: Option<Episode>,
    /// Whether the outage that goes on is in the number of outages.
    is_counted: bool,
    pub(super) sums: Sums,
}

/// A time in which a subject was not up, for one cause. It may become a row.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(super) struct Episode {
    pub(super) status: Rc<Status>,
    pub(super) from: WallTime,
    pub(super) from_is_bound: bool,
    pub(super) until: WallTime,
    pub(super) until_is_bound: bool,
    /// Whether no other state has been seen since.
    pub(super) is_ongoing: bool,
    pub(super) count: u32,
    /// The time in which the state was seen.
    pub(super) length: Duration,
}

/// What a track needs to count.
pub(super) struct Context<'a> {
    pub(super) period: Period,
    pub(super) blind: &'a Blindness,
    /// Gets each episode that nothing can join any more.
    pub(super) finished: &'a mut dyn FnMut(Episode),
}

impl Track {
    /// Returns the track of a subject that has not existed so far.
    pub(super) fn new(with_timeline: bool) -> Self {
        Self {
            status: Rc::default(),
            counted_until: WallTime::EPOCH,
            known_until: None,
            outage: None,
            doubt: None,
            is_counted: false,
            sums: Sums::new(with_timeline),
        }
    }

    pub(super) fn state(&self) -> State {
        self.status.state
    }

    /// Gives it this `status` from `at` on.
    pub(super) fn set(&mut self, status: &Rc<Status>, at: WallTime, context: &mut Context<'_>) {
        self.count_until(at, context);
        if self.state() == State::Absent && status.state != State::Absent {
            // What is there when the agent sees again may have been there all the time.
            self.status = Rc::new(Status::plain(State::Unknown));
            self.count_until(at, context);
        }
        // The last word holds for all periods, so that they agree. What is gone says nothing.
        if status.state != State::Absent {
            self.sums.is_job = status.is_job;
        }
        self.status = Rc::clone(status);
    }

    /// Adds a row of version 0.15.0, from `earliest` on.
    pub(super) fn add_old(&mut self, row: &Row, earliest: WallTime, period: Period) {
        self.sums.add_old(row, earliest, period);
        if !row.planned {
            // An outage that is seen before and after a change of the version is one outage.
            let goes_on = self.is_counted && (row.from_is_bound || row.from < earliest);
            self.sums.outages += u64::from(row.count.saturating_sub(goes_on.into()));
            self.is_counted = row.until_is_bound;
        }
    }

    /// Counts the time up to `until`, with its last status.
    pub(super) fn count_until(&mut self, until: WallTime, context: &mut Context<'_>) {
        // A subject is only known to be absent up to the time at which the agent went blind.
        let blind_since = || context.blind.lasts_until(until).unwrap_or(until);
        let until = if self.state() == State::Absent { blind_since() } else { until };
        if until <= self.counted_until {
            return;
        }
        let piece = Period { since: std::mem::replace(&mut self.counted_until, until), until };
        self.sums.add(self.state(), piece, context.blind, context.period);
        let Some(seen) = context.blind.trim(piece) else { return };
        if self.state() == State::Unknown {
            self.add_doubt(seen, context);
        } else {
            self.add_known(seen, context);
        }
    }

    /// Gives up the episodes that nothing can join any more `at` that time.
    pub(super) fn release(&mut self, at: WallTime, context: &mut Context<'_>) {
        // Nearly all tracks are like this, and their time can be counted later.
        if self.state() == State::Up && self.outage.is_none() && self.doubt.is_none() {
            return;
        }
        self.count_until(at, context);
        let limit = at - MERGED_WITHIN;
        for slot in [&mut self.outage, &mut self.doubt] {
            finish(slot.take_if(|last| !last.is_ongoing && last.until < limit), context);
        }
    }

    /// Counts the time up to `now`, and gives up all episodes.
    pub(super) fn finish(&mut self, now: WallTime, context: &mut Context<'_>) {
        self.count_until(now, context);
        if let Some(outage) = self.outage.as_mut().filter(|outage| outage.is_ongoing) {
            outage.until_is_bound = now - outage.until > ACCURACY;
        }
        finish(self.outage.take(), context);
        finish(self.doubt.take(), context);
    }

    fn add_doubt(&mut self, seen: Period, context: &mut Context<'_>) {
        if !self.status.why.is_empty() {
            let piece = Episode::new(&self.status, seen, context.blind);
            finish(piece.follow(&mut self.doubt), context);
        }
    }

    fn add_known(&mut self, seen: Period, context: &mut Context<'_>) {
        let known_until = self.known_until.replace(seen.until);
        let follows_doubt = known_until.is_none_or(|until| seen.since - until > ACCURACY);
        if let Some(doubt) = &mut self.doubt {
            doubt.is_ongoing = false;
        }
        if let Some(outage) = self.outage.as_mut().filter(|outage| outage.is_ongoing) {
            // An outage that is seen before and after a doubt is one outage.
            outage.is_ongoing = outage.status == self.status;
            outage.until_is_bound = follows_doubt;
        }
        if !self.state().is_out() {
            self.is_counted = false;
            return;
        }
        let inside = context.period.part(seen.since, seen.until);
        let is_inside = inside.is_some_and(|inside| !context.blind.seen_time(inside).is_zero());
        if is_inside && self.state().is_unplanned() && !self.is_counted {
            self.sums.outages += 1;
            self.is_counted = true;
        }
        let piece = Episode::new(&self.status, seen, context.blind);
        finish(Episode { from_is_bound: follows_doubt, ..piece }.follow(&mut self.outage), context);
    }
}

impl Episode {
    fn new(status: &Rc<Status>, seen: Period, blind: &Blindness) -> Self {
        Self {
            status: Rc::clone(status),
            from: seen.since,
            from_is_bound: false,
            until: seen.until,
            until_is_bound: false,
            is_ongoing: true,
            count: 1,
            length: blind.seen_time(seen),
        }
    }

    /// Returns whether it is too small for a row.
    fn is_minor(&self) -> bool {
        !self.status.state.is_unplanned() && self.length < ROW_MIN
    }

    /// Joins the `last` episode, or takes its place and returns it.
    fn follow(self, last: &mut Option<Self>) -> Option<Self> {
        let joins = |last: &&mut Self| {
            // A moment that gets no row must not date back one that does.
            let would_misdate = last.is_minor() && !self.is_minor();
            let is_near = self.from - last.until < MERGED_WITHIN && !would_misdate;
            last.status == self.status && (last.is_ongoing || is_near)
        };
        let Some(joined) = last.as_mut().filter(joins) else {
            return last.replace(self).map(|last| Self { is_ongoing: false, ..last });
        };
        joined.count = joined.count.saturating_add(u32::from(!joined.is_ongoing));
        joined.length += self.length;
        (joined.until, joined.until_is_bound, joined.is_ongoing) = (self.until, false, true);
        None
    }
}

/// Hands on an episode, unless it is too small for a row or lies outside the period.
fn finish(episode: Option<Episode>, context: &mut Context<'_>) {
    let Some(episode) = episode else { return };
    let is_inside = context.period.touches(episode.from, episode.until, episode.is_ongoing);
    if is_inside && !episode.is_minor() {
        (context.finished)(episode);
    }
}
