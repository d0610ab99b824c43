//! `phi beat`: reports a service to the local agent. The agent itself runs no commands.

mod check;
mod process;
mod reporter;
mod watchdog;

use std::ffi::OsString;
use std::time::Duration;

use super::exit::Exit;
use super::{SocketArg, connect, limited};
use crate::ident::Name;
use crate::services::{EVERY, ServiceError};
use crate::settings::HumanDuration;
use crate::views::services::BeatRequest;
use reporter::Reporter;

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct BeatArgs {
    /// The name of the service on this host
    name: Name,

    /// The service is up while this program runs
    #[arg(last = true, group = "source")]
    program: Vec<OsString>,

    /// The program must also send WATCHDOG=1, as for systemd
    #[arg(long, requires = "program", conflicts_with_all = ["check", "forget"])]
    watchdog: bool,

    /// The service is up while this shell command succeeds
    #[arg(long = "while", value_name = "CHECK", group = "source", value_parser = super::nonempty())]
    check: Option<String>,

    /// Time between two heartbeats or checks [default: 1s]
    #[arg(long, value_name = "TIME", value_parser = every)]
    every: Option<Duration>,

    /// A check that takes longer is killed, and fails
    #[arg(long, value_name = "TIME", default_value = "5s", value_parser = limited::limit,
        requires = "check", conflicts_with = "program")]
    limit: Duration,

    /// This exit status of the check means "ended", as for a role that another host has now
    #[arg(long, value_name = "STATUS", requires = "check", conflicts_with = "program")]
    ended_on: Option<u8>,

    /// Remove the service from the lists of all hosts
    #[arg(long, group = "source")]
    forget: bool,

    /// Become the program, and die with this parent
    #[arg(long, hide = true)]
    child_of: Option<i32>,

    #[command(flatten)]
    socket: SocketArg,
}

const AFTER_HELP: &str = "\
Examples:
  phi beat web -- ./server                  up while this process runs
  phi beat web --watchdog -- ./server       … and sends WATCHDOG=1
  phi beat pg --while 'pg_isready -q'       up while this check succeeds
  phi beat backup --every 1h                one heartbeat; the next is due in an hour

Signals and the exit status of a program pass through. Exit status 0, SIGTERM and SIGINT are a
planned end, which raises no alarm. The program and the check also run while the agent is absent.";

fn every(text: &str) -> Result<Duration, String> {
    let HumanDuration(every) = text.parse::<HumanDuration>().map_err(|error| error.to_string())?;
    if EVERY.contains(&every) { Ok(every) } else { Err(ServiceError::Interval.to_string()) }
}

pub(super) async fn run(args: &BeatArgs) -> Exit {
    match args.child_of {
        Some(parent) => process::become_program(parent, &args.program),
        None => report(args).await.unwrap_or_else(|exit| exit),
    }
}

async fn report(args: &BeatArgs) -> Result<Exit, Exit> {
    let client = connect::client(&args.socket)?;
    let every = args.every.unwrap_or(Duration::from_secs(1));
    let reporter = || Reporter::start(client.clone(), args.name.clone(), every);
    if !args.program.is_empty() {
        return process::run(args, reporter().await?).await;
    }
    if let Some(command) = &args.check {
        check::run(command, args, reporter().await?).await?;
    } else if args.forget {
        client.remove_service(&args.name).await?;
    } else {
        let every_s = args.every.map(|every| every.as_secs_f64());
        client.beat(&args.name, &BeatRequest { every_s, ..BeatRequest::default() }).await?;
    }
    Ok(Exit::Done)
}
