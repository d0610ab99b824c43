//! Reads scenario files. Errors name the line and the column.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use thiserror::Error;
use toml::Spanned;

use super::{Bounds, Delay, Draw, Faults, Scenario};
use crate::sim::fault::{Fault, KEY_MAX, Keys, Length, Problem};

/// Why a text is not a scenario.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{name}:{line}:{column}: {message}")]
pub struct ParseScenarioError {
    /// The file.
    pub name: String,
    /// The line, from 1.
    pub line: usize,
    /// The column in characters, from 1.
    pub column: usize,
    /// What is wrong there.
    pub message: String,
}

/// A scenario file. Only the types of its values are checked.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct RawScenario {
    title: String,
    nodes: usize,
    duration: Length,
    interval: Option<Spanned<Length>>,
    keys: Option<Spanned<BTreeSet<u8>>>,
    measure_from: Option<Length>,
    forget_after: Option<Length>,
    #[serde(default)]
    without: Vec<Spanned<String>>,
    #[serde(default)]
    shrunk_limits: bool,
    #[serde(default)]
    network: RawNetwork,
    #[serde(default)]
    bounds: RawBounds,
    #[serde(default, rename = "fault")]
    faults: Vec<Keys>,
    random: Option<Spanned<Draw>>,
}

/// The network without faults.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct RawNetwork {
    median: Option<Length>,
    sigma: Option<f64>,
    spikes: Option<f64>,
    loss: Option<Spanned<f64>>,
    drift_ppm_max: Option<u32>,
}

/// The limits that checkers apply.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct RawBounds {
    down_within: Option<Length>,
    calm_for: Option<Length>,
    agree_within: Option<Length>,
}

pub(super) fn parse(name: &str, text: &str) -> Result<Scenario, ParseScenarioError> {
    let raw = read_toml(name, text)?;
    scenario(name, raw).map_err(|problem| problem.locate(name, text))
}

/// Reads TOML. Errors have the form of those in scenarios.
pub(in crate::sim) fn read_toml<T: DeserializeOwned>(
    name: &str,
    text: &str,
) -> Result<T, ParseScenarioError> {
    toml::from_str(text).map_err(|error| {
        Problem::new(error.span().unwrap_or_default(), error.message()).locate(name, text)
    })
}

impl Problem {
    /// Converts the place in bytes to a line and a column.
    fn locate(self, name: &str, text: &str) -> ParseScenarioError {
        let before = text.get(..self.place.start).unwrap_or(text);
        let line = before.matches('\n').count() + 1;
        let column = before.rsplit('\n').next().map_or(0, |line| line.chars().count()) + 1;
        ParseScenarioError { name: name.to_owned(), line, column, message: self.message }
    }
}

fn scenario(name: &str, raw: RawScenario) -> Result<Scenario, Problem> {
    let quiet = Scenario::quiet(name, raw.nodes, raw.duration.0).titled(&raw.title);
    let bounds = Bounds::default();
    let or = |length: Option<Length>, default| length.map_or(default, |length| length.0);
    let network = raw.network;
    let seconds = |length: &Length| length.0.as_secs_f64();
    let interval = raw.interval.map(|interval| within(&interval, 0.01..=3_600.0, seconds));
    let loss = network.loss.map(|loss| within(&loss, 0.0..=1.0, |loss| *loss));
    let keys = raw.keys.map(|keys| keys_within(&keys)).transpose()?;
    let planned: Vec<_> = raw.faults.into_iter().map(Fault::read).collect::<Result<_, _>>()?;
    let faults = match raw.random {
        None => Faults::Planned(planned),
        Some(draw) if planned.is_empty() => Faults::Random(draw.into_inner()),
        Some(draw) => return Err(Problem::new(draw.span(), "cannot be used with [[fault]]")),
    };
    let scenario = Scenario {
        keys: keys.unwrap_or_else(|| quiet.keys.clone()),
        interval: or(interval.transpose()?, quiet.interval),
        measure_from: or(raw.measure_from, Duration::ZERO),
        forget_after: or(raw.forget_after, quiet.forget_after),
        bounds: Bounds {
            down_within: or(raw.bounds.down_within, bounds.down_within),
            calm_for: or(raw.bounds.calm_for, bounds.calm_for),
            agree_within: or(raw.bounds.agree_within, bounds.agree_within),
        },
        delay: Delay::LogNormal {
            median: or(network.median, Duration::from_micros(300)),
            sigma: network.sigma.unwrap_or(0.4),
            spikes: network.spikes.unwrap_or(2e-4),
        },
        loss: loss.transpose()?.unwrap_or(0.0),
        drift_ppm_max: network.drift_ppm_max.unwrap_or(quiet.drift_ppm_max),
        faults,
        ..quiet
    };
    let scenario = if raw.shrunk_limits { scenario.with_shrunk_limits() } else { scenario };
    scenario.check().map_err(|error| Problem::new(0..0, error.to_string()))?;
    raw.without.iter().try_fold(scenario, |scenario, name| {
        scenario
            .without(name.get_ref())
            .map_err(|error| Problem::new(name.span(), error.to_string()))
    })
}

