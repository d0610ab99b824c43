//! Makes the answer about a period from the rows of the record. It keeps only the newest rows, so
//! its memory does not grow with the record.

use std::collections::BTreeMap;
use std::time::Duration;

use phi_node::ident::Name;
use phi_node::internal::services::verdict::Who;

use super::look::Subject;
use super::unseen::Unseen;
use crate::views::outages::{OutagesView, Row, Summary, WallTime};
use crate::views::period::Period;
use crate::views::value::seconds;

/// The most rows of each kind in an answer.
const ROWS_MAX: usize = 500;

/// An answer in the making. It needs all unseen time first, and then all outages.
#[derive(Debug)]
pub(super) struct Report {
    who: Option<Who>,
    period: Period,
    now: WallTime,
    /// The unseen parts of the period, each by its beginning. They do not overlap.
    unseen_parts: BTreeMap<WallTime, WallTime>,
    /// The beginning of unseen time that a wrong clock has ended in the future.
    misdated: Option<WallTime>,
    unseen: Newest,
    outages: Newest,
    sums: BTreeMap<Subject, Sums>,
}

#[derive(Debug, Default)]
struct Sums {
    count: u64,
    unplanned_s: f64,
    planned_s: f64,
    seen_s: f64,
}

/// The rows that began last, by their beginning and their number.
#[derive(Debug, Default)]
struct Newest {
    rows: BTreeMap<(WallTime, usize), Row>,
    left_out: usize,
}

impl Newest {
    fn add(&mut self, row: Row) {
        self.rows.insert((row.from, self.rows.len() + self.left_out), row);
        if self.rows.len() > ROWS_MAX {
            self.rows.pop_first();
            self.left_out += 1;
        }
    }
}

impl Report {
    pub(super) fn new(who: Option<Who>, period: Period, now: WallTime) -> Self {
        Self {
            who,
            period,
            now,
            unseen_parts: BTreeMap::new(),
            misdated: None,
            unseen: Newest::default(),
            outages: Newest::default(),
            sums: BTreeMap::new(),
        }
    }

    pub(super) const fn now(&self) -> WallTime {
        self.now
    }

    /// Adds a row without a host. These must come in the order in which they were recorded.
    pub(super) fn add_unseen(&mut self, mut row: Row) {
        if let Some(from) = self.misdated.take() {
            self.mark_unseen(from, row.from);
        }
        if row.until > self.now {
            // It has really ended by the time that the clock was corrected, which is the next row.
            self.misdated = Some(row.from);
            return;
        }
        self.mark_unseen(row.from, row.until);
        if !self.touches(&row) {
            return;
        }
        // The time before the first row begins in 1970.
        if Unseen::NotRecorded.is_reason_of(&row) && row.from < self.period.since {
            (row.from, row.from_is_bound) = (self.period.since, true);
            row.length = row.until - row.from;
        }
        self.unseen.add(row);
    }

    pub(super) fn add_outage(&mut self, row: Row) {
        if !self.touches(&row) {
            return;
        }
        let (from, until) = (row.from.max(self.period.since), row.until.min(self.period.until));
        let inside = until - from;
        let seen = inside.saturating_sub(self.unseen_between(from, until));
        // A row does not say when in its time each of several outages was.
        let span = (row.until - row.from).max(row.length);
        let density =
            if row.count > 1 && !span.is_zero() { row.length.div_duration_f64(span) } else { 1.0 };
        let part = |time: Duration| (seconds(time) * density).min(seconds(row.length));
        let is_whole = (from, until) == (row.from, row.until);
        let length_s = if is_whole { seconds(row.length) } else { part(inside) };

        let is_asked = |(host, service): &(&Name, Option<&Name>)| {
            self.who.as_ref().is_none_or(|who| who.covers(host, *service))
        };
        let mut is_meant = false;
        for (host, service) in row.subjects().filter(is_asked) {
            let sums = self.sums.entry((host.clone(), service.cloned())).or_default();
            sums.count += u64::from(row.count);
            sums.seen_s += part(seen);
            *if row.planned { &mut sums.planned_s } else { &mut sums.unplanned_s } += length_s;
            is_meant = true;
        }
        if is_meant {
            self.outages.add(row);
        }
    }

    /// Returns the answer of the host `name`.
    pub(super) fn finish(mut self, name: Name, gap: Option<String>) -> OutagesView {
        if let Some(from) = self.misdated.take() {
            self.mark_unseen(from, self.now);
        }
        let Period { since, until } = self.period;
        let unseen = self.unseen_between(since, until);
        let seen_s = seconds(self.period.length().saturating_sub(unseen));
        let to_millis = |seconds: f64| (seconds * 1e3).round() / 1e3;
        let summary = self.sums.into_iter().map(|((host, service), sums)| Summary {
            host,
            service,
            count: sums.count,
            unplanned_s: to_millis(sums.unplanned_s),
            planned_s: to_millis(sums.planned_s),
            up_share: (seen_s > 0.0).then(|| (1.0 - sums.seen_s / seen_s).max(0.0)),
        });
        OutagesView {
            name,
            since,
            until,
            left_out: self.outages.left_out + self.unseen.left_out,
            outages: self.outages.rows.into_values().collect(),
            unseen: self.unseen.rows.into_values().collect(),
            unseen_s: seconds(unseen),
            summary: summary.collect(),
            gap,
        }
    }

    /// An outage that is not known to have ended belongs to each later period.
    fn touches(&self, row: &Row) -> bool {
        row.from <= self.period.until && (row.until >= self.period.since || row.ongoing)
    }

    fn mark_unseen(&mut self, from: WallTime, until: WallTime) {
        let (mut from, mut until) = (from.max(self.period.since), until.min(self.period.until));
        if from >= until {
            return;
        }
        // Joins all parts that it touches.
        while let Some((&begin, &end)) = self.unseen_parts.range(..=until).next_back()
            && end >= from
        {
            self.unseen_parts.remove(&begin);
            (from, until) = (from.min(begin), until.max(end));
        }
        self.unseen_parts.insert(from, until);
    }

    fn unseen_between(&self, from: WallTime, until: WallTime) -> Duration {
        let parts = self.unseen_parts.range(..until).rev().take_while(|(_, end)| **end > from);
        parts.map(|(begin, end)| until.min(*end) - from.max(*begin)).sum()
    }
}
