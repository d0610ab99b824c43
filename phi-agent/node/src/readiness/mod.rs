//! The one answer to "may I answer?": whether this agent is up to date enough to give a list, a
//! verdict or a tenure.
//!
//! ```text
//! questions      what each kind of answer needs
//! delay          names each rule that can delay the answer *failed*
//! freshness      what the agent may have missed in a stall, a suspend or a minority
//! catch_up       whether it has caught up since its start, or since a cut
//! unheard        the members that it lists as up only on the word of others
//! records        when a failure in the record of another member counts
//! confirmation   the proof that a lost host is not just beyond a partition
//! tenure         whether an embedded member may own work
//! ```
//!
//! The engine owns the state: one [`Tracker`], and a [`TenureWatch`] if it is embedded.

mod catch_up;
mod confirmation;
mod delay;
mod freshness;
mod questions;
mod records;
mod tenure;
mod tracker;
mod unheard;

pub use catch_up::Stale;
pub(crate) use confirmation::Loss;
pub use delay::Delay;
pub(crate) use freshness::STALL_LONG;
pub(crate) use questions::Readiness;
pub(crate) use records::{delay_of_record, failures_count_from, may_be_gone, unsettled_for};
pub(crate) use tenure::{Conditions, TenureWatch};
pub(crate) use tracker::Tracker;
