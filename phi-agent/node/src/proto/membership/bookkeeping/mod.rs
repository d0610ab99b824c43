//! What this node has collected for the decisions of this layer.
//!
//! [`sources`] remembers who has reported which unknown member, and [`inquiry`] the unknown members
//! that may still answer before they count as down. [`tally`] has the answers that show that this
//! node reaches most members, and [`quorum`] says since when it does.

pub(super) mod inquiry;
pub(super) mod quorum;
pub(super) mod sources;
pub(super) mod tally;
