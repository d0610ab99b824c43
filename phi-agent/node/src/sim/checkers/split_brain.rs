//! Split brain: two sides of a lasting partition never both hold a majority, also while hosts boot
//! or resume, and while members expire. This assumes that membership had converged, and that no
//! member has joined, left or was forgotten by force since.
//!
//! Nothing tells a twin from a successor, so twins can be removed while they run. One such member
//! is no excuse, because majorities of two counts that differ by one overlap. Two are.
//!
//! A host that was suspended gets the whole limit again, because its clock has stood still. A pause
//! or an overload is no excuse, because the clock shows the process what it has missed.
//!
//! A member that has noticed that it is cut off keeps its majority only until the silence timeout.
//! At no later step may it claim the majority while it can only reach a minority.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;

use super::{Checker, Report, sides};
use crate::proto::Majority;
use crate::sim::facts::Phase;
use crate::sim::history::Observation;
use crate::sim::scenario::Bounds;
use crate::sim::truth::Truth;

/// How long a datagram can be on its way, or wait in a socket.
const IN_FLIGHT: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub(super) struct SplitBrain {
    bounds: Bounds,
    /// The count of joins and leaves when all members last knew each other.
    converged: Option<u64>,
    /// The twins that may have been removed since all members last knew each other.
    removed_twins: BTreeSet<usize>,
    /// When each member last held a majority, and when it was last cut off after that.
    held: BTreeMap<usize, (Timestamp, Option<Timestamp>)>,
    /// Since when each member has been cut off.
    cut_off_since: BTreeMap<usize, Timestamp>,
    /// The members that held a majority in their last turn, and have not been paused since.
    holders: BTreeSet<usize>,
    /// The side of each host, …
    sides: Vec<usize>,
    /// … and when that was worked out.
    sides_at: Timestamp,
}

impl SplitBrain {
    pub(super) fn new(bounds: Bounds) -> Self {
        Self { bounds, ..Self::default() }
    }

    fn has_converged(&self, truth: &Truth) -> bool {
        let members = || {
            let inside = truth
                .facts()
                .filter(|(_, fact)| !matches!(fact.phase, Phase::Absent | Phase::Left));
            inside.map(|(host, _)| host)
        };
        let knows = |a, b| a == b || truth.view(a, b).is_some_and(|view| view.state.is_present());
        members().all(|a| truth.is_calm(a, self.bounds.calm_for) && members().all(|b| knows(a, b)))
    }

    /// Returns two of `hosts` that are on different sides, and have no excuse.
    fn opponents(&self, hosts: impl Iterator<Item = usize>, truth: &Truth) -> Option<[usize; 2]> {
        // If a cut has changed since the last tick, the sides may be one again.
        if self.converged != Some(truth.turnover) || self.sides_at < truth.cuts_changed {
            return None;
        }
        if self.removed_twins.len() > 1 {
            return None;
        }
        let mut hosts = hosts.filter(|host| truth.is_awake(*host, self.bounds.down_within));
        let first = hosts.next()?;
        let second = hosts.find(|host| self.sides.get(*host) != self.sides.get(first))?;
        truth.facts().all(|(_, fact)| !fact.unaccountable).then_some([first, second])
    }

    fn compare_holders(&mut self, truth: &Truth, report: Report<'_>) {
        if let Some([first, second]) = self.opponents(self.holders.iter().copied(), truth) {
            report(format!("n{first} and n{second} both hold a majority across a partition"));
            self.converged = None;
        }
    }

    /// Records how `host` counts. Returns whether it claims a majority that it cannot have heard.
    fn claims_too_much(
        &mut self,
        (host, is_connected): (usize, bool),
        majority: Majority,
        truth: &Truth,
    ) -> bool {
        if is_connected {
            self.cut_off_since.remove(&host);
        } else {
            let since = *self.cut_off_since.entry(host).or_insert(truth.now);
            if is_claim(majority) {
                // With the default settings, this is 1.5 s, and the timeout ends after 1.3 s.
                let rest = self.bounds.down_within / 10;
                return truth.has_lasted(since, rest) && truth.is_awake(host, rest);
            }
            self.held.entry(host).and_modify(|(_, cut_off)| *cut_off = Some(truth.now));
        }
        let before = is_claim(majority).then(|| self.held.insert(host, (truth.now, None)));
        let Some((held, Some(cut_off))) = before.flatten() else { return false };
        let length = IN_FLIGHT + (truth.now - cut_off);
        let reached = sides::side_of(host, length, truth).len();
        // A new process takes its table from others, and cannot know how old that is.
        let is_same_process = truth.fact(host).is_some_and(|fact| fact.since <= held);
        is_same_process && 2 * reached <= majority.known
    }
}

/// Until it has its seeds, a new process is a majority of one.
const fn is_claim(majority: Majority) -> bool {
    majority.is_held() && majority.known > 1
}

