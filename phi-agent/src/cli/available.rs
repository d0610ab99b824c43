//! `phi available`: the members or instances that a program should use now.

mod changes;
mod reasons;

use std::path::PathBuf;
use std::time::Duration;

use changes::ChangeLog;
use comfy_table::{Table, presets};
use phi_node::internal::driver::clock;
use phi_node::internal::services::Selector;
use serde::Deserialize;
use serde::de::IgnoredAny;
use tokio::sync::watch;
use tokio::time::timeout;

use super::exit::{self, Exit};
use super::handler::{Call, Handler, open, reopen};
use super::stderr::warn;
use super::terminal::Screen;
use super::{SocketArg, connect, limited, members};
use crate::api::ask_error::AskError;
use crate::api::client::{ApiClient, escape};
use crate::views::available::{AvailableView, StaleView};

/// A handler that has failed runs again after this time. No later list may come to repair it.
const RETRY: Duration = Duration::from_secs(2);

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct AvailableArgs {
    /// List the usable instances of this service, or of all that match a pattern such as '/web-*'
    /// [default: the members that are up]
    #[arg(value_name = "/SERVICE", value_parser = service)]
    service: Option<Selector>,

    /// Leave out the servers whose suspicion has reached this level; 2 is the first warning
    #[arg(long, value_name = "LEVEL", value_parser = level)]
    below: Option<f64>,

    /// If less than this percentage of the servers is usable, also list the servers that fail only
    /// their health check
    #[arg(long, value_name = "PERCENT", requires = "service",
        value_parser = clap::value_parser!(u8).range(..=100))]
    floor: Option<u8>,

    /// Show only the servers on hosts with this label
    #[arg(long, value_name = "KEY=VALUE", value_parser = members::pair)]
    label: Option<String>,

    /// Print the whole list again whenever it changes; continues across agent restarts
    #[arg(short, long)]
    follow: bool,

    /// Print the list as JSON; with -f, one list per line
    #[arg(long)]
    json: bool,

    /// Run this handler with the list on its standard input, now and after each change
    #[arg(long, value_name = "PROGRAM", requires = "follow", conflicts_with = "json")]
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

  phi available /web                                  List the servers to send requests to
  phi available '/web-*'                              The same for web-1, web-2 and so on
  phi available /web --below 2 -f --exec ./update     Update a proxy at the first warning

Without --json, standard error says why the others are left out.

A handler receives the list as JSON, and the level of --below in PHI_EVENT_BELOW. It gets only the
newest list, and runs again after 2 s if it fails. Standard error says who left or entered the list.

While the local agent is starting, stalled or cut off, there is no list. The exit code is then 75,
and -f waits.";

/// A line of the stream.
#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum Line {
    List(AvailableView),
    Stale(StaleView),
    Other(IgnoredAny),
}

/// The newest list, once there is one.
type Newest = Option<AvailableView>;

fn service(text: &str) -> Result<Selector, String> {
    let name = text.strip_prefix('/').ok_or_else(|| format!("write a service as /{text}"))?;
    name.parse::<Selector>().map_err(|error| error.to_string())
}

fn level(text: &str) -> Result<f64, &'static str> {
    let level = text.parse().ok().filter(|level: &f64| level.is_finite() && *level > 0.0);
    level.ok_or("the level must be a number above 0, such as 2")
}

pub(super) async fn run(args: &AvailableArgs) -> Exit {
    try_run(args).await.err().unwrap_or(Exit::Done)
}

async fn try_run(args: &AvailableArgs) -> Result<(), Exit> {
    let client = connect::client(&args.socket)?;
    if !args.follow {
        let list = client.available(&args.query()).await.map_err(failure)?;
        if args.json {
            return Err(exit::print(&exit::json(&without_reasons(&list))?));
        }
        let end = exit::print(&(table(&list) + "\n"));
        reasons::print(&client, &list).await;
        return Err(end);
    }
    let (sender, lists) = watch::channel(None);
    let reading = read(&client, args, sender);
    let Some(program) = &args.exec else {
        return tokio::try_join!(reading, print_all(&client, lists, args.json)).map(drop);
    };
    let handler = Handler::new(program, args.limit);
    let handling = handle_all(lists, &handler, args.below);
    handler.until_signal(async { tokio::try_join!(reading, handling).map(drop) }).await
}

/// Returns the list for `query` once.
pub(super) async fn ask(client: &ApiClient, query: &str) -> Result<AvailableView, Exit> {
    client.available(query).await.map_err(failure)
}

fn failure(error: AskError) -> Exit {
    if let AskError::Refused { status: 503, detail, .. } = error {
        return Exit::CannotTell(detail);
    }
    Exit::from(error)
}

