//! The figures that a row of the table can have a goal for.
//!
//! In most rows, the fault concerns member 1, the subject.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use super::Summary;
use crate::sim::history::{Change, Moment, State};
use crate::sim::outcome::{Death, Outcome};

/// A figure that is read from each run.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Figure {
    /// The name in the table.
    pub name: &'static str,
    /// How the values of all runs become one.
    pub summary: Summary,
    /// Reads the value. `None` means that the event never happened.
    pub(super) read: fn(&Run<'_>) -> Option<f64>,
}

/// The member that the fault concerns.
const SUBJECT: usize = 1;

/// All figures, in the order in which a row shows them.
pub(super) const FIGURES: &[Figure] = &[
    figure("last to notice", Summary::Median, last_to_notice),
    figure("last to be warned", Summary::Median, last_to_be_warned),
    figure("all-clear after the pause", Summary::Median, all_clear),
    figure("last cross pair", Summary::Median, last_cross_pair),
    figure("full view after the heal", Summary::Median, healed),
    figure("downs after the heal", Summary::Sum, |run| {
        Some(count(run.downs().filter(|(at, _)| *at > run.fault.end)))
    }),
    // Changes to down by the subject itself.
    figure("blamed by it", Summary::Sum, |run| {
        Some(count(run.downs().filter(|(_, change)| change.observer == SUBJECT)))
    }),
    // Changes to down about other members than the subject.
    figure("others blamed", Summary::Sum, |run| {
        Some(count(run.downs().filter(|(_, change)| change.subject != SUBJECT)))
    }),
    figure("all see it alive again", Summary::Median, back),
    figure("full view", Summary::Median, full_view),
    figure("majority after the restart", Summary::Median, |run| {
        run.outcome.majority_after_s.first().copied()
    }),
    // For rows in which no member dies: every change to down is wrong.
    figure("reported down", Summary::Sum, |run| Some(count(run.downs()))),
    figure("runs with a false down", Summary::Share, |run| Some(count(run.downs()))),
    // Members that ran undisturbed and could be reached.
    figure("false downs", Summary::Sum, |run| Some(whole(run.outcome.false_downs))),
    figure("warnings per member-hour", Summary::Mean, warnings_per_member_hour),
    figure("suspected", Summary::Sum, |run| Some(whole(run.outcome.false_suspects))),
    figure("suspected while it runs", Summary::Sum, |run| Some(whole(run.outcome.false_suspects))),
    figure("bytes a second", Summary::Mean, |run| Some(run.outcome.bytes_per_node_s)),
    figure("kB above idle", Summary::Mean, |run| {
        let extra_bytes_s = run.outcome.bytes_per_node_s - (run.idle_bytes_s)();
        Some(extra_bytes_s * run.measured_s / 1e3)
    }),
    // For rows that measure from the start.
    figure("kB per member", Summary::Mean, |run| {
        Some(run.outcome.bytes_per_node_s * run.outcome.simulated_s / 1e3)
    }),
];

const fn figure(name: &'static str, summary: Summary, read: fn(&Run<'_>) -> Option<f64>) -> Figure {
    Figure { name, summary, read }
}

/// A run, as figures see it.
pub(super) struct Run<'a> {
    pub(super) outcome: &'a Outcome,
    pub(super) story: &'a [Moment],
    /// When the first fault begins and ends (s).
    pub(super) fault: Range<f64>,
    /// For how long traffic counts (s).
    pub(super) measured_s: f64,
    /// Runs the same seed without faults, and returns what each member sends then (B/s).
    pub(super) idle_bytes_s: &'a dyn Fn() -> f64,
}

impl Run<'_> {
    /// Returns all changes of a member's state, with their times (s).
    fn changes(&self) -> impl Iterator<Item = (f64, &Change)> {
        self.story.iter().filter_map(|moment| match moment {
            Moment::Change(change) => {
                Some((Duration::from_nanos(change.at.as_nanos()).as_secs_f64(), change))
            }
            Moment::Fault { .. } => None,
        })
    }

    /// Returns the changes to `down` since the fault began.
    fn downs(&self) -> impl Iterator<Item = (f64, &Change)> {
        self.changes().filter(|(at, change)| *at >= self.fault.start && change.state == State::Down)
    }

    /// Returns the time from the fault to the last pair, if there are `expected` pairs. Only the
    /// first change of each pair counts.
    fn last_of<'a>(
        &self,
        changes: impl Iterator<Item = (f64, &'a Change)>,
        expected: usize,
    ) -> Option<f64> {
        let mut pairs = BTreeMap::new();
        for (at, change) in changes {
            pairs.entry((change.observer, change.subject)).or_insert(at);
        }
        let last = pairs.values().copied().max_by(f64::total_cmp)?;
        (pairs.len() == expected).then_some(last - self.fault.start)
    }
}

