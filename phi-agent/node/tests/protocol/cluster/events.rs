//! Events and snapshots: for slow readers, after the end, and in repeated runs.

use std::assert_matches;
use std::collections::BTreeMap;

use phi_node::testing::Network;
use phi_node::{Cluster, Error, Event, Member, ident::NodeId};

use super::{find, member, names, pass, start, unread};

/// Applies events to a list, and checks that each one fits it.
fn apply(events: Vec<Event>, list: &mut BTreeMap<NodeId, Member>) {
    for event in events {
        let id = event.member().id();
        match event {
            Event::Joined(member) => assert!(list.insert(id, member).is_none()),
            Event::Changed(member) => assert!(list.insert(id, member).is_some()),
            Event::Left(_) | Event::Down(_) => assert!(list.remove(&id).is_some()),
        }
    }
}

/// Lets random members start, crash, leave and change values, but never the first one.
async fn churn(network: &Network, all: &mut Vec<Cluster>, rng: &mut fastrand::Rng) {
    let place = rng.usize(1..all.len());
    match rng.u8(..5) {
        0 if all.len() > 4 => network.crash(&all.swap_remove(place)),
        1 if all.len() > 4 => drop(all.swap_remove(place)),
        2 if all.len() < 10 => {
            all.push(network.start(member(&format!("n{}", rng.u8(..4)))).unwrap());
        }
        _ => all[place].set("v", rng.u32(..).to_string()).unwrap(),
    }
    pass(rng.u64(..2_000)).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "long: .ci/run"]
async fn long_the_events_of_a_slow_reader_are_few_and_add_up_to_the_list() {
    let (network, mut rng) = (Network::new(1), fastrand::Rng::with_seed(1));
    let mut all = start(&network, 6).await;
    let mut readers = [1, 7, 50].map(|every| (every, all[0].events(), BTreeMap::new()));
    for step in 1..=200 {
        churn(&network, &mut all, &mut rng).await;
        (0..rng.u32(..400)).for_each(|it| all[0].set("busy", it.to_string()).unwrap());
        for (_, events, list) in readers.iter_mut().filter(|it| step % it.0 == 0) {
            let events = unread(events);
            assert!(events.len() < 1_100, "{}", events.len());
            apply(events, list);
            assert_eq!(*list, all[0].members().into_iter().map(|it| (it.id(), it)).collect());
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_loop_over_the_members_may_wait_for_changes() {
    let network = Network::new(1);
    let all = start(&network, 3).await;
    for (member, cluster) in all[0].members().into_iter().zip(&all) {
        cluster.set("seen", "yes").unwrap();
        pass(1_000).await;
        assert_eq!(find(&all[0], member.name()).unwrap().get("seen"), Some("yes"));
        assert_eq!(member.get("seen"), None);
    }
}

#[tokio::test(start_paused = true)]
async fn a_handle_after_the_end_is_empty_and_does_not_panic() {
    let network = Network::new(1);
    let all = start(&network, 5).await;
    let mut readers = [0, 1, 2].map(|it| all[it].events());
    assert!(readers.iter_mut().all(|it| unread(it).len() == 5));
    let clone = all[1].clone();
    assert_matches!(tokio::join!(all[1].leave(), clone.leave()), (Ok(()), Ok(())));
    assert_matches!(unread(&mut readers[1])[..], [Event::Left(ref it)] if it.is_self());
    network.crash(&all[2]);
    assert!(all[1].leave().await.is_ok() && all[2].leave().await.is_err());
    for ended in &all[1..3] {
        assert!(ended.members().is_empty() && !ended.has_majority());
        assert_matches!(ended.set("a", "b"), Err(Error::Ended));
        assert_matches!(ended.joined().await, Err(Error::Ended));
        assert_eq!(ended.events().next().await, None);
    }
    pass(5_000).await;
    let seen = unread(&mut readers[0]);
    let [Event::Left(left), Event::Down(down)] = &seen[..] else { panic!("{seen:?}") };
    assert_eq!((left.name(), down.name()), ("m1", "m2"));
    assert_eq!(names(&all[0]), ["m0", "m3", "m4"]);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_same_seed_gives_the_same_run() {
    let run = async |seed| {
        let (network, mut rng) = (Network::new(seed), fastrand::Rng::with_seed(1));
        let (mut all, mut story) = (start(&network, 6).await, Vec::new());
        let mut events = all[0].events();
        network.set_loss(0.2);
        for _ in 0..30 {
            churn(&network, &mut all, &mut rng).await;
            story.push((unread(&mut events), network.traffic()));
        }
        story
    };
    let [first, again, other] = [1, 1, 2].map(|seed| {
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        runtime.enable_time().start_paused(true).build().unwrap().block_on(run(seed))
    });
    assert_eq!(first, again);
    assert_ne!(first, other);
}
