//! Random scenarios in which only the links of a fixed, connected graph work.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::sim::fault::{Action, Fault, FaultKind};
use crate::sim::network::effect::Effect;
use crate::sim::network::rule::Ways;
use crate::sim::place::Hosts;
use crate::sim::rng::SimRng;

/// The smallest cluster in which two members can be three links apart.
const MEMBERS_MIN: usize = 4;

/// The other links are cut then, when all members know each other.
const CUT_AT: Duration = Duration::from_secs(20);

/// A two-way link, with the lower number first.
type Link = (usize, usize);

/// Draws the number of members, up to `most`.
pub(super) fn draw_size(most: usize, rng: &mut SimRng) -> usize {
    rng.up_to(MEMBERS_MIN, most)
}

/// Draws a graph, and returns the cuts of all other links. They last until the end.
pub(super) fn draw(nodes: usize, rng: &mut SimRng) -> Vec<Fault> {
    let links = match rng.below(5) {
        0 => sites(nodes, rng),
        1 => chain(nodes).collect(),
        2 => chain(nodes).chain([(0, nodes - 1)]).collect(),
        3 => tree(nodes, rng),
        _ => mesh(nodes, rng),
    };
    // The first hosts are the seeds, which can be anywhere in the graph.
    let mut rest: Vec<usize> = (0..nodes).collect();
    let hosts: Vec<usize> = (0..nodes).map(|_| rest.swap_remove(rng.below(rest.len()))).collect();
    let cut = |(place, host): (usize, &usize)| {
        let later = hosts.iter().enumerate().skip(place + 1);
        let unlinked = later.filter(|(other, _)| !links.contains(&(place, *other)));
        let others = Hosts::of(unlinked.map(|(_, other)| *other));
        others.iter().next()?;
        let action = Action::Network(Ways::Both(Hosts::of([*host]), others), Effect::Cut);
        Some(Fault { kind: FaultKind::named("cut").ok()?, at: CUT_AT, lasts: None, action })
    };
    hosts.iter().enumerate().filter_map(cut).collect()
}

fn all_links(nodes: usize) -> impl Iterator<Item = Link> {
    (0..nodes).flat_map(|later| (0..later).map(move |earlier| (earlier, later)))
}

fn chain(nodes: usize) -> impl Iterator<Item = Link> {
    (1..nodes).map(|host| (host - 1, host))
}

fn tree(nodes: usize, rng: &mut SimRng) -> BTreeSet<Link> {
    (1..nodes).map(|host| (rng.below(host), host)).collect()
}

/// Two sites with all their own links, and up to three between them.
fn sites(nodes: usize, rng: &mut SimRng) -> BTreeSet<Link> {
    let size = 1 + rng.below(nodes.saturating_sub(1));
    let is_inside = |(one, other): &Link| (*one < size) == (*other < size);
    let mut links: BTreeSet<Link> = all_links(nodes).filter(is_inside).collect();
    for _ in 0..=rng.below(3) {
        links.insert((rng.below(size), size + rng.below(nodes - size)));
    }
    links
}

/// Links are cut at random, except for those of a tree.
fn mesh(nodes: usize, rng: &mut SimRng) -> BTreeSet<Link> {
    let mut links = tree(nodes, rng);
    let share = rng.unit() / 2.0;
    links.extend(all_links(nodes).filter(|_| rng.chance(share)));
    links
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::place::HostId;

    fn is_cut(one: usize, other: usize, faults: &[Fault]) -> bool {
        let [one, other] = [one, other].map(HostId::new);
        let mut actions = faults.iter().map(|fault| &fault.action);
        actions.any(|action| matches!(action, Action::Network(ways, _) if ways.contain(one, other)))
    }

    #[test]
    fn each_graph_is_connected() {
        for seed in 0..200 {
            let rng = &mut SimRng::new(seed, 1);
            let nodes = draw_size(12, rng);
            let faults = draw(nodes, rng);
            let mut reached = vec![0];
            for _ in 0..nodes {
                let is_near = |host: &usize| reached.iter().any(|it| !is_cut(*it, *host, &faults));
                reached = (0..nodes).filter(is_near).collect();
            }
            assert_eq!(reached.len(), nodes, "seed {seed}");
        }
    }
}
