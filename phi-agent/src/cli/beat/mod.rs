//! `phi beat`: reports a service to the local agent. The agent itself runs no commands.

mod arrival;
mod check;
mod contact;
mod ending;
mod forward;
mod launch;
mod link;
mod maintenance;
mod notify;
mod oom;
mod output;
mod process;
mod pulse;
mod report;
mod reporter;
mod sentinel;
mod shutdown;
mod streak;
#[cfg_attr(all(target_os = "linux", not(phi_portable)), path = "linux.rs")]
#[cfg_attr(any(not(target_os = "linux"), phi_portable), path = "portable.rs")]
mod system;
mod tree;

use std::ffi::OsString;
use std::time::Duration;

use launch::ChildArgs;
use link::Link;
use phi_node::ident::Name;
use phi_node::internal::services::{EVERY, ServiceError, TakenAs};
use phi_node::internal::services::{OneService, SelectorError};
use reporter::Reporter;

use super::exit::Exit;
use super::{SocketArg, connect, limited, stderr};
use crate::settings::HumanDuration;
use crate::views::services::BeatRequest;

/// The longest wait for standard error at the end.
const FLUSH_MAX: Duration = Duration::from_secs(1);
const JOB_HAS_NO_CHECK: &str = "the agent's settings declare this job, which has no health check; \
    run it with `phi beat NAME -- PROGRAM`, or use another name";

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
#[expect(clippy::struct_excessive_bools, reason = "these are flags")]
pub(super) struct BeatArgs {
    /// Name of the service on this host
    #[arg(value_parser = name)]
    name: Name,

    /// Program to run; the service is up while it runs
    #[arg(last = true, group = "source")]
    program: Vec<OsString>,

    /// Require the program to send WATCHDOG=1, as under systemd
    #[arg(long, requires = "program", conflicts_with_all = ["check", "forget", "back_within"])]
    watchdog: bool,

    /// Track the background processes of a program that daemonizes
    #[arg(long, requires = "program", conflicts_with_all = ["check", "forget", "back_within"])]
    forking: bool,

    /// Health check: the service is up while this shell command succeeds
    #[arg(long = "while", value_name = "CHECK", group = "source", value_parser = super::nonempty())]
    check: Option<String>,

    /// Interval between heartbeats or health checks [default: 1s]
    #[arg(long, value_name = "TIME", value_parser = every)]
    every: Option<Duration>,

    /// Extra time for the service to start, or to send its next heartbeat. After its interval plus
    /// this time, it is down
    #[arg(long, value_name = "TIME", value_parser = span, conflicts_with = "forget")]
    grace: Option<Duration>,

    /// TCP port of the service; other hosts probe it if this host or `phi beat` stops reporting
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..), conflicts_with = "forget")]
    port: Option<u16>,

    /// Health check timeout; a check that takes longer is killed and counts as failed
    #[arg(long, value_name = "TIME", default_value = "5s", value_parser = limited::limit,
        requires = "check", conflicts_with = "program")]
    limit: Duration,

    /// Exit status of the check that means "ended", for example when a role moves to another host
    #[arg(long, value_name = "STATUS", requires = "check", conflicts_with = "program")]
    ended_on: Option<u8>,

    /// Deregister the service, so that no host lists it
    #[arg(long, group = "source")]
    forget: bool,

    /// Start a maintenance window, in which the service is unknown and raises no alert; 0s ends it
    #[arg(long, value_name = "TIME", value_parser = span, group = "source",
        conflicts_with_all = ["every", "grace", "port", "limit", "ended_on"])]
    back_within: Option<Duration>,

    #[command(flatten)]
    child: ChildArgs,

    #[command(flatten)]
    socket: SocketArg,
}

impl BeatArgs {
    /// Returns the interval of a `phi beat` that stays.
    fn interval(&self) -> Duration {
        self.every.unwrap_or(Duration::from_secs(1))
    }

    /// Returns whether a flag shows that the program is a server.
    const fn has_server_flag(&self) -> bool {
        self.port.is_some() || self.watchdog || self.forking
    }

    /// Returns the request that the flags stand for.
    fn request(&self) -> BeatRequest {
        let seconds = |time: Option<Duration>| time.map(|time| time.as_secs_f64());
        BeatRequest {
            every_s: seconds(self.every),
            grace_s: seconds(self.grace),
            port: self.port,
            back_within_s: seconds(self.back_within),
            ..BeatRequest::default()
        }
    }
}

const AFTER_HELP: &str = "\
Examples:
  phi beat web -- ./server                  up while this process runs
  phi beat web --watchdog -- ./server       … and sends WATCHDOG=1
  phi beat web --forking -- nginx           up while its background processes run
  phi beat pg --while 'pg_isready -q'       up while this health check passes
  phi beat backup -- ./backup               one run of a job that the config file declares
  phi beat sync --every 1h --grace 5m       one heartbeat; down if the next is five minutes late
  phi beat pg --back-within 30m             maintenance: no alerts for half an hour

`phi beat` forwards signals to the program and returns its exit status. Exit status 0, SIGTERM and
SIGINT count as a planned stop and raise no alert. A run of a declared job succeeds only if it exits
with 0 and was not asked to stop; any other end raises an alert. The program or health check keeps
running even if the agent is unavailable.";

/// Also takes `/NAME`, so that a name may look like a flag.
fn name(text: &str) -> Result<Name, SelectorError> {
    let OneService(name) = text.trim_prefix('/').parse()?;
    Ok(name)
}

fn every(text: &str) -> Result<Duration, String> {
    let HumanDuration(every) = text.parse::<HumanDuration>().map_err(|error| error.to_string())?;
    if EVERY.contains(&every) { Ok(every) } else { Err(ServiceError::Interval.to_string()) }
}

fn span(text: &str) -> Result<Duration, String> {
    let HumanDuration(span) = text.parse::<HumanDuration>().map_err(|error| error.to_string())?;
    if span <= *EVERY.end() { Ok(span) } else { Err("the time must be 32 days at most".to_owned()) }
}

pub(super) async fn run(args: &BeatArgs) -> Exit {
    if args.child.parent.is_some() {
        args.child.become_program(&args.program)
    } else if args.forking && !system::ADOPTS_ORPHANS {
        Exit::Failed("--forking needs Linux; keep the program in the foreground".to_owned())
    } else if args.program.is_empty() {
        let reported = report(args).await;
        stderr::flush(FLUSH_MAX);
        reported.err().unwrap_or(Exit::Done)
    } else {
        process::run(args).await
    }
}

async fn report(args: &BeatArgs) -> Result<(), Exit> {
    let (client, mut link) = (connect::client(&args.socket)?, Link::new(args));
    if let Some(command) = &args.check {
        // No program waits here, so a check that can never count ends the command.
        let first = Reporter::first(args);
        match link.send(&first).await.map_err(|failure| failure.exit) {
            Err(exit @ Exit::NotPermitted(_)) => return Err(exit),
            Ok(TakenAs::Job) => return Err(Exit::Failed(JOB_HAS_NO_CHECK.to_owned())),
            Ok(TakenAs::Service) | Err(_) => {}
        }
        check::run(command, args, Reporter::start(args, link, first)).await
    } else if args.forget {
        client.remove_service(&args.name).await?;
        Ok(())
    } else {
        link.send_patiently(&args.request()).await.map_err(|failure| failure.exit)?;
        let begins_maintenance = args.back_within.is_some_and(|time| !time.is_zero());
        if begins_maintenance && let Some(warning) = maintenance::warning(&client, &args.name).await
        {
            stderr::warn(&warning);
        }
        Ok(())
    }
}
