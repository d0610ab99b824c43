//! Goal: `Peers` tells who is up over real sockets, although packets are lost, and lists its peers.
#![cfg(feature = "tokio")]
#![expect(clippy::expect_used, reason = "sockets of this host work")]

use std::collections::HashSet;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use phi_core::{Change, Config, Peers};
use tokio::net::UdpSocket;
use tokio::time::{Instant, MissedTickBehavior, interval};

const INTERVAL: Duration = Duration::from_millis(50);
const LIVING: usize = 50;
const CRASHING: usize = 10;

/// One heartbeat in this many is lost.
const LOST_ONE_IN: u64 = 50;

/// Returns whether the network loses this heartbeat. The same ones are lost in every run.
fn is_lost(peer: usize, number: u64) -> bool {
    let mixed = (peer as u64 * 1_000_003 + number).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    (mixed >> 32).is_multiple_of(LOST_ONE_IN)
}

/// Sends numbered heartbeats to `to`, and stops after `beats` of them.
async fn send(socket: UdpSocket, peer: usize, beats: u64, to: SocketAddr) {
    let mut ticks = interval(INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    for number in 0..beats {
        ticks.tick().await;
        if !is_lost(peer, number) {
            socket.send_to(&number.to_be_bytes(), to).await.expect("sent");
        }
    }
}

/// Method: 60 peers send heartbeats, and 2 % of them are lost. Ten peers stop after 40 heartbeats.
/// The others are watched for as long as it takes to notice that, and for 40 heartbeats at least.
#[tokio::test]
async fn crashed_peers_are_down_and_no_other_peer_is() {
    let socket = UdpSocket::bind("127.0.0.1:0").await.expect("bound");
    let to = socket.local_addr().expect("an address");
    let mut crashing = HashSet::new();
    for peer in 0..LIVING + CRASHING {
        let sender = UdpSocket::bind("127.0.0.1:0").await.expect("bound");
        let beats = if peer < LIVING { u64::MAX } else { 40 };
        if peer >= LIVING {
            crashing.insert(sender.local_addr().expect("an address"));
        }
        tokio::spawn(send(sender, peer, beats, to));
    }

    let (mut up, mut down, mut newest) = (HashSet::new(), HashSet::new(), 0);
    let mut peers = Peers::new(INTERVAL);
    let mut number = [0; 8];
    while newest < 80 || down.len() < CRASHING {
        tokio::select! {
            Ok((_, from)) = socket.recv_from(&mut number) => {
                newest = newest.max(u64::from_be_bytes(number));
                peers.heartbeat_seq(from, u64::from_be_bytes(number));
            }
            change = peers.changed() => match change {
                Change::Up(peer) => assert!(up.insert(peer), "{peer} was down"),
                Change::Down(peer) => assert!(down.insert(peer)),
                other => panic!("unexpected: {other:?}"),
            },
        }
    }
    assert_eq!(up.len(), LIVING + CRASHING);
    assert_eq!(down, crashing);
    assert_eq!(peers.up().copied().collect::<HashSet<_>>(), &up - &down);
}

/// Goal: the loop of the README reports a crash, although a peer joins every 2 intervals and each
/// `Up` takes 1.2 intervals.
///
/// Method: the crash must be reported while peers still join.
#[tokio::test]
async fn a_crash_is_reported_while_slow_joins_go_on() {
    let socket = UdpSocket::bind("127.0.0.1:0").await.expect("bound");
    let to = socket.local_addr().expect("an address");
    let crashing = UdpSocket::bind("127.0.0.1:0").await.expect("bound");
    let crash = Change::Down(crashing.local_addr().expect("an address"));
    tokio::spawn(send(crashing, 1, 10, to));
    let joins = tokio::spawn(async move {
        for peer in 2..32 {
            tokio::time::sleep(INTERVAL * 2).await;
            let sender = UdpSocket::bind("127.0.0.1:0").await.expect("bound");
            tokio::spawn(send(sender, peer, u64::MAX, to));
        }
    });

    let (mut peers, mut buffer) = (Peers::responsive(INTERVAL), [0; 64]);
    loop {
        tokio::select! {
            Ok((_, from)) = socket.recv_from(&mut buffer) => peers.heartbeat(from),
            change = peers.changed() => if change == crash {
                break;
            } else {
                tokio::time::sleep(INTERVAL * 6 / 5).await;
            },
        }
    }
    assert!(!joins.is_finished());
}

/// Goal: `is_up` and `down` follow the reported changes, and `down` has the true time of arrival.
#[tokio::test(start_paused = true)]
async fn failed_peers_are_listed_with_their_last_heartbeat() {
    let (mut peers, start) = (Peers::responsive(INTERVAL), Instant::now());
    peers.expect_at("mute", start + INTERVAL * 100);
    assert_eq!(peers.poll(start + INTERVAL / 2), None);
    peers.heartbeat_at("db-1", None, start + INTERVAL / 4);
    assert!(!peers.is_up(&"db-1"), "it is not reported yet");
    assert_eq!(peers.changed().await, Change::Up("db-1"));
    assert!(peers.is_up(&"db-1") && !peers.is_up(&"mute") && !peers.is_up(&"unknown"));
    assert_eq!(peers.down().count(), 0);

    peers.set_interval("db-1", INTERVAL * 9 / 10);
    assert_eq!(peers.changed().await, Change::Down("db-1"));
    assert!(!peers.is_up(&"db-1"));
    assert!(peers.down().eq([(&"db-1", Some((start + INTERVAL / 4).into_std()))]));

    assert_eq!(peers.changed().await, Change::Down("mute"));
    assert_eq!(start.elapsed(), INTERVAL * 1_044 / 10);
    peers.heartbeat("db-1");
    assert_eq!(peers.changed().await, Change::Up("db-1"));
    assert!(peers.down().eq([(&"mute", None)]));
}

#[tokio::test(start_paused = true)]
async fn clear_forgets_all_peers_without_changes() {
    let config = Config::responsive(INTERVAL).expect("legal").with_max_peers(2);
    let mut peers = Peers::with_config(config);
    let live = peers.live();
    peers.expect("mute");
    peers.set_interval("mute", INTERVAL / 10);
    peers.heartbeat("db-1");
    peers.heartbeat("too many");
    assert_eq!(peers.changed().await, Change::Up("db-1"));

    peers.clear();
    assert!(peers.is_empty() && live.borrow().is_empty() && !peers.is_up(&"db-1"));
    assert_eq!((peers.poll(Instant::now()), peers.next_deadline()), (None, None));
    assert_eq!(peers.ignored(), 1);

    peers.heartbeat("db-1");
    assert_eq!(peers.changed().await, Change::Up("db-1"));
    assert_eq!(peers.poll(Instant::now()), None);
    assert_eq!(peers.next_deadline(), Some((Instant::now() + INTERVAL / 2).into_std()));
    assert!(live.borrow().contains("db-1"));
}

#[tokio::test(start_paused = true)]
async fn without_pause_detection_one_question_after_a_jump_finds_the_dead() {
    for preset in [Config::responsive, Config::for_interval] {
        let config = preset(INTERVAL).expect("legal").with_pause_detection(false);
        let mut peers = Peers::with_config(config);
        peers.heartbeat("db-1");
        assert_eq!(peers.poll(Instant::now()), Some(Change::Up("db-1")));
        tokio::time::advance(INTERVAL * 30).await;
        assert_eq!(peers.up().count(), 0);
        assert_eq!(peers.poll(Instant::now()), Some(Change::Down("db-1")));

        peers.expect("mute");
        assert_eq!(peers.poll(Instant::now() + INTERVAL * 30), Some(Change::Down("mute")));
    }
}

#[tokio::test(start_paused = true)]
async fn a_borrowed_key_is_copied_only_for_a_new_peer() {
    static COPIES: AtomicUsize = AtomicUsize::new(0);
    #[derive(PartialEq, Eq, Hash)]
    struct Key;
    impl Clone for Key {
        fn clone(&self) -> Self {
            COPIES.fetch_add(1, Ordering::Relaxed);
            Self
        }
    }

    let (mut borrowed, mut owned) = (Peers::new(INTERVAL), Peers::new(INTERVAL));
    borrowed.heartbeat_ref(&Key, None);
    owned.heartbeat(Key);
    COPIES.store(0, Ordering::Relaxed);
    for number in [1, 2, 5, 5, 3, 6, 4, 7] {
        tokio::time::advance(INTERVAL).await;
        assert_eq!(borrowed.phi(&Key), owned.phi(&Key));
        if number % 2 == 0 {
            borrowed.heartbeat_ref(&Key, Some(number));
            owned.heartbeat_seq(Key, number);
        } else {
            borrowed.heartbeat_ref_at(&Key, Some(number), Instant::now() - INTERVAL / 4);
            owned.heartbeat_at(Key, Some(number), Instant::now() - INTERVAL / 4);
        }
    }
    assert_eq!(COPIES.load(Ordering::Relaxed), 0);
}

/// Goal: the README's timeouts are right, and its failover keeps its minimum at any age.
#[tokio::test(start_paused = true)]
async fn a_punctual_hour_lowers_the_timeout_to_the_shortest_silence() {
    let second = Duration::from_secs(1);
    let patient = Config::for_interval(second).expect("valid");
    let failover = patient.with_silence(15 * second, 30 * second).expect("valid");
    let responsive = Config::responsive(second).expect("valid");
    for (config, heartbeats, timeout_s) in [
        (responsive, 1, 4.4),
        (responsive, 3_600, 3.0),
        (patient, 1, 28.0),
        (patient, 3_600, 3.0),
        (failover, 1, 28.0),
        (failover, 3_600, 15.0),
    ] {
        let mut peers = Peers::with_config(config);
        let mut ticks = interval(second);
        for _ in 0..heartbeats {
            ticks.tick().await;
            peers.heartbeat("db-1");
        }
        let last = Instant::now();
        assert_eq!(peers.changed().await, Change::Up("db-1"));
        assert_eq!(peers.changed().await, Change::Down("db-1"));
        let waited_s = last.elapsed().as_secs_f64();
        // The table has two significant digits.
        assert!((waited_s / timeout_s - 1.0).abs() < 0.02, "{waited_s} s, not {timeout_s} s");
    }
}

#[test]
fn keys_has_the_peers_of_each_state() {
    let mut peers = Peers::new(Duration::from_secs(1));
    for key in ["up", "down", "removed"] {
        peers.heartbeat(key);
    }
    peers.expect("expected");
    peers.mark_down("down");
    peers.remove(&"removed");
    let mut keys: Vec<_> = peers.keys().copied().collect();
    keys.sort_unstable();
    assert_eq!(keys, ["down", "expected", "up"]);
}
