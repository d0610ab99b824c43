//! The keys of one fault in a scenario file.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::ops::{Range, RangeInclusive};
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer};
use toml::{Spanned, Value};

use super::FaultKind;

/// What is wrong in a scenario file, and at which bytes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::sim) struct Problem {
    pub(in crate::sim) place: Range<usize>,
    pub(in crate::sim) message: String,
}

/// The keys of one fault, as they stand in the file.
///
/// Reading a key that is missing or wrong returns a default value and keeps the problem for
/// [`finish`](Self::finish). So each fault asks for all its keys, and the keys that are left over
/// are misspelt.
#[derive(Debug)]
pub(in crate::sim) struct Keys {
    values: BTreeMap<Spanned<String>, Spanned<Value>>,
    /// The name of the fault.
    name: String,
    /// The place of the name, for problems that concern no single key.
    place: Range<usize>,
    problems: Vec<Problem>,
}

impl Problem {
    pub(in crate::sim) fn new(place: Range<usize>, message: impl Into<String>) -> Self {
        Self { place, message: message.into() }
    }
}

impl Keys {
    /// Returns the kind of fault that the keys describe.
    pub(super) fn kind(&mut self) -> Result<&'static FaultKind, Problem> {
        FaultKind::named(&self.name).map_err(|nearest| {
            let message = format!("unknown fault {:?}; did you mean {nearest:?}?", self.name);
            Problem::new(self.place.clone(), message)
        })
    }

    /// Reads a key that the fault may lack.
    pub(super) fn optional<T: DeserializeOwned>(&mut self, key: &str) -> Option<T> {
        self.placed(key).map(|(_, value)| value)
    }

    /// Reads a length of time.
    pub(super) fn length(&mut self, key: &str) -> Duration {
        self.required(key).map_or_default(|(_, Length(length))| length)
    }

    /// Reads a length of time that must not be zero, because something repeats after it.
    pub(super) fn period(&mut self, key: &str) -> Duration {
        let Some((place, Length(period))) = self.required(key) else { return Duration::ZERO };
        if period < Duration::from_millis(1) {
            self.problems.push(Problem::new(place, "must be at least 1ms"));
        }
        period
    }

    /// Reads a number within `range`.
    pub(super) fn number<T>(&mut self, key: &str, range: RangeInclusive<T>) -> T
    where
        T: DeserializeOwned + Default + Display + PartialOrd,
    {
        let Some((place, number)) = self.required(key) else { return T::default() };
        if !range.contains(&number) {
            let message = format!("must be from {} to {}", range.start(), range.end());
            self.problems.push(Problem::new(place, message));
        }
        number
    }

    /// Reads the share of datagrams that a fault concerns.
    pub(super) fn share(&mut self) -> f64 {
        self.number("share", 0.0..=1.0)
    }

    /// Notes a problem of the fault as a whole.
    pub(super) fn fail(&mut self, message: impl Into<String>) {
        self.problems.push(Problem::new(self.place.clone(), message));
    }

    /// Notes that the fault lacks something.
    pub(super) fn lacks(&mut self, what: &str) {
        self.fail(format!("the fault {:?} needs {what}", self.name));
    }

    /// Reports the first problem. A key that no fault asked for comes first: it is probably a
    /// misspelt one, which is then missing as well.
    pub(super) fn finish(self) -> Result<(), Problem> {
        if let Some(key) = self.values.into_keys().min_by_key(|key| key.span().start) {
            let message = format!("the fault {:?} has no key `{}` here", self.name, key.get_ref());
            return Err(Problem::new(key.span(), message));
        }
        self.problems.into_iter().next().map_or(Ok(()), Err)
    }

    /// Returns true if the file sets this key.
    pub(super) fn has(&self, key: &str) -> bool {
        self.values.contains_key(key)
    }

    fn required<T: DeserializeOwned>(&mut self, key: &str) -> Option<(Range<usize>, T)> {
        if !self.has(key) {
            self.lacks(&format!("`{key}`"));
        }
        self.placed(key)
    }

    fn placed<T: DeserializeOwned>(&mut self, key: &str) -> Option<(Range<usize>, T)> {
        let value = self.values.remove(key)?;
        let place = value.span();
        match value.into_inner().try_into() {
            Ok(value) => Some((place, value)),
            Err(error) => {
                self.problems.push(Problem::new(place, error.message()));
                None
            }
        }
    }
}

impl<'de> Deserialize<'de> for Keys {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut values = BTreeMap::<Spanned<String>, Spanned<Value>>::deserialize(deserializer)?;
        let name =
            values.remove("fault").ok_or_else(|| serde::de::Error::missing_field("fault"))?;
        let place = name.span();
        let name = name.into_inner().try_into().map_err(serde::de::Error::custom)?;
        Ok(Self { values, name, place, problems: Vec::new() })
    }
}

/// A length of time, written like `250ms` or `1m 30s`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::sim) struct Length(pub(in crate::sim) Duration);

impl<'de> Deserialize<'de> for Length {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        humantime::parse_duration(&text).map(Self).map_err(|_| {
            serde::de::Error::custom(format!("{text:?} is not a length of time like 250ms or 1m"))
        })
    }
}