impl AvailableArgs {
    fn query(&self) -> String {
        let parts = [
            self.service.as_ref().map(|service| format!("service={service}")),
            self.below.map(|below| format!("below={below}")),
            self.floor.map(|floor| format!("floor={floor}")),
            self.label.as_ref().map(|label| format!("label={}", escape(label))),
        ];
        parts.into_iter().flatten().collect::<Vec<_>>().join("&")
    }
}

/// Keeps `newest` current, also while a handler runs and across restarts of the agent.
async fn read(
    client: &ApiClient,
    args: &AvailableArgs,
    newest: watch::Sender<Newest>,
) -> Result<(), Exit> {
    let query = args.query();
    let opened = open(|| client.follow_available(&query)).await;
    let mut lines = opened.map_err(failure)?;
    let mut said = None;
    loop {
        match lines.next().await {
            Ok(Some(Line::List(list))) => {
                said = None;
                newest.send_if_modified(|known| replace(known, list));
            }
            Ok(Some(Line::Stale(stale))) if said.as_ref() != Some(&stale) => {
                warn(&stale.why);
                said = Some(stale);
            }
            Ok(Some(Line::Stale(_) | Line::Other(IgnoredAny))) => {}
            Ok(None) | Err(_) => lines = reopen(|| client.follow_available(&query)).await,
        }
    }
}

/// Stores `list`. Returns whether it is news: a proxy need not reload only because the count of the
/// members has changed.
fn replace(known: &mut Newest, list: AvailableView) -> bool {
    let is_same = known.as_ref().is_some_and(|known| {
        known.available == list.available
            && known.majority.held == list.majority.held
            && known.below_floor == list.below_floor
    });
    *known = Some(list);
    !is_same
}

async fn print_all(
    client: &ApiClient,
    mut lists: watch::Receiver<Newest>,
    is_json: bool,
) -> Result<(), Exit> {
    let mut screen = Screen::new();
    while lists.changed().await.is_ok() {
        let Some(list) = lists.borrow_and_update().clone() else { continue };
        let text = if is_json { one_line(&list) } else { table(&list) + "\n" };
        screen.print(&text).map_err(|_reader_is_gone| Exit::Done)?;
        if !is_json {
            reasons::print(client, &list).await;
        }
    }
    Ok(())
}

async fn handle_all(
    mut lists: watch::Receiver<Newest>,
    handler: &Handler<'_>,
    below: Option<f64>,
) -> Result<(), Exit> {
    let below = below.map_or_default(|below| below.to_string());
    let mut has_succeeded = true;
    let mut log = ChangeLog::default();
    loop {
        let longest = if has_succeeded && !log.is_behind() { Duration::MAX } else { RETRY };
        let is_new = match timeout(longest, lists.changed()).await {
            Ok(Err(_reader_has_ended)) => return Ok(()),
            Ok(Ok(())) => true,
            Err(_elapsed) => false,
        };
        let Some(list) = lists.borrow().clone() else { continue };
        if let Some(change) = log.describe(&list, is_new, clock::now()) {
            warn(&change);
        }
        // Only the log had to catch up.
        if has_succeeded && !is_new {
            continue;
        }
        let input = one_line(&list);
        let variables = vec![("BELOW".to_owned(), below.clone())];
        has_succeeded = handler.call(&Call { event: "available", variables, input }).await?;
    }
}

fn one_line(list: &AvailableView) -> String {
    serde_json::to_string(&without_reasons(list)).unwrap_or_default()
}

/// Returns what programs get. The reasons are for people; without them, equal lists read the same.
fn without_reasons(list: &AvailableView) -> AvailableView {
    AvailableView { left_out: None, ..list.clone() }
}

fn table(list: &AvailableView) -> String {
    let mut table = Table::new();
    table.load_style(presets::NOTHING).set_header(["NAME", "ADDRESS", "LABELS"]);
    for target in &list.available {
        table.add_row([target.title(), target.address(), members::labels(&target.labels)]);
    }
    let mut lines: Vec<String> = table.lines().map(|line| line.trim().to_owned()).collect();
    if list.available.is_empty() {
        lines = vec!["None is available.".to_owned()];
    }
    if list.below_floor == Some(true) {
        lines.push("\nBELOW THE FLOOR: this list has instances that fail their check".to_owned());
    }
    if !list.majority.held {
        let (present, known) = (list.majority.present, list.majority.known);
        lines.push(format!("\nNO MAJORITY: this host sees only {present} of {known} members"));
    }
    lines.join("\n")
}
