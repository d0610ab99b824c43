//! `phi status NAME`: everything about one member, for the person who must act.

use serde::Serialize;

use super::keys::wrong_key;
use super::problems::{link, what_if_replaced, why_gone};
use super::until_they_fit;
use crate::api::ask_error::AskError;
use crate::api::change::EventView;
use crate::api::client::ApiClient;
use crate::api::past::PastView;
use crate::api::value::short_id;
use crate::api::view::{MemberView, MembersView};
use crate::cli::exit::{self, Exit};
use crate::cli::members::{labels, name, warning};
use crate::cli::terminal::{length, level};
use crate::cli::words::{
    self, accusers, address, advice, coarse, exact_time, later, since, state_of, time,
};
use crate::proto::Liveness;

/// The most events that are shown.
const EVENTS_MAX: usize = 8;

/// What `phi status NAME --json` prints.
#[derive(Clone, Debug, Serialize)]
struct MemberStatusView {
    /// Whether this host can reach the others. If not, it shows what it knew before.
    standing: String,
    member: MemberView,
    /// Its last events, the oldest first.
    events: Vec<EventView>,
}

/// Returns what to print about the member `name`, and the result.
pub(super) async fn status(
    client: &ApiClient,
    name: &str,
    json: bool,
) -> Result<(String, Exit), Exit> {
    let ask = async || ask(client, name).await;
    let (all, member, past) = until_they_fit(ask, |(all, _, past)| all.seq == past.seq).await?;
    // If its host was installed again, the old member has another id.
    let has_replaced = |it: &EventView| {
        it.event.as_str() == "replaced" && it.name == member.name && it.addr == member.addr
    };
    let about = past.events.into_iter().filter(|it| it.id == member.id || has_replaced(it));
    let events: Vec<EventView> = about.collect();
    let exit = if all.standing != "connected" {
        Exit::CutOff
    } else if member.why.is_some() {
        Exit::Troubled
    } else {
        Exit::Done
    };
    if json {
        return Ok((
            exit::json(&MemberStatusView { standing: all.standing, member, events })?,
            exit,
        ));
    }
    let key = wrong_key(&member, &client.own().await?).filter(|_| member.state != Liveness::Up);
    Ok((text(&member, &events, &all, key), exit))
}

/// Returns all members, the member `name`, and the events until then.
async fn ask(client: &ApiClient, name: &str) -> Result<(MembersView, MemberView, PastView), Exit> {
    let all = client.members().await?;
    let member = match client.member(name).await {
        Ok(member) => member,
        Err(error) => return Err(with_last_event(error, name, client).await),
    };
    Ok((all, member, client.history(None).await?))
}

/// Returns the error for a member that is not in the list, with the last thing that happened to it.
async fn with_last_event(error: AskError, name: &str, client: &ApiClient) -> Exit {
    if !matches!(error, AskError::Refused { status: 404, .. }) {
        return error.into();
    }
    // A host that is cut off may have missed it.
    if let Some(warning) = client.members().await.ok().as_ref().and_then(warning) {
        return Exit::Failed(format!("{error}\n{warning}"));
    }
    let events = client.history(None).await.map_or_else(|_| Vec::new(), |past| past.events);
    match events.iter().rfind(|event| event.name.as_str() == name) {
        Some(last) => {
            let time = time(&last.time, 0.0);
            Exit::Failed(format!("{error}\nIts last event: {time}  {}", words::event(last)))
        }
        None => error.into(),
    }
}

/// Returns the page. `key` says what is wrong with the key of the member, and what to do.
fn text(
    member: &MemberView,
    events: &[EventView],
    all: &MembersView,
    key: Option<(String, String)>,
) -> String {
    let (why, to_do) = match key {
        Some((what, advice)) => (vec![what], vec![advice]),
        None => (why(member, all), to_do(member, all)),
    };
    let labels = labels(&member.labels);
    let old = if member.is_self { "" } else { ". This is what it knew before" };
    let cut_off = warning(all).map(|it| it + old + ".\n\n");
    // An agent that has met no other may not know its address.
    let at = Some(member.addr).filter(|addr| !addr.ip().is_unspecified()).map(address);
    let head = format!("{}   {}   {labels}", headline(member, all), at.unwrap_or_default());
    let mut lines = vec![cut_off.unwrap_or_default() + head.trim_end(), String::new()];
    for (word, about) in [
        ("Why", why),
        ("Who", who(member).into_iter().collect()),
        ("Runs", runs(member).into_iter().collect()),
        ("Seen", seen(member).into_iter().collect()),
        ("Wait", wait(member).into_iter().collect()),
        ("Then", then(member, events, all)),
        ("Do", to_do),
        ("Also", namesakes(member, all)),
        ("Note", words::just_connected(all).map(str::to_owned).into_iter().collect()),
    ] {
        let words = std::iter::once(word).chain(std::iter::repeat(""));
        lines.extend(words.zip(about).map(|(word, line)| format!("{word:<5} {line}")));
    }
    lines.join("\n") + "\n"
}

/// Returns the state of the member, and since when it has it.
fn headline(member: &MemberView, all: &MembersView) -> String {
    let name = name(member);
    // A host that is cut off does not know whether that still holds.
    let is_old = all.standing == "cut-off" && !member.is_self;
    let since = since(member).map(|(since, age)| {
        let age = if is_old { String::new() } else { format!(" ({age})") };
        format!(" since {since}{age}")
    });
    format!("{name}  {}{}", state_of(member), since.unwrap_or_default())
}

