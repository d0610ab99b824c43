//! Holds one process of the test network: its clock, its pauses, and what its node has reported.
//!
//! After `db1` has rebooted or was restored from a snapshot, its clock is behind that of `web1`. So
//! each process gets its inputs in its own time. Its outputs are kept for the test to check.

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::{Event, Heard, Input, InternalOutput, Node, Output, SeedState};
use crate::seal::Ring;
use crate::wire::{Refusal, Report};

#[derive(Default)]
pub(crate) struct Process {
    pub(crate) events: Vec<Event>,
    pub(crate) refusals: Vec<(SocketAddr, Refusal)>,
    pub(crate) heard: Vec<Heard>,
    pub(crate) reports: Vec<(NodeId, Report)>,
    /// What the seeds did, in order.
    pub(crate) seeds: Vec<(SocketAddr, SeedState)>,
    pub(crate) stopped: Option<Timestamp>,
    pub(super) paused_until: Timestamp,
    /// How far its clock is behind that of the network.
    pub(super) behind: Duration,
}

impl Process {
    /// Counts the events with this name.
    pub(crate) fn count(&self, change: &str) -> usize {
        self.events.iter().filter(|event| event.change.as_str() == change).count()
    }

    /// Returns what the node has last said about a seed.
    pub(crate) fn seed(&self, addr: SocketAddr) -> Option<SeedState> {
        self.seeds.iter().rfind(|(seed, _)| *seed == addr).map(|(_, state)| *state)
    }

    pub(super) fn wakes_at(&self, node: &Node) -> Timestamp {
        (node.deadline() + self.behind).max(self.paused_until)
    }

    /// Gives an input to the node, with all times converted to the clock of this process.
    #[expect(clippy::wildcard_enum_match_arm, reason = "only two inputs have times")]
    pub(super) fn give(
        &self,
        node: &mut Node,
        input: Input<'_>,
        is_secondary: bool,
        now: Timestamp,
    ) {
        let own = |time: Timestamp| time - self.behind;
        let input = match input {
            Input::Datagram { from, arrived, bytes } => {
                Input::Datagram { from, arrived: own(arrived), bytes }
            }
            Input::Timer { read_until } => Input::Timer { read_until: own(read_until) },
            without_times => without_times,
        };
        let handle = if is_secondary { Node::handle_at_secondary } else { Node::handle };
        handle(node, input, own(now)).expect("drained");
    }

    pub(super) fn record(&mut self, output: Output, now: Timestamp) {
        match output {
            Output::Event(event) => self.events.push(*event),
            Output::Internal(InternalOutput::Heard(heard)) => self.heard.push(heard),
            Output::Internal(InternalOutput::Report { by, report }) => {
                self.reports.push((by, report));
            }
            Output::Internal(InternalOutput::Seed { addr, state }) => {
                self.seeds.push((addr, state));
            }
            Output::Internal(InternalOutput::Refused { by, reason }) => {
                self.refusals.push((by, reason));
            }
            Output::Stopped => self.stopped = Some(now),
            Output::Persist { .. } => {} // each test chooses the start itself
            Output::Transmit { .. }
            | Output::Internal(InternalOutput::CheckHost(_) | InternalOutput::Remember(_))
            | Output::Timeout(_) => panic!("the network handles {output:?}"),
        }
    }
}

/// Takes all outputs of a node.
pub(super) fn drain(node: &mut Node) -> Vec<Output> {
    let all = std::iter::repeat_with(|| node.poll_output());
    all.take_while(|output| !matches!(output, Output::Timeout(_))).collect()
}

/// An input with its own memory.
#[derive(Clone)]
pub(crate) enum Entry {
    Datagram(SocketAddr, Timestamp, Vec<u8>),
    Timer(Timestamp),
    Seeds(Vec<SocketAddr>),
    Keys(Ring),
}

impl Entry {
    #[expect(clippy::wildcard_enum_match_arm, reason = "no test copies a node that got the others")]
    pub(super) fn of(input: Input<'_>) -> Option<Self> {
        match input {
            Input::Datagram { from, arrived, bytes } => {
                Some(Self::Datagram(from, arrived, bytes.to_vec()))
            }
            Input::Timer { read_until } => Some(Self::Timer(read_until)),
            Input::Seeds(seeds) => Some(Self::Seeds(seeds.to_vec())),
            Input::Keys(ring) => Some(Self::Keys(ring.clone())),
            _ => None,
        }
    }

    pub(super) fn input(&self) -> Input<'_> {
        match self {
            Self::Datagram(from, arrived, bytes) => {
                Input::Datagram { from: *from, arrived: *arrived, bytes }
            }
            Self::Timer(read_until) => Input::Timer { read_until: *read_until },
            Self::Seeds(seeds) => Input::Seeds(seeds),
            Self::Keys(ring) => Input::Keys(ring),
        }
    }
}
