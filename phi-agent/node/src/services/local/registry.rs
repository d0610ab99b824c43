//! The services of this host: who owns them, who has room, and when to look at them.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use phi_core::{Phi, Timestamp};

use super::check::{CheckId, Checked, Declared, OwnCheck};
use super::entry::Entry;
use super::interruptions::Interruptions;
use super::job::{DeclaredJob, TakenAs};
use super::reminder;
use super::reminder::LastRecord;
use super::report::{Beat, EVERY_USUAL, Reporter, ServiceError, Source};
use super::saved::{BootId, Calendar, Saved};
use super::sources::Watch;
use crate::ident::Name;
use crate::services::job_times::JobTimes;
use crate::wire::record::Version;
use crate::wire::service::{SERVICES_MAX, Service, ServiceReason, ServiceState};

/// Between two looks at the services. A late look shows that this process did not run.
const LOOK: Duration = Duration::from_millis(250);
/// After a stall, services get three times its length as extra time, up to this, …
const STRETCH_MAX: Duration = Duration::from_secs(6);
/// … and for so long.
const STALL_MEMORY: Duration = Duration::from_mins(1);
/// Messages that change alone are published this rarely, so that they cannot flood the cluster, or
/// use up the records that an alarm needs.
const MESSAGE_PAUSE: Duration = Duration::from_secs(10);
const ROOT: u32 = 0;
/// The owner of a service that only other members knew. Any user may take it.
const NOBODY: u32 = u32::MAX;

/// All services of this host.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(crate) struct Registry {
    entries: BTreeMap<Name, Entry>,
    look_at: Option<Timestamp>,
    /// The looks at the services are what shows the stalls of the agent.
    pub(in crate::services) interruptions: Interruptions,
    stretch: Stretch,
    has_news: bool,
    has_met_member: bool,
    /// From when a changed message may be published again.
    messages_from: Timestamp,
    /// Whether this process has removed or inherited a service, and so inherits no more.
    is_settled: bool,
    /// Whether the silence of a reporter counts as evidence. Only the simulator sets this.
    pub(in crate::services) blames_silence: bool,
    /// The present boot of this host, where the system tells.
    pub(crate) boot: Option<BootId>,
    /// The time within which the agent will be back, once it is stopping.
    pub(crate) back_within: Option<Duration>,
    /// The latest reading of both clocks.
    pub(in crate::services) calendar: Calendar,
    /// The checks to make.
    checks: Vec<OwnCheck>,
    last_check_number: u64,
}

/// The extra time that services get after a stall of the agent.
#[derive(Clone, Copy, Debug, Default)]
struct Stretch {
    length: Duration,
    until: Timestamp,
}

/// One table `[services.NAME]` of the settings.
#[derive(Clone, Copy, Debug)]
enum Declaration<'a> {
    Server(&'a Declared),
    Job(&'a DeclaredJob),
}

impl Declaration<'_> {
    const fn name(&self) -> &Name {
        match self {
            Self::Server(server) => &server.name,
            Self::Job(job) => &job.name,
        }
    }
}

impl Registry {
    /// Restores the services of an earlier process.
    pub(crate) fn restore(saved: Vec<Saved>, calendar: Calendar) -> Self {
        let mut registry = Self::default();
        registry.add(saved, calendar);
        registry
    }

    /// The same for an agent that has had neighbours, which may know better than the disk.
    pub(crate) fn rejoin(saved: Vec<Saved>, calendar: Calendar) -> Self {
        let mut registry = Self::default();
        registry.interruptions.joining_since = Some(calendar.now);
        registry.add(saved, calendar);
        registry
    }

    /// Corrects what the disk has said with what a neighbour remembers.
    pub(in crate::services) fn inherit(&mut self, last: &LastRecord, calendar: Calendar) {
        if !last.services.is_empty() && !std::mem::replace(&mut self.is_settled, true) {
            let saved = last.services.iter().map(|it| reminder::as_saved(it, NOBODY));
            self.add(saved.collect(), calendar);
        }
        for service in &last.services {
            let Some(entry) = self.entries.get_mut(&service.name) else { continue };
            for remembered in last.maintenance(service) {
                self.has_news |= entry.remind(remembered, calendar);
            }
            if let Watch::Job(job) = &mut entry.watch {
                job.remind(service, last.version, last.is_unsaved);
                self.has_news = true;
            } else if last.is_unsaved && service.reason.state() != ServiceState::Down {
                entry.watch.doubt_disk(service.reason != ServiceReason::Maintenance);
                self.has_news = true;
            }
        }
        self.publish(calendar.now);
    }

    /// Records that the disk takes no writes at the start, and so may have missed runs of jobs.
    pub(crate) fn doubt_disk(&mut self) {
        for entry in self.entries.values_mut() {
            entry.watch.doubt_disk(false);
        }
    }

