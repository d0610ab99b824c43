//! Holds how this node reaches a member.
//!
//! The address at which the cluster lists `db1` is not always the one that works from `web1`: `db1`
//! may have two networks, or be behind NAT. So `web1` keeps the address that the datagrams of `db1`
//! really come from, and the result of their handshake at that address.

use std::net::SocketAddr;

use phi_core::Timestamp;

use super::seals::SessionTokens;
use crate::ident::Incarnation;

/// The path to the process of one member.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(crate) struct Path {
    /// The address that its datagrams come from, and where this node sends its own.
    pub(crate) source: SocketAddr,
    /// The incarnation in which the member came to its address. Of two reported addresses, the one
    /// with the later incarnation counts.
    pub(crate) addr_incarnation: Incarnation,
    /// When this node learned of its process at this address, or completed a handshake with it
    /// there.
    pub(crate) introduced: Timestamp,
    /// When this node sent the newest question that the member has answered directly.
    pub(crate) answered: Option<Timestamp>,
    /// The tokens that its process and this node show each other. `None` until their handshake.
    pub(crate) tokens: Option<SessionTokens>,
    /// Whether others have reported a later address since the last handshake.
    pub(crate) may_have_moved: bool,
    /// Whether its operator names its address, as with mapped ports.
    pub(crate) advertises: bool,
    /// Whether `source` is a service address, which the network translates to the listed one.
    pub(crate) is_translated: bool,
}

impl Path {
    /// Returns a path on which no handshake has happened yet.
    pub(super) const fn new(
        source: SocketAddr,
        addr_incarnation: Incarnation,
        now: Timestamp,
    ) -> Self {
        Self {
            source,
            addr_incarnation,
            introduced: now,
            answered: None,
            tokens: None,
            may_have_moved: false,
            advertises: false,
            is_translated: false,
        }
    }
}
