//! A cluster gets a leader in whatever order its nodes start, and a restart does not disturb one.

use std::time::Duration;

use anyhow::{Context as _, Result};
use tokio::time::sleep;

use crate::cluster::{Cluster, simulate};

const ORDERS: [[u64; 3]; 6] = [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]];
/// The times between two starts: none, less than a node waits for its first heartbeat, and more.
const GAPS: [Duration; 4] =
    [Duration::ZERO, Duration::from_millis(300), Duration::from_secs(1), Duration::from_secs(2)];
/// Enough for the first wait and a few elections.
const SETTLE: Duration = Duration::from_secs(3);

/// Returns the leader that all running nodes follow after a while.
async fn agreed_leader(cluster: &Cluster) -> Option<u64> {
    sleep(SETTLE).await;
    let leader = cluster.leader()?;
    cluster.metrics().iter().all(|node| node.current_leader == Some(leader)).then_some(leader)
}

/// Returns three nodes that have just been told to elect node 0.
async fn new_cluster() -> Result<Cluster> {
    let by_phi = true;
    let mut cluster = Cluster::new(3, by_phi)?;
    for id in 0..3 {
        cluster.start(id).await?;
    }
    cluster.initialize(0).await?;
    Ok(cluster)
}

/// Runs a case for each order and gap. It must end with a leader.
fn assert_leader_in_each_order(case: impl AsyncFn([u64; 3], Duration) -> Result<Cluster>) {
    let mut leaderless = Vec::new();
    for order in ORDERS {
        for gap in GAPS {
            let run = async { Ok(agreed_leader(&case(order, gap).await?).await) };
            if simulate(run).expect("the nodes run").is_none() {
                leaderless.push((order, gap));
            }
        }
    }
    assert_eq!(leaderless, []);
}

#[test]
fn a_cold_start_elects_a_leader() {
    assert_leader_in_each_order(async |order, gap| {
        let by_phi = true;
        let mut cluster = Cluster::new(3, by_phi)?;
        for id in order {
            cluster.start(id).await?;
            if id == 0 {
                cluster.initialize(id).await?;
            }
            sleep(gap).await;
        }
        Ok(cluster)
    });
}

#[test]
fn a_restart_of_all_nodes_elects_a_leader() {
    // The leader stops first, or last.
    for stop_order in [[0, 1, 2], [2, 1, 0]] {
        assert_leader_in_each_order(async |order, gap| {
            let mut cluster = new_cluster().await?;
            sleep(Duration::from_secs(2)).await;
            for id in stop_order {
                cluster.stop(id).await?;
                sleep(gap).await;
            }
            for id in order {
                cluster.start(id).await?;
                sleep(gap).await;
            }
            Ok(cluster)
        });
    }
}

#[test]
fn a_rolling_restart_ends_with_a_leader() {
    assert_leader_in_each_order(async |order, gap| {
        let mut cluster = new_cluster().await?;
        sleep(SETTLE).await;
        for id in order {
            cluster.stop(id).await?;
            sleep(gap).await;
            cluster.start(id).await?;
        }
        Ok(cluster)
    });
}

#[test]
fn two_followers_that_restart_without_their_leader_elect_one() -> Result<()> {
    simulate(async {
        let mut cluster = new_cluster().await?;
        assert_eq!(agreed_leader(&cluster).await, Some(0));
        for id in 0..3 {
            cluster.stop(id).await?;
        }
        cluster.start(1).await?;
        cluster.start(2).await?;
        assert!(agreed_leader(&cluster).await.is_some());
        Ok(())
    })
}

/// The first heartbeats of a leader that restarts and crashes again look the same.
#[test]
fn repeated_heartbeats_of_a_dead_leader_cancel_no_election() -> Result<()> {
    simulate(async {
        let cluster = new_cluster().await?;
        sleep(Duration::from_secs(1)).await;
        cluster.stop(0).await?;
        for _ in 0..1000 {
            cluster.repeat_heartbeat(0, 5);
            sleep(Duration::from_millis(1)).await;
        }
        assert!(agreed_leader(&cluster).await.is_some());
        Ok(())
    })
}

#[test]
fn a_follower_that_restarts_causes_no_election() -> Result<()> {
    for gap in GAPS {
        simulate(async {
            let mut cluster = new_cluster().await?;
            let leader = agreed_leader(&cluster).await.context("no leader")?;
            let term = cluster.term();
            let follower = (leader + 1) % 3;
            cluster.stop(follower).await?;
            sleep(gap).await;
            cluster.start(follower).await?;
            assert_eq!(agreed_leader(&cluster).await, Some(leader), "off for {gap:?}");
            assert_eq!(cluster.term(), term, "off for {gap:?}");
            Ok(())
        })?;
    }
    Ok(())
}
