//! The services of this host: who owns them, and whether their heartbeats arrive.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use phi_core::{Calibrated, Detector, Phi, Threshold, Timestamp};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::ident::Name;
use crate::wire::service::{SERVICES_MAX, Service, ServiceReason, ServiceState};

/// The legal times between two heartbeats.
pub(crate) const EVERY: RangeInclusive<Duration> =
    Duration::from_millis(10)..=Duration::from_secs(86_400);
/// A silent service is down at this φ, but not before 3.25 intervals and not after 30.
const THRESHOLD: f64 = 2.5;
/// The shortest silence for any interval. A busy host delays processes by almost as much.
const SILENCE_MIN: Duration = Duration::from_secs(1);
/// The extra time for a service to find its restarted agent.
const RECONNECT: Duration = Duration::from_secs(10);
/// Between two looks at the services. A late look shows that this process did not run.
const LOOK: Duration = Duration::from_millis(250);
/// A look that is so late is a stall.
const STALL: Duration = Duration::from_millis(50);
/// After a stall, services get three times its length as extra time, up to this, …
const STRETCH_MAX: Duration = Duration::from_secs(6);
/// … and for so long.
const STALL_MEMORY: Duration = Duration::from_secs(60);

/// All services of this host.
#[derive(Debug, Default)]
pub(crate) struct Registry {
    entries: BTreeMap<Name, Entry>,
    look_at: Option<Timestamp>,
    /// The extra time because of a stall, and until when it is granted.
    stretch: (Duration, Timestamp),
    has_news: bool,
}

#[derive(Debug)]
struct Entry {
    saved: Saved,
    service: Service,
    detector: Detector,
}

/// What a restarted agent knows about a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Saved {
    name: Name,
    uid: u32,
    every: Duration,
    ended: bool,
}

/// What a service says about itself.
#[derive(Clone, Debug)]
pub(crate) struct Beat {
    pub(crate) name: Name,
    pub(crate) uid: u32,
    /// The promised time until the next heartbeat. `None` keeps the last promise, or means 1 s.
    pub(crate) every: Option<Duration>,
    pub(crate) reason: ServiceReason,
    pub(crate) code: u8,
}

/// Why an agent rejects a request about a service. Nothing was changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ServiceError {
    /// The host has [`SERVICES_MAX`] services, and none of them has ended.
    #[error("this host has {SERVICES_MAX} services; remove one with `phi beat NAME --forget`")]
    TooMany,
    /// The user with this id registered the service.
    #[error("the service belongs to user {0}; use another name, or run this as that user")]
    NotOwner(u32),
    /// No service of this host has the name.
    #[error("this host has no such service; list them with `phi services`")]
    Unknown,
    /// The interval is out of range.
    #[error("the time between heartbeats must be 10 ms to 1 day")]
    Interval,
    /// The agent has ended.
    #[error("the agent has ended")]
    Stopped,
}

impl Registry {
    /// Restores the services of an earlier process. All are unknown at first, because they may
    /// have changed in between.
    pub(crate) fn restore(saved: Vec<Saved>, now: Timestamp) -> Self {
        let entries = saved.into_iter().filter_map(|saved| Entry::new(saved, now).ok());
        let entries = entries.take(SERVICES_MAX).map(|it| (it.saved.name.clone(), it)).collect();
        Self { entries, look_at: Some(now), has_news: true, ..Self::default() }
    }

    /// Records a heartbeat. The first one registers the service.
    pub(crate) fn beat(&mut self, beat: Beat, now: Timestamp) -> Result<(), ServiceError> {
        self.credit_stall(now);
        let Beat { name, uid, every, reason, code } = beat;
        if !self.entries.contains_key(&name) {
            let every = every.unwrap_or(Duration::from_secs(1));
            let entry = Entry::new(Saved { name: name.clone(), uid, every, ended: false }, now)?;
            self.make_room(uid)?;
            self.entries.insert(name.clone(), entry);
        }
        let entry = self.owned(&name, uid)?;
        let promise = every.filter(|every| *every != entry.saved.every);
        if let Some(every) = promise {
            (entry.detector, entry.saved.every) = (detector(every, now)?, every);
        }
        if entry.service.reason != ServiceReason::Alive {
            entry.detector.resume(now); // an outage says nothing about the rhythm
        }
        entry.detector.heartbeat(now);
        self.has_news |= entry.enter(reason, code) || promise.is_some();
        self.look_at.get_or_insert_with(|| now.saturating_add(LOOK));
        Ok(())
    }

