//! Partial partitions: some links are cut, while each host still has a path to each other one.

use std::ops::Range;
use std::time::Duration;

use crate::sim::fault::{Action, Fault, FaultKind};
use crate::sim::network::effect::Effect;
use crate::sim::network::rule::Ways;
use crate::sim::place::Hosts;
use crate::sim::rng::SimRng;

/// The most hubs. They are the first hosts, as the seeds are.
const HUBS_MAX: usize = 3;

/// The most links that heal one by one. The others heal together at the end.
const STEPS_MAX: usize = 16;

/// Draws the cuts of one partial partition, which are all over by the end of `time`.
pub(super) fn draw(nodes: usize, time: Range<Duration>, rng: &mut SimRng) -> Vec<Fault> {
    if nodes < 3 || time.is_empty() {
        return Vec::new();
    }
    let at = time.start;
    let length = time.end.saturating_sub(at);
    let cuts = match rng.below(4) {
        0 => spokes(nodes, length, rng),
        1 => healing(nodes, length, rng),
        _ => bridge(nodes, length, rng),
    };
    let fault = |Cut { ways, lasts }| {
        let action = Action::Network(ways, Effect::Cut);
        Some(Fault { kind: FaultKind::named("cut").ok()?, at, lasts: Some(lasts), action })
    };
    cuts.into_iter().filter_map(fault).collect()
}

struct Cut {
    ways: Ways,
    lasts: Duration,
}

impl Cut {
    fn new(these: &[usize], those: &[usize], lasts: Duration) -> Self {
        let [these, those] = [these, those].map(|hosts| Hosts::of(hosts.iter().copied()));
        Self { ways: Ways::Both(these, those), lasts }
    }
}

/// Most hosts reach only a few hubs.
fn spokes(nodes: usize, length: Duration, rng: &mut SimRng) -> Vec<Cut> {
    let hubs = 1 + rng.below(HUBS_MAX.min(nodes - 2));
    let spokes: Vec<usize> = (hubs..nodes).collect();
    vec![Cut::new(&spokes, &spokes, length)]
}

/// Two sites lose each other, and one host reaches both. It may first lose one of them too, so that
/// the sites declare each other down.
fn bridge(nodes: usize, length: Duration, rng: &mut SimRng) -> Vec<Cut> {
    let bridge = rng.below(nodes);
    let [near, far] = sites((0..nodes).filter(|host| *host != bridge).collect(), rng);
    let mut cuts = vec![Cut::new(&near, &far, length)];
    if rng.chance(0.7) {
        cuts.push(Cut::new(&[bridge], &far, rng.between(Duration::ZERO, length / 2)));
    }
    cuts
}

/// A clean partition heals one link at a time.
fn healing(nodes: usize, length: Duration, rng: &mut SimRng) -> Vec<Cut> {
    let [near, far] = sites((0..nodes).collect(), rng);
    let links = near.len() * far.len();
    let early = rng.choose(STEPS_MAX.min(links), links);
    let mut cuts = Vec::new();
    for (row, host) in near.into_iter().enumerate() {
        let mut last = Vec::new();
        for (column, other) in far.iter().enumerate() {
            if early.contains(&(row * far.len() + column)) {
                cuts.push(Cut::new(&[host], &[*other], rng.between(length / 4, length)));
            } else {
                last.push(*other);
            }
        }
        cuts.extend((!last.is_empty()).then(|| Cut::new(&[host], &last, length)));
    }
    cuts
}

/// Splits at least two hosts into two sites. If these are equal, a bridge gives both a majority.
fn sites(mut hosts: Vec<usize>, rng: &mut SimRng) -> [Vec<usize>; 2] {
    let size = if rng.chance(0.7) { hosts.len() / 2 } else { 1 + rng.below(hosts.len() - 1) };
    let other = (0..size).map(|_| hosts.swap_remove(rng.below(hosts.len()))).collect();
    [hosts, other]
}
