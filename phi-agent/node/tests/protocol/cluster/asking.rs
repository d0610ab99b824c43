//! What a program can ask, await and change while its member runs.

use std::assert_matches;
use std::time::Duration;

use futures_util::FutureExt;
use phi_node::internal::proto::DropReason;
use phi_node::testing::Network;
use phi_node::{Cluster, Error, Event, Profile, new_key};
use tokio::time::timeout;

use super::{find, join, member, names, pass, start, unread};

const LIMIT: Duration = Duration::from_mins(1);

#[tokio::test(start_paused = true)]
#[ignore = "long: .ci/run"]
async fn long_a_member_that_is_cut_off_can_await_the_loss_and_the_return_of_the_majority() {
    let network = Network::new(1);
    let all = start(&network, 5).await;
    let (cluster, mut events) = (&all[4], all[4].events());
    let mut seen = cluster.majority();
    assert_eq!((seen.present, seen.known, unread(&mut events).len()), (5, 5, 5));
    assert!(timeout(LIMIT, cluster.majority_changed(seen)).await.is_err());
    network.cut([cluster]);
    while seen.is_held() {
        seen = timeout(LIMIT, cluster.majority_changed(seen)).await.unwrap().unwrap();
    }
    pass(10_000).await;
    assert_eq!((cluster.majority().present, cluster.majority().known), (1, 5));
    assert!(unread(&mut events).is_empty() && cluster.absent().len() == 4);
    network.heal();
    while seen.present < 5 {
        seen = timeout(LIMIT, cluster.majority_changed(seen)).await.unwrap().unwrap();
    }
    assert!(cluster.absent().is_empty());
    cluster.leave().await.unwrap();
    let last = cluster.majority_changed(seen).now_or_never().unwrap().unwrap();
    assert!(!last.is_held());
    assert_matches!(cluster.majority_changed(last).now_or_never(), Some(Err(Error::Ended)));
}

/// Method: `advance` moves the clock before it lets any other task run, so the members are frozen.
#[tokio::test(start_paused = true)]
async fn a_process_that_has_just_been_thawed_holds_no_old_majority() {
    for (frozen_s, is_held) in [(5, true), (13, false)] {
        let network = Network::new(1);
        let all = start(&network, 3).await;
        let _has_yielded = tokio::time::advance(Duration::from_secs(frozen_s)).now_or_never();
        assert_eq!(all[0].has_majority(), is_held);
        assert_eq!(all[0].majority().present, if is_held { 3 } else { 1 });
        pass(2_000).await;
        assert!(all[0].has_majority());
    }
}

#[tokio::test(start_paused = true)]
async fn the_local_member_and_the_counters_are_current_and_outlast_the_end() {
    let network = Network::new(1);
    let all = start(&network, 3).await;
    let stranger = network.start(member("stranger").key(new_key().unwrap())).unwrap();
    all[0].set("a", "b").unwrap();
    let own = all[0].local_member();
    assert!(own.is_self() && own.get("a") == Some("b") && Some(&own) == all[0].members().first());
    assert_eq!(own.id(), find(&all[1], "m0").unwrap().id());
    pass(5_000).await;
    let stats: Vec<_> = all.iter().chain([&stranger]).map(Cluster::stats).collect();
    let datagrams = stats.iter().map(|it| it.datagrams_sent).sum();
    assert_eq!((datagrams, stats.iter().map(|it| it.bytes_sent).sum()), network.traffic());
    assert!(stats[0].dropped[&DropReason::UnknownKey] > 0);
    assert_eq!(DropReason::UnknownKey.to_string(), "unknown-key");
    all[0].leave().await.unwrap();
    assert_eq!(all[0].local_member(), own);
    assert!(all[0].stats().datagrams_sent > stats[0].datagrams_sent);
}

#[tokio::test(start_paused = true)]
async fn seeds_can_change_while_the_member_runs() {
    let network = Network::new(1);
    let all = start(&network, 2).await;
    for (name, first) in [("none", &[][..]), ("wrong", &["nowhere", "10.9.9.9"])] {
        let cluster = network.start(Cluster::builder("test", name).seeds(first)).unwrap();
        pass(5_000).await;
        let error = cluster.set_seeds(["m0", "http://m1"]).unwrap_err().to_string();
        assert!(error.contains("`Cluster::set_seeds`") && error.contains("http://m1"), "{error}");
        cluster.set_seeds(["elsewhere"]).unwrap();
        assert!(timeout(LIMIT, cluster.joined()).await.is_err() && !cluster.has_majority());
        let cause = cluster.why_not_joined().unwrap().cause;
        assert!(cause.contains("elsewhere") && !cause.contains("nowhere"), "{cause}");
        cluster.set_seeds(all.iter().map(Cluster::local_addr)).unwrap();
        join(&cluster).await;
        assert_eq!(names(&cluster), ["m0", "m1", name]);
        // A member that has joined stays so.
        cluster.set_seeds(["nowhere"]).unwrap();
        assert_eq!(cluster.why_not_joined(), None);
        pass(20_000).await;
        assert!(cluster.has_majority() && cluster.why_not_joined().is_none());
        cluster.leave().await.unwrap();
        pass(1_000).await;
    }
}

