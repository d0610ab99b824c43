//! What is wrong with this host itself: it reaches no others, or too few.

use std::net::IpAddr;

use phi_node::internal::proto::Liveness;

use super::problem::{Kind, Problem};
use super::split::{far_side, silent_members};
use super::words::{JUST_CONNECTED_S, address, few, just_connected};
use crate::views::change::EventView;
use crate::views::own::{SeedView, SelfView};
use crate::views::terms::{EventKind, Reason, SeedFault, Standing};
use crate::views::value::seconds;
use crate::views::view::{MemberView, MembersView};

/// Nothing expires without a majority, so only the operator can end the count of retired members.
const FORGET: &str = "for each one that will never return: phi forget NAME --without-majority";

/// Returns the problem of a host that cannot reach the others.
pub(super) fn standing(view: &MembersView, own: &SelfView) -> Option<Problem> {
    let port = own.addr.port();
    // One that was away would not answer in any case.
    let counts = |member: &&MemberView| !member.is_self && member.state != Liveness::Left;
    let mut others: Vec<&MemberView> = view.members.iter().filter(counts).collect();
    others.sort_by_key(|member| member.state != Liveness::Up);
    let other = others.first().map_or_default(|member| member.addr.ip().to_string());
    let (kind, what, advice) = match own.standing() {
        Standing::CutOff if others.is_empty() => {
            let (what, advice) = alone(view, own);
            return Some(about_self(Kind::CutOff, own, what, advice));
        }
        Standing::CutOff => (
            Kind::CutOff,
            "this host hears no other member",
            format!("check the network and the firewall of this host: ip link; ping {other}"),
        ),
        Standing::NotHeard => (
            Kind::NotHeard,
            "the others do not hear this host",
            format!("allow UDP port {port} from this host to the others"),
        ),
        Standing::Connected | Standing::Unknown(_) => return None,
    };
    Some(about_self(kind, own, what.to_owned(), advice))
}

/// Returns the problem of this host since its standing changed.
fn about_self(kind: Kind, own: &SelfView, what: String, advice: String) -> Problem {
    let (since, age_s) = (Some(own.standing_since.clone()), Some(own.standing_age_s));
    Problem { name: Some(own.name.clone()), since, age_s, ..Problem::new(kind, what, advice) }
}

/// Returns the problem of a host that has just started, and looks for members that it knew before.
pub(super) fn not_met_yet(own: &SelfView, view: &MembersView) -> Option<Problem> {
    let names = not_met(own).filter(|_| !view.is_alone())?;
    // With a majority, the agent drops these members by itself within seconds.
    if !own.majority.held && just_connected(view).is_none() {
        let what = format!("this host knew {names} before its start, and has not met them since");
        return Some(Problem::new(Kind::NotMet, what, format!("start their agents; {FORGET}")));
    }
    let what = format!("this host has just started, and has not met {names} yet");
    Some(Problem::new(Kind::NotMet, what, "try again in a few seconds"))
}

/// Returns the problem of a host that sees no majority.
pub(super) fn majority(view: &MembersView, own: &SelfView, past: &[EventView]) -> Option<Problem> {
    let majority = own.majority;
    if majority.held {
        return None;
    }
    let (what, advice) = if just_connected(view).is_some() {
        let (heard, known) = (majority.present, majority.known);
        let what =
            format!("this host has just connected, and has heard {heard} of {known} members");
        (what, "try again in a few seconds".to_owned())
    } else if !view.is_alone() {
        let mut what = format!("this host sees {} of {} members", majority.present, majority.known);
        let mut advice = "start no failover before the others are back".to_owned();
        if let Some(names) = deaf_members(view) {
            what = format!("{what}, and is not heard by {names}");
            advice = format!("allow UDP port {} from this host to them; {advice}", own.addr.port());
        }
        // Of two hosts that do not hear each other, each may be the one that is cut off.
        let may_be_cut_off = majority.present == 1
            && view.members.iter().any(|member| member.state == Liveness::Down)
            && !view.members.iter().any(|it| it.why.as_ref().is_some_and(|why| why.host_answers));
        let cable =
            if may_be_cut_off { "; check the cable of this host, too: ip link" } else { "" };
        let advice = format!("{advice}{cable}");
        match unanswering(view, own) {
            Some((hosts, ip)) => (
                format!("this may be a split: {what}, and gets no answer from {hosts}"),
                format!(
                    "check the network to that side: ping {ip}; {advice}. Forget no host that \
                     may still run, because both sides could then hold a majority; {FORGET}"
                ),
            ),
            None => (what, format!("{advice}; {FORGET}")),
        }
    } else {
        alone(view, own)
    };
    Some(dated(Problem::new(Kind::NoMajority, what, advice), view, past))
}

/// Adds when the majority was lost. The deaths do not show that, because some may be much older.
fn dated(problem: Problem, view: &MembersView, past: &[EventView]) -> Problem {
    let loss = past.iter().rfind(|event| event.is(EventKind::MajorityLost));
    // Without that event, it was lost before the oldest one that is kept, or before the start.
    let event = loss.or_else(|| past.first().filter(|oldest| oldest.seq > 1));
    let (since, age_s) = if let Some(event) = event {
        (Some(event.time.clone()), Some(seconds(view.as_of_ns.0 - event.mono_ns.0)))
    } else {
        let own = view.members.iter().find(|member| member.is_self);
        own.map_or_default(|own| (own.agent_since.clone(), own.agent_age_s))
    };
    // A stalled agent reports the loss only when it wakes up.
    let is_late = |loss: &EventView| {
        let mut stalls = past.iter().filter(|event| event.is(EventKind::Stalled));
        stalls.any(|stall| {
            stall.mono_ns.0.as_nanos().abs_diff(loss.mono_ns.0.as_nanos()) < 1_000_000_000
        })
    };
    Problem { since, age_s, since_is_bound: loss.is_none_or(is_late), ..problem }
}

