//! The last intervals between heartbeats, in memory of the caller, with exact integer sums.

use super::sample::{Sample, sealed::Units};
use crate::error::ConfigError;
use crate::time::{CAPACITY_MAX, Nanos, small_to_f64, to_nanos};

/// Memory for a window: an array, a borrowed slice, or a box (feature `alloc`).
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be the memory of a window",
    note = "use `[0_u64; N]`, `&mut vec[..]` or, with the feature `alloc`, \
            `vec.into_boxed_slice()`; elements can be `u64` or `u32`"
)]
pub trait Storage {
    /// The type of one stored interval.
    type Sample: Sample;

    /// Returns all places for intervals. Their number must never change.
    fn places(&self) -> &[Self::Sample];

    /// Returns all places, for writing.
    fn places_mut(&mut self) -> &mut [Self::Sample];
}

impl<T: Sample, const N: usize> Storage for [T; N] {
    type Sample = T;

    fn places(&self) -> &[T] {
        self
    }

    fn places_mut(&mut self) -> &mut [T] {
        self
    }
}

impl<T: Sample> Storage for &mut [T] {
    type Sample = T;

    fn places(&self) -> &[T] {
        self
    }

    fn places_mut(&mut self) -> &mut [T] {
        self
    }
}

#[cfg(feature = "alloc")]
impl<T: Sample> Storage for alloc::boxed::Box<[T]> {
    type Sample = T;

    fn places(&self) -> &[T] {
        self
    }

    fn places_mut(&mut self) -> &mut [T] {
        self
    }
}

/// Σx² (units²), packed to avoid the padding of a 16-byte alignment.
#[derive(Clone, Copy, Debug)]
#[repr(Rust, packed(8))]
struct Squares(u128);

/// A ring buffer of the last intervals, in the storage `S` of the caller.
///
/// ```text
///           next                    A new interval overwrites the
///            ▼                      oldest one. Σx and Σx² change
///  ┌────┬────┬────┬────┬────┐       by integers, so no rounding
///  │ x₆ │ x₇ │ x₃ │ x₄ │ x₅ │       errors add up.
///  └────┴────┴────┴────┴────┘
/// ```
#[derive(Clone, Debug)]
pub struct Window<S> {
    storage: S,
    sum: u64,
    squares: Squares,
    next: u32,
    len: u32,
}

impl<S: Storage> Window<S> {
    /// Creates an empty window over `storage`. The old contents of the storage do not matter.
    ///
    /// # Errors
    ///
    /// Returns [`ConfigError::WindowCapacity`] unless the storage has 1 to [`CAPACITY_MAX`] places.
    pub fn new(storage: S) -> Result<Self, ConfigError> {
        let capacity = storage.places().len();
        if capacity == 0 || capacity > CAPACITY_MAX {
            return Err(ConfigError::WindowCapacity { capacity });
        }
        Ok(Self { storage, sum: 0, squares: Squares(0), next: 0, len: 0 })
    }

    /// Appends one interval, rounded and limited as its [`Sample`] type requires. A full window
    /// drops its oldest interval.
    #[inline]
    pub fn record(&mut self, interval: Nanos) {
        let sample = S::Sample::from_interval(interval);
        let (capacity, next) = (self.capacity(), self.next as usize);
        let Some(place) = self.storage.places_mut().get_mut(next) else {
            return; // The storage shrank, which breaks its contract. Keep what there is.
        };
        let (new, mut old) = (sample.units(), core::mem::replace(place, sample).units());
        if self.len as usize != capacity {
            old = 0; // the place was empty
            self.len = self.len.wrapping_add(1); // at most the capacity
        }
        self.replace(old, new);
        let after = self.next.wrapping_add(1);
        self.next = if after as usize == capacity { 0 } else { after };
    }

    /// Replaces `old` by `new` in the sums (units, ≤ 2⁵⁰).
    ///
    /// ```text
    /// Σx² changes by new² − old² = (new − old)·(new + old), one product of two numbers < 2⁵²
    /// ```
    #[inline]
    #[expect(clippy::cast_possible_wrap, clippy::cast_sign_loss, reason = "both are below 2⁵²")]
    fn replace(&mut self, old: u64, new: u64) {
        let (difference, sum) = (new.wrapping_sub(old), new.wrapping_add(old));
        self.sum = self.sum.wrapping_add(difference);
        let change = i128::from(difference as i64).wrapping_mul(i128::from(sum as i64));
        self.squares = Squares(self.squares().wrapping_add(change as u128));
    }

    /// Removes all intervals.
    pub fn clear(&mut self) {
        (self.next, self.len, self.sum, self.squares) = (0, 0, 0, Squares(0));
    }

