//! A timer of the kernel (`timerfd`).

use std::io;
use std::os::fd::AsFd;
use std::time::Duration;

use nix::sys::time::TimeSpec;
use nix::sys::timerfd::{ClockId, Expiration, TimerFd, TimerFlags, TimerSetTimeFlags};
use phi_core::Timestamp;
use tokio::net::unix::pipe;

/// A timer of the kernel that tokio can wait for.
///
/// It is registered as a pipe. That works because tokio only waits until a descriptor is readable,
/// and a timer becomes readable when it expires. `AsyncFd` would be the obvious type, but its
/// constructors are `unsafe` or deprecated as unsound, and this workspace forbids unsafe code.
#[derive(Debug)]
pub(in crate::driver) struct Timer {
    timer: TimerFd,
    /// A second descriptor of `timer`.
    expired: pipe::Receiver,
}

impl Timer {
    pub(in crate::driver) fn new() -> io::Result<Self> {
        let flags = TimerFlags::TFD_NONBLOCK | TimerFlags::TFD_CLOEXEC;
        let timer = TimerFd::new(ClockId::CLOCK_MONOTONIC, flags)?;
        let second = timer.as_fd().try_clone_to_owned()?;
        Ok(Self { timer, expired: pipe::Receiver::from_owned_fd_unchecked(second)? })
    }

    pub(in crate::driver) fn set(&self, deadline: Timestamp) -> io::Result<()> {
        // A time of 0 would switch the timer off.
        let at = TimeSpec::from(Duration::from_nanos(deadline.as_nanos().max(1)));
        Ok(self.timer.set(Expiration::OneShot(at), TimerSetTimeFlags::TFD_TIMER_ABSTIME)?)
    }

    /// Waits until the timer has expired since the last call.
    pub(in crate::driver) async fn expired(&self) -> io::Result<()> {
        self.expired.readable().await?;
        // Makes tokio wait for the next expiry. Setting the timer again resets it, so it is never
        // read, which saves a system call.
        let _cleared = self.expired.try_io(|| Err::<(), _>(io::ErrorKind::WouldBlock.into()));
        Ok(())
    }
}
