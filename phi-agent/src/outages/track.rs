//! The rows of one subject that can still change.
//!
//! Each outage is a *piece* at first. A piece stays open until a minute after its end, because the
//! next outage may join it. Lengths are measured on the monotonic clock, so a step of the wall
//! clock changes none.

use std::time::Duration;

use phi_core::Timestamp;

use crate::views::outages::{Row, WallTime};

/// Outages that are less than this apart make one row.
const MERGED_WITHIN: Duration = Duration::from_mins(1);

/// One instant on both clocks.
#[derive(Clone, Copy, Debug)]
pub(super) struct Moment {
    pub(super) mono: Timestamp,
    pub(super) wall: WallTime,
}

/// The open pieces of one subject, the oldest first. Only the last one can be ongoing.
#[derive(Clone, Debug, Default)]
pub(super) struct Track {
    pub(super) pieces: Vec<Row>,
    /// Whether the host has outlived its agent in the last piece.
    pub(super) has_host_answered: bool,
    /// When the last piece was last extended, unless an earlier process did that.
    extended_at: Option<Timestamp>,
}

impl Track {
    pub(super) fn ongoing(&mut self) -> Option<&mut Row> {
        self.pieces.last_mut().filter(|piece| piece.ongoing)
    }

    /// Adds a piece that lasts until `now`. It cannot begin before the last one has ended.
    pub(super) fn begin(&mut self, piece: Row, now: Moment) {
        let last_end = self.pieces.last().map(|last| last.until).filter(|end| *end <= now.wall);
        let from = piece.from.max(last_end.unwrap_or_default());
        self.pieces.push(Row { from, length: now.wall - from, ongoing: true, ..piece });
        self.has_host_answered = false;
        self.extended_at = Some(now.mono);
    }

    /// Gives the ongoing piece the reason of `better`, and its beginning if that is earlier.
    pub(super) fn explain(&mut self, better: Row) {
        let last_end = self.pieces.iter().rfind(|piece| !piece.ongoing).map(|last| last.until);
        let Some(piece) = self.ongoing() else { return };
        let from = better.from.max(last_end.unwrap_or_default()).min(piece.from);
        piece.length = piece.length.saturating_add(piece.from - from);
        (piece.from, piece.reason, piece.why) = (from, better.reason, better.why);
    }

    /// Records that the ongoing piece has lasted until `now`, also through any unseen time.
    pub(super) fn extend(&mut self, now: Moment) {
        let extended_at = self.extended_at;
        let Some(piece) = self.ongoing() else { return };
        // Only the wall clock knows how long the agent was off.
        let elapsed = extended_at.map_or_else(|| now.wall - piece.until, |then| now.mono - then);
        piece.length = piece.length.saturating_add(elapsed);
        (piece.until, piece.until_is_bound) = (now.wall.max(piece.from), false);
        self.extended_at = Some(now.mono);
    }

    /// The same without new evidence: only if the agent would have seen the end.
    pub(super) fn go_on(&mut self, now: Moment) {
        if self.ongoing().is_some_and(|piece| !piece.until_is_bound) {
            self.extend(now);
        }
    }

    pub(super) fn lose_sight(&mut self) {
        if let Some(piece) = self.ongoing() {
            piece.until_is_bound = true;
        }
    }

    /// Ends the ongoing piece. Returns whether there was one.
    pub(super) fn end(&mut self, now: Moment) -> bool {
        self.go_on(now);
        self.ongoing().map(|piece| piece.ongoing = false).is_some()
    }

    /// Merges the pieces that have ended. Removes the rows that no later piece can join.
    pub(super) fn take_final(&mut self, now: WallTime) -> Vec<Row> {
        // It stays apart, because it may be taken back.
        let ongoing = self.pieces.pop_if(|piece| piece.ongoing);
        let mut rows = merged(std::mem::take(&mut self.pieces));
        // After a step back of the clock, a row can lie in the future.
        let is_recent = |last: &mut Row| (now - last.until).max(last.until - now) < MERGED_WITHIN;
        let may_grow = |last: &mut Row| ongoing.as_ref().is_some_and(|next| joins(last, next));
        self.pieces.extend(rows.pop_if(|last| is_recent(last) || may_grow(last)));
        self.pieces.extend(ongoing);
        rows
    }
}

fn joins(row: &Row, next: &Row) -> bool {
    let is_alike =
        if row.host.is_some() { row.planned == next.planned } else { row.reason == next.reason };
    is_alike && next.from >= row.from && next.from - row.until < MERGED_WITHIN
}

/// Returns the rows that these pieces of one subject make.
pub(super) fn merged(mut pieces: Vec<Row>) -> Vec<Row> {
    pieces.dedup_by(|next, row| {
        if !joins(row, next) {
            return false;
        }
        row.count = row.count.saturating_add(next.count);
        row.length = row.length.saturating_add(next.length);
        (row.until, row.until_is_bound, row.ongoing) =
            (next.until, next.until_is_bound, next.ongoing);
        row.services.append(&mut next.services);
        true
    });
    pieces
}
