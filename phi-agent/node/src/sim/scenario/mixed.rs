//! Random scenarios: the seed decides which faults occur, when, how long and where.

use std::time::Duration;

use crate::sim::fault::{Action, Fault, FaultKind, HostFault, Random, faults};
use crate::sim::place::Hosts;
use crate::sim::rng::SimRng;

/// The time in which members meet. It has at most one fault.
const START: Duration = Duration::from_secs(15);

/// The time at the end without faults, so that tables can agree. In short runs it is a quarter of
/// the run.
const CALM_LAST: Duration = Duration::from_mins(1);

/// The shortest and the longest time from one fault to the next.
const GAP: [Duration; 2] = [Duration::from_secs(3), Duration::from_secs(15)];

/// The fault of a member that starts late. It occurs at most once in a run.
const JOIN: &str = "join";

/// The fault of hosts that need time for each datagram. It occurs only during the start.
const BUSY: &str = "busy";

/// Returns the names of all faults that occur in random scenarios.
pub fn random_faults() -> impl Iterator<Item = &'static str> {
    drawn().map(|(kind, _)| kind.name).chain([JOIN, BUSY])
}

/// Returns the faults that can occur any number of times.
fn drawn() -> impl Iterator<Item = (&'static FaultKind, fn(&mut Random<'_>) -> Action)> {
    faults().filter_map(|kind| Some((kind, kind.random?)))
}

/// Draws the faults of a run.
pub(super) fn draw(nodes: usize, duration: Duration, rng: &mut SimRng) -> Vec<Fault> {
    let quiet_from = duration.saturating_sub(CALM_LAST.min(duration / 4));
    let mut faults = Vec::new();
    let mut at = START.min(duration / 4);
    if nodes > 2 && rng.chance(0.5) {
        let at = rng.between(at, quiet_from);
        let action = Action::Host(Hosts::of([nodes - 1]), HostFault::Join);
        faults.extend(FaultKind::named(JOIN).map(|kind| Fault { kind, at, lasts: None, action }));
    }
    // One death may last to the end of the run.
    let mut one_stays_dead = nodes > 3 && rng.chance(0.3);
    let drawn: Vec<_> = drawn().collect();
    while at < quiet_from {
        let Some((kind, draw)) = drawn.get(rng.below(drawn.len())) else { break };
        let length = Duration::from_secs_f64(2.0 + 10.0 * rng.exponential());
        let action = draw(&mut Random::new(nodes, rng));
        let is_death = matches!(action, Action::Host(_, HostFault::Crash | HostFault::HostDeath));
        let stays = one_stays_dead && is_death;
        one_stays_dead &= !stays;
        let lasts = (!stays).then(|| length.min(quiet_from.saturating_sub(at)));
        faults.push(Fault { kind, at, lasts, action });
        at += rng.within(GAP);
    }
    faults.extend(during_start(nodes, START.min(duration / 4), rng));
    faults
}

/// Draws a fault that begins while the members meet, and ends by `end`. Half of the runs have one.
fn during_start(nodes: usize, end: Duration, rng: &mut SimRng) -> Option<Fault> {
    if rng.chance(0.5) {
        return None;
    }
    let (kind, action) = if rng.chance(0.25) {
        let cost = rng.between(Duration::from_micros(100), Duration::from_millis(5));
        (FaultKind::named(BUSY).ok()?, Action::Host(Hosts::all(nodes), HostFault::Busy { cost }))
    } else {
        let (kind, draw) = drawn().nth(rng.below(drawn().count()))?;
        (kind, draw(&mut Random::new(nodes, rng)))
    };
    let at = rng.between(Duration::ZERO, end / 15);
    Some(Fault { kind, at, lasts: Some(rng.between(end / 5, end.saturating_sub(at))), action })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: all faults end before the calm at the end, and a few seeds contain every kind.
    #[test]
    fn random_faults_end_in_time_and_cover_every_kind() {
        let duration = Duration::from_mins(10);
        let mut seen: Vec<&str> = Vec::new();
        for seed in 0..20 {
            for fault in draw(5, duration, &mut SimRng::new(seed, 1)) {
                let end = fault.at + fault.lasts.unwrap_or_default();
                assert!(end <= Duration::from_mins(9), "{fault:?}");
                assert!(fault.at >= START || end <= START, "{fault:?}");
                seen.push(fault.kind.name);
            }
        }
        let missing: Vec<_> = random_faults().filter(|name| !seen.contains(name)).collect();
        assert!(missing.is_empty(), "{missing:?}");
    }
}
