//! Which services make up a list: one name, or all names that begin alike.

use std::fmt;
use std::str::FromStr;

use serde::Deserialize;
use thiserror::Error;

use crate::ident::{Name, ParseNameError};

/// `web`, or a pattern such as `web-*`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
#[expect(clippy::exhaustive_enums, reason = "only the program uses it")]
pub enum Selector {
    Name(Name),
    /// What a pattern has before its `*`.
    Prefix(Name),
}

/// The name of one service, where a pattern would be a likely mistake.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct OneService(pub Name);

/// Why a text selects no service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum SelectorError {
    #[error(transparent)]
    Name(#[from] ParseNameError),
    #[error("a pattern is the start of a name and then one `*`, such as web-*")]
    Pattern,
    #[error("this takes no pattern; only `phi available` and /v1/available do")]
    NoPatternHere,
}

impl Selector {
    pub(crate) fn matches(&self, service: &Name) -> bool {
        match self {
            Self::Name(name) => service == name,
            Self::Prefix(prefix) => service.as_str().starts_with(prefix.as_str()),
        }
    }

    #[must_use]
    pub const fn is_pattern(&self) -> bool {
        matches!(self, Self::Prefix(_))
    }
}

impl FromStr for Selector {
    type Err = SelectorError;

    fn from_str(text: &str) -> Result<Self, SelectorError> {
        match text.split_once('*') {
            None => Ok(Self::Name(text.parse()?)),
            Some((prefix, "")) if !prefix.is_empty() => Ok(Self::Prefix(prefix.parse()?)),
            Some(_) => Err(SelectorError::Pattern),
        }
    }
}

impl FromStr for OneService {
    type Err = SelectorError;

    fn from_str(text: &str) -> Result<Self, SelectorError> {
        if text.contains('*') {
            return Err(SelectorError::NoPatternHere);
        }
        Ok(Self(text.parse()?))
    }
}

impl TryFrom<String> for Selector {
    type Error = SelectorError;

    fn try_from(text: String) -> Result<Self, SelectorError> {
        text.parse()
    }
}

impl TryFrom<String> for OneService {
    type Error = SelectorError;

    fn try_from(text: String) -> Result<Self, SelectorError> {
        text.parse()
    }
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Name(name) => write!(f, "{name}"),
            Self::Prefix(prefix) => write!(f, "{prefix}*"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_final_star_matches_other_names() {
        let matched = |text: &str| {
            let selector: Selector = text.parse().unwrap();
            assert_eq!(selector.to_string(), text);
            let names = ["web", "web-", "web-1", "webmail", "my-web-1", "Web-1"].into_iter();
            names.filter(|name| selector.matches(&name.parse().unwrap())).collect::<Vec<_>>()
        };
        assert_eq!(matched("web"), ["web"]);
        assert_eq!(matched("web-*"), ["web-", "web-1"]);
        for wrong in ["*", "*-1", "web-**", "w*b"] {
            assert_eq!(wrong.parse::<Selector>(), Err(SelectorError::Pattern), "{wrong}");
        }
        assert_eq!("a b*".parse::<Selector>(), Err(ParseNameError.into()));
    }
}
