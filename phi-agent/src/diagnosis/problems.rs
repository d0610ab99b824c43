//! Everything that an operator should know about now, with the worst first.

use std::collections::BTreeMap;

use phi_node::internal::proto::Liveness;
use phi_node::internal::wire::Refusal;

use super::host::{majority, not_met_yet, standing};
use super::problem::{Kind, Problem};
use super::words::{
    EXPIRED, FEW, MISSING, accusers, address, advice, bearer, coarse, coming_expiry, doubt, few,
    later, reason, time,
};
use super::{keys, seeds, setup, size};
use crate::views::change::{EventName, EventView, WhyView};
use crate::views::own::{RefusalView, SelfView};
use crate::views::terms::{EventKind, LinkFault};
use crate::views::value::short_id;
use crate::views::view::{MemberView, MembersView};

/// Returns all problems that this host knows about. `past` are the events that it has kept.
pub(super) fn all(view: &MembersView, own: &SelfView, past: &[EventView]) -> Vec<Problem> {
    let mut keys = keys::problems(view, own);
    keys.extend(setup::no_key(own));
    let is_connected = own.is_connected();
    let about_self = standing(view, own).or_else(|| majority(view, own, past));
    let mut problems: Vec<Problem> = about_self.into_iter().collect();
    let is_alone = view.is_alone();
    let has_silent_seed = is_alone && seeds::has_silent(view, own);
    let is_shut_out = !keys.is_empty() || is_refused_for_start_count(own);
    if has_silent_seed || is_shut_out && (!is_connected || is_alone) {
        // A later problem has the cause, so advice about the network would mislead.
        for explained in &mut problems {
            "see below".clone_into(&mut explained.advice);
        }
    }
    problems.extend(own.reload_error.as_ref().map(|why| {
        let what = format!("this agent runs with its old settings and keys: {why}");
        Problem::new(Kind::Reload, what, "correct that before a restart: systemctl reload phi")
    }));
    if !is_connected && !is_alone {
        problems.extend(keys);
        if is_refused_for_start_count(own) {
            problems.extend(refusals(own));
        }
        return problems; // what this host knows about the others is old
    }
    problems.extend(not_met_yet(own, view));
    problems.extend(size::problem(view, own));
    let mut members: Vec<&MemberView> = view.members.iter().collect();
    members.sort_by_key(|member| member.state != Liveness::Down);
    problems.extend(members.iter().filter_map(|member| missed(member, view, own, past)));
    problems.extend(keys);
    problems.extend(members.iter().filter_map(|member| link(member)));
    problems.extend(members.iter().filter_map(|member| same_name(member, view)));
    problems.extend(seeds::problems(view, own, past));
    problems.extend(refusals(own));
    problems.extend(setup::wrong_advertise(own));
    problems.extend(own.unsaved.as_ref().map(|why| {
        let what = format!("this host cannot save what it knows: {why}");
        Problem::new(Kind::Disk, what, "check the free space and the permissions there")
    }));
    problems
}

/// Returns whether a member rejects the start count of this agent. All members that know the agent
/// do the same, so this explains why it is cut off. Other refusals can come from a single seed.
fn is_refused_for_start_count(own: &SelfView) -> bool {
    own.refused_by.iter().any(|refusal| refusal.reason == Refusal::OldIncarnation.as_str())
}

/// Returns the refusals of other agents, once for each reason.
fn refusals(own: &SelfView) -> Vec<Problem> {
    let mut by_reason: BTreeMap<&str, Vec<&RefusalView>> = BTreeMap::new();
    for refusal in &own.refused_by {
        by_reason.entry(&refusal.reason).or_default().push(refusal);
    }
    // What is wrong with keys is a problem of its own.
    by_reason.remove(Refusal::UnknownKey.as_str());
    let problem = |alike: Vec<&RefusalView>| {
        let RefusalView { detail, advice, .. } = alike.first()?;
        let addrs: Vec<String> = alike.iter().map(|refusal| address(refusal.addr)).collect();
        let what = format!("the agent at {} refuses this one: {detail}", few(&addrs));
        Some(Problem::new(Kind::Refused, what, advice))
    };
    by_reason.into_values().filter_map(problem).collect()
}

