//! The converse of split brain: a host that has reached a majority for a while holds it, and lists
//! all of those members.
//!
//! A host also reaches the members behind a hub. They count for it once it lists them as up. It
//! must list a member that it knows at its address, and have its record. Any other member needs two
//! hubs, because one source could have invented it.
//!
//! A host whose links have just broken may need some time to find its hub. Until then, it hears the
//! same as a host that is cut off, which must give up its majority. Only a probe of every member
//! could tell the two apart at once. `docs/design/corner-cases.md` names this limit.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;

use super::{Checker, Report};
use crate::proto::Majority;
use crate::sim::facts::Phase;
use crate::sim::history::{Observation, State};
use crate::sim::scenario::Bounds;
use crate::sim::truth::Truth;

#[derive(Debug, Default)]
pub(super) struct MajorityReturns {
    bounds: Bounds,
    /// How each member counted in its last turn.
    counts: BTreeMap<usize, Majority>,
    /// When each host last gave up its majority because new cuts made it seem cut off.
    cut_off_at: BTreeMap<usize, Timestamp>,
    /// The hosts that have a finding already.
    reported: BTreeSet<usize>,
    /// The pairs (host, owner) whose records differ in this tick.
    wrong_records: BTreeSet<(usize, usize)>,
    is_in_force: bool,
}

/// For each host, the others with which it has had a working link for some time. Both ends have
/// been undisturbed members meanwhile.
struct Links(Vec<Vec<usize>>);

impl Links {
    fn new(length: Duration, truth: &Truth) -> Self {
        let members = truth.facts().filter(|(_, fact)| fact.has_joined && !fact.unaccountable);
        let calm: Vec<usize> =
            members.map(|(host, _)| host).filter(|host| truth.is_calm(*host, length)).collect();
        let peers = |host: usize| {
            let others = if calm.binary_search(&host).is_ok() { calm.as_slice() } else { &[] };
            let is_peer = |other: &usize| *other != host && truth.can_meet(host, *other, length);
            others.iter().copied().filter(is_peer).collect()
        };
        Self((0..truth.hosts()).map(peers).collect())
    }

    fn peers(&self, host: usize) -> &[usize] {
        self.0.get(host).map_or(&[], Vec::as_slice)
    }

    fn has(&self, host: usize, other: usize) -> bool {
        self.peers(host).binary_search(&other).is_ok()
    }

    /// Returns the hosts that have a link to both.
    fn hubs(&self, host: usize, other: usize) -> impl Iterator<Item = usize> {
        self.peers(host).iter().copied().filter(move |hub| self.has(other, *hub))
    }
}

impl MajorityReturns {
    pub(super) fn new(bounds: Bounds) -> Self {
        Self { bounds, ..Self::default() }
    }

    fn check_all(&mut self, truth: &Truth, report: Report<'_>) {
        let Bounds { calm_for, agree_within, .. } = self.bounds;
        let links = Links::new(calm_for, truth);
        let old_links = Links::new(agree_within, truth);
        let members = truth.facts().filter(|(_, fact)| fact.phase != Phase::Absent).count();
        let wrong_records = std::mem::take(&mut self.wrong_records);
        self.is_in_force = false;
        for (&host, count) in &self.counts {
            let view = |other| truth.view(host, other);
            let others = || (0..truth.hosts()).filter(|other| *other != host);
            let has_had_time =
                self.cut_off_at.get(&host).is_none_or(|at| truth.has_lasted(*at, calm_for));
            let is_relayed = |other: usize| {
                let up = view(other).filter(|view| view.state == State::Alive);
                has_had_time
                    && up.is_some_and(|view| truth.has_lasted(view.since, calm_for))
                    && links.hubs(host, other).next().is_some()
            };
            let reached = others().filter(|other| links.has(host, *other) || is_relayed(*other));
            let reached = 1 + reached.count();
            let is_due = reached > 1 && 2 * reached > members.max(count.known);
            self.is_in_force |= is_due;
            let has_hubs = |other, count| old_links.hubs(host, other).take(count).count() == count;
            let is_lacking = |other: &usize| match view(*other) {
                Some(view) if view.state.is_present() => false,
                _ if links.has(host, *other) => is_due,
                _ if truth.knows(host, *other, agree_within) => has_hubs(*other, 1),
                _ => has_hubs(*other, 2),
            };
            let lacks_record = |other: &usize| {
                let changed_at = truth.fact(*other).map(|it| it.record_since.max(it.own_since));
                wrong_records.contains(&(host, *other))
                    && changed_at.is_some_and(|at| truth.has_lasted(at, agree_within))
                    && has_hubs(*other, 1)
            };
            let text = if is_due && !count.is_held() {
                let Majority { present, known } = count;
                format!("n{host} reaches {reached} members, but counts {present} of {known}")
            } else if let Some(other) = others().find(is_lacking) {
                format!("n{host} reaches n{other}, but does not list it as present")
            } else if let Some(other) = others().find(lacks_record) {
                format!("n{host} reaches n{other} through a hub, but lacks its current record")
            } else {
                continue;
            };
            if self.reported.insert(host) {
                report(text);
            }
        }
    }
}