    /// Multiplies all intervals by `to / from`, rounded down to a nanosecond, then rounded and
    /// limited as their [`Sample`] type requires. If `from` or `to` is zero, nothing changes.
    pub fn rescale(&mut self, from: Nanos, to: Nanos) {
        (self.sum, self.squares) = (0, Squares(0));
        for index in 0..self.len() {
            let Some(place) = self.storage.places_mut().get_mut(index) else { return };
            *place = S::Sample::from_interval(place.interval().scaled(from, to));
            let scaled = place.units();
            self.replace(0, scaled);
        }
    }

    /// Returns the number of intervals in the window.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.len as usize
    }

    /// Returns true if the window contains no interval.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns the highest number of intervals that fit, 1 to [`CAPACITY_MAX`].
    #[must_use]
    pub fn capacity(&self) -> usize {
        self.storage.places().len()
    }

    /// Returns the intervals as they are stored, the oldest first.
    pub fn intervals(&self) -> impl Iterator<Item = Nanos> + '_ {
        let next = self.next as usize;
        let (newer, older) = self.storage.places().split_at_checked(next).unwrap_or_default();
        let older = if self.len() == self.capacity() { older } else { &[] };
        older.iter().chain(newer).map(|sample| sample.interval())
    }

    /// Returns the exact sum of the intervals, Σx (≤ 2⁶³ ns).
    #[must_use]
    pub const fn sum(&self) -> Nanos {
        Nanos::new(self.sum_ns())
    }

    /// Returns the mean interval, rounded to a nanosecond, or `None` if the window is empty.
    ///
    /// # Formula
    ///
    /// ```text
    /// μ = Σx / n
    /// ```
    #[must_use]
    pub fn mean(&self) -> Option<Nanos> {
        (self.len > 0).then(|| to_nanos(self.float_sum() / self.float_len()))
    }

    /// Returns the standard deviation of the intervals, rounded to a nanosecond.
    ///
    /// Returns `None` if the window is empty, and zero if it contains one interval.
    ///
    /// # Formula
    ///
    /// ```text
    /// σ = √(n·Σx² − (Σx)²) / n
    /// where the difference is exact, so it is never negative
    /// ```
    ///
    /// This is the deviation of these intervals, as in \[Akka\]. It is not an estimate for other
    /// intervals, which would divide by n − 1.
    #[must_use]
    pub fn std_dev(&self) -> Option<Nanos> {
        (self.len > 0).then(|| to_nanos(self.float_spread_root() / self.float_len()))
    }

    /// Returns Σx, exact (ns, ≤ 2⁶³).
    #[inline]
    pub(crate) const fn sum_ns(&self) -> u64 {
        self.sum.wrapping_mul(S::Sample::UNIT_NS)
    }

    /// Returns n.
    #[inline]
    pub(crate) fn float_len(&self) -> f64 {
        small_to_f64(self.len.into())
    }

    /// Returns Σx, rounded once (ns).
    #[inline]
    #[expect(clippy::cast_precision_loss, reason = "one rounding is intended")]
    pub(crate) const fn float_sum(&self) -> f64 {
        self.sum_ns() as f64
    }

    /// Returns √(n·Σx² − (Σx)²) (ns).
    #[inline]
    #[expect(clippy::cast_precision_loss, reason = "the unit is small")]
    pub(crate) fn float_spread_root(&self) -> f64 {
        libm::sqrt(to_f64(self.spread())) * S::Sample::UNIT_NS as f64
    }

    /// Returns n·Σx² − (Σx)², exact (units², ≤ 2¹²⁶). It is never negative (Cauchy–Schwarz
    /// inequality).
    #[inline]
    const fn spread(&self) -> u128 {
        (self.len as u128).wrapping_mul(self.squares()).wrapping_sub(square(self.sum))
    }

    /// Returns Σx² (units²).
    #[inline]
    const fn squares(&self) -> u128 {
        self.squares.0
    }
}

/// Converts x to `f64` with one rounding. The operator `as` would call a function of 40
/// instructions.
#[inline]
#[expect(clippy::cast_precision_loss, reason = "the only rounding")]
const fn to_f64(x: u128) -> f64 {
    let (bits, exponent) = upper_bits(x);
    bits as f64 * f64::from_bits((1_023 + exponent as u64) << 52) // times 2^exponent
}

/// Returns the upper 64 bits of x and the number of bits below them, or x and 0 if x fits into 64
/// bits. The last of the 64 bits is set if any lower bit is set, so rounding them rounds x
/// correctly.
#[inline]
#[expect(clippy::cast_possible_truncation, reason = "x is taken by halves")]
const fn upper_bits(x: u128) -> (u64, u32) {
    let (high, low) = ((x >> 64) as u64, x as u64);
    if high == 0 {
        return (low, 0);
    }
    let shift = high.leading_zeros() & 63;
    let upper = (high << shift) | (low >> 1 >> (63 - shift));
    (upper | ((low << shift) != 0) as u64, 64 - shift)
}

