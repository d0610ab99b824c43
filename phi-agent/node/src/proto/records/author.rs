//! Writes this node's own record: what it says, when it is written, and with which version.
//!
//! A *record* is the data that `web1` publishes about itself, such as its services. Each new one
//! goes to all members, so a service that flaps must not cause one for each change. Changes
//! therefore go into a *draft*, which is written at a limited rate.
//!
//! The highest version wins everywhere. If other members hold a higher one in the name of `web1`,
//! from an earlier process or a forger, the next record must exceed that *rival*.

use phi_core::Timestamp;

use super::store::Record;
use crate::bucket::{Bucket, Rate};
use crate::ident::{Incarnation, Name};
use crate::wire::Identity;
use crate::wire::record::{Content, Version};

/// Records per second, and in one burst. A few changes in a row spread at once, but a flapping
/// service cannot flood the cluster.
const RECORDS_RATE: Rate = Rate::per_second(1, 8);

#[derive(Debug, Default)]
pub(super) struct Author {
    draft: Content,
    is_changed: bool,
    /// The highest version that others hold of an earlier process, or of a forger.
    rival: Option<Version>,
    /// The start in which this process wrote its last record.
    written_in: Option<u64>,
    news_budget: Bucket,
    /// Changes of values have a budget of the same size, so that they never delay an alarm.
    values_budget: Bucket,
}

impl Author {
    pub(super) const fn draft(&self) -> &Content {
        &self.draft
    }

    /// Returns whether the draft is written.
    pub(super) const fn is_done(&self) -> bool {
        !self.is_changed
    }

    pub(super) const fn edit(&mut self) -> &mut Content {
        self.is_changed = true;
        &mut self.draft
    }

    /// Updates how long each maintenance still lasts, for the next record. That alone causes no
    /// record.
    pub(super) fn count_down(&mut self, seconds_left: impl Fn(&Name) -> u32) {
        for service in self.draft.services.iter_mut().filter(|service| service.maintenance_s > 0) {
            service.maintenance_s = seconds_left(&service.name);
        }
    }

    /// Records that others hold a record with this `version` in the name of this node, which the
    /// next record must overwrite.
    pub(super) fn on_rival(&mut self, version: Version, own: &Identity) {
        if version.incarnation.start == own.incarnation.start {
            self.draft.labels = Some(own.labels.clone()); // others may have taken wrong ones
        }
        (self.rival, self.is_changed) = (self.rival.max(Some(version)), true);
    }

    /// Returns when the next record is due, after the one that is `held`.
    pub(super) fn due_at(&self, held: Option<&Record>, own: Incarnation) -> Timestamp {
        // Others believe services only in the current incarnation.
        let is_valid =
            held.is_some_and(|record| self.draft.is_bare() || record.version.incarnation == own);
        if is_valid && !self.is_changed {
            return Timestamp::MAX;
        }
        let bucket =
            if self.is_for_values(held, own) { self.values_budget } else { self.news_budget };
        bucket.ready_at(RECORDS_RATE)
    }

    /// Returns the version for the draft, or `None` if this incarnation has no more.
    pub(super) fn write(
        &mut self,
        held: Option<&Record>,
        incarnation: Incarnation,
        now: Timestamp,
    ) -> Option<Version> {
        let is_for_values = self.is_for_values(held, incarnation);
        let bucket = if is_for_values { &mut self.values_budget } else { &mut self.news_budget };
        bucket.spend(1, RECORDS_RATE, now);
        let version = match held.map(|record| record.version).max(self.rival) {
            // Each start writes the same bare record, so a restart is no news.
            None if self.draft.is_bare() => Version::default(),
            Some(last) if last.incarnation >= incarnation => {
                Version { counter: last.counter.checked_add(1)?, ..last }
            }
            None | Some(_) => Version { incarnation, counter: 1 },
        };
        // A process can take a later start. With its old counts, each service would seem to have
        // recovered and failed again.
        if self.written_in.replace(incarnation.start).is_some_and(|last| last < incarnation.start) {
            for service in &mut self.draft.services {
                service.changes = 0;
            }
        }
        self.is_changed = false;
        Some(version)
    }

    /// Returns whether the next record has no other news than values.
    fn is_for_values(&self, held: Option<&Record>, own: Incarnation) -> bool {
        held.is_some_and(|record| {
            record.version.incarnation == own
                && self.draft.only_updates_values(&record.body.content)
        })
    }
}
