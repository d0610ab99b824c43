//! Timestamps from a hardware counter that wraps.

use core::time::Duration;

use crate::time::Timestamp;

/// Makes timestamps from a 32-bit counter that ticks `HZ` times a second, and wraps.
///
/// A millisecond counter wraps after 49.7 days. Call [`at`](Self::at) at least once in half that
/// time, as a main loop does. An older tick, such as the stamp of an interrupt, is in the past.
///
/// ```
/// # use core::time::Duration;
/// use phi_core::TickClock;
///
/// let mut clock = TickClock::<1_000>::new(u32::MAX - 499);
/// let now = clock.at(500); // the counter has wrapped
/// assert_eq!(now.as_nanos(), 1_000_000_000);
/// assert_eq!(clock.at(498), now - Duration::from_millis(2));
/// ```
#[derive(Clone, Debug)]
pub struct TickClock<const HZ: u32> {
    /// The newest value of the counter, and how many ticks it is after the origin.
    newest: u32,
    elapsed: u64,
}

impl<const HZ: u32> TickClock<HZ> {
    /// Creates a clock whose [`Timestamp::ORIGIN`] is at `tick`, the counter's current value.
    #[must_use]
    pub const fn new(tick: u32) -> Self {
        const { assert!(HZ > 0, "the counter must tick at least once a second") };
        Self { newest: tick, elapsed: 0 }
    }

    /// Returns the time of `tick`. A tick before the origin becomes [`Timestamp::ORIGIN`].
    pub fn at(&mut self, tick: u32) -> Timestamp {
        let ahead = tick.wrapping_sub(self.newest).cast_signed();
        let ticks = self.elapsed.saturating_add_signed(ahead.into());
        if ahead > 0 {
            (self.newest, self.elapsed) = (tick, ticks);
        }
        Timestamp::ORIGIN + Duration::from_secs(ticks) / HZ
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::draw::Draw;

    /// Goal: the times are those of a counter that never wraps, also for older ticks.
    #[test]
    fn it_agrees_with_a_wide_counter() {
        let (mut draw, mut newest, start) = (Draw(1), 0, u64::from(u32::MAX - 5));
        let tick = |ticks: u64| u32::try_from((start + ticks) % (1 << 32)).expect("32 bits");
        let mut clock = TickClock::<32_768>::new(tick(0));
        assert_eq!(clock.at(tick(0) - 1), Timestamp::ORIGIN);
        for _ in 0..10_000 {
            let [ahead, behind] = [(); 2].map(|()| draw.bits() % (2 << (draw.bits() % 31)));
            newest += ahead;
            for ticks in [newest, newest.saturating_sub(behind)] {
                let nanos = u128::from(ticks) * 1_000_000_000 / 32_768;
                assert_eq!(u128::from(clock.at(tick(ticks)).as_nanos()), nanos);
            }
        }
    }
}
