//! The prior of the calibrated model: how late heartbeats are on networks in general.

use super::buckets::EDGES;

/// The weight of the prior, in scores. Measured: 100 to 1,000 work equally well.
pub(super) const PRIOR_WEIGHT: f64 = 100.0;

/// 100·S₀ at the 89 edges: how many of 100 scores the prior expects to be greater.
///
/// ```text
/// S₀(u) = 0.5 − 2u up to u = 0.1, then straight in log-log through (0.1, 0.3) (0.45, 0.1)
/// (0.9, 0.03) (1.7, 0.01) (4.2, 3e-3) (8.5, 1e-3) (20, 3e-4) (40, 1e-4), then ∝ u^−1.5
/// ```
///
/// The points were measured: they are what 73 recordings of real and emulated networks have in
/// common. The tail is far heavier than a normal one, so a peer with little history gets more time.
#[rustfmt::skip]
pub(super) const PRIOR: [f64; EDGES] = [
    4.687_500_000e1, 4.628_372_777e1, 4.558_058_262e1, 4.474_439_740e1, 4.375_000_000e1,
    4.256_745_553e1, 4.116_116_524e1, 3.948_879_481e1, 3.750_000_000e1, 3.513_491_106e1,
    3.232_233_047e1, 2.892_715_793e1, 2.548_801_302e1, 2.245_774_747e1, 1.978_774_968e1,
    1.743_518_747e1, 1.536_232_098e1, 1.353_589_724e1, 1.192_661_671e1, 1.050_866_327e1,
    8.327_618_345, 6.163_127_139, 4.561_224_418, 3.375_683_759, 2.500_802_442, 1.853_868_626,
    1.374_290_438, 1.018_774_568, 8.054_629_115e-1, 6.395_375_405e-1, 5.077_927_983e-1,
    4.031_874_748e-1, 3.201_308_494e-1, 2.470_948_859e-1, 1.886_191_530e-1, 1.439_818_746e-1,
    1.099_081_396e-1, 8.534_038_998e-2, 6.687_485_800e-2, 5.240_480_661e-2, 4.106_571_345e-2,
    3.218_011_725e-2, 2.466_944_414e-2, 1.874_472_400e-2, 1.424_291_021e-2, 1.082_227_145e-2,
    8.309_837_339e-3, 6.407_760_551e-3, 4.941_058_844e-3, 3.810_077_219e-3, 2.937_971_166e-3,
    2.265_485_469e-3, 1.746_928_107e-3, 1.347_065_719e-3, 1.038_729_667e-3, 8.009_700_688e-4,
    6.176_323_555e-4, 4.762_596_524e-4, 3.672_463_958e-4, 2.831_856_836e-4, 2.183_660_134e-4,
    1.683_832_149e-4, 1.298_412_084e-4, 1.001_212_586e-4, 7.720_404_444e-5, 5.953_245_655e-5,
    4.590_579_948e-5, 3.539_821_045e-5, 2.729_575_168e-5, 2.104_790_186e-5, 1.623_015_105e-5,
    1.251_515_733e-5, 9.650_505_555e-6, 7.441_557_069e-6, 5.738_224_935e-6, 4.424_776_306e-6,
    3.411_968_960e-6, 2.630_987_733e-6, 2.028_768_882e-6, 1.564_394_666e-6, 1.206_313_194e-6,
    9.301_946_336e-7, 7.172_781_168e-7, 5.530_970_383e-7, 4.264_961_200e-7, 3.288_734_666e-7,
    2.535_961_102e-7, 1.955_493_332e-7, 1.507_891_493e-7,
];

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the table is the published prior, computed again at each edge.
    #[test]
    fn the_prior_is_the_published_one() {
        let points = [
            (0.1_f64, 0.3_f64),
            (0.45, 0.1),
            (0.9, 0.03),
            (1.7, 0.01),
            (4.2, 3e-3),
            (8.5, 1e-3),
            (20.0, 3e-4),
            (40.0, 1e-4),
            (4e9, 1e-16),
        ];
        for (edge, tabled) in (0_u16..).zip(PRIOR) {
            let u = (f64::from(edge) / 4.0 - 6.0).exp2();
            let found = points.array_windows().find(|[low, high]| u >= low.0 && u <= high.0);
            let tail = found.map_or(0.5 - 2.0 * u, |[low, high]| {
                let slope = (high.1 / low.1).ln() / (high.0 / low.0).ln();
                low.1 * (u / low.0).powf(slope)
            });
            assert!((tabled / (100.0 * tail) - 1.0).abs() < 1e-9, "{edge}: {tabled} {tail}");
        }
    }
}
