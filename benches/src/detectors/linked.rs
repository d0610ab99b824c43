//! Other projects' crates, replayed with the same arrivals (feature `rivals`).
//!
//! # Formula
//!
//! ```text
//! L = the shortest silence at which the number that the crate calls φ reaches the threshold
//! ```
//!
//! The crates only compute φ, so the timeout has to be searched for. It is found to 0.02 %. Each
//! crate gets η and a least deviation of η/10, as far as it has settings for them. Crates that use
//! whole milliseconds do so here as well.
//!
//! Source: the crates and versions in their names; see the package `phi-speed`.

use anyhow::Result;
use phi_core::Timestamp;
use phi_core::model::Nanos;
use phi_speed::accrual::{AccrualDetector, Setup, Visitor, visit_linked};

use super::{Entry, ThresholdDetector, levels_of_phi};
use crate::recording::Arrival;

/// The search for a timeout stops at 2⁻¹² of it.
const PRECISION_BITS: u32 = 12;

/// The longest timeout that the search finds: 13 days.
const LONGEST: u64 = 1 << 50;

/// Returns an entry for each linked crate.
pub(super) fn entries() -> Vec<Entry> {
    let mut entries = Entries(Vec::new());
    visit_linked(&mut entries);
    entries.0
}

struct Entries(Vec<Entry>);

impl Visitor for Entries {
    fn visit<D: AccrualDetector>(&mut self) {
        self.0.push(Entry::new::<Linked<D>>(D::NAME, "linked code of another project"));
    }
}

/// The detector of a crate.
struct Linked<D> {
    detector: D,
    last: Timestamp,
}

impl<D: AccrualDetector> Linked<D> {
    /// Returns φ after this silence. NaN counts as 0.
    fn phi(&mut self, silence: u64) -> f64 {
        let phi = self.detector.phi(self.last.saturating_add(Nanos::new(silence)));
        if phi.is_nan() { 0.0 } else { phi }
    }
}

impl<D: AccrualDetector> ThresholdDetector for Linked<D> {
    const SOURCE: &'static str = D::NAME;

    fn thresholds() -> Vec<f64> {
        levels_of_phi(-1, 3)
    }

    fn start(period: Nanos) -> Result<Self> {
        let min_std_dev = Nanos::new((period.get() / 10).max(1)).into();
        let setup = Setup { interval: period.into(), min_std_dev };
        Ok(Self { detector: D::start(setup)?, last: Timestamp::ORIGIN })
    }

    fn heartbeat(&mut self, arrival: Arrival) {
        self.detector.heartbeat(arrival.sequence, arrival.at);
        self.last = arrival.at;
    }

    fn timeout(&mut self, threshold: f64) -> Nanos {
        let mut high = 1;
        while self.phi(high) < threshold {
            if high >= LONGEST {
                return Nanos::MAX;
            }
            high *= 2;
        }
        let mut low = high / 2;
        while high - low > (high >> PRECISION_BITS).max(1) {
            let middle = low.midpoint(high);
            if self.phi(middle) < threshold { low = middle } else { high = middle }
        }
        Nanos::new(high)
    }
}
