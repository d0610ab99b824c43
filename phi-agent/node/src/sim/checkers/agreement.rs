//! Agreement: undisturbed members that can reach each other report each other alive, with the right
//! incarnation. They report no member alive that is gone.
//!
//! Two kinds of disagreement are normal for a while:
//!
//! - A suspicion may wait for its refutation. It counts after it lasted for the limit without any
//!   fault.
//! - An observer may not know the newest refutation yet. It learns it from the next heartbeat or
//!   table, so this counts after [`BEHIND_MAX`].
//!
//! The limit starts again for an observer that learns about a member only after it is gone.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;

use super::{Checker, Report};
use crate::ident::Incarnation;
use crate::sim::facts::Phase;
use crate::sim::history::{Entry, Observation, State};
use crate::sim::truth::Truth;

/// How long an observer may report an older refutation than the newest one.
const BEHIND_MAX: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub(super) struct Agreement {
    within: Duration,
    /// So many of the first hosts are the seeds, unless a host has its own.
    seeds: usize,
    /// Pairs that already have a finding.
    reported: BTreeSet<(usize, usize)>,
    /// Since when an observer has had an old incarnation of a subject.
    behind: BTreeMap<(usize, usize), Timestamp>,
    majority: Majority,
}

/// Remembers which members are in the majority at one moment, because finding out is slow.
#[derive(Debug, Default)]
struct Majority {
    at: Timestamp,
    known: Vec<Option<bool>>,
}

impl Majority {
    fn contains(&mut self, host: usize, length: Duration, truth: &Truth) -> bool {
        if self.at != truth.now || self.known.len() != truth.hosts() {
            self.at = truth.now;
            self.known = vec![None; truth.hosts()];
        }
        let Some(known) = self.known.get_mut(host) else { return false };
        *known.get_or_insert_with(|| truth.is_in_majority(host, length))
    }
}

impl Agreement {
    pub(super) fn new(within: Duration, seeds: usize) -> Self {
        Self { within, seeds, ..Self::default() }
    }

    /// Returns what is wrong with the entry that `observer` has for `subject`.
    fn objection(
        &mut self,
        observer: usize,
        subject: usize,
        entry: Option<&Entry>,
        truth: &Truth,
    ) -> Option<String> {
        let fact = truth.fact(subject)?;
        let is_settled = truth.is_connected(observer, subject, self.within)
            && truth.has_lasted(truth.gone_since(subject), self.within)
            && truth.has_lasted(fact.own_since, self.within);
        let can_have_joined = |host| self.can_have_joined(host, truth);
        if fact.unaccountable
            || !is_settled
            || ![observer, subject].into_iter().all(can_have_joined)
        {
            return None;
        }
        let view = truth.view(observer, subject);
        let is_news = view.is_some_and(|view| !truth.has_lasted(view.present_since, self.within));
        match (fact.phase, entry) {
            (Phase::Running, entry) if self.majority.contains(subject, self.within, truth) => {
                let Some(entry) = entry else {
                    return Some(format!("n{observer} does not know n{subject}, which is alive"));
                };
                let is_wrong = !self.is_reported_alive(observer, subject, entry, truth)
                    || self.is_long_behind((observer, subject), entry.incarnation, truth);
                let (state, own) = (entry.state.as_str(), fact.own);
                let incarnation = entry.incarnation;
                is_wrong.then(|| {
                    format!(
                        "n{observer} reports n{subject} {state} with incarnation {incarnation}, \
                         but n{subject} is alive with incarnation {own}"
                    )
                })
            }
            (Phase::Absent | Phase::Crashed | Phase::Dead | Phase::Left, Some(entry))
                if entry.state.is_present() && !is_news =>
            {
                let (state, incarnation) = (entry.state.as_str(), entry.incarnation);
                Some(format!(
                    "n{observer} reports n{subject} {state} with incarnation {incarnation}, \
                     but n{subject} is gone"
                ))
            }
            (_, _) => None,
        }
    }

