//! `phi services` and `phi status HOST/SERVICE`.

use std::collections::BTreeSet;

use comfy_table::{Table, presets};
use phi_node::internal::services::verdict::Who;
use phi_node::internal::services::{ServiceReason, ServiceState};

use super::exit::{self, Exit};
use super::{SocketArg, available, connect, formats};
use crate::api::client::ApiClient;
use crate::api::own::SelfView;
use crate::diagnosis::services::{
    advice, incomplete, last_success, maintenance_end, notes, unchecked,
};
use crate::diagnosis::words::{coarse, date, exact_time, level, time_and_age};
use crate::views::services::{ServiceView, ServicesView};

/// The most events that are shown for one service.
const EVENTS_MAX: usize = 8;

#[derive(Debug, clap::Args)]
pub(super) struct ServicesArgs {
    /// Show only HOST, HOST/SERVICE, or /SERVICE on any host
    who: Option<Who>,

    /// Print the list in a machine-readable format
    #[arg(long, value_enum, value_name = "FORMAT")]
    format: Option<Format>,

    /// With --format hosts: list the instances that `phi available` lists, not those that are up
    #[arg(long, requires = "format")]
    available: bool,

    /// Same as --format json
    #[arg(long, conflicts_with = "format")]
    json: bool,

    #[command(flatten)]
    socket: SocketArg,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Format {
    /// The response to `GET /v1/services`
    Json,
    /// Lines for a hosts file: each instance that is up, as SERVICE.phi.internal
    Hosts,
}

pub(super) async fn run(args: &ServicesArgs) -> Exit {
    list(args).await.unwrap_or_else(|exit| exit)
}

async fn list(args: &ServicesArgs) -> Result<Exit, Exit> {
    let client = connect::client(&args.socket)?;
    let is_json = match args.format {
        Some(Format::Hosts) if args.available => {
            return available_hosts(&client, args.who.as_ref()).await;
        }
        _ if args.available => {
            return Err(Exit::Failed("--available needs --format hosts".to_owned()));
        }
        Some(Format::Hosts) => return hosts(&client, args.who.as_ref()).await,
        Some(Format::Json) => true,
        None => args.json,
    };
    let view = ask(&client, args.who.as_ref(), false).await?;
    let own = client.own().await?;
    let end = if is_cut_off(&view, args.who.as_ref(), &own) { Exit::CutOff } else { Exit::Done };
    let text = if is_json {
        exit::json(&view)?
    } else {
        let doubt = incomplete(&view, &own).filter(|_| !is_local(args.who.as_ref(), &own));
        listing(view.with_namesakes(&client.members().await?).services, doubt)
    };
    Ok(exit::print(&text).or_if_done(end))
}

/// Prints a whole list or nothing, because a resolver would drop each name that the list lacks.
async fn hosts(client: &ApiClient, who: Option<&Who>) -> Result<Exit, Exit> {
    let view = client.services(false).await?;
    if !view.current {
        let why = "this host sees no majority of the members, or is still catching up with it, \
                   so it cannot list the services; see `phi status`";
        return Err(Exit::CannotTell(why.to_owned()));
    }
    let mut out_of_reach = client.members().await?.members;
    out_of_reach.retain(|member| member.single_source);
    let is_listed = |instance: &ServiceView| {
        let is_reached =
            !instance.local_only && out_of_reach.iter().all(|member| member.id != instance.id);
        instance.is_meant_by(who) && instance.state == ServiceState::Up && is_reached
    };
    Ok(exit::print(&formats::service_hosts(&view.services, is_listed)))
}

/// The same for the lists to route by. The agent alone decides which instances are usable.
async fn available_hosts(client: &ApiClient, who: Option<&Who>) -> Result<Exit, Exit> {
    let view = client.services(false).await?;
    // An agent that is starting may not even know all names.
    if let Some(stale) = &view.stale {
        return Err(Exit::CannotTell(format!("this agent is {stale}; keep the last list")));
    }
    let meant = view.services.iter().filter(|instance| instance.is_meant_by(who));
    let names: BTreeSet<_> = meant.map(|instance| &instance.service).collect();
    let mut usable = BTreeSet::new();
    for name in names {
        let list = available::ask(client, &format!("service={name}")).await?;
        usable.extend(list.available.into_iter().map(|target| (name, target.id)));
    }
    let is_listed = |instance: &ServiceView| {
        instance.is_meant_by(who) && usable.contains(&(&instance.service, instance.id.clone()))
    };
    Ok(exit::print(&formats::service_hosts(&view.services, is_listed)))
}

/// Returns the text and the exit code of `phi status HOST/SERVICE`.
pub(super) async fn status(
    client: &ApiClient,
    who: &str,
    json: bool,
) -> Result<(String, Exit), Exit> {
    let meant: Who = who.parse().map_err(Exit::Failed)?;
    let view = ask(client, Some(&meant), true).await?.with_namesakes(&client.members().await?);
    let own = client.own().await?;
    if view.services.is_empty() {
        return Err(match incomplete(&view, &own) {
            Some(doubt) => Exit::CannotTell(format!("{who} is not known here\n{doubt}")),
            None => Exit::Failed(format!("no service is called {who}; see `phi services`")),
        });
    }
    let end = match (
        is_cut_off(&view, Some(&meant), &own),
        view.services.iter().any(|it| is_troubled(it) && !it.maintenance),
    ) {
        (true, _) => Exit::CutOff,
        (false, true) => Exit::Troubled,
        (false, false) => Exit::Done,
    };
    let paragraphs: Vec<_> = view.services.iter().map(|it| paragraph(it, &view)).collect();
    Ok((if json { exit::json(&view)? } else { paragraphs.join("\n") }, end))
}

async fn ask(client: &ApiClient, who: Option<&Who>, history: bool) -> Result<ServicesView, Exit> {
    let mut view = client.services(history).await?;
    view.services.retain(|it| it.is_meant_by(who));
    view.events.retain(|event| event.service.is_meant_by(who));
    Ok(view)
}

/// Returns whether the answer about `who` depends on hosts that this one does not reach. After a
/// restart, the agent does not even list their services.
fn is_cut_off(view: &ServicesView, who: Option<&Who>, own: &SelfView) -> bool {
    let has_old_entry = view.services.iter().any(|it| it.reason == ServiceReason::CutOff);
    has_old_entry || !own.is_connected() && !is_local(who, own)
}

/// Returns whether `who` names this host, whose services the agent knows without the others.
fn is_local(who: Option<&Who>, own: &SelfView) -> bool {
    who.is_some_and(|who| who.host.as_ref() == Some(&own.name))
}

const fn is_troubled(it: &ServiceView) -> bool {
    matches!(it.state, ServiceState::Down | ServiceState::Unknown)
}

fn state(it: &ServiceView) -> String {
    match it.state.as_str() {
        state if it.failed => format!("{}, FAILED", state.to_uppercase()),
        state if is_troubled(it) => state.to_uppercase(),
        state => state.to_owned(),
    }
}

/// Returns the table. `doubt` says why it may lack services.
fn listing(all: Vec<ServiceView>, doubt: Option<String>) -> String {
    match (all.is_empty(), doubt) {
        (true, None) => "No services. To add one: phi beat NAME -- PROGRAM\n".to_owned(),
        (true, Some(doubt)) => format!("{doubt}\n"),
        (false, None) => table(all),
        (false, Some(doubt)) => format!("{}\n{doubt}\n", table(all)),
    }
}

fn table(mut all: Vec<ServiceView>) -> String {
    all.sort_by_key(|it| (it.state != ServiceState::Down, !is_troubled(it)));
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    table.set_header(["SERVICE", "STATE", "SEEN FOR", "WHY"]);
    for it in &all {
        // Scripts parse the first column, so the id of a namesake goes into the last one.
        let host = it.needed_id().map(|_| format!("on {}", it.host()));
        let why = host.into_iter().chain(it.remark()).collect::<Vec<_>>().join(": ");
        table.add_row([it.path(), state(it), coarse(it.state_age_s), why]);
    }
    table.lines().chain(unchecked(&all)).map(|line| line.trim().to_owned() + "\n").collect()
}

fn paragraph(it: &ServiceView, view: &ServicesView) -> String {
    let since = time_and_age(&it.since, it.state_age_s, it.since_is_bound);
    let phi = it.phi.map_or_default(|phi| format!(" (φ {})", level(phi)));
    let mut lines = vec![
        format!("{}  {} since {since}\n", it.title(), state(it)),
        format!("Why   {}{phi}", it.story()),
    ];
    lines.extend(last_success(it).map(|last| format!("Last  success: {last}")));
    let awaited = if it.is_declared_job() { "a successful run" } else { "its next heartbeat" };
    lines.extend(it.due.iter().map(|due| format!("Due   {awaited}, by {}", date(due))));
    lines.extend(maintenance_end(it).map(|end| format!("Ends  its maintenance, by {end}")));
    let events: Vec<_> = view.events.iter().filter(|event| event.service.id == it.id).collect();
    let words = std::iter::once("Then").chain(std::iter::repeat(""));
    for (word, event) in words.zip(events.iter().rev().take(EVENTS_MAX).rev()) {
        let age = view.as_of_ns.0 - event.mono_ns.0;
        let time = exact_time(&event.time, age.as_secs_f64());
        lines.push(format!("{word:<5} {time}  {}", change(&event.service)));
    }
    lines.extend(is_troubled(it).then(|| format!("Do    {}", advice(it))));
    lines.extend(notes(std::slice::from_ref(it)).iter().map(|note| format!("Note  {note}")));
    lines.join("\n") + "\n"
}

/// Returns the words for an event that has led to this state.
pub(super) fn change(it: &ServiceView) -> String {
    match it.state {
        _ if it.reason == ServiceReason::Removed => "removed".to_owned(),
        ServiceState::Up | ServiceState::Ended => state(it),
        ServiceState::Down | ServiceState::Unknown | _ => format!("{}: {}", state(it), it.story()),
    }
}
