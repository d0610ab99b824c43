//! `phi run`: runs one agent in the foreground.

use std::path::PathBuf;
use std::pin::pin;
use std::time::Duration;

use futures_util::{Stream, StreamExt};
use nix::sys::signal::Signal;
use phi_core::Timestamp;
use phi_node::internal::driver::{Agent, Broken, Control, clock};
use phi_node::internal::proto::Leave;
use tokio::io::{AsyncWriteExt, stdout};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;
use tracing::field::display;

use super::exit::Exit;
use super::logging;
use super::reload::{Reloader, declare_services};
use super::serving::Server;
use super::signal::Signals;
use super::sources::{ignored_variables, in_thread, sources};
use super::{address, path_or_nothing, secret, systemd};
use crate::api::events::changes;
use crate::settings::{Layer, Settings};
use crate::views::filter::Filter;

/// The maximum time for clients to read their last answers and events.
const CLOSING_MAX: Duration = Duration::from_millis(300);

/// The longest time from a signal to the end of the agent. `docker stop` kills it after 10 s.
const STOPPING_MAX: Duration = Duration::from_millis(8_500);

/// How long a start may go on after a signal. If it takes longer, a disk hangs.
const STARTING_MAX: Duration = Duration::from_secs(2);

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct RunArgs {
    /// Config file (TOML) [default: /etc/phi/phi.toml, if it exists]
    #[arg(long, env = "PHI_CONFIG", value_name = "FILE", value_parser = path_or_nothing())]
    config: Option<PathBuf>,

    #[command(flatten)]
    flags: Layer,

    /// Write membership events to standard output as JSON
    #[arg(long, value_name = "-", value_parser = ["-"], hide_possible_values = true)]
    events: Option<String>,

    /// Stop when the parent process ends
    #[arg(long, hide = true)]
    exit_with_parent: bool,
}

const AFTER_HELP: &str = "\
You can give each setting as a flag (--interval), an environment variable (PHI_INTERVAL) or a key in
the config file (interval). Flags override variables, and variables override the file. To see the
effective configuration, run `phi check-config [FILE]` with the same settings.

SIGHUP reloads the configuration and the keys. Changes to the log level, seeds, labels and services
take effect immediately. All other settings require a restart.

On SIGTERM, the agent announces that it will be back, and stops. The other members raise an alert if
it does not return within --away-on-stop. To leave the cluster permanently, run `phi leave`.

If no member confirms the stop, the agent waits about six seconds. A second signal ends that wait.";

pub(super) async fn run(args: RunArgs) -> Exit {
    match try_run(args).await {
        Ok(()) => Exit::Done,
        Err(exit) => exit,
    }
}

async fn try_run(args: RunArgs) -> Result<(), Exit> {
    crate::system::raise_file_limit();
    if args.exit_with_parent {
        crate::system::end_with_parent()
            .map_err(|error| Exit::Failed(format!("cannot watch the parent process: {error}")))?;
    }
    let sources = sources(args.config.as_ref(), args.flags.clone())?;
    let Layer { log, log_format, bind, .. } = sources.layer();
    let logging = logging::start(log_format.unwrap_or_default(), &log.unwrap_or_default());
    let mut signals = Signals::catch()?;
    let Some(settings) = address::wait(&sources, &mut signals).await? else { return Ok(()) };
    for variable in ignored_variables() {
        tracing::warn!("{variable} is ignored: unknown setting. See phi run --help");
    }
    for warning in &settings.warnings {
        tracing::warn!("{warning}");
    }
    systemd::warn_of_short_watchdog(&settings);

    let Some((server, mut agent)) = start_until_signal(&settings, &mut signals).await? else {
        return Ok(());
    };
    let first_events = Control::take_first_news(&mut agent).filter(|_| args.events.is_some());
    log_start(&settings, &agent);
    if let Some(bind) = bind.filter(|bind| !bind.is_addr()) {
        tokio::spawn(address::follow(bind, Control::of(&agent)));
    }

    let changes =
        first_events.map(|events| changes(Control::of(&agent), events, Filter::default()));
    let events = changes.map(|changes| tokio::spawn(write_events(changes)));
    // Before the socket answers, so that no report takes the name of a declared service.
    declare_services(&settings, &Control::of(&agent)).await;
    let (stop, stopped) = oneshot::channel::<()>();
    let api = server.serve(Control::of(&agent), stopped);
    let systemd = tokio::spawn(systemd::report(Control::of(&agent)));

    let Settings { values: current, away_on_stop, options, .. } = settings;
    let new_keys = secret::changes(current.keys.clone(), options.keys);
    let mut reloader = Reloader { config: args.config, flags: args.flags, current, logging };
    let ended = run_until_end(&mut agent, signals, new_keys, &mut reloader, away_on_stop).await;
    systemd.abort();
    let closing = timeout(CLOSING_MAX, async {
        let _server_is_gone = stop.send(());
        if let Some(events) = events {
            let _written = events.await;
        }
        let _served = api.await;
    });
    if closing.await.is_err() {
        tracing::debug!("A client did not read its last answer in time");
    }
    ended.map_err(|error| Exit::Failed(error.to_string()))
}

