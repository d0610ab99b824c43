//! Tests of the protocol in simulated time. Each module states its goal.
#![expect(clippy::expect_used, reason = "tests build only valid values")]

mod absent;
mod addresses;
mod faults;
mod hostile;
mod identity;
mod protocol;
mod sealed;
mod standing;
mod told;
mod turnover;
mod unlike;
mod world;
