//! The detectors that are compared, one file each.
//!
//! To add a detector, write its file after the pattern of [`chen`], declare it here, and add one
//! line to [`all`]. [`measure`](crate::measure) replays recordings through it.

mod akka;
mod bertier;
mod calibrated;
mod cassandra;
mod chen;
mod chitchat;
mod constant;
mod exponential;
mod hayashibara;
#[cfg(feature = "rivals")]
mod linked;
mod model;
mod normal;
mod preset;
mod recent;
mod robust;
mod satzger;
mod tcp;
mod two_window;

use anyhow::Result;
use phi_core::model::Nanos;

pub(crate) use self::preset::presets;

use self::model::WithModel;
use crate::detector::{Limited, Running, ThresholdDetector};
use crate::recording::Trace;

/// Returns all detectors, in the order of tables. They are compared with the first one, the fixed
/// timeout.
pub(crate) fn all() -> Vec<Entry> {
    let chen = "Chen: a margin after the expected arrival";
    let own = [
        Entry::new::<constant::Constant>("constant", "a fixed timeout").known_as("fixed timeout"),
        Entry::new::<WithModel<calibrated::Calibrated>>(
            "calibrated",
            "phi-core, the default model",
        )
        .known_as("phi")
        .shipped_with(preset::THRESHOLD),
        Entry::new::<akka::Akka<3>>("akka", "Akka and Pekko, acceptable pause of 3 periods")
            .known_as("Akka")
            .shipped_with(8.0),
        Entry::new::<WithModel<cassandra::Cassandra>>("cassandra", "Cassandra")
            .known_as("Cassandra")
            .shipped_with(8.0),
        Entry::new::<chitchat::Chitchat>("chitchat", "chitchat")
            .known_as("chitchat")
            .shipped_with(8.0),
        Entry::new::<tcp::Tcp>("tcp", "TCP's retransmission timer")
            .known_as("TCP's timer")
            .shipped_with(4.0),
        Entry::new::<akka::Akka<0>>("akka-pause0", "Akka and Pekko, no acceptable pause"),
        Entry::new::<chen::Chen<32, false>>("chen-32", chen),
        Entry::new::<chen::Chen<1_000, false>>("chen-1000", chen),
        Entry::new::<chen::Chen<1_000, true>>("chen-1000-est", chen),
        Entry::new::<bertier::Bertier>("bertier", "Bertier: Chen with an adaptive margin"),
        Entry::new::<two_window::TwoWindow>("2w-fd", "two-window Chen, windows of 1 and 1,000"),
        Entry::new::<hayashibara::Hayashibara<100>>("phi-100", "Hayashibara's φ, window of 100"),
        Entry::new::<hayashibara::Hayashibara<1_000>>(
            "phi-1000",
            "Hayashibara's φ, window of 1,000",
        ),
        Entry::new::<WithModel<exponential::Exponential>>(
            "exponential",
            "exponential φ, window of 1,000",
        ),
        Entry::new::<satzger::Satzger>("satzger", "Satzger's empirical φ, window of 1,000"),
        Entry::new::<WithModel<normal::Normal>>("normal", "phi-core Normal, window of 1,000"),
        Entry::new::<WithModel<robust::Robust>>("robust", "phi-core RobustScore"),
    ];
    #[cfg(feature = "rivals")]
    let own = own.into_iter().chain(linked::entries());
    own.into_iter().collect()
}

/// Returns the detector of which `name` is a variant, or else `name` itself. Users who tune a
/// threshold would also choose the faster variant.
pub(crate) fn family(name: &str) -> &str {
    if name == "akka-pause0" { "akka" } else { name }
}

/// Starts a detector for a recording.
type Start = Box<dyn Fn(&Trace) -> Result<Box<dyn Running>> + Send + Sync>;

