//! Goal: `phi beat` tells the truth about real processes, and they do not notice it.
//!
//! Each test has its own agent. Some programs need `python3`, and some tests need root.
#![expect(clippy::expect_used, reason = "a test may fail with a panic")]

mod agents;
mod checks;
mod declared_jobs;
pub(crate) mod host;
mod invisible;
mod jobs;
mod kills;
mod routing;
mod shutdown;
mod trees;
mod watchdog;
