//! Lists: the events of an embedded member add up to its list, and show no half or old values.
//! After the faults, it lists exactly the members that run, with their last values.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::{Checker, Report};
use crate::ident::NodeId;
use crate::sim::history::Observation;
use crate::sim::listing::{Listed, Listing, Turn};
use crate::sim::truth::Truth;

#[derive(Debug, Default)]
pub(super) struct Lists {
    /// `None` on a network that is always bad.
    within: Option<Duration>,
    /// What the events of each process add up to, by its host and the number of its session.
    sums: BTreeMap<(usize, u32), Sum>,
    /// The last number that each embedded member has published.
    published: BTreeMap<usize, u64>,
    /// The hosts that already have a violation.
    reported: BTreeSet<usize>,
}

/// Members by their id and their start.
type Sum = BTreeMap<(NodeId, u64), Listed>;

impl Lists {
    pub(super) fn new(within: Option<Duration>) -> Self {
        Self { within, ..Self::default() }
    }

    /// Returns what is wrong with the events of `listing`, at any time.
    fn add_up(&mut self, listing: &Listing, truth: &Truth) -> Option<String> {
        let session = truth.fact(listing.observer)?.sessions;
        let sum = self.sums.entry((listing.observer, session)).or_default();
        for &(turn, new) in &listing.events {
            let key = (new.id, new.start);
            let old = if turn == Turn::Gone { sum.remove(&key) } else { sum.insert(key, new) };
            let problem = if old.is_some() == (turn == Turn::Joined) {
                "that does not fit its list"
            } else if new.first != new.last {
                "with half of a change"
            } else if old.is_some_and(|old| old.first > new.first) {
                "with older values"
            } else {
                continue;
            };
            return Some(format!("got an event about {} {problem}", name(new.id, truth)));
        }
        let is_equal = sum.len() == listing.members.len()
            && listing.members.iter().all(|it| sum.get(&(it.id, it.start)) == Some(it));
        (!is_equal).then(|| "has a list that its events do not add up to".to_owned())
    }

    /// Returns what is wrong with the list, once all has been calm for long enough.
    fn compare(&self, listing: &Listing, truth: &Truth) -> Option<String> {
        let within = self.within.filter(|within| truth.is_quiet(*within))?;
        let is_settled = |host| {
            truth.has_lasted(truth.gone_since(host), within)
                && truth.fact(host).is_some_and(|it| truth.has_lasted(it.own_since, within))
        };
        let is_informed = truth.is_informed(listing.observer, within);
        // A last survivor cannot tell who has failed, and keeps its list.
        let is_alone = listing.majority.present == 1;
        if !is_informed
            || !(0..truth.hosts()).all(is_settled)
            || is_alone && !listing.absent.is_empty()
        {
            return None;
        }
        for host in 0..truth.hosts() {
            let listed = listing.members.iter().filter(|it| truth.home(it.id) == Some(host));
            let seen: Vec<Option<u64>> = listed.map(|it| it.first).collect();
            let real = truth.runs(host).then(|| self.published.get(&host).copied());
            if seen != real.as_slice() {
                return Some(format!("lists n{host} with the values {seen:?}, not {real:?}"));
            }
        }
        let (listed, absent) = (listing.members.len(), listing.absent.len());
        let known = listing.majority.known;
        if !is_alone && listed + absent != known {
            return Some(format!("knows {known} members, but lists {listed} and misses {absent}"));
        }
        (!is_alone && !listing.has_joined).then(|| "has not joined".to_owned())
    }
}

impl Checker for Lists {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        match *observation {
            Observation::Published { host, number } => _ = self.published.insert(host, number),
            Observation::List(listing) => {
                let problem = self.add_up(listing, truth).or_else(|| self.compare(listing, truth));
                if let Some(problem) = problem.filter(|_| self.reported.insert(listing.observer)) {
                    report(format!("n{} {problem}", listing.observer));
                }
            }
            _ => {}
        }
    }

    fn is_in_force(&self, _truth: &Truth) -> bool {
        !self.sums.is_empty()
    }
}

fn name(id: NodeId, truth: &Truth) -> String {
    truth.home(id).map_or_else(|| id.to_string(), |host| format!("n{host}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::Majority;
    use crate::sim::checkers::settled::Stage;

    /// A change that breaks a listing, and a part of the violation.
    type Case = (fn(&mut Listing), &'static str);

    fn listed(host: u128, number: u64) -> Listed {
        let (id, addr) = (NodeId::from_bits(host + 1), ([10, 0, 0, 1], 1).into());
        Listed { id, start: 1, addr, first: Some(number), last: Some(number) }
    }

    /// Returns the violations when n0 looks after so many seconds. Both members have published 5.
    fn violations(seconds: u64, change: fn(&mut Listing)) -> Vec<String> {
        let mut stage = Stage::new(2, Lists::new(Some(Duration::from_secs(30))));
        let members = vec![listed(0, 5), listed(1, 5)];
        let mut listing = Listing {
            observer: 0,
            events: members.iter().map(|it| (Turn::Joined, *it)).collect(),
            members,
            absent: Vec::new(),
            majority: Majority { present: 2, known: 2 },
            tenure: None,
            has_joined: true,
        };
        change(&mut listing);
        for host in 0..2 {
            stage.show(&Observation::Published { host, number: 5 });
        }
        stage.wait(seconds).show(&Observation::List(&listing)).found.clone()
    }

    #[test]
    fn events_that_do_not_add_up_are_found_at_once() {
        let cases: [Case; 5] = [
            (|it| it.events.push((Turn::Joined, listed(1, 5))), "does not fit"),
            (|it| it.events[1].0 = Turn::Changed, "does not fit"),
            (|it| it.events[1].1.last = Some(4), "half of a change"),
            (|it| it.events.push((Turn::Changed, listed(1, 4))), "older values"),
            (|it| it.events.push((Turn::Gone, listed(1, 5))), "do not add up"),
        ];
        for (change, text) in cases {
            assert!(violations(0, change).concat().contains(text), "{text}");
        }
    }

    #[test]
    fn a_list_that_stays_wrong_is_found() {
        assert!(violations(31, |_| {}).is_empty());
        let cases: [Case; 4] = [
            (|it| (it.events[1].1, it.members[1]) = (listed(1, 4), listed(1, 4)), "[Some(4)]"),
            (|it| _ = (it.events.pop(), it.members.pop()), "lists n1 with the values []"),
            (|it| it.majority.known = 3, "knows 3 members"),
            (|it| it.has_joined = false, "has not joined"),
        ];
        for (change, text) in cases {
            assert!(violations(29, change).is_empty(), "{text}");
            assert!(violations(31, change).concat().contains(text), "{text}");
        }
    }
}
