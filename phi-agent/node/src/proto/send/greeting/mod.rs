//! Says hello at the addresses where members may be, until they answer with a handshake.
//!
//! When `web3` starts, it knows only the address of its *seed* `web1`, through which it is
//! configured to join. From `web1` it learns the addresses of all other members, and must send each
//! a *hello*, the first message of a handshake. Some of those are dead, and a liar may have
//! invented others, so only seeds are tried forever.
//!
//! - [`contacts`] keeps the addresses and their retries, and [`hello`] sends to them.
//! - [`addresses`] limits how many new addresses are contacted at a time.
//! - [`storm`] relieves a seed when a whole fleet starts at once.
//! - [`join`] decides when this node has joined.
//! - [`answers`], [`keys`] and [`refusals`] tell the operator why a handshake fails.

pub(crate) mod addresses;
pub(super) mod answers;
pub(super) mod contacts;
pub(crate) mod hello;
pub(crate) mod join;
pub(super) mod keys;
pub(super) mod refusals;
pub(crate) mod storm;
