//! How many silences were later than each score: the memory of the calibrated model.

use super::buckets::{BUCKETS, EDGES, FIRST_EDGE, LAST_EDGE, Place, buckets_reached};
use super::level::{above, level, level_of_normal};
use super::prior::{PRIOR, PRIOR_WEIGHT};
use crate::phi::Phi;

/// The buckets of scores below 1. Most heartbeats reach no other.
const NEAR: usize = 24;

/// 88 ones, then 88 zeros. From index 88 − n on, it is what a score adds that reaches n buckets.
#[expect(clippy::indexing_slicing, reason = "the loop stays inside the array")]
static STEP: [u16; 2 * BUCKETS] = {
    let mut step = [0; 2 * BUCKETS];
    let mut bucket = 0;
    while bucket < BUCKETS {
        step[bucket] = 1;
        bucket += 1;
    }
    step
};

/// The counted scores, with the prior.
#[derive(Clone, Copy, Debug)]
pub(super) struct Histogram {
    /// The number of scores beyond each edge, which is 0 at the last one. So φ needs only two of
    /// these numbers, and it never decreases when the score grows.
    beyond: [u16; EDGES],
    /// The number of counted scores, halved together with the others.
    scores: u16,
    /// The edge that ends the last bucket in use, or 0 if no score was late.
    end: u8,
}

impl Histogram {
    pub(super) const EMPTY: Self = Self { beyond: [0; EDGES], scores: 0, end: 0 };

    /// Returns the number of counted scores.
    pub(super) const fn scores(&self) -> u16 {
        self.scores
    }

    /// Returns how many scores are beyond the start of each bucket.
    #[cfg(feature = "serde")]
    pub(super) fn beyond(&self) -> impl Iterator<Item = u16> + use<> {
        self.beyond.into_iter().take(BUCKETS)
    }

    /// Creates a histogram from the number of scores and the next counts of `beyond`. Returns
    /// `None` if the counts increase, or if there are too many scores.
    #[cfg(feature = "serde")]
    pub(super) fn read<E>(
        scores: u64,
        mut beyond: impl FnMut() -> Result<Option<u64>, E>,
    ) -> Result<Option<Self>, E> {
        let Some(scores) = u16::try_from(scores).ok().filter(|scores| *scores < u16::MAX) else {
            return Ok(None);
        };
        let mut histogram = Self { scores, ..Self::EMPTY };
        let mut before = scores;
        for place in histogram.beyond.iter_mut().take(BUCKETS) {
            let count = beyond()?.and_then(|count| u16::try_from(count).ok());
            let Some(count) = count.filter(|count| *count <= before) else { return Ok(None) };
            (*place, before) = (count, count);
        }
        histogram.end = end_of(&histogram.beyond);
        Ok(Some(histogram))
    }

    /// Counts one score. Call [`limit`](Self::limit) afterwards.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "a call would save registers, for each heartbeat")]
    pub(super) fn count(&mut self, score: f64) {
        self.scores = self.scores.wrapping_add(1); // never wraps, because it is limited
        let Some(reached) = buckets_reached(score) else { return }; // it is not late
        if usize::from(reached) <= NEAR {
            self.add::<NEAR>(reached);
        } else {
            self.add::<BUCKETS>(reached);
        }
        self.end = self.end.max(reached);
    }

    /// Adds 1 to the first `reached` counts. The fixed length `N` gives a few vector instructions
    /// without branches.
    #[inline]
    fn add<const N: usize>(&mut self, reached: u8) {
        let step = STEP.get(BUCKETS.wrapping_sub(reached.into())..);
        let Some(step) = step.and_then(<[_]>::first_chunk::<N>) else { return }; // always found
        for (beyond, step) in self.beyond.iter_mut().zip(step) {
            *beyond = beyond.wrapping_add(*step);
        }
    }

    /// Halves all counts before they overflow.
    #[inline]
    pub(super) fn limit(&mut self) {
        if self.scores == u16::MAX {
            self.halve();
        }
    }

    #[cold]
    fn halve(&mut self) {
        self.scores /= 2;
        self.beyond.iter_mut().for_each(|beyond| *beyond /= 2);
        self.end = end_of(&self.beyond);
    }

    /// Returns P(u), the share of silences that are longer, in 24 bits.
    ///
    /// It never increases when the score grows, because each operation rounds monotonically.
    pub(super) fn share(&self, score: f64) -> f32 {
        Place::of(score).map_or_else(|| self.share_outside(score), |place| self.share_at(place))
    }

    /// Returns φ of a score.
    #[inline]
    pub(super) fn phi(&self, score: f64) -> Phi {
        match Place::of(score) {
            Some(place) => level_of_normal(self.share_at(place)), // at least 10⁻¹²
            None => level(self.share_outside(score)),
        }
    }

