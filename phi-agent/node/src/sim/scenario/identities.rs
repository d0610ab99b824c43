//! Which hosts of a random run are ephemeral, and which share a name.

use crate::sim::rng::SimRng;
use crate::wire::Labels;

/// The chance that a run has ephemeral hosts.
const EPHEMERAL: f64 = 0.5;

/// Draws the labels of all hosts: none, some or all are ephemeral.
pub(super) fn draw_labels(nodes: usize, rng: &mut SimRng) -> Vec<Labels> {
    if !rng.chance(EPHEMERAL) {
        return Vec::new();
    }
    let share = if rng.chance(0.5) { 1.0 } else { 0.5 };
    let ephemeral = Labels::default().ephemeral().unwrap_or_default();
    let label = |_| if rng.chance(share) { ephemeral.clone() } else { Labels::default() };
    (0..nodes).map(label).collect()
}

/// Draws the number in the name of each host.
pub(super) fn draw_names(nodes: usize, rng: &mut SimRng) -> Vec<usize> {
    match rng.below(6) {
        // One pair of twins.
        0 | 1 => {
            let (twin, distance) = (rng.below(nodes), 1 + rng.below(nodes.saturating_sub(1)));
            let name = |host| if host == twin { (twin + distance) % nodes } else { host };
            (0..nodes).map(name).collect()
        }
        // Any sharing, down to one name for all.
        2 | 3 => {
            let names = 1 + rng.below(nodes);
            (0..nodes).map(|_| rng.below(names)).collect()
        }
        _ => Vec::new(),
    }
}