impl Checker for MajorityReturns {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        match *observation {
            Observation::Count { host, is_connected, majority } => {
                let was_held = self.counts.insert(host, majority).is_some_and(Majority::is_held);
                let has_new_cuts = !truth.has_lasted(truth.cuts_changed, self.bounds.calm_for);
                if was_held && !is_connected && has_new_cuts {
                    self.cut_off_at.insert(host, truth.now);
                }
            }
            Observation::WrongRecord { observer, subject } => {
                self.wrong_records.insert((observer, subject));
            }
            Observation::Tick => self.check_all(truth, report),
            _ => {}
        }
    }

    fn is_in_force(&self, _truth: &Truth) -> bool {
        self.is_in_force
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checkers::settled::{FIRST, Stage};

    /// Returns five members. The first one counts so many as `present`, and lacks some links.
    fn stage(present: usize, cut_from: &[usize]) -> Stage<MajorityReturns> {
        let mut stage = Stage::new(5, MajorityReturns::new(Bounds::default()));
        let majority = Majority { present, known: 5 };
        stage.all_meet().show(&Observation::Count { host: 0, is_connected: true, majority });
        for other in cut_from {
            stage.truth.close(0, *other, true);
        }
        stage
    }

    #[test]
    fn a_majority_is_due_after_ten_seconds_unless_the_host_is_cut_off() {
        for (cut_from, findings) in [(&[][..], 1), (&[2, 3, 4], 1), (&[1, 2, 3, 4], 0)] {
            let mut stage = stage(2, cut_from);
            assert_eq!(stage.wait(9).found.len(), 0);
            assert_eq!(stage.wait(1).wait(1).found.len(), findings, "{cut_from:?}");
        }
    }

    #[test]
    fn only_a_host_that_has_just_lost_its_direct_majority_gets_time_to_find_a_hub() {
        for (cut_from, cut_for, is_connected, findings) in [
            (&[2, 3, 4][..], 1, false, [0, 1]),
            (&[2, 3, 4], 1, true, [1, 1]),
            (&[2, 3, 4], 10, false, [1, 1]),
            (&[4], 1, false, [1, 1]),
        ] {
            let mut stage = stage(5, &[]);
            stage.wait(20);
            for other in cut_from {
                stage.truth.close(0, *other, true);
                stage.truth.cut(0, *other, true);
            }
            let majority = Majority { present: 1, known: 5 };
            stage.wait(cut_for).show(&Observation::Count { host: 0, is_connected, majority });
            assert_eq!([1, 9].map(|seconds| stage.wait(seconds).found.len()), findings);
        }
    }

    #[test]
    fn a_member_must_be_listed_unless_it_is_unknown_and_only_one_hub_reaches_it() {
        for (cut_from, known, findings) in [
            (&[][..], &[][..], [1, 1]),
            (&[3, 4], &[], [0, 1]),
            (&[2, 3, 4], &[], [0, 0]),
            (&[2, 3, 4], &[4], [0, 1]),
            (&[1, 2, 3, 4], &[4], [0, 0]),
        ] {
            let mut stage = stage(4, cut_from);
            stage.truth.set_known(0, known);
            stage.says(0, 4, State::Down, FIRST);
            assert_eq!([10, 20].map(|seconds| stage.wait(seconds).found.len()), findings);
        }
    }

    #[test]
    fn an_old_record_must_have_crossed_a_hub() {
        for (has_changed, findings) in [(false, 1), (true, 0)] {
            let mut stage = stage(4, &[2, 3, 4]);
            stage.wait(30);
            if has_changed {
                stage.truth.changed_record(4);
            }
            stage.show(&Observation::WrongRecord { observer: 0, subject: 4 }).wait(1);
            assert_eq!(stage.found.len(), findings);
        }
    }
}
