//! Why a request to the local API failed.

use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::time::Duration;

use nix::unistd::{Group, geteuid};
use thiserror::Error;

use super::quota::CONNECTIONS_MAX;
use super::unit;

/// The longest wait for a response. A local agent responds at once, unless it is stuck.
pub(super) const RESPONSE_MAX: Duration = Duration::from_secs(5);

/// Why a request failed.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum AskError {
    /// No process serves the socket.
    #[error(
        "no agent answers at {}: {source}; to start one: systemctl start phi{}; its socket may \
         have another name: --socket or PHI_SOCKET",
        path.display(), if unit::is_installed() { "" } else { ", or `phi run`" }
    )]
    NoAgent {
        /// The socket.
        path: PathBuf,
        /// The error of the kernel.
        source: io::Error,
    },
    /// This user has no access to the socket.
    #[error(
        "user {uid} has no access to {}: {source}; try again as root{}", path.display(),
        group.as_ref().map_or_else(String::new, |group| format!(
            ", or let root add this user to the group {group} (usermod -aG {group} USER)"
        ))
    )]
    NotPermitted {
        /// The socket.
        path: PathBuf,
        /// This user.
        uid: u32,
        /// The group that has access, if it is not that of root.
        group: Option<String>,
        /// The error of the kernel.
        source: io::Error,
    },
    /// The agent closed the connection before it responded.
    #[error(
        "the agent at {} closed the connection without a response; it may have ended, or this user \
         may have more than {CONNECTIONS_MAX} connections, or all users together too many",
        path.display()
    )]
    Closed {
        /// The socket.
        path: PathBuf,
    },
    /// The agent did not respond in time.
    #[error(
        "the agent at {} did not respond within {} seconds: its process hangs or is overloaded; \
         to start it again: systemctl restart phi", path.display(), RESPONSE_MAX.as_secs()
    )]
    TimedOut {
        /// The socket.
        path: PathBuf,
    },
    /// The agent rejected the request.
    #[error("{detail}{}", list(members))]
    Refused {
        /// The HTTP status.
        status: u16,
        /// What is wrong, and what to do.
        detail: String,
        /// For a member that the agent does not watch, the names of its observers.
        members: Vec<String>,
    },
    /// The response does not follow the API.
    #[error(
        "invalid response from {}: {what}; check that an agent of the same version serves this \
         socket", path.display()
    )]
    Garbled {
        /// The socket.
        path: PathBuf,
        /// What is wrong with the response.
        what: String,
    },
    /// The agent runs, but this host does not have the address in `bind` yet.
    #[error("{detail}")]
    WaitingForAddress {
        /// What is missing, and what to do.
        detail: String,
    },
}

impl AskError {
    /// Returns whether no agent serves the socket at the moment, as during a restart.
    pub(crate) const fn is_absence(&self) -> bool {
        matches!(
            self,
            Self::NoAgent { .. }
                | Self::Closed { .. }
                | Self::WaitingForAddress { .. }
                | Self::Refused { status: 503, .. }
        )
    }

    /// Returns the error for a user who may not open the socket.
    pub(super) fn not_permitted(path: PathBuf, source: io::Error) -> Self {
        let gid = fs::metadata(&path).ok().map(|it| it.gid()).filter(|gid| *gid != 0);
        let group = gid.and_then(|gid| Some(Group::from_gid(gid.into()).ok()??.name));
        Self::NotPermitted { path, uid: geteuid().as_raw(), group, source }
    }
}

fn list(members: &[String]) -> String {
    if members.is_empty() { String::new() } else { format!(": {}", members.join(", ")) }
}
