//! Decides which reported members enter this node's table of members.
//!
//! If `web1` believed each report, one faulty member could invent hundreds of others, and take the
//! majority away from the real ones. So a new `db7` must answer `web1` itself, or two members must
//! report it.
//!
//! - [`learn`] applies that rule to each report, and [`sources`] remembers who has reported whom.
//! - [`single_source`] has the exception for members that only one other member reaches.
//! - [`inquiry`] lets an unknown member answer before this node adopts a verdict about it.

pub(super) mod inquiry;
pub(crate) mod learn;
pub(super) mod single_source;
pub(super) mod sources;
