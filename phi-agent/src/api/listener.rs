//! The Unix socket of the local API: its permissions and its lock.

use std::fs::{self, File, TryLockError};
use std::io::{self, Read, Write};
use std::os::fd::OwnedFd;
use std::os::unix::fs::{FileTypeExt, MetadataExt, PermissionsExt, chown};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};

use nix::sys::stat::{Mode, fchmod};
use nix::unistd::{Gid, Group, Uid, User, geteuid};
use phi_node::internal::driver::private;
use socket2::{Domain, SockAddr, Socket, Type};
use thiserror::Error;

use super::unit;

/// The owner and the group may use the socket.
const MODE: u32 = 0o660;

/// How many clients may wait to be accepted. All users share this queue. Linux limits it to 4,096
/// by default.
const BACKLOG: i32 = 4_096;

/// A bound socket. Its file is removed when this value is dropped, unless it was replaced.
#[derive(Debug)]
pub struct ApiListener {
    pub(super) listener: UnixListener,
    path: PathBuf,
    inode: u64,
    _lock: File,
}

/// Why a group cannot get access to the socket.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum ShareError {
    /// No group has this name.
    #[error("socket-group: this host has no group {0}; `getent group` lists them")]
    NoGroup(String),
    /// The user of the agent may not do it.
    #[error(
        "socket-group: cannot give {} to the group {group}: {source}; add the user of the agent to \
         this group", path.display()
    )]
    Io {
        /// The socket.
        path: PathBuf,
        /// The group.
        group: String,
        /// The error of the kernel.
        source: io::Error,
    },
}

/// Why the socket cannot be created. An existing file at its path has not changed.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum BindSocketError {
    /// Another process serves the socket.
    #[error(
        "{} already serves the socket {}; choose another path with --socket",
        owner(.pid.as_ref()), path.display()
    )]
    InUse {
        /// The path.
        path: PathBuf,
        /// The id of the process, if it is known.
        pid: Option<String>,
    },
    /// There is another file at the path of the socket.
    #[error(
        "cannot create the socket {}: another file has this path; remove it, or choose another \
         path with --socket",
        path.display()
    )]
    NoSocket {
        /// The path.
        path: PathBuf,
    },
    /// The kernel reports an error.
    #[error(
        "cannot create the socket {}: {source}; choose another path with --socket",
        path.display()
    )]
    Io {
        /// The path.
        path: PathBuf,
        /// The error of the kernel.
        source: io::Error,
    },
    /// The lock next to the socket belongs to another user, whose agent may still run.
    #[error(
        "cannot use the lock {}: it belongs to the user {user}; start this host's agent as a \
         service, such as with `systemctl start phi`{}",
        lock.display(), second_agent_advice()
    )]
    ForeignLock {
        /// The path of the lock.
        lock: PathBuf,
        /// The name of its owner, or the id if it has no name.
        user: String,
    },
    /// The socket belongs to another user, and this user cannot find out whether it is served.
    #[error(
        "cannot replace the socket {}: it belongs to the user {user}; stop that user's agent. If \
         that agent was killed, delete the socket",
        path.display()
    )]
    ForeignSocket {
        /// The path.
        path: PathBuf,
        /// The name of its owner, or the id if it has no name.
        user: String,
    },
}

fn owner(pid: Option<&String>) -> String {
    pid.map_or_else(|| "another process".to_owned(), |pid| format!("process {pid}"))
}

/// An agent that is started by hand reads the unit's config file, and can take its ports.
fn second_agent_advice() -> &'static str {
    if unit::is_installed() {
        ""
    } else {
        ". A second agent needs its own --name, --bind, --state-dir and --socket"
    }
}

impl ApiListener {
    /// Creates a socket at `path` with mode 0660. Also creates its directory, if necessary, and
    /// replaces a socket that an earlier process has left behind.
    ///
    /// # Errors
    ///
    /// [`BindSocketError`] when another process serves the socket, when there is another file at
    /// `path`, when the socket or its lock belongs to another user, or when the socket cannot be
    /// created.
    pub fn bind(path: &Path) -> Result<Self, BindSocketError> {
        let failed = |source| BindSocketError::Io { path: path.to_owned(), source };
        Self::check_path(path)?;
        if let Some(dir) = path.parent() {
            // A group that may use the socket must also get to it.
            private::make_dir(dir, 0o755).map_err(failed)?;
        }
        let lock = lock(path)?;
        match fs::symlink_metadata(path) {
            Ok(metadata) if metadata.file_type().is_socket() => {
                check_stale(path)?;
                fs::remove_file(path).map_err(failed)?;
            }
            Ok(_) => return Err(BindSocketError::NoSocket { path: path.to_owned() }),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(failed(error)),
        }
        let listener = bind_private(path).map_err(failed)?;
        let inode = fs::symlink_metadata(path).map_err(failed)?.ino();
        Ok(Self { listener, path: path.to_owned(), inode, _lock: lock })
    }

