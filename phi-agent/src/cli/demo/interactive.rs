//! `phi demo --web`: the buttons of a page decide what fails.

use tokio::sync::{mpsc, watch};

use super::SERVICE;
use super::cluster::{Stage, StageError};
use super::reactions::name;
use crate::cli::exit::Exit;
use crate::cli::web;
use crate::cli::web::controls::{Action, Controls, Process, ProcessState};

/// The most orders that wait. Further ones are refused.
const ORDERS_MAX: usize = 16;

/// Starts all processes, and serves the page of the first agent.
pub(super) async fn run(stage: &mut Stage) -> Result<!, Exit> {
    let failed = |error: StageError| Exit::Failed(error.to_string());
    stage.ignore_events();
    let mut all = Vec::new();
    for index in 0..=SERVICE {
        stage.start(index).await.map_err(failed)?;
        all.push(Process { name: name(index), state: ProcessState::Running });
    }
    let (shown, processes) = watch::channel(all.clone());
    let (orders, mut queue) = mpsc::channel(ORDERS_MAX);
    let page = web::serve(stage.client(0), web::LOCAL, Some(Controls { processes, orders }));
    let obey = async {
        while let Some((index, action)) = queue.recv().await {
            let Some(process) = all.get_mut(index) else { continue };
            process.state = apply(stage, index, process.state, action).await?;
            shown.send_replace(all.clone());
        }
        Ok(())
    };
    tokio::select! {
        served = page => served,
        Err(error) = obey => Err(failed(error)),
    }
}

/// Returns the new state. An order from a tab that shows an old state may have no effect.
async fn apply(
    stage: &mut Stage,
    index: usize,
    state: ProcessState,
    action: Action,
) -> Result<ProcessState, StageError> {
    match (action, state) {
        (Action::Restart, ProcessState::Killed) => {
            stage.start(index).await.map(|()| ProcessState::Running)
        }
        (Action::Restart, _) | (_, ProcessState::Killed) => Ok(state),
        (Action::Kill, _) => stage.kill(index).await.map(|_| ProcessState::Killed),
        (Action::Pause, _) => stage.pause(index).map(|_| ProcessState::Paused),
        (Action::Resume, _) => stage.resume(index).map(|()| ProcessState::Running),
    }
}