/// Names the hosts that may be on the far side of a split, with the address of one of them.
fn unanswering(view: &MembersView, own: &SelfView) -> Option<(String, IpAddr)> {
    let silent = silent_members(view, own);
    match silent.first() {
        Some(first) => Some((far_side(&silent, view), first.addr.ip())),
        // An agent that has started during the split only remembers them.
        None => Some((not_met(own)?, own.not_met.first()?.addr.ip())),
    }
}

/// Lists the members whose datagrams arrive here, but that do not hear this host.
fn deaf_members(view: &MembersView) -> Option<String> {
    let is_deaf = |member: &&MemberView| {
        member.why.as_ref().is_some_and(|why| why.reason() == Some(Reason::Deaf))
    };
    let deaf = view.members.iter().filter(is_deaf);
    let names: Vec<String> = deaf.map(|member| member.name.to_string()).collect();
    (!names.is_empty()).then(|| few(&names))
}

/// Returns what is wrong with a host that has met no other since its start, and what to do.
fn alone(view: &MembersView, own: &SelfView) -> (String, String) {
    let before = not_met(own);
    let before = before.map(|names| format!("; before its start it knew {names}"));
    let what = "this host has met no other member yet".to_owned() + &before.unwrap_or_default();
    // This host can be among its own seeds, and so can one that has left.
    let counts = |seed: &&SeedView| {
        own.not_met.is_empty()
            || own.not_met.iter().any(|member| seed.is_at(&member.name, member.addr))
    };
    let seed = own.seeds.iter().filter(counts).find(|seed| seed.problem.is_some());
    let seed = seed.map(|seed| seed.host().to_owned());
    let other = seed.or_else(|| Some(own.not_met.first()?.addr.ip().to_string()));
    let other = other.unwrap_or_else(|| "another host".to_owned());
    let age = view
        .members
        .iter()
        .find(|member| member.is_self)
        .and_then(|own| own.agent_age_s)
        .unwrap_or_default();
    let advice = if age < JUST_CONNECTED_S {
        "try again in a few seconds: the agent has just started".to_owned()
    } else if has_network(own) {
        "start the agents of the other hosts".to_owned()
    } else {
        format!(
            "compare `phi key` here and on {other}; if they are the same, allow UDP, and check \
             the network of this host: ip link; ping {other}"
        )
    };
    (what, advice)
}

/// Returns whether another host has answered, although no agent runs there.
fn has_network(own: &SelfView) -> bool {
    own.seeds.iter().any(|seed| seed.problem() == Some(SeedFault::Refused))
}

/// Lists the members from before the start of this agent that it has not met since.
fn not_met(own: &SelfView) -> Option<String> {
    let names = own.not_met.iter().map(|it| format!("{} ({})", it.name, address(it.addr)));
    let names: Vec<String> = names.collect();
    (!names.is_empty()).then(|| few(&names))
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;
    use crate::diagnosis::{Status, cluster};

    #[tokio::test]
    async fn a_host_that_boots_alone_names_a_host_that_counts_and_all_that_it_knew() {
        let (mut view, mut own) = cluster(1).await;
        "cut-off".clone_into(&mut own.standing);
        view.members[0].agent_age_s = Some(60.0);
        let retired = &mut view.members[1];
        (retired.state, retired.addr) = (Liveness::Left, "192.0.2.4:1".parse().unwrap());
        let seeds = json!([{ "seed": "192.0.2.4:1", "problem": "silent", "age_s": 9 }]);
        own.seeds = from_value(seeds).unwrap();
        own.not_met = vec![from_value(json!({ "name": "db", "addr": "192.0.2.7:1" })).unwrap(); 11];
        let status = Status::new(&view, &own, &[]);
        assert!(status.problems[0].advice.ends_with("ping 192.0.2.7"), "{status:?}");
        assert!(status.summary().starts_with("1 up, 11 not met, 1 left"), "{status:?}");
    }

    #[tokio::test]
    async fn only_its_event_dates_the_loss_of_the_majority() {
        let (view, mut own) = cluster(2).await;
        own.majority.held = false;
        let event = |kind: &str, seq: u64, second: u64| -> EventView {
            let member = &view.members[0];
            let event = json!({
                "event": kind, "seq": seq, "time": kind, "mono_ns": format!("{second}000000000"),
                "name": member.name, "id": member.id, "addr": member.addr, "labels": {},
                "incarnation": member.incarnation,
            });
            from_value(event).unwrap()
        };
        let start = view.members[0].agent_since.as_deref().unwrap();
        for (past, since, is_bound) in [
            (vec![event("down", 1, 1)], start, true),
            (vec![event("down", 900, 1)], "down", true),
            (vec![event("stalled", 1, 1), event("majority-lost", 2, 9)], "majority-lost", false),
            (vec![event("majority-lost", 1, 9), event("stalled", 2, 9)], "majority-lost", true),
        ] {
            let problem = majority(&view, &own, &past).unwrap();
            assert_eq!((problem.since.as_deref(), problem.since_is_bound), (Some(since), is_bound));
        }
    }
}
