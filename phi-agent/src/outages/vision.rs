//! Follows what the agent can see: nothing in a pause, its own host while it runs, and the other
//! hosts once it has held a majority for a while.

use std::time::Duration;

use phi_core::Timestamp;

use super::line::{ACCURACY, Sight, Subject, View};
use super::look::Look;
use crate::views::outages::WallTime;

/// The most silent hosts that a line names.
const SILENT_MAX: usize = 100;

/// An unchanged view is repeated this often. If the file of open lines gets lost, that line still
/// shows how long the agent has run.
const REPEAT_INTERVAL: Duration = Duration::from_hours(1);

/// The observers of a host measure its silence a little differently.
const MARGIN: Duration = Duration::from_secs(1);

/// One instant on both clocks.
#[derive(Clone, Copy, Debug)]
pub(super) struct Moment {
    pub(super) mono: Timestamp,
    pub(super) wall: WallTime,
}

#[derive(Debug)]
pub(super) struct Vision {
    view: View,
    /// When the clocks were last compared.
    checked: Moment,
    /// When the agent started, or came out of a pause.
    awake: Moment,
    /// Since when it has held a majority.
    majority_since: Option<Timestamp>,
    /// Since when it has seen the other hosts.
    clear_since: WallTime,
    /// Whether it has been awake for long enough to have found the other hosts.
    has_woken: bool,
}

impl Vision {
    /// Goes on from the last `view` of the last process.
    pub(super) const fn new(view: View, now: Moment) -> Self {
        Self {
            view,
            checked: now,
            awake: now,
            majority_since: None,
            clear_since: now.wall,
            has_woken: false,
        }
    }

    /// Returns since when the agent has seen `subject`, if it does.
    pub(super) fn seen_since(&self, subject: &Subject) -> Option<WallTime> {
        let is_own = subject.host == self.view.own;
        self.view.shows(subject).then_some(if is_own { self.awake.wall } else { self.clear_since })
    }

    pub(super) fn sees_all(&self) -> bool {
        self.view.sight == Sight::All
    }

    /// Returns whether the next look needs the other hosts. Many agents start at once when a
    /// cluster forms, and none of them should spend time on a view that it would not record.
    pub(super) const fn needs_others(&self) -> bool {
        self.has_woken
    }

    /// Returns the line for a suspend or a step of the wall clock since the last call.
    pub(super) fn check_clock(&mut self, now: Moment) -> Option<View> {
        let last = std::mem::replace(&mut self.checked, now);
        let expected = last.wall + (now.mono - last.mono);
        let step_ms = now.wall.millis_after(expected);
        (Duration::from_millis(step_ms.unsigned_abs()) >= ACCURACY).then(|| {
            let view = View { step_ms: Some(step_ms), ..View::blind(Sight::ClockStep, last.wall) };
            self.pause(view, now)
        })
    }

    /// Returns the line for a stall that began at `since`.
    pub(super) fn on_stall(&mut self, since: Timestamp, now: Moment) -> View {
        self.pause(View::blind(Sight::Stalled, now.wall - (now.mono - since)), now)
    }

    /// Returns the line for what `look` changes.
    pub(super) fn on_look(&mut self, look: &Look, now: Moment) -> Option<View> {
        if self.view.own.is_none() {
            self.awake = now;
        }
        let mut view = View { own: Some(look.own.clone()), step_ms: None, ..self.view.clone() };
        let mut at = now.wall;
        self.majority_since = look.has_sight.then(|| self.majority_since.unwrap_or(now.mono));
        match self.majority_since {
            // The time that an agent needs to find the others belongs to its start or its pause.
            _ if !self.has_woken => self.has_woken = now.mono >= self.awake.mono + look.settling,
            Some(since) if now.mono >= since + look.settling => {
                (view.sight, view.silent) = (Sight::All, [].into());
            }
            Some(_) => {}
            None => {
                if self.sees_all() {
                    at = (at - time_without_majority(look)).max(self.clear_since);
                }
                view.sight = Sight::NoMajority;
                let room = SILENT_MAX.saturating_sub(view.silent.len());
                let new = look.silent.keys().filter(|host| !self.view.silent.contains(*host));
                view.silent.extend(new.take(room).cloned());
            }
        }
        if view == self.view && now.wall < self.view.at + REPEAT_INTERVAL {
            return None;
        }
        if view.sight != self.view.sight {
            self.clear_since = at;
        }
        self.view = View { at, ..view };
        Some(self.view.clone())
    }

    fn pause(&mut self, view: View, now: Moment) -> View {
        *self = Self::new(view.clone(), now);
        view
    }
}

/// A new minority declares the far side down before it knows that it is one. So it has been blind
/// since the first of those hosts fell silent.
fn time_without_majority(look: &Look) -> Duration {
    let is_recent = |silence: &Duration| *silence <= look.settling + look.patience;
    look.silent.values().copied().filter(is_recent).fold(look.patience, Duration::max) + MARGIN
}
