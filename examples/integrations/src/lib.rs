//! `phi-core` with openraft, tonic, Prometheus and chitchat. Each file is one integration.

pub mod election;
pub mod endpoints;
pub mod gossip;
pub mod metric;
