//! The checker of findings: compares what each member has named with the fault that was injected.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::findings::{Direction, Finding, Kind};
use crate::sim::history::Named;
use crate::sim::scenario::Scenario;

#[derive(Debug, Default)]
pub(super) struct Truth {
    pub(super) expected: Vec<Expected>,
    /// The hosts that are not connected all the time. They may miss a finding, but not invent one.
    pub(super) excused: Vec<usize>,
    /// Whether the fault was over for more than a minute at the end.
    pub(super) has_ended: bool,
}

#[derive(Debug)]
pub(super) struct Expected {
    pub(super) kind: Kind,
    pub(super) subject: String,
    /// `None` allows any.
    pub(super) direction: Option<Direction>,
}

/// The result of one run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Grade {
    /// When the last host had named all faults, if it did.
    pub named_after: Option<Duration>,
    /// The findings that name something else, or that outlast their fault.
    pub wrong: BTreeSet<String>,
    /// The most findings that began on one host.
    pub beginnings: usize,
    /// The simulated time, summed over all members.
    pub member_time: Duration,
}

impl Expected {
    fn is(&self, finding: &Finding) -> bool {
        (self.kind, &self.subject) == (finding.kind, &finding.subject.to_string())
            && self.direction.is_none_or(|it| Some(it) == finding.direction)
    }
}

impl Grade {
    pub(super) fn of(named: &[Named], truth: &Truth, scenario: &Scenario, begin: Duration) -> Self {
        let (mut wrong, mut first, mut open) = (BTreeSet::new(), BTreeMap::new(), BTreeSet::new());
        for Named { at, observer, finding } in named {
            if finding.is_over {
                open.remove(&(*observer, words(finding)));
            } else if let Some(fault) = truth.expected.iter().position(|it| it.is(finding)) {
                first.entry((*observer, fault)).or_insert_with(|| at.saturating_sub(begin));
                open.extend(
                    (!truth.excused.contains(observer)).then(|| (*observer, words(finding))),
                );
            } else {
                wrong.insert(words(finding));
            }
        }
        let late = open.into_iter().filter(|_| truth.has_ended);
        wrong.extend(late.map(|(_, words)| format!("{words}, too long after its end")));
        let observers = (0..scenario.nodes).filter(|it| !truth.excused.contains(it));
        let mut all =
            observers.flat_map(|observer| (0..truth.expected.len()).map(move |it| (observer, it)));
        let named_after =
            all.try_fold(Duration::ZERO, |last, key| Some(last.max(*first.get(&key)?)));
        let member_time = scenario.duration * u32::try_from(scenario.nodes).unwrap_or(u32::MAX);
        let begun =
            |host| named.iter().filter(|it| it.observer == host && !it.finding.is_over).count();
        let beginnings = (0..scenario.nodes).map(begun).max().unwrap_or(0);
        Self { named_after, wrong, beginnings, member_time }
    }
}

pub(super) fn words(finding: &Finding) -> String {
    format!("{} {}", finding.kind.as_str(), finding.subject)
}

#[cfg(test)]
mod tests {
    use phi_core::Timestamp;

    use super::*;
    use crate::findings::Subject;

    #[test]
    fn wrong_missing_and_lasting_findings_are_found() {
        let named = |observer, kind| Named {
            at: Duration::from_secs(5 + observer as u64),
            observer,
            finding: Finding {
                kind,
                subject: Subject::Network,
                direction: None,
                amount: 1,
                share: (1, 1),
                is_probed: false,
                bridges: Vec::new(),
                hint: None,
                seen: Timestamp::ORIGIN,
                lasted: Duration::ZERO,
                is_over: false,
                ends_at: None,
                in_maintenance: false,
            },
        };
        let grade = |named: &[Named], has_ended| {
            let expected =
                Expected { kind: Kind::Cut, subject: "the network".into(), direction: None };
            let truth = Truth { expected: vec![expected], excused: Vec::new(), has_ended };
            let scenario = Scenario::quiet("", 2, Duration::from_secs(9));
            let grade = Grade::of(named, &truth, &scenario, Duration::from_secs(1));
            (grade.named_after.map(|it| it.as_secs()), grade.wrong.len())
        };
        assert_eq!(grade(&[named(0, Kind::Cut), named(1, Kind::Cut)], false), (Some(5), 0));
        assert_eq!(grade(&[named(0, Kind::Cut), named(1, Kind::Cut)], true), (Some(5), 1));
        assert_eq!(grade(&[named(0, Kind::Cut), named(1, Kind::Slow)], false), (None, 1));
    }
}
