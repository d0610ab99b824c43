//! Answers a question by replaying the lines of the record.
//!
//! The time of a replay grows with the number of changes, and its memory with the number of
//! subjects. A line about what the agent can see costs nothing for each subject.

mod blindness;
mod clocks;
mod fleet;
mod rows;
mod sums;
mod track;
mod unseen;
mod whole;

use std::collections::BTreeSet;
use std::io;

use phi_node::ident::Name;
use phi_node::internal::services::verdict::Who;

use super::files::Reader;
use super::line::{ACCURACY, Line, Sight, View};
use crate::views::outages::{Figure, OutagesView, Row, WallTime, path};
use crate::views::period::Period;
use crate::views::value::seconds;
use clocks::Clocks;
use fleet::{Figures, Fleet, SUBJECTS_MAX};
use rows::{List, Rows};
use unseen::Unseen;

/// The most figures of each kind in an answer, and in one with timelines.
const FIGURES_MAX: usize = 5_000;
const TIMELINES_MAX: usize = 60;

#[derive(Clone, Debug)]
pub(crate) struct Question {
    pub(crate) who: Option<Who>,
    pub(crate) period: Period,
    /// Whether the period begins with the record at the earliest.
    pub(crate) is_within_record: bool,
    /// Words that the name of each figure must contain.
    pub(crate) search: String,
    pub(crate) with_timelines: bool,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum ReplayError {
    #[error(transparent)]
    Unreadable(#[from] io::Error),
    #[error(
        "this period has more than {SUBJECTS_MAX} hosts and services; \
         name a host or a service, or choose a shorter period"
    )]
    TooManySubjects,
}

/// The whole record at one instant.
#[derive(Debug)]
pub(super) struct Source {
    pub(super) file: Reader,
    /// The lines that the file may lack.
    pub(super) recent: Vec<Line>,
    pub(super) now: WallTime,
}

impl Source {
    /// Visits all lines, except perhaps those whose text is not wanted.
    fn read(
        &self,
        is_wanted: &dyn Fn(&str) -> bool,
        mut visit: impl FnMut(Line),
    ) -> io::Result<()> {
        self.file.read(is_wanted, &mut visit)?;
        self.recent.iter().cloned().for_each(visit);
        Ok(())
    }
}

/// Returns the answer of the host `name`.
pub(super) fn answer(
    name: &Name,
    question: &Question,
    source: &Source,
) -> Result<OutagesView, ReplayError> {
    let clocks = Clocks::of(source)?;
    let mut period = question.period;
    if question.is_within_record {
        period = period.part(clocks.record_since(), WallTime::MAX).unwrap_or(period);
    }
    let replay = |drawn| {
        let fleet = Fleet::new(question.who.clone(), period, drawn);
        Replay::new(fleet, period, clocks.record_since(), source.now).run(
            name.clone(),
            source,
            &clocks,
        )
    };
    let mut view = replay(BTreeSet::new())?;
    select_figures(&mut view, question);
    // Timelines of all subjects would need too much memory, and only now are the worst ones known.
    if question.with_timelines {
        let services = view.services.iter().map(|whole| path(None, Some(&whole.service)));
        let parts = view.summary.iter().map(|part| path(Some(&part.host), part.service.as_ref()));
        view = replay(services.chain(parts).collect())?;
        select_figures(&mut view, question);
    }
    Ok(view)
}

/// Keeps the figures that the question asks for. If there are too many, the worst ones stay.
fn select_figures(view: &mut OutagesView, question: &Question) {
    let search = question.search.to_lowercase();
    let is_found = |host: Option<&Name>, service: Option<&Name>| {
        search.split_whitespace().all(|word| path(host, service).to_lowercase().contains(word))
    };
    view.services.retain(|whole| is_found(None, Some(&whole.service)));
    view.summary.retain(|part| is_found(Some(&part.host), part.service.as_ref()));
    let room = if question.with_timelines { TIMELINES_MAX } else { FIGURES_MAX };
    view.figures_left_out = keep_worst(&mut view.services, room, |whole| &whole.figure)
        + keep_worst(&mut view.summary, room, |part| &part.figure);
}

