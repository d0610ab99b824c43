//! Errors of the constructors and configurations.
//!
//! Once a value exists, its parameters are valid, so no later call fails because of them.

use core::fmt;
use core::time::Duration;

use crate::time::{CAPACITY_MAX, INTERVAL_MAX};

/// A parameter that is out of its range. Nothing was created.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub enum ConfigError {
    /// The threshold is not above 0 and at most 10⁶.
    Threshold {
        /// The rejected threshold.
        value: f64,
    },
    /// The storage of the window does not hold 1 to [`CAPACITY_MAX`] intervals.
    WindowCapacity {
        /// The capacity of the storage (intervals).
        capacity: usize,
    },
    /// The first interval is not in 1 ns to [`INTERVAL_MAX`], or the samples of the window cannot
    /// hold it.
    FirstInterval {
        /// The rejected interval.
        value: Duration,
        /// The shortest valid interval.
        least: Duration,
        /// The longest valid interval.
        longest: Duration,
    },
    /// The minimum standard deviation is not in 1 ns to [`INTERVAL_MAX`].
    MinStdDev {
        /// The rejected deviation.
        value: Duration,
    },
    /// No threshold corresponds to this threshold of the logistic formula.
    LogisticLevel {
        /// The rejected number.
        value: f64,
        /// The highest valid number.
        greatest: u32,
    },
    /// The acceptable pause is longer than [`INTERVAL_MAX`].
    AcceptablePause {
        /// The rejected pause.
        value: Duration,
    },
    /// The interval between heartbeats is not in 1 ns to [`INTERVAL_MAX`].
    PromisedInterval {
        /// The rejected interval.
        value: Duration,
    },
    /// The longest silence is shorter than the interval between heartbeats.
    LongestSilence {
        /// The rejected silence.
        value: Duration,
    },
    /// The longest interval to learn from is shorter than the first interval.
    LongestInterval {
        /// The rejected interval.
        value: Duration,
    },
    /// No model can promise that false alarms are so rare, or the alarms would be more frequent
    /// than heartbeats.
    FalseAlarms {
        /// The number of heartbeats of all peers for one false alarm.
        heartbeats: f64,
        /// The highest number that can be promised.
        most: u32,
    },
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let longest = Duration::from(INTERVAL_MAX).as_secs();
        match self {
            Self::Threshold { value } => {
                write!(
                    f,
                    "threshold {value} is out of range: use a number above 0 and at most 1000000"
                )
            }
            Self::LogisticLevel { value, greatest } => write!(
                f,
                "logistic threshold {value} is out of range: use a number above 0 and at most \
                 {greatest}"
            ),
            Self::WindowCapacity { capacity } => {
                write!(
                    f,
                    "a window cannot hold {capacity} intervals: use storage for 1 to {CAPACITY_MAX}"
                )
            }
            Self::FirstInterval { value, least, longest } => {
                write!(f, "first interval {value:?} is out of range: use {least:?} to {longest:?}")
            }
            Self::MinStdDev { value } => {
                write!(
                    f,
                    "minimum standard deviation {value:?} is out of range: use 1ns to {longest}s"
                )
            }
            Self::AcceptablePause { value } => {
                write!(f, "acceptable pause {value:?} is too long: use at most {longest}s")
            }
            Self::PromisedInterval { value } => {
                write!(f, "heartbeat interval {value:?} is out of range: use 1ns to {longest}s")
            }
            Self::LongestSilence { value } => {
                write!(
                    f,
                    "longest silence {value:?} is too short: use at least the heartbeat interval \
                     and the shortest silence"
                )
            }
            Self::LongestInterval { value } => {
                write!(
                    f,
                    "longest interval {value:?} is too short: use at least the first interval"
                )
            }
            Self::FalseAlarms { heartbeats, most } => write!(
                f,
                "one false alarm in {heartbeats:.0} heartbeats cannot be promised: use 2 to {most}"
            ),
        }
    }
}

impl core::error::Error for ConfigError {}
