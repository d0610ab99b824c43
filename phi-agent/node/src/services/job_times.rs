//! When a declared job last succeeded, and when it is due, by the wall clock.
//!
//! These times are only shown. A wall clock can be wrong, so no decision reads them.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// What the agent of a declared job shows about its runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct JobTimes {
    /// When a run last succeeded.
    pub last_success: LastSuccess,
    /// The deadline as Unix time (ms), even if it has passed. It can be lost with the last success.
    pub due_ms: Option<u64>,
}

/// The last success of a job. Times are Unix time (ms).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum LastSuccess {
    /// There has been none since the job was first declared.
    Never {
        /// When that was.
        declared_ms: u64,
    },
    /// A run has succeeded.
    At {
        /// When it ended.
        unix_ms: u64,
    },
    /// The job may have succeeded, but the agent has no record of that.
    Unknown,
}

impl LastSuccess {
    /// Returns its time, if there is one.
    #[must_use]
    pub const fn unix_ms(self) -> Option<u64> {
        if let Self::At { unix_ms } = self { Some(unix_ms) } else { None }
    }

    /// Returns the success from which a `deadline_ms` counts, if a period lasts for `limit`.
    pub(super) fn before(deadline_ms: u64, limit: Duration) -> Self {
        Self::At { unix_ms: deadline_ms.saturating_sub(millis(limit)) }
    }

    /// Returns the deadline that follows, if a period lasts for `limit`.
    pub(super) fn deadline_ms(self, limit: Duration) -> Option<u64> {
        match self {
            Self::Never { declared_ms: began_ms } | Self::At { unix_ms: began_ms } => {
                Some(began_ms.saturating_add(millis(limit)))
            }
            Self::Unknown => None,
        }
    }
}

/// Returns a time in the unit of the stored files.
pub(super) fn millis(time: Duration) -> u64 {
    time.as_millis().try_into().unwrap_or(u64::MAX)
}