/// Returns the problem of a member that is down, suspect or missing.
fn missed(
    member: &MemberView,
    view: &MembersView,
    own: &SelfView,
    past: &[EventView],
) -> Option<Problem> {
    let why = member.why.as_ref()?;
    let key = keys::wrong_key(member, own);
    let what = if member.state == Liveness::Suspect {
        format!("{}, according to {}", doubt(why), accusers(why))
    } else {
        why_gone(member, why, view) + &away_since(member, past).unwrap_or_default()
    };
    let (kind, what) = match member.state {
        Liveness::Down if member.expired => (Kind::Down, format!("{what}; {EXPIRED}")),
        Liveness::Down => match coming_expiry(member, own) {
            Some(expiry) => (Kind::Down, format!("{what}; {expiry}")),
            None => (Kind::Down, what),
        },
        Liveness::Away => (Kind::Missing, MISSING.to_owned()),
        Liveness::Up | Liveness::Suspect | Liveness::Left => (Kind::Suspect, what),
    };
    Some(Problem {
        since_is_bound: member.since_is_bound,
        service: None,
        kind,
        name: Some(member.name.clone()),
        id: (!member.same_name.is_empty()).then(|| member.id.clone()),
        addr: Some(member.addr),
        since: member.since.clone(),
        age_s: member.state_age_s,
        what: key.as_ref().map_or(what, |(what, _)| what.clone()),
        advice: match (key, what_if_replaced(member, view)) {
            (Some((_, advice)), _) | (None, Some((advice, None))) => advice,
            (None, Some((advice, Some(otherwise)))) => format!("{advice}; {otherwise}"),
            (None, None) => advice(member),
        },
        finding: None,
        beneath: Vec::new(),
    })
}

/// Returns since when a member is away that was not back in time. It counts as down only since it
/// was late.
fn away_since(member: &MemberView, past: &[EventView]) -> Option<String> {
    let is_away = |it: &&EventView| it.event == EventName::State(Liveness::Away);
    let last = past.iter().filter(|it| it.id == member.id && !it.is(EventKind::ReasonChanged));
    let [.., away, _down] = last.collect::<Vec<_>>()[..] else { return None };
    let away = Some(away).filter(is_away).filter(|it| it.why.is_none())?;
    let since = later(&away.time, -away.state_age_s.unwrap_or_default());
    Some(format!("; away since {}", time(&since, member.state_age_s?)))
}

/// Returns the living member that has the name or the address of one that is gone. One of them may
/// be a copy, or may have replaced the other one.
pub(super) fn heir<'a>(member: &MemberView, view: &'a MembersView) -> Option<&'a MemberView> {
    if member.state.is_present() {
        return None;
    }
    // One that has left lists no namesakes.
    let may_share = member.same_name_count > 0 || member.state == Liveness::Left;
    let bearer = may_share.then(|| bearer(&member.name, &view.members)).flatten();
    bearer.or_else(|| tenant(member, view))
}

/// Returns the living member that has the address of one that is gone.
fn tenant<'a>(member: &MemberView, view: &'a MembersView) -> Option<&'a MemberView> {
    let is_tenant =
        |it: &&MemberView| it.addr == member.addr && it.id != member.id && it.state.is_present();
    view.members.iter().find(is_tenant)
}

/// Returns why a member is gone. If another one has its address now, that explains more.
pub(super) fn why_gone(member: &MemberView, why: &WhyView, view: &MembersView) -> String {
    match tenant(member, view).filter(|tenant| tenant.name != member.name) {
        Some(tenant) => format!("the agent at its address is called {} now", tenant.name),
        None => reason(why).to_owned(),
    }
}

/// Returns what to do about a member that another one has replaced, and what to do if not.
pub(super) fn what_if_replaced(
    member: &MemberView,
    view: &MembersView,
) -> Option<(String, Option<String>)> {
    let heir = heir(member, view)?;
    // If its address is in use, its agent cannot start there again.
    let is_free = member.why.is_some() && tenant(member, view).is_none();
    let otherwise = is_free.then(|| format!("if not, {}", advice(member)));
    Some((replaced_by(member, heir), otherwise))
}

/// Returns what to do about a member that is gone if `heir` is enough.
pub(super) fn replaced_by(member: &MemberView, heir: &MemberView) -> String {
    let (name, id, at) = (&heir.name, short_id(&member.id), address(heir.addr));
    format!("if {name} at {at} is the only one that you need: phi forget {id}")
}

/// Returns the problem of the link between this host and a living member.
pub(super) fn link(member: &MemberView) -> Option<Problem> {
    let (name, port) = (&member.name, member.addr.port());
    let (what, advice) = match member.link_fault()? {
        LinkFault::NotHeard => (
            format!("this host does not hear {name}, but others do"),
            format!("allow UDP port {port} from {name} to this host"),
        ),
        LinkFault::NotHearing => (
            format!("{name} does not hear this host, but hears others"),
            format!("allow UDP port {port} from this host to {name}"),
        ),
        LinkFault::Unknown(fault) => (
            format!("the link to {name} has a fault: {fault}"),
            format!("allow UDP port {port} between this host and {name}"),
        ),
    };
    let (name, addr) = (Some(name.clone()), Some(member.addr));
    Some(Problem { name, addr, ..Problem::new(Kind::Link, what, advice) })
}

