//! Sends one report to the local agent, in the form that its version accepts.

use super::BeatArgs;
use crate::api::ask_error::AskError;
use crate::cli::exit::{Exit, warn};
use crate::cli::{SocketArg, connect};
use crate::ident::Name;
use crate::services::ServiceReason;
use crate::views::services::BeatRequest;

#[derive(Debug)]
pub(super) struct Link {
    pub(super) name: Name,
    socket: SocketArg,
    has_warned: bool,
}

#[derive(Debug)]
pub(super) struct Failure {
    pub(super) exit: Exit,
    /// Whether the next attempt would fail too, unlike while the agent restarts.
    pub(super) is_refusal: bool,
}

impl Link {
    pub(super) fn new(args: &BeatArgs) -> Self {
        Self { name: args.name.clone(), socket: args.socket.clone(), has_warned: false }
    }

    /// Remembers neither the socket nor the version, because the agent can be replaced at any time.
    pub(super) async fn send(&mut self, request: &BeatRequest) -> Result<(), Failure> {
        let client = connect::client(&self.socket).map_err(Failure::refusal)?;
        let error = match client.beat(&self.name, request).await {
            Ok(()) => return Ok(()),
            Err(error @ AskError::Refused { status: 400, .. }) => error,
            Err(error) => return Err(error.into()),
        };
        // An agent of version 0.2.0 rejects all fields and reasons that it does not know.
        if request.back_within_s.is_some() {
            let advice = "an agent of version 0.2.0 needs an upgrade for --back-within";
            return Err(Failure::refusal(Exit::Failed(format!("{error}; {advice}"))));
        }
        if request.reason == ServiceReason::Silent {
            return Ok(()); // the agent notices that by itself
        }
        let is_detached = request.reason == ServiceReason::Detached;
        let reason = if is_detached { ServiceReason::Starting } else { request.reason };
        let (every_s, code) = (request.every_s, request.code);
        client
            .beat(&self.name, &BeatRequest { every_s, reason, code, ..Default::default() })
            .await?;
        if (request.port.is_some() || request.grace_s.is_some()) && !self.has_warned {
            warn("the agent is too old for --port and --grace, which have no effect; upgrade it");
            self.has_warned = true;
        }
        Ok(())
    }
}

impl Failure {
    const fn refusal(exit: Exit) -> Self {
        Self { exit, is_refusal: true }
    }
}

impl From<AskError> for Failure {
    fn from(error: AskError) -> Self {
        let is_refusal = matches!(
            error,
            AskError::Refused { status: 400 | 403 | 409, .. } | AskError::NotPermitted { .. }
        );
        Self { exit: error.into(), is_refusal }
    }
}
