//! Settings from the environment. `PHI_INTERVAL` means the same as `--interval`.

use std::collections::BTreeSet;
use std::error::Error as _;

use clap::error::{ContextKind, ContextValue};
use clap::{Args, Command, FromArgMatches};
use thiserror::Error;

use super::{Key, Layer, keys};
use crate::api::visible::{quoted, without_controls};

/// Variables of this program that are not settings.
const OTHERS: [&str; 1] = ["PHI_CONFIG"];

/// A variable with an illegal value.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{name}={}: {reason}", quoted(value))]
pub struct EnvError {
    /// The name of the variable.
    pub name: String,
    /// Its value.
    pub value: String,
    /// Why the value is illegal.
    pub reason: String,
}

/// Returns the names that start with `PHI_` but mean nothing to this program, ready for printing.
pub fn unknown_variables(names: impl Iterator<Item = String>) -> Vec<String> {
    let known: BTreeSet<String> = keys().into_iter().map(|key| key.variable).collect();
    let ours: Vec<String> = names.filter(|name| name.starts_with("PHI_")).collect();
    // Kubernetes sets variables for each Service, and one may be called `phi` or `phi-seeds`.
    let is_of_service = |name: &str| {
        let services = ours.iter().filter_map(|name| name.strip_suffix("SERVICE_HOST"));
        let mut rests = services.filter_map(|service| name.strip_prefix(service));
        rests.any(|rest| rest.starts_with("PORT") || rest.starts_with("SERVICE_"))
    };
    let is_known = |name: &str| known.contains(name) || OTHERS.contains(&name);
    let unknown = ours.iter().filter(|name| !is_known(name) && !is_of_service(name));
    unknown.map(|name| without_controls(name)).collect()
}

/// Returns the settings of all variables. An empty variable counts as not set.
pub(super) fn read(variable: impl Fn(&str) -> Option<String>) -> Result<Layer, EnvError> {
    let mut layer = Layer::default();
    for key in keys() {
        if let Some(value) = variable(&key.variable).filter(|value| !value.is_empty()) {
            let read = parse(&key, &value).map_err(|error| EnvError {
                name: key.variable,
                value,
                reason: reason(&error),
            });
            layer = layer.over(read?);
        }
    }
    Ok(layer)
}

/// Reads `value` as the flag of `key` would be read. Commas separate the values of a list.
fn parse(key: &Key, value: &str) -> Result<Layer, clap::Error> {
    let parts: Vec<&str> = if key.is_list { value.split(',').collect() } else { vec![value] };
    let flags = parts.into_iter().map(|part| format!("{}={}", key.flag, part.trim()));
    let command = Layer::augment_args(Command::new("variables").no_binary_name(true));
    Layer::from_arg_matches(&command.try_get_matches_from(flags)?)
}

/// Returns the reason of `error` without the name of the flag.
fn reason(error: &clap::Error) -> String {
    match (error.source(), error.get(ContextKind::ValidValue)) {
        (Some(source), _) => source.to_string(),
        (None, Some(ContextValue::Strings(legal))) => format!("use one of: {}", legal.join(", ")),
        (None, _) => error.kind().to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_variable_cannot_control_the_terminal() {
        let names = ["PHI_\u{1b}[2J".to_owned()];
        assert_eq!(unknown_variables(names.into_iter()), [r"PHI_\u{1b}[2J"]);
    }

    fn layer(name: &str, value: &str) -> Result<Layer, EnvError> {
        read(|asked| (asked == name).then(|| value.to_owned()))
    }

    /// Goal: a misspelt variable is reported.
    #[test]
    fn unknown_variables_are_found() {
        let set = ["PHI_INTERVALL", "PHI_INTERVAL", "PHI_CONFIG", "HOME", "PHI_STATE_DIR"];
        let unknown = unknown_variables(set.into_iter().map(str::to_owned));
        assert_eq!(unknown, ["PHI_INTERVALL"]);
    }

    /// Goal: a variable means what its flag means. An empty one means nothing.
    #[test]
    fn variables_are_read_like_flags() {
        let seeds = layer("PHI_SEEDS", "a:1, 10.0.0.1").expect("legal").seeds.expect("set");
        let seeds: Vec<_> = seeds.iter().map(ToString::to_string).collect();
        assert_eq!(seeds, ["a:1", "10.0.0.1:16180"]);
        assert_eq!(layer("PHI_SEEDS", "").expect("nothing"), Layer::default());
        let plaintext = layer("PHI_INSECURE_PLAINTEXT", "true").expect("legal").insecure_plaintext;
        assert_eq!(plaintext, Some(true));
        let labels = layer("PHI_LABELS", "rack=a, zone=b=c").expect("legal").labels.expect("set");
        let labels: Vec<_> =
            labels.iter().map(|label| (label.key.as_str(), label.value.as_str())).collect();
        assert_eq!(labels, [("rack", "a"), ("zone", "b=c")]);
    }

    /// Goal: an error names the variable, its value and the legal values.
    #[test]
    fn illegal_variables_are_named() {
        for (name, value, reason) in [
            ("PHI_LABELS", "rack", "rack=a"),
            ("PHI_PROFILE", "moon", "use one of: local, lan, wan"),
            ("PHI_INSECURE_PLAINTEXT", "yes", "true, false"),
            ("PHI_OBSERVERS", "-2", "digit"),
            ("PHI_THRESHOLD", "0", "1000000"),
            ("PHI_INTERVAL", "soon", "250ms"),
            ("PHI_BIND", "10.0.0.0/33", "10.0.0.0/24"),
            ("PHI_LOG", "loud", "use off, error"),
        ] {
            let error = layer(name, value).expect_err("illegal").to_string();
            assert!([name, value, reason].iter().all(|part| error.contains(part)), "{error}");
        }
    }

    #[test]
    fn variables_of_a_kubernetes_service_are_not_reported() {
        let unknown = |names: &str| unknown_variables(names.split(' ').map(str::to_owned));
        let pod =
            "PHI_PORT PHI_SERVICE_HOST PHI_PORT_16180_UDP PHI_A_SERVICE_HOST PHI_A_PORT PHI_X";
        assert_eq!(unknown(pod), ["PHI_X"]);
        assert_eq!(unknown("PHI_PORT"), ["PHI_PORT"]);
    }
}
