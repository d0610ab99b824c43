//! The list of members for another program.

use std::collections::BTreeSet;

use crate::api::view::MemberView;
use crate::proto::Liveness;

/// Returns lines for `/etc/hosts`: addresses and names, without members that have left.
pub(super) fn hosts(members: &[MemberView]) -> String {
    let there = members.iter().filter(|member| member.state != Liveness::Left);
    // A host that has not met any other does not know its address yet.
    let known = there.filter(|member| !member.addr.ip().is_unspecified());
    let lines: BTreeSet<(&str, String)> = known
        .filter(|member| member.name.is_host_name())
        .map(|member| (member.name.as_str(), format!("{}\t{}\n", member.addr.ip(), member.name)))
        .collect();
    lines.into_iter().map(|(_, line)| line).collect()
}
