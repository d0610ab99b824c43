//! Wakes the loop at an exact time, with a timer of the kernel where there is one.
//!
//! Tokio's own timers need more wake-ups. They have a resolution of one millisecond, wake up once
//! when they are set, and again on the way to the deadline. An agent sets eight alarms a second, so
//! these were most of its wake-ups.

use std::io;

use phi_core::Timestamp;

use super::clock;
use super::system::Timer;

/// The one alarm of the loop. It falls back to tokio's timers if the kernel provides no timer.
#[derive(Debug, Default)]
pub(super) struct Alarm {
    timer: Option<Timer>,
    set_to: Option<Timestamp>,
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

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn after(milliseconds: u64) -> Timestamp {
        clock::now() + Duration::from_millis(milliseconds)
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