/// Returns x² without overflow, for any x.
const fn square(x: u64) -> u128 {
    (x as u128) * (x as u128)
}

#[cfg(test)]
mod tests {
    use std::vec;

    use super::*;
    use crate::draw::Draw;
    use crate::time::INTERVAL_MAX;

    /// Goal: after many evictions, the sums are exactly those of the intervals in the window.
    #[test]
    fn sums_equal_a_recomputation_after_a_million_evictions() {
        let mut window = Window::new([0_u64; 37]).expect("legal");
        let mut draw = Draw(88_172_645_463_325_252);
        for _ in 0..1_000_000 {
            let x = draw.bits();
            window.record(Nanos::new(x >> (x & 31)));
        }
        let held = window.storage;
        assert_eq!(window.sum, held.iter().sum::<u64>());
        assert_eq!(window.squares(), held.iter().map(|&x| square(x)).sum::<u128>());
    }

    /// Goal: the largest window with the longest intervals does not overflow.
    #[test]
    fn extremes_do_not_overflow() {
        let mut places = vec![0_u64; CAPACITY_MAX];
        let mut window = Window::new(&mut places[..]).expect("legal");
        for _ in 0..2 * CAPACITY_MAX {
            window.record(Nanos::MAX);
        }
        assert_eq!(window.mean(), Some(INTERVAL_MAX));
        assert_eq!(window.std_dev(), Some(Nanos::ZERO));
    }

    /// Goal: wide numbers are rounded as by the language: to the nearest, and halves to even.
    #[test]
    #[expect(clippy::cast_precision_loss, reason = "the oracle")]
    fn wide_numbers_are_rounded_once() {
        // The last one is above a half only because of its lowest bits.
        let odd = [
            1_u128,
            3,
            (1 << 53) - 1,
            (1 << 53) + 1,
            (1 << 54) + 3,
            (1 << 65) - 1,
            (1 << 64) + (1 << 11) + 3,
        ];
        let near = |x: u128| [x.wrapping_sub(1), x, x + 1].map(|x| x >> 2); // below 2¹²⁶
        for x in (0..62).flat_map(|shift| odd.map(|odd| odd << shift)).flat_map(near) {
            assert_eq!(to_f64(x).to_bits(), (x as f64).to_bits(), "{x}");
        }
    }

    /// Goal: storage of an invalid length is rejected, and a window of one interval works.
    #[test]
    fn capacities_are_checked() {
        assert!(Window::new([0_u64; 0]).is_err());
        assert!(Window::new(&mut vec![0_u64; CAPACITY_MAX + 1][..]).is_err());
        let mut one = Window::new([0_u64; 1]).expect("legal");
        assert_eq!((one.mean(), one.std_dev()), (None, None));
        one.record(Nanos::new(7));
        one.record(Nanos::new(9));
        let expected = (Some(Nanos::new(9)), Some(Nanos::ZERO), 1);
        assert_eq!((one.mean(), one.std_dev(), one.len()), expected);
    }

    /// Goal: mean and deviation match a case that was computed by hand.
    #[test]
    fn moments_match_a_hand_computed_case() {
        let mut window = Window::new([0_u64; 4]).expect("legal");
        for x in [100, 200, 400, 400, 500, 700] {
            window.record(Nanos::new(x)); // 4, 4, 5, 7 remain: μ = 5, σ² = (1 + 1 + 0 + 4) / 4
        }
        assert_eq!(window.mean(), Some(Nanos::new(500)));
        assert_eq!(window.std_dev(), Some(Nanos::new(122)), "√1.5 = 1.2247");
        window.clear();
        assert!(window.is_empty() && window.sum() == Nanos::ZERO);
    }

    /// Goal: the deviation is in nanoseconds for both units of samples.
    #[test]
    fn moments_are_in_nanoseconds() {
        let mut fine = Window::new([0_u64; 4]).expect("legal");
        let mut coarse = Window::new([0_u32; 4]).expect("legal");
        for x in [4, 4, 5, 7].map(|micros| Nanos::new(micros * 1_000)) {
            fine.record(x); // μ = 5 µs, σ² = 1.5 µs²
            coarse.record(x);
        }
        let close = |value: f64, expected: f64| (value / expected - 1.0).abs() < 1e-6;
        let root = 24.0_f64.sqrt() * 1e3;
        let moments = (Some(Nanos::new(5_000)), Some(Nanos::new(1_225)));
        assert_eq!((fine.mean(), fine.std_dev()), moments);
        assert_eq!((coarse.mean(), coarse.std_dev()), moments);
        assert!(close(fine.float_spread_root(), root) && close(coarse.float_spread_root(), root));
    }
}
