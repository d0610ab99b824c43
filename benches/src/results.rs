//! The results of a comparison, as in the committed files and with `report --save`.
//!
//! `docs/method.md` defines each figure.

use serde::{Deserialize, Serialize};

/// The rates at which detectors are compared (false alarms per heartbeat). A set of recordings has
/// no results for rates that it is too short for.
pub const RATES: [f64; 4] = [1e-2, 1e-3, 1e-4, 1e-5];

/// All that `report` measures.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Report {
    /// The detectors at all thresholds.
    #[serde(flatten)]
    pub results: Results,
    /// The detectors as they are shipped.
    #[serde(default)]
    pub defaults: Vec<Defaults>,
}

/// A detector with all its default settings, from the first heartbeat on.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Defaults {
    /// The name that people know.
    pub name: String,
    /// The results on the known recordings.
    pub known: Option<Cost>,
    /// The results on the other recordings, if there are any.
    pub elsewhere: Option<Cost>,
    /// For a punctual peer: the number of its heartbeats, and the timeout after them (periods).
    pub by_age: Vec<[f64; 2]>,
}

/// What defaults cost on a set of recordings. All kinds of network have the same weight.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Cost {
    /// The mean timeout of a recording (periods): mean and median over the recordings.
    pub periods: f64,
    /// See above.
    pub periods_median: f64,
    /// False alarms per heartbeat that arrived.
    pub rate: f64,
    /// The number of outages that ended before the timeout, in all recordings.
    #[serde(default)]
    pub outages_missed: u64,
}

/// One comparison. The same recordings give the same numbers on one target.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Results {
    /// The recordings that thresholds are chosen on.
    pub known: Vec<Recording>,
    /// Other recordings, to try these thresholds on.
    pub elsewhere: Vec<Recording>,
    /// In the order of tables. All are compared with the first one, the fixed timeout.
    pub detectors: Vec<Detector>,
    /// How well `whatif` keeps its promise on all these recordings.
    pub whatif: Option<WhatIf>,
}

/// One recording.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Recording {
    /// Its name.
    pub name: String,
    /// What is wrong with the network, in words.
    pub kind: String,
    /// Its kind of network, or its network if the set has one kind. All have the same weight.
    pub network: String,
    /// The nominal time between two heartbeats (s).
    pub period_s: f64,
    /// The number of scored heartbeats: all that were sent after the first 50, even if they were
    /// lost, but not those in outages.
    pub heartbeats: u64,
    /// The number of blackouts that count as real failures.
    #[serde(default)]
    pub outages: u64,
    /// The rarest rate that it counts for. `None` if it is too short to count next to the others.
    #[serde(default)]
    pub rarest_rate: Option<f64>,
}

/// The results of one detector. Each threshold is the same for all recordings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Detector {
    /// Its name on the command line.
    pub name: String,
    /// A description in one line.
    pub title: String,
    /// Where it was published.
    pub source: String,
    /// The name that people know. Detectors without one are grey in pictures.
    pub known_as: Option<String>,
    /// The results on the known recordings at each rate, with thresholds chosen on them.
    pub known: Vec<At>,
    /// The same for the other recordings, with thresholds chosen on those.
    pub elsewhere: Vec<At>,
    /// The thresholds chosen on the known recordings, applied to the others.
    pub taken: Vec<Taken>,
    /// The results on the known recordings with the threshold that its users get. This is the bare
    /// model after a warm-up, unlike [`Defaults`].
    pub shipped: Option<Shipped>,
    /// The results on the known recordings at all thresholds: threshold, detection time (periods)
    /// and false alarms per heartbeat.
    pub line: Vec<[f64; 3]>,
}

/// A detector at one rate of false alarms.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct At {
    /// One of [`RATES`].
    pub rate: f64,
    /// The fastest threshold with so few false alarms.
    pub threshold: f64,
    /// The time from a crash to its suspicion (periods): mean and 99th percentile.
    pub periods: f64,
    /// See above.
    pub periods_p99: f64,
    /// The mean, divided by that of the fixed timeout.
    pub over_constant: Estimate,
    /// The number of outages that ended before the timeout, in all recordings.
    #[serde(default)]
    pub outages_missed: u64,
}

/// A threshold that was chosen elsewhere.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Taken {
    /// The wanted false alarms per heartbeat: one of [`RATES`].
    pub rate: f64,
    /// The real rate, divided by the wanted one.
    pub times: Estimate,
}

/// The threshold that users get if they set none.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Shipped {
    /// The threshold.
    pub threshold: f64,
    /// False alarms per heartbeat.
    pub rate: f64,
    /// The time from a crash to its suspicion (periods): mean and 99th percentile.
    pub periods: f64,
    /// See above.
    pub periods_p99: f64,
}

/// A figure and how much it depends on the choice of networks.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Estimate {
    /// The figure for all networks.
    pub value: f64,
    /// The 95 % interval if networks are drawn at random from these (bootstrap).
    pub interval: Option<[f64; 2]>,
}

/// The false alarms in the rest of a recording, if `whatif` gets its first quarter and has to allow
/// one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct WhatIf {
    /// The number of recordings that are long enough.
    pub recordings: u64,
    /// The mean over these recordings.
    pub mean: f64,
    /// The highest number in any of them.
    pub most: u64,
    /// The same for the plain timeout that `whatif` names.
    #[serde(default)]
    pub plain_mean: f64,
    /// See above.
    #[serde(default)]
    pub plain_most: u64,
}

impl Detector {
    /// Returns the name for pictures and short tables.
    #[must_use]
    pub fn short_name(&self) -> &str {
        self.known_as.as_deref().unwrap_or(&self.name)
    }
}
