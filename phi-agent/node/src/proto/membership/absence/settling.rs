//! Says how long it takes to tell the death of one member from the start of a partition.
//!
//! A partition cuts `web1` off from most members, and `db1` is the first that it declares down. The
//! other verdicts come one by one, and until then `web1` still sees a majority. Rules that drop
//! `db1` therefore wait for this time.

use std::time::Duration;

use crate::proto::context::Context;
use crate::proto::table::Member;
use crate::proto::timing;

/// Returns how long after the verdict about `member` all other verdicts of a partition are in.
pub(super) fn settles_in(member: &Member, cx: &Context) -> Duration {
    let patience = cx.me.config().detection.patience(member.interval);
    patience.saturating_add(timing::SETTLING_PERIOD.of(cx.me.interval()))
}
