//! `GET /v1/outages`. The record on the disk has the same rows.

use std::collections::BTreeSet;
use std::ops::{Add, Sub};
use std::time::Duration;

use phi_node::ident::Name;
use serde::{Deserialize, Serialize};

/// The outages and the unseen time in a period.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct OutagesView {
    /// The host that has seen them.
    pub(crate) name: Name,
    pub(crate) since: WallTime,
    pub(crate) until: WallTime,
    /// The oldest first. A row can reach beyond the period.
    pub(crate) outages: Vec<Row>,
    pub(crate) unseen: Vec<Row>,
    /// The number of older rows that the two lists have no room for. The sums include them.
    pub(crate) left_out: usize,
    pub(crate) unseen_s: f64,
    pub(crate) summary: Vec<Summary>,
    /// Why the record is not being saved.
    pub(crate) gap: Option<String>,
}

/// The outages of one host or service, as far as they lie in the period.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Summary {
    pub(crate) host: Name,
    pub(crate) service: Option<Name>,
    pub(crate) count: u64,
    pub(crate) unplanned_s: f64,
    pub(crate) planned_s: f64,
    /// The share of the seen time without an outage. `None` if no time was seen.
    pub(crate) up_share: Option<f64>,
}

/// An outage, or a time in which the agent could not see. Only an outage has a `host`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(crate) struct Row {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) host: Option<Name>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) service: Option<Name>,
    pub(crate) from: WallTime,
    /// Whether it may have begun earlier.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) from_is_bound: bool,
    /// Its end, or the last time at which it was seen to go on.
    pub(crate) until: WallTime,
    /// Whether the agent lost sight of it then, so that it may have lasted longer.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) until_is_bound: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) ongoing: bool,
    /// The number of outages in this row, and the sum of their lengths.
    pub(crate) count: u32,
    #[serde(rename = "length_s", with = "seconds")]
    pub(crate) length: Duration,
    pub(crate) planned: bool,
    pub(crate) reason: String,
    /// The reason, for people.
    pub(crate) why: String,
    /// The services that were lost with the host.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) services: BTreeSet<Name>,
}

impl Row {
    /// Returns the host or the service that it is about, and the services that it covers.
    pub(crate) fn subjects(&self) -> impl Iterator<Item = (&Name, Option<&Name>)> {
        let services = [self.service.as_ref()].into_iter().chain(self.services.iter().map(Some));
        services.filter_map(|service| Some((self.host.as_ref()?, service)))
    }
}

/// Returns `host` or `host/service`.
pub(crate) fn path(host: &Name, service: Option<&Name>) -> String {
    service.map_or_else(|| host.to_string(), |service| format!("{host}/{service}"))
}

/// A time of the wall clock since 1970. It is written in RFC 3339, to the millisecond.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(crate) struct WallTime(Duration);

impl WallTime {
    pub(crate) const EPOCH: Self = Self(Duration::ZERO);

    pub(crate) fn timestamp(self) -> jiff::Timestamp {
        (jiff::Timestamp::UNIX_EPOCH.checked_add(self.0)).unwrap_or(jiff::Timestamp::MAX)
    }

    /// Drops what the written form lacks, so that a time equals its copy from the disk.
    fn rounded(since_1970: Duration) -> Self {
        Self(Duration::from_millis(since_1970.as_millis().try_into().unwrap_or(u64::MAX)))
    }
}

impl From<jiff::Timestamp> for WallTime {
    fn from(time: jiff::Timestamp) -> Self {
        Self::rounded(time.as_duration().try_into().unwrap_or_default())
    }
}

impl From<WallTime> for String {
    fn from(time: WallTime) -> Self {
        format!("{:.3}", time.timestamp())
    }
}

impl TryFrom<String> for WallTime {
    type Error = jiff::Error;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse::<jiff::Timestamp>().map(Self::from)
    }
}

impl Add<Duration> for WallTime {
    type Output = Self;

    fn add(self, length: Duration) -> Self {
        Self::rounded(self.0.saturating_add(length))
    }
}

impl Sub<Duration> for WallTime {
    type Output = Self;

    fn sub(self, length: Duration) -> Self {
        Self::rounded(self.0.saturating_sub(length))
    }
}

/// The difference is zero if the clock has gone back.
impl Sub for WallTime {
    type Output = Duration;

    fn sub(self, earlier: Self) -> Duration {
        self.0.saturating_sub(earlier.0)
    }
}

/// Writes a length as seconds, to the millisecond.
mod seconds {
    use std::time::Duration;

    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(length: &Duration, out: S) -> Result<S::Ok, S::Error> {
        out.serialize_f64((length.as_secs_f64() * 1e3).round() / 1e3)
    }

    pub(super) fn deserialize<'a, D: Deserializer<'a>>(input: D) -> Result<Duration, D::Error> {
        Duration::try_from_secs_f64(f64::deserialize(input)?).map_err(D::Error::custom)
    }
}
