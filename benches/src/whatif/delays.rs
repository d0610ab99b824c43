//! Decides which delays a simulated link gets.

use std::time::Duration;

use crate::course::Course;
use crate::recording::Transit;
use crate::schedule;

/// What is known about the delays of a recording.
pub(super) enum Delays<'a> {
    /// The file has them.
    Stated(&'a Transit),
    /// The sender keeps a schedule, so a late arrival was delayed.
    Inferred,
    /// A late arrival may have been sent late. The link keeps the silence before it, as a blackout.
    Unknown,
}

/// The way of one heartbeat.
#[derive(Clone, Copy, Default)]
pub(super) struct Passage {
    /// How much longer it took than the fastest one.
    pub(super) extra: Duration,
    /// The delays of the link, from the host and to it.
    pub(super) outward: Duration,
    pub(super) back: Duration,
}

impl<'a> Delays<'a> {
    pub(super) fn of(course: &Course, transit: Option<&'a Transit>) -> Self {
        let has_schedule = || schedule::is_kept(&course.trace) && !schedule::wanders(&course.trace);
        match transit {
            Some(transit) => Self::Stated(transit),
            None if has_schedule() => Self::Inferred,
            None => Self::Unknown,
        }
    }

    /// Returns the passage of each arrival of `course`.
    pub(super) fn passages(&self, course: &Course) -> Vec<Passage> {
        match self {
            // A queue in one direction gives the file's silences, and also its round trips.
            Self::Stated(Transit { base, extra }) => {
                let passage = |extra: &Duration| Passage {
                    extra: *extra,
                    outward: *base + *extra,
                    back: *base,
                };
                extra.iter().map(passage).collect()
            }
            // Nothing shows the way back, which may be as bad.
            Self::Inferred => {
                let delays = course.steps().map(|step| Duration::from_nanos(step.delay_ns as u64));
                delays.map(|extra| Passage { extra, outward: extra, back: extra }).collect()
            }
            Self::Unknown => vec![Passage::default(); course.trace.arrivals.len()],
        }
    }
}
