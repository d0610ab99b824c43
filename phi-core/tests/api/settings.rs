//! Goal: the settings that the documentation shows keep the promises of the defaults.
//!
//! Method: tokio's time is paused, and advances in ticks of 100 ms.
#![cfg(feature = "tokio")]
#![expect(clippy::expect_used, reason = "the settings are valid")]

use std::time::Duration;

use phi_core::{Change, Config, Detector, Heartbeat, Peers, Responsive, Threshold, Timestamp};
use proptest::prelude::*;
use tokio::time::{Instant, advance};

const SECOND: Duration = Duration::from_secs(1);
const TICK: Duration = Duration::from_millis(100);

/// Draws settings for an interval of 1 s, with a longest silence of at most 30 s.
pub(crate) fn configs() -> impl Strategy<Value = Config> {
    let presets = prop::sample::select(vec![Config::responsive, Config::for_interval]);
    let silences = prop_oneof![Just((30, 270)), (0..150_u32, 10..150_u32)];
    let thresholds = prop_oneof![Just(4.0), 0.5..9.0];
    (presets, silences, thresholds).prop_map(|(preset, (shortest, more), threshold)| {
        let config = preset(SECOND).expect("valid");
        let config = config.with_silence(TICK * shortest, TICK * (shortest + more)).expect("valid");
        config.with_threshold(Threshold::new(threshold).expect("valid"))
    })
}

fn changes(peers: &mut Peers<u8>) -> Vec<Change<u8>> {
    std::iter::from_fn(|| peers.poll(Instant::now())).collect()
}

/// Lets `ticks` pass with a poll at each. Returns how often a peer went down.
async fn listen(peers: &mut Peers<u8>, ticks: u32) -> usize {
    let mut downs = 0;
    for _ in 0..ticks {
        advance(TICK).await;
        downs += changes(peers).iter().filter(|change| matches!(change, Change::Down(_))).count();
    }
    downs
}

/// Hears peer 0 once a second.
async fn hear(peers: &mut Peers<u8>, heartbeats: u32) {
    for _ in 0..heartbeats {
        advance(SECOND).await;
        peers.heartbeat(0);
        changes(peers);
    }
}

fn timeout(peers: &Peers<u8>) -> Duration {
    let status = peers.status(&0, Instant::now()).expect("known");
    status.down_at().expect("up") - status.last_heartbeat().expect("heard")
}

