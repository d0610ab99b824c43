//! A timer of the kernel (`timerfd`).

use std::io;
use std::os::fd::AsFd;
use std::time::Duration;

use nix::sys::time::TimeSpec;
use nix::sys::timerfd::{ClockId, Expiration, TimerFd, TimerFlags, TimerSetTimeFlags};
use phi_core::Timestamp;
use tokio::net::unix::pipe;

/// The latest expiry: 68 years after the boot. On 32-bit systems, the seconds of a later one wrap
/// around, possibly into the past.
const EXPIRY_MAX: Duration = Duration::from_secs(i32::MAX as u64);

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
        let expiration = Expiration::OneShot(expiry(deadline));
        Ok(self.timer.set(expiration, TimerSetTimeFlags::TFD_TIMER_ABSTIME)?)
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

/// Returns the nearest time to `deadline` that a timer can have.
fn expiry(deadline: Timestamp) -> TimeSpec {
    // A time of 0 would switch the timer off.
    let since_boot = Duration::from_nanos(deadline.as_nanos().max(1));
    TimeSpec::from(since_boot.min(EXPIRY_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_expiry_fits_into_32_bits_and_a_near_one_is_exact() {
        let after = |since_boot| Duration::from(expiry(Timestamp::ORIGIN + since_boot));
        let decade = Duration::new(10 * 365 * 86_400, 7);
        assert_eq!(after(decade), decade);
        assert_eq!(after(Duration::ZERO), Duration::from_nanos(1));
        for seconds in [1 << 31, 1 << 32, 1 << 34] {
            assert_eq!(after(Duration::from_secs(seconds)).as_secs(), (1 << 31) - 1);
        }
    }
}
