//! Deploys: what they do to the majority, and the means that a program has against that.

use std::assert_matches;
use std::time::Duration;

use phi_node::testing::Network;
use phi_node::{Absence, Builder, Cluster, Error, NodeId};

use super::log::Log;
use super::{join, member, names, pass, start};

fn counts(cluster: &Cluster) -> (usize, usize) {
    (cluster.majority().present, cluster.majority().known)
}

fn absent(cluster: &Cluster) -> Vec<String> {
    cluster.absent().iter().map(|it| format!("{} {}", it.name(), it.reason())).collect()
}

fn forget_absent(cluster: &Cluster) {
    cluster.absent().iter().for_each(|it| cluster.forget(it.id()).unwrap());
}

/// Kills each member, and starts one with a new name 5 s before.
async fn deploy_by_kill(network: &Network, all: &mut Vec<Cluster>) {
    for number in 0..all.len() {
        let seeds = all.iter().map(Cluster::local_addr);
        let builder = Cluster::builder("test", format!("new{number}")).seeds(seeds);
        all.push(network.start(builder).unwrap());
        pass(5_000).await;
        network.crash(&all.remove(0));
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "long: .ci/run"]
async fn long_a_lost_majority_gives_one_warning_and_forgetting_the_dead_restores_it() {
    let (network, log) = (Network::new(1), Log::start());
    let mut all = start(&network, 3).await;
    deploy_by_kill(&network, &mut all).await;
    pass(5_000).await;
    assert!(!all[0].has_majority() && log.with("WARN").is_empty(), "it has not lasted yet");
    pass(400_000).await;
    for cluster in &all {
        assert_eq!(counts(cluster), (3, 6));
        assert_eq!(absent(cluster), ["m0 refused", "m1 refused", "m2 refused"]);
        let name = cluster.local_member().name().to_owned();
        let lines = log.with(&format!("WARN cluster=test local_member={name} "));
        let [line] = &lines[..] else { panic!("{lines:?}") };
        assert!(line.contains("m0 (refused), m1 (refused), m2 (refused)"), "{line}");
        assert!(line.contains("`Cluster::forget`") && line.contains("present=3"), "{line}");
    }
    forget_absent(&all[1]);
    pass(1_000).await;
    assert!(all.iter().all(|it| counts(it) == (3, 3) && it.absent().is_empty()));
    // The next loss gets its own warning.
    network.cut([&all[0]]);
    pass(60_000).await;
    assert_eq!(log.with("WARN").len(), 4);
}

/// Method: the hosts of all but some members vanish. A last survivor thinks that it is cut off.
#[tokio::test(start_paused = true)]
#[ignore = "long: .ci/run"]
async fn long_the_survivors_of_any_shrinking_can_forget_the_rest() {
    for (count, kept) in [(6, 3), (2, 1), (3, 1), (9, 1), (9, 2), (12, 5)] {
        let network = Network::new(1);
        let mut all = start(&network, count).await;
        for gone in all.split_off(kept) {
            network.cut([&gone]);
            network.crash(&gone);
        }
        pass(30_000).await;
        assert!(!all[0].has_majority() && all[0].absent().len() == count - kept);
        let reason = if kept == 1 && count > 2 { Absence::CutOff } else { Absence::Silent };
        assert!(all[0].absent().iter().all(|it| it.reason() == reason), "{:?}", all[0].absent());
        forget_absent(&all[0]);
        pass(5_000).await;
        for cluster in &all {
            assert_eq!((counts(cluster), names(cluster).len()), ((kept, kept), kept), "{count}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_last_survivor_that_has_forgotten_the_rest_is_not_cut_off() {
    let network = Network::new(1);
    let all = start(&network, 4).await;
    all[3].leave().await.unwrap();
    network.cut([&all[0]]);
    pass(20_000).await;
    forget_absent(&all[0]);
    network.heal();
    for dead in &all[1..3] {
        network.crash(dead);
    }
    pass(20_000).await;
    let alone = all[0].majority();
    let _new = network.start(member("new")).unwrap();
    let next = tokio::time::timeout(Duration::from_secs(60), all[0].majority_changed(alone)).await;
    assert!(alone.is_held() && next.unwrap().unwrap().is_held());
}

#[tokio::test(start_paused = true)]
async fn only_absent_members_are_forgotten_and_a_living_one_returns() {
    let network = Network::new(1);
    let all = start(&network, 4).await;
    for up in all[0].members() {
        let error = all[0].forget(up.id()).unwrap_err();
        assert_matches!(&error, Error::Invalid(text) if text.contains("is up"), "{error}");
    }
    all[0].forget(NodeId::from_bits(7)).unwrap();
    all[3].leave().await.unwrap();
    network.cut([&all[2]]);
    pass(10_000).await;
    assert_eq!(absent(&all[0]), ["m2 silent"], "a member that has left is not absent");
    assert_eq!(all[0].absent()[0].addr(), all[2].local_addr());
    forget_absent(&all[0]);
    pass(10_000).await;
    assert_eq!(counts(&all[1]), (2, 2));
    network.heal();
    pass(20_000).await;
    assert!(all[..3].iter().all(|it| counts(it) == (3, 3)));
    assert_matches!(all[3].forget(NodeId::from_bits(7)), Err(Error::Ended));
}

#[tokio::test(start_paused = true)]
async fn members_from_the_state_directory_are_absent_until_they_are_forgotten() {
    let network = Network::new(1);
    let start = |name| network.start(member(name).state_dir(name).label("zone", name)).unwrap();
    let all = ["m0", "m1", "m2"].map(start);
    pass(10_000).await;
    for cluster in &all {
        network.crash(cluster);
    }
    let alone = start("m0");
    pass(20_000).await;
    assert_eq!(absent(&alone), ["m1 not-met", "m2 not-met"]);
    assert_eq!((counts(&alone), alone.absent()[0].label("zone")), ((1, 3), Some("m1")));
    forget_absent(&alone);
    pass(1_000).await;
    assert_eq!((counts(&alone), absent(&alone).len()), ((1, 1), 0));
}

/// Method: the old members outnumber the new ones, so only the saved setup can show the move.
#[tokio::test(start_paused = true)]
async fn a_member_that_moves_to_another_cluster_forgets_the_old_members() {
    let network = Network::new(1);
    let _old_cluster = start(&network, 4).await;
    let in_production = |name| Cluster::builder("production", name).seed("p0");
    let production = ["p0", "p1"].map(|name| network.start(in_production(name)).unwrap());
    let before = network.start(member("db").state_dir("db")).unwrap();
    pass(10_000).await;
    assert_eq!(counts(&before), (5, 5));
    network.crash(&before);
    let moved = network.start(in_production("db").state_dir("db")).unwrap();
    pass(20_000).await;
    for cluster in production.iter().chain([&moved]) {
        assert_eq!(counts(cluster), (3, 3), "{:?}", absent(cluster));
    }
}

/// Method: kill one member with a state directory and one without, and see when they expire.
#[tokio::test(start_paused = true)]
#[ignore = "long: .ci/run"]
async fn long_forget_after_shortens_the_time_of_ephemeral_members_only() {
    for (wanted_s, kept_s) in [(None, 300), (Some(60), 60), (Some(20), 20), (Some(0), 13)] {
        let network = Network::new(1);
        let mut all = start(&network, 4).await;
        let wanted = wanted_s.map(Duration::from_secs);
        all.push(
            network.start(wanted.into_iter().fold(member("x"), Builder::forget_after)).unwrap(),
        );
        let lasting = network.start(member("db").state_dir("db")).unwrap();
        join(&lasting).await;
        pass(10_000).await;
        network.crash(&lasting);
        network.crash(&all[1]);
        pass(kept_s * 1_000).await;
        assert_eq!(absent(&all[0]), ["db refused", "m1 refused"], "{wanted:?}");
        pass(10_000).await;
        assert_eq!(absent(&all[0]), ["db refused"], "{wanted:?}");
    }
}

/// Method: split five members in each way. At most one side may count three.
#[tokio::test(start_paused = true)]
#[ignore = "long: .ci/run"]
async fn long_a_fixed_quorum_holds_on_one_side_and_needs_no_forgetting() {
    for cut in 1..5 {
        let network = Network::new(1);
        let mut all = start(&network, 5).await;
        deploy_by_kill(&network, &mut all).await;
        pass(10_000).await;
        assert!(all.iter().all(|it| !it.has_majority() && it.majority().present == 5));
        network.cut(&all[..cut]);
        pass(20_000).await;
        for side in [&all[..cut], &all[cut..]] {
            assert!(side.iter().all(|it| it.majority().present == side.len()), "{cut}");
        }
    }
}
