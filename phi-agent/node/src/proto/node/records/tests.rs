//! Records between whole nodes, on a network without delay.

mod failures;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::Incarnation;
use crate::proto::fixture::{NOW, config, id};
use crate::proto::membership::refute::refute;
use crate::proto::rng::Rng;
use crate::proto::{DropReason, Input, Memory, Node, Output};
use crate::wire::record::{Chunk, Content, Packet, Version};
use crate::wire::service::{Service, ServiceReason as Reason};

struct Net {
    now: Timestamp,
    nodes: BTreeMap<u16, Node>,
    /// The pairs (from, to) between which the host check fails.
    blocked: BTreeSet<(u16, u16)>,
    /// Whether the ports of services take connections.
    is_open: bool,
    disks: BTreeMap<u16, Memory>,
    loss_percent: usize,
    rng: Rng,
    /// The Ethernet bytes of all offers and records, as if they were encrypted.
    bytes: usize,
    /// Whether nodes that start have roving probes. Those count as bytes.
    roves: bool,
}

fn addr(number: u16) -> SocketAddr {
    ([127, 0, 0, 1], number).into()
}

impl Net {
    fn new(count: u16, is_new: fn(u16) -> bool) -> Self {
        let (nodes, blocked, rng) = (BTreeMap::new(), BTreeSet::new(), Rng::new(1));
        let mut net = Self {
            now: NOW,
            nodes,
            blocked,
            is_open: false,
            disks: BTreeMap::new(),
            loss_percent: 0,
            rng,
            bytes: 0,
            roves: false,
        };
        (1..=count).for_each(|number| net.start(number, 1, is_new(number)));
        net.run(15_000);
        net
    }

    fn start(&mut self, number: u16, start: u64, is_new: bool) {
        let mut config = config(number);
        config.identity.incarnation = Incarnation::of_start(start);
        config.detection = config.detection.with_roving_probes(self.roves);
        let seed = std::array::from_fn(|_| self.rng.next().to_le_bytes()[0]);
        let mut node = Node::new(config, &seed, self.now);
        if is_new {
            node.become_witness(self.now);
        }
        self.nodes.insert(number, node);
        let memory = self.disks.remove(&number).unwrap_or_default();
        self.handle(number, Input::Remembered(&memory));
        self.handle(number, Input::Seeds(&[addr(2)]));
    }

    /// Gives node 1 so many services, with the longest names.
    fn report(&mut self, count: usize, reason: Reason) {
        let name = |number| format!("{number:064}").parse().unwrap();
        let all = (0..count).map(|it| Service::new(name(it), reason));
        self.nodes.get_mut(&1).unwrap().set_services(all.collect(), self.now);
    }

    fn outputs(&mut self, at: u16, input: Input<'_>) -> Vec<(u16, Output)> {
        let Some(node) = self.nodes.get_mut(&at) else { return Vec::new() };
        node.handle(input, self.now).unwrap();
        for to in node.take_connects().into_iter().filter(|_| self.is_open) {
            node.on_connected(to, self.now);
        }
        let all = std::iter::repeat_with(|| (at, node.poll_output()));
        all.take_while(|(_, output)| !matches!(output, Output::Timeout(_))).collect()
    }

    fn handle(&mut self, at: u16, input: Input<'_>) {
        let mut queue = VecDeque::from(self.outputs(at, input));
        while let Some((at, output)) = queue.pop_front() {
            if self.rng.below(100) < self.loss_percent {
                continue;
            }
            if let Output::Transmit { to, bytes } = &output {
                self.bytes += usize::from(bytes[1] >= 15) * (bytes.len() + 50);
                let input = Input::Datagram { from: addr(at), arrived: self.now, bytes };
                queue.extend(self.outputs(to.port(), input));
            } else if let Output::Remember(memory) = output {
                self.disks.insert(at, memory);
            } else if let Output::CheckHost(to) = output
                && !self.blocked.contains(&(at, to.port()))
            {
                queue.extend(self.outputs(at, Input::HostAnswers(to)));
            }
        }
    }

