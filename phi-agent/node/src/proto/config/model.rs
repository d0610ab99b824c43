//! Lets the settings choose the model that computes φ for a member.
//!
//! `web1` keeps a model of the gaps between the heartbeats of `db1`, to tell how unusual a silence
//! is. That measure is φ. A detector of `phi-core` takes its model as a type parameter, but the
//! settings choose it at run time. So [`Arrivals`] wraps both models, and passes each call on.

use phi_core::model::{Model, Nanos};
use phi_core::ported::Normal;
use phi_core::{Calibrated, Phi, Threshold};

/// Window storage on the heap: microseconds, which are enough for intervals of up to an hour.
pub type WindowStorage = Box<[u32]>;

/// One of the models of `phi-core`.
#[derive(Clone, Debug)]
#[expect(clippy::exhaustive_enums, reason = "the models that can be named in the settings")]
pub enum Arrivals {
    /// The calibrated model: φ is the probability that it says.
    Calibrated(Calibrated),
    /// The published one, over a window.
    Normal(Normal<WindowStorage>),
}

impl Arrivals {
    fn model(&self) -> &dyn Model {
        match self {
            Self::Calibrated(model) => model,
            Self::Normal(model) => model,
        }
    }

    fn model_mut(&mut self) -> &mut dyn Model {
        match self {
            Self::Calibrated(model) => model,
            Self::Normal(model) => model,
        }
    }
}

impl Model for Arrivals {
    fn record(&mut self, interval: Nanos, beats: u64) {
        self.model_mut().record(interval, beats);
    }

    fn phi(&self, elapsed: Nanos) -> Phi {
        self.model().phi(elapsed)
    }

    fn timeout(&self, threshold: Threshold) -> Option<Nanos> {
        self.model().timeout(threshold)
    }

    fn mean(&self) -> Nanos {
        self.model().mean()
    }

    fn std_dev(&self) -> Nanos {
        self.model().std_dev()
    }

    fn samples(&self) -> usize {
        self.model().samples()
    }

    fn rescale(&mut self, from: Nanos, to: Nanos) {
        self.model_mut().rescale(from, to);
    }
}
