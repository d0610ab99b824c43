//! Tells new heartbeats from late ones, duplicates and restarts by their numbers, and counts the
//! losses.

/// The length of the history, including the highest number. So a late heartbeat can be told from a
/// duplicate if its number is up to 31 lower than the highest.
const HISTORY_LEN: u64 = 32;

/// A peer has restarted when this many numbers in a row are far below the highest one, and
/// ascending. A single one can be damaged, or a copy that was on its way for long.
pub(crate) const LOW_NUMBERS: u8 = 3;

/// The numbers of the heartbeats of one peer. They can start anywhere.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sequence {
    /// The number after the highest one so far. It is 0 before the first number, and after
    /// `u64::MAX`.
    next: u64,
    /// Bit k is set if the number `next − 1 − k` has arrived. All bits are 0 before the first
    /// number.
    history: u32,
    lost: u32,
    /// The lower half of the last number that was far below the highest one.
    low: u32,
    /// How many such numbers came in a row, ascending.
    lows: u8,
}

/// What the number of a heartbeat says about the heartbeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Arrival {
    /// Higher than all numbers before. Only such a heartbeat may feed a detector.
    New {
        /// How many numbers between this one and the previous highest have not arrived.
        skipped: u64,
    },
    /// Lower than the highest number. The heartbeat arrived late and no longer counts as lost.
    Late,
    /// Seen before, lower than the first number, or too old to tell.
    Duplicate,
    /// The peer counts from the beginning again.
    Restarted,
}

impl Sequence {
    /// Creates the state for a peer that has sent nothing yet.
    pub(crate) const fn new() -> Self {
        Self { next: 0, history: 0, lost: 0, low: 0, lows: 0 }
    }

    /// Records the number of a heartbeat that arrived.
    #[inline]
    pub(crate) fn record(&mut self, number: u64) -> Arrival {
        if self.is_next(number) {
            self.record_next();
            return Arrival::New { skipped: 0 };
        }
        self.record_other(number)
    }

    /// Returns true if `number` follows the highest one, as it nearly always does.
    #[inline]
    pub(crate) const fn is_next(&self, number: u64) -> bool {
        number == self.next && number != 0
    }

    /// Records the number after the highest one. The caller has checked that it exists.
    #[inline]
    pub(crate) const fn record_next(&mut self) {
        self.next = self.next.wrapping_add(1);
        self.history = (self.history << 1) | 1;
        self.lows = 0;
    }

    /// Records any other number.
    #[inline(never)]
    fn record_other(&mut self, number: u64) -> Arrival {
        let Some(highest) = self.highest() else {
            // Mark earlier numbers as seen, because they were never counted as lost.
            (self.next, self.history) = (number.wrapping_add(1), u32::MAX);
            return Arrival::New { skipped: 0 };
        };
        if number > highest {
            let ahead = number - highest;
            self.lows = 0;
            self.history = if ahead < HISTORY_LEN { self.history << ahead } else { 0 } | 1;
            self.next = number.wrapping_add(1);
            let skipped = ahead - 1;
            self.lost = self.lost.saturating_add(u32::try_from(skipped).unwrap_or(u32::MAX));
            return Arrival::New { skipped };
        }
        let behind = highest - number;
        if behind >= HISTORY_LEN {
            return self.record_low(number);
        }
        let place = 1 << behind;
        if self.history & place != 0 {
            return Arrival::Duplicate;
        }
        self.history |= place;
        if self.lost < u32::MAX {
            self.lost = self.lost.saturating_sub(1);
        }
        Arrival::Late
    }

    /// Records a number far below the highest one.
    #[expect(clippy::cast_possible_truncation, reason = "the lower half shows the order")]
    fn record_low(&mut self, number: u64) -> Arrival {
        let low = number as u32;
        self.lows = if self.lows > 0 && low > self.low { self.lows + 1 } else { 1 };
        self.low = low;
        if self.lows < LOW_NUMBERS {
            return Arrival::Duplicate;
        }
        *self = Self::new();
        self.record(number);
        Arrival::Restarted
    }

    /// Returns whether `number` can be the first one after a restart: it is far below the highest
    /// one, or it is where counters usually start.
    pub(crate) fn may_be_restart(&self, number: u64) -> bool {
        let behind = self.highest().map_or(0, |highest| highest.saturating_sub(number));
        behind >= HISTORY_LEN || (behind > 0 && number <= 1)
    }

    /// Returns how many numbers were skipped and have not arrived since, at most 2³² − 1.
    pub(crate) const fn lost(&self) -> u32 {
        self.lost
    }