    pub(crate) fn remove(&mut self, name: &Name, uid: u32) -> Result<(), ServiceError> {
        self.owned(name, uid)?;
        self.entries.remove(name);
        self.has_news = true;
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
        let stretch = if now < self.stretch.1 { self.stretch.0 } else { Duration::ZERO };
        let then = now.saturating_sub(stretch);
        for it in self.entries.values_mut().filter(|it| it.is_expected() && it.is_late(then)) {
            let reason = if it.saved.ended { ServiceReason::Ended } else { ServiceReason::Silent };
            self.has_news |= it.enter(reason, 0);
        }
        let is_watching = self.entries.values().any(Entry::is_expected);
        self.look_at = is_watching.then(|| now.saturating_add(LOOK));
    }

    /// Returns what to publish and what to save, if anything changed since the last call.
    pub(crate) fn take_news(&mut self) -> Option<(Vec<Service>, Vec<Saved>)> {
        let both = |entry: &Entry| (entry.service.clone(), entry.saved.clone());
        std::mem::take(&mut self.has_news).then(|| self.entries.values().map(both).unzip())
    }

    /// Returns φ of each service that is up or silent.
    pub(crate) fn levels(&self, now: Timestamp) -> BTreeMap<Name, Phi> {
        let judged = self.entries.iter().filter(|(_, entry)| {
            matches!(entry.service.reason, ServiceReason::Alive | ServiceReason::Silent)
        });
        judged.map(|(name, entry)| (name.clone(), entry.detector.phi(now))).collect()
    }

    fn owned(&mut self, name: &Name, uid: u32) -> Result<&mut Entry, ServiceError> {
        let entry = self.entries.get_mut(name).ok_or(ServiceError::Unknown)?;
        let owner = entry.saved.uid;
        if uid == owner || uid == 0 { Ok(entry) } else { Err(ServiceError::NotOwner(owner)) }
    }

    /// Drops the service of this user that ended first, if the host is full.
    fn make_room(&mut self, uid: u32) -> Result<(), ServiceError> {
        if self.entries.len() < SERVICES_MAX {
            return Ok(());
        }
        let ended = self.entries.values().filter(|it| it.saved.ended && it.saved.uid == uid);
        let first = ended.min_by_key(|it| it.detector.last()).ok_or(ServiceError::TooMany)?;
        self.remove(&first.saved.name.clone(), uid)
    }

    /// Takes the time in which this process did not run off the silence of all services.
    fn credit_stall(&mut self, now: Timestamp) {
        let late = Duration::from(now.saturating_since(self.due_at()));
        if late < STALL {
            return;
        }
        self.look_at = Some(now);
        self.entries.values_mut().for_each(|entry| entry.detector.pause(late, now));
        let stretch = late.saturating_mul(3).min(STRETCH_MAX);
        if stretch >= self.stretch.0 || now >= self.stretch.1 {
            self.stretch = (stretch, now.saturating_add(STALL_MEMORY));
        }
    }
}

impl Entry {
    fn new(saved: Saved, now: Timestamp) -> Result<Self, ServiceError> {
        let (name, reason) = (saved.name.clone(), ServiceReason::AgentRestarted);
        let service = Service { name, reason, code: 0, changes: 0 };
        Ok(Self { detector: detector(saved.every, now)?, saved, service })
    }

    /// Returns whether this is a change.
    fn enter(&mut self, reason: ServiceReason, code: u8) -> bool {
        let it = &mut self.service;
        let is_news = (it.reason, it.code) != (reason, code);
        it.changes = it.changes.wrapping_add((it.reason.state() != reason.state()).into());
        (it.reason, it.code, self.saved.ended) = (reason, code, reason == ServiceReason::Ended);
        is_news
    }

