//! Decides which reported members enter this node's table of members.
//!
//! If `web1` believed each report, one faulty member could invent hundreds of others, and take the
//! majority away from the real ones. So a new `db7` must answer `web1` itself, or two members must
//! report it.
//!
//! [`learn`] applies that rule to each report. [`lookup`] asks others about absent members.

pub(crate) mod learn;
pub(crate) mod lookup;
