//! The detectors that are timed: their interface, and those of other projects.
//!
//! To add a detector, write its type and add one line to the list in [`models`](crate::models), or
//! in `linked` for another project's crate.

pub use crate::interface::*;

/// Calls `visitor` with the detector of each linked crate. Without the feature `rivals`, this does
/// nothing.
#[cfg_attr(not(feature = "rivals"), expect(unused_variables, reason = "no crate is linked"))]
pub fn visit_linked(visitor: &mut impl Visitor) {
    #[cfg(feature = "rivals")]
    crate::linked::visit(visitor);
}
