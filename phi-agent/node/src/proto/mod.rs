//! The protocol of one member, without IO: it reads no clock, no socket and no random numbers.
//!
//! When `db1` dies, `web1` and all other members must learn of that within seconds. But one bad
//! link must not take a healthy `db1` down. So a few *neighbours* exchange heartbeats with `db1`,
//! and probe it when one is late. If most of them get no answer, gossip spreads the *verdict* that
//! `db1` is down. A *node* is the state of one member in this protocol.
//!
//! # How to drive a node
//!
//! A node never waits and never reads a clock. The program around it, its *driver*, does that:
//!
//! 1. Create a [`Node`] from a [`Config`], 32 random bytes and
//!    the time.
//! 2. Hand in one [`Input`] with the time `now`, for example a datagram that arrived.
//! 3. Call [`poll_output`](Node::poll_output) again and again. Each
//!    [`Output`] is something to do: send a datagram, or report an event.
//! 4. [`Output::Timeout`] ends the list. It says when the node wants to be
//!    called again.
//! 5. Wait for a datagram or for that time, whichever comes first. Read the network dry before you
//!    hand in [`Input::Timer`]. The node must know a heartbeat that is waiting
//!    before it judges the sender.
//! 6. Continue with step 2.
//!
//! The same in code, with two nodes that talk to each other through a variable:
//!
//! ```
//! use std::collections::VecDeque;
//! use std::net::SocketAddr;
//! use std::time::Duration;
//! use phi_node::ident::{Incarnation, NodeId};
//! use phi_node::proto::{Config, Input, Node, Output};
//! use phi_core::Timestamp;
//!
//! let addrs = [1, 2].map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
//! let mut now = Timestamp::ORIGIN;
//! let mut nodes = Vec::new();
//! for id in [1, 2] {
//!     let (name, start) = (format!("n{id}").parse()?, Incarnation::of_start(1));
//!     let config = Config::new(NodeId::from_bits(id), name, start, Duration::from_secs(1))?;
//!     nodes.push(Node::new(config, &[id as u8; 32], now)); // use real random bytes instead
//! }
//! nodes[1].handle(Input::Seeds(&addrs[..1]), now)?;
//!
//! let mut on_the_way = VecDeque::new();
//! for _ in 0..50 {
//!     let mut next = Timestamp::MAX;
//!     for (node, from) in nodes.iter_mut().zip(addrs) {
//!         next = next.min(loop {
//!             match node.poll_output() {
//!                 Output::Transmit { to, bytes } => on_the_way.push_back((from, to, bytes)),
//!                 Output::Event(event) => println!("{}: {:?}", event.name, event.liveness),
//!                 Output::Timeout(at) => break at,
//!                 _other => {} // see `Output` for the rest
//!             }
//!         });
//!     }
//!     if let Some((from, to, bytes)) = on_the_way.pop_front() {
//!         let receiver = if to == addrs[0] { &mut nodes[0] } else { &mut nodes[1] };
//!         receiver.handle(Input::Datagram { from, arrived: now, bytes: &bytes }, now)?;
//!     } else {
//!         now = next; // nothing to do before that
//!         for node in &mut nodes {
//!             node.handle(Input::Timer { read_until: now }, now)?;
//!         }
//!     }
//! }
//! assert_eq!(nodes[0].members().count(), 1);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! The example `own_driver` in the repository does it with real sockets and threads.
//!
//! # What is inside
//!
//! ```text
//! node         Input ──▶ the layer that it concerns ──▶ Output
//! session      opens datagrams; handshake, identity, keys
//! warnings     tells all members of a silence, before the verdict
//! witnesses    checks the host of an absent agent, and the ports of its services
//! links        measures and probes links, and reports bad ones
//! records      replicates what each member says about itself and its surroundings
//! detect       heartbeats, probes, accusations, verdicts
//! diagnose     why a member is down
//! membership   which claims are believed; turns changes into timers, gossip and events
//! send         messages, gossip, repair
//! context      time, own identity and health, timers, outputs
//! table        members, rings, tombstones, and a watch over each neighbour
//! ```
//!
//! Each layer calls only those below it. A function's parameters show what it may touch.
//! `docs/design/architecture.md` follows a datagram through the layers. `wait.rs` lists all that
//! can delay a verdict.

