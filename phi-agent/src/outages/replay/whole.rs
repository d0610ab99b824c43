//! A service as a whole. It has the best state of its instances.
//!
//! It is unknown while the agent does not see the other hosts. Its own instance may be up then, but
//! cut off from its clients.

use std::collections::BTreeMap;
use std::rc::Rc;

use phi_node::ident::Name;

use super::blindness::Blindness;
use super::rows::Rows;
use super::sums::Sums;
use super::track::{Context, Track};
use crate::outages::line::{State, Status};
use crate::views::outages::{ServiceSummary, WallTime};
use crate::views::period::Period;

#[derive(Debug)]
pub(super) struct Whole {
    name: Name,
    track: Track,
    /// How many instances are in each state, without those that are absent.
    counts: BTreeMap<State, usize>,
    /// Their best state, and since when.
    best: State,
    best_since: WallTime,
    /// The instances that have existed in the period.
    instances: usize,
    has_ephemeral: bool,
    /// The rows of version 0.15.0 about its instances, and all outages of those instances.
    pub(super) old: Sums,
}

impl Whole {
    pub(super) fn new(name: Name, with_timeline: bool) -> Self {
        Self {
            name,
            track: Track::new(with_timeline),
            counts: BTreeMap::new(),
            best: State::Absent,
            best_since: WallTime::EPOCH,
            instances: 0,
            has_ephemeral: false,
            old: Sums::new(with_timeline),
        }
    }

    /// Counts the change of one instance. Returns the status of the whole, if that changes too.
    pub(super) fn count(&mut self, before: State, after: State) -> Option<Status> {
        if let Some(count) = self.counts.get_mut(&before) {
            *count = count.saturating_sub(1);
        }
        if after != State::Absent {
            *self.counts.entry(after).or_default() += 1;
        }
        let best = self.counts.iter().rfind(|(_, count)| **count > 0);
        let best = best.map_or(State::Absent, |(state, _)| *state);
        let status = || match best {
            State::Up | State::Waiting => Status::plain(best),
            State::Unknown => Status::new(best, "no-instance-up", "no instance was seen up"),
            // A whole service has no row for each way in which its instances were out.
            State::Ended | State::Planned | State::Down => {
                Status::new(best, "no-instance-up", "no instance was up")
            }
            // All instances of an autoscaling group may have died, and been forgotten.
            State::Absent => Status::new(State::Ended, "no-instance", "it had no instance"),
        };
        (std::mem::replace(&mut self.best, best) != best).then(status)
    }

    /// Gives it the `status` that [`Self::count`] has returned.
    pub(super) fn set(&mut self, status: Status, at: WallTime, scene: Scene<'_>) {
        self.best_since = at;
        self.with_track(scene, |track, context| track.set(&Rc::new(status), at, context));
    }

    /// Takes note of an instance that has existed in the period.
    pub(super) fn add_instance(&mut self, host: Option<&Name>, instance: &Track) {
        self.instances += usize::from(host.is_some());
        self.has_ephemeral |= host.is_none();
        self.track.sums.is_job |= instance.sums.is_job;
        self.old.outages += instance.sums.outages;
    }

    /// Returns whether it has had no instance since `since`.
    pub(super) fn is_retired(&self, since: WallTime) -> bool {
        self.best == State::Absent && self.best_since <= since
    }

    /// Returns its figure, if it has existed in the period.
    pub(super) fn finish(mut self, now: WallTime, scene: Scene<'_>) -> Option<ServiceSummary> {
        let period = scene.period;
        self.with_track(scene, |track, context| track.finish(now, context));
        // Version 0.15.0 has not recorded whether another instance was up.
        if self.old.has_old_rows && self.instances == 1 && !self.has_ephemeral {
            self.track.sums.add_all_old(&self.old);
            self.track.sums.outages = self.track.sums.outages.max(self.old.outages);
        }
        self.track.sums.has_existed().then(|| ServiceSummary {
            figure: self.track.sums.figure(period),
            service: self.name,
            instances: self.instances,
            ephemeral: self.has_ephemeral,
        })
    }

    fn with_track(&mut self, scene: Scene<'_>, work: impl FnOnce(&mut Track, &mut Context<'_>)) {
        let Scene { period, blind, rows } = scene;
        let finished = &mut |episode| rows.add_of_whole(&self.name, &episode);
        work(&mut self.track, &mut Context { period, blind, finished });
    }
}

/// What a whole service needs to count.
pub(super) struct Scene<'a> {
    pub(super) period: Period,
    pub(super) blind: &'a Blindness,
    pub(super) rows: &'a mut Rows,
}
