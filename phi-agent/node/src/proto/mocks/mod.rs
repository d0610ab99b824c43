//! Thousands of mock members around one real agent, to measure what a large cluster costs it.
//!
//! Each has its own address, session and record, and seals its datagrams. They share one table, and
//! send nothing to each other. So they cannot show how a cluster converges.

mod answers;
mod crowd;
mod mock;
#[cfg(test)]
mod tests;

pub use crowd::{Mocks, Transmit};
