//! Compares whole explanations for the bad links of one kind.
//!
//! An explanation is a set of candidates, and costs what they cost plus the bad links that they
//! leave. A cause stands out if each explanation without it costs clearly more. Bad links without
//! such a cause are reported as they are, once it is too late for more signs.

use std::collections::BTreeSet;
use std::time::Duration;

use super::candidates::{self, CAUSE, Candidate, Shape, median, unexplained};
use super::evidence::{Link, Sign};
use super::finding::Direction;
use super::map::{Map, Scope, Side};

/// The most causes of one kind.
const CAUSES_MAX: usize = 32;
/// The most times that a better explanation replaces the best one.
const ROUNDS_MAX: usize = 4;
/// A cause stands out if the best explanation without it costs so much more.
const MARGIN: u64 = CAUSE / 10 * 8;
/// The time in which the link reports that several members write at once reach all others.
const SPREAD: Duration = Duration::from_secs(8);
/// The longest wait of a single link for signs on other links of its ends.
const LINK_WAIT_MAX: Duration = Duration::from_mins(3);

/// Some bad links, and what they have in common.
#[derive(Clone, Debug)]
pub(super) struct Cause {
    /// `None` if the links only hang together, and no cause stands out.
    pub(super) scope: Option<Scope>,
    pub(super) direction: Option<Direction>,
    pub(super) bad: Vec<Link>,
    /// The pairs of hosts with a bad link, and those that the cause would hit.
    pub(super) share: (usize, usize),
    /// The median amount, the beginning of the first sign, and when a quarter were last seen.
    pub(super) sign: Sign,
    /// Since an eighth of the links were last seen. Of a few links, that is any one.
    pub(super) last_seen: Duration,
    /// Whether it can be named: it stands out, and it is too late for signs of a larger cause.
    pub(super) is_settled: bool,
}

/// A set of candidates, by their places in the list of all.
#[derive(Debug)]
struct Explanation {
    cost: u64,
    chosen: Vec<usize>,
}

/// Returns the causes of the best explanation, and then the bad links for which none is named.
pub(super) fn explain(map: &Map, links: &[Link], is_named: impl Fn(Scope) -> bool) -> Vec<Cause> {
    let all = candidates::all(map, links, &is_named);
    let (best, rivals) = compare(&all, links);
    let chosen = || best.chosen.iter().filter_map(|it| all.get(*it));
    let (mut causes, mut explained) = (Vec::new(), BTreeSet::<usize>::new());
    for it in chosen().filter(|it| it.is_plausible) {
        let has_it = |rival: &&Explanation| {
            rival.chosen.iter().any(|place| all.get(*place).is_some_and(|of| of.scope == it.scope))
        };
        let stands_out =
            rivals.iter().filter(|it| !has_it(it)).all(|rival| rival.cost >= best.cost + MARGIN);
        if stands_out || is_named(it.scope) {
            explained.extend(&it.bad);
        }
        // A link that two causes share must not keep the finding of the one that is over.
        let is_own = |place| chosen().all(|other| other.scope == it.scope || !other.has(place));
        causes.extend(cause(it, links, is_own).map(|mut cause| {
            cause.is_settled &= stands_out;
            cause
        }));
    }
    let rest = links.iter().enumerate().filter(|(place, _)| !explained.contains(place));
    let rest = rest.map(|it| *it.1).filter(|it| it.sign.is_some() && it.ends.0 != it.ends.1);
    causes.extend(connected(rest.collect()).into_iter().filter_map(without_cause));
    causes
}

/// Returns the best explanation that it finds, and its rivals: the best ones without each cause.
fn compare(all: &[Candidate], links: &[Link]) -> (Explanation, Vec<Explanation>) {
    // A group explains more than any one host, so hosts get a search of their own.
    let mut rivals = vec![search(all, links, |it| matches!(it, Scope::Host(_)))];
    let mut best = search(all, links, |_| true);
    for _ in 0..ROUNDS_MAX {
        let scopes = best.chosen.iter().filter_map(|it| all.get(*it)).map(|it| it.scope);
        rivals.extend(scopes.map(|scope| search(all, links, |it| it != scope)));
        match rivals.iter_mut().min_by_key(|it| it.cost) {
            Some(better) if better.cost < best.cost => std::mem::swap(better, &mut best),
            Some(_) | None => break,
        }
    }
    (best, rivals)
}

/// Takes the candidate that saves most, again and again. Then drops those that are needless now.
fn search(all: &[Candidate], links: &[Link], is_allowed: impl Fn(Scope) -> bool) -> Explanation {
    let (mut chosen, mut covered) = (Vec::new(), vec![0_usize; links.len()]);
    let worth = |it: &Candidate, covered: &[usize], times| {
        let only = it.bad.iter().filter(|place| covered.get(**place) == Some(&times));
        only.count() as u64 * unexplained(links)
    };
    let mut open: Vec<_> = all.iter().enumerate().filter(|it| is_allowed(it.1.scope)).collect();
    while chosen.len() < CAUSES_MAX {
        open.retain(|(_, it)| worth(it, &covered, 0) > it.cost);
        let best = open.iter().max_by_key(|(_, it)| worth(it, &covered, 0) - it.cost);
        let Some(&(place, it)) = best else { break };
        it.bad.iter().for_each(|link| covered.get_mut(*link).into_iter().for_each(|it| *it += 1));
        chosen.push((place, it));
    }
    chosen.retain(|(_, it)| {
        let is_needed = worth(it, &covered, 1) > it.cost;
        for link in it.bad.iter().filter(|_| !is_needed) {
            covered.get_mut(*link).into_iter().for_each(|it| *it -= 1);
        }
        is_needed
    });
    let left = links.iter().zip(&covered).filter(|(it, times)| it.sign.is_some() && **times == 0);
    let cost = left.count() as u64 * unexplained(links);
    let cost = cost + chosen.iter().map(|(_, it)| it.cost).sum::<u64>();
    Explanation { cost, chosen: chosen.into_iter().map(|it| it.0).collect() }
}

