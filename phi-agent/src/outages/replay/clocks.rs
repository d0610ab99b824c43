//! Corrects the lines that were written by a clock that was fast.
//!
//! If the wall clock goes back by an hour, the lines before that step overlap the next hour. One of
//! the two hours would get lost, with its outages. So the last clock of each process counts as
//! right, and its earlier lines move back by the steps that follow them. A step forward moves no
//! line, because a suspend looks the same.

use std::cell::Cell;
use std::io;
use std::time::Duration;

use super::Source;
use crate::outages::line::{Line, Sight};
use crate::views::outages::WallTime;

#[derive(Debug)]
pub(super) struct Clocks {
    /// How fast the clock was for each view, and for the changes after that view.
    errors: Vec<Duration>,
    /// The time of the first line that says anything, and the number of views up to that line.
    start: Option<(WallTime, usize)>,
}

impl Clocks {
    pub(super) fn of(source: &Source) -> io::Result<Self> {
        let (mut views, start) = (Vec::new(), Cell::new(None));
        source.read(&|text| start.get().is_none() || Line::may_be_view(text), |line| {
            if let Line::View(view) = &line {
                views.push((view.is_end(), view.step_ms.unwrap_or(0)));
            }
            start.update(|first| first.or_else(|| Some((begin_of(&line)?, views.len()))));
        })?;
        let mut errors = Vec::with_capacity(views.len());
        let mut later_steps_ms = 0_i64;
        for (is_end, step_ms) in views.into_iter().rev() {
            later_steps_ms = if is_end { 0 } else { later_steps_ms.saturating_add(step_ms) };
            errors.push(Duration::from_millis(later_steps_ms.min(0).unsigned_abs()));
        }
        errors.reverse();
        Ok(Self { errors, start: start.get() })
    }

    /// Returns when the record begins.
    pub(super) fn record_since(&self) -> WallTime {
        self.start.map_or_default(|(at, views)| at - self.error_after(views))
    }

    /// Returns a function that gets each line in turn, and returns its corrected time.
    pub(super) fn corrector(&self) -> impl FnMut(&Line) -> WallTime {
        let mut views = 0;
        move |line| {
            views += usize::from(matches!(line, Line::View(_)));
            line.at() - self.error_after(views)
        }
    }

    fn error_after(&self, views: usize) -> Duration {
        views.checked_sub(1).and_then(|last| self.errors.get(last)).copied().unwrap_or_default()
    }
}

/// Returns since when `line` shows that there was a record.
fn begin_of(line: &Line) -> Option<WallTime> {
    match line {
        Line::View(view) if view.is_reset() => None,
        Line::Old(row) if row.reason == Sight::NotRecorded.reason_and_why().0 => {
            // Version 0.15.0 has a row for the time before its first start.
            Some(row.until)
        }
        Line::Old(row) => Some(row.from),
        Line::View(_) | Line::Change(_) => Some(line.at()),
    }
}
