//! Tells systemd that the agent is ready, and that its loop still runs.

use std::time::Duration;

use sd_notify::NotifyState;

use crate::driver::Handle;

/// Reports that `agent` is ready. Then reports, twice per watchdog period, that the loop which
/// serves the network answers. systemd restarts the agent if these reports stop.
///
/// Does nothing if systemd did not start this process.
pub(super) async fn report(agent: Handle) {
    tell(&[NotifyState::Ready]);
    let Some(period) = sd_notify::watchdog_enabled() else { return };
    while agent.observe().await.is_ok() {
        tell(&[NotifyState::Watchdog]);
        tokio::time::sleep((period / 2).max(Duration::from_millis(10))).await;
    }
}

/// Reports that the agent is about to end.
pub(super) fn report_stopping() {
    tell(&[NotifyState::Stopping]);
}

/// Returns whether systemd has started this process.
pub(super) fn is_service() -> bool {
    std::env::var_os("NOTIFY_SOCKET").is_some()
}

fn tell(state: &[NotifyState<'_>]) {
    if let Err(error) = sd_notify::notify(state) {
        tracing::warn!(%error, "Cannot report to systemd");
    }
}
