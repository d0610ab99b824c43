//! The policy of the list to route by. All other files only collect its facts.
//!
//! 1. Take the instances on the hosts with the `label`.
//! 2. List the healthy ones. While they are fewer than half, add those with weak evidence against
//!    them. [`Reserve::admits`] has the whole table.
//! 3. Leave out those whose suspicion is not `below` the level.
//! 4. Compare the list with the one that would result if all checks passed. If it has less than the
//!    `floor` of that, ignore the checks: a shared dependency can fail them on all instances.
//! 5. Drop those that flap, if the list can spare them.
//!
//! Damping only saves reloads, so it must never cost a request. That is why it comes last: no other
//! step knows of it, so it cannot add an instance or trip the floor.

use phi_core::Timestamp;

use super::selector::Selector;
use crate::ident::Name;
use crate::proto::Suspicion;
use crate::wire::Labels;

/// Makes the list. It keeps the order of the `candidates`.
pub(crate) fn select<'a, T>(
    mut candidates: Vec<Candidate<'a, T>>,
    query: &Query,
) -> Selection<'a, T> {
    candidates.retain(|candidate| query.selects(candidate.labels));
    let all = || candidates.iter().map(|candidate| candidate.facts);
    let reserve = Reserve::of(all());
    let reserve_if_passing = match query.floor {
        Some(_) => Reserve::of(all().map(Facts::as_if_passing)),
        None => Reserve::default(),
    };

    let is_listed = |candidate: &Candidate<'_, T>, ignores_checks: bool| {
        let is_admitted = reserve.admits(candidate.facts)
            || ignores_checks && reserve_if_passing.admits(candidate.facts.as_if_passing());
        is_admitted && query.trusts(candidate.level)
    };
    let below_floor = query.floor.map(|percent| {
        let usable = candidates.iter().filter(|candidate| is_listed(candidate, false)).count();
        let serving = candidates.iter().filter(|candidate| is_listed(candidate, true)).count();
        100 * usable < percent * serving
    });
    let ignores_checks = below_floor == Some(true);
    let mut left_out: Vec<_> =
        candidates.extract_if(.., |candidate| !is_listed(candidate, ignores_checks)).collect();
    // Below the floor, the clients need every instance that they can get.
    if !ignores_checks {
        left_out.extend(damp(&mut candidates));
    }
    Selection { listed: candidates, left_out, below_floor }
}

/// Takes the instances that flap out of `list` and returns them, if more than half of it is steady.
///
/// Exactly half is not enough: a proxy with one server of two has none to retry on.
fn damp<'a, T>(list: &mut Vec<Candidate<'a, T>>) -> Vec<Candidate<'a, T>> {
    let steady = list.iter().filter(|candidate| candidate.facts == Facts::STEADY).count();
    if 2 * steady <= list.len() {
        return Vec::new();
    }
    let damped: Vec<_> = list.extract_if(.., |candidate| candidate.facts.flaps).collect();
    debug_assert!(damped.is_empty() || steady >= 2, "damping leaves a server to retry on");
    damped
}

/// The instances with weak evidence against them. A list has them only if fewer than half would
/// remain without them.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Reserve {
    /// When they became more than half, if they are.
    needed_since: Option<Timestamp>,
}

impl Reserve {
    pub(super) fn admits(self, facts: Facts) -> bool {
        match (facts.check, facts.evidence) {
            (Check::Fails, _) | (_, EvidenceAgainst::Strong) => false,
            (Check::Passes, EvidenceAgainst::None) => true,
            (Check::Passes, EvidenceAgainst::SilentAgent) => self.needed_since.is_some(),
            // A blip that spreads looks like hosts that power off in turn. So those that left
            // while enough remained stay out, and the later ones keep the list at half.
            (Check::Passes, EvidenceAgainst::Timeouts) => {
                self.needed_since.is_some_and(|since| facts.clear_until >= since)
            }
        }
    }

