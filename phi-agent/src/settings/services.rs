//! Services that the settings file declares, each as a table `[services.NAME]`.

use std::collections::BTreeMap;
use std::num::NonZeroU16;
use std::time::Duration;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

use super::HumanDuration;
use crate::ident::Name;
use crate::services::{Declared, EVERY, SERVICES_MAX, TIME_MAX};

/// The longest path of a check (bytes).
const PATH_MAX: usize = 1_000;

/// The services that the agent checks itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Services(#[serde(deserialize_with = "not_too_many")] BTreeMap<Name, Service>);

/// Each value is checked while it is read, so that an error has the line of that value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table such as [services.web] with a port")]
struct Service {
    #[serde(deserialize_with = "port")]
    port: NonZeroU16,
    #[serde(default, deserialize_with = "path", skip_serializing_if = "Option::is_none")]
    http: Option<String>,
    #[serde(default, deserialize_with = "interval", skip_serializing_if = "Option::is_none")]
    every: Option<HumanDuration>,
    #[serde(default, deserialize_with = "interval", skip_serializing_if = "Option::is_none")]
    limit: Option<HumanDuration>,
    #[serde(default, deserialize_with = "grace", skip_serializing_if = "Option::is_none")]
    grace: Option<HumanDuration>,
}

impl Services {
    /// Returns them with the defaults of `phi beat`.
    #[doc(hidden)]
    #[must_use]
    pub fn declared(&self) -> Vec<Declared> {
        let of = |(name, it): (&Name, &Service)| Declared {
            name: name.clone(),
            port: it.port,
            http: it.http.clone(),
            every: it.every.map_or(Duration::from_secs(1), |time| time.0),
            limit: it.limit.map_or(Duration::from_secs(5), |time| time.0),
            grace: it.grace.map(|time| time.0),
        };
        self.0.iter().map(of).collect()
    }
}

fn not_too_many<'de, D: Deserializer<'de>>(value: D) -> Result<BTreeMap<Name, Service>, D::Error> {
    let all = BTreeMap::deserialize(value)?;
    let wrong = || D::Error::custom(format!("a host can have {SERVICES_MAX} services at most"));
    (all.len() <= SERVICES_MAX).then_some(all).ok_or_else(wrong)
}

fn port<'de, D: Deserializer<'de>>(value: D) -> Result<NonZeroU16, D::Error> {
    let wrong = |_| D::Error::custom("the port must be a number from 1 to 65535, without quotes");
    NonZeroU16::deserialize(value).map_err(wrong)
}

/// The path goes into the request as it is, so it must not be able to end its line.
fn path<'de, D: Deserializer<'de>>(value: D) -> Result<Option<String>, D::Error> {
    let is_legal = |path: &String| {
        path.starts_with('/')
            && path.len() <= PATH_MAX
            && path.bytes().all(|it| it.is_ascii_graphic())
    };
    let wrong = "`http` must be a path such as \"/healthz\", in ASCII and without spaces; the \
                 agent asks only its own host, and not through TLS";
    String::deserialize(value)
        .ok()
        .filter(is_legal)
        .map(Some)
        .ok_or_else(|| D::Error::custom(wrong))
}

fn interval<'de, D: Deserializer<'de>>(value: D) -> Result<Option<HumanDuration>, D::Error> {
    let time = HumanDuration::deserialize(value)?;
    let wrong = || D::Error::custom("this time must be 10 ms to 32 days");
    EVERY.contains(&time.0).then_some(Some(time)).ok_or_else(wrong)
}

fn grace<'de, D: Deserializer<'de>>(value: D) -> Result<Option<HumanDuration>, D::Error> {
    let time = HumanDuration::deserialize(value)?;
    let wrong = || D::Error::custom("this time must be 32 days at most");
    (time.0 <= TIME_MAX).then_some(Some(time)).ok_or_else(wrong)
}