    /// Converts the deadlines from the disk again, because the wall clock has been set.
    pub(crate) fn on_clock_set(&mut self, calendar: Calendar) {
        self.calendar = calendar;
        for entry in self.entries.values_mut() {
            entry.on_clock_set(calendar);
        }
        self.has_news = true;
        self.publish(calendar.now);
    }

    /// Records that no reminder of the neighbours is on its way any more.
    pub(in crate::services) fn on_caught_up(&mut self, now: Timestamp) {
        if self.interruptions.joining_since.take().is_some() {
            self.publish(now);
        }
    }

    /// Records a report. The first one registers the service.
    ///
    /// A reporter that does not `run` any more loses its name at once.
    pub(crate) fn beat(
        &mut self,
        beat: &Beat,
        runs: impl FnOnce(Reporter) -> bool,
        now: Timestamp,
    ) -> Result<(), ServiceError> {
        self.credit_stall(now);
        let uid = beat.uid;
        let stamp = self.interruptions.stamp();
        let calendar = self.calendar.advanced_to(now);
        self.entry(&beat.name, uid, beat.every.unwrap_or(EVERY_USUAL), now)?;
        let entry = match self.taken_as(&beat.name) {
            TakenAs::Job => self.owned(&beat.name, uid)?,
            TakenAs::Service => self.reported(&beat.name, uid)?,
        };
        let is_same =
            |it: &Reporter| matches!(beat.source, Source::Reporter(new) if new.token == it.token);
        if let Some(holder) = entry.watch.holder(now).filter(|holder| !is_same(holder)) {
            match (runs(holder), beat.source, beat.reason) {
                (false, ..) => entry.watch.release(),
                // The program under the reporter may send heartbeats, too.
                (true, Source::Own, ServiceReason::Alive) => return Ok(()),
                (true, ..) => return Err(ServiceError::Reported),
            }
        }
        // Root may feed another user's service. It takes the name only with a reporter of its own.
        // The settings decide who owns a declared job.
        let is_reporter = matches!(beat.source, Source::Reporter(_));
        let is_taken = entry.uid == NOBODY || is_reporter && !entry.is_job();
        let must_save = entry.watch.on_report(beat, stamp, calendar)?;
        let is_handed_over = is_taken && entry.uid != uid;
        if is_handed_over {
            entry.uid = uid;
        }
        // A closed port keeps the server out of the list, so its first connect must not wait.
        let is_port_due = entry.watch.is_port_needed()
            || entry.watch.is_fallback()
            || entry.watch.is_port_closed();
        self.has_news |= must_save || is_handed_over;
        if is_port_due {
            self.look_at = Some(now); // before the program can be started again
        }
        self.publish(now);
        Ok(())
    }

    /// Returns what a report under this name is taken for.
    pub(crate) fn taken_as(&self, name: &Name) -> TakenAs {
        if self.entries.get(name).is_some_and(Entry::is_job) {
            TakenAs::Job
        } else {
            TakenAs::Service
        }
    }

