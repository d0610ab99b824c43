//! Values and services: their limits, and their order with the graceful leave.

use std::assert_matches;
use std::time::Duration;

use phi_node::testing::Network;
use phi_node::{Error, Event};

use super::{find, member, pass, start, unread};

const SECOND: Duration = Duration::from_secs(1);

#[tokio::test(start_paused = true)]
async fn shards_and_facts_reach_all_up_to_the_limits() {
    let network = Network::new(1);
    let all = start(&network, 6).await;
    let shards: Vec<String> = (0..64).map(|it| format!("orders-2026/shard-{it:04}")).collect();
    all[1].set("shards", shards.join(",")).unwrap();
    (0..6).for_each(|it| all[1].set(format!("fact:{it}"), "α\n\"b\" <c>").unwrap());
    (0..64).for_each(|it| all[2].set(format!("{it:02}"), "x".repeat(30)).unwrap());
    for (key, value) in [("new", String::new()), ("00", "x".repeat(31))] {
        let error = all[2].set(key, value).unwrap_err();
        assert_matches!(&error, Error::NoRoom(text) if text.contains("`Cluster::set`"),
            "{error}");
    }
    all[2].remove("63").unwrap();
    all[2].set("new", "1").unwrap();
    // The writer sees its own values at once.
    let own = [find(&all[1], "m1").unwrap(), find(&all[2], "m2").unwrap()];
    assert_eq!(own.each_ref().map(|it| it.values().count()), [7, 64]);
    assert_eq!((own[1].get("63"), own[1].get("new")), (None, Some("1")));
    pass(1_000).await;
    for (cluster, own) in all.iter().flat_map(|it| own.iter().map(move |own| (it, own))) {
        assert!(find(cluster, own.name()).unwrap().values().eq(own.values()));
    }
}

#[tokio::test(start_paused = true)]
async fn values_and_services_share_one_record() {
    let network = Network::new(1);
    let all = start(&network, 3).await;
    let (name, hour) = (|number: usize| format!("{number:064}"), 3_600 * SECOND);
    (0..64).for_each(|it| all[1].beat(name(it), hour).unwrap());
    assert_matches!(all[1].beat("more", hour), Err(Error::NoRoom(_)));
    assert_matches!(all[1].set("a", "b"), Err(Error::NoRoom(_)));
    all[2].set("k", "x".repeat(2_047)).unwrap();
    let fitting = (0..64).take_while(|it| all[2].beat(name(*it), hour).is_ok()).count();
    assert!((30..64).contains(&fitting), "{fitting}");
    all[2].remove_service(name(0)).unwrap();
    all[2].beat(name(63), hour).unwrap();
    pass(1_000).await;
    let serving = |member| {
        let member = find(&all[0], member).unwrap();
        (0..64).filter(|it| member.is_serving(&name(*it))).count()
    };
    assert_eq!([serving("m1"), serving("m2")], [64, fitting]);
}

#[tokio::test(start_paused = true)]
async fn an_application_that_hangs_stays_a_member_but_stops_serving() {
    let network = Network::new(1);
    let all = start(&network, 3).await;
    for (beats, silence, is_serving) in [(5, 0, true), (0, 5_000, false), (1, 0, true)] {
        for _ in 0..beats {
            all[1].beat("api", SECOND).unwrap();
            pass(1_000).await;
        }
        pass(silence).await;
        assert!(all.iter().all(|it| find(it, "m1").unwrap().is_serving("api") == is_serving));
    }
}

/// Method: a random number of changes uses up the member's budget, and it leaves right after the
/// last one. Most members are several hops away.
#[tokio::test(start_paused = true)]
#[ignore = "long: .ci/run"]
async fn long_all_see_the_last_value_before_the_graceful_leave() {
    for seed in 0..16 {
        let (network, mut rng) = (Network::new(seed), fastrand::Rng::with_seed(seed));
        let mut all = start(&network, rng.usize(2..40)).await;
        let leaver = all.swap_remove(rng.usize(..all.len()));
        let mut readers: Vec<_> = all.iter().map(phi_node::Cluster::events).collect();
        network.set_loss([0.0, 0.1][usize::from(seed % 2 == 1)]);
        for change in 0..rng.usize(1..20) {
            leaver.set("state", change.to_string().repeat(rng.usize(..1_000))).unwrap();
            pass(rng.u64(..50)).await;
        }
        leaver.set("state", "drained").unwrap();
        leaver.leave().await.unwrap();
        pass(5_000).await;
        for events in readers.iter_mut().map(unread) {
            let last = events.last().unwrap().member();
            assert_eq!(last.get("state"), Some("drained"), "seed {seed}");
            assert!(events.ends_with(&[Event::Changed(last.clone()), Event::Left(last.clone())]));
        }
    }
}

/// Method: a member with a state directory restarts with another value, before it is missed.
#[tokio::test(start_paused = true)]
#[ignore = "long: .ci/run"]
async fn long_a_restarted_member_is_never_listed_with_old_values_or_services() {
    let network = Network::new(1);
    let all = start(&network, 12).await;
    let builder =
        |run| member("db").state_dir("db").bind("10.0.0.1:1").insecure_plaintext().set("run", run);
    let first = network.start(builder("1")).unwrap();
    first.beat("old", 60 * SECOND).unwrap();
    pass(5_000).await;
    let mut readers: Vec<_> = all.iter().map(phi_node::Cluster::events).collect();
    assert!(readers.iter_mut().all(|it| unread(it).len() == 13));
    network.crash(&first);
    let _second = network.start(builder("2")).unwrap();
    pass(10_000).await;
    for events in readers.iter_mut().map(unread) {
        let [Event::Down(old), Event::Joined(new)] = &events[..] else { panic!("{events:?}") };
        assert_eq!((old.id(), old.get("run"), new.get("run")), (new.id(), Some("1"), Some("2")));
        assert!(old.is_serving("old") && !new.is_serving("old"));
    }
}
