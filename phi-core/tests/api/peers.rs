//! Goal: `Peers` tells who is up over real sockets, although packets are lost.
#![cfg(feature = "tokio")]
#![expect(clippy::expect_used, reason = "sockets of this host work")]

use std::collections::HashSet;
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::{Change, Peers};
use tokio::net::UdpSocket;
use tokio::time::{MissedTickBehavior, interval};

const INTERVAL: Duration = Duration::from_millis(50);
const LIVING: usize = 50;
const CRASHING: usize = 10;

/// One heartbeat in this many is lost.
const LOST_ONE_IN: u64 = 50;

/// Returns whether the network loses this heartbeat. The same ones are lost in every run.
fn is_lost(peer: usize, number: u64) -> bool {
    let mixed = (peer as u64 * 1_000_003 + number).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    (mixed >> 32) % LOST_ONE_IN == 0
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
