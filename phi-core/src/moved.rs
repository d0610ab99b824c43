//! The paths that names had before they moved into `model` and `ported`.
//!
//! Type aliases would make the compiler warn, but they would be ambiguous in a program that imports
//! `phi_core::*` and `phi_core::ported::*`.

#[doc(hidden)]
#[deprecated(note = "import it from `phi_core::model`")]
pub use crate::model::{INTERVAL_MAX, Model, Nanos, RobustScore};
#[cfg(feature = "serde")]
#[doc(hidden)]
#[deprecated(note = "import it from `phi_core::model`")]
pub use crate::model::{Learnt, Unlearnable};
#[doc(hidden)]
#[deprecated(note = "import it from `phi_core::ported`")]
pub use crate::ported::{
    CAPACITY_MAX, Exponential, ExponentialConfig, Normal, NormalConfig, Sample, Storage, Window,
    tail,
};

use crate::error::ConfigError;
use crate::phi::Threshold;

impl Threshold {
    #[doc(hidden)]
    #[deprecated(note = "use `phi_core::ported::from_logistic`")]
    pub fn from_logistic(level: f64) -> Result<Self, ConfigError> {
        crate::ported::from_logistic(level)
    }
}
