//! How long it takes until the loss of a member is known for what it is.

use std::time::Duration;

use crate::proto::context::Context;
use crate::proto::table::Member;
use crate::proto::timing;

/// Returns how long after the verdict about `member` the other verdicts of a partition are in. They
/// come one by one, and until then a minority still sees a majority.
pub(super) fn settles_in(member: &Member, cx: &Context) -> Duration {
    let patience = cx.me.config().detection.patience(member.interval);
    patience.saturating_add(timing::SETTLED.of(cx.me.interval()))
}
