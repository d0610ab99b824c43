//! Whether a stop is part of the shutdown of the host, so that the next boot must undo it.

use std::process::Stdio;
use std::time::Duration;

use phi_node::internal::services::ServiceReason;
use tokio::process::Command;
use tokio::time::timeout;

use super::report::Report;

/// How long systemd may take to answer.
const ANSWER_MAX: Duration = Duration::from_secs(1);

/// Returns the last `report` of a service that was asked to stop, and says if the shutdown may have
/// asked. The agent believes that only if it stops soon, too.
pub(super) async fn classify(report: Report) -> Report {
    let is_in_shutdown = report.reason == ServiceReason::Ended && is_unit() && !stays_up().await;
    Report { is_in_shutdown, ..report }
}

/// A boot does not start a command in a terminal, a pod or a user's session again, nor a unit that
/// waits for its timer or its socket.
fn is_unit() -> bool {
    let has = |variable| std::env::var_os(variable).is_some();
    let is_on_demand = has("TRIGGER_UNIT") || has("LISTEN_FDS");
    has("INVOCATION_ID") && std::os::unix::process::parent_id() == 1 && !is_on_demand
}

/// The bus may be gone during a shutdown, so only a clear answer excuses the stop.
async fn stays_up() -> bool {
    let mut command = Command::new("systemctl");
    command.arg("is-system-running").stdin(Stdio::null()).kill_on_drop(true);
    let Ok(Ok(output)) = timeout(ANSWER_MAX, command.output()).await else { return false };
    matches!(output.stdout.trim_ascii(), b"running" | b"degraded" | b"starting" | b"maintenance")
}
