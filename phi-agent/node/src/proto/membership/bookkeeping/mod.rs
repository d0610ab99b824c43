//! Keeps the reports and answers that this node collects until they are enough for a decision.
//!
//! One message rarely settles a question about membership. `web1` believes in a new `db7` only
//! after a second report, and knows that it reaches most members only after many answers.
//!
//! [`sources`] remembers who has reported which unknown member, and [`inquiry`] the unknown members
//! that may still answer before they count as down. [`tally`] has the answers that show that this
//! node reaches most members, and [`quorum`] says since when it does.

pub(super) mod inquiry;
pub(super) mod quorum;
pub(super) mod sources;
pub(super) mod tally;
