//! The scenarios that ship with the program: well-known incidents.

use super::Scenario;
use super::scenario_error::UnknownScenario;
use crate::sim::spelling::nearest;

/// A scenario that ships with the program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Named {
    /// The name for `--scenario`.
    pub name: &'static str,
    /// The text of its file.
    pub text: &'static str,
}

macro_rules! shipped {
    ($($name:literal),* $(,)?) => {
        /// All shipped scenarios.
        pub const NAMED: &[Named] = &[$(Named {
            name: $name,
            text: include_str!(concat!("../scenarios/", $name, ".toml")),
        }),*];
    };
}

shipped!(
    "alarms",
    "back-from-the-dead",
    "begin-sealing",
    "busy-start",
    "copied-identity",
    "deploys",
    "embedded",
    "graphs",
    "handover",
    "jobs",
    "key-rotation",
    "lossy-switch",
    "lying-member",
    "long-life",
    "long-pause",
    "one-way-link",
    "ordinary-days",
    "overloaded-host",
    "partition-30s",
    "partitions",
    "power-cut",
    "quiet",
    "rack-power-loss",
    "restart-storm",
    "routing",
    "services",
    "slow-start",
    "two-sites",
    "untidy-fleets",
    "vm-migration",
);

pub(super) fn find(name: &str) -> Result<Scenario, UnknownScenario> {
    let found = NAMED.iter().find(|named| named.name == name);
    let parsed = found.and_then(|named| Scenario::parse(named.name, named.text).ok());
    parsed.ok_or_else(|| {
        let nearest = nearest(name, NAMED.iter().map(|named| named.name));
        UnknownScenario { name: name.to_owned(), nearest }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: every shipped scenario is legal, and a misspelt name gets a suggestion.
    #[test]
    fn shipped_scenarios_are_legal() {
        for named in NAMED {
            let parsed = Scenario::parse(named.name, named.text);
            assert!(parsed.is_ok(), "{}: {parsed:?}", named.name);
            assert!(parsed.is_ok_and(|scenario| !scenario.title.is_empty()));
        }
        let error = find("long-pauze").expect_err("misspelt");
        assert_eq!(error.nearest, "long-pause");
    }
}
