//! `phi events`: what happened, with reasons.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use super::exit::Exit;
use super::feed::{Feed, FeedArgs};
use super::terminal::Screen;
use super::{SocketArg, connect};
use crate::api::change::EventView;
use crate::api::client::{ApiClient, Lines};
use crate::api::line::LineView;
use crate::api::past::PastView;
use crate::api::value::is_id;
use crate::diagnosis::words::{self, address, coarse, time};
use crate::ident::Name;
use crate::settings::HumanDuration;

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct EventsArgs {
    /// Show only the events of this member (name or id) or service
    #[arg(value_parser = super::nonempty())]
    name: Option<String>,

    /// Show only events that are not older than this
    #[arg(long, value_name = "TIME")]
    since: Option<HumanDuration>,

    /// Continue with new events as they come
    #[arg(short, long)]
    follow: bool,

    /// Print one JSON document per line
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    feed: FeedArgs,

    #[command(flatten)]
    socket: SocketArg,
}

const AFTER_HELP: &str = "\
Examples:

  phi events --since 1h db3      What happened to db3 in the last hour?
  phi events -f --json           for a program
  phi events -f --services --exec ./on-change

A program of --exec gets the event as JSON on standard input, and in the variables PHI_EVENT,
PHI_EVENT_MEMBER, PHI_EVENT_SERVICE, PHI_EVENT_REASON, PHI_EVENT_ADDR and PHI_EVENT_FAILED (1 or 0).
PHI_EVENT_NEWLY_FAILED is 1 only for the first event of an outage that says failed.
It gets a `snapshot` and, with services, a `service-snapshot` at the start and after each `gap`.
With --exec, the command waits for an absent agent, and ignores SIGHUP. After SIGTERM or SIGINT, a
running program may finish; a second signal kills it.

The agent keeps the newest events in memory, a few hundred. The first line says how far back they
reach. Its log has the older ones, also those from before its start: journalctl -u phi. Programs
that must not miss any event read `GET /v1/events`.";

pub(super) async fn run(args: &EventsArgs) -> Exit {
    match try_run(args).await {
        Ok(()) => Exit::Done,
        Err(exit) => exit,
    }
}

async fn try_run(args: &EventsArgs) -> Result<(), Exit> {
    let client = connect::client(&args.socket)?;
    if args.feed.applies(args.name.as_deref()) {
        let who = args.name.as_deref().map(str::parse).transpose().map_err(Exit::Failed)?;
        let feed = Feed { args: &args.feed, client, who, json: args.json };
        return feed.run(args.since.map(|since| since.0), args.follow).await;
    }
    // The stream begins before the history is read, so that no event falls between the two.
    let stream = if args.follow { Some(client.events().await?) } else { None };
    let past = client.history(args.since.map(|since| since.0)).await?;
    if let Some(name) = &args.name
        && !past.events.iter().any(|event| is_meant(name, event))
    {
        client.member(name).await?; // it says that there is no such member
    }
    let mut names = Names::default();
    if !args.json {
        for member in client.members().await?.members {
            names.add(&member.name, &member.id, member.addr);
        }
    }
    let mut out = Output { args, screen: Screen::new(), names, width: 8 };
    if out.past(&past)?.is_err() {
        return Ok(()); // the reader of standard output is gone
    }
    match stream {
        Some(stream) => follow(&client, stream, past.seq, &mut out).await,
        None => Ok(()),
    }
}

/// Prints all events after number `seq`, until the agent ends.
async fn follow(
    client: &ApiClient,
    mut stream: Lines<LineView>,
    seq: u64,
    out: &mut Output<'_>,
) -> Result<(), Exit> {
    // A stream that breaks off has ended, too.
    while let Ok(Some(line)) = stream.next().await {
        let printed = match line {
            LineView::Change(event) if event.seq > seq => out.event(&event, event.mono_ns.0)?,
            LineView::Gap { missed } if !out.args.json => {
                out.screen.print(&format!("… {missed} events are missing here"))
            }
            LineView::Change(_)
            | LineView::Snapshot(_)
            | LineView::Gap { .. }
            | LineView::Other(_) => Ok(()),
        };
        if printed.is_err() {
            return Ok(());
        }
    }
    Err(match client.own().await {
        Ok(_) => Exit::Failed("the agent ended the stream; try again".to_owned()),
        Err(_) => Exit::NoAgent("the agent has ended; when it runs again, repeat this".to_owned()),
    })
}

