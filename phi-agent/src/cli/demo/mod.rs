//! `phi demo`: runs a real cluster on this machine, and shows how it handles failures.
//!
//! ```text
//! start five agents ▸ kill one ▸ pause another ▸ restart the first ▸ let a service hang
//! ```

mod cluster;
mod hang;
mod interactive;
mod picture;
mod reactions;
mod summary;

use std::time::Duration;

use super::exit::Exit;
use super::signal::Signals;
use crate::driver::clock;
use crate::settings::HumanDuration;
use cluster::{Stage, StageError};
use picture::View;
use reactions::Marks;

/// The number of agents.
const AGENTS: usize = 5;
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
/// The limit for each scene, far above the usual length.
const SCENE_MAX: Duration = Duration::from_secs(12);
/// The length of the pause.
const PAUSE: Duration = Duration::from_secs(1);
/// Quiet time before a failure, in which the detectors learn (heartbeats).
const CALM_BEATS: u32 = 6;

#[derive(Debug, clap::Args)]
pub(super) struct DemoArgs {
    /// Time between heartbeats, 50ms to 1s
    #[arg(long, value_name = "TIME", default_value = "500ms", value_parser = interval)]
    interval: HumanDuration,

    /// Print only the result, as one JSON document
    #[arg(long)]
    json: bool,

    /// Show the agents on a live page, with buttons that make them fail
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
    let mut view = View::new(args.json);
    let played = tokio::select! {
        played = tokio::time::timeout(DEMO_MAX, play(&mut stage, &mut view, args.interval.0)) => {
            Some(played.unwrap_or(Err(StageError::TooSlow)))
        }
        _signal = signals.next() => None,
    };
    let cleared = stage.clear().await;
    match (played, cleared) {
        (None, _) => Exit::Interrupted,
        (Some(Err(error)), _) | (Some(Ok(_)), Err(error)) => Exit::Failed(error.to_string()),
        (Some(Ok(marks)), Ok(())) => {
            let figures = reactions::Figures::of(&stage.seen, &marks, AGENTS - 1);
            if view.finish(&figures).is_err() {
                return Exit::Failed("cannot write to standard output".to_owned());
            }
            match figures.shortfall() {
                None => Exit::Done,
                Some(shortfall) => Exit::Failed(shortfall),
            }
        }
    }
}

/// Plays all scenes. A scene that reaches its limit is cut short, and the result shows that.
async fn play(stage: &mut Stage, view: &mut View, beat: Duration) -> Result<Marks, StageError> {
    let others = AGENTS - 1;
    let started = clock::now();
    let opening =
        format!("Starting {AGENTS} agents on this machine, each with a heartbeat every {beat:?}");
    view.scene(KILLED, &opening)?;
    for index in 0..=SERVICE {
        stage.start(index).await?;
    }
    let mut marks = Marks::new(started, KILLED, PAUSED);
    stage.watch_until(view, SCENE_MAX, |seen| reactions::full_view(seen, AGENTS)).await?;
    stage.watch_for(view, beat * CALM_BEATS).await?;

    view.scene(
        KILLED,
        &format!("\nKilling {} (SIGKILL): its heartbeats stop", reactions::name(KILLED)),
    )?;
    marks.killed = Some(stage.kill(KILLED).await?);
    let down = |seen: &[_]| reactions::down_by(seen, &marks) >= others;
    stage.watch_until(view, SCENE_MAX, down).await?;
    stage.watch_for(view, beat).await?;

    view.scene(
        PAUSED,
        &format!(
            "\nPausing {} for {PAUSE:?}: it is alive, but it does not run",
            reactions::name(PAUSED)
        ),
    )?;
    marks.paused = Some(stage.pause(PAUSED)?);
    stage.watch_for(view, PAUSE).await?;
    stage.resume(PAUSED)?;
    stage.watch_for(view, beat * CALM_BEATS).await?;

    view.scene(
        KILLED,
        &format!(
            "\nStarting {} again: the same member, in a new incarnation",
            reactions::name(KILLED)
        ),
    )?;
    marks.restarted = Some(clock::now());
    stage.start(KILLED).await?;
    let back = |seen: &[_]| reactions::back_by(seen, &marks) >= others;
    stage.watch_until(view, SCENE_MAX, back).await?;
    stage.watch_for(view, beat * 2).await?;
    marks.hung = Some(hang::play(stage, view).await?);
    Ok(marks)
}
