//! The levels of suspicion, and the list that a program routes by.

use std::time::Duration;

use futures_util::FutureExt;
use phi_node::Cluster;
use phi_node::testing::Network;
use tokio::time::timeout;

use super::{member, pass, start};

/// Watches the list for so many seconds. Returns each length that it had, `None` included.
async fn lengths(cluster: &Cluster, seconds: u64) -> Vec<Option<usize>> {
    let mut all = Vec::new();
    for _ in 0..seconds * 200 {
        all.push(cluster.available(2.0).map(|list| list.len()));
        pass(5).await;
    }
    all.dedup();
    all
}

#[tokio::test(start_paused = true)]
#[ignore = "long: .ci/run"]
async fn long_a_silent_member_leaves_the_list_before_it_is_down() {
    let network = Network::new(1);
    let all = start(&network, 12).await;
    let (silent, whole) = (all[5].local_member().id(), all[0].available(2.0).unwrap());
    assert_eq!(whole.len(), 12);
    assert!(all[0].available_changed(2.0, &whole).now_or_never().is_none());

    network.cut([&all[5]]);
    let warned = timeout(Duration::from_millis(1_800), all[0].available_changed(2.0, &whole));
    let shorter = warned.await.unwrap().unwrap();
    assert!(shorter.len() == 11 && shorter.iter().all(|it| it.id() != silent));
    assert_eq!(all[0].members().len(), 12);
    // A program that waits for a higher level learns of it without any further datagram.
    assert_eq!(all[0].available_changed(5.0, &whole).await.unwrap(), shorter);
    assert!((5.0..6.0).contains(&all[0].suspicion(silent)));
    pass(3_000).await;
    assert!(all[0].suspicion(silent) >= 10.0);

    network.heal();
    assert_eq!(all[0].available_changed(2.0, &shorter).await.unwrap().len(), 12);
}

#[tokio::test(start_paused = true)]
#[ignore = "long: .ci/run"]
async fn long_the_list_is_never_short_because_of_the_own_start_or_cut() {
    for (seed, count) in (0..).zip([2, 3, 4, 7, 12, 20]) {
        let network = Network::new(seed);
        let _others = start(&network, count).await;
        let reader = network.start(member("reader")).unwrap();
        let whole = Some(count + 1);
        assert_eq!(lengths(&reader, 8).await, [None, whole], "{count}");
        for seconds in [2, 4, 15] {
            network.cut([&reader]);
            let mut seen = lengths(&reader, seconds).await;
            network.heal();
            seen.extend(lengths(&reader, 12).await);
            assert!(seen.iter().all(|it| it.is_none() || *it == whole), "{count}: {seen:?}");
            assert_eq!(seen.last(), Some(&whole), "{count}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_last_of_three_has_no_list_but_the_survivor_of_a_pair_has() {
    for (count, expected) in [(2, Some(1)), (3, None)] {
        let network = Network::new(count as u64);
        let all = start(&network, count).await;
        let mut seen = Vec::new();
        for dying in &all[1..] {
            network.cut([dying]);
            seen.extend(lengths(&all[0], 15).await);
        }
        assert_eq!(seen.last(), Some(&expected));
        assert_eq!(seen.contains(&Some(1)), count == 2, "{seen:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_minority_lists_itself_and_a_lone_member_answers() {
    let network = Network::new(3);
    let all = start(&network, 5).await;
    network.cut(&all[..2]);
    assert_eq!(lengths(&all[0], 20).await.last(), Some(&Some(2)));
    let lone = network.start(Cluster::builder("other", "lone")).unwrap();
    assert_eq!(lengths(&lone, 1).await.last(), Some(&Some(1)));
}
