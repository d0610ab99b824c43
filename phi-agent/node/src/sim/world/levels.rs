//! Samples the suspicion level of one member on all others, as programs that route by it would.

use std::time::Duration;

use super::World;
use crate::proto::Suspicion;
use crate::sim::history::Moment;
use crate::sim::outcome::Outcome;
use crate::sim::scenario::Scenario;

/// The time between two samples. With the default timing, a level lasts about three times as long.
const STEP: Duration = Duration::from_millis(10);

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

/// Runs a scenario without checkers. Also returns its story, and each change of the [`Levels`].
#[must_use]
pub fn run_with_levels(scenario: &Scenario, seed: u64) -> (Outcome, Vec<Moment>, Vec<Levels>) {
    let mut world = World::new(&scenario.sized_by(seed), seed, true).without_checkers();
    let mut changes: Vec<Levels> = Vec::new();
    while world.now < world.end {
        world.run_until((world.now + STEP).min(world.end));
        let Some(levels) = sample(&world) else { continue };
        let before = changes.last().map(|last| (last.lowest, last.highest));
        if before != Some((levels.lowest, levels.highest)) {
            changes.push(levels);
        }
    }
    let (outcome, story) = world.finish();
    (outcome, story, changes)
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
