//! Random numbers from a seed. A simulated world has no other randomness.
//!
//! Logarithms come from `libm`, so that a seed gives the same world in every build.

use std::time::Duration;

use crate::proto::Rng;

/// A stream of random numbers. Streams with different labels are independent.
#[derive(Clone, Debug)]
pub(super) struct SimRng(Rng);

impl SimRng {
    /// Creates the stream `label` of the world `seed`.
    pub(super) const fn new(seed: u64, label: u64) -> Self {
        let mut rng = Rng::new(seed ^ label.wrapping_mul(0xd6e8_feb8_6659_fd93));
        let start = rng.next();
        Self(Rng::new(start))
    }

    pub(super) const fn bits(&mut self) -> u64 {
        self.0.next()
    }

    /// Returns a number below `end`, or 0 if `end` is 0.
    pub(super) fn below(&mut self, end: usize) -> usize {
        let end = end as u64;
        usize::try_from(self.bits() % end.max(1)).unwrap_or(0)
    }

    /// Returns a number from `least` to `most`, or `most` if that is smaller.
    pub(super) fn up_to(&mut self, least: usize, most: usize) -> usize {
        let least = least.min(most);
        least + self.below(most - least + 1)
    }

    /// Returns a number from 0 to below 1, in steps of 2⁻⁵³.
    #[expect(clippy::cast_precision_loss, reason = "53 bits fit")]
    pub(super) fn unit(&mut self) -> f64 {
        (self.bits() >> 11) as f64 / 9_007_199_254_740_992.0
    }

    /// Returns true with this probability. Draws no number if the answer is certain.
    pub(super) fn chance(&mut self, probability: f64) -> bool {
        probability > 0.0 && (probability >= 1.0 || self.unit() < probability)
    }

    /// Returns a length from `least` to below `most`. All are equally likely.
    pub(super) fn between(&mut self, least: Duration, most: Duration) -> Duration {
        least + most.saturating_sub(least).mul_f64(self.unit())
    }

    /// Like [`between`](Self::between), for the two ends of a range.
    pub(super) fn within(&mut self, [least, most]: [Duration; 2]) -> Duration {
        self.between(least, most)
    }

    /// Returns a value of the standard normal distribution.
    ///
    /// Source: G. Box, M. Muller, *A note on the generation of random normal deviates*, 1958.
    pub(super) fn normal(&mut self) -> f64 {
        let (first, second) = (1.0 - self.unit(), self.unit());
        libm::sqrt(-2.0 * libm::log(first)) * libm::cos(std::f64::consts::TAU * second)
    }

    /// Returns a value of the exponential distribution with mean 1.
    pub(super) fn exponential(&mut self) -> f64 {
        -libm::log(1.0 - self.unit())
    }

    /// Returns `count` different numbers below `end`, in rising order.
    pub(super) fn choose(&mut self, count: usize, end: usize) -> Vec<usize> {
        let mut all: Vec<usize> = (0..end).collect();
        for place in 0..count.min(end) {
            let other = place + self.below(end - place);
            all.swap(place, other);
        }
        all.truncate(count);
        all.sort_unstable();
        all
    }

    /// Returns 32 bytes that seed a node's own random numbers.
    pub(super) fn seed(&mut self) -> [u8; 32] {
        let mut seed = [0; 32];
        for chunk in seed.as_chunks_mut::<8>().0 {
            chunk.copy_from_slice(&self.bits().to_be_bytes());
        }
        seed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: each distribution has the right mean and variance.
    #[test]
    fn distributions_have_their_moments() {
        let mut rng = SimRng::new(1, 2);
        let count = 100_000_u32;
        let mean = |values: &mut dyn FnMut() -> f64| {
            (0..count).map(|_| values()).sum::<f64>() / f64::from(count)
        };
        assert!((mean(&mut || rng.unit()) - 0.5).abs() < 0.01);
        assert!(mean(&mut || rng.normal()).abs() < 0.02);
        assert!((mean(&mut || libm::pow(rng.normal(), 2.0)) - 1.0).abs() < 0.03);
        assert!((mean(&mut || rng.exponential()) - 1.0).abs() < 0.02);
        assert!((mean(&mut || f64::from(u8::from(rng.chance(0.3)))) - 0.3).abs() < 0.01);
    }

    /// Goal: a choice holds different numbers in order, and each number is chosen equally often.
    #[test]
    fn choices_are_fair() {
        let mut rng = SimRng::new(3, 4);
        let mut seen = [0; 9];
        for _ in 0..900 {
            let some = rng.choose(3, 9);
            assert!(some.len() == 3 && some.is_sorted_by(|a, b| a < b), "{some:?}");
            for index in some {
                seen[index] += 1;
            }
        }
        assert!(seen.iter().all(|count| (230..370).contains(count)), "{seen:?}");
        assert_eq!(rng.choose(5, 2), [0, 1]);
        assert_ne!(SimRng::new(1, 0).bits(), SimRng::new(1, 1).bits());
    }
}
