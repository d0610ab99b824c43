//! A member of phi-agent.

use std::hint::black_box;
use std::net::SocketAddr;

use phi_core::Timestamp;
use phi_node::ident::{Incarnation, NodeId};
use phi_node::internal::proto::{Config, Input, Node, Output};
use phi_node::internal::seal::Ring;
use phi_node::internal::wire::{Datagram, Envelope, Kind, Labels, Message};

use super::INTERVAL;
use super::network::{Host, Outgoing, addr};

/// Starts member `index` with these labels.
#[expect(clippy::expect_used, reason = "the parameters are constants, and legal")]
pub(crate) fn start(index: u32, labels: Labels, now: Timestamp) -> Node {
    let id = NodeId::from_bits(u128::from(index).wrapping_mul(0x9e37_79b9_7f4a_7c15) << 32);
    let name = format!("n{index}").parse().expect("a name");
    let config = Config::new(id, name, Incarnation::of_start(1), INTERVAL).expect("legal");
    let mut seed = [7; 32];
    seed.iter_mut().zip(index.to_be_bytes()).for_each(|(byte, of_index)| *byte = of_index);
    let mut node = Node::new(config.with_labels(labels), &seed, now);
    node.handle(Input::Seeds(&[addr(0)]), now).expect("new");
    node
}

#[expect(clippy::expect_used, reason = "the parameters are constants, and legal")]
impl Host for Node {
    const NAME: &'static str = "phi-agent";

    type Datagram = Datagram;

    /// Member 0 is the seed of all.
    fn start(index: u32, _others: u32, now: Timestamp) -> Self {
        start(index, Labels::default(), now)
    }

    fn step(&mut self, datagram: Option<(SocketAddr, &[u8])>, now: Timestamp) {
        let input = match datagram {
            Some((from, bytes)) => Input::Datagram { from, arrived: now, bytes },
            None => Input::Timer { read_until: now },
        };
        self.handle(input, now).expect("drained");
    }

    fn drain(&mut self, now: Timestamp, outgoing: &mut Outgoing) -> Timestamp {
        loop {
            match self.poll_output() {
                Output::Timeout(next) => return next.max(now),
                Output::Transmit { to, bytes } => outgoing.push((to, bytes)),
                other => drop(black_box(other)),
            }
        }
    }

    fn known(&self) -> usize {
        self.members().count()
    }

    fn decode(bytes: &[u8]) -> Option<Datagram> {
        Datagram::decode(bytes).ok()
    }

    fn encode(datagram: &Datagram) -> Vec<u8> {
        datagram.encode().expect("it was short enough before")
    }

    fn is_sign_of_life(datagram: &Datagram) -> bool {
        matches!(datagram.message, Message::Heartbeat(_))
    }
}

/// A member that seals its datagrams.
pub(crate) struct Sealed(Node);

/// The key of all sealed members.
const KEY: &str = "phikey1:50201d52:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

#[expect(clippy::expect_used, reason = "the parameters are constants, and legal")]
impl Host for Sealed {
    const NAME: &'static str = "phi-agent, sealed";

    /// Without the key, only the kind can be read.
    type Datagram = (Kind, Vec<u8>);

    fn start(index: u32, _others: u32, now: Timestamp) -> Self {
        let ring = Ring::new(vec![KEY.parse().expect("a key")], false).expect("one key");
        let mut node = start(index, Labels::default(), now);
        while !matches!(node.poll_output(), Output::Timeout(_)) {} // a hello in plaintext
        node.handle(Input::Keys(&ring), now).expect("drained");
        Self(node)
    }

    fn step(&mut self, datagram: Option<(SocketAddr, &[u8])>, now: Timestamp) {
        self.0.step(datagram, now);
    }

    fn drain(&mut self, now: Timestamp, outgoing: &mut Outgoing) -> Timestamp {
        self.0.drain(now, outgoing)
    }

    fn known(&self) -> usize {
        self.0.known()
    }

    fn decode(bytes: &[u8]) -> Option<Self::Datagram> {
        Envelope::parse(bytes).ok().map(|envelope| (envelope.header.kind, bytes.to_vec()))
    }

    fn encode((_, bytes): &Self::Datagram) -> Vec<u8> {
        bytes.clone()
    }

    fn is_sign_of_life((kind, _): &Self::Datagram) -> bool {
        *kind == Kind::Heartbeat
    }
}
