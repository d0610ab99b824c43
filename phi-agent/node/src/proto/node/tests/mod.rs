//! Whole nodes whose setup is wrong, or changes.

mod advertise;
mod history;
mod majority;
mod moves;
mod nat;
mod reroute;
