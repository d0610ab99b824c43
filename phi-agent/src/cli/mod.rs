//! The command line: subcommands, flags and exit codes.

mod address;
mod available;
mod beat;
mod check_config;
mod connect;
mod demo;
mod events;
mod exit;
mod forget;
mod formats;
mod guesses;
mod handler;
mod key;
mod keyboard;
mod leave;
mod limited;
mod logging;
mod members;
mod outages;
mod reload;
mod run;
mod secret;
mod services;
mod serving;
mod signal;
#[cfg(feature = "sim")]
mod simulate;
mod sources;
mod status;
mod stderr;
mod systemd;
mod terminal;
mod trace;
mod wait;
mod watch;
mod web;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::builder::{NonEmptyStringValueParser, OsStringValueParser, TypedValueParser};
use clap::{Arg, ArgAction, CommandFactory, Parser, Subcommand};

use exit::Exit;

/// Cluster membership, failure detection and health checks, with a gossip agent on each host
#[derive(Debug, Parser)]
#[command(name = "phi", version, after_help = AFTER_HELP, max_term_width = 100,
          args_override_self = true, disable_help_flag = true, arg = help())]
struct Args {
    #[command(flatten)]
    output: status::OutputArgs,

    #[command(subcommand)]
    command: Option<Command>,
}

const AFTER_HELP: &str = "\
Examples:

  phi                                Show what is wrong, since when, and what to do
  phi status db3                     Show why db3 is down
  phi events --since 1h              Show what happened in the last hour
  phi outages --since 7d             Show what was down this week, and for how long
  phi leave --back-within 30s        Stop this agent for a restart, without an alert
  phi key new                        Generate a key, to be copied to all hosts
  phi run                            Start the first agent
  phi run --seed 10.0.0.1            Start an agent that joins it

Exit codes: 0 success, 1 failure, 2 usage error, 3 this host is cut off, 4 the cluster has a problem
(`status` only), 69 agent unavailable, 75 state unknown, 77 permission denied,
78 invalid configuration, 130 interrupted.";

#[derive(Debug, Subcommand)]
enum Command {
    /// Show the health of the cluster, a member or a service
    Status(status::StatusArgs),
    /// List all members, unhealthy ones first
    Members(members::MembersArgs),
    /// List the services of all members, unhealthy ones first
    Services(services::ServicesArgs),
    /// List the members or service instances that clients should use now
    Available(available::AvailableArgs),
    /// Monitor a local service through its process, a health check or heartbeats
    Beat(beat::BeatArgs),
    /// Wait until a host or service is up, is down or has failed
    Wait(wait::WaitArgs),
    /// Show recent events and their causes, or follow new ones
    Events(events::EventsArgs),
    /// Show past outages, and the availability of hosts and services
    Outages(outages::OutagesArgs),
    /// Show the suspicion level of all members in real time
    Watch(watch::WatchArgs),
    /// Serve the web UI
    Web(web::WebArgs),
    /// Leave the cluster gracefully and stop the local agent
    Leave(leave::LeaveArgs),
    /// Remove a departed member from the member list on all hosts
    Forget(forget::ForgetArgs),
    /// Show which encryption keys are in use, or generate a new one
    Key(key::KeyArgs),
    /// Run an agent in the foreground
    Run(run::RunArgs),
    /// Validate the configuration, and print each setting with its source
    CheckConfig(check_config::CheckConfigArgs),
    /// Record a member's heartbeat arrival times for `phi-bench`
    Trace(trace::TraceArgs),
    /// Run five agents on this machine, inject faults, and show how they are detected
    Demo(demo::DemoArgs),
    /// Simulate a cluster under faults, and check the protocol's guarantees
    #[cfg(feature = "sim")]
    Simulate(simulate::SimulateArgs),
}

/// The socket of the local agent.
#[derive(Clone, Debug, Default, clap::Args)]
struct SocketArg {
    /// Socket of the local agent [default: the same as for `phi run`]
    #[arg(long, env = "PHI_SOCKET", value_name = "PATH", value_parser = path_or_nothing())]
    socket: Option<PathBuf>,
}

/// Prints the same with `--help` as with `-h`: one line per flag.
fn help() -> Arg {
    let flag = Arg::new("help").short('h').long("help").global(true);
    flag.action(ArgAction::HelpShort).help("Print help").display_order(usize::MAX)
}

/// Accepts an empty path, because an empty variable counts as not set.
fn path_or_nothing() -> impl TypedValueParser<Value = PathBuf> {
    OsStringValueParser::new().map(PathBuf::from)
}

/// Rejects an empty name.
fn nonempty() -> impl TypedValueParser<Value = String> {
    NonEmptyStringValueParser::new()
}

/// Returns `path` unless it is empty.
fn named(path: Option<&PathBuf>) -> Option<&PathBuf> {
    path.filter(|path| !path.as_os_str().is_empty())
}

/// Returns the command line, for man pages and completions.
#[must_use]
pub fn command() -> clap::Command {
    Args::command()
}

fn runtime() -> std::io::Result<tokio::runtime::Runtime> {
    // If tokio cannot open the pipe for its signals, it panics. So its files are tried first.
    let pair = std::os::unix::net::UnixStream::pair;
    drop([pair()?, pair()?, pair()?]);
    tokio::runtime::Builder::new_current_thread().enable_all().build()
}

/// Runs the subcommand that the command line names.
pub fn main() -> ExitCode {
    let args: Args = guesses::parse();
    let runtime = match runtime() {
        Ok(runtime) => runtime,
        Err(error) => return Exit::Failed(format!("cannot start: {error}")).report(),
    };
    let exit = runtime.block_on(async {
        match args.command {
            None => status::run(&status::StatusArgs::of_all(args.output)).await,
            Some(command) => run_command(command).await,
        }
    });
    // A task can still wait for a reader of standard output that has stopped reading.
    runtime.shutdown_background();
    exit.report()
}

#[expect(clippy::cognitive_complexity, reason = "one line for each command")]
async fn run_command(command: Command) -> Exit {
    match command {
        Command::Status(args) => status::run(&args).await,
        Command::Members(args) => members::run(&args).await,
        Command::Services(args) => services::run(&args).await,
        Command::Available(args) => Box::pin(available::run(&args)).await,
        Command::Beat(args) => beat::run(&args).await,
        Command::Wait(args) => wait::run(&args).await,
        Command::Events(args) => events::run(&args).await,
        Command::Outages(args) => outages::run(&args).await,
        Command::Watch(args) => watch::run(&args).await,
        Command::Web(args) => web::run(&args).await,
        Command::Leave(args) => leave::run(&args).await,
        Command::Forget(args) => forget::run(&args).await,
        Command::Key(args) => key::run(&args).await,
        Command::Run(args) => run::run(args).await,
        Command::CheckConfig(args) => check_config::run(args),
        Command::Trace(args) => trace::run(&args).await,
        Command::Demo(args) => demo::run(&args).await,
        #[cfg(feature = "sim")]
        Command::Simulate(args) => simulate::run(&args),
    }
}
