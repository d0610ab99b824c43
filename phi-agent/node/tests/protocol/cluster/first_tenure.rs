//! When a new process gets its first tenure. Only a seed that may be sought has to wait.

use phi_node::testing::Network;
use phi_node::{Builder, Cluster};

use super::{KEY, pass, wait_for_tenures};

const SEED: &str = "10.0.0.1:7000";

/// Describes the member at `10.0.0.NUMBER`, without seeds.
fn host(number: usize) -> Builder {
    Cluster::builder("test", format!("m{number}")).key(&*KEY).bind(format!("10.0.0.{number}:7000"))
}

#[tokio::test(start_paused = true)]
async fn a_restarted_seed_has_no_tenure_before_it_lists_its_cluster() {
    for (count, is_graceful, away_ms) in
        [(2, true, 20_000), (3, false, 0), (5, true, 0), (5, true, 20_000), (5, false, 20_000)]
    {
        let network = Network::new(away_ms);
        let start = |number| network.start(host(number).seed(SEED)).unwrap();
        let mut all: Vec<Cluster> = (1..=count).map(start).collect();
        pass(5_000).await;
        if is_graceful {
            all[0].leave().await.unwrap();
        } else {
            network.crash(&all[0]);
        }
        pass(away_ms).await;
        all[0] = start(1);
        let (first, waited_ms) = tokio::join!(
            async { all[0].tenure_changed(None).await.map(|_| super::names(&all[0])) },
            wait_for_tenures(&all[..1]),
        );
        let mut names = first.unwrap();
        names.dedup();
        assert_eq!(names.len(), count, "{is_graceful} {away_ms}: {names:?}");
        assert!(waited_ms < 7_000, "{waited_ms}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_single_instance_waits_only_if_it_is_its_own_seed() {
    let start = |builder| [Network::new(1).start(builder).unwrap()];
    assert!(wait_for_tenures(&start(host(1))).await <= 1_000);
    assert!(wait_for_tenures(&start(host(1).quorum(1))).await <= 1_000);

    let own_seed = start(host(1).seed(SEED));
    pass(1_000).await;
    assert!(own_seed[0].has_majority() && own_seed[0].available(2.0).is_some());
    assert!((5_000..=5_010).contains(&wait_for_tenures(&own_seed).await));

    let without_seeds = start(host(1).seed(SEED));
    without_seeds[0].set_seeds([""; 0]).unwrap();
    assert!(wait_for_tenures(&without_seeds).await <= 1_000);
}

#[tokio::test(start_paused = true)]
async fn a_cold_start_in_any_order_does_not_wait() {
    for order in [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]] {
        let waited_ms = [cold_start(order, 1).await, cold_start(order, 2).await];
        assert!(waited_ms.iter().all(|millis| *millis <= 2_000), "{order:?}: {waited_ms:?}");
    }
}

/// Returns the milliseconds from the last start until all have a tenure.
async fn cold_start(order: [usize; 3], quorum: usize) -> u64 {
    let (network, mut all) = (Network::new(1), Vec::new());
    for number in order {
        pass(100).await;
        all.push(network.start(host(number).seed(SEED).quorum(quorum)).unwrap());
    }
    wait_for_tenures(&all).await
}

/// Method: a retired seed refuses, and a stale one is silent. So is the outer address of a member
/// behind NAT, for the members on the inside. A name may also stand for no address.
#[tokio::test(start_paused = true)]
async fn seeds_that_never_answer_delay_no_tenure() {
    for dead in [["10.0.0.1:7001", "10.0.0.2:7001"], ["10.9.0.1", "10.9.0.2"], ["old1", "old2"]] {
        for quorum in [1, 2] {
            let network = Network::new(1);
            let start = |number| network.start(host(number).seed(SEED).seeds(dead).quorum(quorum));
            let waited_ms = wait_for_tenures(&[start(1).unwrap(), start(2).unwrap()]).await;
            assert!(waited_ms <= 2_000, "{dead:?}: {waited_ms}");
        }
    }
}
