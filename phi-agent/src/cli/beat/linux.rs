//! All that `phi beat` needs and only Linux has: procfs, `prctl`, `signalfd`, and the credentials
//! and abstract names of sockets.

use std::ffi::CString;
use std::fs::{self, File};
use std::io::{self, IoSlice, IoSliceMut};
use std::os::fd::{AsFd, AsRawFd, RawFd};
use std::os::unix::net::UnixDatagram;
use std::path::PathBuf;

use nix::fcntl::OFlag;
use nix::libc::SI_KERNEL;
use nix::sys::prctl;
use nix::sys::signal::{SigSet, Signal};
use nix::sys::signalfd::{SfdFlags, SignalFd};
use nix::sys::socket::{self, ControlMessage, ControlMessageOwned, MsgFlags};
use nix::sys::socket::{UnixAddr, UnixCredentials, sockopt};
use nix::unistd::{Pid, close, execvpe, getpid};
use rustix_libc_wrappers::process::SignalExt;

use super::arrival::Arrival;

pub(super) const ADOPTS_ORPHANS: bool = true;
/// Whether the kernel names the sender of a datagram.
pub(super) const NAMES_SENDERS: bool = true;
/// The most files in one datagram (`SCM_MAX_FD`).
const FILES_MAX: usize = 253;
/// The longest notification that systemd accepts.
const DATAGRAM_MAX: usize = 4_096;

/// An entry of the process table.
#[derive(Clone, Copy, Debug)]
pub(super) struct Process {
    pub(super) pid: Pid,
    pub(super) parent: Pid,
    pub(super) session: Pid,
    pub(super) has_terminal: bool,
    pub(super) is_stopped: bool,
}

/// Returns this program, even after an upgrade has replaced its file.
pub(super) fn own_program() -> PathBuf {
    "/proc/self/exe".into()
}

/// Returns a file about a process. In a new pid namespace, `/proc` may still show the old one. Its
/// numbers then name other processes.
fn read(pid: Pid, file: &str) -> Option<String> {
    let own = fs::read_link("/proc/self").ok()?;
    let is_ours = own.to_str()?.parse() == Ok(getpid().as_raw());
    let bytes = is_ours.then(|| fs::read(format!("/proc/{pid}/{file}")))?.ok()?;
    Some(String::from_utf8_lossy_owned(bytes))
}

/// Returns the first number of a line such as `Uid: 0 0 0 0`.
fn field(pid: Pid, file: &str, key: &str, radix: u32) -> Option<u64> {
    let text = read(pid, file)?;
    let rest = text.lines().find_map(|line| line.strip_prefix(key))?;
    u64::from_str_radix(rest.split_whitespace().next()?, radix).ok()
}

fn numbers_in(dir: &str) -> Vec<i32> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect()
}

pub(super) fn process(pid: Pid) -> Option<Process> {
    let stat = read(pid, "stat")?;
    let mut words = stat.rsplit_once(") ")?.1.split(' ');
    let is_stopped = words.next()? == "T";
    let mut next = || words.next()?.parse().ok().map(Pid::from_raw);
    let (parent, _group, session) = (next()?, next()?, next()?);
    Some(Process { pid, parent, session, has_terminal: next()?.as_raw() != 0, is_stopped })
}

pub(super) fn processes() -> Vec<Process> {
    numbers_in("/proc").into_iter().map(Pid::from_raw).filter_map(process).collect()
}

pub(super) fn user(pid: Pid) -> Option<u32> {
    field(pid, "status", "Uid:", 10)?.try_into().ok()
}

/// Returns the signals that a process has got and not handled yet.
pub(super) fn pending_signals(pid: Pid) -> Vec<i32> {
    signals_in(field(pid, "status", "ShdPnd:", 16).unwrap_or(0))
}

pub(super) fn ignored_signals(pid: Pid) -> Option<Vec<i32>> {
    field(pid, "status", "SigIgn:", 16).map(signals_in)
}

fn signals_in(mask: u64) -> Vec<i32> {
    (1..=64).filter(|signal| mask >> (signal - 1) & 1 == 1).collect()
}

/// Returns the open files that a new program would inherit.
pub(super) fn inherited_files() -> Vec<RawFd> {
    let private = u64::from(OFlag::O_CLOEXEC.bits().cast_unsigned());
    let flags = |fd| field(getpid(), &format!("fdinfo/{fd}"), "flags:", 8);
    let all = numbers_in("/proc/self/fd").into_iter();
    all.filter(|fd| flags(*fd).is_some_and(|flags| flags & private == 0)).collect()
}

/// Opens an inherited pipe again, for writing.
pub(super) fn reopen(fd: RawFd) -> io::Result<File> {
    File::options().write(true).open(format!("/proc/self/fd/{fd}"))
}

/// Sets whether this process becomes the parent of its orphaned descendants.
pub(super) fn adopt_orphans(is_on: bool) -> io::Result<()> {
    Ok(prctl::set_child_subreaper(is_on)?)
}

