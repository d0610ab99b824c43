//! The record of outages. It only reads what the agent knows, so nothing else depends on it.
//!
//! ```text
//! agent ─▶ look ─▶ recorder ─▶ files ─▶ report
//! ```
//!
//! `look`, `recorder` and `report` read neither a clock nor the disk. `keeper` drives them.

mod files;
mod keeper;
mod look;
mod recorder;
mod report;
#[cfg(test)]
mod tests;
mod track;
mod unseen;

pub(crate) use keeper::Record;
