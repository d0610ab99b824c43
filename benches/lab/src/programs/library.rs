//! Agents over other projects' libraries. The program `phi-lab-agent`, in the folder of this
//! program, runs them.
//!
//! Their settings are in the files of that program.

use std::env;
use std::ffi::OsString;
use std::sync::Arc;

use anyhow::Result;

use super::settings::usual;
use super::{Place, Program, json};
use crate::names::node_name;
use crate::requirements::Refusal;
use crate::results::AgentName;

/// A library, and how `phi-lab-agent` uses it.
pub(super) struct Library {
    name: AgentName,
    subcommand: &'static str,
    version: &'static str,
    configuration: &'static str,
}

pub(super) const FOCA: Library = Library {
    name: AgentName::Foca,
    subcommand: "foca",
    version: "foca 2.0.0",
    configuration: "Config::new_lan(nodes), postcard",
};

pub(super) const CHITCHAT: Library = Library {
    name: AgentName::Chitchat,
    subcommand: "chitchat",
    version: "chitchat 0.13.0",
    configuration: "gossip each second, else defaults: φ > 8, first interval 5 s",
};

pub(super) const MEMBERLIST: Library = Library {
    name: AgentName::Memberlist,
    subcommand: "memberlist",
    version: "memberlist 0.8.5",
    configuration: "Options::lan(): a probe each 500 ms",
};

pub(super) fn find(library: &Library) -> Result<Program> {
    let path = env::current_exe()?.with_file_name("phi-lab-agent");
    if !path.is_file() {
        let advice = format!(
            "cannot find {}: build it with cargo build --release -p phi-lab --features rivals",
            path.display()
        );
        return Err(Refusal::NoOtherAgent(advice).into());
    }
    let Library { name, subcommand, version, configuration } = *library;
    Ok(Program {
        name,
        path,
        subcommand,
        arguments,
        parse: json::parse,
        version: version.to_owned(),
        configuration,
        is_phi: false,
        setting: usual(name),
        growth: Arc::default(),
    })
}

fn arguments(place: &Place<'_>) -> Vec<OsString> {
    let mut arguments: Vec<OsString> = Vec::new();
    let mut add = |flag: &str, value: String| arguments.extend([flag.into(), value.into()]);
    add("--name", node_name(place.node));
    add("--bind", place.bind.to_string());
    add("--nodes", place.nodes.to_string());
    for seed in place.seeds {
        add("--seed", seed.to_string());
    }
    arguments
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the results name the versions that are built.
    #[test]
    fn versions_are_those_of_the_lock_file() {
        let lock = include_str!("../../../../Cargo.lock");
        for Library { version, .. } in [FOCA, CHITCHAT, MEMBERLIST] {
            let (name, version) = version.split_once(' ').expect("a name and a version");
            let entry = format!("name = \"{name}\"\nversion = \"{version}\"\n");
            assert!(lock.contains(&entry), "{name}");
        }
    }
}
