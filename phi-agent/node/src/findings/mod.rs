//! Findings: the host, link or zone that is bad although no member is down, or why many are.
//!
//! ```text
//! link reports ─▶ signs ─┐
//! members that are down ─┼─▶ evidence ─▶ candidates ─▶ explain ─▶ causes ─▶ board
//! failures ─▶ flaps ─────┘
//! ```
//!
//! Like the protocol, this module reads no clock and does no IO. No verdict depends on it.
#![expect(clippy::exhaustive_enums, reason = "only the program `phi` matches them")]

mod board;
mod candidates;
mod causes;
mod evidence;
mod explain;
mod finding;
mod flaps;
mod map;
mod matrix;
mod signs;

pub(crate) use board::Board;
pub use board::FindingEvent;
#[cfg(feature = "sim")]
pub(crate) use candidates::could_be_named;
pub use finding::{Direction, Finding, Hint, Kind, Subject, Who, is_place};
pub use matrix::{Cell, Group, Matrix};