/// Returns the numbers of the keys if they are legal.
fn keys_within(keys: &Spanned<BTreeSet<u8>>) -> Result<BTreeSet<u8>, Problem> {
    let numbers = keys.get_ref();
    if !numbers.is_empty() && numbers.iter().all(|number| *number <= KEY_MAX) {
        return Ok(numbers.clone());
    }
    Err(Problem::new(keys.span(), format!("must be some numbers from 0 to {KEY_MAX}")))
}

/// Returns the value if its number is within `range`.
fn within<T: Copy>(
    value: &Spanned<T>,
    range: RangeInclusive<f64>,
    number: impl Fn(&T) -> f64,
) -> Result<T, Problem> {
    if range.contains(&number(value.get_ref())) {
        return Ok(*value.get_ref());
    }
    let message = format!("must be from {} to {}", range.start(), range.end());
    Err(Problem::new(value.span(), message))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error_of(fault: &str) -> String {
        let text =
            format!("title = \"x\"\nnodes = 3\nduration = \"1m\"\n[[fault]]\nat = \"1s\"\n{fault}");
        parse("x.toml", &text).expect_err(fault).to_string()
    }

    /// Goal: each error says where it is and what is wrong. A misspelt fault gets a suggestion.
    #[test]
    fn errors_say_where_and_what() {
        for (fault, expected) in [
            ("fault = \"pauze\"", "x.toml:6:9: unknown fault \"pauze\"; did you mean \"pause\"?"),
            ("fault = \"pause\"", ":6:9: the fault \"pause\" needs `nodes`, `count` or `part`"),
            ("fault = \"loss\"", ":6:9: the fault \"loss\" needs `share`"),
            ("fault = \"loss\"\nshare = 1.5", ":7:9: must be from 0 to 1"),
            ("fault = \"loss\"\nshare = \"few\"", ":7:9: invalid type: string \"few\""),
            ("fault = \"cut\"\nshare = 0.5", ":7:1: the fault \"cut\" has no key `share` here"),
            ("fault = \"cut\"\nfrom = [1]\nnodes = [2]", ":8:1: the fault \"cut\" has no key `nod"),
            ("fault = \"pause\"\nnodes = \"most\"", ":7:9: \"most\" is not \"all\""),
            ("fault = \"pause\"\nnodes = [1]\ncount = 1", ":6:9: use only one of `nodes`"),
            ("fault = \"pause\"\nnodes = [3]", "names member 3, but the last of 3 is 2"),
            ("fault = \"pause\"\nwhom = [3]", ":7:1: the fault \"pause\" has no key `whom` here"),
            ("fault = \"drift\"\nnodes = [1]\nppm = 1000000", ":8:7: must be from -200000"),
            ("fault = \"slow\"\nnodes = [1]\nlate = \"soon\"", ":8:8: \"soon\" is not a length"),
            ("fault = \"lie\"\nnodes = [1]\nevery = \"0s\"", ":8:9: must be at least 1ms"),
            ("fault = \"partition\"", ":6:9: the fault \"partition\" needs `groups`"),
            ("nodes = [1]", ":4:1: missing field `fault`"),
        ] {
            assert!(error_of(fault).contains(expected), "{fault}: {}", error_of(fault));
        }
    }
}
