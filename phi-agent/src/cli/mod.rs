//! The command line: subcommands, flags and exit codes.

mod address;
mod beat;
mod check_config;
mod connect;
mod demo;
mod events;
mod exit;
mod forget;
mod formats;
mod key;
mod leave;
mod limited;
mod logging;
mod members;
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

/// Failure detector for a group of hosts. One agent on each host knows which other hosts are alive.
#[derive(Debug, Parser)]
#[command(name = "phi", version, after_help = AFTER_HELP, max_term_width = 100,
          args_override_self = true, args_conflicts_with_subcommands = true,
          disable_help_flag = true, arg = help())]
struct Args {
    #[command(flatten)]
    output: status::OutputArgs,

    #[command(subcommand)]
    command: Option<Command>,
}

const AFTER_HELP: &str = "\
Examples:

  phi                                Is all well? If not: what, since when, and what to do
  phi status db3                     Why is db3 down?
  phi events --since 1h              What happened in the last hour?
  phi leave --back-within 30s        Restart this agent without an alarm
  phi key new                        Make a key; copy the file to all hosts
  phi run                            Start the first agent
  phi run --seed 10.0.0.1            Start another one

Exit codes: 0 answered, 1 failed, 2 wrong usage, 3 this host is cut off, 4 something is wrong, such
as a missing member (only `status`), 69 no agent, 75 cannot tell, 77 not permitted,
78 bad settings, 130 interrupted.";

#[derive(Debug, Subcommand)]
enum Command {
    /// Say whether all is well, or what is known about one member
    Status(status::StatusArgs),
    /// List all members, the troubled ones first
    Members(members::MembersArgs),
    /// List the services of all members, the troubled ones first
    Services(services::ServicesArgs),
    /// Report a service on this host: a process, a check or one heartbeat
    Beat(beat::BeatArgs),
    /// Wait until a host or a service is up, down or has failed, for a script that acts on it
    Wait(wait::WaitArgs),
    /// Say what happened, and why
    Events(events::EventsArgs),
    /// Show φ of one member or of all, live
    Watch(watch::WatchArgs),
    /// Show the cluster on a live page in the browser
    Web(web::WebArgs),
    /// Stop the local agent without raising an alarm
    Leave(leave::LeaveArgs),
    /// Remove a member that is gone from the lists of all hosts
    Forget(forget::ForgetArgs),
    /// Show who uses which key of the cluster, or make a new one
    Key(key::KeyArgs),
    /// Run an agent in the foreground
    Run(run::RunArgs),
    /// Check the settings, and print each value with its origin
    CheckConfig(check_config::CheckConfigArgs),
    /// Record when the heartbeats of a member arrive, for `phi-bench`
    Trace(trace::TraceArgs),
    /// Run five agents on this machine, let some fail, and show who notices
    Demo(demo::DemoArgs),
    /// Simulate a cluster with faults, and check its promises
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
#[must_use]
pub fn main() -> ExitCode {
    let args = Args::parse();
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
        Command::Beat(args) => beat::run(&args).await,
        Command::Wait(args) => wait::run(&args).await,
        Command::Events(args) => events::run(&args).await,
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