/// Waits until the agent ends: on a signal, or on request of a client.
async fn run_until_end(
    agent: &mut Agent,
    mut signals: Signals,
    mut new_keys: mpsc::Receiver<()>,
    reloader: &mut Reloader,
    away_on_stop: Option<Duration>,
) -> Result<(), Broken> {
    loop {
        let signal = tokio::select! {
            signal = signals.next() => signal,
            Some(()) = new_keys.recv() => Signal::SIGHUP,
            ended = agent.ended() => {
                let why = "Stopped through its socket, as by `phi leave`";
                return ended.inspect(|()| tracing::info!("{why}"));
            }
        };
        if signal != Signal::SIGHUP {
            let stop = Stop::after(signal, away_on_stop);
            return stop.carry_out(agent, &mut signals).await;
        }
        reloader.reload(&Control::of(agent)).await;
    }
}

/// A stop that a signal has asked for.
#[derive(Debug)]
struct Stop {
    signal: Signal,
    leave: Leave,
    deadline: Timestamp,
}

impl Stop {
    fn after(signal: Signal, back_within: Option<Duration>) -> Self {
        let leave = back_within.map_or(Leave::Permanent, Leave::Restart);
        Self { signal, leave, deadline: clock::now() + STOPPING_MAX }
    }

    /// Stops the agent. Any of the further `signals` ends its wait for the others.
    async fn carry_out(self, agent: &mut Agent, signals: &mut Signals) -> Result<(), Broken> {
        tracing::info!(signal = %self.signal, "Leaving");
        systemd::report_stopping();
        let handle = Control::of(agent);
        let leave = async {
            tokio::select! {
                biased; // the order must come first, even if the second signal is there already
                _stopped_already = handle.leave(self.leave) => {}
                signal = signals.next_stop() => {
                    tracing::info!(%signal, "No longer waiting for a confirmation");
                    let _stopped_already = handle.stop_waiting().await;
                }
            }
            agent.ended().await
        };
        // The waits for a member and for the disk can add up to more than that.
        timeout(self.deadline - clock::now(), leave).await.unwrap_or_else(|_elapsed| {
            tracing::warn!("The disk is too slow: the latest state is not saved");
            Ok(())
        })
    }
}

/// Starts the agent. Returns `None` if a signal comes first.
async fn start_until_signal(
    settings: &Settings,
    signals: &mut Signals,
) -> Result<Option<(Server, Agent)>, Exit> {
    let start = start(settings.clone());
    tokio::pin!(start);
    let signal = tokio::select! {
        started = &mut start => return started.map(Some),
        signal = signals.next_stop() => signal,
    };
    let stop = Stop::after(signal, settings.away_on_stop);
    // The agent runs before its thread reports that, so the others may list it already.
    if let Ok(Ok((_server, mut agent))) = timeout(STARTING_MAX, start).await {
        let left = stop.carry_out(&mut agent, signals).await;
        return left.map(|()| None).map_err(|error| Exit::Failed(error.to_string()));
    }
    let state_dir = settings.options.state_dir.as_ref().map(|dir| display(dir.display()));
    tracing::warn!(
        state_dir,
        "{signal} arrived before the agent had started. If the start took long, check whether the \
         disk of the state directory responds"
    );
    Ok(None)
}

/// Opens the sockets and starts the agent.
async fn start(settings: Settings) -> Result<(Server, Agent), Exit> {
    let (server, settings) = in_thread(move || Ok((Server::open(&settings)?, settings))).await?;
    let agent = in_thread(move || Ok(Agent::start(settings.options)?)).await?;
    Ok((server, agent))
}

/// Logs where the agent listens, and how to reach it.
fn log_start(settings: &Settings, agent: &Agent) {
    let (options, addr) = (&settings.options, agent.handle().local_addr());
    tracing::info!(
        name = %options.name, cluster = %options.cluster, %addr,
        socket = %settings.socket.display(), interval = ?options.interval,
        "Listening. To list the members: phi members --socket {}", settings.socket.display()
    );
    if options.seeds.is_empty() {
        let reached = match settings.values.advertise {
            Some(advertise) => advertise.with_port(addr.port()).to_string(),
            None if addr.ip().is_unspecified() => format!("<this host>:{}", addr.port()),
            None => addr.to_string(),
        };
        tracing::info!("No seeds. Other agents can join with --seed {reached}");
    }
    if !addr.ip().is_loopback() && (options.keys.is_empty() || options.insecure_plaintext) {
        tracing::warn!("INSECURE: anyone on the network can forge messages");
    }
}

/// Writes changes to standard output until the agent ends or the reader is gone.
async fn write_events(changes: impl Stream<Item = Vec<u8>>) {
    // Each write is a trip to another thread, so the events that wait go together.
    const TOGETHER_MAX: usize = 256;
    let (mut out, mut changes) = (stdout(), pin!(changes.ready_chunks(TOGETHER_MAX)));
    while let Some(lines) = changes.next().await {
        let written = async {
            out.write_all(&lines.concat()).await?;
            out.flush().await
        };
        if let Err(error) = written.await {
            tracing::warn!(%error, "Standard output is closed: no more events are written");
            return;
        }
    }
}
