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
pub(super) struct Group(Child);

impl Group {
    pub(super) fn start(command: &mut Command) -> io::Result<Self> {
        command.process_group(0).stdin(Stdio::piped()).spawn().map(Self)
    }

    /// Returns the id of the group, unless its first process has been waited for.
    pub(super) fn id(&self) -> Option<Pid> {
        self.0.id()?.try_into().ok().map(Pid::from_raw)
    }

    /// Writes `input`, and waits for the end. Returns `None` if it took too long and was killed.
    pub(super) async fn finish(
        mut self,
        input: &[u8],
        limit: Duration,
    ) -> io::Result<Option<ExitStatus>> {
        let finished = async {
            if let Some(mut stdin) = self.0.stdin.take() {
                let _need_not_read = stdin.write_all(input).await;
            }
            self.0.wait().await
        };
        within(limit, finished).await.transpose()
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        let _has_ended = self.id().map(|pid| killpg(pid, Signal::SIGKILL));
    }
}

/// Parses a time limit.
pub(super) fn limit(text: &str) -> Result<Duration, String> {
    let HumanDuration(limit) = text.parse::<HumanDuration>().map_err(|error| error.to_string())?;
    if limit.is_zero() { Err("the limit must be above 0".to_owned()) } else { Ok(limit) }
}

/// Returns the result of `work`, or `None` after `limit`.
pub(super) async fn within<T>(limit: Duration, work: impl Future<Output = T>) -> Option<T> {
    tokio::pin!(work);
    for _ in 0..STEPS {
        if let Ok(result) = tokio::time::timeout(limit / STEPS, &mut work).await {
            return Some(result);
        }
    }
    None
}
