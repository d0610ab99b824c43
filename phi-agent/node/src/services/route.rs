//! The policy of the list to route by. All other files only collect its facts.

use crate::ident::Name;
use crate::proto::Suspicion;
use crate::wire::Labels;

/// Which list a client asks for.
#[derive(Clone, Debug, Default, PartialEq)]
#[doc(hidden)]
pub struct Query {
    /// Without a service, the list has members.
    pub service: Option<Name>,
    /// A key and a value that the host must have.
    pub label: Option<(Name, String)>,
    /// The lowest level of suspicion that is left out.
    pub below: Option<f64>,
    /// If less than this percentage is usable, the list ignores the health checks.
    pub floor: Option<usize>,
}

/// What the policy knows about an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Facts {
    pub(super) check: Check,
    pub(super) evidence: EvidenceAgainst,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Check {
    Passes,
    /// It has passed before, and the port still accepts connections.
    Fails,
}

/// What speaks against an instance apart from its check, in rising order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum EvidenceAgainst {
    None,
    /// A fault of phi or a blip of the network would look the same, and can hit all instances.
    Weak,
    Strong,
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

#[derive(Debug)]
pub(crate) struct Selection<'a, T> {
    pub(crate) listed: Vec<Candidate<'a, T>>,
    /// `None` without a floor.
    pub(crate) below_floor: Option<bool>,
}

/// Makes the list. It keeps the order of the `candidates`.
pub(crate) fn select<'a, T>(
    mut candidates: Vec<Candidate<'a, T>>,
    query: &Query,
) -> Selection<'a, T> {
    let needs = Needs::of(candidates.iter().map(|candidate| candidate.facts));
    candidates.retain(|candidate| query.selects(candidate.labels) && query.trusts(candidate.level));

    let is_usable = |candidate: &Candidate<'_, T>| needs.admit(candidate.facts);
    let may_serve = |candidate: &Candidate<'_, T>| {
        is_usable(candidate) || candidate.facts.evidence == EvidenceAgainst::None
    };
    let usable = candidates.iter().filter(|candidate| is_usable(candidate)).count();
    let serving = candidates.iter().filter(|candidate| may_serve(candidate)).count();
    let below_floor = query.floor.map(|percent| 100 * usable < percent * serving);
    if below_floor == Some(true) {
        candidates.retain(may_serve);
    } else {
        candidates.retain(is_usable);
    }
    Selection { listed: candidates, below_floor }
}

/// Which doubtful instances a list needs, because fewer than half would remain without them.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Needs {
    reserve: bool,
}

impl Needs {
    pub(super) const fn admit(self, facts: Facts) -> bool {
        match (facts.check, facts.evidence) {
            (Check::Fails, _) | (_, EvidenceAgainst::Strong) => false,
            (Check::Passes, EvidenceAgainst::None) => true,
            (Check::Passes, EvidenceAgainst::Weak) => self.reserve,
        }
    }

    /// Instances that certainly cannot serve do not count: hosts that were retired last week must
    /// not bring back one that hangs today.
    pub(super) fn of(all: impl Iterator<Item = Facts>) -> Self {
        let all: Vec<Facts> = all.filter(|facts| facts.check != Check::Fails).collect();
        let count = |evidence| all.iter().filter(|facts| facts.evidence == evidence).count();
        Self { reserve: count(EvidenceAgainst::Weak) > count(EvidenceAgainst::None) }
    }
}

impl Facts {
    pub(crate) const HEALTHY: Self = Self { check: Check::Passes, evidence: EvidenceAgainst::None };
    pub(crate) const RULED_OUT: Self = Self { evidence: EvidenceAgainst::Strong, ..Self::HEALTHY };
}

impl EvidenceAgainst {
    pub(super) const fn is_weak(self) -> bool {
        matches!(self, Self::Weak)
    }
}

impl Query {
    fn selects(&self, labels: &Labels) -> bool {
        self.label.as_ref().is_none_or(|(key, value)| labels.get(key.as_str()) == Some(value))
    }

    fn trusts(&self, level: Suspicion) -> bool {
        self.below.is_none_or(|below| level.get() < below)
    }
}