    /// Returns false for a process that has not joined, while nobody has been there to let it in:
    /// neither a seed, nor a member that has met its host before.
    ///
    /// It knows no other address. All other members have its address only from gossip, and
    /// SECURITY.md promises that they do not keep sending to such an address. See "Members" in
    /// docs/reference/limits.md.
    fn can_have_joined(&self, host: usize, truth: &Truth) -> bool {
        let Some(fact) = truth.fact(host) else { return true };
        let is_joining = fact.phase == Phase::Running && (!fact.has_joined || fact.known.is_none());
        if !is_joining {
            return true;
        }
        let is_usable =
            |peer| truth.is_calm(peer, self.within) && truth.is_connected(host, peer, self.within);
        let has_usable_seed = match truth.own_seeds.get(&host) {
            Some(seeds) => seeds.iter().copied().any(is_usable),
            None => (0..self.seeds).any(is_usable),
        };
        // A host that was installed again is a new member, which has met none.
        let mut met = (0..truth.hosts()).filter(|it| fact.has_joined && truth.have_met(host, *it));
        has_usable_seed || met.any(is_usable)
    }

    fn is_reported_alive(
        &self,
        observer: usize,
        subject: usize,
        entry: &Entry,
        truth: &Truth,
    ) -> bool {
        match entry.state {
            State::Alive => true,
            State::Away | State::Down | State::Left => false,
            State::Suspect => {
                let view = truth.view(observer, subject);
                let lasts = view.is_some_and(|view| truth.has_lasted(view.since, self.within));
                !(lasts && truth.is_quiet(self.within))
            }
        }
    }

    /// Returns true if an observer has had another incarnation than the subject's own for too long.
    fn is_long_behind(&mut self, pair: (usize, usize), known: Incarnation, truth: &Truth) -> bool {
        let Some(own) = truth.fact(pair.1).map(|fact| fact.own) else { return false };
        if known == own {
            self.behind.remove(&pair);
            return false;
        }
        let since = *self.behind.entry(pair).or_insert(truth.now);
        known.start != own.start || known > own || truth.has_lasted(since, BEHIND_MAX)
    }
}

