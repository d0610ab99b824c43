//! Losses in bursts. A way is good or bad for a while. A bad way loses everything.
//!
//! Source: E. Gilbert, *Capacity of a burst-noise channel*, 1960; E. Elliott, *Estimates of error
//! rates for codes on burst-noise channels*, 1963. The model counts in time instead of datagrams,
//! because a member sends only one datagram a second on each way.

use std::time::Duration;

use phi_core::Timestamp;

use crate::sim::rng::SimRng;

/// The longest period, in means. A longer loss would be a cut, which is another fault.
const STAY_MAX: f64 = 3.0;

/// The mean lengths of good and bad periods.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(in crate::sim) struct Bursts {
    pub(in crate::sim) good: Duration,
    pub(in crate::sim) bad: Duration,
}

/// Whether a way is bad, and until when. Empty before the first datagram.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct BurstState(Option<(bool, Timestamp)>);

impl Bursts {
    /// Returns true if the way is bad at `now`.
    pub(super) fn is_bad(&self, state: &mut BurstState, now: Timestamp, rng: &mut SimRng) -> bool {
        let (mut bad, mut until) = state.0.unwrap_or_else(|| {
            let share = self.bad.as_secs_f64() / (self.good + self.bad).as_secs_f64();
            let bad = rng.chance(share);
            (bad, now + self.stay(bad, rng))
        });
        while until <= now {
            bad = !bad;
            until = until + self.stay(bad, rng);
        }
        state.0 = Some((bad, until));
        bad
    }

    /// Draws the length of one period. It is exponential, but has a shortest and a longest length.
    fn stay(&self, bad: bool, rng: &mut SimRng) -> Duration {
        let mean = if bad { self.bad } else { self.good };
        mean.mul_f64(rng.exponential().min(STAY_MAX)).max(Duration::from_micros(1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the share of bad time is bad / (good + bad), and the way changes rarely.
    #[test]
    fn losses_come_in_bursts() {
        let bursts = Bursts { good: Duration::from_secs(8), bad: Duration::from_secs(2) };
        let (mut state, mut rng) = (BurstState::default(), SimRng::new(5, 0));
        let step = Duration::from_millis(100);
        let moments: Vec<bool> = (0..200_000)
            .map(|n| bursts.is_bad(&mut state, Timestamp::ORIGIN + step * n, &mut rng))
            .collect();
        let bad = moments.iter().filter(|bad| **bad).count();
        assert!((36_000..44_000).contains(&bad), "{bad}");
        let changes = moments.array_windows().filter(|[before, after]| before != after).count();
        assert!((3_000..5_000).contains(&changes), "two for each ten seconds: {changes}");
    }
}
