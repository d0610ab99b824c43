//! Random scenarios for services: hosts die, or only seem to.
//!
//! The checkers promise a failure only in calm times, so half of the runs have one outage at a
//! time. The others have the mixed faults as well.

use std::time::Duration;

use super::{mixed, partial};
use crate::sim::fault::{Action, Fault, FaultKind, HostFault};
use crate::sim::place::Hosts;
use crate::sim::rng::SimRng;

/// The shortest and the longest outage (s), …
const OUTAGE_S: [u64; 2] = [20, 50];
/// … and calm before it.
const CALM_S: [u64; 2] = [20, 40];
/// A step of an outage lasts at most so long before the next one begins.
const LEAD: Duration = Duration::from_secs(15);
/// The chance that an outage is a partial partition, or comes with one.
const PARTIAL: f64 = 0.25;

/// A fault of hosts, with its name in the story and in the summary.
pub(super) type NamedFault = (&'static str, HostFault);

pub(super) const PAUSE: NamedFault = ("pause", HostFault::Pause);
pub(super) const DEATH: NamedFault = ("host-death", HostFault::HostDeath);
pub(super) const CRASH: NamedFault = ("crash", HostFault::Crash);
const STOP: NamedFault = ("away", HostFault::Leave { back_within: Some(Duration::from_secs(30)) });

/// Each outage has steps, which hit the same hosts one after the other, and all end together.
const OUTAGES: [&[NamedFault]; 9] = [
    &[DEATH],
    &[CRASH],
    &[STOP],
    &[PAUSE],
    &[("firewall", HostFault::Firewall)],
    &[CRASH, DEATH],
    &[STOP, DEATH],
    &[("cut-from-its-ring", HostFault::CutFromRing), CRASH],
    &[("cut-from-its-ring", HostFault::CutFromRing), STOP],
];

pub(super) fn draw(nodes: usize, duration: Duration, rng: &mut SimRng) -> Vec<Fault> {
    let mut faults = if rng.chance(0.5) { mixed::draw(nodes, duration, rng) } else { Vec::new() };
    let mut end = Duration::ZERO;
    loop {
        let calm = rng.within(CALM_S.map(Duration::from_secs));
        let outage = rng.within(OUTAGE_S.map(Duration::from_secs));
        let mut at = end + calm;
        end = at + outage;
        if end > duration {
            return faults;
        }
        if rng.chance(PARTIAL) {
            faults.extend(partial::draw(nodes, at..end, rng));
            if rng.chance(0.5) {
                continue; // all hosts stay healthy
            }
        }
        // A zone is just under half of all hosts, so that some die with all their neighbours.
        let (steps, count) = match OUTAGES.get(rng.below(OUTAGES.len() + 2)) {
            Some(steps) => (*steps, 1),
            None => (&[DEATH][..], (nodes - 1) / 2),
        };
        let hosts = Hosts::of(rng.choose(count, nodes));
        for (name, what) in steps {
            let (action, lasts) =
                (Action::Host(hosts.clone(), *what), Some(end.saturating_sub(at)));
            faults.extend(FaultKind::named(name).map(|kind| Fault { kind, at, lasts, action }));
            at += rng.between(Duration::ZERO, LEAD);
        }
    }
}
