//! Converts the knowledge of models to numbers for a snapshot, and back.
//!
//! The [parent module](super) decides how the numbers are written.

use crate::model::calibrated::Calibrated;
use crate::model::responsive::Responsive;
use crate::model::{Learnt, Model, RobustScore, Unlearnable};
use crate::ported::{CAPACITY_MAX, Exponential, Normal, Storage};
use crate::time::{INTERVAL_MAX, Nanos};

const INTERVALS: &str = "1 to 8192 intervals of at most 2^50 ns";
const SCORE: &str = "3 numbers: a valid location, a valid scale and the number of samples";
const HISTOGRAM: &str = "91 numbers: a valid location, a valid scale, the number of scores \
                         (below 65535), and 88 counts of scores in descending order";
const SILENCES: &str = "the 91 numbers of kind \"calibrated\", and 2 valid silences";

/// Passes each of the intervals to `record`.
fn each_interval<E>(
    mut numbers: impl FnMut() -> Result<Option<u64>, E>,
    mut record: impl FnMut(Nanos),
) -> Result<(), Unlearnable<E>> {
    let mut count = 0;
    while let Some(nanos) = numbers()? {
        count += 1;
        if nanos > INTERVAL_MAX.get() || count > CAPACITY_MAX {
            return Err(Unlearnable::Impossible(INTERVALS));
        }
        record(Nanos::new(nanos));
    }
    Ok(())
}

impl<S: Storage> Learnt for Normal<S> {
    const KIND: &'static str = "intervals";

    fn numbers(&self) -> impl Iterator<Item = u64> {
        self.window().intervals().map(Nanos::get)
    }

    fn recall<E>(
        mut self,
        numbers: impl FnMut() -> Result<Option<u64>, E>,
    ) -> Result<Self, Unlearnable<E>> {
        self.with_window(|window| {
            window.clear();
            each_interval(numbers, |interval| window.record(interval))
        })?;
        if self.window().is_empty() { Err(Unlearnable::Impossible(INTERVALS)) } else { Ok(self) }
    }
}

impl<S: Storage> Learnt for Exponential<S> {
    const KIND: &'static str = "intervals";

    fn numbers(&self) -> impl Iterator<Item = u64> {
        self.window().intervals().map(Nanos::get)
    }

    fn recall<E>(
        mut self,
        numbers: impl FnMut() -> Result<Option<u64>, E>,
    ) -> Result<Self, Unlearnable<E>> {
        self.forget();
        each_interval(numbers, |interval| self.record(interval, 1))?;
        if self.window().is_empty() && self.config().prior_weight() == 0 {
            return Err(Unlearnable::Impossible(INTERVALS));
        }
        Ok(self)
    }
}

impl Learnt for RobustScore {
    const KIND: &'static str = "robust score";

    fn numbers(&self) -> impl Iterator<Item = u64> {
        let [m, s] = self.lateness_bits();
        [m, s, self.samples() as u64].into_iter()
    }

    fn recall<E>(
        self,
        mut numbers: impl FnMut() -> Result<Option<u64>, E>,
    ) -> Result<Self, Unlearnable<E>> {
        let impossible = Unlearnable::Impossible(SCORE);
        let (Some(m), Some(s), Some(samples), None) =
            (numbers()?, numbers()?, numbers()?, numbers()?)
        else {
            return Err(impossible);
        };
        let samples = usize::try_from(samples).unwrap_or(usize::MAX);
        self.with_knowledge([m, s], samples).ok_or(impossible)
    }
}

impl Learnt for Calibrated {
    const KIND: &'static str = "calibrated";

    fn numbers(&self) -> impl Iterator<Item = u64> {
        let ([m, s], scores, beyond) = self.knowledge();
        [m, s, scores.into()].into_iter().chain(beyond.map(u64::from))
    }

    fn recall<E>(
        self,
        mut numbers: impl FnMut() -> Result<Option<u64>, E>,
    ) -> Result<Self, Unlearnable<E>> {
        let impossible = Unlearnable::Impossible(HISTOGRAM);
        let (Some(m), Some(s), Some(scores)) = (numbers()?, numbers()?, numbers()?) else {
            return Err(impossible);
        };
        match (self.with_knowledge([m, s], scores, &mut numbers)?, numbers()?) {
            (Some(model), None) => Ok(model),
            _ => Err(impossible),
        }
    }
}

impl Learnt for Responsive {
    const KIND: &'static str = "responsive";

    const ALSO_READS: Option<&'static str> = Some(Calibrated::KIND);

    fn numbers(&self) -> impl Iterator<Item = u64> {
        self.calibrated().numbers().chain(self.silence_bits())
    }

    fn recall<E>(
        self,
        mut numbers: impl FnMut() -> Result<Option<u64>, E>,
    ) -> Result<Self, Unlearnable<E>> {
        let mut places = self.calibrated().numbers();
        let head = || if places.next().is_some() { numbers() } else { Ok(None) };
        let model = Self::around(self.calibrated().recall(head)?);
        // A snapshot of `Calibrated` ends here.
        let Some(longest) = numbers()? else { return Ok(model) };
        let impossible = Unlearnable::Impossible(SILENCES);
        let (Some(repeated), None) = (numbers()?, numbers()?) else { return Err(impossible) };
        model.with_silence_bits([longest, repeated]).ok_or(impossible)
    }
}