/// Method: the only other pod is gone before it answers, and the name lists only this one then.
#[tokio::test(start_paused = true)]
async fn a_member_whose_seeds_are_gone_before_it_met_one_starts_a_cluster() {
    let network = Network::new(1);
    let cluster = network.start(Cluster::builder("test", "new").seed("10.9.9.9")).unwrap();
    pass(20_000).await;
    assert!(!cluster.has_majority() && cluster.absent().is_empty());
    cluster.set_seeds(["new"]).unwrap();
    join(&cluster).await;
    assert!(cluster.has_majority());
}

/// Method: a host vanishes. The others must notice about when the profile's patience is over.
#[tokio::test(start_paused = true)]
#[ignore = "long: .ci/run"]
async fn long_a_profile_sets_the_patience_and_leaves_a_chosen_interval_alone() {
    let second = Duration::from_secs(1);
    for (builder, least_ms, most_ms) in [
        (member("m0").profile(Profile::Local), 1_000, 2_000),
        (member("m0").profile(Profile::Wan), 9_000, 17_000),
        (member("m0").interval(second).profile(Profile::Wan), 3_000, 6_000),
        (member("m0").profile(Profile::Wan).interval(second), 3_000, 6_000),
    ] {
        let network = Network::new(1);
        let named = |name: &str| builder.clone().options(|it| it.name = name.parse().unwrap());
        let all = ["m0", "m1", "m2"].map(|name| network.start(named(name)).unwrap());
        pass(60_000).await;
        network.cut([&all[2]]);
        pass(least_ms).await;
        assert_eq!(all[0].members().len(), 3, "{builder:?}");
        pass(most_ms - least_ms).await;
        assert_eq!(all[0].members().len(), 2, "{builder:?}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "long: .ci/run"]
async fn long_no_member_sees_half_of_an_update() {
    let (network, mut rng) = (Network::new(1), fastrand::Rng::with_seed(1));
    let all = start(&network, 8).await;
    all[0].set("kept", "yes").unwrap();
    pass(1_000).await;
    let mut readers: Vec<_> = all.iter().map(Cluster::events).collect();
    network.set_loss(0.1);
    for step in 0..30 {
        // The old and the new value would not fit together, and the new one comes first.
        let [new, old] = if step % 2 == 0 { ["even", "odd"] } else { ["odd", "even"] };
        let (long, step) = (format!("{step:1500}"), step.to_string());
        all[0].update([(new, Some(long)), ("step", Some(step)), (old, None)]).unwrap();
        pass(rng.u64(..700)).await;
    }
    let error = all[0].update([("step", Some("x")), ("more", Some(&"x".repeat(600)))]).unwrap_err();
    assert_matches!(&error, Error::NoRoom(text) if text.contains("`Cluster::update`"), "{error}");
    pass(10_000).await;
    for (cluster, events) in all.iter().zip(readers.iter_mut().map(unread)) {
        let changes = events.iter().filter(|it| matches!(it, Event::Changed(_)));
        assert!(changes.clone().count() > 5);
        for member in changes.map(Event::member) {
            let long = member.get("even").xor(member.get("odd")).unwrap();
            assert_eq!((Some(long.trim()), member.get("kept")), (member.get("step"), Some("yes")));
        }
        assert_eq!(find(cluster, "m0").unwrap().get("step"), Some("29"));
    }
}

/// Method: count the names that the root of the crate exports. Modules are no such names.
#[test]
fn the_root_has_at_most_fourteen_items() {
    let lines = include_str!("../../../src/lib.rs").split(';').filter(|it| it.contains("pub use "));
    let names = lines.flat_map(|it| it.rsplit("::").next().unwrap().split(','));
    assert!((1..=14).contains(&names.filter(|it| it.contains(char::is_alphabetic)).count()));
}