/// Returns the time until all others know of every death. If no member died, the time until all
/// others report the subject down.
fn last_to_notice(run: &Run<'_>) -> Option<f64> {
    if run.outcome.deaths.is_empty() {
        let downs = run.downs().filter(|(_, change)| change.subject == SUBJECT);
        return run.last_of(downs, run.outcome.nodes - 1);
    }
    let times = run.outcome.deaths.iter().map(Death::last_s);
    times.collect::<Option<Vec<f64>>>()?.into_iter().max_by(f64::total_cmp)
}

/// Returns the time from the only death until all others have raised the level of that member, by a
/// warning or by a change of its state.
fn last_to_be_warned(run: &Run<'_>) -> Option<f64> {
    let death = run.outcome.deaths.first()?;
    let warnings = run.outcome.warnings.iter().filter(|it| it.subject == death.subject);
    let warnings = warnings.map(|it| (it.observer, it.from.as_secs_f64()));
    let changes = run.changes().filter(|(_, change)| change.subject == death.subject);
    let changes = changes.map(|(at, change)| (change.observer, at));
    let mut first = BTreeMap::new();
    for (observer, at) in warnings.chain(changes).filter(|(_, at)| *at >= death.at_s) {
        first.entry(observer).and_modify(|known| *known = at.min(*known)).or_insert(at);
    }
    let last = first.values().copied().max_by(f64::total_cmp)?;
    (first.len() == death.observers).then_some(last - death.at_s)
}

/// Returns the time from the end of the fault until no member holds a warning about the subject.
fn all_clear(run: &Run<'_>) -> Option<f64> {
    let warnings = run.outcome.warnings.iter().filter(|it| it.subject == SUBJECT);
    let ends: Vec<Duration> = warnings.map(|it| it.until).collect::<Option<_>>()?;
    Some(ends.into_iter().max()?.as_secs_f64() - run.fault.end)
}

/// Returns how often in an hour one member sees another one come under a warning.
fn warnings_per_member_hour(run: &Run<'_>) -> Option<f64> {
    let nodes = run.outcome.nodes;
    let pair_hours =
        whole((nodes * nodes.checked_sub(1)?) as u64) * run.outcome.simulated_s / 3_600.0;
    Some(count(run.outcome.warnings.iter()) / pair_hours)
}

/// Returns the time until every member reports down every member of the other half.
fn last_cross_pair(run: &Run<'_>) -> Option<f64> {
    let nodes = run.outcome.nodes;
    let half = nodes.div_ceil(2);
    let downs = run.downs().filter(|(at, change)| {
        *at < run.fault.end && (change.observer < half) != (change.subject < half)
    });
    run.last_of(downs, 2 * half * (nodes - half))
}

/// Returns the time from the end of the fault until every member reports every other one alive, for
/// good.
fn healed(run: &Run<'_>) -> Option<f64> {
    let mut last_states = BTreeMap::new();
    let mut last = run.fault.end;
    for (at, change) in run.changes() {
        last_states.insert((change.observer, change.subject), change.state);
        last = if at > run.fault.end { at } else { last };
    }
    let nodes = run.outcome.nodes;
    let alive = last_states.values().filter(|state| **state == State::Alive).count();
    (alive == nodes * (nodes - 1)).then_some(last - run.fault.end)
}

/// Returns the time from the end of the fault until every member that missed the subject reports it
/// alive.
fn back(run: &Run<'_>) -> Option<f64> {
    let mut missed_by = BTreeSet::new();
    let mut last = run.fault.end;
    for (at, change) in run.changes().filter(|(_, change)| change.subject == SUBJECT) {
        if change.state == State::Alive && missed_by.remove(&change.observer) {
            last = at;
        } else if change.state != State::Alive {
            missed_by.insert(change.observer);
        }
    }
    missed_by.is_empty().then_some(last - run.fault.end)
}

/// Returns the time until every member has reported every other one alive once.
fn full_view(run: &Run<'_>) -> Option<f64> {
    let nodes = run.outcome.nodes;
    let alive = run.changes().filter(|(_, change)| change.state == State::Alive);
    run.last_of(alive, nodes * (nodes - 1))
}

fn count<T>(all: impl Iterator<Item = T>) -> f64 {
    whole(all.count() as u64)
}

#[expect(clippy::cast_precision_loss, reason = "events, far below 2⁵³")]
const fn whole(number: u64) -> f64 {
    number as f64
}
