//! Receives the notifications of a program, and passes them on to systemd; see `sd_notify(3)`.
//!
//! By default, systemd listens only to the process that it has started. So the notifications must
//! go through `phi beat`, even without `--watchdog`.

use std::collections::BTreeSet;
use std::env;
use std::ffi::{OsStr, OsString};
use std::fs::{self, Permissions};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::time::Duration;

use nix::sys::socket::{UnixAddr, bind};
use nix::unistd::{Pid, geteuid};
use phi_node::internal::driver::random_bits;
use tempfile::TempDir;

use super::arrival::Arrival;
use super::launch::names_this_process;
use super::pulse::Notice;
use super::system::{self, Datagram};
use super::tree::Tree;

/// The most datagrams in one go. Under systemd, the queue of a socket holds as many.
const BATCH_MAX: usize = 512;
/// The longest wait for a service manager whose queue is full.
const SEND_MAX: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct Notifications {
    socket: UnixDatagram,
    pub(super) arrival: Arrival,
    name: OsString,
    manager: Option<(UnixDatagram, UnixAddr)>,
    /// The users who may send. The socket is open to all, because the program may change its user.
    users: BTreeSet<u32>,
    _dir: Option<TempDir>,
}

/// What the program has said.
#[derive(Debug)]
pub(super) enum Notification {
    Notice(Notice),
    Status(String),
}

impl Notifications {
    /// Returns `None` if neither `--watchdog` nor a service manager wants notifications.
    pub(super) fn open(has_watchdog: bool) -> io::Result<Option<Self>> {
        let manager = env::var_os("NOTIFY_SOCKET").and_then(|name| address(&name).ok());
        if manager.is_none() && !has_watchdog {
            return Ok(None);
        }
        let sender = UnixDatagram::unbound()?;
        sender.set_write_timeout(Some(SEND_MAX))?;
        let (socket, name, dir) = bind_file().or_else(|_no_dir| bind_abstract())?;
        Ok(Some(Self {
            arrival: Arrival::at(&socket)?,
            socket,
            name,
            manager: manager.map(|address| (sender, address)),
            users: BTreeSet::from([0, geteuid().as_raw()]),
            _dir: dir,
        }))
    }

    /// Returns whether a service manager gets the notifications too.
    pub(super) const fn has_manager(&self) -> bool {
        self.manager.is_some()
    }

    /// Returns the changes to the program's environment. A `watchdog` asks for heartbeats that far
    /// apart.
    pub(super) fn variables(
        &self,
        watchdog: Option<Duration>,
    ) -> Vec<(&'static str, Option<OsString>)> {
        let mut variables = vec![("NOTIFY_SOCKET", Some(self.name.clone()))];
        if let Some(every) = watchdog {
            let is_ours =
                env::var_os("WATCHDOG_PID").is_none() || names_this_process("WATCHDOG_PID");
            let outer = env::var("WATCHDOG_USEC").ok().and_then(|it| it.parse::<u128>().ok());
            let outer = outer.filter(|micros| is_ours && *micros > 0);
            // Programs send at half of the timeout.
            let timeout = (2 * every).as_micros().min(outer.unwrap_or(u128::MAX));
            variables.push(("WATCHDOG_USEC", Some(timeout.to_string().into())));
            variables.push(("WATCHDOG_PID", None)); // its children may send too
        }
        variables
    }

    /// Handles the datagrams that have arrived. `MAINPID` changes the tree.
    pub(super) fn receive(&mut self, tree: &mut Tree) -> Vec<Notification> {
        let mut said = Vec::new();
        for _ in 0..BATCH_MAX {
            let Ok(datagram) = Datagram::receive(&self.socket) else { break };
            let Some((pid, user)) = datagram.sender() else { continue };
            if !self.users.contains(&user) && !self.admit(pid, user, tree) {
                continue;
            }
            let is_main = !system::NAMES_SENDERS || tree.mains().contains(&pid);
            let text = String::from_utf8_lossy(&datagram.bytes);
            said.extend(text.split('\n').filter_map(|line| read(line, is_main, tree)));
            if self.pass_on(&datagram, is_main).is_err_and(|it| is_full(&it)) {
                break;
            }
        }
        said
    }

