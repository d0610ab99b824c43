//! When a member loses its place, and what it reports when it is back.

use std::assert_matches;
use std::time::Duration;

use futures_util::FutureExt;
use phi_node::testing::Network;
use phi_node::{Cluster, Error};

use super::{find, pass, start};

/// Lets so many milliseconds pass. With a majority and a list, `cluster` must have the new plan.
/// Returns the milliseconds without a list.
async fn catch_up(cluster: &Cluster, millis: u64) -> u64 {
    let mut gap = 0;
    for _ in 0..millis / 10 {
        let list = cluster.available(2.0);
        gap += 10 * u64::from(list.is_none());
        let list = list.filter(|_| cluster.has_majority());
        assert!(list.is_none_or(|list| list.iter().any(|it| it.get("plan") == Some("new"))));
        pass(10).await;
    }
    gap
}

#[tokio::test(start_paused = true)]
async fn a_member_that_is_frozen_or_cut_off_loses_its_tenure_before_its_verdict() {
    for is_frozen in [true, false] {
        let network = Network::new(1);
        let all = start(&network, 5).await;
        let (worker, first) = (&all[4], all[4].tenure());
        if is_frozen {
            network.freeze(worker);
        } else {
            network.cut([worker]);
        }
        while worker.tenure().is_some() {
            assert!(all.iter().all(|it| find(it, "m4").is_some()));
            pass(10).await;
        }
        pass(5_000).await;
        all[0].set("plan", "new").unwrap();
        pass(500).await;
        network.resume(worker);
        network.heal();
        assert!(catch_up(worker, 4_000).await <= if is_frozen { 1_100 } else { 3_100 });
        assert!(first.is_some() && worker.tenure().is_some() && worker.tenure() != first);
    }
}

#[tokio::test(start_paused = true)]
async fn a_partition_costs_only_the_minority_its_tenures_and_lists() {
    let network = Network::new(0);
    let all = start(&network, 9).await;
    let before: Vec<_> = all.iter().map(Cluster::tenure).collect();
    network.cut(&all[6..]);
    pass(6_000).await;
    all[0].set("plan", "new").unwrap();
    pass(500).await;
    assert_eq!(all[8].available(2.0).map(|list| list.len()), Some(3), "a minority still routes");
    network.heal();
    let gaps = futures_util::future::join_all(all.iter().map(|it| catch_up(it, 4_000))).await;
    for (index, cluster) in all.iter().enumerate() {
        assert_eq!(cluster.tenure().unwrap() == before[index].unwrap(), index < 6);
        assert!(gaps[index] <= if index < 6 { 0 } else { 1_500 }, "{gaps:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_tolerated_pause_keeps_the_tenure_and_a_long_one_of_all_costs_a_second() {
    let network = Network::new(1);
    let all = start(&network, 3).await;
    for (frozen, millis, is_kept) in [(&all[2..], 2_000, true), (&all[..], 60_000, false)] {
        let before = all[2].tenure();
        for member in frozen {
            network.freeze(member);
        }
        pass(millis).await;
        for member in frozen {
            network.resume(member);
        }
        pass(1_300).await;
        assert!(all.iter().all(|it| it.tenure().is_some() && it.available(2.0).is_some()));
        // A task that has not looked meanwhile still learns of the loss.
        assert_eq!(all[2].tenure_changed(before).now_or_never().is_none(), is_kept);
    }
}

#[tokio::test(start_paused = true)]
async fn a_tenure_ends_before_the_others_learn_of_a_leave() {
    let network = Network::new(1);
    let all = start(&network, 3).await;
    let lost = async { (all[2].tenure_changed(all[2].tenure()).await, find(&all[0], "m2")) };
    let (lost, left) = tokio::join!(lost, all[2].leave());
    assert_matches!((lost, left), ((Ok(None), Some(_)), Ok(())));
    assert_matches!(all[2].tenure_changed(None).await, Err(Error::Ended));
}

#[tokio::test(start_paused = true)]
async fn a_hung_service_changes_the_list_but_does_not_remove_its_member() {
    let network = Network::new(1);
    let all = start(&network, 3).await;
    all[2].beat("api", Duration::from_secs(60)).unwrap();
    all[2].beat("compaction", Duration::from_secs(1)).unwrap();
    pass(500).await;
    let list = all[0].available_changed(2.0, &all[0].available(2.0).unwrap()).await.unwrap();
    assert!(list[2].is_serving("api") && !list[2].is_serving("compaction"));
}
