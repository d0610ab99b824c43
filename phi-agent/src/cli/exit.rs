//! Exit codes, and the error text for standard error.

use std::io::{self, Write};
use std::process::ExitCode;

use phi_node::internal::driver::{StartError, StateError};
use serde::Serialize;

use crate::api::ask_error::AskError;
use crate::api::listener::BindSocketError;
use crate::api::visible::visible;
use crate::settings::{EnvError, ReadError, SettingsError, SourcedError};

/// Follows the error for anything that another agent may hold. The start ends at the first of them.
const SECOND_AGENT: &str = "

A second agent on this host needs its own name, port, state directory and socket, and the address of
the first one as its seed. For example:

  phi run --name two --bind 127.0.0.1:7002 --state-dir two --socket two.sock --seed 127.0.0.1";

/// The result of a subcommand.
#[derive(Debug)]
pub(super) enum Exit {
    /// Success.
    Done,
    /// Failure, with the reason.
    Failed(String),
    /// The answer was printed, but this host is cut off, so it is old.
    CutOff,
    /// The answer was printed, and a member is missing or there is no majority.
    Troubled,
    /// No agent answers (`EX_UNAVAILABLE`).
    NoAgent(String),
    /// The agent runs, but does not respond in time. For scripts, that is the same as no agent.
    NoResponse(String),
    /// The agent runs, but has not joined yet. For scripts, that is the same as no agent.
    NotStarted(String),
    /// The agent does not know the answer now (`EX_TEMPFAIL`).
    CannotTell(String),
    /// The exit status of a program that this command ran.
    Status(u8),
    /// This user may not give the order (`EX_NOPERM`).
    NotPermitted(String),
    /// The settings are invalid (`EX_CONFIG`).
    BadSettings(String),
    /// A signal interrupted the command.
    Interrupted,
}

/// Prints the result of a command. A reader that stops early is not a failure.
pub(super) fn print(text: &str) -> Exit {
    match io::stdout().write_all(visible(text).as_bytes()) {
        Ok(()) => Exit::Done,
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Exit::Done,
        Err(error) => Exit::Failed(format!("cannot write to standard output: {error}")),
    }
}

/// Prints a warning to standard error.
pub(super) fn warn(text: &str) {
    let _standard_error_is_closed = writeln!(io::stderr(), "phi: {}", visible(text));
}

/// Returns `document` as text for programs.
pub(super) fn json(document: &impl Serialize) -> Result<String, Exit> {
    let text = serde_json::to_string_pretty(document);
    text.map(|text| text + "\n").map_err(|error| Exit::Failed(error.to_string()))
}

impl Exit {
    /// Returns `other` instead of a success.
    pub(super) fn or_if_done(self, other: Self) -> Self {
        if matches!(self, Self::Done) { other } else { self }
    }

    /// Prints the reason to standard error, and returns the exit code.
    pub(super) fn report(self) -> ExitCode {
        let (code, reason) = self.parts();
        if let Some(reason) = reason {
            warn(&reason);
        }
        ExitCode::from(code)
    }

    /// Returns the exit code, and the reason of a failure.
    pub(super) fn parts(self) -> (u8, Option<String>) {
        match self {
            Self::Done => (0, None),
            Self::Failed(reason) => (1, Some(reason)),
            Self::CutOff => (3, None),
            Self::Troubled => (4, None),
            Self::NoAgent(reason) | Self::NoResponse(reason) | Self::NotStarted(reason) => {
                (69, Some(reason))
            }
            Self::CannotTell(reason) => (75, Some(reason)),
            Self::Status(code) => (code, None),
            Self::NotPermitted(reason) => (77, Some(reason)),
            Self::BadSettings(reason) => (78, Some(reason)),
            Self::Interrupted => (130, None),
        }
    }
}

impl From<AskError> for Exit {
    fn from(error: AskError) -> Self {
        match error {
            AskError::NoAgent { .. } | AskError::Closed { .. } => Self::NoAgent(error.to_string()),
            AskError::TimedOut { .. } => Self::NoResponse(error.to_string()),
            AskError::WaitingForAddress { detail } => Self::NotStarted(detail),
            AskError::NotPermitted { .. } | AskError::Refused { status: 403, .. } => {
                Self::NotPermitted(error.to_string())
            }
            AskError::Refused { .. } | AskError::Garbled { .. } => Self::Failed(error.to_string()),
        }
    }
}

impl From<ReadError> for Exit {
    fn from(error: ReadError) -> Self {
        Self::BadSettings(error.to_string())
    }
}

impl From<EnvError> for Exit {
    fn from(error: EnvError) -> Self {
        Self::BadSettings(error.to_string())
    }
}

impl From<SettingsError> for Exit {
    fn from(error: SettingsError) -> Self {
        Self::BadSettings(error.to_string())
    }
}

impl From<SourcedError> for Exit {
    fn from(error: SourcedError) -> Self {
        Self::BadSettings(error.to_string())
    }
}

impl From<BindSocketError> for Exit {
    fn from(error: BindSocketError) -> Self {
        let is_taken = matches!(error, BindSocketError::InUse { .. });
        Self::Failed(error.to_string() + if is_taken { SECOND_AGENT } else { "" })
    }
}

impl From<StartError> for Exit {
    fn from(error: StartError) -> Self {
        match error {
            StartError::PlaintextBeyondLoopback { .. }
            | StartError::Keys(_)
            | StartError::Config(_) => Self::BadSettings(error.to_string()),
            StartError::Bind(bind) if bind.source.kind() == io::ErrorKind::AddrInUse => {
                Self::Failed(bind.to_string() + SECOND_AGENT)
            }
            StartError::State(StateError::InUse { .. }) => {
                Self::Failed(error.to_string() + SECOND_AGENT)
            }
            StartError::Bind(_) | StartError::State(_) | StartError::Entropy(_) | _ => {
                Self::Failed(error.to_string())
            }
        }
    }
}
