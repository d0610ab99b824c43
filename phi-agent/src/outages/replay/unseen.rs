//! The rows for the time in which the agent could not see the other hosts.

use super::rows::{List, Rows};
use crate::outages::line::{Sight, View};
use crate::views::outages::{Row, WallTime};
use crate::views::period::Period;

#[derive(Debug)]
pub(super) struct Unseen {
    period: Period,
    record_since: WallTime,
    /// The last row. It is ongoing while the agent is blind.
    last: Row,
}

impl Unseen {
    pub(super) fn new(period: Period, record_since: WallTime) -> Self {
        Self { period, record_since, last: row(Sight::NotRecorded, WallTime::EPOCH) }
    }

    /// Takes note of what the agent can see from `at` on.
    pub(super) fn set_view(&mut self, view: &View, at: WallTime, rows: &mut Rows) {
        if self.last.ongoing {
            (self.last.until, self.last.ongoing) = (at, false);
        }
        if view.sight == Sight::All {
            return;
        }
        let next = row(view.sight, at);
        if self.last.until == at && self.last.reason == next.reason {
            self.last.ongoing = true;
        } else {
            let last = std::mem::replace(&mut self.last, next);
            self.add(last, rows);
        }
        if self.last.silent.len() < view.silent.len() {
            self.last.silent.clone_from(&view.silent);
        }
    }

    pub(super) fn finish(mut self, now: WallTime, rows: &mut Rows) {
        let mut last = std::mem::take(&mut self.last);
        if last.ongoing {
            last.until = now;
        }
        self.add(last, rows);
    }

    fn add(&self, mut row: Row, rows: &mut Rows) {
        // The time before the first line begins in 1970.
        if row.from == WallTime::EPOCH {
            row.from_is_bound = self.period.since != self.record_since;
            row.from = self.period.since;
        }
        row.length = row.until - row.from;
        if !row.length.is_zero() {
            rows.add(List::Unseen, row);
        }
    }
}

fn row(sight: Sight, from: WallTime) -> Row {
    let (reason, why) = sight.reason_and_why();
    Row {
        from,
        ongoing: true,
        count: 1,
        planned: sight == Sight::AgentStopped,
        reason: reason.to_owned(),
        why: why.to_owned(),
        ..Row::default()
    }
}
