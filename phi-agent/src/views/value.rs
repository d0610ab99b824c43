//! Values that several documents have: times, lengths, ids and labels.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use phi_core::Timestamp;
use phi_node::ident::Name;
use phi_node::internal::driver::clock;
use phi_node::internal::wire::Labels;
use serde::{Deserialize, Serialize};

/// The fewest digits of an id that may stand for all 32. They distinguish a few members.
const ID_DIGITS_MIN: usize = 8;

/// Returns the digits of an id that are shown to people.
pub(crate) fn short_id(id: &str) -> &str {
    id.get(..ID_DIGITS_MIN).unwrap_or(id)
}

/// Returns a name for people, with the start of the id that tells it from its namesakes.
pub(crate) fn with_id(name: &str, id: Option<&str>) -> String {
    id.map_or_else(|| name.to_owned(), |id| format!("{name} ({})", short_id(id)))
}

/// Returns whether a person can mean this id: all of it, or enough of its first digits.
pub(crate) fn is_id(text: &str, id: &str) -> bool {
    text.len() >= ID_DIGITS_MIN && id.starts_with(&text.to_ascii_lowercase())
}

/// A time of `CLOCK_MONOTONIC`, written as a string with its nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct MonoNs(pub Timestamp);

impl From<MonoNs> for String {
    fn from(time: MonoNs) -> Self {
        time.0.as_nanos().to_string()
    }
}

impl TryFrom<String> for MonoNs {
    type Error = std::num::ParseIntError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse().map(|nanos| Self(Timestamp::from_nanos(nanos)))
    }
}

pub(crate) fn label_table(labels: &Labels) -> BTreeMap<Name, String> {
    labels.iter().map(|(key, value)| (key.clone(), value.to_owned())).collect()
}

/// Returns the wall-clock time of `then`, for people.
pub(crate) fn wall(then: Timestamp) -> String {
    wall_before(then, Duration::ZERO)
}

/// Returns the wall-clock time that was `ago` before `then`. The host may have started since.
pub(crate) fn wall_before(then: Timestamp, ago: Duration) -> String {
    let wall = clock::wall_time(then);
    let wall = wall.checked_sub(ago).filter(|wall| *wall > SystemTime::UNIX_EPOCH);
    humantime::format_rfc3339_millis(wall.unwrap_or(SystemTime::UNIX_EPOCH)).to_string()
}

/// Returns the wall-clock time that lies `left` after `then`.
pub(crate) fn wall_after(then: Timestamp, left: Duration) -> String {
    let wall = clock::wall_time(then).checked_add(left).unwrap_or(SystemTime::UNIX_EPOCH);
    humantime::format_rfc3339_millis(wall).to_string()
}

/// Returns a Unix time (ms) in the same form, unless it is beyond any calendar.
pub(crate) fn wall_at(unix_ms: u64) -> Option<String> {
    let time = jiff::Timestamp::from_millisecond(unix_ms.try_into().ok()?).ok()?;
    Some(format!("{time:.3}"))
}

/// Returns `length` in seconds, rounded to microseconds, because more digits are only noise.
pub(crate) fn seconds(length: Duration) -> f64 {
    (length.as_secs_f64() * 1e6).round() / 1e6
}
