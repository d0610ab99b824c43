//! Values as people write them, such as `250ms` or `10.0.0.1`.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;
use std::time::Duration;

use phi_core::{ConfigError, Threshold};
use phi_node::internal::proto::{ModelKind, Profile};
use serde::{Deserialize, Serialize};
use thiserror::Error;

/// The length of the unit `M`: 30.44 days.
pub(super) const MONTH: Duration = Duration::from_secs(2_630_016);

/// A length of time, written like `250ms`, `1s` or `1m 30s`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct HumanDuration(pub Duration);

/// The address that other agents use. Without a port, it has the port of the bound address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Advertise {
    ip: IpAddr,
    port: Option<u16>,
}

/// A threshold of φ.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "f64", into = "f64")]
pub struct Level(pub Threshold);

/// A share of lost packets in millionths, written like `0.5%`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Loss(pub(super) u32);

/// The name of a model.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
#[expect(clippy::exhaustive_enums, reason = "the list of all models")]
pub enum ModelName {
    /// Calibrated so that φ matches the observed rate of false positives.
    #[default]
    Calibrated,
    /// The published formula, over a window of intervals.
    Normal,
}

/// The name of a profile.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
#[expect(clippy::exhaustive_enums, reason = "the list of all profiles")]
pub enum ProfileName {
    /// One host or rack.
    Local,
    /// One site.
    #[default]
    Lan,
    /// Several sites.
    Wan,
}

/// The text is not a legal value.
#[derive(Clone, Debug, PartialEq, Error)]
#[non_exhaustive]
pub enum ParseValueError {
    /// The text is not a length of time.
    #[error("{0:?} is not a length of time like 250ms, 1s or 1m 30s")]
    Duration(String),
    /// The text is not an address.
    #[error("{0:?} is not an address like 10.0.0.1, 10.0.0.1:16180 or [::1]:16180")]
    Advertise(String),
    /// The text names no place to listen.
    #[error(
        "{0:?} is not an address, a network or an interface, like 10.0.0.1, 10.0.0.0/24 or eth0"
    )]
    Bind(String),
    /// The text is not a number.
    #[error("{0:?} is not a number")]
    Number(String),
    /// The number is not a legal threshold.
    #[error(transparent)]
    Threshold(#[from] ConfigError),
    /// The text is not a share of lost packets.
    #[error("{0:?} is not a share from 0.01% to 10%, with its percent sign")]
    Loss(String),
    /// The text names a port, but no place to listen.
    #[error("the port needs an address: 127.0.0.1:{0} for this host only, or 0.0.0.0:{0} for all")]
    BindPort(u16),
}

impl FromStr for HumanDuration {
    type Err = ParseValueError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parsed = humantime::parse_duration(text);
        parsed.map(Self).map_err(|_| ParseValueError::Duration(text.to_owned()))
    }
}

impl FromStr for Advertise {
    type Err = ParseValueError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if let Ok(addr) = text.parse::<SocketAddr>() {
            return Ok(Self { ip: addr.ip(), port: Some(addr.port()) });
        }
        let ip = text.parse().map_err(|_| ParseValueError::Advertise(text.to_owned()))?;
        Ok(Self { ip, port: None })
    }
}

impl FromStr for Level {
    type Err = ParseValueError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let value: f64 = text.parse().map_err(|_| ParseValueError::Number(text.to_owned()))?;
        Ok(Self(Threshold::new(value)?))
    }
}

impl FromStr for Loss {
    type Err = ParseValueError;

    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it is in range")]
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let percent = text.strip_suffix('%').and_then(|number| number.trim().parse::<f64>().ok());
        let percent = percent.filter(|it| (0.01..=10.0).contains(it));
        let loss = percent.map(|it| Self((it * 1e4).round() as u32));
        loss.ok_or_else(|| ParseValueError::Loss(text.to_owned()))
    }
}

impl TryFrom<String> for Loss {
    type Error = ParseValueError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<Loss> for String {
    fn from(loss: Loss) -> Self {
        format!("{}%", f64::from(loss.0) / 1e4)
    }
}

impl From<ProfileName> for Profile {
    fn from(name: ProfileName) -> Self {
        match name {
            ProfileName::Local => Self::Local,
            ProfileName::Lan => Self::Lan,
            ProfileName::Wan => Self::Wan,
        }
    }
}

impl From<ModelName> for ModelKind {
    fn from(name: ModelName) -> Self {
        match name {
            ModelName::Calibrated => Self::Calibrated,
            ModelName::Normal => Self::Normal,
        }
    }
}

impl Advertise {
    /// Returns the whole address for an agent that is bound to `port`.
    #[must_use]
    pub fn with_port(self, port: u16) -> SocketAddr {
        SocketAddr::new(self.ip, self.port.unwrap_or(port))
    }
}

impl TryFrom<String> for HumanDuration {
    type Error = ParseValueError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl TryFrom<String> for Advertise {
    type Error = ParseValueError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl TryFrom<f64> for Level {
    type Error = ParseValueError;

    fn try_from(value: f64) -> Result<Self, Self::Error> {
        Ok(Self(Threshold::new(value)?))
    }
}

impl From<HumanDuration> for String {
    fn from(length: HumanDuration) -> Self {
        length.to_string()
    }
}

impl From<Advertise> for String {
    fn from(addr: Advertise) -> Self {
        match addr.port {
            Some(port) => SocketAddr::new(addr.ip, port).to_string(),
            None => addr.ip.to_string(),
        }
    }
}

impl From<Level> for f64 {
    fn from(level: Level) -> Self {
        level.0.value()
    }
}

impl fmt::Display for HumanDuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        humantime::format_duration(self.0).fmt(f)
    }
}
