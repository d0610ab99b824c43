//! `phi status NAME`: everything about one member, for the person who must act.

use std::net::{IpAddr, SocketAddr};

use serde::Serialize;

use super::until_they_fit;
use crate::api::ask_error::AskError;
use crate::api::change::EventView;
use crate::api::client::ApiClient;
use crate::api::past::PastView;
use crate::api::value::short_id;
use crate::api::view::{MemberView, MembersView};
use crate::cli::exit::{self, Exit};
use crate::cli::members::labels;
use crate::cli::services::change;
use crate::diagnosis::services::{maintenance_end, without_requests};
use crate::diagnosis::words::{self, address, exact_time, later, time, warning};
use crate::diagnosis::{Bearing, MemberReport, is_about};
use crate::views::findings::FindingView;
use crate::views::services::ServiceView;
use crate::views::terms::EventKind;

/// The most events that are shown.
const EVENTS_MAX: usize = 8;

/// The cause may be the network, a key or a seed. Only the whole diagnosis can tell.
const CUT_OFF_ADVICE: &str = "run `phi`: it says how to connect this host";

/// What `phi status NAME --json` prints.
#[derive(Clone, Debug, Serialize)]
struct MemberStatusView {
    /// Whether this host can reach the others. If not, it shows what it knew before.
    standing: String,
    member: MemberView,
    /// Its last events, the oldest first.
    events: Vec<EventView>,
    /// The current findings about it, its groups or the network.
    findings: Vec<FindingView>,
    services: Vec<ServiceView>,
}

/// Returns what to print about the member `name`, and the result.
pub(super) async fn status(
    client: &ApiClient,
    name: &str,
    json: bool,
) -> Result<(String, Exit), Exit> {
    let ask = async || ask(client, name).await;
    let (all, member, past) = until_they_fit(ask, |(all, _, past)| all.seq == past.seq).await?;
    let about = past.events.into_iter().filter(|it| is_about(it, &member));
    let events: Vec<EventView> = about.collect();
    let findings = client.findings(false).await?;
    let bearing = Bearing::new(&findings, &all);
    let mut services = client.services(false).await?.with_namesakes(&all).services;
    services.retain(|service| service.id == member.id);
    let report = MemberReport::new(&member, &all, &client.own().await?, bearing);
    let report = report.with_services(&member, &services);
    let exit = if !all.is_connected() {
        Exit::CutOff
    } else if report.is_troubled {
        Exit::Troubled
    } else {
        Exit::Done
    };
    if json {
        let standing = all.standing.clone();
        let findings = bearing.about(&member).cloned().collect();
        let view = MemberStatusView { standing, member, events, findings, services };
        return Ok((exit::json(&view)?, exit));
    }
    Ok((text(&member, &events, &services, &all, report), exit))
}

/// Returns all members, the member `name`, and the events until then.
async fn ask(client: &ApiClient, name: &str) -> Result<(MembersView, MemberView, PastView), Exit> {
    let all = client.members().await?;
    let member = match client.member_with_observers(name).await {
        // A name comes first, because it can look like an address.
        Err(error @ AskError::Refused { status: 404, .. }) => match at_address(&all, name)? {
            Some(member) => client.member_with_observers(&member.id).await?,
            None => return Err(not_found(&error, name, client).await),
        },
        answer => answer?,
    };
    Ok((all, member, client.history(None).await?))
}

/// Returns the member at the address in `text`, whose port is optional. Fails if several are there.
fn at_address<'a>(all: &'a MembersView, text: &str) -> Result<Option<&'a MemberView>, Exit> {
    let (ip, with_port) = (text.parse::<IpAddr>().ok(), text.parse::<SocketAddr>().ok());
    let is_there = |addr: SocketAddr| Some(addr.ip()) == ip || Some(addr) == with_port;
    let found: Vec<_> = all.members.iter().filter(|member| is_there(member.addr)).collect();
    if found.len() <= 1 {
        return Ok(found.first().copied());
    }
    let names = found.iter().map(|member| argument(member));
    let names = words::few(&names.collect::<Vec<_>>());
    Err(Exit::Failed(format!("several members have the address {text}; choose one: {names}")))
}

/// Returns what names `member` in a command.
fn argument(member: &MemberView) -> &str {
    words::argument(member).unwrap_or_else(|| short_id(&member.id))
}

