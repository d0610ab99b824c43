//! Remembers which sequence numbers have arrived, with constant memory.

use anyhow::{Result, ensure};

/// How far behind the highest number a heartbeat may arrive. This is more than ten minutes at 10
/// ms.
const WINDOW: u64 = 1 << 16;

const WORD_BITS: u64 = 64;

/// The arrived numbers among the last [`WINDOW`] ones.
pub(super) struct Numbers {
    /// One bit for each number, at its remainder modulo [`WINDOW`].
    seen: Vec<u64>,
    /// The highest number plus one. 0 before the first number.
    next: u64,
}

impl Numbers {
    pub(super) fn new() -> Self {
        Self { seen: vec![0; (WINDOW / WORD_BITS) as usize], next: 0 }
    }

    /// Records `number`. Returns whether it is higher than all previous numbers.
    ///
    /// # Errors
    ///
    /// When the number arrived before, or when it is too far behind to know.
    pub(super) fn record(&mut self, number: u64) -> Result<bool> {
        let is_newest = number >= self.next;
        if is_newest {
            if number - self.next >= WINDOW {
                self.seen.fill(0);
            } else {
                (self.next..number).for_each(|skipped| self.set(skipped, false));
            }
            self.next = number.saturating_add(1);
        } else {
            let behind = self.next - 1 - number;
            ensure!(
                behind < WINDOW,
                "sequence {number} arrives {behind} heartbeats late. The limit is {WINDOW}"
            );
            ensure!(
                !self.is_set(number),
                "sequence {number} appears a second time. Only the first arrival of a heartbeat \
                 counts, so remove this line"
            );
        }
        self.set(number, true);
        Ok(is_newest)
    }

    fn is_set(&self, number: u64) -> bool {
        let (word, bit) = place(number);
        self.seen.get(word).is_some_and(|bits| bits & bit != 0)
    }

    fn set(&mut self, number: u64, to: bool) {
        let (word, bit) = place(number);
        if let Some(bits) = self.seen.get_mut(word) {
            *bits = if to { *bits | bit } else { *bits & !bit };
        }
    }
}

const fn place(number: u64) -> (usize, u64) {
    let place = number % WINDOW;
    ((place / WORD_BITS) as usize, 1 << (place % WORD_BITS))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the answers are the same as with a set of all numbers, even after jumps and
    /// overtaking.
    #[test]
    fn answers_are_the_same_as_with_a_set() {
        let mut numbers = Numbers::new();
        let mut all = std::collections::BTreeSet::new();
        let mut state = 7_u64;
        let mut highest = 0;
        for _ in 0..20_000 {
            state = state.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(0x1405_7b7e_f767_814f);
            let step = (state >> 33) % 40;
            let jump = if state.is_multiple_of(1_001) { 3 * WINDOW } else { 0 };
            let number = (highest + step + jump).saturating_sub(20);
            let is_newest = all.last().is_none_or(|last| number > *last);
            let known = !all.insert(number);
            let answer = numbers.record(number);
            assert_eq!(answer.is_err(), known, "{number}");
            assert!(answer.is_err() || answer.is_ok_and(|answer| answer == is_newest), "{number}");
            highest = highest.max(number);
        }
    }

    /// Goal: a number that is too old is rejected, not accepted as new.
    #[test]
    fn numbers_that_are_too_old_are_rejected() {
        let mut numbers = Numbers::new();
        assert!(numbers.record(WINDOW + 5).expect("first"));
        assert!(!numbers.record(6).expect("just in time"));
        let error = numbers.record(5).expect_err("too late");
        assert!(error.to_string().contains("65536 heartbeats late"), "{error}");
    }
}
