//! Why an agent cannot use its state directory.

use std::io;
use std::path::PathBuf;

use thiserror::Error;

use crate::ident::NodeId;

/// The format of the state file.
pub(super) const VERSION: u32 = 1;

/// Why the state directory cannot be used.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum StateError {
    /// Another agent has locked the directory.
    #[error(
        "the state directory {} is in use by another agent; choose another one with --state-dir",
        dir.display()
    )]
    InUse {
        /// The directory.
        dir: PathBuf,
    },
    /// The directory cannot be created.
    #[error(
        "cannot {what} the state directory {}: {source}; choose another one with --state-dir",
        dir.display()
    )]
    Io {
        /// What failed, such as "write to".
        what: &'static str,
        /// The directory.
        dir: PathBuf,
        /// The error of the kernel.
        source: io::Error,
    },
    /// Another version of this program wrote the directory.
    #[error(
        "the state directory {} has format {version}, but this program reads format {VERSION}; run \
         the version that wrote it, or start as a new member with another --state-dir",
        dir.display()
    )]
    OtherVersion {
        /// The directory.
        dir: PathBuf,
        /// The format of its file.
        version: u32,
    },
    /// The number of starts cannot grow any more.
    #[error("member {id} has started 2⁶⁴ times; remove its state directory to start as a new one")]
    UsedUp {
        /// The member.
        id: NodeId,
    },
}
