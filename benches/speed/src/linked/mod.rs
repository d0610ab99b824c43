//! The φ accrual failure detectors of other projects, linked as crates and driven with the caller's
//! clock: one file each.
//!
//! The command `accuracy` shows their known errors. They are not repaired here. To add a crate,
//! write its file, declare it here and add one line to [`visit`].

mod lazily;
mod phi_accrual;
mod phi_accrual_failure_detector;
mod phi_detector;

pub use self::phi_accrual_failure_detector::{
    PhiAccrualFailureDetector, PhiAccrualFailureDetectors,
};
pub use self::phi_detector::PhiDetector;

use crate::interface::Visitor;

/// Calls `visitor` with the detector of each crate, in the order of tables.
pub fn visit(visitor: &mut impl Visitor) {
    visitor.visit::<PhiAccrualFailureDetector>();
    visitor.visit::<PhiDetector>();
    visitor.visit::<phi_accrual::PhiAccrual>();
    visitor.visit::<lazily::Lazily>();
}
