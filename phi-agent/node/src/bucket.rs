//! The token bucket behind each limit of the form "so many at once, and then so many a second".

use std::time::Duration;

use phi_core::Timestamp;

/// A limit: a `burst` of tokens at once, and then one in each `refill`.
#[derive(Clone, Copy, Debug)]
pub struct Rate {
    pub burst: u32,
    pub refill: Duration,
}

impl Rate {
    pub(crate) const fn per_second(tokens: u64, burst: u32) -> Self {
        Self { burst, refill: Duration::from_nanos(1_000_000_000 / tokens) }
    }
}

/// What has been spent. It does not keep its [`Rate`], so that urgent work can get a larger burst.
#[derive(Clone, Copy, Debug, Default)]
pub struct Bucket {
    full_at: Timestamp,
}

impl Bucket {
    /// Spends `tokens`, unless nothing at all is left. The last spender may run up a debt.
    pub(crate) fn take(&mut self, tokens: u32, rate: Rate, now: Timestamp) -> bool {
        let has_any = self.time_to_fill(now) < rate.refill * rate.burst;
        if has_any {
            self.spend(tokens, rate, now);
        }
        has_any
    }

    /// Returns when a whole token is there, for work that waits instead of being dropped.
    #[must_use]
    pub fn ready_at(self, rate: Rate) -> Timestamp {
        self.full_at - rate.refill * rate.burst.saturating_sub(1)
    }

    /// Spends `tokens`, even if that runs up a debt.
    pub fn spend(&mut self, tokens: u32, rate: Rate, now: Timestamp) {
        self.full_at = self.full_at.max(now) + rate.refill * tokens;
    }

    pub(crate) fn time_to_fill(self, now: Timestamp) -> Duration {
        self.full_at - now
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_is_followed_by_the_rate_and_a_rest_saves_up_only_one_burst() {
        let (rate, mut bucket) = (Rate::per_second(4, 10), Bucket::default());
        for (second, expected) in [(0, 10), (0, 0), (1, 4), (999, 10)] {
            let now = Timestamp::ORIGIN + Duration::from_secs(second);
            assert_eq!((0..99).filter(|_| bucket.take(1, rate, now)).count(), expected);
            assert_eq!(bucket.ready_at(rate), now + rate.refill);
        }
    }
}
