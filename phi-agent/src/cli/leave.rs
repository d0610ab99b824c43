//! `phi leave`: stops the local agent, for good or for a while.

use super::exit::{self, Exit};
use super::{SocketArg, connect};
use crate::proto::AWAY_MAX;
use crate::settings::HumanDuration;

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct LeaveArgs {
    /// Announce that the agent will be back within this time, up to 1day
    #[arg(long, value_name = "TIME", value_parser = back_within)]
    back_within: Option<HumanDuration>,

    /// Print the agent's response as JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    socket: SocketArg,
}

const AFTER_HELP: &str = "\
The agent leaves the cluster permanently, and the other members show it as `left`.

With --back-within, they show it as `away`, and raise an alert only if it is not back in time:

  phi leave --back-within 30s && systemctl restart phi

The maintenance window of this host's services is saved on its disk, and on the other members. The
command fails if it can save the window in neither place. The agent stops even then.

Run this command as root or as the agent's user. Other users get exit code 77.";

/// Parses the value of `--back-within`.
fn back_within(text: &str) -> Result<HumanDuration, String> {
    let time: HumanDuration = text.parse().map_err(|error| format!("{error}"))?;
    if time.0.is_zero() || time.0 > AWAY_MAX {
        let max = HumanDuration(AWAY_MAX);
        return Err(format!("{time} is out of range; choose a time above 0 and at most {max}"));
    }
    Ok(time)
}

pub(super) async fn run(args: &LeaveArgs) -> Exit {
    match try_run(args).await {
        Ok(text) => exit::print(&text),
        Err(exit) => exit,
    }
}

async fn try_run(args: &LeaveArgs) -> Result<String, Exit> {
    let client = connect::client(&args.socket)?;
    let own = client.own().await?;
    let left = client.leave(args.back_within.map(|time| time.0)).await?;
    if args.json {
        return exit::json(&left);
    }
    let name = own.name;
    let done = match args.back_within {
        Some(time) => format!(
            "{name} has stopped. Start it again within {time}, with the same state directory.\n"
        ),
        None => format!("{name} has left.\n"),
    };
    let unheard = "This host is cut off, so the others have not heard it. They show it as down.\n";
    Ok(done + if own.standing == "connected" { "" } else { unheard })
}
