//! When the services of this host must be written to the disk.
//!
//! Each heartbeat of a job moves its deadline, and a synced write for each one would wear the disk.
//! So the disk gets a later deadline, which covers the next heartbeats too. It never has an earlier
//! one, which could cause a false alarm after a crash of the agent.
//!
//! While no state changes, heartbeats cause these writes:
//!
//! | interval of the jobs | writes |
//! |---|---|
//! | below 10 s | none |
//! | up to 18 s, and up to a minute with the grace period | one a minute for all jobs |
//! | any other below a minute | one for all jobs, at least a minute less the interval apart |
//! | longer | one for each heartbeat |
//!
//! A declared job gets its exact deadline at any interval, because no crash may move that.

use std::time::Duration;

use super::registry::Registry;
use super::saved::{Calendar, Saved};

/// A wall clock that gains or loses so much against the monotonic one has been set.
const STEP: Duration = Duration::from_secs(1);

/// The services as the disk has them.
#[derive(Debug)]
pub(crate) struct Checkpoint {
    services: Vec<Saved>,
    /// The clocks that their deadlines were converted with.
    calendar: Calendar,
}

impl Checkpoint {
    pub(crate) const fn new(services: Vec<Saved>, calendar: Calendar) -> Self {
        Self { services, calendar }
    }

    /// Returns whether the wall clock has been set since the last write.
    pub(crate) fn is_clock_set(&self, at: Calendar) -> bool {
        at.unix.abs_diff(self.calendar.advanced_to(at.now).unix) >= STEP
    }

    /// Returns what to write, if the disk is out of date. Only a registry that `has_news` is read.
    pub(crate) fn update(
        &mut self,
        registry: &Registry,
        has_news: bool,
        at: Calendar,
    ) -> Option<Vec<Saved>> {
        // Two readings of the clocks never agree exactly, so the comparison uses the old ones.
        let expected = self.calendar.advanced_to(at.now);
        let is_outdated =
            self.is_clock_set(at) || has_news && !self.covers(&registry.save(expected));
        if !is_outdated {
            return None;
        }
        self.replace(registry.save(at).into_iter().map(with_slack).collect(), at)
    }

    /// The same for an agent that is about to stop, and so leaves the exact deadlines.
    pub(crate) fn finish(&mut self, registry: &Registry, at: Calendar) -> Option<Vec<Saved>> {
        let expected = self.calendar.advanced_to(at.now);
        let at = if self.is_clock_set(at) { at } else { expected };
        self.replace(registry.save(at), at)
    }

    fn covers(&self, current: &[Saved]) -> bool {
        self.services.len() == current.len()
            && self.services.iter().zip(current).all(|(written, current)| covers(written, current))
    }

    fn replace(&mut self, services: Vec<Saved>, calendar: Calendar) -> Option<Vec<Saved>> {
        let changed = (services != self.services).then(|| services.clone());
        *self = Self { services, calendar };
        changed
    }
}

/// Returns whether the two differ at most by a deadline that is late within its slack.
fn covers(written: &Saved, current: &Saved) -> bool {
    let latest = with_slack(current.clone());
    (current.deadline_ms..=latest.deadline_ms).contains(&written.deadline_ms)
        && *written == Saved { deadline_ms: written.deadline_ms, ..latest }
}

fn with_slack(saved: Saved) -> Saved {
    let slack_ms = saved.slack.as_millis().try_into().unwrap_or(u64::MAX);
    Saved { deadline_ms: saved.deadline_ms.map(|ms| ms.saturating_add(slack_ms)), ..saved }
}

#[cfg(test)]
mod tests {
    use phi_core::Timestamp;

    use super::*;
    use crate::services::{Beat, ServiceReason};

    const MINUTE: Duration = Duration::from_mins(1);
    const TICK: Duration = Duration::from_millis(250);

    /// Jobs that send their heartbeats at random phases, and each a little late.
    struct Host {
        registry: Registry,
        disk: Checkpoint,
        at: Calendar,
        jobs: Vec<(Beat, Timestamp)>,
    }

    impl Host {
        fn new(count: usize, every: u64, grace: Option<u64>, rng: &mut fastrand::Rng) -> Self {
            let job = |number: usize| {
                let beat = Beat {
                    every: Some(Duration::from_secs(every)),
                    grace: grace.map(Duration::from_secs),
                    ..Beat::own(number.to_string().parse().unwrap(), 1, ServiceReason::Alive)
                };
                (beat, Timestamp::from_nanos(rng.u64(..every * 1_000_000_000)))
            };
            let at = Calendar { now: Timestamp::ORIGIN, unix: Duration::ZERO };
            let jobs = (0..count).map(job).collect();
            Self { registry: Registry::default(), disk: Checkpoint::new(Vec::new(), at), at, jobs }
        }

        /// Returns the number of writes.
        fn run(&mut self, seconds: u64) -> usize {
            (0..4 * seconds).filter(|_| self.tick()).count()
        }

        fn tick(&mut self) -> bool {
            let now = self.at.now + TICK;
            self.at = self.at.advanced_to(now);
            for (beat, due) in self.jobs.iter_mut().filter(|(_, due)| now > *due) {
                self.registry.beat(beat, |_| true, now).unwrap();
                *due = now + beat.every.unwrap();
            }
            self.registry.judge(now);
            let has_news = self.registry.take_news(now).is_some();
            self.disk.update(&self.registry, has_news, self.at).is_some()
        }
    }

    /// Returns when a new process raises the alarm for the first job, which never reports again.
    fn alarm_at(saved: Vec<Saved>, start: Calendar) -> Timestamp {
        let mut registry = Registry::restore(saved, start);
        loop {
            let now = registry.due_at();
            registry.judge(now);
            if registry.take_news(now).is_some_and(|all| all[0].reason == ServiceReason::Silent) {
                return now;
            }
        }
    }

    #[test]
    fn frequent_heartbeats_cost_at_most_one_write_a_minute() {
        let mut rng = fastrand::Rng::with_seed(1);
        for (count, every) in [(1, 10), (5, 10), (20, 10), (5, 15)] {
            let mut host = Host::new(count, every, None, &mut rng);
            host.run(every + 1);
            let writes = host.run(1_200);
            assert!((1..=20).contains(&writes), "{count} jobs, every {every} s: {writes}");
        }
    }

    #[test]
    #[ignore = "long: .ci/run"]
    fn long_a_crash_makes_no_alarm_earlier_and_none_later_by_more_than_a_minute() {
        let mut rng = fastrand::Rng::with_seed(2);
        for _ in 0..200 {
            let every = rng.u64(10..80);
            let grace = rng.bool().then(|| rng.u64(1..200));
            let mut host = Host::new(rng.usize(1..4), every, grace, &mut rng);
            host.run(every + rng.u64(1..200));
            let start = host.at.advanced_to(host.at.now + TICK * rng.u32(..600));
            let exact = alarm_at(host.registry.save(host.at), start);
            let after_crash = alarm_at(host.disk.services.clone(), start);
            assert!((exact..=exact + MINUTE).contains(&after_crash));

            // A second crash adds nothing.
            let restored = Registry::restore(host.disk.services.clone(), start);
            let mut disk = Checkpoint::new(host.disk.services.clone(), start);
            disk.update(&restored, true, start);
            assert_eq!(disk.services, restored.save(start));

            host.disk.finish(&host.registry, host.at);
            assert_eq!(alarm_at(host.disk.services, start), exact, "after a clean stop");
        }
    }
}
