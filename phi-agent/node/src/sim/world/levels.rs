//! Watches the state and the suspicion level of one member on all others, as programs that route by
//! them would.

use std::time::Duration;

use super::{STARTS_WITHIN, World};
use crate::proto::Suspicion;
use crate::sim::history::{Change, Moment};
use crate::sim::host_clock::START;
use crate::sim::place::HostId;
use crate::sim::scenario::Scenario;

/// The time between two samples. With the default timing, a level lasts about three times as long.
const STEP: Duration = Duration::from_millis(10);

/// The time in which members get over a pause. With the default timing, they extend their timeouts
/// for the first half of it.
const SETTLING: Duration = Duration::from_mins(2);

/// A run without checkers that its caller advances. The caller can skip the times that do not
/// matter, and stop as soon as it has its answer. All times count from the start of the run.
#[derive(Debug)]
pub struct WatchedRun {
    world: World,
    /// Each change of the levels. `None` until the caller asks for them.
    levels: Option<Vec<Levels>>,
}

impl WatchedRun {
    /// Starts a run. The caller decides when it ends, and not the duration of the scenario.
    #[must_use]
    pub fn new(scenario: &Scenario, seed: u64) -> Self {
        let world = World::new(&scenario.sized_by(seed), seed, true).without_checkers();
        Self { world, levels: None }
    }

    /// Samples the levels from now on. That makes the run slower, and changes nothing else.
    pub fn sample_levels(&mut self) {
        self.levels.get_or_insert_default();
    }

    /// Runs until `end`, unless that time is over.
    pub fn run_until(&mut self, end: Duration) {
        let (world, end) = (&mut self.world, START + end);
        let Some(changes) = &mut self.levels else { return world.run_until(end.max(world.now)) };
        while world.now < end {
            world.run_until((world.now + STEP).min(end));
            let Some(levels) = sample(world) else { continue };
            let before = changes.last().map(|last| (last.lowest, last.highest));
            if before != Some((levels.lowest, levels.highest)) {
                changes.push(levels);
            }
        }
    }

    /// Gets to `end` like [`run_until`](Self::run_until), but simulates only the last two minutes.
    ///
    /// All processes are paused before those. Their clocks go on, so they forget what they have
    /// learnt at the usual time.
    pub fn skip_until(&mut self, end: Duration) {
        let resume = START + end.saturating_sub(SETTLING);
        if resume <= self.world.now {
            return self.run_until(end);
        }
        let world = &mut self.world;
        let mut resumes = Vec::new();
        for host in (0..world.hosts.len()).map(HostId::new) {
            world.set_paused(host, true);
            // A member begins a beat when it resumes. Real members are not in step.
            let phase = world.rng.between(Duration::ZERO, STARTS_WITHIN);
            resumes.push((resume + phase, host));
        }
        resumes.sort_unstable();
        for (at, host) in resumes {
            world.run_until(at);
            world.set_paused(host, false);
        }
        // The members resume one by one, and warn of each other. Those levels must not count.
        world.run_until(START + end);
    }

    /// Returns each change of a member's state so far.
    pub fn changes(&self) -> impl Iterator<Item = &Change> {
        self.world.story.iter().flatten().filter_map(|moment| match moment {
            Moment::Change(change) => Some(change),
            Moment::Fault { .. } => None,
        })
    }

    /// Ends the run. Returns each change of the levels that was sampled.
    #[must_use]
    pub fn into_levels(self) -> Vec<Levels> {
        self.levels.unwrap_or_default()
    }
}

/// The levels that the other members have for member 0, from one time on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Levels {
    /// The time since the start.
    pub at: Duration,
    /// All members have reached this level.
    pub lowest: Suspicion,
    /// At least one member has reached this level.
    pub highest: Suspicion,
}

/// Returns the current levels, or `None` if no other member runs.
fn sample(world: &World) -> Option<Levels> {
    let (subject, others) = world.hosts.split_first()?;
    let mut levels = others.iter().filter_map(|host| {
        let node = host.process.as_ref()?.node();
        Some(node.suspicion(subject.id, host.clock.shown(world.now)))
    });
    let first = levels.next()?;
    let (lowest, highest) =
        levels.fold((first, first), |(low, high), level| (low.min(level), high.max(level)));
    Some(Levels { at: world.elapsed(), lowest, highest })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::State;

    #[test]
    fn a_skip_simulates_only_its_last_minutes_and_raises_no_alarm() {
        let hour = Duration::from_hours(1);
        let mut run = WatchedRun::new(&Scenario::quiet("skip", 5, hour), 0);
        run.run_until(Duration::from_secs(30));
        run.sample_levels();
        let sent_while_forming = run.world.network.counts.sent;
        run.skip_until(hour);
        run.run_until(hour + Duration::from_secs(5));
        assert!(run.world.network.counts.sent < 10 * sent_while_forming);
        assert!(run.changes().all(|change| change.state == State::Alive));
        let highest: Vec<Suspicion> = run.into_levels().iter().map(|it| it.highest).collect();
        assert_eq!(highest, [Suspicion::NONE]);
    }
}
