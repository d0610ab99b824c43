//! `phi demo`: runs a real cluster on this machine, and shows how it handles failures.
//!
//! ```text
//! start five agents ▸ freeze one ▸ kill one ▸ pause one briefly ▸ let a service hang
//! ```

mod cluster;
mod interactive;
mod reactions;
mod scenes;
mod story;

use std::time::Duration;

use super::exit::Exit;
use super::signal::Signals;
use crate::settings::HumanDuration;
use cluster::{Stage, StageError};
use story::Story;

/// The number of agents.
const AGENTS: usize = 5;
/// The agent that is frozen until it is down.
const FROZEN: usize = 4;
/// The agent that is killed and started again.
const KILLED: usize = 3;
/// The agent that is paused.
const PAUSED: usize = 1;
/// The process after the agents is a service, with this name and on this agent.
const SERVICE: usize = AGENTS;
const SERVICE_NAME: &str = "web";
const SERVICE_HOST: usize = 2;

/// The limit for all scenes, which take about fifteen seconds.
const DEMO_MAX: Duration = Duration::from_secs(50);

#[derive(Debug, clap::Args)]
pub(super) struct DemoArgs {
    /// Heartbeat interval, 50ms to 1s
    #[arg(long, value_name = "TIME", default_value = "500ms", value_parser = interval)]
    interval: HumanDuration,

    /// Print only the result, as one JSON document
    #[arg(long)]
    json: bool,

    /// Show the agents in the web UI, with buttons to inject faults
    #[arg(long, conflicts_with = "json")]
    web: bool,
}

/// Parses an interval that keeps the demo below a minute.
fn interval(text: &str) -> Result<HumanDuration, String> {
    let interval: HumanDuration =
        text.parse().map_err(|error: crate::settings::ParseValueError| error.to_string())?;
    let range = Duration::from_millis(50)..=Duration::from_secs(1);
    if range.contains(&interval.0) { Ok(interval) } else { Err("choose 50ms to 1s".into()) }
}

pub(super) async fn run(args: &DemoArgs) -> Exit {
    let mut signals = match Signals::catch() {
        Ok(signals) => signals,
        Err(exit) => return exit,
    };
    let mut stage = match Stage::new(args.interval) {
        Ok(stage) => stage,
        Err(error) => return Exit::Failed(error.to_string()),
    };
    if args.web {
        let exit = tokio::select! {
            Err(exit) = interactive::run(&mut stage) => exit,
            _signal = signals.next() => Exit::Done,
        };
        return stage.clear().await.map_or_else(|error| Exit::Failed(error.to_string()), |()| exit);
    }
    let mut story = Story::new(args.json);
    let scenes = scenes::play(&mut stage, &mut story, args.interval.0);
    let played = tokio::select! {
        played = tokio::time::timeout(DEMO_MAX, scenes) => {
            Some(played.unwrap_or(Err(StageError::TooSlow)))
        }
        _signal = signals.next() => None,
    };
    let cleared = stage.clear().await;
    match (played, cleared) {
        (None, _) => Exit::Interrupted,
        (Some(Err(error)), _) | (Some(Ok(_)), Err(error)) => Exit::Failed(error.to_string()),
        (Some(Ok(marks)), Ok(())) => {
            let figures = reactions::Figures::of(&stage.seen, &marks);
            if story.finish(&figures).is_err() {
                return Exit::Failed("cannot write to standard output".to_owned());
            }
            match figures.shortfall() {
                None => Exit::Done,
                Some(shortfall) => Exit::Failed(shortfall),
            }
        }
    }
}
