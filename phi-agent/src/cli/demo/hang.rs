//! The scene in which a service hangs, while its agent and its host work.

use std::time::Duration;

use phi_core::Timestamp;

use super::cluster::{Stage, StageError};
use super::picture::View;
use super::reactions::{Hung, name, to_millis};
use super::{AGENTS, SCENE_MAX, SERVICE, SERVICE_HOST};
use crate::driver::clock;
use crate::services::ServiceState;

/// The time between two questions to the agents. The results use the times of their events.
const POLL: Duration = Duration::from_millis(200);

pub(super) async fn play(stage: &mut Stage, view: &mut View) -> Result<Hung, StageError> {
    let service = name(SERVICE);
    view.scene(
        SERVICE_HOST,
        &format!("\nPausing the service {service}: it hangs, but its agent stays up"),
    )?;
    let paused = stage.pause(SERVICE)?;
    let down = reports(stage, view, ServiceState::Down, paused).await?;
    view.scene(SERVICE_HOST, &format!("\nResuming {service}"))?;
    let resumed = clock::now();
    stage.resume(SERVICE)?;
    let up = reports(stage, view, ServiceState::Up, resumed).await?;
    let last = down.iter().max().map(|at| Duration::from(at.saturating_since(paused)));
    Ok(Hung {
        down_by: down.len(),
        last_s: last.map(|last| to_millis(last.as_secs_f64())),
        seen_up_by: up.len(),
    })
}

/// Waits until all agents have reported the service in `state`, and returns when each did so.
async fn reports(
    stage: &mut Stage,
    view: &mut View,
    state: ServiceState,
    since: Timestamp,
) -> Result<Vec<Timestamp>, StageError> {
    let mut found = Vec::new();
    while found.len() < AGENTS && clock::now() < since.saturating_add(SCENE_MAX) {
        stage.watch_for(view, POLL).await?;
        found.clear();
        for index in 0..AGENTS {
            let (name, client) = (name(index), stage.client(index));
            let Ok(all) = client.services(true).await else {
                return Err(StageError::Gone { name });
            };
            let event = all
                .events
                .into_iter()
                .find(|it| it.mono_ns.0 >= since && it.service.state == state);
            found.extend(event.map(|event| (event.mono_ns.0, name, event.service)));
        }
    }
    for (at, observer, it) in &found {
        view.note(
            *at,
            format!("{observer} reports: {} is {} ({})", it.path(), state.as_str(), it.why),
        );
    }
    Ok(found.iter().map(|(at, ..)| *at).collect())
}
