//! False findings under normal loss, with the test for loss alone on generated heartbeats.
//!
//! The result is an upper bound: each sign counts for the longest time that an agent remembers one,
//! and each cause counts that an agent could name at any age.

use std::collections::BTreeMap;

use phi_core::{Heartbeat as Arrival, Timestamp};

use super::layout::Layout;
use crate::findings::{Who, could_be_named};
use crate::ident::NodeId;
use crate::proto::{Detection, Gauge};
use crate::sim::rng::SimRng;

/// The members of one cluster. Each has one heartbeat a second on each of its links.
pub const CALM_HOSTS: u64 = 10;
const DAY_S: u64 = 86_400;
const REMEMBERED_S: u64 = 900 + 75;

/// Runs a random cluster for a day in which each link loses `share`. Returns how many signs could
/// have begun a finding.
#[must_use]
pub fn false_findings(share: f64, seed: u64) -> usize {
    let mut rng = SimRng::new(seed, 6);
    let mut ids: Vec<_> = (0..CALM_HOSTS).map(|_| NodeId::from_bits(rng.bits().into())).collect();
    ids.sort_unstable();
    let layout = Layout::draw(&ids, &mut rng);
    let watched: Vec<_> = layout.watched.iter().copied().collect();
    let mut signs = Vec::new();
    for link in &watched {
        let (mut gauge, mut lost) = (Gauge::new(Detection::default().normal_loss_ppm()), 0);
        for second in 0..DAY_S {
            if rng.chance(share) {
                lost += 1;
                continue;
            }
            gauge.count(Arrival::Recorded { lost }, Timestamp::ORIGIN);
            if std::mem::take(&mut lost) > 0 {
                signs.extend(gauge.take_loss().map(|it| (second, *link, it.is_sure)));
            }
        }
    }
    signs.sort_unstable();
    let who = |id: &NodeId| Some(Who { name: "n".parse().ok()?, id: *id });
    let hosts: Vec<_> = ids.iter().filter_map(who).zip(&layout.labels).collect();
    let mut seen = BTreeMap::new();
    let begins = |&(now, link, is_sure): &(u64, _, bool)| {
        seen.insert(link, now);
        let is_bad = |link| seen.get(&link).is_some_and(|at| now < at + REMEMBERED_S);
        is_sure || could_be_named(&hosts, &watched, is_bad)
    };
    signs.iter().map(begins).map(usize::from).sum()
}
