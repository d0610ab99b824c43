//! Tests of the protocol that need no socket and no program. They share one binary, because each
//! binary costs build time.

mod model;
mod node;
mod sim;
mod wire;
