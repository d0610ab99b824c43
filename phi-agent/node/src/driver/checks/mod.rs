//! Health checks over TCP: of silent hosts, and of the services on this host.

mod bare_connect;
pub(super) mod connects;
pub(super) mod health;
