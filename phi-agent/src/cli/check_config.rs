//! `phi check-config`: prints the settings that would be used, and where each comes from.

mod socket_group;

use std::path::PathBuf;

use phi_node::internal::wire::Interval;

use super::exit::{self, Exit};
use super::path_or_nothing;
use super::sources::{ignored_variables, sources};
use crate::api::listener::ApiListener;
use crate::settings::{
    Bind, HumanDuration, Key, Layer, ModelName, Settings, Sources, Surroundings, keys,
};

/// The column of the origins, for lines that are not longer.
const ORIGIN_COLUMN: usize = 40;

#[derive(Debug, clap::Args)]
pub(super) struct CheckConfigArgs {
    /// Config file to validate (TOML) [default: /etc/phi/phi.toml, if it exists]
    #[arg(value_name = "FILE", env = "PHI_CONFIG", value_parser = path_or_nothing())]
    file: Option<PathBuf>,

    /// Print the value and source of each setting as JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    flags: Layer,
}

pub(super) fn run(args: CheckConfigArgs) -> Exit {
    match text(args) {
        Ok(text) => {
            for name in ignored_variables() {
                exit::warn(&format!("{name} is ignored: unknown setting. See phi run --help"));
            }
            exit::print(&text)
        }
        Err(exit) => exit,
    }
}

fn text(args: CheckConfigArgs) -> Result<String, Exit> {
    let sources = sources(args.file.as_ref(), args.flags)?;
    let settings = sources.resolve(&Surroundings::here())?;
    ApiListener::check_path(&settings.socket).map_err(|error| {
        Exit::BadSettings(format!("{}: {error}", sources.origin("socket", &settings)))
    })?;
    socket_group::check(&sources, &settings)?;
    for warning in &settings.warnings {
        exit::warn(warning);
    }
    let failed = |error: &dyn std::error::Error| Exit::Failed(error.to_string());
    if args.json {
        let json = json(&sources, &settings).map_err(|error| failed(&error))?;
        let json = serde_json::to_string_pretty(&json).map_err(|error| failed(&error))?;
        return Ok(json + "\n");
    }
    let values = toml::Table::try_from(&settings.values).map_err(|error| failed(&error))?;
    let line = |key: &Key| {
        let origin = sources.origin(&key.name, &settings);
        match values.get(&key.name) {
            Some(value) => {
                let setting = format!("{} = {value}", key.name);
                format!("{setting:ORIGIN_COLUMN$} # {origin}\n")
            }
            None => format!("# {}: {} ({origin})\n", key.name, describe_unset(key, &settings)),
        }
    };
    let (set, unset): (Vec<Key>, Vec<Key>) =
        keys().into_iter().partition(|key| values.contains_key(&key.name));
    let services = values.get("services").and_then(toml::Value::as_table).into_iter().flatten();
    let services = services.map(|(name, value)| {
        format!("services.{name:?} = {value} # {}\n", sources.origin_of_service(name))
    });
    let lines: String =
        set.iter().map(line).chain(services).chain(unset.iter().map(line)).collect();
    let patience = format!(
        "# Another member with this interval can be accused after {} of silence (tolerate-pause \
         and 1.25 intervals).\n\
         # If this host pauses, set tolerate-pause on all other hosts, because they judge it.\n",
        settings.patience
    );
    let is_addr = settings.values.bind.as_ref().is_none_or(Bind::is_addr);
    let bind = format!("# On this host, the agent listens on {}.\n", settings.options.bind);
    let both = "# Without bind and advertise, the agent listens on all IPv6 addresses, too.\n";
    let both = if settings.options.dual_stack { both } else { "" };
    let cap = threshold_cap(&settings).unwrap_or_default();
    Ok(lines + &patience + &cap + if is_addr { both } else { &bind })
}

/// Says how far the threshold can delay an accusation, if the operator has set one. In other
/// systems, a higher one tolerates ever longer pauses.
fn threshold_cap(settings: &Settings) -> Option<String> {
    if settings.values.threshold.is_none() && settings.values.false_alarms_per_day.is_none() {
        return None;
    }
    let interval = Interval::new(settings.options.interval)?;
    let cap = HumanDuration(settings.options.detection.silence_max(interval));
    Some(format!(
        "# No threshold delays that beyond {cap}. To tolerate longer pauses, set tolerate-pause on \
         all hosts.\n"
    ))
}

/// Describes a setting without a value of its own: its value depends on the watched member, or on
/// other settings.
fn describe_unset(key: &Key, settings: &Settings) -> String {
    let normal = settings.values.model == Some(ModelName::Normal);
    match key.name.as_str() {
        "threshold" if settings.values.false_alarms_per_day.is_some() => {
            "follows from false-alarms-per-day".to_owned()
        }
        "threshold" => if normal { "8" } else { "2" }.to_owned(),
        "tolerate-pause" => {
            format!("{} intervals of each member", settings.profile().tolerated_intervals())
        }
        "window" | "min-std-dev" | "acceptable-pause" if !normal => {
            "only for model = \"normal\"".to_owned()
        }
        _ => key.default.clone().unwrap_or_else(|| "not set".to_owned()),
    }
}

fn json(sources: &Sources, settings: &Settings) -> serde_json::Result<serde_json::Value> {
    let values = serde_json::to_value(&settings.values)?;
    let entry = |name: String| {
        let value = values.get(&name).cloned().unwrap_or_default();
        let origin = sources.origin(&name, settings).to_string();
        (name, serde_json::json!({ "value": value, "from": origin }))
    };
    let services = settings.values.services.as_ref().map(|_| "services".to_owned());
    let names = keys().into_iter().map(|key| key.name).chain(services);
    Ok(serde_json::Value::Object(names.map(entry).collect()))
}
