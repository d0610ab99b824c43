//! Wakes the loop at an exact time, with a timer of the kernel (`timerfd`).
//!
//! Tokio's own timers need more wake-ups. They have a resolution of one millisecond, wake up once
//! when they are set, and again on the way to the deadline. An agent sets eight alarms a second, so
//! these were most of its wake-ups.

use std::io;
use std::os::fd::AsFd;
use std::time::Duration;

use nix::sys::time::TimeSpec;
use nix::sys::timerfd::{ClockId, Expiration, TimerFd, TimerFlags, TimerSetTimeFlags};
use phi_core::Timestamp;
use tokio::net::unix::pipe;

use super::clock;

/// The one alarm of the loop. It falls back to tokio's timers if the kernel provides no timer.
#[derive(Debug, Default)]
pub(super) struct Alarm {
    timer: Option<Timer>,
    set_to: Option<Timestamp>,
}

/// A timer of the kernel that tokio can wait for.
///
/// It is registered as a pipe. That works because tokio only waits until a descriptor is readable,
/// and a timer becomes readable when it expires. `AsyncFd` would be the obvious type, but its
/// constructors are `unsafe` or deprecated as unsound, and this workspace forbids unsafe code.
#[derive(Debug)]
struct Timer {
    timer: TimerFd,
    /// A second descriptor of `timer`.
    expired: pipe::Receiver,
}

impl Alarm {
    /// Waits until `deadline`, and never returns earlier. The wait can be cancelled and repeated.
    pub(super) async fn until(&mut self, deadline: Timestamp) {
        while clock::now() < deadline {
            if let Err(error) = self.wait(deadline).await {
                log!(debug, %error, "Cannot use a kernel timer, using the runtime's instead");
                clock::sleep_until(deadline).await;
            }
        }
        self.set_to = None;
    }

    /// Waits until the timer expires, for `deadline` or for an earlier setting.
    async fn wait(&mut self, deadline: Timestamp) -> io::Result<()> {
        let timer = match self.timer.take() {
            Some(timer) => timer,
            None => Timer::new()?,
        };
        let timer = self.timer.insert(timer);
        // Most waits are cancelled by a datagram and then repeated with the same deadline.
        if self.set_to != Some(deadline) {
            timer.set(deadline)?;
            self.set_to = Some(deadline);
        }
        timer.expired().await
    }
}

impl Timer {
    fn new() -> io::Result<Self> {
        let flags = TimerFlags::TFD_NONBLOCK | TimerFlags::TFD_CLOEXEC;
        let timer = TimerFd::new(ClockId::CLOCK_MONOTONIC, flags)?;
        let second = timer.as_fd().try_clone_to_owned()?;
        Ok(Self { timer, expired: pipe::Receiver::from_owned_fd_unchecked(second)? })
    }

    fn set(&self, deadline: Timestamp) -> io::Result<()> {
        // A time of 0 would switch the timer off.
        let at = TimeSpec::from(Duration::from_nanos(deadline.as_nanos().max(1)));
        Ok(self.timer.set(Expiration::OneShot(at), TimerSetTimeFlags::TFD_TIMER_ABSTIME)?)
    }

    /// Waits until the timer has expired since the last call.
    async fn expired(&self) -> io::Result<()> {
        self.expired.readable().await?;
        // Makes tokio wait for the next expiry. Setting the timer again resets it, so it is never
        // read, which saves a system call.
        let _cleared = self.expired.try_io(|| Err::<(), _>(io::ErrorKind::WouldBlock.into()));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(milliseconds: u64) -> Timestamp {
        clock::now().saturating_add(Duration::from_millis(milliseconds))
    }

    /// Goal: the alarm never returns early. This holds after cancelled waits, for a deadline that
    /// moved in either direction, and for a repeated one. A deadline in the past returns at once.
    #[tokio::test]
    async fn the_alarm_is_never_early() {
        let mut alarm = Alarm::default();
        for (cancelled, deadline) in [(after(1), after(30)), (after(10_000), after(60))] {
            let wait = alarm.until(cancelled);
            let _cancelled = tokio::time::timeout(Duration::from_millis(5), wait).await;
            alarm.until(deadline).await;
            assert!(clock::now() >= deadline);
            alarm.until(deadline).await;
        }
        alarm.until(Timestamp::ORIGIN).await;
        let never = alarm.until(Timestamp::MAX);
        assert!(tokio::time::timeout(Duration::from_millis(20), never).await.is_err());
        let soon = after(5);
        alarm.until(soon).await;
        assert!(clock::now() >= soon);
    }
}
