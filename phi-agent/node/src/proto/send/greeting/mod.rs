//! Contacts the addresses where members may be, until they complete a handshake.
//!
//! When `web3` starts, it knows only its *seed* `web1`, through which it is configured to join.
//! From `web1` it learns the addresses of all other members, and must send each a *hello*, which
//! begins a handshake. Some of those are dead, and a liar may have invented others, so `web3`
//! retries only its seeds without a time limit.
//!
//! [`hello`] sends the hellos, and [`storm`] relieves a seed when a whole fleet starts at once.

pub(crate) mod hello;
pub(crate) mod storm;
