//! `phi events`: what happened, with reasons. It is for people, programs and handlers.

mod feed;
mod handler;
mod story;

use std::path::PathBuf;
use std::time::Duration;

use feed::{Feed, Past, Wish};
use phi_node::ident::Name;
use phi_node::internal::services::verdict::Who;
use serde::Deserialize;
use serde_json::Value;
use story::Story;

use super::exit::Exit;
use super::terminal::Screen;
use super::{SocketArg, connect, limited};
use crate::api::ask_error::AskError;
use crate::api::change::EventView;
use crate::views::period::When;

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
#[expect(clippy::struct_excessive_bools, reason = "each one is a flag")]
pub(super) struct EventsArgs {
    /// Show only the events of this member (name or id) or service
    #[arg(value_parser = super::nonempty())]
    name: Option<String>,

    /// Show only events from this time on, such as 1h, 02:00 or "2027-01-08 02:00"
    #[arg(long, value_name = "TIME")]
    since: Option<When>,

    /// Keep printing new events as they occur
    #[arg(short, long)]
    follow: bool,

    /// Print one JSON document per line
    #[arg(long)]
    json: bool,

    /// Include all service events (text output always shows failures); implied by a name like /pg
    #[arg(long)]
    services: bool,

    /// With --json or --exec: include an event when a finding starts and when it clears
    #[arg(long)]
    findings: bool,

    /// Run this handler for each new event, in order; continues across agent restarts
    #[arg(long, value_name = "PROGRAM", requires = "follow",
        conflicts_with_all = ["json", "since"])]
    exec: Option<PathBuf>,

    /// Kill a handler that runs longer than this
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = limited::limit,
        requires = "exec")]
    limit: Duration,

    #[command(flatten)]
    socket: SocketArg,
}

const AFTER_HELP: &str = "\
Examples:

  phi events --since 1h db3                      Show what happened to db3 in the last hour
  phi events -f --json                           Stream events to a script
  phi events -f --services --exec ./on-change    Run a handler for each event

A handler receives the event as JSON on standard input, and in the environment variables PHI_EVENT,
PHI_EVENT_MEMBER, PHI_EVENT_SERVICE, PHI_EVENT_REASON, PHI_EVENT_ADDR and PHI_EVENT_FAILED (1 or 0).
PHI_EVENT_NEWLY_FAILED is 1 only the first time an outage is reported as failed. PHI_EVENT_IP is
the address of a service, and PHI_EVENT_LOCAL_ONLY is 1 if the service listens only on loopback.
A failure in an event is not confirmed: run `phi wait WHO failed --timeout 0s` before you act.

At startup and after each `gap`, the handler receives a `snapshot`, and a `service-snapshot` if
services are included. With --exec, the command ignores SIGHUP and waits if the agent is
unavailable. SIGTERM or SIGINT lets a running handler finish; a second signal kills it.

The agent keeps the last few hundred events in memory, and the first line of output shows how far
back they go. For older outages, run `phi outages`, and for older events, see the log:
journalctl -u phi. Clients that must not miss an event should use `GET /v1/events`.";

pub(super) async fn run(args: &EventsArgs) -> Exit {
    match try_run(args).await {
        Ok(()) => Exit::Done,
        Err(exit) => exit,
    }
}

async fn try_run(args: &EventsArgs) -> Result<(), Exit> {
    let feed = feed(args)?;
    if let Some(program) = &args.exec {
        return handler::run(&feed, program, args.limit).await;
    }
    // The streams begin before the history is read, so that no event falls between the two.
    let streams = if args.follow { Some(feed.open().await?) } else { None };
    let since = args.since.map(When::age);
    let past = feed.past(since).await?;
    check_name(args, &feed, &past).await?;

    let mut story = if args.json {
        None
    } else {
        Some(Story::new(&feed, feed.client.members().await?.members))
    };
    let lines = if let Some(story) = &mut story {
        story.past(&past, since)
    } else {
        let events = past.events().into_iter();
        let events = events.filter(|(age, _)| since.is_none_or(|since| *age <= since));
        events.filter_map(|(_, line)| json(line, &feed)).collect()
    };
    let mut screen = Screen::new();
    let mut print = |line: &str| screen.print(line).map_err(|_reader_is_gone| Exit::Done);
    lines.iter().try_for_each(|line| print(line))?;

    let Some(mut streams) = streams else { return Ok(()) };
    while let Some(line) = streams.next().await {
        let shown = match &mut story {
            _ if past.covers(&line) => None,
            Some(story) => story.next(&line),
            None => json(line, &feed),
        };
        shown.iter().try_for_each(|line| print(line))?;
    }
    Err(explain_end(args, &feed).await)
}

/// Returns the events that the arguments ask for.
fn feed(args: &EventsArgs) -> Result<Feed, Exit> {
    let who = args.name.as_deref().map(who).transpose().map_err(Exit::Failed)?;
    let names_service = who.as_ref().is_some_and(|who| who.service.is_some());
    let unasked = if args.json || args.exec.is_some() { Wish::No } else { Wish::ByDefault };
    Ok(Feed {
        client: connect::client(&args.socket)?,
        who,
        services: if args.services || names_service { Wish::Asked } else { unasked },
        findings: if args.findings { Wish::Asked } else { unasked },
    })
}

/// Parses a name. A long host name means the member that has its short form.
fn who(name: &str) -> Result<Who, String> {
    name.parse().or_else(|error| Name::of_host(name).map_err(|_| error)?.as_str().parse())
}

/// Fails if the agent knows nothing of that name, because an empty list would hide the mistake.
async fn check_name(args: &EventsArgs, feed: &Feed, past: &Past) -> Result<(), Exit> {
    let Some(who) = &feed.who else { return Ok(()) };
    // A program that follows services or findings may start before their host has joined.
    let may_come = args.follow && args.json && feed.has_extras();
    let is_about_it = |line: &Value| !feed::member(line).is_empty() && feed.admits(line);
    if may_come || past.events().iter().any(|(_, line)| is_about_it(line)) {
        return Ok(());
    }
    if let Some(host) = &who.host {
        match feed.client.member(host.as_str()).await {
            // Namesakes share their events.
            Ok(_) | Err(AskError::Refused { status: 409, .. }) => {}
            Err(error) => return Err(error.into()),
        }
    }
    let is_listed = past.services.services.iter().any(|it| feed.admits(&serde_json::json!(it)));
    if who.service.is_some() && !is_listed && !args.follow && !args.json {
        return Err(Exit::Failed(format!("no service is called {who}; see `phi services`")));
    }
    Ok(())
}

/// Returns a line for a program, if it has asked for that.
fn json(line: Value, feed: &Feed) -> Option<String> {
    let line = feed.select(line)?;
    if feed.has_extras() {
        return Some(line.to_string());
    }
    // A program that reads only the changes of members expects no snapshot and no gap.
    serde_json::to_string(&EventView::deserialize(line).ok()?).ok()
}

/// Returns why the streams have ended.
async fn explain_end(args: &EventsArgs, feed: &Feed) -> Exit {
    // Programs that follow services or findings know only one exit code for that.
    if !(args.json && feed.has_extras()) && feed.client.own().await.is_ok() {
        return Exit::Failed("the agent ended the stream; try again".to_owned());
    }
    Exit::NoAgent("the agent ended the stream; try again when the agent is running".to_owned())
}
