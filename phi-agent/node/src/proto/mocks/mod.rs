//! Imitates thousands of members around one real agent, to measure what a large cluster costs it.
//!
//! How much memory and CPU time does `web1` need among 10,000 members? One machine cannot run that
//! many agents. So one process plays all the others. Each *mock* has its own address, identity and
//! published data, and encrypts its datagrams. The mocks share one table of members, and send
//! nothing to each other, so they cannot show how a cluster converges.
//!
//! [`mock`] is one member, [`crowd`] sends what the mocks send unasked, and [`answers`] replies to
//! the agent.

mod answers;
mod crowd;
mod mock;
#[cfg(test)]
mod tests;

pub use crowd::{Mocks, Transmit};
