//! What the log contains, and in which format.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use thiserror::Error;
use tracing_subscriber::filter::{LevelFilter, Targets};

/// The levels of the log: one for the whole program, or `PART=LEVEL`, or several of them with
/// commas. Parts that are not named have the level `info`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct LogLevels {
    text: String,
    targets: Targets,
}

/// The format of log lines.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
#[expect(clippy::exhaustive_enums, reason = "the list of all formats")]
pub enum LogFormat {
    /// Human-readable text.
    #[default]
    Text,
    /// One JSON document per line.
    Json,
}

/// The text names an unknown level.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("unknown level '{0}'; use off, error, warn, info, debug or trace")]
pub struct ParseLevelError(String);

impl LogLevels {
    /// Returns the filter for log lines.
    #[must_use]
    pub fn targets(&self) -> Targets {
        self.targets.clone()
    }
}

impl Default for LogLevels {
    fn default() -> Self {
        let targets = Targets::new().with_default(LevelFilter::INFO);
        Self { text: "info".to_owned(), targets }
    }
}

impl FromStr for LogLevels {
    type Err = ParseLevelError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut targets = Self::default().targets;
        for part in text.split(',').map(str::trim).filter(|part| !part.is_empty()) {
            let (target, level) =
                part.split_once('=').map_or((None, part), |(target, level)| (Some(target), level));
            let unknown = |_| ParseLevelError(level.to_owned());
            let level: LevelFilter = level.parse().map_err(unknown)?;
            targets = match target {
                Some(target) => targets.with_target(target, level),
                None => targets.with_default(level),
            };
        }
        Ok(Self { text: text.to_owned(), targets })
    }
}

impl fmt::Display for LogLevels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl TryFrom<String> for LogLevels {
    type Error = ParseLevelError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<LogLevels> for String {
    fn from(levels: LogLevels) -> Self {
        levels.text
    }
}
