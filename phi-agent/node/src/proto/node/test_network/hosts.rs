//! Lets a test start, stop, pause and restore the hosts of the test network.
//!
//! `web1` sees different things when `db1` is killed, loses power or hangs: a refused port, no
//! answer at all, or a host that answers without its agent. Each such fault is one call here.

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use super::Net;
use super::process::{self, Process};
use crate::ident::{Incarnation, NodeId};
use crate::proto::NodeControl as _;
use crate::proto::{Config, Input, InternalInput, Memory, Node};

/// The heartbeat interval of all nodes. It is the agent's default, so tests see the usual timeouts.
pub(crate) const INTERVAL: Duration = Duration::from_secs(1);

/// Returns the id of the node on a host. Its first digit differs from that of its neighbours, as
/// most random ids do. So each member has its own part of the digest.
pub(crate) fn id(number: u16) -> NodeId {
    NodeId::from_bits(u128::from(number) << 124 | u128::from(number) << 100 | 0xabc)
}

/// Returns the default configuration for the `start`th process of a host.
pub(crate) fn config(number: u16, start: u64) -> Config {
    let name = format!("n{number}").parse().expect("a name");
    Config::new(id(number), name, Incarnation::of_start(start), INTERVAL).expect("legal")
}

impl Net {
    /// Returns a node whose random choices depend only on its host and its start.
    fn repeatable_node(number: u16, config: Config, now: Timestamp) -> Node {
        let [host, ..] = number.to_le_bytes();
        let [start, ..] = config.identity.incarnation.start.to_le_bytes();
        let seed = std::array::from_fn(|place| if place.is_multiple_of(2) { host } else { start });
        let mut node = Node::new(config, &seed, now);
        node.become_witness(now);
        node
    }

    /// Puts a process on a host, in place of any earlier one.
    pub(crate) fn spawn(&mut self, number: u16, node: Node, process: Process) {
        self.refusing.remove(&number);
        self.nodes.insert(number, node);
        self.processes.insert(number, process);
    }

    /// Starts a node on a host with an empty disk.
    pub(crate) fn start(&mut self, number: u16, config: Config, seeds: &[SocketAddr]) {
        self.disks.remove(&number);
        self.spawn(number, Self::repeatable_node(number, config, self.now), Process::default());
        if let Some(ring) = self.keys.clone() {
            self.handle(number, Input::Keys(&ring));
        }
        self.handle(number, Input::Seeds(seeds));
    }

    /// Starts a node on a host whose clock has just begun.
    pub(crate) fn boot(&mut self, number: u16, seeds: &[SocketAddr]) {
        let node = Self::repeatable_node(number, config(number, 1), Timestamp::ORIGIN);
        let behind = self.now - Timestamp::ORIGIN;
        self.spawn(number, node, Process { behind, ..Process::default() });
        self.handle(number, Input::Seeds(seeds));
    }

    /// Starts the `start`th process of a host, with the `memory` of an earlier one.
    pub(crate) fn start_again(
        &mut self,
        number: u16,
        start: u64,
        seeds: &[SocketAddr],
        memory: &Memory,
    ) {
        self.start(number, config(number, start), seeds);
        self.remind(number, memory);
    }

    /// Puts a process back to `then`, with its memory and its clock. The network must have kept a
    /// journal since it started.
    pub(crate) fn restore_snapshot(&mut self, number: u16, config: Config, then: Timestamp) {
        let (_, journal) = self.journal.take().expect("a journal");
        let (started, _) = journal.first().expect("the start");
        let mut node = Self::repeatable_node(number, config, *started);
        for (at, entry) in journal.iter().take_while(|(at, _)| *at <= then) {
            node.handle(entry.input(), *at).expect("drained");
            let _sent_before = process::drain(&mut node);
        }
        let behind = self.now - then;
        self.spawn(number, node, Process { behind, ..Process::default() });
    }

    /// Ends the process of a host. The host refuses datagrams from now on.
    pub(crate) fn kill(&mut self, number: u16) {
        self.nodes.remove(&number);
        self.processes.insert(number, Process::default());
        self.refusing.insert(number);
    }

    /// Switches a host off. Neither datagrams nor host checks get an answer.
    pub(crate) fn power_off(&mut self, number: u16) {
        self.nodes.remove(&number);
        self.processes.remove(&number);
        self.refusing.remove(&number);
    }

    /// Freezes the process of a host for a while.
    pub(crate) fn pause(&mut self, number: u16, length: Duration) {
        self.process_mut(number).paused_until = self.now + length;
    }

    pub(crate) fn leave(&mut self, number: u16) {
        self.handle(number, Input::Leave { back_within: None });
    }

    /// Lets a node announce that it will be back within this time.
    pub(crate) fn restart(&mut self, number: u16, within: Duration) {
        self.handle(number, Input::Leave { back_within: Some(within) });
    }

    /// Stops the process of a host in an orderly way, and starts the next one after `pause`.
    pub(crate) fn upgrade(&mut self, number: u16, pause: Duration, seeds: &[SocketAddr]) {
        let memory = self.saved(number);
        self.restart(number, pause + Duration::from_secs(10));
        self.run(pause);
        self.start_again(number, 2, seeds, &memory);
    }

    /// Gives a node what its last process knew.
    pub(crate) fn remind(&mut self, number: u16, memory: &Memory) {
        self.handle(number, Input::Internal(InternalInput::Remembered(memory)));
    }

    /// Lets a node forget a member that it has not met since its start.
    pub(crate) fn forget_missing(&mut self, number: u16, name: &str) {
        self.handle(number, Input::Internal(InternalInput::ForgetMissing(name)));
    }

    /// Lets a node report the heartbeats of these members.
    pub(crate) fn listen(&mut self, number: u16, to: &[NodeId]) {
        self.handle(number, Input::Internal(InternalInput::Listen(to)));
    }

    /// Lets a node ask the observers of host `subject`.
    pub(crate) fn ask(&mut self, number: u16, subject: u16) {
        self.handle(number, Input::Internal(InternalInput::Ask(id(subject))));
    }

    /// Calls the timer of a node now, even if it is not due.
    pub(crate) fn wake(&mut self, number: u16) {
        self.handle(number, Input::Timer { read_until: self.now });
    }

    /// Delivers bytes to a node now, as if they came from `from`.
    pub(crate) fn deliver(&mut self, number: u16, from: SocketAddr, bytes: &[u8]) {
        self.handle(number, Input::Datagram { from, arrived: self.now, bytes });
    }

    /// Tells a node now that the host at `to` has refused this datagram.
    pub(crate) fn refuse(&mut self, number: u16, to: SocketAddr, quoted: &[u8]) {
        self.handle(number, Input::Unreachable { to, quoted });
    }
}
