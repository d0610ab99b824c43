//! When a member loses its place, and what it reports when it is back.

use std::assert_matches;
use std::time::Duration;

use futures_util::FutureExt;
use phi_node::testing::Network;
use phi_node::{Cluster, Error};

use super::log::Log;
use super::{find, member, pass, start, wait_for_tenures};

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

const BEAT: Duration = Duration::from_millis(200);

/// Lets a loop beat for `services` for so many milliseconds.
async fn work(cluster: &Cluster, services: &[&str], millis: u64) {
    for _ in 0..millis / 200 {
        for service in services {
            cluster.beat(service, BEAT).unwrap();
        }
        pass(200).await;
    }
}

/// Lets the loop of a worker hang among `count` other members, and looks each millisecond.
async fn hang_among(count: usize, changes_values: bool) {
    let network = Network::new(1);
    let others = start(&network, count).await;
    let worker = network.start(member("worker").tenure_needs("work")).unwrap();
    work(&worker, &["work"], 4_000).await;
    let first = worker.tenure();
    let is_serving = |other| find(other, "worker").unwrap().is_serving("work");
    for millis in 0..11_000 {
        if millis % 200 == 0 && changes_values {
            worker.set("step", millis.to_string()).unwrap();
        }
        if millis % 200 == 0 && !(3_000..6_400).contains(&millis) {
            worker.beat("work", BEAT).unwrap();
        }
        pass(1).await;
        assert!(worker.tenure().is_none() || others.iter().all(is_serving), "{millis} ms");
        assert!(millis != 6_000 || !others.iter().any(is_serving));
        assert!(worker.available(2.0).is_some(), "it still routes");
    }
    assert!(first.is_some() && worker.tenure().is_some() && worker.tenure() != first);
}

#[tokio::test(start_paused = true)]
async fn a_hung_loop_has_no_tenure_while_another_member_may_take_its_work() {
    hang_among(2, false).await;
}

/// Method: the worker changes a value so often that each record must wait for its turn. Most of the
/// others are not its neighbours, so they get its records later still.
#[tokio::test(start_paused = true)]
async fn a_tenure_waits_until_distant_members_see_the_service() {
    hang_among(10, true).await;
}

#[tokio::test(start_paused = true)]
async fn a_tenure_needs_all_named_services_and_no_other() {
    let (network, log) = (Network::new(1), Log::start());
    let builder = Cluster::builder("test", "worker").tenure_needs("read").tenure_needs("write");
    let worker = network.start(builder).unwrap();
    work(&worker, &["read", "batch"], 25_000).await;
    assert_eq!(worker.tenure(), None);
    let lines = log.with("has no tenure");
    assert_matches!(&lines[..], [line] if line.contains("service=write"));

    work(&worker, &["read", "write", "batch"], 2_000).await;
    let first = worker.tenure();
    work(&worker, &["read", "write"], 5_000).await;
    assert!(!worker.local_member().is_serving("batch"));
    assert!(first.is_some() && worker.tenure() == first);

    worker.remove_service("read").unwrap();
    pass(1).await;
    assert_eq!(worker.tenure(), None);
    let refused = network.start(member("other").tenure_needs("no spaces"));
    assert_matches!(refused, Err(Error::Invalid(text)) if text.contains("Builder::tenure_needs"));
}

#[tokio::test(start_paused = true)]
async fn a_service_that_is_not_needed_may_stop_or_beat_only_during_a_tenure() {
    let network = Network::new(1);
    let all = start(&network, 3).await;
    let (worker, first) = (&all[2], all[2].tenure());
    work(worker, &["batch"], 1_000).await;
    pass(5_000).await;
    assert!(!worker.local_member().is_serving("batch") && worker.tenure() == first);

    network.cut([worker]);
    while worker.tenure().is_some() {
        work(worker, &["work"], 200).await;
    }
    pass(5_000).await;
    network.heal();
    assert!(wait_for_tenures(&all).await < 5_000);
    assert!(!worker.local_member().is_serving("work"));
}
