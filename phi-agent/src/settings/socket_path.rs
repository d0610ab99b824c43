//! The default socket of an agent, and the private directory that it may need.
//!
//! The agent and the client commands follow the same rules. So `phi members` finds the agent
//! without flags.
//!
//! A user without a runtime directory gets one inside the temporary directory. Every user can
//! write there. So the directory is used only if it is closed to all others: otherwise another user
//! could answer in the agent's place.

use std::env;
use std::fs::{self, DirBuilder, Metadata};
use std::io;
use std::mem::offset_of;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};

use nix::libc::sockaddr_un;
use nix::unistd::{Uid, geteuid};
use thiserror::Error;

/// The longest path that a Unix socket can have (bytes).
///
/// Source: unix(7), `sun_path` without the final NUL. That is 107 on Linux, and 103 on macOS.
const PATH_BYTES_MAX: usize = size_of::<sockaddr_un>() - offset_of!(sockaddr_un, sun_path) - 1;

const FILE_NAME: &str = "phi.sock";

/// The socket of the agent that belongs to the host, and not to a user. macOS has no `/run`, and
/// not even root can create it.
pub(crate) const HOST_SOCKET: &str =
    if cfg!(target_os = "macos") { "/var/run/phi/phi.sock" } else { "/run/phi/phi.sock" };

/// Why the private directory of the default socket cannot be used.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum PrivateDirError {
    /// The directory cannot be created or examined.
    #[error("cannot use {}: {source}; choose another socket with --socket", dir.display())]
    Io {
        /// The directory.
        dir: PathBuf,
        /// The reason that the kernel gives.
        source: io::Error,
    },
    /// Another user could have put a socket there.
    #[error(
        "{} {problem}, so another user could pose as the agent; remove it, or choose another \
         socket with --socket",
        dir.display()
    )]
    NotPrivate {
        /// The directory.
        dir: PathBuf,
        /// What is wrong with it.
        problem: &'static str,
    },
}

/// Returns the socket where an agent of `user` answers by default.
pub(super) fn default_for(user: Uid) -> PathBuf {
    if user.is_root() {
        return HOST_SOCKET.into();
    }
    let named = env::var_os("XDG_RUNTIME_DIR").map(PathBuf::from);
    let usual = PathBuf::from(format!("/run/user/{user}"));
    let own = |dir: &PathBuf| fs::metadata(dir).is_ok_and(|found| is_dir_of(&found, user));
    let dirs = named.into_iter().chain([usual]).filter(own);
    let sockets = dirs.map(|dir| dir.join(FILE_NAME));
    sockets.into_iter().find(|path| is_usable(path)).unwrap_or_else(|| {
        let temporary = private_dir(&env::temp_dir(), user);
        temporary.join(FILE_NAME)
    })
}

/// Creates the directory of `socket`, if that is the private one of this user, and checks it.
///
/// # Errors
///
/// [`PrivateDirError`] when the directory cannot be created, or is not private.
pub fn create_private_dir(socket: &Path) -> Result<(), PrivateDirError> {
    private_dir_of(socket).map_or(Ok(()), |dir| create(&dir, geteuid()))
}

/// Checks the directory of `socket`, if that is the private one of this user and exists.
///
/// # Errors
///
/// [`PrivateDirError`] when the directory is not private.
pub fn check_private_dir(socket: &Path) -> Result<(), PrivateDirError> {
    private_dir_of(socket).filter(|dir| dir.exists()).map_or(Ok(()), |dir| check(&dir, geteuid()))
}

fn private_dir_of(socket: &Path) -> Option<PathBuf> {
    let dir = private_dir(&env::temp_dir(), geteuid());
    (socket.parent() == Some(&dir)).then_some(dir)
}

/// The directory for the socket of `user` below `temporary`, or below `/tmp` if that is too long.
fn private_dir(temporary: &Path, user: Uid) -> PathBuf {
    let name = format!("phi-{user}");
    let dir = temporary.join(&name);
    if is_usable(&dir.join(FILE_NAME)) { dir } else { Path::new("/tmp").join(name) }
}

/// Returns whether a socket can have this path, and every working directory gives the same one.
fn is_usable(socket: &Path) -> bool {
    socket.is_absolute() && socket.as_os_str().as_bytes().len() <= PATH_BYTES_MAX
}

fn is_dir_of(found: &Metadata, user: Uid) -> bool {
    found.is_dir() && found.uid() == user.as_raw()
}

fn create(dir: &Path, user: Uid) -> Result<(), PrivateDirError> {
    match DirBuilder::new().mode(0o700).create(dir) {
        Err(source) if source.kind() != io::ErrorKind::AlreadyExists => {
            Err(PrivateDirError::Io { dir: dir.to_owned(), source })
        }
        Ok(()) | Err(_) => check(dir, user),
    }
}

fn check(dir: &Path, user: Uid) -> Result<(), PrivateDirError> {
    let found = fs::symlink_metadata(dir);
    let found = found.map_err(|source| PrivateDirError::Io { dir: dir.to_owned(), source })?;
    let problem = if !found.is_dir() {
        "is not a folder"
    } else if !is_dir_of(&found, user) {
        "belongs to another user"
    } else if found.mode() & 0o077 != 0 {
        "is open to other users"
    } else {
        return Ok(());
    };
    Err(PrivateDirError::NotPrivate { dir: dir.to_owned(), problem })
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{PermissionsExt, symlink};

    use super::*;

    /// Goal: the directory is created for this user alone, and can be used again.
    #[test]
    fn the_private_directory_is_closed_to_others() {
        let temporary = tempfile::tempdir().expect("a folder");
        let dir = private_dir(temporary.path(), geteuid());
        create(&dir, geteuid()).expect("it is missing");
        assert_eq!(fs::metadata(&dir).expect("created").mode() & 0o777, 0o700);
        create(&dir, geteuid()).expect("it is private");
    }

    /// Goal: a directory that another user could control is refused.
    #[test]
    fn a_directory_that_others_control_is_refused() {
        let temporary = tempfile::tempdir().expect("a folder");
        let dir = temporary.path().join("socket");
        let error = |user| create(&dir, user).expect_err("not private").to_string();
        let other = Uid::from_raw(geteuid().as_raw() + 1);

        fs::create_dir(&dir).expect("writable");
        fs::set_permissions(&dir, fs::Permissions::from_mode(0o750)).expect("ours");
        assert!(error(geteuid()).contains("open to other users"));
        assert!(error(other).contains("belongs to another user"));

        fs::remove_dir(&dir).expect("empty");
        symlink(temporary.path(), &dir).expect("writable");
        assert!(error(geteuid()).contains("is not a folder"));
    }

    /// Goal: the default path is never longer than a socket path can be.
    #[test]
    fn a_long_temporary_directory_is_not_used() {
        let user = Uid::from_raw(4_294_967_294);
        assert_eq!(private_dir(Path::new("/var/tmp"), user), Path::new("/var/tmp/phi-4294967294"));
        for unusable in [format!("/{}", "x".repeat(100)), "relative".to_owned()] {
            let dir = private_dir(Path::new(&unusable), user);
            assert_eq!(dir, Path::new("/tmp/phi-4294967294"));
        }
    }
}
