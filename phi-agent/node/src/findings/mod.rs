//! Findings: the host, link or zone that is bad although no member is down, or why many are.
//!
//! ```text
//! complaints of all members ─┐
//! members that are down ─────┼─▶ evidence ─▶ explain ─▶ board ─▶ findings and their events
//! repeated failures ─────────┘
//! ```
//!
//! Like the protocol, this module reads no clock and does no IO. No verdict depends on it.
#![expect(clippy::exhaustive_enums, reason = "only the program `phi` matches them")]

mod board;
mod evidence;
mod explain;
mod finding;
mod flaps;
mod map;
mod matrix;

pub(crate) use board::Board;
pub use board::FindingEvent;
pub use finding::{Direction, Finding, Kind, Subject, Who};
pub use matrix::{Cell, Matrix};
