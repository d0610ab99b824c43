//! Remembers what this node has sent and still has to send, so that it can retry without flooding.
//!
//! When `web3` joins 1,000 members, it must send each a *hello*, which begins a handshake, and ask
//! some for their table of members. Any datagram can be lost, and too many at once would overflow
//! the receivers. The types here keep the queues, retries and limits for that. They send nothing:
//! the other modules of `send` read and update them.
//!
//! - Addresses that get hellos: [`contacts`] has their retries, [`addresses`] limits the new ones,
//!   and [`join`] decides when this node has joined.
//! - Why a handshake fails, for the operator: [`answers`], [`keys`] and [`refusals`].
//! - Rumors that are still on their way: [`gossip`].
//! - Ways around broken links: [`detours`] has the members that have probed for this node, and
//!   [`routes`] those from which news of a silent member has come.
//! - Requests for other members' tables: [`pulls`] schedules them, [`transfers`] has unfinished
//!   answers, and [`budget`] limits those together with the hellos.

pub(crate) mod addresses;
pub(super) mod answers;
pub(super) mod budget;
pub(super) mod contacts;
pub(super) mod detours;
pub(super) mod gossip;
pub(crate) mod join;
pub(super) mod keys;
pub(super) mod pulls;
pub(super) mod refusals;
pub(super) mod routes;
pub(super) mod transfers;