/// Method: the leader pauses. At the end of that the program stalls, perhaps for the second time.
#[tokio::test(start_paused = true)]
async fn the_failover_settings_notice_a_short_stall() {
    let config = Config::for_interval(SECOND).expect("valid");
    let config = config.with_silence(SECOND * 15, SECOND * 30).expect("valid");
    for (pause_ticks, stall_ticks, has_stalled_before) in
        [(89, 65, false), (89, 65, true), (129, 30, false), (129, 30, true)]
    {
        let mut peers = Peers::with_config(config);
        hear(&mut peers, 3_600).await;
        assert_eq!(listen(&mut peers, pause_ticks - 11).await, 0);
        if has_stalled_before {
            advance(TICK * 10).await;
        }
        assert_eq!(listen(&mut peers, if has_stalled_before { 1 } else { 11 }).await, 0);
        advance(TICK * stall_ticks).await;
        assert!(peers.is_available(&0) && changes(&mut peers).is_empty());
        assert_eq!(listen(&mut peers, 160).await, 1, "a dead leader is still found");
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_heartbeat_makes_a_peer_available_again() {
    let default = Config::responsive(SECOND).expect("valid");
    let quick = default.with_silence(SECOND * 2, SECOND * 10).expect("valid");
    for phase in 0..10 {
        assert_eq!(answers_after_a_crash(quick, 10, phase).await, [true, false], "{phase}");
        assert_eq!(answers_after_a_crash(default, 13, phase).await, [true, false], "{phase}");
    }
}

/// Polls every `poll_ticks`, and asks at each tick. Returns the answers without repetitions.
async fn answers_after_a_crash(config: Config, poll_ticks: u32, phase: u32) -> Vec<bool> {
    let (mut peers, mut answers) = (Peers::with_config(config), Vec::new());
    hear(&mut peers, 60).await;
    listen(&mut peers, 30).await;
    for tick in 0..100 {
        advance(TICK).await;
        answers.push(peers.is_available(&0));
        (tick % poll_ticks == phase).then(|| changes(&mut peers));
        answers.push(peers.is_available(&0));
    }
    answers.dedup();
    answers
}

#[tokio::test(start_paused = true)]
async fn an_open_gap_is_a_pause_for_at_most_30_intervals_of_the_peer() {
    let mut peers = Peers::responsive(SECOND * 60);
    peers.set_interval(0, SECOND);
    (1..3).for_each(|key| peers.heartbeat(key));
    peers.set_interval(2, SECOND * 120);
    hear(&mut peers, 10).await;
    let up_after = |time| peers.up_at(Instant::now() + SECOND * time).copied().collect::<Vec<_>>();
    assert_eq!([30, 31, 1_800, 1_801].map(up_after), [&[0, 1, 2][..], &[1, 2], &[1, 2], &[]]);
}

/// Goal: what the README says about the timeout half an hour after two outages.
#[tokio::test(start_paused = true)]
async fn two_outages_delay_a_later_crash_only_if_a_single_heartbeat_lay_between_them() {
    let default = Config::for_interval(SECOND).expect("valid");
    let capped = default.with_silence(SECOND * 3, SECOND * 7).expect("valid");
    for (config, heartbeats, seconds) in [(default, 2, 3), (default, 1, 30), (capped, 1, 7)] {
        let mut peers = Peers::with_config(config);
        hear(&mut peers, 3_600).await;
        assert_eq!(listen(&mut peers, 600).await, 1);
        hear(&mut peers, heartbeats).await;
        assert_eq!(listen(&mut peers, 600).await, 1);
        hear(&mut peers, 1_800).await;
        assert_eq!(timeout(&peers), SECOND * seconds, "{heartbeats} heartbeats");
    }
}

#[tokio::test(start_paused = true)]
async fn a_peer_that_returns_is_not_down_until_the_next_poll() {
    let mut peers = Peers::responsive(SECOND);
    hear(&mut peers, 1).await;
    listen(&mut peers, 50).await;
    assert_eq!((peers.up().count(), peers.down().count()), (0, 1));
    peers.heartbeat(0);
    assert_eq!((peers.up().count(), peers.down().count()), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn a_borrowed_key_finds_its_peer() {
    let mut peers = Peers::<String>::responsive(SECOND);
    let live = peers.live();
    peers.heartbeat_ref("a", None);
    peers.changed().await;
    assert!(peers.is_up("a") && peers.phi("a").is_some() && live.borrow().contains("a"));
    assert!(peers.remove("a") && !peers.is_up("a") && live.borrow().is_empty());
}

fn sensor() -> Detector<Responsive> {
    Detector::new(Responsive::new(SECOND).expect("valid"), Timestamp::ORIGIN)
}

fn at(millis: u64) -> Timestamp {
    Timestamp::from_nanos(millis * 1_000_000)
}

#[test]
fn a_sensor_that_restarts_its_numbers_is_never_down() {
    for life in [5_000, 256, 10] {
        let mut sensor = sensor();
        for frame in 0..70_000 {
            let now = at(1_000 * frame + frame * frame % 41);
            assert!(now < sensor.down_at(), "frame {frame} of lives of {life}");
            sensor.heartbeat_seq(frame % life, now);
        }
    }
}

#[test]
fn copies_that_look_like_a_restart_neither_keep_nor_revive_a_sensor() {
    let mut sensor = sensor();
    (0..=5_000).for_each(|frame| _ = sensor.heartbeat_seq(frame, at(1_000 * frame)));
    for (second, number) in (5_001..).zip([0, 0, 0, 0, 0, 1]) {
        assert_eq!(sensor.heartbeat_seq(number, at(1_000 * second)), Heartbeat::Duplicate);
        assert_eq!(sensor.down_at(), at(5_004_000));
    }
}

#[test]
fn late_copies_of_all_heartbeats_do_not_stop_the_learning() {
    let mut sensor = sensor();
    for frame in 0..4_000 {
        sensor.heartbeat_seq(frame, at(1_000 * frame));
        if let Some(copy) = frame.checked_sub(40) {
            sensor.heartbeat_seq(copy, at(1_000 * frame + 500));
        }
    }
    assert_eq!(sensor.samples(), 3_999 - 32, "only the first 32 copies look like a restart");
    assert_eq!(sensor.down_at(), at(4_002_000));
}

/// Returns a sensor that has sent the numbers below `end`, one each second.
fn sensor_before(end: u64) -> Detector<Responsive> {
    let mut sensor = sensor();
    (0..end).for_each(|frame| _ = sensor.heartbeat_seq(frame, at(1_000 * frame)));
    sensor
}

#[test]
fn a_copy_from_the_last_life_does_not_hide_a_restart() {
    for life in (3..40).chain([4_000]) {
        let mut sensor = sensor_before(life);
        for number in 0..60 {
            let millis = 1_000 * (life + number);
            assert!(at(millis) < sensor.down_at(), "number {number} after a life of {life}");
            sensor.heartbeat_seq(number, at(millis));
            if number == 0 {
                sensor.heartbeat_seq(life - 1, at(millis + 500));
            }
        }
    }
}

#[test]
fn a_restart_may_lose_some_of_its_first_heartbeats() {
    for numbers in [[0, 2, 4], [1, 3, 4], [1, 2, 4]] {
        let mut sensor = sensor_before(4_000);
        for number in numbers.into_iter().chain(5..10) {
            let now = at(1_000 * (4_000 + number));
            assert!(now < sensor.down_at(), "{number} of {numbers:?}");
            sensor.heartbeat_seq(number, now);
        }
    }
}

/// Goal: the limit that `heartbeat_seq` states. Up to the third copy, a real restart is the same.
#[test]
fn paced_copies_of_the_first_heartbeats_pass_for_a_restart() {
    let mut sensor = sensor_before(20);
    let copies = [0, 1, 2].map(|number| sensor.heartbeat_seq(number, at(19_500 + 1_000 * number)));
    assert_eq!(copies, [Heartbeat::Duplicate, Heartbeat::Duplicate, Heartbeat::Restarted]);
    assert_eq!(sensor.heartbeat_seq(25, at(25_000)), Heartbeat::Recorded { lost: 22 });
}