pub(super) fn die_with_parent() -> io::Result<()> {
    Ok(prctl::set_pdeathsig(Signal::SIGKILL)?)
}

pub(super) fn forbid_core_dump() {
    let _cannot_fail = prctl::set_dumpable(false);
}

/// Replaces this process. Unlike the standard library, this leaves SIGPIPE as it is.
pub(super) fn execute(words: &[CString], environment: &[CString]) -> io::Error {
    let Some(program) = words.first() else { return io::ErrorKind::NotFound.into() };
    let Err(error) = execvpe(program, words, environment);
    error.into()
}

/// Sends any signal, also a real-time one.
pub(super) fn send(pid: Pid, signal: i32) {
    let signal = rustix::process::Signal::from_raw(signal);
    if let Some((pid, signal)) = rustix::process::Pid::from_raw(pid.as_raw()).zip(signal) {
        let _has_ended = rustix::process::kill_process(pid, signal);
    }
}

/// Receives all signals except SIGCHLD.
#[derive(Debug)]
pub(super) struct SignalReader {
    file: SignalFd,
    pub(super) arrival: Arrival,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Received {
    pub(super) signal: i32,
    /// `None` stands for the kernel.
    pub(super) sender: Option<Pid>,
}

impl SignalReader {
    /// Blocks the signals. That changes no disposition, so a child still inherits those.
    pub(super) fn new() -> io::Result<Self> {
        let mut signals = SigSet::all();
        signals.remove(Signal::SIGCHLD);
        let file = SignalFd::with_flags(&signals, SfdFlags::SFD_NONBLOCK | SfdFlags::SFD_CLOEXEC)?;
        let reader = Self { arrival: Arrival::at(&file)?, file };
        signals.thread_set_mask()?;
        Ok(reader)
    }

    pub(super) fn try_next(&self) -> Option<Received> {
        let it = self.file.read_signal().ok()??;
        let sender = (it.ssi_code != SI_KERNEL).then(|| Pid::from_raw(it.ssi_pid.cast_signed()));
        Some(Received { signal: it.ssi_signo.cast_signed(), sender })
    }
}

/// Returns the address of a socket that has no file.
pub(super) fn abstract_address(name: &[u8]) -> io::Result<UnixAddr> {
    Ok(UnixAddr::new_abstract(name)?)
}

/// Lets the kernel name the sender of each datagram.
pub(super) fn ask_for_senders(socket: &impl AsFd) -> io::Result<()> {
    Ok(socket::setsockopt(socket, sockopt::PassCred, &true)?)
}

/// A datagram with its sender, and with the files that it carries.
#[derive(Debug)]
pub(super) struct Datagram {
    pub(super) bytes: Vec<u8>,
    sender: Option<UnixCredentials>,
    files: Vec<RawFd>,
}

impl Datagram {
    /// Does not wait. A datagram that is too long arrives empty.
    pub(super) fn receive(socket: &UnixDatagram) -> io::Result<Self> {
        let mut it = Self { bytes: vec![0; DATAGRAM_MAX], sender: None, files: Vec::new() };
        let mut control = nix::cmsg_space!(UnixCredentials, [RawFd; FILES_MAX]);
        let mut parts = [IoSliceMut::new(&mut it.bytes)];
        let flags = MsgFlags::MSG_DONTWAIT | MsgFlags::MSG_CMSG_CLOEXEC;
        let got = socket::recvmsg::<()>(socket.as_raw_fd(), &mut parts, Some(&mut control), flags)?;
        for part in got.cmsgs().into_iter().flatten() {
            if let ControlMessageOwned::ScmCredentials(sender) = part {
                it.sender = Some(sender);
            } else if let ControlMessageOwned::ScmRights(files) = part {
                it.files.extend(files);
            }
        }
        let len = if got.flags.contains(MsgFlags::MSG_TRUNC) { 0 } else { got.bytes };
        it.bytes.truncate(len);
        Ok(it)
    }

    /// Returns the process and the user that sent it.
    pub(super) fn sender(&self) -> Option<(Pid, u32)> {
        self.sender.map(|it| (Pid::from_raw(it.pid()), it.uid()))
    }

    /// Sends `bytes` with the files of this datagram. Keeping the sender takes privileges.
    pub(super) fn pass_on(
        &self,
        bytes: &[u8],
        (socket, to): (&UnixDatagram, &UnixAddr),
        keeps_sender: bool,
    ) -> io::Result<()> {
        let files = (!self.files.is_empty()).then_some(ControlMessage::ScmRights(&self.files));
        let sender = self.sender.as_ref().filter(|_| keeps_sender);
        let control: Vec<_> =
            files.into_iter().chain(sender.map(ControlMessage::ScmCredentials)).collect();
        let parts = [IoSlice::new(bytes)];
        socket::sendmsg(socket.as_raw_fd(), &parts, &control, MsgFlags::empty(), Some(to))?;
        Ok(())
    }
}

impl Drop for Datagram {
    fn drop(&mut self) {
        for file in self.files.drain(..) {
            let _is_closed_anyway = close(file);
        }
    }
}
