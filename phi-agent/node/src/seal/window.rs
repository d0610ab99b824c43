//! Which datagrams of a session have arrived, so that a copy has no effect.

/// The number of the newest sequences that are remembered.
const WIDTH: u64 = 1_024;

const WORDS: usize = 16;

/// The newest sequences of one session. A sequence is accepted once, and not if it is too old.
///
/// Only a datagram that was opened may move the window. Otherwise a forged high sequence would
/// silence the member.
///
/// Source: the anti-replay window of RFC 6479.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Window {
    highest: u64,
    /// One bit for each of the newest sequences, at its remainder.
    seen: [u64; WORDS],
}

impl Window {
    /// Returns whether this sequence is new.
    #[must_use]
    pub fn allows(&self, sequence: u64) -> bool {
        if sequence > self.highest {
            return true;
        }
        let (word, bit) = place(sequence);
        let is_seen = self.seen.get(word).is_none_or(|seen| seen & bit != 0);
        self.highest - sequence < WIDTH && !is_seen
    }

    /// Records that the datagram with this sequence was opened.
    pub fn mark(&mut self, sequence: u64) {
        if sequence > self.highest {
            if sequence - self.highest >= WIDTH {
                self.seen = [0; WORDS];
            } else {
                // The places of the sequences in between were used by much older ones.
                self.set(self.highest + 1, sequence - self.highest - 1, false);
            }
            self.highest = sequence;
        }
        if self.highest - sequence < WIDTH {
            self.set(sequence, 1, true);
        }
    }

    /// Takes this sequence and all before it as seen.
    pub fn close(&mut self, sequence: u64) {
        self.mark(sequence);
        let oldest = self.highest.saturating_sub(WIDTH - 1);
        self.set(oldest, sequence.saturating_sub(oldest), true);
    }

    /// Sets `count` sequences from `first` on, a word at a time.
    fn set(&mut self, mut first: u64, mut count: u64, is_seen: bool) {
        while count > 0 {
            let here = count.min(64 - first % 64);
            let bits = u64::MAX >> (64 - here) << (first % 64);
            if let Some(seen) = self.seen.get_mut(place(first).0) {
                *seen = *seen & !bits | (bits * u64::from(is_seen));
            }
            (first, count) = (first.wrapping_add(here), count - here);
        }
    }
}

/// Returns the word and the bit of a sequence.
fn place(sequence: u64) -> (usize, u64) {
    let place = sequence % WIDTH;
    (usize::try_from(place / 64).unwrap_or(0), 1 << (place % 64))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    /// The rule in words: new, and less than 1,024 below the highest one.
    fn allows(seen: &BTreeSet<u64>, sequence: u64) -> bool {
        let highest = seen.last().copied().unwrap_or(0);
        !seen.contains(&sequence) && (sequence > highest || highest - sequence < WIDTH)
    }

    /// Distances from the highest sequence, and whether each may be long.
    fn steps() -> impl Strategy<Value = Vec<(u64, bool)>> {
        prop::collection::vec((0_u64..3_000, any::<bool>()), 1..400)
    }

    proptest! {
        /// Goal: the window is the same as a list of all sequences.
        #[test]
        fn the_window_is_a_bounded_list(steps in steps()) {
            let (mut window, mut seen, mut base) = (Window::default(), BTreeSet::new(), 0);
            for (step, jump) in steps {
                // Most sequences are near the highest one, on both sides.
                let near = if jump { step } else { step % 40 };
                let sequence = (base + near).saturating_sub(30).max(1);
                prop_assert_eq!(window.allows(sequence), allows(&seen, sequence));
                if window.allows(sequence) {
                    window.mark(sequence);
                    seen.insert(sequence);
                    base = base.max(sequence);
                }
            }
        }
    }

    /// Goal: nothing from before a certain datagram is accepted after it.
    #[test]
    fn a_window_can_be_closed() {
        for before in [None, Some(5_000), Some(5_500), Some(9_000)] {
            let mut window = Window::default();
            if let Some(sequence) = before {
                window.mark(sequence);
            }
            window.close(5_000);
            assert!((1..=5_000).all(|sequence| !window.allows(sequence)), "{before:?}");
            assert!(window.allows(5_001) || before == Some(9_000), "{before:?}");
        }
    }

    /// Goal: the highest possible sequence does no harm.
    #[test]
    fn the_last_sequence_is_an_ordinary_one() {
        let mut window = Window::default();
        window.mark(u64::MAX);
        assert!(!window.allows(u64::MAX) && window.allows(u64::MAX - 1) && !window.allows(1));
    }
}
