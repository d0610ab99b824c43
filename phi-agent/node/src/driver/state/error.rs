//! Why an agent cannot use its state directory.

use std::io;
use std::path::{Path, PathBuf};

use thiserror::Error;

use crate::driver::system;
use crate::ident::NodeId;

/// The format of the state file.
pub(crate) const VERSION: u32 = 1;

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
    /// The process or the host has no file descriptors or no memory left.
    #[error("cannot open the state directory {}: {source}", dir.display())]
    Exhausted {
        /// The directory.
        dir: PathBuf,
        /// The error of the kernel.
        source: io::Error,
    },
}

/// Separates a lack of resources from other errors. It says nothing about the disk, and the next
/// start may succeed. So the agent must not go on without its state.
pub(crate) fn unless_exhausted<T>(
    result: io::Result<T>,
    dir: &Path,
) -> Result<io::Result<T>, StateError> {
    let is_shortage = |error: &io::Error| {
        system::is_out_of_files(error) || error.kind() == io::ErrorKind::OutOfMemory
    };
    match result {
        Err(source) if is_shortage(&source) => {
            Err(StateError::Exhausted { dir: dir.to_owned(), source })
        }
        other => Ok(other),
    }
}