    /// Instances that certainly cannot serve do not count: hosts that were retired last week must
    /// not bring back one that hangs today.
    pub(super) fn of(all: impl Iterator<Item = Facts>) -> Self {
        let passing = all.filter(|facts| facts.check == Check::Passes).collect();
        Self { needed_since: reserve_since(passing) }
    }
}

/// Goes through the evidence in the order in which it came up. Returns when the instances with weak
/// evidence first outnumbered those without any.
fn reserve_since(mut all: Vec<Facts>) -> Option<Timestamp> {
    let mut clear = all.len();
    let mut weak = 0;
    all.retain(|facts| facts.evidence != EvidenceAgainst::None);
    all.sort_unstable_by_key(|facts| facts.clear_until);
    for facts in all {
        clear -= 1;
        weak += usize::from(facts.evidence.is_weak());
        if weak > clear {
            return Some(facts.clear_until);
        }
    }
    None
}

/// What the policy knows about an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Facts {
    pub(super) check: Check,
    pub(super) evidence: EvidenceAgainst,
    /// When evidence began to come up. It is [`Timestamp::MAX`] without any, and the origin if this
    /// agent has never seen the instance without.
    pub(super) clear_until: Timestamp,
    /// Whether it has failed again and again, whatever it does now.
    pub(super) flaps: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Check {
    Passes,
    /// It fails now, but has passed before, and its port has accepted connections ever since.
    Fails,
}

/// What speaks against an instance apart from its check, in rising order. Evidence is *weak* if a
/// harmless event would look the same, and could hit all instances at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum EvidenceAgainst {
    None,
    /// Weak: its agent has ended, and connects have begun to time out, as in a blip of the network.
    Timeouts,
    /// Weak: its agent is silent while its host answers, as after a fault of phi.
    SilentAgent,
    Strong,
}

/// Which list a client asks for.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Query {
    /// Without a service, the list has members.
    pub service: Option<Selector>,
    /// A key and a value that the host must have.
    pub label: Option<(Name, String)>,
    /// The lowest level of suspicion that is left out.
    pub below: Option<f64>,
    /// If less than this percentage is usable, the list ignores the health checks.
    pub floor: Option<usize>,
}

/// An instance or a member.
#[derive(Debug)]
pub(crate) struct Candidate<'a, T> {
    pub(crate) item: T,
    pub(crate) labels: &'a Labels,
    pub(crate) facts: Facts,
    /// The level that it has if it is listed.
    pub(crate) level: Suspicion,
}

/// The candidates that have the label.
#[derive(Debug)]
pub(crate) struct Selection<'a, T> {
    pub(crate) listed: Vec<Candidate<'a, T>>,
    pub(crate) left_out: Vec<Candidate<'a, T>>,
    /// `None` without a floor.
    pub(crate) below_floor: Option<bool>,
}

impl Facts {
    /// It passes its check, does not flap, and has no evidence against it.
    pub(crate) const STEADY: Self = Self {
        check: Check::Passes,
        evidence: EvidenceAgainst::None,
        clear_until: Timestamp::MAX,
        flaps: false,
    };
    pub(crate) const RULED_OUT: Self =
        Self { evidence: EvidenceAgainst::Strong, clear_until: Timestamp::ORIGIN, ..Self::STEADY };

    const fn as_if_passing(self) -> Self {
        Self { check: Check::Passes, ..self }
    }
}

impl EvidenceAgainst {
    pub(super) const fn is_weak(self) -> bool {
        matches!(self, Self::Timeouts | Self::SilentAgent)
    }
}

impl Query {
    fn selects(&self, labels: &Labels) -> bool {
        self.label.as_ref().is_none_or(|(key, value)| labels.get(key.as_str()) == Some(value))
    }

    pub(crate) fn trusts(&self, level: Suspicion) -> bool {
        self.below.is_none_or(|below| level.get() < below)
    }
}

#[cfg(test)]
mod tests;
