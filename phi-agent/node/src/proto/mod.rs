//! The protocol of one member, without IO: it reads no clock, no socket and no random numbers.
//!
//! [The crate page](crate) shows how to drive a [`Node`]. This page shows what is inside:
//!
//! ```text
//! node         Input ──▶ the layer that it concerns ──▶ Output
//! session      opens datagrams; handshake, identity, keys
//! hosts        checks the host of an absent agent, and the ports of its services
//! links        measures and probes links, and complains about bad ones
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
//! `docs/architecture.md` follows a datagram through the layers.

mod change;
mod config;
mod context;
mod deadlines;
mod detect;
mod diagnose;
mod farewell;
#[cfg(test)]
mod fixture;
mod hosts;
mod io;
mod links;
mod membership;
#[cfg(feature = "sim")]
#[doc(hidden)]
pub mod mocks;
mod node;
mod pace;
mod records;
mod rng;
mod send;
mod session;
mod state;
mod stats;
mod table;
mod watch;

pub use config::{
    Arrivals, CLUSTER_DEFAULT, Config, Detection, FORGET_AFTER, MEMBERS_PER_ADDRESS, MembersMax,
    ModelKind, NodeConfigError, Observers, Places, Profile, Safeguard, Safeguards,
};
pub use context::Patience;
pub(crate) use hosts::results::{CheckResults, is_check_blocked};
pub use io::{
    Change, Event, Fault, ForgetError, Heard, Input, LISTENED_MAX, Majority, Memory, NotDrained,
    Output, REMEMBERED_MAX, SEEDS_MAX, SeedState, Standing,
};
pub use node::Node;
#[cfg(test)]
pub(crate) use node::test_network;
pub(crate) use records::Reading;
#[cfg(feature = "sim")]
pub(crate) use rng::Rng;
pub use send::UnknownKey;
pub use state::{AWAY_MAX, Liveness, State};
pub use stats::{DropReason, Stats};
pub use table::{Member, Seals};
pub use watch::{Counts, Watch};
