//! Tests of whole nodes in simulated time. Each module states its goal.

mod absent;
mod addresses;
mod advertise;
#[cfg(feature = "sim")]
mod expiry;
mod faults;
mod heirs;
mod history;
mod hostile;
mod identity;
mod majority;
mod moves;
mod nat;
mod partial;
mod protocol;
mod reported;
mod reroute;
mod retries;
mod sealed;
mod single_source;
mod standing;
mod turnover;
mod unlike;
mod versions;
