//! Keys that others use and this host lacks, as problems, or as a note while the key is changed.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use phi_node::internal::proto::Liveness;

use super::problem::{Kind, Problem};
use super::words::{address, argument, few};
use crate::views::change::WhyView;
use crate::views::keys::UnknownKeyView;
use crate::views::own::SelfView;
use crate::views::terms::Reason;
use crate::views::value::short_id;
use crate::views::view::{MemberView, MembersView};

/// An unknown key is a problem for this long (s). Members try their newest key each ten intervals.
const RECENT_S: f64 = 15.0;

/// An agent that leaves says so for less than this time (s).
const GRACEFUL_LEAVE_S: f64 = 2.0;

/// A change of the key that takes longer was probably abandoned halfway (s).
const CHANGE_MAX_S: f64 = 3_600.0;

/// An agent that starts tries its newest key first, and the older ones within this time (s).
const OLDER_KEYS_S: f64 = 2.0;

/// Returns whether this key is still in use, as far as this host knows.
fn is_recent(key: &UnknownKeyView) -> bool {
    key.age_s < RECENT_S
}

/// Returns what is wrong with the key of this member, which is not up, and what to do.
pub(super) fn wrong_key(member: &MemberView, own: &SelfView) -> Option<(String, String)> {
    let reason = member.why.as_ref().and_then(WhyView::reason);
    let is_late = member.state == Liveness::Away
        || matches!(reason, Some(Reason::DidNotReturn | Reason::Missing));
    // One that was away may have come back with this key at any time. For another one, the key
    // explains nothing if it was seen long before.
    let is_reason = |key: &UnknownKeyView| {
        is_late || key.age_s < member.state_age_s.unwrap_or_default() + RECENT_S
    };
    let mut keys = own.unknown_keys.iter();
    let key = keys.find(|key| key.from == member.addr && is_reason(key))?;
    let name = member.name.as_str();
    let advice = if own.is_connected() || key.is_plaintext() {
        // Only the settings of that host show whether it still belongs to this cluster.
        let forget = argument(member).unwrap_or_else(|| short_id(&member.id));
        format!(
            "run `phi` on {name}: it says which key it needs; if that host has moved to another \
             cluster: phi forget {forget}"
        )
    } else {
        fetch_unless_moved(name, own)
    };
    Some((lacks(key, name), advice))
}

/// Returns whether the member has left, and used this key only before that, or to announce its
/// leave.
fn used_before_it_left(key: &UnknownKeyView, member: &MemberView) -> bool {
    member.state == Liveness::Left
        && key.age_s + GRACEFUL_LEAVE_S > member.state_age_s.unwrap_or(0.0)
}

fn is_seed(addr: SocketAddr, own: &SelfView) -> bool {
    own.seeds.iter().any(|seed| seed.seed == addr.to_string())
}

/// Returns whether a member was at this address before the last start.
fn is_remembered(addr: SocketAddr, own: &SelfView) -> bool {
    own.not_met.iter().any(|member| member.addr == addr)
}

/// Returns whether this seed is silent because it has another key.
pub(super) fn explains(seed: &str, own: &SelfView) -> bool {
    own.unknown_keys.iter().any(|key| is_recent(key) && key.from.to_string() == seed)
}

/// Returns the keys that others use now and this host lacks. They explain why it hears nothing.
pub(super) fn problems(view: &MembersView, own: &SelfView) -> Vec<Problem> {
    // A host whose cable is out heard other keys only before that.
    let is_reason = |key: &UnknownKeyView| own.is_connected() || key.age_s < own.standing_age_s;
    let mut by_id: BTreeMap<&str, Vec<&UnknownKeyView>> = BTreeMap::new();
    let recent = own.unknown_keys.iter().filter(|key| is_recent(key) && is_reason(key));
    for key in recent.filter(|key| !is_harmless(key, view, own)) {
        by_id.entry(&key.id).or_default().push(key);
    }
    by_id.into_values().filter_map(|uses| problem(&uses, view, own)).collect()
}

/// Says that members use a key which this host has not got yet, as they do while it is changed.
pub(super) fn note(view: &MembersView, own: &SelfView) -> Option<String> {
    let harmless = own.unknown_keys.iter().filter(|it| is_recent(it) && is_harmless(it, view, own));
    let user = |key: &UnknownKeyView| {
        view.members.iter().find(|it| it.addr == key.from && it.state.is_present())
    };
    let names: BTreeSet<&str> = harmless.filter_map(user).map(|it| it.name.as_str()).collect();
    (!names.is_empty()).then(|| {
        format!(
            "This host lacks the newest key of {}. To finish the change of the key, copy that file \
             to this host, then: systemctl reload phi",
            few(&Vec::from_iter(names))
        )
    })
}

/// Returns whether this use of a key is a normal part of changing it: the change is recent, and the
/// sender is not shut out.
fn is_harmless(key: &UnknownKeyView, view: &MembersView, own: &SelfView) -> bool {
    let is_refused = key.refused_s >= Some(OLDER_KEYS_S);
    // Two members without a common key stay up for each other as long as a third one vouches.
    let is_unheard = view.members.iter().any(|it| it.addr == key.from && it.link_fault.is_some());
    own.is_connected() && !is_refused && !is_unheard && key.in_use_s < CHANGE_MAX_S
}

