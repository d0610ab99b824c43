//! `phi watch`: shows the suspicion of members, live.

use std::time::Duration;

use phi_node::internal::proto::Liveness;

use super::exit::Exit;
use super::members::{sort, suspicion};
use super::terminal::{Screen, length, level, suspicion_bar};
use super::{SocketArg, connect, keyboard};
use crate::api::ask_error::AskError;
use crate::api::client::ApiClient;
use crate::api::view::{MemberView, MembersView};
use crate::diagnosis::words::{self, name, warning};
use crate::settings::HumanDuration;

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct WatchArgs {
    /// Name or id of the member [default: all]
    #[arg(value_parser = super::nonempty())]
    name: Option<String>,

    /// Refresh interval
    #[arg(long, value_name = "TIME", default_value = "200ms")]
    every: HumanDuration,

    /// Stop after this number of updates [default: on q or Ctrl-C]
    #[arg(long, value_name = "N")]
    count: Option<u64>,

    /// Print each update as JSON on one line
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    socket: SocketArg,
}

const AFTER_HELP: &str = "\
Example:

  phi watch db3 --every 1s

The most suspected members come first. The level is 0 while a member is heard, 2 to 8 while it is
silent, and 10 when it is absent. φ says how unusual the silence is on the link to this host, if
this host observes the member. The level is not computed from φ.
If you name a member, the command queries its observers. Press q to quit.";

pub(super) async fn run(args: &WatchArgs) -> Exit {
    tokio::select! {
        ended = try_run(args) => ended.err().unwrap_or(Exit::Done),
        exit = keyboard::until_quit(), if !args.json => exit,
    }
}

async fn try_run(args: &WatchArgs) -> Result<(), Exit> {
    let client = connect::client(&args.socket)?;
    let mut screen = Screen::new();
    let mut updates = 0;
    let every = args.every.0.max(Duration::from_millis(10));
    while args.count.is_none_or(|count| updates < count) {
        if updates > 0 {
            tokio::time::sleep(every).await;
        }
        updates += 1;
        let view = members(&client, args.name.as_deref()).await?;
        let printed = if args.json {
            let json = serde_json::to_string(&view);
            screen.print(&json.map_err(|error| Exit::Failed(error.to_string()))?)
        } else {
            screen.draw(&frame(view, args.name.is_none()))
        };
        if printed.is_err() {
            return Ok(()); // The reader of standard output is gone.
        }
    }
    Ok(())
}

/// Returns all members, or only the one with this name.
async fn members(client: &ApiClient, name: Option<&str>) -> Result<MembersView, AskError> {
    let mut view = client.members().await?;
    if let Some(name) = name {
        view.members = vec![client.member(name).await?];
    }
    Ok(view)
}

/// Returns one line per member. The view of the whole cluster has a header.
fn frame(mut view: MembersView, is_whole: bool) -> String {
    sort(&mut view.members);
    // A member that has left is absent too, but needs no attention.
    let urgency = |it: &MemberView| (it.state != Liveness::Left).then_some(it.suspicion);
    view.members.sort_by(|a, b| urgency(b).unwrap_or(-1.0).total_cmp(&urgency(a).unwrap_or(-1.0)));
    let width = view.members.iter().map(|member| name(member).chars().count()).max().unwrap_or(0);
    let lines = view.members.iter().map(|member| line(member, width));
    let header = if is_whole { Some(header(&view)) } else { warning(&view) };
    header.into_iter().chain(lines).collect::<Vec<_>>().join("\n")
}

fn header(view: &MembersView) -> String {
    let (present, known) = (view.majority.present, view.majority.known);
    let majority = if view.majority.held { "a majority" } else { "NO MAJORITY" };
    let state = warning(view).unwrap_or_else(|| format!("{present} of {known} up, {majority}"));
    let stale = view.stale.as_ref().map(|why| format!("; the levels are stale ({why})"));
    state + &stale.unwrap_or_default()
}

fn line(member: &MemberView, width: usize) -> String {
    let here = member.is_self.then(|| "this host".to_owned());
    let link = member.last_heartbeat_age_s.map(|age| {
        // After a long silence, φ is too high for a number.
        let phi = member.phi.map_or_else(|| "∞".to_owned(), level);
        format!("φ {phi}, heard {} ago", length(age))
    });
    let text = format!(
        "{:width$}  {:7} {:>4} {} {}",
        name(member),
        words::state_of(member),
        suspicion(member),
        suspicion_bar(member.suspicion),
        here.or(link).unwrap_or_default(),
    );
    text.trim_end().to_owned()
}
