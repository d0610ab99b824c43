//! The buttons that only the page of the demo has.

use serde::Serialize;
use tokio::sync::{mpsc, watch};

/// The processes of the demo, and a queue for what to do with them.
pub(in crate::cli) struct Controls {
    pub(in crate::cli) processes: watch::Receiver<Vec<Process>>,
    /// Each order has an index into `processes`.
    pub(in crate::cli) orders: mpsc::Sender<(usize, Action)>,
}

#[derive(Clone, Debug, Serialize)]
pub(in crate::cli) struct Process {
    pub(in crate::cli) name: String,
    pub(in crate::cli) state: ProcessState,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(in crate::cli) enum ProcessState {
    Running,
    Paused,
    Killed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cli) enum Action {
    Kill,
    Pause,
    Resume,
    Restart,
}

impl Controls {
    /// Parses an order such as `3/kill`.
    pub(super) fn parse(&self, order: &str) -> Option<(usize, Action)> {
        let (index, action) = order.split_once('/')?;
        let index = index.parse().ok().filter(|index| *index < self.processes.borrow().len())?;
        let action = match action {
            "kill" => Action::Kill,
            "pause" => Action::Pause,
            "resume" => Action::Resume,
            "restart" => Action::Restart,
            _unknown => return None,
        };
        Some((index, action))
    }
}
