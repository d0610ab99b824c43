//! `phi watch`: shows φ of members, live.

use std::time::Duration;

use super::exit::Exit;
use super::members::sort;
use super::terminal::{Screen, bar, length, level};
use super::{SocketArg, connect};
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

    /// Stop after this number of updates [default: on Ctrl-C]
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

The bar is full when φ reaches the threshold. φ is blank if this host does not monitor the member,
or if the member has been silent for so long that φ is infinite. If you name a member, the command
queries its observers.";

pub(super) async fn run(args: &WatchArgs) -> Exit {
    match try_run(args).await {
        Ok(()) => Exit::Done,
        Err(exit) => exit,
    }
}

async fn try_run(args: &WatchArgs) -> Result<(), Exit> {
    let client = connect::client(&args.socket)?;
    let threshold = client.own().await?.threshold;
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
            screen.draw(&frame(view, threshold))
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

/// Returns one line per member.
fn frame(mut view: MembersView, threshold: f64) -> String {
    sort(&mut view.members);
    let width = view.members.iter().map(|member| name(member).chars().count()).max().unwrap_or(0);
    let line = |member: &MemberView| {
        let silence = member.last_heartbeat_age_s.map(|age| format!("silent for {}", length(age)));
        let here = member.is_self.then(|| "this host".to_owned());
        // After a long silence, φ is too high for a number.
        let is_beyond = member.observed && member.last_heartbeat_age_s.is_some();
        let beyond = if is_beyond { threshold } else { 0.0 };
        format!(
            "{:width$}  {:7}  φ {:>7} {} {}",
            name(member),
            words::state_of(member),
            member.phi.map_or_else(String::new, level),
            bar(member.phi.unwrap_or(beyond), threshold),
            silence.or(here).unwrap_or_default(),
        )
    };
    let lines = view.members.iter().map(line);
    warning(&view).into_iter().chain(lines).collect::<Vec<_>>().join("\n")
}
