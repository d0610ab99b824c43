//! φ of Akka and Pekko: a logistic approximation of the normal distribution, with an acceptable
//! pause and a least deviation. It does not learn from a silence that it suspected.
//!
//! # Formula
//!
//! ```text
//! L = μ + pause + max(σ, σ_min)·y(φ),   φ = −log₁₀(e/(1 + e)),  e = exp(−y·(1.5976 + 0.070566·y²))
//! where φ is the threshold, μ and σ are mean and deviation of the last 1,000 intervals.
//! The window starts with two invented intervals: η − η/4 and η + η/4
//! ```
//!
//! The parameters are those of Akka's cluster with its interval of 1 s: a window of 1,000, a least
//! deviation of 0.1 η and a pause of 3 η. The variant `-pause0` has no pause. At y = 8 the
//! approximation is 40 % off: see `accuracy`. When e becomes 0 in floating point, φ is infinite. So
//! no threshold tolerates a silence of more than 21.6 deviations above μ + pause.
//!
//! Source: `PhiAccrualFailureDetector.scala` and `reference.conf` of Akka 2.6 and Pekko 1.0.

use anyhow::Result;
use phi_core::Timestamp;
use phi_core::model::Nanos;
use phi_core::ported::Window;

use super::{ThresholdDetector, decades, float_ns, levels_of_phi, to_nanos};
use crate::recording::Arrival;

const WINDOW: usize = 1_000;

/// The highest finite φ. There e is 2^−1074, the smallest positive double.
const PHI_MAX: f64 = 323.3;

/// The coefficients of y and y³ in the approximation.
const LINEAR: f64 = 1.5976;
const CUBIC: f64 = 0.070_566;

/// The detector with an acceptable pause of `PAUSE_PERIODS` periods.
pub(crate) struct Akka<const PAUSE_PERIODS: u8> {
    intervals: Window<[u64; WINDOW]>,
    last: Option<Timestamp>,
    /// μ + pause, and the higher of the deviation and its minimum (ns).
    middle_ns: f64,
    scale_ns: f64,
    period_ns: f64,
    /// The last threshold that was used, and its y.
    y: (f64, f64),
}

impl<const PAUSE_PERIODS: u8> Akka<PAUSE_PERIODS> {
    fn refresh(&mut self) {
        let pause_ns = f64::from(PAUSE_PERIODS) * self.period_ns;
        self.middle_ns = float_ns(self.intervals.mean(), 0.0) + pause_ns;
        self.scale_ns = float_ns(self.intervals.std_dev(), 0.0).max(0.1 * self.period_ns);
    }
}

impl<const PAUSE_PERIODS: u8> ThresholdDetector for Akka<PAUSE_PERIODS> {
    const SOURCE: &'static str = "Akka 2.6, Pekko 1.0";

    const LEARNS_FROM_VERDICTS: bool = true;

    fn thresholds() -> Vec<f64> {
        let low = decades(-3, -1);
        let high = levels_of_phi(-1, 3).into_iter().skip(1).filter(|phi| *phi < PHI_MAX);
        low.into_iter().chain(high).chain([PHI_MAX]).collect()
    }

    fn start(period: Nanos) -> Result<Self> {
        let mut intervals = Window::new([0; WINDOW])?;
        let quarter = period.get() / 4;
        intervals.record(Nanos::new(period.get() - quarter));
        intervals.record(Nanos::new(period.get() + quarter));
        let period_ns = period.get() as f64;
        let y = (f64::NAN, 0.0);
        let mut akka = Self { intervals, last: None, middle_ns: 0.0, scale_ns: 0.0, period_ns, y };
        akka.refresh();
        Ok(akka)
    }

    fn heartbeat(&mut self, arrival: Arrival) {
        if let Some(last) = self.last.replace(arrival.at) {
            self.intervals.record(arrival.at.saturating_since(last));
            self.refresh();
        }
    }

    fn heartbeat_after_suspicion(&mut self, arrival: Arrival) {
        self.last = Some(arrival.at);
    }