impl Checker for SplitBrain {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        match *observation {
            Observation::Count { host, is_connected, majority } => {
                if self.claims_too_much((host, is_connected), majority, truth) {
                    report(format!(
                        "n{host} was cut off, and claims a majority that it cannot reach"
                    ));
                }
                let is_paused = truth.fact(host).is_some_and(|fact| fact.pauses > 0);
                if !is_claim(majority) || is_paused {
                    self.holders.remove(&host);
                } else if self.holders.insert(host) {
                    self.compare_holders(truth, report); // it may be over by the next tick
                }
                // An overloaded process pauses after each turn, so its answer counts only now.
                if truth.fact(host).is_some_and(|fact| fact.overloads > 0) {
                    self.holders.remove(&host);
                }
            }
            // No program can ask the process until it has run again.
            Observation::Pause { host, .. } => _ = self.holders.remove(&host),
            // Members that are not counted by now are the fault that this looks for.
            Observation::HadTimeToConverge => self.converged = Some(truth.turnover),
            Observation::TakenForReplaced { host } => _ = self.removed_twins.insert(host),
            Observation::Tick => {
                // Views lag behind the cuts, so they show convergence only after a quiet time.
                let is_open = !self.removed_twins.is_empty();
                if is_open && truth.is_quiet(self.bounds.calm_for) && self.has_converged(truth) {
                    self.removed_twins.clear();
                }
                if self.converged != Some(truth.turnover) {
                    self.converged = self.has_converged(truth).then_some(truth.turnover);
                }
                self.sides = sides::all(self.bounds.down_within, truth);
                self.sides_at = truth.now;
                self.compare_holders(truth, report);
            }
            _ => {}
        }
    }

    fn is_in_force(&self, truth: &Truth) -> bool {
        self.opponents(0..truth.hosts(), truth).is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checkers::settled::{FIRST, Stage};

    fn claim(host: usize, present: usize) -> Observation<'static> {
        Observation::Count { host, is_connected: true, majority: Majority { present, known: 3 } }
    }

    /// Returns three members that all hold a majority. Host 2 has just become mute.
    fn one_way_partition() -> Stage<SplitBrain> {
        let mut stage = Stage::new(3, SplitBrain::new(Bounds::default()));
        stage.all_meet().wait(40).show(&claim(0, 3)).show(&claim(1, 3)).show(&claim(2, 3));
        stage.truth.cut(2, 0, true);
        stage.wait(40).truth.cut(2, 1, true);
        stage
    }

    #[test]
    fn two_majorities_are_found_once_the_partition_lasts() {
        let mut stage = one_way_partition();
        assert!(stage.wait(14).found.is_empty(), "{:?}", stage.found);
        assert_eq!(stage.wait(1).found.len(), 1);
    }

    #[test]
    fn a_boot_a_pause_or_an_overload_is_no_excuse_but_a_suspend_or_a_leave_is() {
        type Event = fn(&mut Truth);
        let events: [(Event, usize); 5] = [
            (|truth| truth.overload(2, true), 1),
            (|truth| truth.started(2, FIRST), 1),
            (|truth| [true, false].into_iter().for_each(|begins| truth.pause(2, begins)), 1),
            (|truth| [true, false].into_iter().for_each(|begins| truth.disturb(2, begins)), 0),
            (|truth| truth.leaves(1), 0),
        ];
        for (event, violations) in events {
            let mut stage = one_way_partition();
            event(&mut stage.show(&claim(2, 1)).wait(20).truth);
            assert_eq!(stage.show(&claim(2, 2)).show(&claim(2, 1)).found.len(), violations);
        }
    }

    #[test]
    fn only_two_removed_twins_are_an_excuse() {
        for (twins, violations) in [(&[1, 1][..], 1), (&[0, 1], 0)] {
            let mut stage = one_way_partition();
            stage.truth.fault(true);
            for &host in twins {
                stage.show(&Observation::TakenForReplaced { host });
            }
            assert_eq!(stage.wait(20).found.len(), violations);
        }
    }

    #[test]
    fn a_member_that_is_cut_off_keeps_its_majority_only_for_a_moment() {
        let majority = Majority { present: 3, known: 3 };
        let cut_off = Observation::Count { host: 2, is_connected: false, majority };
        let mut stage = Stage::new(3, SplitBrain::new(Bounds::default()));
        assert!(stage.wait(9).show(&cut_off).wait(1).show(&cut_off).found.is_empty());
        assert_eq!(stage.wait(1).show(&cut_off).found.len(), 1);
    }

    #[test]
    fn a_majority_after_a_cut_must_be_within_reach() {
        for (heals, violations) in [(true, 0), (false, 1)] {
            let mut stage = Stage::new(3, SplitBrain::new(Bounds::default()));
            let count = |is_connected, present| Observation::Count {
                host: 2,
                is_connected,
                majority: Majority { present, known: 3 },
            };
            stage.wait(9).show(&count(true, 3));
            for (from, to) in [(0, 2), (2, 0), (1, 2), (2, 1)] {
                stage.truth.close(from, to, true);
                stage.truth.cut(from, to, true);
            }
            stage.wait(1).show(&count(true, 3)).wait(9).show(&count(false, 1));
            if heals {
                stage.truth.cut(1, 2, false);
                stage.truth.cut(2, 1, false);
            }
            assert_eq!(stage.show(&count(true, 2)).found.len(), violations);
        }
    }
}
