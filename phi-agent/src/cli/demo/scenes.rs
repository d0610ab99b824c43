//! The scenes of the demo. Each causes one failure, tells what the agents report, and repairs it.
//!
//! A scene that reaches its time limit is cut short, and the result shows that.

use std::time::Duration;

use phi_core::Timestamp;
use phi_node::internal::driver::clock;
use phi_node::internal::proto::Liveness::{self, Down, Up};
use phi_node::internal::services::ServiceState;

use super::cluster::{Stage, StageError};
use super::reactions::{self, Marks, Outage, Reports, name};
use super::story::{Reading, Story};
use super::{AGENTS, FROZEN, KILLED, PAUSED, SERVICE};
use crate::cli::terminal::length;

/// The limit for each wait, far above its usual length.
const WAIT_MAX: Duration = Duration::from_secs(12);
/// The length of the pause.
const PAUSE: Duration = Duration::from_secs(1);
/// Quiet time in which the detectors learn, or a false alarm can show up (heartbeats).
const CALM_BEATS: u32 = 6;
/// Time to read a scene before the next one begins (heartbeats).
const READING_BEATS: u32 = 3;
/// How often φ is shown, half a heartbeat apart. The last time is just before the verdict.
const READINGS: u32 = 5;
/// The time between two questions about the service. The results use the times of its events.
const POLL: Duration = Duration::from_millis(200);

/// Starts the agents with a heartbeat every `beat`, and plays all scenes.
pub(super) async fn play(
    stage: &mut Stage,
    story: &mut Story,
    beat: Duration,
) -> Result<Marks, StageError> {
    let mut marks = Marks::new(clock::now());
    for index in 0..=SERVICE {
        stage.start(index).await?;
    }
    stage.watch_until(WAIT_MAX, |seen| reactions::full_view(seen, AGENTS)).await;
    let took = reactions::full_view_s(&stage.seen, &marks).map_or_else(|| "–".to_owned(), length);
    story.say(&format!(
        "{AGENTS} agents run on this machine, with a heartbeat every {beat:?}. They met in {took}."
    ))?;
    stage.watch_for(beat * CALM_BEATS).await;

    freeze(stage, story, &mut marks, beat).await?;
    stage.watch_for(beat * READING_BEATS).await;
    crash(stage, story, &mut marks).await?;
    stage.watch_for(beat * READING_BEATS).await;
    pause(stage, story, &mut marks, beat).await?;
    hang(stage, story, &mut marks).await?;
    Ok(marks)
}

/// Silences an agent until it is down. Only φ and the length of the silence can show this failure.
async fn freeze(
    stage: &mut Stage,
    story: &mut Story,
    marks: &mut Marks,
    beat: Duration,
) -> Result<(), StageError> {
    story.say(&format!(
        "\n{} freezes (SIGSTOP). It falls silent, like a host that loses power.\n  \
         Its observers warn all agents early: from suspicion 2, send work elsewhere.",
        name(FROZEN)
    ))?;
    let frozen = *marks.frozen.insert(stage.pause(FROZEN)?);
    for number in 0..READINGS {
        // Counted from the freeze, so that slow answers do not push the last reading too far.
        clock::sleep_until(frozen + beat * number / 2).await;
        // A member that is down has no φ. On a busy machine, the verdict may come first.
        let Some(reading) = read_frozen(stage).await? else { break };
        story.reading(reading)?;
    }
    let down = member_reports(stage, FROZEN, Down, frozen).await;
    story.reports(&down, "it froze")?;
    let thawed = *marks.thawed.insert(clock::now());
    stage.resume(FROZEN)?;
    let up = member_reports(stage, FROZEN, Up, thawed).await;
    marks.silent_host = Outage::of(&down, &up);
    Ok(story.reports(&up, "it resumed")?)
}

