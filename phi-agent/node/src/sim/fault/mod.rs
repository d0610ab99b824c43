//! Faults: what can go wrong in a simulated world.
//!
//! To add a fault, start with its row. The compiler then asks for the rest:
//!
//! | fault of | row | what happens |
//! |---|---|---|
//! | hosts | `fault/host_fault.rs`, with a variant of [`HostFault`] | `world/faults.rs` |
//! | the network | `fault/network.rs` | `network/effect.rs`, with a variant of [`Effect`] |

mod host_fault;
mod keys;
mod network;
mod random;
mod targets;

use std::fmt;
use std::time::Duration;

use super::network::effect::Effect;
use super::network::rule::Ways;
use super::place::Hosts;
use crate::sim::spelling::nearest;
pub(super) use host_fault::{HostFault, KEY_MAX, KeyChange};
pub(super) use keys::{Keys, Length, Problem};
pub(super) use random::Random;
pub(super) use targets::Targets;

/// A kind of fault: everything that scenarios need to know about it.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct FaultKind {
    /// The name in scenario files, in the story and in the summary.
    pub name: &'static str,
    /// What happens. The text names each key of the scenario file in backticks.
    pub meaning: &'static str,
    /// Whether the fault is over as soon as it has happened, if the scenario sets no end.
    pub(super) is_instant: bool,
    /// Reads the fault from a scenario file.
    pub(super) read: fn(&mut Keys) -> Action<Targets>,
    /// Draws the fault for a random scenario. `None` keeps it out of them.
    pub(super) random: Option<fn(&mut Random<'_>) -> Action>,
}

/// A fault of a scenario. Its targets are [`Targets`] in the scenario and [`Hosts`] in the world.
#[derive(Clone, Debug)]
pub(super) struct Fault<T = Hosts> {
    pub(super) kind: &'static FaultKind,
    /// The start, since the start of the simulation.
    pub(super) at: Duration,
    /// The length. `None` lasts to the end of the simulation.
    pub(super) lasts: Option<Duration>,
    pub(super) action: Action<T>,
}

/// What a fault does, and where.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Action<T = Hosts> {
    Host(T, HostFault),
    Network(Ways<T>, Effect),
}

/// Returns all faults that a scenario can contain.
pub fn faults() -> impl Iterator<Item = &'static FaultKind> {
    host_fault::HOST_FAULTS.iter().chain(network::NETWORK_FAULTS)
}

impl FaultKind {
    /// Returns the fault with this name.
    ///
    /// # Errors
    ///
    /// Returns the most similar name if no fault has this one.
    pub fn named(name: &str) -> Result<&'static Self, &'static str> {
        let found = faults().find(|kind| kind.name == name);
        found.ok_or_else(|| nearest(name, faults().map(|kind| kind.name)))
    }
}

impl Fault<Targets> {
    /// Reads a fault from its keys in a scenario file.
    pub(super) fn read(mut keys: Keys) -> Result<Self, Problem> {
        let kind = keys.kind()?;
        let at = keys.length("at");
        let lasts = keys.optional("for").map(|Length(length)| length);
        let action = (kind.read)(&mut keys);
        keys.finish()?;
        Ok(Self { kind, at, lasts, action })
    }
}

impl<T> Fault<T> {
    /// Replaces the targets.
    pub(super) fn map<U>(&self, mut change: impl FnMut(&T) -> U) -> Fault<U> {
        let action = match &self.action {
            Action::Host(targets, fault) => Action::Host(change(targets), *fault),
            Action::Network(ways, effect) => Action::Network(ways.map(change), *effect),
        };
        Fault { kind: self.kind, at: self.at, lasts: self.lasts, action }
    }
}

impl Fault {
    /// Returns the hosts of this fault, if it is a `wanted` one.
    pub(super) fn hosts_of(&self, wanted: HostFault) -> Option<&Hosts> {
        match &self.action {
            Action::Host(hosts, fault) if *fault == wanted => Some(hosts),
            Action::Host(..) | Action::Network(..) => None,
        }
    }

    /// Returns whether it only stops or starts processes. Any other fault can delay a datagram.
    pub(super) const fn is_clean_stop(&self) -> bool {
        use HostFault::{Crash, DeathOfRing, HostDeath, Join, Leave, Pause, Restart};
        matches!(
            self.action,
            Action::Host(
                _,
                Pause | Crash | HostDeath | DeathOfRing | Restart | Join | Leave { .. }
            )
        )
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.action {
            Action::Host(hosts, _) => write!(f, "{} {hosts}", self.kind.name),
            Action::Network(ways, _) => write!(f, "{} {ways}", self.kind.name),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: an unknown name suggests the name that was probably meant.
    #[test]
    fn unknown_names_suggest_the_nearest_fault() {
        let slips = [("pauze", "pause"), ("partiton", "partition"), ("host_death", "host-death")];
        for (wrong, meant) in slips.into_iter().chain([("CRASH", "crash"), ("Loss", "loss")]) {
            assert_eq!(FaultKind::named(wrong).err(), Some(meant));
        }
        assert_eq!(FaultKind::named("crash").map(|kind| kind.name), Ok("crash"));
    }
}