    /// Replaces all that the settings declare. The `servers` belong to the user `uid`. If a service
    /// has no room, the others are still declared.
    pub(crate) fn declare(
        &mut self,
        servers: &[Declared],
        jobs: &[DeclaredJob],
        uid: u32,
        now: Timestamp,
    ) -> Result<(), ServiceError> {
        self.credit_stall(now);
        let servers = servers.iter().map(Declaration::Server);
        let all: Vec<_> = servers.chain(jobs.iter().map(Declaration::Job)).collect();
        let before = self.entries.len();
        self.entries.retain(|name, it| !it.is_declared() || all.iter().any(|it| it.name() == name));
        self.is_settled |= self.entries.len() < before;
        // Those that exist go first, so that none of them is dropped to make room for another.
        let (known, new): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|it| self.entries.contains_key(it.name()));
        let calendar = self.calendar.advanced_to(now);
        let mut result = Ok(());
        for declaration in known.into_iter().chain(new) {
            // The settings get room with the rights of root.
            let entry = self.entry(declaration.name(), ROOT, EVERY_USUAL, now);
            let done = entry.map(|entry| match declaration {
                Declaration::Server(server) => entry.declare(server, uid, now),
                Declaration::Job(job) => entry.declare_job(job, calendar),
            });
            result = result.and(done);
        }
        self.has_news = true;
        self.publish(now);
        result
    }

    /// Begins the maintenance of a service, or ends it with a time of zero.
    pub(crate) fn maintain(
        &mut self,
        name: &Name,
        uid: u32,
        back_within: Duration,
        now: Timestamp,
    ) -> Result<(), ServiceError> {
        self.owned(name, uid)?.maintain(back_within, now);
        self.has_news = true;
        self.publish(now);
        Ok(())
    }

    /// Records that the agent leaves for maintenance. Its services may need longer to come back.
    pub(in crate::services) fn announce_reboot(&mut self, back_within: Duration, now: Timestamp) {
        for entry in self.entries.values_mut() {
            entry.announce_reboot(back_within, now);
        }
        self.has_news = true;
    }

    /// Returns whether the next process must wait for any service.
    pub(crate) fn has_announced(&self) -> bool {
        self.entries.values().any(Entry::is_announced)
    }

    pub(crate) fn remove(&mut self, name: &Name, uid: u32) -> Result<(), ServiceError> {
        self.reported(name, uid)?;
        self.entries.remove(name);
        self.has_news = true;
        self.is_settled = true;
        Ok(())
    }

    /// Returns when to call [`judge`](Self::judge).
    pub(crate) fn due_at(&self) -> Timestamp {
        self.look_at.unwrap_or(Timestamp::MAX)
    }

    /// Declares silent services down.
    pub(crate) fn judge(&mut self, now: Timestamp) {
        if now < self.due_at() {
            return;
        }
        self.credit_stall(now);
        let stretch = if now < self.stretch.until { self.stretch.length } else { Duration::ZERO };
        for (name, entry) in &mut self.entries {
            entry.judge(now - stretch, now);
            self.last_check_number += 1;
            let id = CheckId { service: name.clone(), number: self.last_check_number };
            self.checks.extend(entry.watch.take_check(id, self.interruptions.stamp(), now));
        }
        self.look_at = None;
        self.publish(now);
    }

    /// Returns the checks that the driver must make.
    pub(crate) fn take_checks(&mut self) -> Vec<OwnCheck> {
        std::mem::take(&mut self.checks)
    }

    /// Records the result of a check.
    pub(crate) fn on_checked(&mut self, checked: &Checked, now: Timestamp) {
        self.credit_stall(now);
        // The service may have been removed in the meantime.
        if let Some(entry) = self.entries.get_mut(&checked.id.service) {
            self.has_news |= entry.watch.on_checked(checked, &self.interruptions, now);
        }
        self.publish(now);
    }

    /// Records that the agent knows a member. Until then, checks could only guess at which of this
    /// host's addresses the others look for a service.
    pub(in crate::services) fn on_member(&mut self, now: Timestamp) {
        if self.has_met_member {
            return;
        }
        self.has_met_member = true;
        for entry in self.entries.values_mut() {
            entry.watch.on_first_member(now);
        }
        self.publish(now);
    }

    /// Counts the changes of each service from 0 again.
    pub(in crate::services) fn reset_changes(&mut self) {
        self.entries.values_mut().for_each(Entry::reset_changes);
    }

    /// Records that no result since the last call is in the own record of this `version`.
    pub(in crate::services) fn date_results(&mut self, version: impl FnOnce() -> Version) {
        if !self.has_news {
            return;
        }
        let version = version();
        for entry in self.entries.values_mut() {
            if let Watch::Job(job) = &mut entry.watch {
                job.date_result(version);
            }
        }
    }

    /// Returns what to publish, if that or what to save has changed since the last call.
    pub(in crate::services) fn take_news(&mut self, now: Timestamp) -> Option<Vec<Service>> {
        let all = || self.entries.values().map(|entry| entry.service(now)).collect();
        std::mem::take(&mut self.has_news).then(all)
    }

    pub(crate) fn save(&self, calendar: Calendar) -> Vec<Saved> {
        let save = |entry: &Entry| {
            let reports = entry.watch.reports();
            let awaited =
                reports.and_then(|reports| reports.awaited(self.back_within, calendar.now));
            Saved { boot: self.boot, awaited, ..entry.save(calendar) }
        };
        self.entries.values().map(save).collect()
    }

    /// Returns φ of each service that is up or silent.
    pub(crate) fn levels(&self, now: Timestamp) -> BTreeMap<Name, Phi> {
        self.entries.iter().filter_map(|(name, it)| Some((name.clone(), it.level(now)?))).collect()
    }

    /// Returns the rest of the maintenance of a service (s), or 0.
    pub(in crate::services) fn maintenance_s(&self, name: &Name, now: Timestamp) -> u32 {
        self.entries.get(name).map_or(0, |entry| entry.maintenance_s(now))
    }

    /// Returns when each maintenance ends.
    pub(crate) fn maintenance_ends(&self) -> BTreeMap<Name, Timestamp> {
        let entries = self.entries.iter();
        entries
            .filter_map(|(name, entry)| Some((name.clone(), entry.maintenance_ends()?)))
            .collect()
    }

    /// Returns when the next heartbeat of each job is overdue.
    pub(crate) fn job_deadlines(&self) -> BTreeMap<Name, Timestamp> {
        self.entries.iter().filter_map(|(name, job)| Some((name.clone(), job.due_at()?))).collect()
    }

    /// Returns the last success and the deadline of each declared job.
    pub(crate) fn job_times(&self) -> BTreeMap<Name, JobTimes> {
        let times = |(name, entry): (&Name, &Entry)| {
            let Watch::Job(job) = &entry.watch else { return None };
            Some((name.clone(), job.times(self.calendar)))
        };
        self.entries.iter().filter_map(times).collect()
    }

    fn add(&mut self, saved: Vec<Saved>, calendar: Calendar) {
        self.calendar = calendar;
        for saved in saved {
            let name = saved.name.clone();
            if self.entries.len() < SERVICES_MAX && !self.entries.contains_key(&name) {
                self.entries.extend(Entry::restore(&saved, calendar).map(|entry| (name, entry)));
            }
        }
        self.has_news = true;
        self.publish(calendar.now);
    }

    fn publish(&mut self, now: Timestamp) {
        for entry in self.entries.values_mut() {
            self.has_news |= entry.publish(self.blames_silence, &self.interruptions, now);
        }
        if now >= self.messages_from {
            self.publish_messages(now);
        }
        // The next look may have been set for a rare check, before a service began to wait.
        let is_waiting = self.entries.values().any(Entry::is_waiting);
        let soon = is_waiting.then(|| now + LOOK);
        // A check that is overdue because the last one took long must not look like a stall.
        let checks = self.entries.values().filter_map(|it| it.watch.check_at());
        let checks = checks.map(|at| at.max(now));
        self.look_at = checks.chain(soon).chain(self.look_at).min();
    }

    fn publish_messages(&mut self, now: Timestamp) {
        for entry in self.entries.values_mut() {
            if entry.publish_message() {
                self.has_news = true;
                self.messages_from = now + MESSAGE_PAUSE;
            }
        }
    }

    /// Returns the service `name`. A new one belongs to the user `uid`, and needs room.
    fn entry(
        &mut self,
        name: &Name,
        uid: u32,
        every: Duration,
        now: Timestamp,
    ) -> Result<&mut Entry, ServiceError> {
        if !self.entries.contains_key(name) {
            let entry = Entry::new(name.clone(), uid, every, now)?;
            self.make_room(uid)?;
            self.entries.insert(name.clone(), entry);
        }
        self.entries.get_mut(name).ok_or(ServiceError::Unknown)
    }

    fn owned(&mut self, name: &Name, uid: u32) -> Result<&mut Entry, ServiceError> {
        let entry = self.entries.get_mut(name).ok_or(ServiceError::Unknown)?;
        let owner = entry.uid;
        let may = uid == owner || uid == ROOT || owner == NOBODY;
        if may { Ok(entry) } else { Err(ServiceError::NotOwner(owner)) }
    }

    /// The same for a request that a declared service refuses.
    fn reported(&mut self, name: &Name, uid: u32) -> Result<&mut Entry, ServiceError> {
        if self.entries.get(name).is_some_and(Entry::is_declared) {
            return Err(ServiceError::Declared);
        }
        self.owned(name, uid)
    }

    /// If the host is full, drops the service of this user that ended first. Failing that, root
    /// drops one of the user that has the most.
    fn make_room(&mut self, uid: u32) -> Result<(), ServiceError> {
        if self.entries.len() < SERVICES_MAX {
            return Ok(());
        }
        let all = || self.entries.iter().filter(|(_, it)| !it.is_declared());
        let is_spare = |it: &Entry| it.uid == NOBODY || it.uid == uid && it.is_dispensable();
        let own = all().filter(|(_, it)| is_spare(it)).min_by_key(|(_, it)| it.heard());
        let count = |user| self.entries.values().filter(|it| it.uid == user).count();
        let others = all().filter(|(_, it)| uid == ROOT && it.uid != ROOT);
        let rank =
            |(_, it): &(&Name, &Entry)| (!it.is_dispensable(), Reverse(count(it.uid)), it.heard());
        let (name, _) = own.or_else(|| others.min_by_key(rank)).ok_or(ServiceError::TooMany)?;
        self.remove(&name.clone(), ROOT)
    }

    /// Takes the time in which this process did not run off the silence of all services.
    fn credit_stall(&mut self, now: Timestamp) {
        let Some(stall) = self.interruptions.on_look(self.due_at(), now) else { return };
        self.look_at = Some(now);
        for entry in self.entries.values_mut() {
            entry.watch.credit(stall, now);
        }
        let length = stall.length.saturating_mul(3).min(STRETCH_MAX);
        if length >= self.stretch.length || now >= self.stretch.until {
            self.stretch = Stretch { length, until: now + STALL_MEMORY };
        }
    }
}

#[cfg(test)]
mod tests;
