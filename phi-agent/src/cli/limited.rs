//! Runs a check or a handler with a time limit.

use std::io;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tokio::io::AsyncWriteExt;
use tokio::process::{Child, Command};

use crate::settings::HumanDuration;

/// The limit passes in so many steps. A stall of this host uses up only one of them.
const STEPS: u32 = 20;

/// A child in its own process group. If it still runs at the end, the whole group is killed.
struct Group(Child);

impl Drop for Group {
    fn drop(&mut self) {
        let _has_ended = pid(&self.0).map(|pid| killpg(pid, Signal::SIGKILL));
    }
}

/// Returns the id of a child that has not been waited for.
pub(super) fn pid(child: &Child) -> Option<Pid> {
    child.id()?.try_into().ok().map(Pid::from_raw)
}

/// Parses a time limit.
pub(super) fn limit(text: &str) -> Result<Duration, String> {
    let HumanDuration(limit) = text.parse::<HumanDuration>().map_err(|error| error.to_string())?;
    if limit.is_zero() { Err("the limit must be above 0".to_owned()) } else { Ok(limit) }
}

/// Runs `command` with `input`. Returns `None` if it took too long and was killed.
pub(super) async fn run(
    command: &mut Command,
    input: &[u8],
    limit: Duration,
) -> io::Result<Option<ExitStatus>> {
    let mut group = Group(command.process_group(0).stdin(Stdio::piped()).spawn()?);
    let finished = async {
        if let Some(mut stdin) = group.0.stdin.take() {
            let _need_not_read = stdin.write_all(input).await;
        }
        group.0.wait().await
    };
    tokio::pin!(finished);
    for _ in 0..STEPS {
        if let Ok(status) = tokio::time::timeout(limit / STEPS, &mut finished).await {
            return status.map(Some);
        }
    }
    Ok(None)
}
