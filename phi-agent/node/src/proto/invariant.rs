//! What must hold in a node after each input. The simulator checks that in every build.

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