    /// Admits a user who runs a part of the program. The sender itself may have ended already.
    fn admit(&mut self, pid: Pid, user: u32, tree: &Tree) -> bool {
        let mut processes = tree.processes().into_iter();
        processes.any(|it| it.pid == pid || system::user(it.pid) == Some(user))
            && self.users.insert(user)
    }

    /// A notification of the main process becomes one of `phi beat`. Others keep their sender if
    /// possible, so that `NotifyAccess` decides.
    fn pass_on(&self, datagram: &Datagram, is_main: bool) -> io::Result<()> {
        let Some((socket, address)) = &self.manager else { return Ok(()) };
        let send = |keeps_sender: bool| {
            // For systemd, `phi beat` stays the main process. A child must not stop it.
            let is_kept = |line: &&[u8]| {
                !line.starts_with(b"MAINPID") && (is_main || keeps_sender || *line != b"STOPPING=1")
            };
            let lines: Vec<_> = datagram.bytes.split(|it| *it == b'\n').filter(is_kept).collect();
            let bytes = lines.join(&b'\n');
            if bytes.is_empty() {
                return Ok(());
            }
            datagram.pass_on(&bytes, (socket, address), keeps_sender)
        };
        send(!is_main).or_else(|it| if is_main || is_full(&it) { Err(it) } else { send(false) })
    }
}

fn is_full(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::WouldBlock
}

fn read(line: &str, is_main: bool, tree: &mut Tree) -> Option<Notification> {
    if let Some(pid) = line.strip_prefix("MAINPID=") {
        let pid = Pid::from_raw(pid.parse().ok()?);
        if tree.mains() != [pid] && tree.processes().iter().any(|it| it.pid == pid) {
            tree.follow([pid]);
        }
        return None;
    }
    let status = line.strip_prefix("STATUS=").map(|text| Notification::Status(text.to_owned()));
    // A worker that stops says nothing about the service.
    let notice = Notice::parse(line).filter(|it| is_main || *it != Notice::Stopping);
    status.or_else(|| notice.map(Notification::Notice))
}

fn address(name: &OsStr) -> io::Result<UnixAddr> {
    match name.as_bytes() {
        [b'@', name @ ..] => system::abstract_address(name),
        [b'/', ..] => Ok(UnixAddr::new(name)?),
        _ => Err(io::ErrorKind::Unsupported.into()),
    }
}

fn bound(name: &OsStr) -> io::Result<UnixDatagram> {
    let socket = UnixDatagram::unbound()?;
    system::ask_for_senders(&socket)?;
    bind(socket.as_raw_fd(), &address(name)?)?;
    Ok(socket)
}

/// A file is the first choice, because some libraries know no other kind of name.
fn bind_file() -> io::Result<(UnixDatagram, OsString, Option<TempDir>)> {
    let dir = tempfile::Builder::new().prefix("phi-beat").tempdir()?;
    fs::set_permissions(
        &dir,
        Permissions::from_mode(if system::NAMES_SENDERS { 0o711 } else { 0o700 }),
    )?;
    let is_open = |it: &Path| fs::metadata(it).is_ok_and(|it| it.permissions().mode() & 1 == 1);
    if system::NAMES_SENDERS && geteuid().is_root() && !dir.path().ancestors().all(is_open) {
        return Err(io::ErrorKind::PermissionDenied.into()); // for a program that drops root
    }
    let path = dir.path().join("notify");
    let socket = bound(path.as_os_str())?;
    fs::set_permissions(&path, Permissions::from_mode(0o666))?;
    Ok((socket, path.into(), Some(dir)))
}

fn bind_abstract() -> io::Result<(UnixDatagram, OsString, Option<TempDir>)> {
    let name = OsString::from(format!("@phi-beat-{:x}", random_bits()?));
    Ok((bound(&name)?, name, None))
}