/// Prints events as text or as JSON.
struct Output<'a> {
    args: &'a EventsArgs,
    screen: Screen,
    names: Names,
    /// The width of the column of names.
    width: usize,
}

impl Output<'_> {
    /// Prints the events that the agent has kept. The inner result is that of standard output.
    fn past(&mut self, past: &PastView) -> Result<io::Result<()>, Exit> {
        if !self.args.json {
            let age = past.complete_since_age_s;
            let since = time(&past.complete_since, age);
            let head = format!("Events since {since} ({}):", coarse(age));
            if let Err(error) = self.screen.print(&head) {
                return Ok(Err(error));
            }
        }
        past.events.iter().for_each(|it| self.names.add(&it.name, &it.id, it.addr));
        let is_asked =
            |it: &&EventView| self.args.name.as_ref().is_none_or(|name| is_meant(name, it));
        let events: Vec<&EventView> = past.events.iter().filter(is_asked).collect();
        if events.is_empty() && !self.args.json {
            return Ok(self.screen.print("none"));
        }
        let widths = events.iter().map(|event| self.names.shown(event).chars().count());
        self.width = widths.fold(self.width, usize::max);
        for event in events {
            if let Err(error) = self.event(event, past.as_of_ns.0)? {
                return Ok(Err(error));
            }
        }
        Ok(Ok(()))
    }

    fn event(&mut self, view: &EventView, now: Timestamp) -> Result<io::Result<()>, Exit> {
        if !self.args.name.as_ref().is_none_or(|name| is_meant(name, view)) {
            return Ok(Ok(()));
        }
        if self.args.json {
            let json = serde_json::to_string(view);
            let json = json.map_err(|error| Exit::Failed(error.to_string()))?;
            return Ok(self.screen.print(&json));
        }
        let age = Duration::from(now.saturating_since(view.mono_ns.0)).as_secs_f64();
        let time = time(&view.time, age);
        let (name, width) = (self.names.shown(view), self.width);
        Ok(self.screen.print(&format!("{time}  {name:<width$} {}", words::event(view))))
    }
}

/// Returns whether the event is about the member with this name or id.
fn is_meant(name_or_id: &str, event: &EventView) -> bool {
    event.name.is(name_or_id) || is_id(name_or_id, &event.id)
}

/// The names of members and in events, each with the ids and addresses of those that had it.
#[derive(Debug, Default)]
struct Names {
    bearers: BTreeMap<Name, BTreeSet<(String, SocketAddr)>>,
    shared: BTreeSet<Name>,
}

impl Names {
    fn add(&mut self, name: &Name, id: &str, addr: SocketAddr) {
        let bearers = self.bearers.entry(name.clone()).or_default();
        // A member may move, and a host may be installed again.
        if bearers.iter().any(|(other, at)| other != id && *at != addr) {
            self.shared.insert(name.clone());
        }
        bearers.insert((id.to_owned(), addr));
    }

    /// Returns the name in this event, with the address if members of several hosts had it.
    fn shown(&mut self, event: &EventView) -> String {
        if self.is_shared(event) && !event.addr.ip().is_unspecified() {
            format!("{} ({})", event.name, address(event.addr))
        } else {
            event.name.to_string()
        }
    }

    /// Returns whether members of several hosts had the name of this event.
    fn is_shared(&mut self, event: &EventView) -> bool {
        self.add(&event.name, &event.id, event.addr);
        self.shared.contains(&event.name)
    }
}