    /// Returns the bytes that records cost each member in this time.
    fn run(&mut self, millis: u64) -> usize {
        let end = self.now.saturating_add(Duration::from_millis(millis));
        let next = |(number, node): (&u16, &Node)| Some((node.net.cx.timers.next()?, *number));
        while let Some((due, at)) = self.nodes.iter().filter_map(next).min()
            && due <= end
        {
            self.now = self.now.max(due);
            self.handle(at, Input::Timer { read_until: self.now });
        }
        self.now = end;
        std::mem::take(&mut self.bytes) / self.nodes.len()
    }

    #[track_caller]
    fn assert_all_see(&self, count: usize, reason: Reason) {
        for records in self.nodes.values().filter_map(Node::records) {
            let seen: Vec<_> = records.services(id(1)).iter().map(|it| it.reason).collect();
            assert_eq!(seen, vec![reason; count]);
        }
    }

    fn knowing_version_of(&self, number: u16) -> usize {
        self.nodes.values().filter_map(|node| node.records()?.agent(id(number))).count()
    }
}

#[test]
fn the_longest_record_arrives_at_once_and_despite_loss() {
    let mut net = Net::new(12, |_| true);
    net.report(64, Reason::Alive);
    net.run(0);
    net.assert_all_see(64, Reason::Alive);
    net.loss_percent = 30;
    net.report(64, Reason::Killed);
    net.run(1_000);
    net.assert_all_see(64, Reason::Killed);
}

#[test]
fn calm_records_go_together_and_a_failure_does_not_wait() {
    let mut net = Net::new(12, |_| true);
    let mut burst = |reason| {
        net.run(10_000);
        let mut bytes = 0;
        for count in 1..=6 {
            net.report(count, reason);
            bytes += net.run(10);
        }
        bytes += net.run(250);
        net.assert_all_see(6, reason);
        bytes
    };
    let (urgent, calm) = (burst(Reason::Failed), burst(Reason::Alive));
    assert!(3 * calm < 2 * urgent, "{calm} and {urgent} bytes");
    net.report(4, Reason::Killed);
    net.run(0);
    net.assert_all_see(4, Reason::Killed);
}

#[test]
fn versions_cost_nothing_when_idle_and_little_at_a_restart() {
    let mut net = Net::new(32, |_| true);
    assert!((1..=32).all(|number| net.knowing_version_of(number) == 32));
    assert_eq!(net.run(10_000), 0);
    net.start(1, 2, true);
    let bytes = net.run(10_000);
    assert!(bytes < 250, "{bytes}");
    assert_eq!(net.knowing_version_of(9), 32);
}

#[test]
fn records_pass_older_agents_and_never_reach_them() {
    let mut net = Net::new(20, |number| number % 8 == 1);
    net.report(1, Reason::Alive);
    net.run(0);
    net.assert_all_see(1, Reason::Alive);
    assert_eq!(net.knowing_version_of(9), 3);
    net.start(9, 2, false);
    net.run(10_000);
    assert_eq!(net.knowing_version_of(9), 0, "after a rollback");
    assert!(net.nodes.values().all(|it| !it.stats().dropped.contains_key(&DropReason::Kind)));
}

#[test]
fn roving_probes_send_no_records_after_a_rollback() {
    let mut net = Net::new(12, |_| true);
    net.roves = true;
    (1..=12).for_each(|number| net.start(number, 2, true));
    net.run(100_000);
    assert!(net.run(20_000) > 200, "surveys are under way");
    for number in 3..=10 {
        net.start(number, 3, false);
        net.run(15_000);
    }
    net.run(100_000);
    assert!(net.nodes.values().all(|it| !it.stats().dropped.contains_key(&DropReason::Kind)));
}

