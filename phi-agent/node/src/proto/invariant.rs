//! Reports a broken invariant: something that must hold in a node after each input.
//!
//! If a defect leaves the state of `web1` inconsistent, the wrong verdict may come minutes later,
//! or only in a run with other random numbers. So the simulator checks the invariants in every
//! build, and a failure names the invariant and the member.

use crate::ident::NodeId;

/// An invariant that does not hold. It is always a defect of this crate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Broken {
    pub(crate) invariant: &'static str,
    /// The member for which it does not hold, if it is about one.
    pub(crate) member: Option<NodeId>,
}

pub(super) const fn ensure(holds: bool, invariant: &'static str) -> Result<(), Broken> {
    if holds { Ok(()) } else { Err(Broken { invariant, member: None }) }
}

pub(super) const fn ensure_for(
    id: NodeId,
    holds: bool,
    invariant: &'static str,
) -> Result<(), Broken> {
    if holds { Ok(()) } else { Err(Broken { invariant, member: Some(id) }) }
}