/// Returns the problem of one key that this host lacks.
fn problem(uses: &[&UnknownKeyView], view: &MembersView, own: &SelfView) -> Option<Problem> {
    let is_connected = own.is_connected();
    let member_at = |addr| view.members.iter().find(|member| member.addr == addr);
    // If a member is down, its own problem says so. One that has left needs no key any more.
    let is_explained = |key: &UnknownKeyView| {
        let member = member_at(key.from).filter(|_| is_connected);
        member.is_some_and(|it| it.state.is_accused() || used_before_it_left(key, it))
    };
    let uses: Vec<_> = uses.iter().filter(|key| !is_explained(key)).collect();
    let key = uses.first()?;
    let name = |addr| member_at(addr).map_or_else(|| address(addr), |it| it.name.to_string());
    let names: Vec<String> = uses.iter().map(|key| name(key.from)).collect();
    let who = few(&names);
    let from = name(key.from);
    let users = uses.iter().filter_map(|key| member_at(key.from));
    let up = users.filter(|member| member.state == Liveness::Up).count();
    let is_outsider = !is_connected || view.is_alone();
    let was_member = member_at(key.from).is_some() || is_remembered(key.from, own);
    // A key may only be sent where the settings, or a common key, show that it belongs.
    let advice = if key.is_plaintext() {
        format!("if {from} belongs to this cluster, compare `phi key` there with a healthy host")
    } else if is_outsider && is_seed(key.from, own) || is_connected && up * 2 >= view.members.len()
    {
        copy_from(&from)
    } else if is_outsider && was_member {
        fetch_unless_moved(&from, own)
    } else if up > 0 {
        "copy the newest key file to all hosts, then on each: systemctl reload phi".to_owned()
    } else {
        // Anyone can send such a datagram, so this host must not take over the key.
        format!(
            "if it is one of your hosts, compare `phi key` there with a healthy host; if this host \
             was once in its cluster and has moved, run there: phi forget {}",
            own.name
        )
    };
    let what = if key.is_plaintext() {
        lacks(key, &who)
    } else {
        format!("this host lacks the key {} of {who}", key.id)
    };
    Some(Problem::new(Kind::Key, what, advice))
}

/// Says that `who` uses a key that this host lacks.
fn lacks(key: &UnknownKeyView, who: &str) -> String {
    if key.is_plaintext() {
        format!("{who} uses no key, so this host ignores it")
    } else {
        format!("{who} uses the key {}, which this host lacks", key.id)
    }
}

fn copy_from(host: &str) -> String {
    format!("copy the newest key file from {host} to this host, then: systemctl reload phi")
}

/// Returns what to do on a host that lacks the key of an earlier member. It may have moved.
fn fetch_unless_moved(member: &str, own: &SelfView) -> String {
    format!(
        "if this host has moved to another cluster, run on {member}: phi forget {}; only if it has \
         not, {}",
        own.name,
        copy_from(member)
    )
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;
    use crate::diagnosis::size::tests::cluster;

    #[tokio::test]
    async fn a_missing_key_is_a_note_until_an_hour_has_passed_or_a_member_is_shut_out() {
        let (mut view, mut own) = cluster(2).await;
        let from = SocketAddr::from(([10, 0, 0, 1], 1));
        view.members[1].addr = from;
        let (as_note, as_problem, ignored) = ((true, 0), (false, 1), (false, 0));
        for (state, link_fault, in_use_s, refused_s, expected) in [
            (Liveness::Up, None, 3_599.0, None, as_note),
            (Liveness::Up, None, 3_600.0, None, as_problem),
            (Liveness::Up, Some("not-heard"), 9.0, None, as_problem),
            // It has announced its leave with the new key, and tries that one first when it is
            // back.
            (Liveness::Away, None, 9.0, None, ignored),
            (Liveness::Away, None, 9.0, Some(0.6), ignored),
            (Liveness::Away, None, 9.0, Some(3.0), as_problem),
        ] {
            view.members[1].state = state;
            view.members[1].link_fault = link_fault.map(str::to_owned);
            let key = json!({
                "id": "00000001", "from": from, "count": 1, "age_s": 1,
                "in_use_s": in_use_s, "refused_s": refused_s,
            });
            own.unknown_keys = vec![from_value(key).unwrap()];
            let said = (note(&view, &own).is_some(), problems(&view, &own).len());
            assert_eq!(said, expected, "{state:?} {link_fault:?} {in_use_s} {refused_s:?}");
        }
    }

    #[tokio::test]
    async fn no_key_is_sent_to_a_host_that_may_belong_to_another_cluster() {
        let (mut view, mut own) = cluster(3).await;
        let from = SocketAddr::from(([10, 0, 0, 1], 1));
        let use_key = |own: &mut SelfView, id| {
            let key = json!({
                "id": id, "from": from, "count": 1, "age_s": 1, "in_use_s": 0, "refused_s": 9,
            });
            own.unknown_keys = vec![from_value(key).unwrap()];
        };
        view.members[1].addr = from;
        view.members[1].state_age_s = Some(60.0);
        for id in ["00000001", "plaintext"] {
            use_key(&mut own, id);
            view.members[1].state = Liveness::Left;
            assert!(!problems(&view, &own)[0].advice.contains("copy"));
            view.members[1].state = Liveness::Down;
            assert!(!wrong_key(&view.members[1], &own).unwrap().1.contains("copy"));
        }

        // This host is alone, and hears from an unknown host, an earlier member, or its seed.
        view.members.truncate(1);
        use_key(&mut own, "00000001");
        assert!(!problems(&view, &own)[0].advice.contains("copy"));
        own.not_met = vec![from_value(json!({ "name": "old", "addr": from })).unwrap()];
        assert!(problems(&view, &own)[0].advice.starts_with("if this host has moved"));
        own.seeds = vec![from_value(json!({ "seed": from, "age_s": 1 })).unwrap()];
        assert!(problems(&view, &own)[0].advice.starts_with("copy the newest key file from"));
    }
}
