//! A real node among mocks, in simulated time.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use phi_core::Timestamp;

use super::Mocks;
use crate::ident::{Incarnation, Name, NodeId};
use crate::proto::{Config, Input, Liveness, Node, Output};
use crate::seal::{Key, Ring};

const KEY: &str = "phikey1:50201d52:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
const STEP: Duration = Duration::from_millis(10);

struct Stage {
    node: Node,
    mocks: Mocks,
    now: Timestamp,
    sent_bytes: usize,
    alarms: BTreeSet<Name>,
}

impl Stage {
    fn new(count: u16, seed: u8) -> Self {
        let key: Key = KEY.parse().unwrap();
        let id = NodeId::from_bits(u128::from(seed) * 0x0123_4567_89ab_cdef_0123_4567_89ab_cdef);
        let (start, second) = (Incarnation::of_start(1), Duration::from_secs(1));
        let config = Config::new(id, "real".parse().unwrap(), start, second).unwrap();
        let now = Timestamp::from_nanos(1 << 30);
        let mut node = Node::new(config, &[seed; 32], now);
        node.edit_record(now).is_witness = true;
        let mocks = Mocks::new(count, 1, key.clone(), 2).unwrap();
        let mut stage = Self { node, mocks, now, sent_bytes: 0, alarms: BTreeSet::new() };
        stage.drain();
        stage.handle(Input::Keys(&Ring::new(vec![key], false).unwrap()));
        stage.handle(Input::Seeds(&stage.mocks.seeds()));
        stage
    }

    fn handle(&mut self, input: Input<'_>) {
        self.node.handle(input, self.now).unwrap();
        self.drain();
    }

    fn drain(&mut self) {
        loop {
            let output = self.node.poll_output();
            if let Output::Transmit { to, bytes } = &output {
                self.deliver(*to, bytes);
            } else if let Output::Event(event) = &output {
                self.alarms.extend((event.liveness != Liveness::Up).then(|| event.name.clone()));
            } else if matches!(output, Output::Timeout(_)) {
                return;
            }
        }
    }

    fn deliver(&mut self, to: SocketAddr, bytes: &[u8]) {
        let IpAddr::V4(to) = to.ip() else { panic!("{to}") };
        self.sent_bytes += bytes.len();
        self.mocks.receive((SocketAddr::from(([127, 0, 0, 1], 1)), to), bytes, self.now);
    }

    fn step(&mut self) {
        self.now = self.now + STEP;
        for (from, _, bytes) in self.mocks.poll(self.now).0 {
            self.handle(Input::Datagram { from, arrived: self.now, bytes: &bytes });
        }
        self.handle(Input::Timer { read_until: self.now });
    }

    /// Runs until `is_done`, which is asked once a second. Returns the seconds.
    fn run(&mut self, is_done: impl Fn(&Self) -> bool) -> u32 {
        for second in 1..=600 {
            for _ in 0..100 {
                self.step();
            }
            if is_done(self) {
                return second;
            }
        }
        panic!("not done after ten minutes");
    }

    fn count(&self, liveness: Liveness) -> usize {
        self.node.members().filter(|it| it.state.liveness == liveness).count()
    }

    fn idle_bytes_per_neighbour(&mut self) -> usize {
        let (before, end) = (self.sent_bytes, self.now + Duration::from_secs(30));
        self.run(|it| it.now >= end);
        (self.sent_bytes - before) / self.mocks.neighbours()
    }
}

/// Goal: a node joins a cluster of the size that Kubernetes allows, idles as in a small one, and
/// reports exactly the members that die.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_node_follows_5000_members() {
    let idle = [32, 5_000].map(|count| {
        let (mut stage, all) = (Stage::new(count, 1), usize::from(count));
        let listed_s = stage.run(|it| it.count(Liveness::Up) == all);
        assert!(listed_s <= 30, "{count} are listed after {listed_s} s");
        let shared_s = listed_s + stage.run(|it| it.mocks.share_records());
        assert!(shared_s <= 30, "the records of {count} are known after {shared_s} s");
        stage.run(|it| it.mocks.met() == all && it.mocks.share_records());
        let idle = stage.idle_bytes_per_neighbour();
        let dead = stage.mocks.kill_quarter(stage.now);
        assert!(stage.run(|it| it.count(Liveness::Down) == dead.len()) <= 6);
        assert_eq!(stage.alarms, dead.into_iter().collect());
        idle
    });
    assert!(idle[1] * 10 <= idle[0] * 12, "{idle:?}");
}

/// Goal: no size or draw leaves a few members for a late third pull.
#[test]
fn a_node_lists_up_to_2000_members_within_2_s() {
    for (seed, count) in (1..).zip([700, 950, 1_000, 1_100, 2_000]) {
        let mut stage = Stage::new(count, seed);
        let seconds = stage.run(|it| it.count(Liveness::Up) == usize::from(count));
        assert!(seconds <= 2, "{count} are listed after {seconds} s");
    }
}

#[test]
#[ignore = "takes several seconds: .ci/run"]
fn long_a_node_learns_10000_records_within_45_s() {
    let mut stage = Stage::new(9_999, 1);
    let seconds = stage.run(|it| it.count(Liveness::Up) == 9_999 && it.mocks.share_records());
    assert!(seconds <= 45, "{seconds} s");
}