    /// Returns the share at a place in the histogram.
    #[inline]
    fn share_at(&self, place: Place) -> f32 {
        let [from, to] = self.longer_than_bucket(place.bucket);
        let longer = from - place.inside * (from - to);
        self.of_total(if longer > to { longer } else { to })
    }

    /// Returns the share for a score below or beyond the histogram.
    #[inline(never)]
    fn share_outside(&self, score: f64) -> f32 {
        if score < FIRST_EDGE {
            return 1.0;
        }
        let ratio = LAST_EDGE / score;
        let [_, last] = self.longer_than_bucket(BUCKETS - 1);
        self.of_total(last * (ratio * libm::sqrt(ratio)))
    }

    /// Converts N(u) + 100·S₀(u) to a share.
    #[inline]
    #[expect(clippy::cast_possible_truncation, reason = "the result must be rounded to 24 bits")]
    fn of_total(&self, longer: f64) -> f32 {
        (longer / self.total()) as f32
    }

    /// Returns N(u) + 100·S₀(u) at the start and at the end of a bucket.
    #[inline]
    fn longer_than_bucket(&self, bucket: usize) -> [f64; 2] {
        let counts = self.beyond.get(bucket..).and_then(<[_]>::first_chunk);
        let priors = PRIOR.get(bucket..).and_then(<[_]>::first_chunk);
        let (Some([from, to]), Some([prior_from, prior_to])) = (counts, priors) else {
            return [0.0; 2]; // there is no such bucket
        };
        let longer = [f64::from(*from) + prior_from, f64::from(*to) + prior_to];
        let end = usize::from(self.end);
        if bucket.wrapping_add(1) < end || end == 0 {
            return longer;
        }
        let [from, to] = longer;
        [from + longer_than_greatest(bucket, end), to + longer_than_greatest(bucket + 1, end)]
    }

    #[inline]
    fn total(&self) -> f64 {
        f64::from(self.scores) + PRIOR_WEIGHT
    }

    /// Returns approximately the score at which the share has fallen to `share`.
    ///
    /// Searches the edges for the bucket, then interpolates inside it.
    pub(super) fn score_of(&self, share: f32) -> f64 {
        // Numbers that round to `share` begin half a step above it.
        let share = f64::midpoint(f64::from(share), f64::from(above(share)));
        let wanted = share * self.total();
        if wanted >= self.longer_than_bucket(0)[0] {
            return FIRST_EDGE;
        }
        let [_, last] = self.longer_than_bucket(BUCKETS - 1);
        if wanted < last {
            let root = libm::cbrt(last / wanted);
            return LAST_EDGE * (root * root);
        }
        let (mut bucket, mut end) = (0, BUCKETS); // N + 100·S₀ is above `wanted` at `bucket`
        while end - bucket > 1 {
            let middle = bucket.midpoint(end);
            let [from, _] = self.longer_than_bucket(middle);
            if from > wanted { bucket = middle } else { end = middle }
        }
        let [from, to] = self.longer_than_bucket(bucket);
        Place { bucket, inside: (from - wanted) / (from - to) }.score()
    }
}

/// Returns the edge that ends the last bucket in use, or 0 if no bucket is used.
fn end_of(beyond: &[u16; EDGES]) -> u8 {
    u8::try_from(beyond.partition_point(|&beyond| beyond > 0)).unwrap_or(0) // at most 88
}

