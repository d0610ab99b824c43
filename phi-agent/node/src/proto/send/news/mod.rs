//! Spreads rumors. When `web1` learns that `db1` is down, it tells its neighbours at once, and then
//! repeats the news in a few messages that it sends anyway.
//!
//! [`gossip`] keeps the rumors that are still on their way, and [`broadcast`] sends them.

pub(crate) mod broadcast;
pub(super) mod gossip;
