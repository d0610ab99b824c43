//! The items of `linux.rs` for other systems. They see only the program's own process.
#![expect(clippy::unnecessary_wraps, reason = "the signatures are those for Linux")]

use std::ffi::CString;
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::fd::{AsFd, AsRawFd, RawFd};
use std::os::unix::net::{UnixDatagram, UnixStream};
use std::path::PathBuf;
use std::sync::Arc;
use std::{env, thread};

use nix::sys::signal::{SigSet, Signal, kill};
use nix::sys::socket::{self, MsgFlags, UnixAddr};
use nix::unistd::{Pid, execvp, geteuid};
use rustix::process::{Resource, Rlimit, getpgrp, setrlimit};
use rustix::termios::tcgetpgrp;

use super::arrival::Arrival;

pub(super) const ADOPTS_ORPHANS: bool = false;
pub(super) const NAMES_SENDERS: bool = false;
/// The longest notification that systemd accepts.
const DATAGRAM_MAX: usize = 4_096;
/// Stands for a sender that is not known.
const SOME_PROCESS: Pid = Pid::from_raw(0);
/// The signals that macOS ignores by default. They are given by name, because Linux has no SIGINFO.
const IGNORED_BY_DEFAULT: [&str; 4] = ["SIGINFO", "SIGIO", "SIGURG", "SIGWINCH"];

#[derive(Clone, Copy, Debug)]
pub(super) struct Process {
    pub(super) pid: Pid,
    pub(super) parent: Pid,
    pub(super) session: Pid,
    pub(super) has_terminal: bool,
    pub(super) is_stopped: bool,
}

pub(super) fn own_program() -> PathBuf {
    env::current_exe().unwrap_or_else(|_| "phi".into())
}

pub(super) const fn process(_: Pid) -> Option<Process> {
    None
}

pub(super) const fn processes() -> Vec<Process> {
    Vec::new()
}

pub(super) const fn user(_: Pid) -> Option<u32> {
    None
}

pub(super) const fn pending_signals(_: Pid) -> Vec<i32> {
    Vec::new()
}

pub(super) const fn ignored_signals(_: Pid) -> Option<Vec<i32>> {
    None
}

pub(super) const fn inherited_files() -> Vec<RawFd> {
    Vec::new()
}

pub(super) fn reopen(fd: RawFd) -> io::Result<File> {
    File::options().write(true).open(format!("/dev/fd/{fd}"))
}

pub(super) const fn adopt_orphans(_is_on: bool) -> io::Result<()> {
    Ok(())
}

pub(super) fn die_with_parent() -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(super) fn forbid_core_dump() {
    let _cannot_fail = setrlimit(Resource::Core, Rlimit { current: Some(0), maximum: Some(0) });
}

/// Keeps the environment of this process. It differs only in the variables of systemd.
pub(super) fn execute(words: &[CString], _environment: &[CString]) -> io::Error {
    let Some(program) = words.first() else { return io::ErrorKind::NotFound.into() };
    let Err(error) = execvp(program, words);
    error.into()
}

pub(super) fn send(pid: Pid, signal: i32) {
    let _has_ended = Signal::try_from(signal).and_then(|signal| kill(pid, signal));
}

/// Receives signals from a thread that waits for them.
#[derive(Debug)]
pub(super) struct SignalReader {
    numbers: UnixStream,
    pub(super) arrival: Arrival,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Received {
    pub(super) signal: i32,
    pub(super) sender: Option<Pid>,
}

impl SignalReader {
    pub(super) fn new() -> io::Result<Self> {
        let (numbers, mut writer) = UnixStream::pair()?;
        numbers.set_nonblocking(true)?;
        let reader = Self { arrival: Arrival::at(&numbers)?, numbers };
        // A SIGPIPE of this process could not be told from one for the program.
        let is_kept = |it: &Signal| !matches!(it, Signal::SIGCHLD | Signal::SIGPIPE);
        let signals: SigSet = Signal::iterator().filter(is_kept).collect();
        signals.thread_set_mask()?;
        // macOS discards these even while they are blocked, unless they have a handler. The handler
        // never runs, and the program does not inherit it.
        for signal in signals.iter().filter(|it| IGNORED_BY_DEFAULT.contains(&it.as_str())) {
            signal_hook::flag::register(signal as i32, Arc::default())?;
        }
        thread::Builder::new().spawn(move || -> io::Result<()> {
            loop {
                writer.write_all(&[signals.wait()? as u8])?;
            }
        })?;
        Ok(reader)
    }

    /// In the foreground of a terminal, each signal is taken to come from that terminal.
    pub(super) fn try_next(&self) -> Option<Received> {
        let mut number = [0];
        (&self.numbers).read_exact(&mut number).ok()?;
        let is_foreground = File::open("/dev/tty").is_ok_and(|it| tcgetpgrp(it) == Ok(getpgrp()));
        let signal = u8::from_be_bytes(number).into();
        Some(Received { signal, sender: (!is_foreground).then_some(SOME_PROCESS) })
    }
}

pub(super) fn abstract_address(_name: &[u8]) -> io::Result<UnixAddr> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(super) const fn ask_for_senders(_: &impl AsFd) -> io::Result<()> {
    Ok(())
}

#[derive(Debug)]
pub(super) struct Datagram {
    pub(super) bytes: Vec<u8>,
}

#[expect(clippy::unused_self, reason = "the signatures are those for Linux")]
impl Datagram {
    pub(super) fn receive(socket: &UnixDatagram) -> io::Result<Self> {
        let mut bytes = vec![0; DATAGRAM_MAX + 1];
        let len = socket::recv(socket.as_raw_fd(), &mut bytes, MsgFlags::MSG_DONTWAIT)?;
        bytes.truncate(if len > DATAGRAM_MAX { 0 } else { len });
        Ok(Self { bytes })
    }

    /// Only this user can enter the directory of the socket.
    pub(super) fn sender(&self) -> Option<(Pid, u32)> {
        Some((SOME_PROCESS, geteuid().as_raw()))
    }

    pub(super) fn pass_on(
        &self,
        bytes: &[u8],
        (socket, to): (&UnixDatagram, &UnixAddr),
        _keeps_sender: bool,
    ) -> io::Result<()> {
        socket::sendto(socket.as_raw_fd(), bytes, to, MsgFlags::empty())?;
        Ok(())
    }
}
