//! Finds the member that a request names.

use phi_node::ident::{Name, NodeId};
use phi_node::internal::driver::{MemberObservation, SelfObservation};
use phi_node::internal::proto::Liveness;

use super::problem::Problem;
use super::value::is_id;

/// Returns a test for all members that this module could find or suggest for `name_or_id`. The
/// agent then need not copy the others.
pub(super) fn candidates(name_or_id: &str) -> impl Fn(NodeId, &Name) -> bool + use<> {
    let text = name_or_id.to_owned();
    let whole_id = text.parse::<NodeId>().ok();
    let may_be_id = text.bytes().all(|byte| byte.is_ascii_hexdigit());
    move |id, name| {
        let has_id = whole_id == Some(id) || may_be_id && is_id(&text, &id.to_string());
        has_id || name.is(&text) || is_same_host(name, &text)
    }
}

/// Returns the member with this name, this id, or an id that begins like this.
///
/// If several members have the name, one that is present is meant, or else one that is missed.
pub(super) fn find<'a>(
    members: &'a [MemberObservation],
    name_or_id: &str,
) -> Result<&'a MemberObservation, Problem> {
    find_first(members, name_or_id, |member| match member.liveness {
        Liveness::Up | Liveness::Suspect => 0,
        Liveness::Down => 1,
        Liveness::Away => 2,
        Liveness::Left => 3,
    })
}

/// The same for a request to forget a member. It means one that is gone.
pub(super) fn find_gone<'a>(
    members: &'a [MemberObservation],
    name_or_id: &str,
) -> Result<&'a MemberObservation, Problem> {
    find_first(members, name_or_id, |member| match member.liveness {
        Liveness::Down | Liveness::Away => 0,
        Liveness::Left => 1,
        Liveness::Up | Liveness::Suspect => 2,
    })
}

/// Returns a better answer than "no such member" for one from before the start of the agent.
pub(super) fn explain(problem: Problem, agent: &SelfObservation) -> Problem {
    let Problem::NoSuchMember { name, .. } = &problem else { return problem };
    let before = agent.detail.not_met.iter().find(|(known, _)| known.is(name));
    let before = before.map(|(name, addr)| Problem::NotMet { name: name.clone(), addr: *addr });
    before.unwrap_or(problem)
}

/// The same for a request to forget a member. The answer names the flag that makes it succeed.
pub(super) fn explain_not_forgotten(problem: Problem, agent: &SelfObservation) -> Problem {
    let problem = explain(problem, agent);
    let Problem::NotMet { name, addr } = problem else { return problem };
    Problem::OnlyRemembered { name, addr }
}

/// Returns a name that differs from `wanted` only in letter case or domain.
fn similar(members: &[MemberObservation], wanted: &str) -> Option<Name> {
    let names = members.iter().map(|member| &member.name);
    let same_host = names.filter(|name| is_same_host(name, wanted));
    same_host.min_by_key(|name| !name.as_str().eq_ignore_ascii_case(wanted)).cloned()
}

fn is_same_host(name: &Name, wanted: &str) -> bool {
    let [host, wanted] = [name.as_str(), wanted].map(|text| text.split('.').next().unwrap_or(text));
    host.eq_ignore_ascii_case(wanted)
}

/// Returns the member with the lowest `rank` that has this name.
fn find_first<'a, R: Ord>(
    members: &'a [MemberObservation],
    name_or_id: &str,
    rank: impl Fn(&MemberObservation) -> R,
) -> Result<&'a MemberObservation, Problem> {
    if let Ok(id) = name_or_id.parse::<NodeId>()
        && let Some(member) = members.iter().find(|member| member.id == id)
    {
        return Ok(member);
    }
    let named = || members.iter().filter(|member| member.name.is(name_or_id));
    let lowest = named().map(&rank).min();
    let found: Vec<_> = named().filter(|member| Some(rank(member)) == lowest).collect();
    let by_id = || members.iter().filter(|member| is_id(name_or_id, &member.id.to_string()));
    let found = if found.is_empty() { by_id().collect() } else { found };
    match found.as_slice() {
        [] => Err(Problem::NoSuchMember {
            name: name_or_id.chars().take(64).collect(),
            similar: similar(members, name_or_id),
        }),
        [only] => Ok(only),
        several => {
            let ids = several.iter().map(|member| (member.id.to_string(), member.addr)).collect();
            Err(Problem::AmbiguousName { name: name_or_id.to_owned(), ids })
        }
    }
}