/// A detector on the list.
pub(crate) struct Entry {
    /// Its name in tables and on the command line.
    pub(crate) name: String,
    /// A description in one line.
    pub(crate) title: String,
    /// Where it was published.
    pub(crate) source: String,
    /// The name that people know, for the pictures. Other detectors are grey there.
    pub(crate) known_as: Option<String>,
    /// The threshold that its users get if they set none.
    pub(crate) shipped: Option<f64>,
    pub(crate) learns_from_verdicts: bool,
    pub(crate) needs_schedule: bool,
    /// The thresholds to try, in ascending order.
    pub(crate) thresholds: Vec<f64>,
    pub(crate) start: Start,
}

impl Entry {
    pub(crate) fn new<D: ThresholdDetector + 'static>(name: &str, title: &str) -> Self {
        Self {
            name: name.to_owned(),
            title: title.to_owned(),
            source: D::SOURCE.to_owned(),
            known_as: None,
            shipped: None,
            learns_from_verdicts: D::LEARNS_FROM_VERDICTS,
            needs_schedule: D::NEEDS_SCHEDULE,
            thresholds: D::thresholds(),
            start: Box::new(|trace| Ok(Box::new(D::start(trace.period)?))),
        }
    }

    /// Returns this detector with a shortest and a longest timeout.
    pub(crate) fn within(self, limits: [Nanos; 2]) -> Self {
        let start = self.start;
        Self { start: Box::new(move |trace| Ok(Box::new(Limited(start(trace)?, limits)))), ..self }
    }

    fn known_as(self, name: &str) -> Self {
        Self { known_as: Some(name.to_owned()), ..self }
    }

    fn shipped_with(self, threshold: f64) -> Self {
        Self { shipped: Some(threshold), ..self }
    }
}

/// Returns eight numbers per decade from `10^first` to `10^last`, with three significant digits.
fn decades(first: i32, last: i32) -> Vec<f64> {
    const STEPS: [f64; 8] = [1.0, 1.33, 1.78, 2.37, 3.16, 4.22, 5.62, 7.5];
    let power = |decade: i32| libm::exp10(f64::from(decade));
    (first..last)
        .flat_map(|decade| STEPS.map(|step| step * power(decade)))
        .chain([power(last)])
        .collect()
}

/// Returns numbers of periods from 0.5 to 1,000. They are dense near 1, because quiet links are
/// decided there.
fn periods() -> Vec<f64> {
    const SHORTER: [f64; 8] = [0.5, 0.7, 0.8, 0.9, 0.95, 0.98, 0.99, 0.995];
    SHORTER.into_iter().chain(decades(-3, 3).into_iter().map(|excess| 1.0 + excess)).collect()
}

/// Returns levels φ from `10^first` to `10^last`, and common thresholds.
fn levels_of_phi(first: i32, last: i32) -> Vec<f64> {
    let mut levels = decades(first, last);
    levels.extend([2.0, 3.0, 4.0, 5.0, 8.0]);
    levels.sort_by(f64::total_cmp);
    levels
}

/// Converts `nanos` to a length of time. Negative numbers become 0, and numbers that are too high
/// become the longest length.
fn to_nanos(nanos: f64) -> Nanos {
    Nanos::new(nanos.round() as u64) // saturates; NaN becomes 0
}

/// Converts a length of time to a float (ns). `None` becomes `unknown`.
fn float_ns(length: Option<Nanos>, unknown: f64) -> f64 {
    length.map_or(unknown, |length| length.get() as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: names are unique, and thresholds ascend, as the search for a rate requires.
    #[test]
    fn names_are_unique_and_thresholds_ascend() {
        let all = all();
        for (i, entry) in all.iter().enumerate() {
            let name = &entry.name;
            assert!(all.iter().skip(i + 1).all(|other| other.name != *name));
            assert!(entry.thresholds.is_sorted_by(|a, b| a < b), "{name}");
            assert!(entry.thresholds.len() > 10 && entry.thresholds[0] > 0.0, "{name}");
        }
    }
}