    /// Checks that a socket can have this path, and changes nothing. An agent may be serving it.
    pub(crate) fn check_path(path: &Path) -> Result<(), BindSocketError> {
        let failed = |source| BindSocketError::Io { path: path.to_owned(), source };
        let invalid = |why| failed(io::Error::new(io::ErrorKind::InvalidInput, why));
        SockAddr::unix(path).map_err(|_| invalid("the path is too long for a socket"))?;
        if path.file_name().is_none() || path.as_os_str().as_encoded_bytes().ends_with(b"/") {
            return Err(invalid("the path has no file name"));
        }
        match fs::symlink_metadata(path) {
            Ok(metadata) if !metadata.file_type().is_socket() => {
                Err(BindSocketError::NoSocket { path: path.to_owned() })
            }
            Err(error) if error.kind() == io::ErrorKind::NotADirectory => Err(failed(error)),
            // The agent creates missing directories, and may run as another user.
            Ok(_) | Err(_) => Ok(()),
        }
    }

    /// Lets the members of `group` ask the agent.
    ///
    /// # Errors
    ///
    /// [`ShareError`] when there is no such group, or when the user of the agent is not in it.
    pub fn share(&self, group: &str) -> Result<(), ShareError> {
        let (path, name) = (self.path.clone(), group.to_owned());
        let gid = find_group(group)?;
        chown(&self.path, None, Some(gid.as_raw())).map_err(|source| ShareError::Io {
            path,
            group: name,
            source,
        })
    }
}

impl Drop for ApiListener {
    fn drop(&mut self) {
        let ours = fs::symlink_metadata(&self.path).is_ok_and(|now| now.ino() == self.inode);
        if ours && fs::remove_file(&self.path).is_err() {
            tracing::debug!(path = %self.path.display(), "Cannot remove the socket");
        }
    }
}

/// Returns the id of the group that `socket-group` names.
pub(crate) fn find_group(name: &str) -> Result<Gid, ShareError> {
    let found = Group::from_name(name).ok().flatten();
    found.map(|group| group.gid).ok_or_else(|| ShareError::NoGroup(name.to_owned()))
}

/// Creates a socket that only its owner and group can ever use.
///
/// Linux gives the new file the mode of the descriptor, less the umask. The second change sets
/// the final mode. The umask itself stays: it applies to all threads of the process.
/// Other systems rely on the order: no client can connect before `listen`.
fn bind_private(path: &Path) -> io::Result<UnixListener> {
    let socket = Socket::new(Domain::UNIX, Type::STREAM, None)?;
    let _only_linux_can = fchmod(&socket, Mode::S_IRUSR | Mode::S_IWUSR);
    socket.bind(&SockAddr::unix(path)?)?;
    fs::set_permissions(path, fs::Permissions::from_mode(MODE))?;
    socket.listen(BACKLOG)?;
    socket.set_nonblocking(true)?;
    Ok(OwnedFd::from(socket).into())
}

/// Returns an error if a process serves the socket at `path`. The lock does not show this for
/// processes of other programs.
fn check_stale(path: &Path) -> Result<(), BindSocketError> {
    match UnixStream::connect(path) {
        Ok(served) => {
            let pid = crate::system::peer_pid(&served).map(|pid| pid.to_string());
            Err(BindSocketError::InUse { path: path.to_owned(), pid })
        }
        Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => Ok(()),
        Err(source) => Err(match foreign_owner(path) {
            Some(user) if source.kind() == io::ErrorKind::PermissionDenied => {
                BindSocketError::ForeignSocket { path: path.to_owned(), user }
            }
            Some(_) | None => BindSocketError::Io { path: path.to_owned(), source },
        }),
    }
}

/// Returns the owner of the file at `path`, if that is another user.
fn foreign_owner(path: &Path) -> Option<String> {
    let uid = Uid::from_raw(fs::symlink_metadata(path).ok()?.uid());
    if uid == geteuid() {
        return None;
    }
    let user = User::from_uid(uid).ok().flatten();
    Some(user.map_or_else(|| uid.to_string(), |user| user.name))
}

/// Locks the file `<path>.lock`, and writes the id of this process into it.
fn lock(path: &Path) -> Result<File, BindSocketError> {
    let mut lock_path = path.to_owned();
    lock_path.as_mut_os_string().push(".lock");
    if let Some(user) = foreign_owner(&lock_path) {
        // That user's agent may be running, which is the more useful thing to report.
        if let Err(in_use @ BindSocketError::InUse { .. }) = check_stale(path) {
            return Err(in_use);
        }
        return Err(BindSocketError::ForeignLock { lock: lock_path, user });
    }
    let failed = |error: io::Error| {
        let text = format!("cannot use its lock {}: {error}", lock_path.display());
        BindSocketError::Io { path: path.to_owned(), source: io::Error::new(error.kind(), text) }
    };
    let mut options = File::options();
    // The id of the process that holds the lock stays readable until this one has it.
    options.read(true).write(true).create(true).truncate(false);
    let mut lock = private::open(&mut options, &lock_path).map_err(failed)?;
    match lock.try_lock() {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => {
            let mut pid = String::new();
            let read = (&lock).take(16).read_to_string(&mut pid);
            let pid = read.ok().map(|_| pid.trim().to_owned()).filter(|pid| !pid.is_empty());
            return Err(BindSocketError::InUse { path: path.to_owned(), pid });
        }
        Err(TryLockError::Error(error)) => return Err(failed(error)),
    }
    lock.set_len(0).and_then(|()| writeln!(lock, "{}", std::process::id())).map_err(failed)?;
    Ok(lock)
}
