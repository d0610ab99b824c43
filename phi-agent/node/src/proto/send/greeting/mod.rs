//! Says hello at the addresses where members may be, until they answer with a handshake.
//!
//! When `web3` starts, it knows only the address of its seed `web1`. From `web1` it learns the
//! addresses of all other members, and must contact each. Some of those are dead, and a liar may
//! have invented others, so this node retries only its seeds without a time limit.
//!
//! [`hello`] sends the hellos, and [`storm`] relieves a seed when a whole fleet starts at once.

pub(crate) mod hello;
pub(crate) mod storm;