    fn timeout(&mut self, threshold: f64) -> Nanos {
        if self.y.0 != threshold {
            self.y = (threshold, inverse(threshold.min(PHI_MAX)));
        }
        to_nanos(self.middle_ns + self.scale_ns * self.y.1)
    }
}

/// Returns φ by the approximation: log₁₀(1 + 1/e), without overflow.
#[cfg(test)]
fn phi(y: f64) -> f64 {
    let exponent = y * (LINEAR + CUBIC * y * y); // −ln e
    let nats = if exponent > 0.0 {
        exponent + libm::log1p(libm::exp(-exponent))
    } else {
        libm::log1p(libm::exp(exponent))
    };
    nats * std::f64::consts::LOG10_E
}

/// Returns the y at which φ is reached. It is the only real root of b·y³ + a·y = ln(10^φ − 1).
///
/// # Formula
///
/// ```text
/// y = 2·√(a/3b)·sinh(asinh(3c/(2a)·√(3b/a))/3),  c = φ·ln 10 + ln(1 − 10^−φ)
/// where a = 1.5976, b = 0.070566
/// ```
fn inverse(phi: f64) -> f64 {
    let nats = phi * std::f64::consts::LN_10;
    let right = nats + libm::log(-libm::expm1(-nats));
    let width = libm::sqrt(LINEAR / (3.0 * CUBIC));
    let angle = libm::asinh(1.5 * right / (LINEAR * width));
    2.0 * width * libm::sinh(angle / 3.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: φ has the values in Akka's own test ("return realistic phi values": mean 1,000,
    /// deviation 100, within 0.1).
    #[test]
    fn phi_has_the_values_of_akkas_own_test() {
        let cases = [
            (0.0, 0.0),
            (500.0, 0.1),
            (1_000.0, 0.3),
            (1_200.0, 1.6),
            (1_400.0, 4.7),
            (1_600.0, 10.8),
            (1_700.0, 15.3),
        ];
        for (elapsed, expected) in cases {
            let phi = phi((elapsed - 1_000.0) / 100.0);
            assert!((phi - expected).abs() < 0.1, "{elapsed}: {phi}");
        }
    }

    /// Goal: `inverse` is the inverse of `phi` at all thresholds.
    #[test]
    fn inverse_inverts_phi() {
        for threshold in Akka::<3>::thresholds() {
            let back = phi(inverse(threshold));
            assert!((back / threshold - 1.0).abs() < 1e-9, "{threshold}: {back}");
        }
    }

    /// Goal: every threshold is reached at the silence where φ becomes infinite.
    #[test]
    fn every_threshold_is_reached_at_infinity() {
        let mut akka = Akka::<0>::start(Nanos::new(1_000)).expect("legal");
        assert_eq!(akka.timeout(1e5), akka.timeout(PHI_MAX));
        let deviations = (akka.timeout(1e5).get() as f64 - akka.middle_ns) / akka.scale_ns;
        assert!((21.5..21.7).contains(&deviations), "{deviations}");
        let e = |phi: f64| libm::exp(-phi * std::f64::consts::LN_10);
        assert!(e(PHI_MAX) > 0.0 && e(PHI_MAX + 0.4) == 0.0);
    }

    /// Goal: the detector learns from a silence only if it did not suspect the sender.
    #[test]
    fn suspected_silences_are_not_learnt() {
        let at = |beat: u64| Arrival { sequence: beat, at: Timestamp::from_nanos(beat * 1_000) };
        let mut akka = Akka::<0>::start(Nanos::new(1_000)).expect("legal");
        (0..3).for_each(|beat| akka.heartbeat(at(beat)));
        let before = akka.timeout(8.0);
        akka.heartbeat_after_suspicion(at(90));
        assert_eq!(akka.timeout(8.0), before);
        akka.heartbeat(at(180));
        assert!(akka.timeout(8.0) > before);
    }

    /// Goal: the pause is added to all timeouts.
    #[test]
    fn the_pause_is_added_to_all_timeouts() {
        let mut with = Akka::<3>::start(Nanos::new(1_000)).expect("legal");
        let mut without = Akka::<0>::start(Nanos::new(1_000)).expect("legal");
        assert_eq!(with.timeout(8.0).get(), without.timeout(8.0).get() + 3_000);
    }
}
