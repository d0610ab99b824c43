//! Goal: questions follow the two rules of the guide, so no long-silent peer is available.
//!
//! Method: tokio's time is paused. Three peers send one heartbeat a second.
#![cfg(feature = "tokio")]

use std::time::Duration;

use phi_core::{Change, Config, Peers, Phi};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use tokio::time::{Instant, advance};

const SECOND: Duration = Duration::from_secs(1);
const ALL: [u8; 3] = [0, 1, 2];
const NONE: [u8; 0] = [];

fn changes(peers: &mut Peers<u8>) -> Vec<Change<u8>> {
    std::iter::from_fn(|| peers.poll(Instant::now())).collect()
}

/// Returns a program that has just heard its peers for a minute. If it `polls`, it does so only
/// after heartbeats.
async fn after_a_minute(polls: bool) -> Peers<u8> {
    let mut peers = Peers::responsive(SECOND);
    for _ in 0..60 {
        advance(SECOND).await;
        (0..3).for_each(|key| peers.heartbeat(key));
        polls.then(|| changes(&mut peers));
    }
    peers
}

/// Returns the peers that are available. `up` must agree.
fn available(peers: &Peers<u8>) -> Vec<u8> {
    let available: Vec<u8> = ALL.into_iter().filter(|key| peers.is_available(key)).collect();
    assert!(ALL.iter().all(|key| peers.up().any(|up| up == key) == available.contains(key)));
    available
}

#[tokio::test(start_paused = true)]
async fn peers_that_die_together_are_down_at_the_first_question_and_all_later_ones() {
    for every in [10, 15, 25] {
        let peers = after_a_minute(false).await;
        for _ in 0..3 {
            advance(SECOND * every).await;
            assert_eq!((available(&peers), peers.phi(&0)), (vec![], Some(Phi::MAX)));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn neither_a_peer_that_returns_nor_a_shorter_interval_revives_the_dead() {
    let mut peers = after_a_minute(false).await;
    advance(SECOND * 20).await;
    peers.set_interval(1, SECOND / 2);
    for _ in 0..10 {
        peers.heartbeat(0);
        assert_eq!(available(&peers), [0]);
        advance(SECOND / 2).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_program_that_has_asked_before_gets_the_same_answer() {
    for (polls, silence) in [(false, 20), (true, 40)] {
        for asks_before in [false, true] {
            let peers = after_a_minute(polls).await;
            advance(SECOND * 5).await;
            asks_before.then(|| available(&peers));
            advance(SECOND * silence).await;
            assert_eq!(available(&peers), NONE);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_program_that_polls_only_after_heartbeats_finds_its_last_peer_dead() {
    let peers = after_a_minute(true).await;
    advance(SECOND * 3_600).await;
    assert_eq!(available(&peers), NONE);
}

#[tokio::test(start_paused = true)]
async fn is_up_and_down_need_no_poll() {
    let mut peers = after_a_minute(false).await;
    let death = Instant::now().into_std();
    assert!(peers.is_up(&2) && peers.down().next().is_none());
    advance(SECOND * 5).await;
    (0..2).for_each(|key| peers.heartbeat(key));
    assert!(!peers.is_up(&2) && peers.down().eq([(&2, Some(death))]));
}

#[tokio::test(start_paused = true)]
async fn two_clocks_that_are_ahead_take_no_third_peer_down() {
    let mut peers = after_a_minute(false).await;
    for _ in 0..10 {
        advance(SECOND).await;
        (0..2).for_each(|key| peers.heartbeat_at(key, None, Instant::now() + SECOND * 10));
        peers.heartbeat(2);
        assert_eq!(available(&peers), ALL);
    }
}

#[tokio::test(start_paused = true)]
async fn an_old_time_of_arrival_does_not_take_back_a_heartbeat_that_came_now() {
    let mut peers = after_a_minute(false).await;
    advance(SECOND * 10).await;
    peers.heartbeat(0);
    peers.heartbeat_at(0, None, Instant::now() - SECOND * 9);
    assert_eq!(available(&peers), [0]);
}

#[tokio::test(start_paused = true)]
async fn a_program_that_polls_blames_no_peer_for_a_freeze() {
    let mut peers = after_a_minute(true).await;
    for _ in 0..2 {
        advance(SECOND * 10).await;
        assert_eq!((available(&peers), peers.phi(&0)), (ALL.to_vec(), Some(Phi::ZERO)));
    }
    for _ in 0..10 {
        assert_eq!((changes(&mut peers), available(&peers)), (vec![], ALL.to_vec()));
        advance(SECOND).await;
        (0..3).for_each(|key| peers.heartbeat(key));
    }
    // The 30 intervals begin only when there is a peer to watch.
    peers.clear();
    advance(SECOND * 3_600).await;
    peers.heartbeat_at(0, None, Instant::now());
    advance(SECOND * 20).await;
    assert_eq!((available(&peers), changes(&mut peers)), (vec![0], vec![Change::Up(0)]));
}

/// A time to wait (ms), a peer, the kind of call, and a number for that call.
type Step = (u64, u8, u8, u32);

/// Makes a call about one peer. A time that it passes is up to 40 s behind or ahead.
fn call(peers: &mut Peers<u8>, (_, key, kind, number): Step) {
    let at = Instant::now() + Duration::from_millis(number.into()) - SECOND * 40;
    match kind {
        0..4 => peers.heartbeat(key),
        4 => peers.heartbeat_seq(key, (number % 50).into()),
        5 => peers.heartbeat_at(key, None, Instant::now()),
        6 | 7 => peers.heartbeat_at(key, (kind == 7).then_some((number % 50).into()), at),
        8 => peers.expect(key),
        9 => peers.expect_at(key, at),
        10 => peers.set_interval(key, SECOND / 2 * (1 + number % 4)),
        11 => _ = peers.mark_down(&key),
        12 => _ = peers.remove(&key),
        _ => drop((answers(peers, at), available(peers))),
    }
}

/// Returns all answers about peer 0, now and `at` another time.
fn answers(peers: &Peers<u8>, at: Instant) -> String {
    let lists = (peers.up().find(|key| **key == 0), peers.down().find(|(key, _)| **key == 0));
    let statuses = [Instant::now(), at].map(|at| peers.status(&0, at));
    format!("{:?}", (lists, statuses, peers.is_up(&0), peers.phi(&0)))
}

/// One program makes all calls, and asks after each. Another makes only those about peer 0, and
/// asks once at the end.
#[tokio::main(flavor = "current_thread", start_paused = true)]
async fn compare_with_one_peer(config: Config, steps: &[Step]) {
    let (mut all, mut alone) = (Peers::with_config(config), Peers::with_config(config));
    for step @ (millis, key, kind, _) in steps.iter().copied() {
        advance(Duration::from_millis(millis)).await;
        call(&mut all, step);
        answers(&all, Instant::now());
        if key == 0 && kind < 13 {
            call(&mut alone, step);
        }
    }
    let earlier = Instant::now() - SECOND * 2;
    assert_eq!(answers(&all, earlier), answers(&alone, earlier));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

    #[test]
    fn without_polls_answers_depend_neither_on_other_peers_nor_on_earlier_questions(
        config in crate::settings::configs(),
        trust_after in 1..4_u32,
        steps in prop::collection::vec(
            (prop_oneof![9 => 0..1_000_u64, 1 => 0..40_000_u64], 0..3_u8, 0..15_u8, 0..80_000_u32),
            1..60,
        ),
    ) {
        compare_with_one_peer(config.with_trust_after(trust_after), &steps);
    }
}
