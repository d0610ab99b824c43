//! The list of members or of services for another program.

use std::collections::{BTreeMap, BTreeSet};

use phi_node::internal::proto::Liveness;

use crate::api::view::MemberView;
use crate::views::services::ServiceView;

/// Any user can name a service. This ending keeps the name apart from all real ones.
const DOMAIN: &str = "phi.internal";
/// The longest part of a name in the DNS (bytes).
const LABEL_BYTES_MAX: usize = 63;

/// Returns lines for `/etc/hosts`: addresses and names, without members that have left, and those
/// whose address means something only on another host.
pub(super) fn hosts(members: &[MemberView]) -> String {
    let there = members.iter().filter(|member| member.state != Liveness::Left);
    let there = there.filter(|member| !member.single_source);
    // A host that has not met any other does not know its address yet.
    let known = there.filter(|member| !member.addr.ip().is_unspecified());
    let lines: BTreeSet<(&str, String)> = known
        .filter(|member| member.name.is_host_name())
        .map(|member| (member.name.as_str(), format!("{}\t{}\n", member.addr.ip(), member.name)))
        .collect();
    lines.into_iter().map(|(_, line)| line).collect()
}

/// Returns a `page` of metrics without the series about other members than these.
pub(super) fn metrics_of(members: &[MemberView], page: &str) -> String {
    let names: BTreeSet<&str> = members.iter().map(|member| member.name.as_str()).collect();
    let is_wanted = |line: &&str| {
        // A name has no character that would be escaped, and is the first label of its series.
        let member = line.split_once("{member=\"").and_then(|(_, rest)| rest.split_once('"'));
        member.is_none_or(|(name, _)| names.contains(name))
    };
    page.split_inclusive('\n').filter(is_wanted).collect()
}

/// Returns lines for a hosts file: the address and the name of each instance that `is_listed`.
pub(super) fn service_hosts(
    all: &[ServiceView],
    is_listed: impl Fn(&ServiceView) -> bool,
) -> String {
    // The DNS ignores case, so `WEB` of another user could stand in for `web`. Only the spelling
    // that sorts last counts, which prefers lower case.
    let mut spellings: BTreeMap<String, &str> = BTreeMap::new();
    for name in all.iter().map(|it| it.service.as_str()) {
        let spelling = spellings.entry(name.to_ascii_lowercase()).or_default();
        *spelling = name.max(*spelling);
    }
    let entry = |it: &ServiceView| {
        let name = it.service.as_str().to_ascii_lowercase();
        let ip = it.ip;
        let owns_name = is_dns_name(&name) && spellings.get(&name) == Some(&it.service.as_str());
        // A host that has not met any other may not know its address yet.
        (owns_name && !ip.is_unspecified()).then_some((name, ip))
    };
    let meant = all.iter().filter(|it| is_listed(it));
    let entries: BTreeSet<_> = meant.filter_map(entry).collect();
    let lines: Vec<_> =
        entries.iter().map(|(name, ip)| format!("{ip}\t{name}.{DOMAIN}\n")).collect();
    lines.concat()
}

/// Returns whether resolvers accept the name of a service. Its characters are always legal.
fn is_dns_name(name: &str) -> bool {
    name.split('.').all(|label| {
        (1..=LABEL_BYTES_MAX).contains(&label.len())
            && !label.starts_with('-')
            && !label.ends_with('-')
    })
}