/// Asks all other agents about the frozen one.
async fn read_frozen(stage: &Stage) -> Result<Option<Reading>, StageError> {
    let mut views = Vec::new();
    for index in (0..AGENTS).filter(|index| *index != FROZEN) {
        let Ok(all) = stage.client(index).members().await else {
            return Err(StageError::Gone { name: name(index) });
        };
        views.extend(all.members.into_iter().find(|it| it.name.as_str() == name(FROZEN)));
    }
    let suspicion = views.iter().map(|it| it.suspicion).min_by(f64::total_cmp);
    let links = views.iter().filter_map(|it| it.last_heartbeat_age_s.zip(it.phi));
    let longest = links.max_by(|a, b| a.0.total_cmp(&b.0));
    let both = longest.zip(suspicion);
    Ok(both.map(|((silence_s, phi), suspicion)| Reading { silence_s, phi, suspicion }))
}

/// Kills an agent, and starts it again.
async fn crash(stage: &mut Stage, story: &mut Story, marks: &mut Marks) -> Result<(), StageError> {
    let victim = name(KILLED);
    story
        .say(&format!("\n{victim} crashes (SIGKILL). Its host answers that the port is closed."))?;
    let killed = *marks.killed.insert(stage.kill(KILLED).await?);
    story.reports(&member_reports(stage, KILLED, Down, killed).await, "the crash")?;
    let restarted = *marks.restarted.insert(clock::now());
    stage.start(KILLED).await?;
    Ok(story.reports(&member_reports(stage, KILLED, Up, restarted).await, "its restart")?)
}

/// Stops an agent for a time that should be too short for a verdict.
async fn pause(
    stage: &mut Stage,
    story: &mut Story,
    marks: &mut Marks,
    beat: Duration,
) -> Result<(), StageError> {
    let sleeper = name(PAUSED);
    story
        .say(&format!("\n{sleeper} stalls for only {PAUSE:?}, as in a long garbage collection."))?;
    marks.paused = Some(stage.pause(PAUSED)?);
    stage.watch_for(PAUSE).await;
    stage.resume(PAUSED)?;
    stage.watch_for(beat * CALM_BEATS).await;
    Ok(story.reports(&Reports::of(&stage.seen, PAUSED, Down, marks.paused), "it stalled")?)
}

/// Stops the service, while its agent and its host work.
async fn hang(stage: &mut Stage, story: &mut Story, marks: &mut Marks) -> Result<(), StageError> {
    story.say(&format!("\nThe service {} hangs, while its host stays up.", name(SERVICE)))?;
    let paused = stage.pause(SERVICE)?;
    let down = service_reports(stage, ServiceState::Down, paused).await?;
    story.reports(&down, "it hung")?;
    let resumed = clock::now();
    stage.resume(SERVICE)?;
    let up = service_reports(stage, ServiceState::Up, resumed).await?;
    marks.hung_service = Outage::of(&down, &up);
    Ok(story.reports(&up, "it resumed")?)
}

/// Waits until all other agents have reported agent `subject` in `state`.
async fn member_reports(
    stage: &mut Stage,
    subject: usize,
    state: Liveness,
    since: Timestamp,
) -> Reports {
    let reports = |seen: &[_]| Reports::of(seen, subject, state, Some(since));
    stage.watch_until(WAIT_MAX, |seen| reports(seen).is_complete()).await;
    reports(&stage.seen)
}

/// Waits until all agents have reported the service in `state`.
async fn service_reports(
    stage: &mut Stage,
    state: ServiceState,
    since: Timestamp,
) -> Result<Reports, StageError> {
    loop {
        stage.watch_for(POLL).await;
        let mut reports = Reports::none(state.as_str(), AGENTS);
        for index in 0..AGENTS {
            let Ok(all) = stage.client(index).services(true).await else {
                return Err(StageError::Gone { name: name(index) });
            };
            let mut events = all.events.into_iter().filter(|it| it.mono_ns.0 >= since);
            if let Some(event) = events.find(|it| it.service.state == state) {
                // Only an alarm needs a reason.
                let reason = (state == ServiceState::Down).then_some(event.service.why);
                reports.add(since, event.mono_ns.0, reason);
            }
        }
        if reports.is_complete() || clock::now() >= since + WAIT_MAX {
            return Ok(reports);
        }
    }
}