#[test]
fn services_are_down_only_when_no_neighbour_reaches_the_host() {
    let mut net = Net::new(5, |_| true);
    net.report(1, Reason::Alive);
    net.run(1_000);
    net.nodes.remove(&1);
    for (witness, reason) in
        (2..).zip([Reason::AgentAbsent; 3].into_iter().chain([Reason::HostUnreachable]))
    {
        net.blocked.insert((witness, 1));
        net.run(10_000);
        net.assert_all_see(1, reason);
    }
    net.start(5, 2, true);
    net.run(10_000);
    net.assert_all_see(1, Reason::HostUnreachable);
    net.blocked.clear();
    net.run(2_000);
    net.assert_all_see(1, Reason::AgentAbsent);
}

#[test]
fn a_check_that_a_firewall_blocks_proves_nothing() {
    for worked_for in [None, Some(5_000)] {
        let mut net = Net::new(3, |_| true);
        net.report(1, Reason::Alive);
        let _bytes = worked_for.map(|millis| net.run(millis));
        net.blocked.extend([(2, 1), (3, 1)]);
        net.run(75_000);
        assert!(net.nodes[&1].records().unwrap().is_check_blocked(id(1)));
        net.nodes.remove(&1);
        net.run(20_000);
        net.assert_all_see(1, Reason::AgentAbsent);
    }
}

#[test]
fn a_flapping_service_sends_one_record_a_second() {
    let mut net = Net::new(8, |_| true);
    net.report(1, Reason::Alive);
    let once = net.run(2_000);
    let flap = |reason| {
        net.report(1, reason);
        net.run(10)
    };
    let bytes: usize = [Reason::Alive, Reason::Failed].repeat(500).into_iter().map(flap).sum();
    assert!(bytes <= 20 * once, "{bytes} for 1,000 changes, {once} for one");
    net.run(1_000);
    net.assert_all_see(1, Reason::Failed);
}

#[test]
fn the_owner_overwrites_a_wrong_record_of_any_version() {
    let mut net = Net::new(4, |_| true);
    net.report(1, Reason::Alive);
    for (start, counter) in [(1, 7), (1, u32::MAX), (u64::MAX, 1)] {
        let owners = vec![(id(1), Version { incarnation: Incarnation::of_start(start), counter })];
        let chunks = vec![Chunk { owners, index: 0, count: 1, bytes: Content::default().encode() }];
        let packet = Packet { chunks, ..Packet::default() };
        let Node { records, members, net: transport, .. } = net.nodes.get_mut(&2).unwrap();
        records.as_mut().unwrap().on_packet(id(3), &packet, members, transport).unwrap();
        net.run(3_000);
        net.assert_all_see(1, Reason::Alive);
    }
}

#[test]
fn a_refutation_that_nobody_waits_for_reaches_all_members() {
    let mut net = Net::new(60, |_| true);
    net.report(1, Reason::Alive);
    let Node { members, net: transport, .. } = net.nodes.get_mut(&1).unwrap();
    assert!(refute(Incarnation::of_start(1), None, members, transport));
    net.run(25_000);
    let own = net.nodes[&1].incarnation();
    assert!(
        net.nodes.values().filter_map(|it| it.member(id(1))).all(|it| it.state.incarnation == own)
    );
    net.assert_all_see(1, Reason::Alive);
}

#[test]
fn a_host_behind_a_slow_link_gets_longer_for_its_check() {
    let mut net = Net::new(3, |_| true);
    let node = net.nodes.get_mut(&1).unwrap();
    let waits = [1, 900, 9_000].map(|rtt| {
        node.members.watch_mut(id(2)).unwrap().rtt = Some(Duration::from_millis(rtt));
        [2, 3].map(|host| node.host_check_wait(addr(host)).as_millis())
    });
    assert_eq!(waits, [[1_000, 1_000], [2_700, 1_000], [5_000, 1_000]]);
}