/// Returns how long the agent of the member has been running. An outage of the network does not end
/// that.
fn runs(member: &MemberView) -> Option<String> {
    let age = member.agent_age_s?;
    Some(format!(
        "its agent started at {} ({})",
        time(member.agent_since.as_ref()?, age),
        coarse(age)
    ))
}

fn why(member: &MemberView, all: &MembersView) -> Vec<String> {
    let words = |why| match member.state {
        Liveness::Away => words::MISSING.to_owned(),
        Liveness::Suspect => words::doubt(why),
        Liveness::Up | Liveness::Down | Liveness::Left => why_gone(member, why, all),
    };
    let mut lines: Vec<String> = member.why.iter().map(words).collect();
    lines.extend(words::due(member).map(|time| match &member.why {
        Some(_) => format!("it will count as down at {time}"),
        None => format!("it said that it would be back by {time}"),
    }));
    lines.extend(link(member).map(|problem| problem.what));
    lines
}

/// Returns who says that the member is gone, or who watches it in place of this host.
fn who(member: &MemberView) -> Option<String> {
    if let Some(why) = &member.why {
        // No member accuses one that is late: its own announcement has ended.
        let verdict = if why.confirmed { ", which was enough" } else { "" };
        return (!why.accused_by.is_empty()).then(|| accusers(why) + verdict);
    }
    let names: Vec<&str> = member.told_by.iter().map(|it| it.by.as_str()).collect();
    // One that is away or has left has said so itself.
    (!names.is_empty() && member.state.is_present())
        .then(|| format!("told by its observers {}", names.join(", ")))
}

fn seen(member: &MemberView) -> Option<String> {
    if member.is_self {
        return Some("this is the host itself".to_owned());
    }
    let age = member.last_heartbeat_age_s?;
    if !matches!(member.state, Liveness::Up | Liveness::Suspect) {
        return None; // the last heartbeat is the first event then
    }
    let phi = member.phi.map(|phi| format!(", φ {}", level(phi)));
    Some(format!("last heartbeat {} ago{}", length(age), phi.unwrap_or_default()))
}

/// Returns how long silence is tolerated, if that is longer than usual.
fn wait(member: &MemberView) -> Option<String> {
    let patience = member.patience.as_ref().filter(|_| member.state == Liveness::Up)?;
    let (waits, stall) = (length(patience.length_s), length(patience.stall_s.unwrap_or(0.0)));
    if patience.reason.as_deref()? == "member-stalled" {
        return Some(format!(
            "if its host died, that would be noticed only after {waits}, because the member did \
             not run for {stall}"
        ));
    }
    // The other observers are not more patient than usual.
    member.observed.then(|| {
        format!("this host waits {waits} before it accuses, because it did not run for {stall}")
    })
}

/// Returns its last events. The last heartbeat comes before the first alarm.
fn then(member: &MemberView, events: &[EventView], all: &MembersView) -> Vec<String> {
    // One more line is as short as the words for it.
    let shown = if events.len() == EVENTS_MAX + 1 { events.len() } else { EVENTS_MAX };
    let skipped = events.len().saturating_sub(shown);
    // The times of the API have one format, so they can be sorted as text.
    let mut lines: Vec<(String, String)> = Vec::new();
    let now = all.as_of_ns.0;
    let age = member.last_heartbeat_age_s.filter(|_| member.state.is_accused());
    if let (Some(age), Some(since), Some(state_age)) = (age, &member.since, member.state_age_s) {
        let last = later(since, state_age - age);
        let line = format!("{}  last heartbeat", exact_time(&last, age));
        lines.push((last, line));
    }
    for event in events.iter().skip(skipped) {
        let age = std::time::Duration::from(now.saturating_since(event.mono_ns.0)).as_secs_f64();
        let time = exact_time(&event.time, age);
        let what = match event.event.as_str() {
            "renamed" => format!("was called {} until then", event.name),
            _ => words::event(event),
        };
        lines.push((event.time.clone(), format!("{time}  {what}")));
    }
    // The order of events at the same moment stays.
    lines.sort_by(|a, b| a.0.cmp(&b.0));
    let name = words::argument(member).unwrap_or_else(|| short_id(&member.id));
    let more = (skipped > 0).then(|| format!("{skipped} earlier ones: phi events {name}"));
    more.into_iter().chain(lines.into_iter().map(|(_, line)| line)).collect()
}

/// Returns the other members with this name. They may be in another state.
fn namesakes(member: &MemberView, all: &MembersView) -> Vec<String> {
    let others = all.members.iter().filter(|other| member.same_name.contains(&other.id));
    let line = |other: &MemberView| {
        let (name, state, id) = (&other.name, state_of(other), short_id(&other.id));
        format!("another {name} is {state}, at {}: phi status {id}", address(other.addr))
    };
    others.map(line).collect()
}

fn to_do(member: &MemberView, all: &MembersView) -> Vec<String> {
    let replaced = what_if_replaced(member, all).filter(|_| member.state != Liveness::Left);
    if let Some((advice, otherwise)) = replaced {
        return [advice].into_iter().chain(otherwise).collect();
    }
    match member.state {
        Liveness::Down | Liveness::Suspect => {
            let name = words::argument(member).unwrap_or_else(|| short_id(&member.id));
            let forget = format!("phi forget {name}, if it is gone for good");
            let forget = (member.state == Liveness::Down).then_some(forget);
            [advice(member)].into_iter().chain(forget).collect()
        }
        Liveness::Away if member.why.is_some() => vec![advice(member)],
        Liveness::Up | Liveness::Away | Liveness::Left => {
            link(member).map(|problem| problem.advice).into_iter().collect()
        }
    }
}