/// Shortens `list` to `room` entries, and keeps their order. Returns how many it has dropped.
fn keep_worst<T>(list: &mut Vec<T>, room: usize, figure: impl Fn(&T) -> &Figure) -> usize {
    let mut ranks: Vec<(usize, &Figure)> = list.iter().map(figure).enumerate().collect();
    ranks.sort_by(|(_, one), (_, other)| one.worse_first(other));
    let dropped: BTreeSet<usize> = ranks.iter().skip(room).map(|(index, _)| *index).collect();
    let mut indices = 0..;
    list.retain(|_| indices.next().is_some_and(|index| !dropped.contains(&index)));
    dropped.len()
}

/// One pass through the record.
#[derive(Debug)]
struct Replay {
    period: Period,
    now: WallTime,
    /// The time of the last line.
    at: WallTime,
    /// Whether the last view has made the replay forget all subjects.
    is_reset: bool,
    unseen: Unseen,
    fleet: Fleet,
    rows: Rows,
    has_old_rows: bool,
}

impl Replay {
    fn new(fleet: Fleet, period: Period, record_since: WallTime, now: WallTime) -> Self {
        Self {
            period,
            now,
            at: WallTime::EPOCH,
            is_reset: true,
            unseen: Unseen::new(period, record_since),
            fleet,
            rows: Rows::new(period),
            has_old_rows: false,
        }
    }

    fn run(
        mut self,
        name: Name,
        source: &Source,
        clocks: &Clocks,
    ) -> Result<OutagesView, ReplayError> {
        let mut correct = clocks.corrector();
        source.read(&|_| true, |line| self.add(correct(&line), line))?;
        self.unseen.finish(self.now, &mut self.rows);
        let unseen_s = seconds(self.fleet.unseen_time());
        let Figures { services, summary } = self.fleet.finish(self.now, &mut self.rows)?;
        Ok(OutagesView {
            name,
            since: self.period.since,
            until: self.period.until,
            left_out: self.rows.left_out(),
            outages: self.rows.take(List::Outages),
            service_outages: self.rows.take(List::ServiceOutages),
            unknown: self.rows.take(List::Unknown),
            unseen: self.rows.take(List::Unseen),
            unseen_s,
            services,
            summary,
            figures_left_out: 0,
            has_old_rows: self.has_old_rows,
            gap: None,
        })
    }

    /// Adds the next line, which was written `at` that time. A wrong clock cannot turn time back,
    /// or move it into the future.
    fn add(&mut self, at: WallTime, line: Line) {
        let is_misdated = at > self.now + ACCURACY;
        if is_misdated {
            self.set_view(&View::blind(Sight::ClockStep, self.at));
        } else if !matches!(line, Line::Old(_)) {
            self.at = at.min(self.now).max(self.at);
        }
        match line {
            Line::Change(change) => self.fleet.apply(&change, self.at, &mut self.rows),
            Line::View(_) if is_misdated => {}
            Line::View(view) => self.set_view(&view),
            Line::Old(row) => self.add_old(row),
        }
    }

    fn set_view(&mut self, view: &View) {
        self.fleet.set_view(view, self.at, &mut self.rows);
        self.unseen.set_view(view, self.at, &mut self.rows);
        self.is_reset = view.is_reset();
    }

    /// Adds a row of version 0.15.0. All time of that version is unseen, apart from these rows.
    fn add_old(&mut self, row: Row) {
        if !self.is_reset {
            self.set_view(&View::reset());
        }
        let is_gap = row.host.is_none() && row.reason == Sight::NotRecorded.reason_and_why().0;
        if is_gap || row.length.is_zero() || !self.period.touches(row.from, row.until, false) {
            return;
        }
        self.has_old_rows = true;
        if row.host.is_none() {
            self.rows.add(List::Unseen, row);
        } else if self.fleet.add_old(&row, self.at) {
            self.rows.add(List::Outages, row);
        }
    }
}