impl Checker for Agreement {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        let Observation::Table { observer, rows, .. } = observation else { return };
        let informed = truth.is_accountable(*observer) && truth.is_informed(*observer, self.within);
        if !informed || !self.majority.contains(*observer, self.within, truth) {
            return;
        }
        let mut by_subject: Vec<Option<&Entry>> = vec![None; truth.hosts()];
        for row in *rows {
            if let Some(place) = row.subject.and_then(|subject| by_subject.get_mut(subject)) {
                *place = Some(row);
            }
        }
        for (subject, entry) in by_subject.into_iter().enumerate() {
            let objection = (subject != *observer)
                .then(|| self.objection(*observer, subject, entry, truth))
                .flatten();
            if let Some(objection) = objection
                && self.reported.insert((*observer, subject))
            {
                report(objection);
            }
        }
    }

    fn is_in_force(&self, truth: &Truth) -> bool {
        (0..truth.hosts()).any(|host| {
            truth.is_informed(host, self.within) && truth.is_in_majority(host, self.within)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checkers::settled::{FIRST, Stage, refuted};

    fn stage() -> Stage<Agreement> {
        Stage::new(4, Agreement::new(Duration::from_secs(30), 1))
    }

    /// Goal: each kind of disagreement is a violation, but only after the limit.
    #[test]
    fn tables_must_agree() {
        let mut stage = stage();
        stage.truth.ended(3, Phase::Dead);
        stage.truth.in_incarnation(2, refuted(1));
        stage.says(0, 1, State::Suspect, FIRST);
        let wrong = [(1, State::Suspect, FIRST), (2, State::Down, FIRST), (3, State::Alive, FIRST)];
        let right =
            [(1, State::Alive, FIRST), (2, State::Alive, refuted(1)), (3, State::Down, FIRST)];
        stage.wait(29).table(0, &wrong);
        assert!(stage.found.is_empty(), "{:?}", stage.found);
        stage.wait(1).table(0, &right);
        assert!(stage.found.is_empty(), "{:?}", stage.found);
        stage.table(0, &wrong);
        assert_eq!(stage.found.len(), 3, "{:?}", stage.found);
        stage.table(1, &[(0, State::Alive, FIRST)]);
        assert_eq!(
            stage.found.last().map(String::as_str),
            Some("n1 does not know n2, which is alive")
        );
    }

    #[test]
    fn a_new_member_must_join_only_if_one_of_its_own_seeds_runs() {
        for (seed, must_join) in [(0, true), (2, false)] {
            let mut stage = stage();
            stage.truth.ended(2, Phase::Dead);
            stage.truth.own_seeds.insert(3, vec![seed]);
            stage.wait(40).table(0, &[(1, State::Alive, FIRST)]);
            assert_eq!(!stage.found.is_empty(), must_join, "{:?}", stage.found);
        }
    }

    /// Goal: a suspicion counts only after the limit without a fault. An unknown refutation counts
    /// only after some seconds.
    #[test]
    fn suspicions_and_new_refutations_get_time() {
        let mut stage = stage();
        stage.truth.in_incarnation(1, refuted(1));
        stage.wait(40).says(0, 1, State::Suspect, FIRST);
        let behind =
            [(1, State::Suspect, FIRST), (2, State::Alive, FIRST), (3, State::Alive, FIRST)];
        stage.table(0, &behind);
        stage.wait(4).table(0, &behind);
        assert!(stage.found.is_empty(), "{:?}", stage.found);
        let mut known = behind;
        known[0].2 = refuted(1);
        stage.wait(2).table(0, &known);
        stage.truth.fault(true);
        stage.truth.fault(false);
        stage.wait(29).table(0, &known);
        assert!(stage.found.is_empty(), "{:?}", stage.found);
        stage.table(0, &behind);
        stage.wait(1).table(0, &known);
        assert_eq!(stage.found.len(), 1, "a suspicion that lasts: {:?}", stage.found);
        let mut unknown = known;
        unknown[0] = (1, State::Alive, FIRST);
        let mut other = self::stage();
        other.truth.in_incarnation(1, refuted(1));
        other.wait(40).table(0, &unknown);
        other.wait(5).table(0, &unknown);
        assert_eq!(other.found.len(), 1, "a refutation that stays unknown: {:?}", other.found);
    }

    /// Goal: there is no finding about a member that leaves, by such a member, or after old news.
    #[test]
    fn leaving_members_and_late_datagrams_are_excused() {
        let mut stage = stage();
        stage.wait(40);
        stage.truth.leaves(2);
        stage.truth.heard(2, 1, Duration::from_secs(20));
        let left = [(1, State::Alive, FIRST), (2, State::Left, FIRST), (3, State::Alive, FIRST)];
        stage.table(0, &left);
        stage.wait(40).table(0, &left);
        stage.table(2, &[(0, State::Down, FIRST)]);
        assert!(stage.found.is_empty(), "{:?}", stage.found);
        stage.truth.heard(0, 1, Duration::from_secs(20));
        stage.wait(29).table(1, &[]);
        assert!(stage.found.is_empty(), "{:?}", stage.found);
        stage.wait(1).table(1, &[]);
        assert_eq!(stage.found.len(), 2, "{:?}", stage.found);
    }

    #[test]
    fn the_limit_for_a_dead_member_starts_when_the_observer_learns_of_it() {
        let mut stage = stage();
        stage.truth.ended(3, Phase::Dead);
        let rows = [1, 2, 3].map(|subject| (subject, State::Alive, FIRST));
        stage.wait(60).says(0, 3, State::Alive, FIRST).wait(29).table(0, &rows);
        assert!(stage.found.is_empty(), "{:?}", stage.found);
        stage.wait(1).table(0, &rows);
        assert_eq!(stage.found.len(), 1, "{:?}", stage.found);
    }

    #[test]
    fn a_new_member_must_be_known_only_if_a_seed_runs() {
        for (has_seed, violations) in [(false, 0), (true, 1)] {
            let mut stage = stage();
            stage.says(1, 2, State::Alive, FIRST).says(2, 1, State::Alive, FIRST);
            if !has_seed {
                stage.truth.ended(0, Phase::Dead);
            }
            let seed = if has_seed { State::Alive } else { State::Down };
            stage.wait(60).table(1, &[(0, seed, FIRST), (2, State::Alive, FIRST)]);
            assert_eq!(stage.found.len(), violations, "{:?}", stage.found);
        }
    }

    #[test]
    fn without_a_seed_a_restarted_member_must_be_known_only_if_one_that_it_has_met_runs() {
        for (met, violations) in [(0, 0), (2, 1)] {
            let mut stage = stage();
            stage.says(1, 2, State::Alive, FIRST).says(2, 1, State::Alive, FIRST);
            stage.says(met, 3, State::Alive, FIRST).says(1, 3, State::Away, FIRST);
            stage.truth.ended(0, Phase::Dead);
            stage.truth.started(3, Incarnation { start: FIRST.start + 1, ..FIRST });
            let rows = [(0, State::Down, FIRST), (2, State::Alive, FIRST), (3, State::Away, FIRST)];
            stage.wait(60).table(1, &rows);
            assert_eq!(stage.found.len(), violations, "{:?}", stage.found);
        }
    }
}
