//! Lists the faults that could explain some bad links, and what speaks against each.
//!
//! Costs are in the spirit of a description length: each cause costs the same, and each good link
//! that it should have made bad costs extra. Signs come late, so a good link costs little at first.
//! Its price grows with the age of the signs, until it equals that of a cause.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::evidence::{Link, Sign};
use super::map::{Map, Scope, Side};

/// The cost of one cause, and of one bad link without a cause.
pub(super) const CAUSE: u64 = 100;

/// One fault that may have happened.
#[derive(Clone, Debug)]
pub(super) struct Candidate {
    pub(super) scope: Scope,
    pub(super) shape: Shape,
    /// The links that it would hit, by their places in the list of all links.
    pub(super) links: Vec<(usize, Side)>,
    /// The places of those that are bad.
    pub(super) bad: Vec<usize>,
    pub(super) cost: u64,
    /// Whether its subject is affected itself, and is more than the far end of bad links. If not,
    /// it is only a reason to wait for more signs.
    pub(super) is_plausible: bool,
    /// Whether it is too late for more signs.
    is_ripe: bool,
}

/// Which links of its scope a fault hits. Of two that hit the same links, the first is preferred.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Shape {
    /// All, in one direction or in both.
    Whole,
    /// Those between two groups.
    Between,
    /// Those between a group and all other members.
    Uplink,
    /// Those between the members of a group.
    Within,
    /// Those from a host to the members that are not its neighbours.
    Probed,
}

/// Returns the candidates for `links`. A scope that `is_named` already need not prove itself again.
pub(super) fn all(map: &Map, links: &[Link], is_named: impl Fn(Scope) -> bool) -> Vec<Candidate> {
    let mut scopes: BTreeMap<Scope, Vec<(usize, Side)>> = BTreeMap::new();
    for link in links.iter().filter(|it| it.sign.is_some()) {
        map.scopes(link.ends, |scope, _| scopes.entry(scope).or_default().clear());
    }
    for (place, link) in links.iter().enumerate() {
        map.scopes(link.ends, |scope, side| {
            scopes.entry(scope).and_modify(|it| it.push((place, side)));
        });
    }
    // Candidates that hit the same links can never be told apart, so only the preferred ones stay.
    let mut by_links: BTreeMap<Vec<usize>, Vec<Candidate>> = BTreeMap::new();
    for (scope, of_scope) in scopes {
        for &(shape, sides) in shapes(scope) {
            let is_hit = |(place, side): &(usize, Side)| match links.get(*place) {
                Some(link) if link.is_probed && *side != Side::Inside => sides != [Side::Inside],
                Some(link) => sides.contains(side) && (link.is_probed || shape != Shape::Probed),
                None => false,
            };
            let hit: Vec<_> = of_scope.iter().copied().filter(is_hit).collect();
            if let Some(it) = Candidate::new((scope, shape), hit, map, links, is_named(scope)) {
                by_links.entry(it.links.iter().map(|it| it.0).collect()).or_default().push(it);
            }
        }
    }
    let all = by_links.into_values().flat_map(|twins| preferred(twins, map));
    // When all signs are in, a cause that is still not plausible must make room for others.
    all.filter(|it| it.is_plausible || !it.is_ripe).collect()
}

/// Returns the ways in which a scope can fail, each with the sides of the links that it hits.
const fn shapes(scope: Scope) -> &'static [(Shape, &'static [Side])] {
    use Shape::{Between, Probed, Uplink, Whole, Within};
    use Side::{In, Inside, Out};
    match scope {
        Scope::Network => &[(Whole, &[Inside])],
        Scope::Host(_) => {
            &[(Whole, &[Out, In, Inside]), (Whole, &[Out]), (Whole, &[In]), (Probed, &[])]
        }
        Scope::Pair(..) => &[(Between, &[Out, In]), (Between, &[Out]), (Between, &[In])],
        Scope::Group(_) => &[
            (Whole, &[Out, In, Inside]),
            (Whole, &[Out, Inside]),
            (Whole, &[In, Inside]),
            (Uplink, &[Out, In]),
            (Uplink, &[Out]),
            (Uplink, &[In]),
            (Within, &[Inside]),
        ],
    }
}

/// Returns the best of candidates that hit the same links: a host, the network, a place, and then
/// another label. Several stay if they are equally good and have different members.
fn preferred(mut twins: Vec<Candidate>, map: &Map) -> Vec<Candidate> {
    let rank = |it: &Candidate| match it.scope {
        Scope::Host(_) => (0, false, Some(it.shape), None),
        Scope::Network => (1, false, None, None),
        Scope::Group(group) | Scope::Pair(group, _) => {
            let place = map.place(group);
            // Two places may each be at fault, or what lies between them. The pair blames neither.
            let shape = Some(it.shape).filter(|it| place.is_none() || *it != Shape::Between);
            (2, place.is_none(), shape, place)
        }
    };
    let best = twins.iter().map(rank).min();
    twins.retain(|it| Some(rank(it)) == best);
    twins.dedup_by(|a, b| {
        (0..map.hosts.len()).all(|it| map.has_member(a.scope, it) == map.has_member(b.scope, it))
    });
    twins
}