mod absent;
mod change;
mod config;
mod context;
mod deadlines;
mod detect;
mod diagnose;
#[cfg(test)]
mod fixture;
#[cfg(feature = "sim")]
mod invariant;
mod io;
mod leave_token;
mod links;
mod membership;
#[cfg(feature = "sim")]
pub(crate) mod mocks;
mod node;
mod records;
mod rng;
mod send;
mod session;
mod state;
mod stats;
mod table;
mod timing;
mod wait;
mod warnings;
mod watch;
mod witnesses;

pub use crate::seal::{Key, ParseKeyError, Ring, RingError};
pub use crate::wire::{
    Cause, Identity, Interval, Labels, LabelsError, Reason, Stall, Staller, Values,
};
pub use config::{Config, Detection, MembersMax, ModelKind, NodeConfigError, Observers, Profile};
pub use context::{Extension, Patience};
pub use io::{Change, Event, Input, Majority, NotDrained, Output, Standing};
pub use node::{Confirmation, Leave, Node};
pub use state::{Liveness, State};
pub use stats::{DropReason, Stats};
pub(crate) use table::Ending;
pub use table::Member;
pub use warnings::Suspicion;

pub(crate) use absent::Absent;
#[cfg(feature = "sim")]
pub(crate) use config::Safeguards;
pub(crate) use config::{FORGET_AFTER, MEMBERS_PER_ADDRESS, Safeguard};
#[cfg(feature = "sim")]
pub(crate) use context::WaitChange;
pub(crate) use io::{
    Fault, ForgetError, Heard, InternalInput, InternalOutput, LISTENED_MAX, Memory, SEEDS_MAX,
    SeedState,
};
#[cfg(feature = "sim")]
pub(crate) use membership::TOMBSTONES_KEPT;
pub(crate) use membership::{FORGET_EPHEMERAL, Inventories, Inventory, Setup};
#[cfg(feature = "sim")]
pub(crate) use node::CONFIRMATION_WAIT;
#[cfg(test)]
pub(crate) use node::test_network;
pub(crate) use node::{LeaveStep, NodeControl};
pub(crate) use records::Reading;
#[cfg(any(feature = "sim", feature = "testing"))]
pub(crate) use rng::Rng;
pub(crate) use send::{BACKOFF_MAX, UnknownKey};
#[cfg(feature = "sim")]
pub(crate) use table::rings::Rings;
#[cfg(feature = "sim")]
pub(crate) use wait::{Step, WaitReason};
pub(crate) use warnings::RecentWarnings;
#[cfg(feature = "sim")]
pub(crate) use watch::Gauge;
pub(crate) use watch::Watch;
pub(crate) use witnesses::reach;
pub(crate) use witnesses::results::{CheckResults, is_uncheckable};
pub(crate) use witnesses::{LATE_DATAGRAMS_WINDOW, recheck_spacing};

/// The part of [`crate::internal`] that is defined here.
pub(crate) mod internal {
    pub use super::config::{
        Arrivals, CLUSTER_DEFAULT, FORGET_AFTER, MEMBERS_PER_ADDRESS, Safeguard, Safeguards,
        WindowStorage,
    };
    pub use super::io::{
        EventDetail, Fault, ForgetError, Heard, InternalInput, InternalOutput, LISTENED_MAX,
        Memory, REMEMBERED_MAX, SEEDS_MAX, SeedState,
    };
    pub use super::membership::departures::forget::EXPIRED_MAX;
    pub use super::membership::{START_MAX, Setup};
    #[cfg(feature = "sim")]
    pub use super::mocks::{Mocks, Transmit};
    pub use super::node::{CONFIRMATION_WAIT, NodeControl};
    pub use super::send::UnknownKey;
    pub use super::state::AWAY_MAX;
    pub use super::warnings::RecentWarnings;
}