/// Sums up the links of a candidate. Only those that are its own say when it was last seen.
fn cause(it: &Candidate, links: &[Link], is_own: impl Fn(usize) -> bool) -> Option<Cause> {
    let at = |place: &usize| links.get(*place).copied();
    let bad: Vec<Link> = it.bad.iter().filter_map(at).collect();
    let own: Vec<Link> = it.bad.iter().filter(|it| is_own(**it)).filter_map(at).collect();
    let sign = sum(&own)?;
    // Heartbeats are the better evidence, so probes count only without them.
    let is_probed = bad.iter().all(|it| it.is_probed);
    let hit = it.links.iter().filter_map(|(place, side)| Some((at(place)?, *side)));
    let hit = hit.filter(|(link, _)| link.is_probed == is_probed);
    let has = |side| !is_probed && hit.clone().any(|it| it.1 == side && it.0.sign.is_some());
    // Other new signs may be the beginning of a larger fault, of which this is a part. The more
    // there are, the likelier that is.
    let others = links.iter().enumerate().filter(|(place, _)| !it.has(*place));
    let new = others.filter_map(|(_, link)| link.sign).filter(|it| it.ages.raised < it.ripe);
    let wait = match new.count() {
        0 => SPREAD.min(sign.ripe / 2),
        count if count <= bad.len() => sign.ripe / 2,
        _ => sign.ripe,
    };
    Some(Cause {
        scope: Some(it.scope),
        direction: if it.shape == Shape::Within { Some(Direction::Within) } else { direction(has) },
        share: share(hit.map(|it| it.0)),
        is_settled: sign.ages.raised >= wait,
        last_seen: seen(&own, 8)?,
        bad,
        sign,
    })
}

/// Describes links that hang together. One of them must be enough by itself.
fn without_cause(bad: Vec<Link>) -> Option<Cause> {
    let (sign, share) = (sum(&bad).filter(|it| it.is_sure)?, share(bad.iter().copied()));
    let side_of = |it: &Link| if it.ends.0 < it.ends.1 { Side::Out } else { Side::In };
    let has = |side| bad.iter().any(|it| !it.is_probed && side_of(it) == side);
    // By then, the costs of all candidates have stopped changing.
    let wait = sign.ripe / 2 * 3;
    let is_link = share.1 == 1;
    Some(Cause {
        scope: None,
        direction: direction(has).filter(|_| is_link),
        share,
        is_settled: sign.ages.raised >= if is_link { wait.min(LINK_WAIT_MAX) } else { wait },
        last_seen: seen(&bad, 8)?,
        bad,
        sign,
    })
}

/// Splits links into the sets that have no host in common.
fn connected(mut rest: Vec<Link>) -> Vec<Vec<Link>> {
    let mut sets = Vec::new();
    while let Some(first) = rest.pop() {
        let (mut set, mut hosts) = (vec![first], BTreeSet::from(<[usize; 2]>::from(first.ends)));
        loop {
            let touches = |it: &mut Link| hosts.contains(&it.ends.0) || hosts.contains(&it.ends.1);
            let more: Vec<Link> = rest.extract_if(.., touches).collect();
            if more.is_empty() {
                break;
            }
            hosts.extend(more.iter().flat_map(|it| <[usize; 2]>::from(it.ends)));
            set.extend(more);
        }
        sets.push(set);
    }
    sets
}

fn sum(bad: &[Link]) -> Option<Sign> {
    let signs = bad.iter().filter_map(|it| it.sign);
    let mut sum = median(signs.clone())?;
    // A link that was lossy reports its next normal loss, too. So a few links do not count here.
    sum.ages.seen = seen(bad, 4)?;
    for it in signs {
        sum.ages.began = sum.ages.began.max(it.ages.began);
        sum.is_sure |= it.is_sure;
    }
    Some(sum)
}

/// Returns the time in which more than one of each `one_in` links has shown its fault.
fn seen(bad: &[Link], one_in: usize) -> Option<Duration> {
    let mut all: Vec<Duration> = bad.iter().filter_map(|it| Some(it.sign?.ages.seen)).collect();
    all.sort_unstable();
    all.get((all.len() + 1) / one_in).copied()
}

/// Counts the pairs of hosts with a bad link among `links`, and all pairs.
fn share(links: impl Iterator<Item = Link> + Clone) -> (usize, usize) {
    let pair = |Link { ends: (a, b), .. }: Link| (a.min(b), a.max(b));
    let bad: BTreeSet<_> = links.clone().filter(|it| it.sign.is_some()).map(pair).collect();
    (bad.len(), links.map(pair).collect::<BTreeSet<_>>().len())
}

fn direction(has_sign: impl Fn(Side) -> bool) -> Option<Direction> {
    match (has_sign(Side::Out), has_sign(Side::In)) {
        (true, true) => Some(Direction::Both),
        (true, false) => Some(Direction::Out),
        (false, true) => Some(Direction::In),
        (false, false) => None,
    }
}

impl Candidate {
    fn has(&self, bad_link: usize) -> bool {
        self.bad.binary_search(&bad_link).is_ok()
    }
}

#[cfg(test)]
mod tests;