/// Returns the part of N at an edge from `end` on, which ends the bucket of the greatest score: 1
/// at `end`, and half as much at each further edge.
#[inline]
fn longer_than_greatest(edge: usize, end: usize) -> f64 {
    let halved = |further: usize| f64::from_bits(1.0_f64.to_bits() - ((further as u64) << 52));
    edge.checked_sub(end).map_or(0.0, halved)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::draw::Draw;

    impl Histogram {
        fn learn_score(&mut self, score: f64) {
            self.count(score);
            self.limit();
        }
    }

    /// Returns φ of a score that comes after `n` others.
    fn level_after(n: u16, mut score: impl FnMut() -> f64) -> Phi {
        let mut model = Histogram::EMPTY;
        (0..n).for_each(|_| model.learn_score(score()));
        level(model.share(score()))
    }

    /// Goal: shares never increase with the score, even between neighbouring floats and at the
    /// edges of buckets.
    #[test]
    fn shares_fall_with_the_score() {
        let mut draw = Draw(1);
        let mut model = Histogram::EMPTY;
        for _ in 0..5_000 {
            model.learn_score((draw.unit() * 40.0 - 20.0).exp2());
            let base = (draw.unit() * 26.0 - 8.0).exp2();
            let edge =
                Place { bucket: Place::of(base).map_or(0, |place| place.bucket), inside: 0.0 }
                    .score();
            for start in [base, edge, LAST_EDGE, FIRST_EDGE] {
                let near = |step| model.share(f64::from_bits(start.to_bits() - 4 + step));
                assert!((0..8).all(|step| near(step) >= near(step + 1)), "at {start}");
            }
        }
    }

    /// Goal: the proven bound holds for scores that are exchangeable, heavy-tailed and unlike the
    /// prior: P(φ > h) ≤ (10^−h·(n + 100) + 1)/(n + 1) for the score after n others.
    #[test]
    fn exchangeable_scores_exceed_phi_no_more_often_than_proven() {
        let mut draw = Draw(42);
        for (n, trials) in [(10_u16, 20_000_u16), (100, 6_000), (1_000, 2_000), (10_000, 300)] {
            for (h, power) in [(1.0_f64, 0.7_f64), (2.0, 0.7), (1.0, 3.0), (2.0, 3.0)] {
                let bound = (10.0_f64.powf(-h) * (f64::from(n) + 100.0) + 1.0) / f64::from(n + 1);
                let score = |draw: &mut Draw| draw.unit().powf(-1.0 / power) - 1.5; // some on time
                let trial = |_: &u16| level_after(n, || score(&mut draw)).value() > h;
                let exceeding = u32::try_from((0..trials).filter(trial).count()).expect("few");
                let rate = f64::from(exceeding) / f64::from(trials);
                let noise = 4.0 * (bound.min(1.0) / f64::from(trials)).sqrt();
                assert!(rate <= bound + noise, "n {n}, h {h}: {rate} > {bound}");
            }
        }
    }

    /// Goal: beyond the greatest score, N is 1 at the end of its bucket and halves at each further
    /// edge. Before that, N is the count. If no score was late, N is 0.
    #[test]
    #[expect(clippy::cast_precision_loss, reason = "there are 88 buckets")]
    fn n_is_halved_at_each_edge_beyond_the_greatest_score() {
        let counted =
            |model: &Histogram, edge: usize| model.longer_than_bucket(edge)[0] - PRIOR[edge];
        let mut on_time = Histogram::EMPTY;
        on_time.learn_score(-1.0);
        assert!((0..BUCKETS).all(|edge| counted(&on_time, edge).to_bits() == 0));

        for greatest in [0, 20, BUCKETS - 1] {
            let mut model = on_time;
            model.learn_score(Place { bucket: greatest, inside: 0.0 }.score());
            model.learn_score(Place { bucket: greatest, inside: 0.5 }.score());
            for edge in 0..BUCKETS {
                let further = edge.checked_sub(greatest + 1);
                let expected = further.map_or(2.0, |further| (-(further as f64)).exp2());
                assert!((counted(&model, edge) - expected).abs() < 1e-12, "{greatest}, {edge}");
            }
        }
    }

    /// Goal: halving keeps the shares, except for rounding.
    #[test]
    fn halving_keeps_shares() {
        let mut draw = Draw(3);
        let mut model = Histogram::EMPTY;
        for _ in 0..65_534 {
            model.learn_score((draw.unit() * 12.0 - 7.0).exp2());
        }
        let before = model;
        model.learn_score(-1.0);
        assert_eq!(model.scores, 32_767);
        for (old, new) in before.beyond.iter().zip(&model.beyond) {
            assert_eq!(old / 2, *new);
        }
    }

    /// Goal: the score for a share has that share to the last bit, so the search for a deadline
    /// needs few steps. Holds for new and old models, inside the buckets and beyond.
    #[test]
    fn the_score_of_a_share_has_that_share() {
        let mut draw = Draw(11);
        let mut old = Histogram::EMPTY;
        (0..3_000).for_each(|_| old.learn_score((draw.unit() * 16.0 - 8.0).exp2()));
        for model in [Histogram::EMPTY, old] {
            for step in 0_u16..1_200 {
                let share = model.share((f64::from(step) / 50.0 - 6.0).exp2());
                let found = model.share(model.score_of(share));
                assert!(found.to_bits().abs_diff(share.to_bits()) <= 1, "{share}: {found}");
            }
            let most = model.share(FIRST_EDGE);
            for share in [above(most), 0.9, 1.0] {
                assert_eq!(model.score_of(share).to_bits(), FIRST_EDGE.to_bits(), "{share}");
            }
        }
    }

    /// Goal: lateness begins at the first edge, and not earlier.
    #[test]
    fn lateness_begins_at_the_first_edge() {
        let model = Histogram::EMPTY;
        assert!(model.share(f64::from_bits(FIRST_EDGE.to_bits() - 1)) > 0.999);
        assert!((model.share(FIRST_EDGE) - 0.468_75).abs() < 1e-6, "100·S₀ of 100");
    }
}