/// Returns the problem of a name that several members have now, once for all of them.
fn same_name(member: &MemberView, view: &MembersView) -> Option<Problem> {
    if member.same_name.is_empty() {
        return None;
    }
    let is_bearer =
        |it: &&MemberView| it.name == member.name && it.state.is_present() && !is_silent(it);
    let bearers: Vec<&MemberView> = view.members.iter().filter(is_bearer).collect();
    // There is one agent at an address. This host has missed that it replaced the other one.
    let is_replaced = bearers.iter().any(|it| it.addr == member.addr && it.id != member.id);
    if is_replaced {
        return None;
    }
    // The first one speaks for all.
    if bearers.len() < 2 || bearers.first().is_none_or(|first| first.id != member.id) {
        return None;
    }
    let shown = bearers.iter().take(FEW);
    let shown = shown.map(|it| {
        let age = it.agent_age_s.map(|age| format!(", running for {}", coarse(age)));
        format!("{} ({}{})", address(it.addr), short_id(&it.id), age.unwrap_or_default())
    });
    let (name, shown) = (&member.name, shown.collect::<Vec<_>>().join(", "));
    let what = format!("{} members are called {name}: {shown}", bearers.len());
    let advice = "give each its own --name, or run `phi leave` on the host that is not needed";
    Some(Problem { name: Some(name.clone()), ..Problem::new(Kind::NameTaken, what, advice) })
}

/// Returns whether the member has been silent for too long. A host that was cut off may only learn
/// soon that it is gone.
fn is_silent(member: &MemberView) -> bool {
    let patience = member.patience.as_ref().map(|patience| patience.length_s);
    patience.is_some_and(|patience| member.last_heartbeat_age_s > Some(patience))
}

#[cfg(test)]
mod tests {
    use phi_node::internal::driver::explain_refusal;
    use serde_json::{from_value, json};

    use super::*;
    use crate::diagnosis::size::tests::cluster;

    #[tokio::test]
    async fn the_alarm_for_an_agent_whose_host_runs_says_when_its_servers_leave_the_lists() {
        for (host_answers, is_announced) in [(true, true), (false, false)] {
            let (mut view, own) = cluster(3).await;
            let member = &mut view.members[1];
            member.state = Liveness::Down;
            member.since = Some("2027-03-10T12:00:00.000Z".to_owned());
            member.why = WhyView::of(Liveness::Down, None, false);
            member.why.as_mut().unwrap().host_answers = host_answers;
            member.addr.set_port(1);
            let what = &all(&view, &own, &[])[0].what;
            let day = crate::diagnosis::words::date("2027-03-13T12:00:00.000Z");
            assert_eq!(what.contains(&format!("it expires on {day}")), is_announced, "{what}");
        }
    }

    #[tokio::test]
    async fn an_expired_host_is_said_not_to_count_and_can_be_forgotten() {
        let (mut view, own) = cluster(3).await;
        let member = &mut view.members[1];
        (member.state, member.expired) = (Liveness::Down, true);
        member.name = "db3".parse().unwrap();
        member.why = WhyView::of(Liveness::Down, None, false);
        member.addr.set_port(1);
        let problem = &all(&view, &own, &[])[0];
        assert!(problem.what.ends_with("no longer counts against the majority"), "{problem:?}");
        assert!(problem.advice.contains("`phi forget db3`"), "{problem:?}");
    }

    /// Returns the problems of an agent that is cut off, lists `others`, and was refused.
    async fn problems_after(refusal: Refusal, others: usize) -> Vec<Problem> {
        let (mut view, mut own) = cluster(others).await;
        "cut-off".clone_into(&mut view.standing);
        "cut-off".clone_into(&mut own.standing);
        let (detail, advice) = explain_refusal(refusal);
        let refusal = json!({
            "addr": "192.0.2.1:1", "reason": refusal.as_str(), "detail": detail, "advice": advice,
        });
        own.refused_by = vec![from_value(refusal).unwrap()];
        all(&view, &own, &[])
    }

    #[tokio::test]
    async fn a_refused_start_count_gets_its_cure_instead_of_advice_about_the_network() {
        for others in [0, 2] {
            let problems = problems_after(Refusal::OldIncarnation, others).await;
            let kinds: Vec<Kind> = problems.iter().map(|problem| problem.kind).collect();
            assert_eq!(kinds, [Kind::CutOff, Kind::Refused], "{others} other members");
            assert_eq!(problems[0].advice, "see below");
            assert!(problems[1].advice.starts_with("remove the state directory"), "{problems:?}");
        }
    }

    #[tokio::test]
    async fn a_seed_of_another_cluster_does_not_explain_why_a_member_is_cut_off() {
        let problems = problems_after(Refusal::ForeignCluster, 2).await;
        assert!(problems[0].advice.starts_with("check the network"), "{problems:?}");
    }
}
