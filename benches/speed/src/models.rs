//! The models of `phi-core` as detectors that are timed, with the check of sequence numbers that
//! users get.
//!
//! To add a model, write its [`Variant`] and add one line to [`visit`].

use std::fmt::Debug;

use anyhow::Result;
use phi_core::model::Model;
use phi_core::ported::{Normal, NormalConfig};
use phi_core::{Calibrated, Detector, Heartbeat, Responsive, Timestamp};

use crate::interface::{AccrualDetector, Measure, Plan, Setup, Visitor, WINDOW};

/// Calls `visitor` with each model, in the order of tables.
pub fn visit(visitor: &mut impl Visitor) {
    visitor.visit::<PhiCore<NormalU64>>();
    visitor.visit::<PhiCore<CalibratedModel>>();
    visitor.visit::<PhiCore<ResponsiveModel>>();
}

/// A model with its parameters.
pub trait Variant: Debug + 'static {
    /// Its name in tables.
    const NAME: &'static str;

    /// What is measured of it.
    const PLAN: Plan;

    /// Its type.
    type Model: Model + Debug + 'static;

    /// Returns a model that has learnt nothing.
    ///
    /// # Errors
    ///
    /// When the model rejects this setup.
    fn model(setup: Setup) -> Result<Self::Model>;
}

/// A detector of `phi-core` with the model of `V`.
#[derive(Debug)]
pub struct PhiCore<V: Variant>(Detector<V::Model>);

impl<V: Variant> AccrualDetector for PhiCore<V> {
    const NAME: &'static str = V::NAME;

    const PLAN: Plan = V::PLAN;

    type Heard = Heartbeat;

    fn start(setup: Setup) -> Result<Self> {
        Ok(Self(Detector::new(V::model(setup)?, Timestamp::ORIGIN)))
    }

    #[inline]
    fn heartbeat(&mut self, seq: u64, now: Timestamp) -> Heartbeat {
        self.0.heartbeat_seq(seq, now)
    }

    #[inline]
    fn phi(&mut self, now: Timestamp) -> f64 {
        self.0.phi(now).value()
    }
}

/// The normal model with its defaults and intervals in nanoseconds.
#[derive(Debug)]
pub struct NormalU64;

impl Variant for NormalU64 {
    const NAME: &'static str = "phi-core Normal";

    const PLAN: Plan = Plan {
        accuracy: true,
        pair: Measure::Goal(3.0),
        phi_again: Measure::Report,
        heartbeat: Measure::Report,
        memory: Measure::Goal(8_100),
    };

    type Model = Normal<[u64; WINDOW]>;

    fn model(setup: Setup) -> Result<Self::Model> {
        Ok(Normal::new([0; WINDOW], config(setup)?)?)
    }
}

/// The calibrated model. Its φ comes from its own history, not from a normal distribution.
#[derive(Debug)]
pub struct CalibratedModel;

impl Variant for CalibratedModel {
    const NAME: &'static str = "phi-core Calibrated";

    const PLAN: Plan = Plan {
        accuracy: false,
        pair: Measure::Goal(2.95),
        phi_again: Measure::Report,
        heartbeat: Measure::Report,
        memory: Measure::Goal(256),
    };

    type Model = Calibrated;

    fn model(setup: Setup) -> Result<Self::Model> {
        Ok(Calibrated::new(setup.interval)?)
    }
}

/// The calibrated model with the limit of the responsive preset.
#[derive(Debug)]
struct ResponsiveModel;

impl Variant for ResponsiveModel {
    const NAME: &'static str = "phi-core Responsive";

    const PLAN: Plan = Plan { accuracy: false, ..Plan::ALL };

    type Model = Responsive;

    fn model(setup: Setup) -> Result<Self::Model> {
        Ok(Responsive::new(setup.interval)?)
    }
}

fn config(setup: Setup) -> Result<NormalConfig> {
    Ok(NormalConfig::for_interval(setup.interval)?.with_min_std_dev(setup.min_std_dev)?)
}
