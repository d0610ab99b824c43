//! Picks the smallest causes that explain the bad links of one kind.
//!
//! A cause needs most of its links bad, in at least one direction. The one that explains most is
//! taken, and the search repeats with the other links. What is left are single links.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::finding::Direction;
use super::map::{Map, Scope, Side};
use crate::wire::complaint::Ages;

/// The most causes of one kind.
const CAUSES_MAX: usize = 32;
/// A bad link speaks for a cause so much more than a good one against it. Signs come late.
const BAD_WEIGHT: usize = 3;

/// One direction of a link. With equal ends, it is the host itself.
#[derive(Clone, Copy, Debug)]
pub(super) struct Link {
    pub(super) ends: (usize, usize),
    /// Probes show no direction, and are counted apart from heartbeats.
    pub(super) is_probed: bool,
    pub(super) sign: Option<Sign>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Sign {
    pub(super) amount: u32,
    pub(super) ages: Ages,
    /// Whether it is enough without other links.
    pub(super) is_sure: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Cause {
    pub(super) scope: Scope,
    pub(super) direction: Option<Direction>,
    pub(super) amount: u32,
    pub(super) share: (usize, usize),
    pub(super) is_probed: bool,
    /// Those of the first and of the latest sign.
    pub(super) ages: Ages,
    /// Whether it is too late for more signs that would show a larger cause.
    pub(super) is_settled: bool,
}

/// How long signs must stand before their cause is named.
#[derive(Clone, Copy, Debug)]
pub(super) struct Waits {
    /// If it explains all new signs.
    pub(super) short: Duration,
    pub(super) long: Duration,
    /// For a single link. It doubles while another link of one end has signs.
    pub(super) link: Duration,
}

/// The links of one scope: out, in, inside, and probed.
#[derive(Clone, Copy, Debug, Default)]
struct Tally([Count; 4]);

#[derive(Clone, Copy, Debug, Default)]
struct Count {
    bad: usize,
    all: usize,
}

pub(super) fn explain(map: &Map, links: &[Link], waits: Waits) -> Vec<Cause> {
    let mut tallies: BTreeMap<Scope, Tally> = BTreeMap::new();
    for link in links.iter().filter(|it| it.sign.is_some()) {
        map.scopes(link.ends, |scope, _| *tallies.entry(scope).or_default() = Tally::default());
    }
    tallies.retain(|scope, _| !matches!(scope, Scope::Link(..)));
    let (mut rest, mut causes) = (links.to_vec(), Vec::new());
    recount(&mut tallies, map, links, Count::add);
    while causes.len() < CAUSES_MAX
        && let Some(scope) = best(&tallies, map, links).or_else(|| single(&rest))
    {
        let covered: Vec<_> =
            rest.extract_if(.., |it| map.side(scope, it.ends).is_some()).collect();
        let is_right = is_widespread(scope, map, &covered);
        tallies.remove(&scope);
        if !is_right {
            rest.extend(covered);
            continue;
        }
        recount(&mut tallies, map, &covered, Count::remove);
        causes.extend(cause(scope, map, &covered, wait(scope, map, links, waits)));
    }
    causes
}

/// Returns how long the signs of `scope` must stand. Other signs may show a larger cause soon.
fn wait(scope: Scope, map: &Map, links: &[Link], waits: Waits) -> Duration {
    let others = links.iter().filter(|it| it.sign.is_some() && map.side(scope, it.ends).is_none());
    let mut others = others.filter_map(|it| Some((it.ends, it.sign?.ages.raised)));
    if let Scope::Link(..) = scope {
        let is_next =
            others.any(|((a, b), _)| map.has_member(scope, a) || map.has_member(scope, b));
        return waits.link * if is_next { 2 } else { 1 };
    }
    if others.any(|(_, raised)| raised < waits.long) { waits.long } else { waits.short }
}

fn recount(
    tallies: &mut BTreeMap<Scope, Tally>,
    map: &Map,
    links: &[Link],
    step: fn(&mut Count, bool),
) {
    for link in links {
        map.scopes(link.ends, |scope, side| {
            if let Some(tally) = tallies.get_mut(&scope) {
                step(tally.count_of(link, side), link.sign.is_some());
            }
        });
    }
}

/// Returns the scope that explains most. Of equal ones, it is the smallest.
fn best(tallies: &BTreeMap<Scope, Tally>, map: &Map, links: &[Link]) -> Option<Scope> {
    let is_of_hosts = links.first().is_some_and(|it| it.ends.0 == it.ends.1);
    let scored = tallies.iter().map(|(scope, tally)| {
        let least = if is_of_hosts && matches!(scope, Scope::Host(_)) { 1 } else { 2 };
        let counts = tally.telling(least).into_iter().flatten();
        let score: usize = counts.map(|it| BAD_WEIGHT * it.bad - (it.all - it.bad)).sum();
        (score, Reverse((map.size(*scope), *scope)))
    });
    scored.filter(|(score, _)| *score > 0).max().map(|(_, Reverse((_, scope)))| scope)
}

fn single(rest: &[Link]) -> Option<Scope> {
    let (from, to) = rest.iter().find(|it| it.sign.is_some_and(|sign| sign.is_sure))?.ends;
    (from != to).then_some(Scope::Link(from.min(to), from.max(to)))
}

/// Returns whether most members of a label show the fault. Otherwise a few hosts are to blame.
fn is_widespread(scope: Scope, map: &Map, covered: &[Link]) -> bool {
    let members = |only_bad: bool| {
        let links = covered.iter().filter(|it| !only_bad || it.sign.is_some());
        let ends = links.flat_map(|it| <[usize; 2]>::from(it.ends));
        ends.filter(|host| map.has_member(scope, *host)).collect::<BTreeSet<_>>().len()
    };
    2 * members(true) > members(false)
}

/// Sums up the links of a scope. It is settled if the signs that are older than `wait` suffice.
fn cause(scope: Scope, map: &Map, covered: &[Link], wait: Duration) -> Option<Cause> {
    let is_single =
        covered.iter().all(|it| it.ends.0 == it.ends.1) && matches!(scope, Scope::Host(_));
    let telling = |wait: Duration| {
        let mut tally = Tally::default();
        for (link, side) in covered.iter().filter_map(|it| Some((it, map.side(scope, it.ends)?))) {
            tally.count_of(link, side).add(link.sign.is_some_and(|it| it.ages.raised >= wait));
        }
        if matches!(scope, Scope::Link(..)) {
            return tally.0.map(|count| Some(count).filter(|it| it.bad > 0));
        }
        tally.telling(if is_single { 1 } else { 2 })
    };
    let [out, into, inside, probed] = telling(Duration::ZERO);
    let watched = [inside, out, into].into_iter().flatten().max_by_key(|it| it.bad);
    let Count { bad, all } = watched.or(probed)?;
    let signs: Vec<Sign> = covered.iter().filter_map(|it| it.sign).collect();
    // The median, because signs of other faults may be among them.
    let mut amounts: Vec<u32> = signs.iter().map(|it| it.amount).collect();
    amounts.sort_unstable();
    Some(Cause {
        scope,
        direction: match (out, into) {
            (Some(_), Some(_)) => Some(Direction::Both),
            (Some(_), None) => Some(Direction::Out),
            (None, Some(_)) => Some(Direction::In),
            (None, None) => None,
        },
        amount: *amounts.get(amounts.len() / 2)?,
        share: (bad, all),
        is_probed: watched.is_none(),
        ages: signs.iter().map(|it| it.ages).reduce(|a, b| Ages {
            began: a.began.max(b.began),
            raised: a.raised.max(b.raised),
            seen: a.seen.min(b.seen),
        })?,
        is_settled: telling(wait).iter().any(Option::is_some),
    })
}

impl Tally {
    const fn count_of(&mut self, link: &Link, side: Side) -> &mut Count {
        let [out, into, inside, probed] = &mut self.0;
        match side {
            _ if link.is_probed => probed,
            Side::Out => out,
            Side::In => into,
            Side::Inside => inside,
        }
    }

    /// Returns the counts in which most links are bad, and at least `least`. Probes need one more,
    /// because members report only a few that worked.
    fn telling(&self, least: usize) -> [Option<Count>; 4] {
        let [out, into, inside, probed] = self.0;
        [(out, least), (into, least), (inside, least), (probed, least + 1)]
            .map(|(it, least)| (it.bad >= least && 2 * it.bad > it.all).then_some(it))
    }
}

impl Count {
    fn add(&mut self, is_bad: bool) {
        (self.bad, self.all) = (self.bad + usize::from(is_bad), self.all + 1);
    }

    fn remove(&mut self, is_bad: bool) {
        (self.bad, self.all) = (self.bad - usize::from(is_bad), self.all - 1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::findings::finding::Who;
    use crate::ident::NodeId;
    use crate::wire::Labels;

    const SECOND: Duration = Duration::from_secs(1);

    /// Twelve hosts in three zones. Each watches the two before it and the two after it. `bad`
    /// gives the age of the sign of a link.
    fn causes(bad: impl Fn(usize, usize) -> Option<u32>) -> Vec<(Scope, Option<Direction>, bool)> {
        let zone = |host: usize| [("zone".parse().unwrap(), (host % 3).to_string())].into();
        let labels: Vec<_> = (0..12).map(|host| Labels::new(zone(host)).unwrap()).collect();
        let who =
            |id: u128| Who { name: format!("n{id}").parse().unwrap(), id: NodeId::from_bits(id) };
        let map = Map::new(&(0..).map(who).zip(&labels).collect::<Vec<_>>());
        let ends = (0..12).flat_map(|from| [1, 2, 10, 11].map(|step| (from, (from + step) % 12)));
        let sign =
            |age| Sign { amount: 1, ages: Ages::default().after(SECOND * age), is_sure: true };
        let links =
            ends.map(|ends| Link { ends, is_probed: false, sign: bad(ends.0, ends.1).map(sign) });
        let waits = Waits { short: 10 * SECOND, long: 60 * SECOND, link: 90 * SECOND };
        let all = explain(&map, &links.collect::<Vec<_>>(), waits);
        all.iter().map(|it| (it.scope, it.direction, it.is_settled)).collect()
    }

    #[test]
    fn the_smallest_cause_is_named() {
        use Direction::{Both, In, Out};
        let only = |bad: fn(usize, usize) -> bool, scope, direction| {
            assert_eq!(causes(|a, b| bad(a, b).then_some(99)), [(scope, direction, true)]);
        };
        only(|a, b| (a, b) == (4, 3), Scope::Link(3, 4), Some(In));
        only(|a, _| a == 7, Scope::Host(7), Some(Out));
        only(|a, b| a == 7 || b == 7, Scope::Host(7), Some(Both));
        only(|a, b| a % 3 + b % 3 == 1, Scope::Pair(0, 1), Some(Both));
        only(|_, b| b % 3 == 2, Scope::Group(2), Some(In));
        only(|_, _| true, Scope::Network, None);
    }

    #[test]
    fn two_bad_hosts_do_not_blame_their_zone() {
        let found = causes(|a, _| [0, 6].contains(&a).then_some(99));
        assert_eq!(found.iter().map(|it| it.0).collect::<Vec<_>>(), [0, 6].map(Scope::Host));
    }

    /// Method: one host complains about any of its links, and its neighbours about any to it.
    #[test]
    fn one_faulty_host_gets_no_other_blamed() {
        for choice in 0_u32..256 {
            let place = |other: usize| [5, 6, 8, 9].iter().position(|it| *it == other);
            let bit = |a, b| if a == 7 { place(b) } else { Some(4 + place(a).filter(|_| b == 7)?) };
            for (scope, ..) in
                causes(|a, b| bit(a, b).filter(|it| choice >> it & 1 == 1).map(|_| 999))
            {
                let is_of_it =
                    matches!(scope, Scope::Host(7) | Scope::Link(7, _) | Scope::Link(_, 7));
                assert!(is_of_it, "{choice:b}: {scope:?}");
            }
        }
    }

    #[test]
    fn a_cause_waits_longer_while_other_signs_come_in() {
        let is_settled = |age, other: Option<u32>| {
            causes(|a, b| if a == 7 { Some(age) } else { other.filter(|_| (a, b) == (0, 1)) })[0].2
        };
        assert!(!is_settled(9, None) && is_settled(10, None) && is_settled(10, Some(60)));
        assert!(!is_settled(59, Some(5)) && is_settled(60, Some(5)));
    }
}
