//! Random scenarios in which one fault ends while another begins.
//!
//! Members that return cause the most gossip, just when links and hosts are slowest. Independent
//! faults rarely meet like this.

use std::time::Duration;

use crate::sim::fault::{Action, Fault, FaultKind, HostFault, Random};
use crate::sim::network::delay::Delay;
use crate::sim::network::effect::Effect;
use crate::sim::network::rule::Ways;
use crate::sim::place::Hosts;
use crate::sim::rng::SimRng;

/// When the first outage begins, and the calm after each round (s).
const CALM_S: u64 = 20;

/// The shortest and the longest outage (s). It is long enough for all verdicts.
const OUTAGE_S: [u64; 2] = [12, 30];

/// How long the second fault lasts after the outage (s).
const AFTER_S: [u64; 2] = [5, 15];

/// How long before the end of the outage the second fault may begin.
const LEAD: Duration = Duration::from_secs(5);

/// Outages other than a partition, which half of all rounds have.
const OUTAGES: [&str; 6] = ["pause", "suspend", "crash", "host-death", "mute", "deaf"];

/// Second faults other than busy hosts and a slow network, which have a third of all rounds each.
const OTHERS: [&str; 7] =
    ["loss", "bursts", "reorder", "heavy-tail", "slow", "crash", "host-death"];

/// Draws as many rounds as fit into the run.
pub(super) fn draw(nodes: usize, duration: Duration, rng: &mut SimRng) -> Vec<Fault> {
    let calm = Duration::from_secs(CALM_S);
    let (mut faults, mut at) = (Vec::new(), calm);
    loop {
        let outage = rng.within(OUTAGE_S.map(Duration::from_secs));
        let after = rng.within(AFTER_S.map(Duration::from_secs));
        if at + outage + after > duration {
            return faults;
        }
        let lead = if rng.chance(0.5) { rng.between(Duration::ZERO, LEAD) } else { Duration::ZERO };
        let fault = |(kind, action), at, lasts| Fault { kind, at, lasts: Some(lasts), action };
        faults.extend(first(nodes, rng).map(|it| fault(it, at, outage)));
        at += outage;
        faults
            .extend(second(nodes, rng).map(|it| fault(it, at.saturating_sub(lead), lead + after)));
        at += after + calm;
    }
}

/// Draws the outage. It hits up to a third of the members.
fn first(nodes: usize, rng: &mut SimRng) -> Option<(&'static FaultKind, Action)> {
    if rng.chance(0.5) {
        return one_of(&OUTAGES, nodes, rng);
    }
    let count = 1 + rng.below((nodes / 3).max(1));
    let minority = rng.choose(count, nodes);
    let majority = Hosts::of((0..nodes).filter(|node| !minority.contains(node)));
    let ways = Ways::Between(vec![Hosts::of(minority), majority]);
    Some((FaultKind::named("partition").ok()?, Action::Network(ways, Effect::Cut)))
}

/// Draws the fault that meets the members when they return.
fn second(nodes: usize, rng: &mut SimRng) -> Option<(&'static FaultKind, Action)> {
    let (all, ms) = (Hosts::all(nodes), Duration::from_millis);
    match rng.below(3) {
        0 => {
            let busy = HostFault::Busy { cost: rng.between(ms(1), ms(5)) };
            Some((FaultKind::named("busy").ok()?, Action::Host(all, busy)))
        }
        1 => {
            let median = rng.between(ms(50), ms(400));
            let delay = Effect::Delay(Delay::LogNormal { median, sigma: 0.5, spikes: 0.0 });
            let ways = Ways::Both(all.clone(), all);
            Some((FaultKind::named("delay").ok()?, Action::Network(ways, delay)))
        }
        _ => one_of(&OTHERS, nodes, rng),
    }
}

fn one_of(names: &[&str], nodes: usize, rng: &mut SimRng) -> Option<(&'static FaultKind, Action)> {
    let kind = FaultKind::named(names.get(rng.below(names.len()))?).ok()?;
    Some((kind, kind.random?(&mut Random::new(nodes, rng))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_outage_ends_during_the_next_fault() {
        let end = |fault: &Fault| fault.at + fault.lasts.expect("it ends");
        let mut seen = Vec::new();
        for seed in 0..20 {
            let faults = draw(40, Duration::from_mins(10), &mut SimRng::new(seed, 1));
            assert!(faults.len() >= 16, "{faults:?}");
            for round in faults.chunks(2) {
                assert!((round[1].at..end(&round[1])).contains(&end(&round[0])), "{round:?}");
                seen.extend(round.iter().map(|fault| fault.kind.name));
            }
        }
        for name in OUTAGES.into_iter().chain(OTHERS).chain(["partition", "busy", "delay"]) {
            assert!(seen.contains(&name), "{name}");
        }
    }
}