    /// Returns the highest number so far, or `None` before the first one.
    pub(crate) const fn highest(&self) -> Option<u64> {
        if self.history == 0 { None } else { Some(self.next.wrapping_sub(1)) }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::vec::Vec;

    use proptest::prelude::*;

    use super::*;

    /// Goal: both ends of the range, and gaps wider than the history, cause no overflow.
    #[test]
    fn extremes_are_counted_and_do_not_overflow() {
        let mut numbers = Sequence::new();
        assert_eq!(numbers.record(0), Arrival::New { skipped: 0 });
        assert_eq!(numbers.record(u64::MAX), Arrival::New { skipped: u64::MAX - 1 });
        assert_eq!(numbers.record(0), Arrival::Duplicate);
        assert_eq!(numbers.record(u64::MAX - 31), Arrival::Late);
        assert_eq!(numbers.record(u64::MAX - 32), Arrival::Duplicate, "too old to tell");
        assert_eq!(numbers.lost(), u32::MAX, "the counter stops at its highest value");
    }

    /// Goal: gaps about as wide as the history work. Numbers before the gap are duplicates, and
    /// numbers in the gap are late.
    #[test]
    fn gaps_about_as_wide_as_the_history_work() {
        for ahead in [31, 32] {
            let mut numbers = Sequence::new();
            let _ = numbers.record(5);
            assert_eq!(numbers.record(5 + ahead), Arrival::New { skipped: ahead - 1 });
            assert_eq!(numbers.record(5), Arrival::Duplicate, "{ahead}");
            assert_eq!(numbers.record(6), Arrival::Late, "{ahead}");
            assert_eq!(u64::from(numbers.lost()), ahead - 2, "{ahead}");
        }
    }

    /// Goal: a peer that counts from the beginning again is recognised by its third number. Copies
    /// of old heartbeats are not taken for a restart, unless three come in ascending order.
    #[test]
    fn a_restart_is_recognised_by_the_third_number() {
        let mut numbers = Sequence::new();
        let _ = numbers.record(1_000);
        for number in [500, 400, 300, 301, 301] {
            assert_eq!(numbers.record(number), Arrival::Duplicate, "{number}");
        }
        assert_eq!(numbers.record(0), Arrival::Duplicate);
        assert_eq!(numbers.record(1), Arrival::Duplicate);
        assert_eq!(numbers.record(1_001), Arrival::New { skipped: 0 });
        assert_eq!(numbers.record(2), Arrival::Duplicate, "a newer number came in between");
        assert_eq!(numbers.record(5), Arrival::Duplicate);
        assert_eq!(numbers.record(990), Arrival::Duplicate, "a near number does not count");
        assert_eq!(numbers.record(6), Arrival::Restarted);
        assert_eq!(numbers.record(7), Arrival::New { skipped: 0 });
        assert_eq!((numbers.lost(), numbers.highest()), (0, Some(7)));
    }

    /// Goal: the next number is recognised, so that it takes the short path. After the last number
    /// there is no next one.
    #[test]
    fn the_next_number_is_recognised() {
        let mut numbers = Sequence::new();
        assert!(!numbers.is_next(0) && !numbers.is_next(1), "the first number follows no other");
        let _ = numbers.record(7);
        assert!(numbers.is_next(8));
        assert!(!numbers.is_next(7) && !numbers.is_next(9));
        let _ = numbers.record(u64::MAX);
        assert!(!numbers.is_next(0) && !numbers.is_next(u64::MAX), "u64::MAX is the last one");
    }

    proptest! {
        /// Goal: `highest` returns the highest number that has arrived.
        #[test]
        fn the_highest_number_is_remembered(stream in prop::collection::vec(0_u64..40, 0..40)) {
            let mut numbers = Sequence::new();
            let mut highest = None;
            for number in stream {
                let is_restart = numbers.record(number) == Arrival::Restarted;
                highest = if is_restart { Some(number) } else { highest.max(Some(number)) };
                prop_assert_eq!(numbers.highest(), highest);
            }
        }

        /// Goal: each number counts once, and the losses agree with a set that remembers all
        /// numbers.
        #[test]
        fn a_shuffled_stream_is_classified_correctly(
            order in Just((0..32_u64).collect::<Vec<_>>()).prop_shuffle(),
            again in prop::collection::vec(0..32_u64, 0..30),
        ) {
            let mut numbers = Sequence::new();
            let (mut seen, mut range) = (BTreeSet::new(), None);
            for number in order.iter().take(24).chain(&again).copied() {
                let (first, highest) = *range.get_or_insert((number, number));
                let arrival = numbers.record(number);
                match arrival {
                    Arrival::New { .. } => prop_assert!(number > highest || seen.is_empty()),
                    Arrival::Late => prop_assert!(number > first && !seen.contains(&number)),
                    Arrival::Duplicate => prop_assert!(number < first || seen.contains(&number)),
                    Arrival::Restarted => prop_assert!(false, "no number is far below another"),
                }
                range = Some((first, highest.max(number)));
                seen.insert(number);
            }
            let (first, highest) = range.expect("numbers came");
            let missing = (first..highest).filter(|number| !seen.contains(number)).count();
            prop_assert_eq!(u64::from(numbers.lost()), missing as u64);
        }
    }
}
