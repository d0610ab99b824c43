//! The names of each setting: its key, its flag and its variable.

use clap::{Arg, ArgAction, Args};

use super::Layer;

/// How a setting is called in each source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Key {
    /// Its name in the file, such as `interval`.
    pub name: String,
    /// Its flag, such as `--interval`.
    pub flag: String,
    /// Its variable, such as `PHI_INTERVAL`.
    pub variable: String,
    /// What it does, without the default.
    pub help: String,
    /// Its default according to the help text.
    pub default: Option<String>,
    /// Whether it can have several values.
    pub is_list: bool,
}

/// Returns the names of all settings, in the order of the help text.
#[must_use]
pub fn keys() -> Vec<Key> {
    let command = Layer::augment_args(clap::Command::new("run"));
    command.get_arguments().map(key).collect()
}

fn key(arg: &Arg) -> Key {
    let name = arg.get_id().as_str();
    let text = arg.get_help().map_or_default(ToString::to_string);
    let (help, default) = match text.split_once(" [default: ") {
        Some((help, default)) => (help, default.strip_suffix(']')),
        None => (text.as_str(), None),
    };
    Key {
        name: name.replace('_', "-"),
        flag: format!("--{}", arg.get_long().unwrap_or(name)),
        variable: format!("PHI_{}", name.to_uppercase()),
        help: help.to_owned(),
        default: default.map(str::to_owned),
        is_list: matches!(arg.get_action(), ArgAction::Append),
    }
}

/// Returns the names of all settings that differ between two layers.
#[must_use]
pub fn changed_keys(old: &Layer, new: &Layer) -> Vec<String> {
    // Written settings hide the values of headers, so services are compared as they are.
    let services = (old.services != new.services).then(|| "services".to_owned());
    let [old, new] = [old, new].map(|layer| toml::Table::try_from(layer).unwrap_or_default());
    let names = keys().into_iter().map(|key| key.name);
    names.filter(|name| old.get(name) != new.get(name)).chain(services).collect()
}
