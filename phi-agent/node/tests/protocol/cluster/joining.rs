//! `joined`, and the reasons why it may wait.

use std::collections::VecDeque;
use std::pin::pin;
use std::time::Duration;

use phi_node::testing::Network;
use phi_node::{Cluster, JoinProblem, new_key};
use tokio::time::{Instant, timeout};

use super::{join, member, names, pass, start};

/// Method: a member joins clusters of random sizes at random moments, in half of them with loss.
#[tokio::test(start_paused = true)]
#[expect(clippy::disallowed_methods, reason = "the time is paused")]
#[ignore = "long: .ci/run"]
async fn long_after_joined_all_members_are_listed_with_their_values() {
    for seed in 0..12 {
        let (network, mut rng) = (Network::new(seed), fastrand::Rng::with_seed(seed));
        let count = if seed == 0 { 24 } else { rng.usize(1..50) };
        let all = start(&network, count).await;
        for cluster in &all {
            cluster.set("addr", cluster.local_addr().to_string()).unwrap();
        }
        pass(rng.u64(2_000..3_000)).await;
        network.set_loss([0.0, 0.05][usize::from(seed % 2 == 1)]);
        let (new, began) = (network.start(member("new")).unwrap(), Instant::now());
        assert!(names(&new) == ["new"] && new.why_not_joined().is_some());
        join(&new).await;
        let others = new.members().into_iter().filter(|it| !it.is_self());
        let complete = others.filter(|it| it.get("addr") == Some(&it.addr().to_string()));
        assert_eq!(complete.count(), count, "seed {seed}");
        assert_eq!(new.why_not_joined(), None);
        assert!(seed % 2 == 1 || began.elapsed() < Duration::from_millis(1_500), "seed {seed}");
    }
}

/// Starts a worker every 200 ms, and lets each one leave after 600 ms. It never returns.
async fn churn(network: &Network) {
    let mut workers = VecDeque::new();
    for number in 0..u64::MAX {
        workers.push_front(network.start(member(&format!("worker{number}"))).unwrap());
        workers.truncate(3);
        pass(200).await;
    }
}

#[tokio::test(start_paused = true)]
async fn joined_returns_with_all_lasting_members_while_others_come_and_go() {
    let network = Network::new(1);
    let _lasting = start(&network, 5).await;
    let mut churn = pin!(churn(&network));
    assert!(timeout(Duration::from_secs(2), &mut churn).await.is_err());
    let new = network.start(member("new")).unwrap();
    tokio::select! {
        biased; // a random order would make runs differ
        () = join(&new) => {}
        () = churn => {}
    }
    let mut lasting = names(&new);
    lasting.retain(|name| !name.starts_with("worker"));
    assert_eq!(lasting, ["m0", "m1", "m2", "m3", "m4", "new"]);
}

#[tokio::test(start_paused = true)]
async fn a_member_without_another_seed_has_joined_at_once() {
    let network = Network::new(1);
    for builder in [Cluster::builder("test", "alone"), member("m0").seed("m0.example.com")] {
        let cluster = network.start(builder).unwrap();
        timeout(Duration::ZERO, cluster.joined()).await.unwrap().unwrap();
        assert!(cluster.has_majority());
    }
}

async fn problem_of(cluster: &Cluster) -> JoinProblem {
    assert!(timeout(Duration::from_secs(10), cluster.joined()).await.is_err());
    assert!(!cluster.has_majority());
    let problem = cluster.why_not_joined().unwrap();
    assert!(!problem.to_string().contains("--"), "{problem}");
    problem
}

#[tokio::test(start_paused = true)]
async fn a_member_that_stays_alone_says_why() {
    let (network, key) = (Network::new(1), new_key().unwrap());
    let seed = network.start(member("m0").key(&key)).unwrap();
    let closed = format!("{}:9", seed.local_addr().ip());
    for (builder, cause, remedy) in [
        (member("a").key(new_key().unwrap()), "another key", "`Builder::key`"),
        (member("b"), "another key", "this one has no key"),
        (member("c").seed(&closed), "another key", "`Builder::seed`"),
        (Cluster::builder("other", "d").seed("m0").key(&key), "not called other", "same cluster"),
        (Cluster::builder("test", "e").seed(&closed), "no member on that port", "`Builder::seed`"),
        (Cluster::builder("test", "f").seed("late"), "cannot be resolved", "`Builder::seed`"),
        (
            Cluster::builder("test", "g").seed("pods"),
            "resolved",
            "`publishNotReadyAddresses: true`",
        ),
    ] {
        let problem = problem_of(&network.start(builder).unwrap()).await;
        assert!(problem.cause.contains(cause) && problem.remedy.contains(remedy), "{problem}");
    }
}

#[tokio::test(start_paused = true)]
async fn joined_returns_when_the_seed_starts_later() {
    let network = Network::new(1);
    let early = network.start(member("early")).unwrap();
    problem_of(&early).await;
    let _seed = network.start(member("m0")).unwrap();
    join(&early).await;
    assert_eq!(names(&early), ["early", "m0"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "long: .ci/run"]
async fn long_twelve_members_on_one_address_get_a_remedy_that_works() {
    for limit in [None, Some(12)] {
        let network = Network::new(1);
        let start = |number| {
            let builder = member(&format!("m{number}")).bind("10.0.0.1:0").insecure_plaintext();
            network.start(limit.into_iter().fold(builder, phi_node::Builder::members_per_address))
        };
        let all: Vec<Cluster> = (0..12).map(|number| start(number).unwrap()).collect();
        pass(10_000).await;
        let problems: Vec<_> = all.iter().filter_map(Cluster::why_not_joined).collect();
        assert_eq!(problems.len(), if limit.is_some() { 0 } else { 3 });
        assert!(problems.iter().all(|it| it.remedy.contains("`Builder::members_per_address`")));
        assert!(limit.is_none() || all.iter().all(|it| it.members().len() == 12));
    }
}
