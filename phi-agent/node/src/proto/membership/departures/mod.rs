//! Carries out the ways in which a member goes, and finds the members again after a restart.
//!
//! When `db1` stops as planned, [`leave`] tells the others, so that they raise no alarm. When it is
//! permanently gone, [`forget`] removes it. After a restart, [`memory`] brings the members back
//! from the disk, and [`search`] tries their last addresses.

pub(crate) mod forget;
pub(crate) mod leave;
pub(crate) mod memory;
pub(crate) mod search;