    const fn is_expected(&self) -> bool {
        matches!(self.service.reason.state(), ServiceState::Up | ServiceState::Unknown)
    }

    fn is_late(&self, now: Timestamp) -> bool {
        let is_restored = self.service.reason == ServiceReason::AgentRestarted;
        let extra = if is_restored { RECONNECT } else { Duration::ZERO };
        self.detector.elapsed(now) >= (self.saved.every * 13 / 4).max(SILENCE_MIN) + extra
            && Threshold::new(THRESHOLD).is_ok_and(|it| self.detector.phi(now).reaches(it))
    }
}

fn detector(every: Duration, now: Timestamp) -> Result<Detector, ServiceError> {
    let model = Calibrated::new(every).and_then(|model| model.with_longest_silence(every * 30));
    let model = model.ok().filter(|_| EVERY.contains(&every));
    Ok(Detector::new(model.ok_or(ServiceError::Interval)?, now))
}

#[cfg(test)]
mod tests {
    use super::ServiceReason::{AgentRestarted, Alive, Ended, Silent};
    use super::*;

    fn at(seconds: u64) -> Timestamp {
        Timestamp::from_nanos(seconds * 1_000_000_000)
    }

    fn beat(name: &str, uid: u32, reason: ServiceReason) -> Beat {
        Beat { name: name.parse().unwrap(), uid, every: None, reason, code: 0 }
    }

    fn reasons_at(registry: &mut Registry, seconds: u64) -> Vec<ServiceReason> {
        while registry.due_at() <= at(seconds) {
            registry.judge(registry.due_at());
        }
        registry.entries.values().map(|entry| entry.service.reason).collect()
    }

    #[test]
    fn a_hang_is_noticed_within_five_seconds_at_any_age() {
        for last in [0, 3, 1_000] {
            let mut registry = Registry::default();
            for second in 0..=last {
                reasons_at(&mut registry, second);
                registry.beat(beat("a", 1, Alive), at(second)).unwrap();
            }
            assert_eq!(reasons_at(&mut registry, last + 3), [Alive]);
            assert_eq!(reasons_at(&mut registry, last + 4), [Silent]);
        }
    }

    #[test]
    fn a_stall_of_the_agent_is_not_held_against_a_service() {
        let mut registry = Registry::default();
        registry.beat(beat("a", 1, Alive), at(0)).unwrap();
        registry.judge(at(100));
        assert_eq!(reasons_at(&mut registry, 105), [Alive]);
        assert_eq!(reasons_at(&mut registry, 111), [Silent]);
    }

    #[test]
    fn owners_and_planned_ends_survive_a_restart() {
        let mut registry = Registry::default();
        registry.beat(beat("a", 1, Alive), at(0)).unwrap();
        registry.beat(beat("b", 1, Ended), at(0)).unwrap();
        let mut registry = Registry::restore(registry.take_news().unwrap().1, at(50));
        assert_eq!(registry.beat(beat("a", 2, Ended), at(50)), Err(ServiceError::NotOwner(1)));
        assert_eq!(registry.remove(&"b".parse().unwrap(), 2), Err(ServiceError::NotOwner(1)));
        assert_eq!(reasons_at(&mut registry, 60), [AgentRestarted; 2]);
        assert_eq!(reasons_at(&mut registry, 65), [Silent, Ended]);
    }

    #[test]
    fn a_full_host_drops_only_an_ended_service_of_the_same_user() {
        let mut registry = Registry::default();
        for number in 0..SERVICES_MAX {
            registry.beat(beat(&number.to_string(), 1, Alive), at(0)).unwrap();
        }
        assert_eq!(registry.beat(beat("a", 1, Alive), at(0)), Err(ServiceError::TooMany));
        registry.beat(beat("7", 1, Ended), at(0)).unwrap();
        assert_eq!(registry.beat(beat("a", 2, Alive), at(0)), Err(ServiceError::TooMany));
        registry.beat(beat("a", 1, Alive), at(0)).unwrap();
        assert_eq!(reasons_at(&mut registry, 0), [Alive; SERVICES_MAX]);
    }
}