impl Candidate {
    /// Returns `None` for one that can neither be named nor compete with one that can.
    fn new(
        (scope, shape): (Scope, Shape),
        hit: Vec<(usize, Side)>,
        map: &Map,
        links: &[Link],
        is_named: bool,
    ) -> Option<Self> {
        let is_bad = |place: &usize| links.get(*place).is_some_and(|it| it.sign.is_some());
        let bad: Vec<usize> = hit.iter().map(|it| it.0).filter(is_bad).collect();
        let typical = median(bad.iter().filter_map(|it| links.get(*it)?.sign))?;
        let [age, ripe] = [typical.ages.raised.min(typical.ripe), typical.ripe]
            .map(|it| u64::try_from(it.as_millis()).unwrap_or(u64::MAX));
        let price = (CAUSE.saturating_mul(age) / ripe.max(1)).max(CAUSE / 20);
        let cost = own_cost((scope, shape), map)? + price * (hit.len() - bad.len()) as u64;
        let mut it = Self {
            scope,
            shape,
            links: hit,
            bad,
            cost,
            is_plausible: is_named,
            is_ripe: age == ripe,
        };
        if cost >= it.bad.len() as u64 * unexplained(links) + CAUSE {
            return None;
        }
        it.is_plausible |= it.is_affected_itself(map, links);
        Some(it)
    }

    fn is_affected_itself(&self, map: &Map, links: &[Link]) -> bool {
        let hit = self.links.iter().filter_map(|it| links.get(it.0));
        // For each host: its bad links, and all of its links, that the candidate hits.
        let (mut counts, mut pairs) = (BTreeMap::<usize, (usize, usize)>::new(), BTreeSet::new());
        for &Link { ends: (a, b), sign, .. } in hit.clone() {
            pairs.extend(sign.map(|_| (a.min(b), a.max(b))));
            for host in [a, b] {
                let count = counts.entry(host).or_default();
                *count = (count.0 + usize::from(sign.is_some()), count.1 + 1);
            }
        }
        let least = match self.scope {
            Scope::Host(host) if pairs.contains(&(host, host)) => 1,
            // Any two hosts of three have all links between them.
            Scope::Network if map.hosts.len() <= 3 => return false,
            // Members report only a few probes that worked, so little can speak against these.
            _ if hit.clone().all(|it| it.is_probed || it.sign.is_none()) => 3,
            Scope::Host(_) | Scope::Pair(..) | Scope::Group(_) | Scope::Network => 2,
        };
        if pairs.len() < least || 2 * self.bad.len() <= self.links.len() {
            return false;
        }
        // If all bad links end at one host, there is no evidence against any other.
        let is_hub = |host: usize| pairs.iter().all(|(a, b)| [*a, *b].contains(&host));
        let has_hub = pairs.first().is_some_and(|(a, b)| is_hub(*a) || is_hub(*b));
        counts.retain(|host, _| map.has_member(self.scope, *host));
        let affected = counts.values().filter(|(bad, all)| 2 * bad > *all).count();
        matches!(self.scope, Scope::Host(_)) || !has_hub && 4 * affected >= 3 * counts.len()
    }
}

/// Returns the cost of a cause without its good links, or `None` if it is never named.
fn own_cost((scope, shape): (Scope, Shape), map: &Map) -> Option<u64> {
    match scope {
        // The links that leave half of the members or more are those of the other hosts, which are
        // as likely to be at fault. Only a place has an uplink that makes it a rival.
        Scope::Group(group) if shape == Shape::Uplink && 2 * map.size(group) >= map.hosts.len() => {
            map.place(group).map(|_| 2 * CAUSE)
        }
        Scope::Host(_) | Scope::Pair(..) | Scope::Group(_) | Scope::Network => Some(CAUSE),
    }
}

/// Returns the cost of a sign without a cause. A sign about a host itself always has one: the host.
pub(super) fn unexplained(links: &[Link]) -> u64 {
    if links.first().is_some_and(|it| it.ends.0 == it.ends.1) { 2 * CAUSE } else { CAUSE }
}

/// Returns a sign with the median of each value, because signs of other faults may be among them.
pub(super) fn median(signs: impl Iterator<Item = Sign> + Clone) -> Option<Sign> {
    fn of<T: Ord + Copy>(all: impl Iterator<Item = T>) -> Option<T> {
        let mut all: Vec<T> = all.collect();
        all.sort_unstable();
        all.get(all.len() / 2).copied()
    }
    let mut it = signs.clone().next()?;
    it.amount = of(signs.clone().map(|it| it.amount))?;
    it.ripe = of(signs.clone().map(|it| it.ripe))?;
    // Of two ages in the middle, the lower one counts.
    it.ages.raised = of(signs.map(|it| std::cmp::Reverse::<Duration>(it.ages.raised)))?.0;
    Some(it)
}

/// Returns whether signs on the links `bad` could make any agent name a cause, at any age.
#[cfg(feature = "sim")]
pub(crate) fn could_be_named(
    hosts: &[(super::Who, &crate::wire::Labels)],
    watched: &[(usize, usize)],
    bad: impl Fn((usize, usize)) -> bool,
) -> bool {
    let sign = Sign::of_verdicts(0, crate::wire::link_report::Ages::default());
    let link = |&ends: &_| Link { ends, is_probed: false, sign: bad(ends).then_some(sign) };
    let links: Vec<Link> = watched.iter().map(link).collect();
    all(&Map::new(hosts.to_vec()), &links, |_| false).iter().any(|it| it.is_plausible)
}
