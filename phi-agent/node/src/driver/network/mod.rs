//! The network: the UDP socket, the addresses of this host, and datagrams that cannot leave.

pub(super) mod interfaces;
pub(super) mod overflow;
pub(super) mod routes;
pub(super) mod socket;
pub(super) mod unsent;