/// Returns the error for a member that is not in the list. It names a service of that name, and the
/// last thing that happened to such a member.
async fn not_found(error: &AskError, name: &str, client: &ApiClient) -> Exit {
    let services = client.services(false).await.ok();
    let mut instances = services.iter().flat_map(|view| &view.services);
    let error = if instances.any(|instance| instance.service.as_str() == name) {
        format!("{name} is a service, not a member; try `phi status /{name}`")
    } else {
        error.to_string()
    };
    // A host that is cut off may have missed it.
    if let Some(warning) = client.members().await.ok().as_ref().and_then(warning) {
        return Exit::CannotTell(format!("{error}\n{warning}, so it cannot know all members"));
    }
    let events = client.history(None).await.map_or_else(|_| Vec::new(), |past| past.events);
    if let Some(last) = events.iter().rfind(|event| event.name.as_str() == name) {
        let time = time(&last.time, 0.0);
        return Exit::Failed(format!("{error}\nIts last event: {time}  {}", words::event(last)));
    }
    if services.is_some_and(|view| !view.current) {
        let doubt = "This host sees no majority, or is still catching up, so it cannot know all \
                     members";
        return Exit::CannotTell(format!("{error}\n{doubt}"));
    }
    Exit::Failed(error)
}

/// Returns the page.
fn text(
    member: &MemberView,
    events: &[EventView],
    services: &[ServiceView],
    all: &MembersView,
    report: MemberReport,
) -> String {
    let labels = labels(&member.labels);
    let old = if member.is_self { "" } else { ". This is what it knew before" };
    let cut_off = warning(all).map(|it| it + old + ".\n\n");
    // An agent that has met no other may not know its address.
    let at = Some(member.addr).filter(|addr| !addr.ip().is_unspecified()).map(address);
    let head = format!("{}   {}   {labels}", report.headline, at.unwrap_or_default());
    // The advice about the member rests on old knowledge, so that about this host comes first.
    let own_advice = cut_off.is_some().then(|| CUT_OFF_ADVICE.to_owned());
    let mut lines = vec![cut_off.unwrap_or_default() + head.trim_end(), String::new()];
    for (word, about) in [
        ("Why", report.why),
        ("Who", report.who.into_iter().collect()),
        ("Runs", report.runs.into_iter().collect()),
        ("Has", services.iter().map(service_line).collect()),
        ("Seen", report.seen.into_iter().collect()),
        ("Wait", report.wait.into_iter().collect()),
        ("Had", report.warnings.into_iter().collect()),
        ("Then", then(member, events, all)),
        ("Do", own_advice.into_iter().chain(report.advice).collect()),
        ("Also", report.namesakes),
        ("Note", words::just_connected(all).map(str::to_owned).into_iter().collect()),
        ("Note", without_requests(services)),
    ] {
        let words = std::iter::once(word).chain(std::iter::repeat(""));
        lines.extend(words.zip(about).map(|(word, line)| format!("{word:<5} {line}")));
    }
    lines.join("\n") + "\n"
}

fn service_line(service: &ServiceView) -> String {
    let end = maintenance_end(service).map(|end| format!("; ends by {end}"));
    format!("{}  {}{}", service.path(), change(service), end.unwrap_or_default())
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
        let age = (now - event.mono_ns.0).as_secs_f64();
        let time = exact_time(&event.time, age);
        let what = if event.is(EventKind::Renamed) {
            format!("was renamed from {}", event.name)
        } else {
            words::event(event)
        };
        lines.push((event.time.clone(), format!("{time}  {what}")));
    }
    // The order of events at the same moment stays.
    lines.sort_by(|a, b| a.0.cmp(&b.0));
    let name = argument(member);
    let more = (skipped > 0).then(|| format!("{skipped} earlier events: phi events {name}"));
    more.into_iter().chain(lines.into_iter().map(|(_, line)| line)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::cluster;
    use crate::views::findings::FindingsView;
    use crate::views::own::SelfView;

    fn text_about(member: &MemberView, all: &MembersView, own: &SelfView) -> String {
        let findings = FindingsView::default();
        let report = MemberReport::new(member, all, own, Bearing::new(&findings, all));
        text(member, &[], &[], all, report)
    }

    #[tokio::test]
    async fn a_member_that_was_up_gets_advice_only_while_this_host_is_cut_off() {
        let (mut all, own) = cluster(1).await;
        for (standing, has_advice) in [("connected", false), ("cut-off", true), ("not-heard", true)]
        {
            standing.clone_into(&mut all.standing);
            let text_of = |member| text_about(member, &all, &own);
            let texts: Vec<String> = all.members.iter().map(text_of).collect();
            assert!(texts.iter().all(|text| text.contains("\nDo ") == has_advice), "{texts:?}");
        }
    }
}
