//! Compares elections by φ with openraft's own timer, on the same simulated network.
//!
//! Time is simulated, so the comparison takes seconds.
#![expect(
    clippy::unused_async_trait_impl,
    reason = "real networks and disks have to be waited for"
)]

mod cluster;
mod network;
#[cfg(test)]
mod start_tests;
mod store;

use std::time::Duration;

use anyhow::{Context as _, Result};
use tokio::time::{Instant, sleep};

use crate::cluster::{Cluster, simulate};

const NODES: u64 = 5;
const RUNS: usize = 20;
/// How many percent of the heartbeats a bad network loses.
const LOSSES: [u8; 3] = [33, 50, 67];

/// What happened in one run.
struct Outcome {
    /// The elections while the leader was alive.
    needless: u64,
    /// The time from the crash until there was a new leader.
    without_leader: Duration,
}

/// Runs a cluster through ten seconds on a bad network, and then through a crash of its leader.
async fn run(by_phi: bool, loss: u8) -> Result<Outcome> {
    let mut cluster = Cluster::new(NODES, by_phi)?;
    for id in 0..NODES {
        cluster.start(id).await?;
    }
    cluster.initialize(0).await?;
    sleep(Duration::from_secs(10)).await;

    let before = cluster.term();
    cluster.set_loss(loss);
    sleep(Duration::from_secs(10)).await;
    cluster.set_loss(0);
    sleep(Duration::from_secs(5)).await;
    let needless = cluster.term() - before;

    // Not always just after a heartbeat.
    sleep(Duration::from_millis(fastrand::u64(..50))).await;
    cluster.stop(cluster.leader().context("the cluster has no leader")?).await?;
    let crash = Instant::now();
    while cluster.leader().is_none() {
        sleep(Duration::from_millis(1)).await;
    }
    Ok(Outcome { needless, without_leader: crash.elapsed() })
}

/// The outcomes of all runs.
struct Summary {
    needless: u64,
    /// The time without a leader (s).
    median: f64,
    longest: f64,
}

fn summary(by_phi: bool, loss: u8) -> Result<Summary> {
    let (mut needless, mut times) = (0, Vec::with_capacity(RUNS));
    for _ in 0..RUNS {
        let outcome = simulate(run(by_phi, loss))?;
        needless += outcome.needless;
        times.push(outcome.without_leader.as_secs_f64());
    }
    times.sort_by(f64::total_cmp);
    let at = |place: usize| times.get(place).copied().unwrap_or_default();
    Ok(Summary { needless, median: at(RUNS / 2), longest: at(RUNS - 1) })
}

fn main() -> Result<()> {
    println!("{RUNS} runs each: elections without need | time without a leader: median, longest");
    for loss in LOSSES {
        for (name, by_phi) in [("openraft's timer", false), ("φ = 4", true)] {
            let Summary { needless, median, longest } = summary(by_phi, loss)?;
            println!("{loss} % loss, {name:17} {needless:3} | {median:.2} s, {longest:.2} s");
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn timer_and_phi(loss: u8) -> [Summary; 2] {
        [false, true].map(|by_phi| summary(by_phi, loss).expect("it has a leader"))
    }

    /// Runs are random, so there is some room. At this loss, needless elections are too rare to
    /// compare.
    #[test]
    fn phi_costs_little_time_on_a_network_that_the_timer_can_bear() {
        let [timer, phi] = timer_and_phi(33);
        assert!(phi.median < timer.median + 0.35, "{} {}", phi.median, timer.median);
    }

    #[test]
    fn phi_avoids_most_needless_elections_on_a_worse_one() {
        let [timer, phi] = timer_and_phi(67);
        assert!(phi.needless * 3 < timer.needless, "{} {}", phi.needless, timer.needless);
    }
}
