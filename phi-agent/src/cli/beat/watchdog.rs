//! The manager's side of systemd's notifications; see `sd_notify(3)`.

use std::fs::Permissions;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

use tempfile::TempDir;
use tokio::net::UnixDatagram;
use tokio::process::Command;

use crate::services::ServiceReason;

/// A socket that only this user can reach.
#[derive(Debug)]
pub(super) struct Watchdog {
    socket: UnixDatagram,
    _dir: TempDir,
}

impl Watchdog {
    /// Asks `command` for a heartbeat each `every`.
    pub(super) fn offer(command: &mut Command, every: Duration) -> io::Result<Self> {
        let private = Permissions::from_mode(0o700);
        let dir = tempfile::Builder::new().prefix("phi-beat").permissions(private).tempdir()?;
        let path = dir.path().join("notify");
        // Programs send at half of the timeout.
        let timeout = (2 * every).as_micros().to_string();
        command
            .env("NOTIFY_SOCKET", &path)
            .env("WATCHDOG_USEC", timeout)
            .env_remove("WATCHDOG_PID");
        Ok(Self { socket: UnixDatagram::bind(path)?, _dir: dir })
    }

    /// Waits until the program says something about its state.
    pub(super) async fn next(&self) -> Option<ServiceReason> {
        let mut buffer = vec![0; 4_096];
        loop {
            let len = self.socket.recv(&mut buffer).await.ok()?;
            if let Some(said) = buffer.get(..len)?.rsplit(|byte| *byte == b'\n').find_map(meaning) {
                return Some(said);
            }
        }
    }
}

const fn meaning(line: &[u8]) -> Option<ServiceReason> {
    match line {
        b"READY=1" | b"WATCHDOG=1" => Some(ServiceReason::Alive),
        b"STOPPING=1" => Some(ServiceReason::Ended),
        b"WATCHDOG=trigger" => Some(ServiceReason::Failed),
        _ => None,
    }
}
