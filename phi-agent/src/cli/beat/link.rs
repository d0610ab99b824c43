//! Sends one report to the local agent.

use std::time::Duration;

use phi_node::ident::Name;
use phi_node::internal::driver::clock;
use phi_node::internal::services::TakenAs;

use super::BeatArgs;
use crate::api::ask_error::AskError;
use crate::cli::exit::Exit;
use crate::cli::{SocketArg, connect};
use crate::views::services::BeatRequest;

/// Between two attempts to reach the agent.
pub(super) const RETRY: Duration = Duration::from_millis(250);
/// How long a single report waits for an agent that restarts.
pub(super) const PATIENCE: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(super) struct Link {
    pub(super) name: Name,
    socket: SocketArg,
}

#[derive(Debug)]
pub(super) struct Failure {
    pub(super) exit: Exit,
    pub(super) cause: Cause,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// No agent serves the socket, as during a restart.
    Absence,
    /// The next attempt would fail too.
    Refusal,
    Other,
}

impl Link {
    pub(super) fn new(args: &BeatArgs) -> Self {
        Self { name: args.name.clone(), socket: args.socket.clone() }
    }

    /// Sends a report that no other one follows. If it were lost, a job would raise a false alarm.
    pub(super) async fn send_patiently(&mut self, request: &BeatRequest) -> Result<(), Failure> {
        let end = clock::now() + PATIENCE;
        loop {
            match self.send(request).await {
                Err(Failure { cause: Cause::Absence, .. }) if clock::now() < end => {
                    clock::sleep_until(end.min(clock::now() + RETRY)).await;
                }
                result => return result.map(drop),
            }
        }
    }

    /// Does not remember the socket, because the agent can be replaced at any time.
    pub(super) async fn send(&mut self, request: &BeatRequest) -> Result<TakenAs, Failure> {
        let client = connect::client(&self.socket).map_err(Failure::refusal)?;
        Ok(client.beat(&self.name, request).await?)
    }
}

impl Failure {
    const fn refusal(exit: Exit) -> Self {
        Self { exit, cause: Cause::Refusal }
    }
}

impl From<AskError> for Failure {
    fn from(error: AskError) -> Self {
        let cause = if error.is_absence() {
            Cause::Absence
        } else if let AskError::Refused { status: 400 | 403 | 409, .. }
        | AskError::NotPermitted { .. } = error
        {
            Cause::Refusal
        } else {
            Cause::Other
        };
        Self { exit: error.into(), cause }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::net::UnixListener;

    use super::*;

    /// Goal: a report is repeated while the agent restarts, whether the old socket is left or not.
    #[tokio::test]
    async fn a_dead_or_missing_socket_is_an_absence() {
        let dir = tempfile::tempdir().expect("a directory");
        drop(UnixListener::bind(dir.path().join("dead.sock")).expect("a free path"));
        for file in ["dead.sock", "missing.sock"] {
            let socket = SocketArg { socket: Some(dir.path().join(file)) };
            let mut link = Link { name: "job".parse().expect("legal"), socket };
            let failure = link.send(&BeatRequest::default()).await.expect_err("no agent");
            assert_eq!(failure.cause, Cause::Absence, "{file}");
        }
    }
}
