//! The two peers that were heard last.
//!
//! Without polls, a time without heartbeats can be a pause of the caller, or a silence of its
//! peers. It counts as a pause only if two live peers fell silent together.

use crate::time::Timestamp;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Newest {
    first: Option<Heard>,
    second: Option<Heard>,
}

/// A peer, and when its silence began. The peer may have been removed since.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Heard {
    pub(super) slot: usize,
    pub(super) since: Timestamp,
}

impl Newest {
    /// Notes when the silence of a peer began.
    #[inline]
    pub(super) fn record(&mut self, heard: Heard) {
        // Nearly always, the time is the latest of all.
        match self.first {
            Some(first) if heard.since < first.since => self.record_earlier(heard, first),
            Some(first) if heard.slot == first.slot => self.first = Some(heard),
            _ => self.second = self.first.replace(heard),
        }
    }

    #[cold]
    fn record_earlier(&mut self, heard: Heard, first: Heard) {
        let is_before_second = self.second.is_some_and(|second| heard.since < second.since);
        if heard.slot == first.slot {
            // Its time was in the future, and is corrected.
            self.first = Some(heard);
            if is_before_second {
                core::mem::swap(&mut self.first, &mut self.second);
            }
        } else if !is_before_second || self.second.is_some_and(|it| it.slot == heard.slot) {
            self.second = Some(heard);
        }
    }

    /// Returns the one that was heard earlier.
    #[inline]
    pub(super) const fn second(&self) -> Option<Heard> {
        self.second
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::draw::Draw;

    /// Goal: the second is that of a sorted list, although peers are recorded in any order.
    #[test]
    fn it_agrees_with_a_list() {
        let (mut newest, mut times, mut draw) = (Newest::default(), [None; 5], Draw(1));
        for _ in 0..2_000 {
            let slot = usize::try_from(draw.bits() % 5).expect("small");
            let since = times[slot].unwrap_or(0) + draw.bits() % 100;
            times[slot] = Some(since);
            newest.record(Heard { slot, since: Timestamp::from_nanos(since) });
            let mut sorted = times;
            sorted.sort_unstable();
            assert_eq!(newest.second().map(|second| second.since.as_nanos()), sorted[3]);
        }
    }

    #[test]
    fn a_time_in_the_future_can_be_corrected() {
        let heard = |slot, since| Heard { slot, since: Timestamp::from_nanos(since) };
        let mut newest = Newest::default();
        for (slot, since) in [(0, 900), (1, 5), (0, 4)] {
            newest.record(heard(slot, since));
        }
        assert_eq!(newest.second(), Some(heard(0, 4)));
        newest.record(heard(0, 6));
        assert_eq!(newest.second(), Some(heard(1, 5)));
    }
}
