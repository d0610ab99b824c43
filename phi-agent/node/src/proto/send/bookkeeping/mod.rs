//! What this node remembers about its own sending. Nothing here sends: the other modules of this
//! layer read and update it.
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
