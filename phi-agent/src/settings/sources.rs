//! The sources of settings, and the origin of each value.

use std::collections::BTreeSet;
use std::fmt;
use std::path::{Path, PathBuf};

use phi_node::internal::proto::Profile;
use thiserror::Error;

use super::config_file::{self, KeyPositions};
use super::{
    EnvError, Layer, ReadError, Settings, SettingsError, Surroundings, environment, keys, warnings,
};

/// The config file of a host. It is read if no other one is named.
pub const FILE_DEFAULT: &str = "/etc/phi/phi.toml";

/// The settings of each source. Flags take precedence over variables, and variables over the file.
#[derive(Clone, Debug, Default)]
pub struct Sources {
    flags: Layer,
    env: Layer,
    file: Layer,
    places: KeyPositions,
}

/// The origin of a value.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Origin {
    /// A flag of the command line.
    Flag(String),
    /// A variable of the environment.
    Variable(String),
    /// A key of the config file.
    File {
        /// The file.
        path: PathBuf,
        /// The line, from 1.
        line: usize,
        /// The column in characters, from 1.
        column: usize,
    },
    /// The profile. No source sets the value itself.
    Profile(Profile),
    /// The default of the program.
    Default,
}

/// Settings that no agent can run with, and their origins.
#[derive(Debug, Error)]
pub struct SourcedError {
    /// What is wrong.
    #[source]
    error: SettingsError,
    /// The keys involved that a source has set, with their origins.
    set: Vec<(&'static str, Origin)>,
}

impl Sources {
    /// Returns sources with only the flags.
    #[must_use]
    pub fn of(flags: Layer) -> Self {
        Self { flags, ..Self::default() }
    }

    /// Adds the variables `PHI_…`. The function `variable` returns the value of a name.
    ///
    /// # Errors
    ///
    /// [`EnvError`] names a variable with an illegal value.
    pub fn over_env(self, variable: impl Fn(&str) -> Option<String>) -> Result<Self, EnvError> {
        Ok(Self { env: environment::read(variable)?, ..self })
    }

    /// Adds the config file at `path`, and the services in the directory `services.d` next to it.
    ///
    /// # Errors
    ///
    /// [`ReadError`] names the file, and the line and column of the mistake.
    pub fn over_file(self, path: &Path) -> Result<Self, ReadError> {
        let (file, places) = config_file::read(path)?;
        Ok(Self { file, places, ..self })
    }

    /// Adds only the directory `services.d` next to `path`, for a host without a config file.
    pub(crate) fn over_dir_of(mut self, path: &Path) -> Result<Self, ReadError> {
        config_file::add_dir(path, &mut self.file, &mut self.places)?;
        Ok(self)
    }

    /// Returns the settings of all sources together.
    ///
    /// # Errors
    ///
    /// [`SourcedError`] when a setting is illegal, or when two contradict each other.
    pub fn resolve(&self, surroundings: &Surroundings) -> Result<Settings, SourcedError> {
        let layer = self.layer();
        let mut settings = Settings::resolve(layer.clone(), surroundings).map_err(|error| {
            let set = |key| Some((key, self.set_by(key)?));
            let set = error.keys().into_iter().filter_map(set).collect();
            SourcedError { error, set }
        })?;
        let doubtful = warnings::all(&layer, &settings).into_iter().map(|(key, text)| {
            let origin = self.set_by(key).map_or_default(|origin| format!("{origin}: "));
            format!("{origin}{key}: {text}")
        });
        let services = layer.services.iter().flat_map(|it| it.warnings(&surroundings.addrs));
        let services = services.map(|(name, text)| {
            format!("{}: services.{name}: {text}", self.origin_of_service(name.as_str()))
        });
        settings.warnings = doubtful.chain(services).chain(self.places.warnings()).collect();
        Ok(settings)
    }

    /// Returns what the sources set, without defaults.
    pub(crate) fn layer(&self) -> Layer {
        self.flags.clone().over(self.env.clone()).over(self.file.clone())
    }

    /// Returns the origin of the value that `key` has in `settings`.
    #[must_use]
    pub fn origin(&self, key: &str, settings: &Settings) -> Origin {
        let unset = || match key {
            "interval" | "tolerate-pause" => Origin::Profile(settings.profile()),
            _ => Origin::Default,
        };
        self.set_by(key).unwrap_or_else(unset)
    }

    /// Returns where the service `name` is declared.
    pub(crate) fn origin_of_service(&self, name: &str) -> Origin {
        let place = self.places.of_service(name);
        place.map_or(Origin::Default, |(path, (line, column))| Origin::File {
            path: path.to_owned(),
            line,
            column,
        })
    }

    /// Returns the source that sets `key`.
    fn set_by(&self, key: &str) -> Option<Origin> {
        let names = || keys().into_iter().find(|known| known.name == key);
        if set_keys(&self.flags).contains(key) {
            return names().map(|key| Origin::Flag(key.flag));
        }
        if set_keys(&self.env).contains(key) {
            return names().map(|key| Origin::Variable(key.variable));
        }
        let (path, (line, column)) = self.places.of(key)?;
        Some(Origin::File { path: path.to_owned(), line, column })
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Flag(name) | Self::Variable(name) => f.write_str(name),
            Self::File { path, line, column } => {
                write!(f, "{}:{line}:{column}", path.display())
            }
            Self::Profile(profile) => write!(f, "profile {}", profile.as_str()),
            Self::Default => f.write_str("default"),
        }
    }
}

impl SourcedError {
    /// Returns whether this host has no address for `bind`, which may change.
    pub(crate) const fn lacks_addr(&self) -> bool {
        matches!(self.error, SettingsError::NoAddr(_))
    }
}

impl fmt::Display for SourcedError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let in_file = self.set.iter().find(|(_, origin)| matches!(origin, Origin::File { .. }));
        if let Some((_, place)) = in_file {
            write!(f, "{place}: ")?;
        }
        write!(f, "{}", self.error)?;
        let set = self.set.iter().map(|(key, origin)| format!("{key} is set by {origin}"));
        let set = set.collect::<Vec<_>>().join(", ");
        if set.is_empty() { Ok(()) } else { write!(f, " ({set})") }
    }
}

/// Returns the keys that have a value in `layer`.
fn set_keys(layer: &Layer) -> BTreeSet<String> {
    toml::Table::try_from(layer).map_or_default(|table| table.keys().cloned().collect())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn surroundings() -> Surroundings {
        let state_dir = Some("/var/lib/phi".into());
        Surroundings { hostname: "web1".into(), state_dir, ..Surroundings::default() }
    }

    /// Returns the three sources, and the path of the file.
    fn sources(flags: &str, env: (&str, &str), file: &str) -> (Sources, String) {
        let on_disk = tempfile::NamedTempFile::new().expect("a temporary file");
        fs::write(on_disk.path(), file).expect("writable");
        let flags = toml::from_str(flags).expect("legal by itself");
        let sources = Sources::of(flags)
            .over_env(|asked| (asked == env.0).then(|| env.1.to_owned()))
            .expect("legal by itself")
            .over_file(on_disk.path());
        (sources.expect("legal by itself"), on_disk.path().display().to_string())
    }

    /// Goal: each value has the flag, the variable, the line, the profile or the default that it
    /// comes from.
    #[test]
    fn each_value_has_its_origin() {
        let file = "# ours\nthreshold = 5\n  members-max = 9\n[labels]\nrack = 'a'\n";
        let (sources, path) =
            sources("threshold = 6\nseeds = ['a:1']", ("PHI_OBSERVERS", "6"), file);
        let settings = sources.resolve(&surroundings()).expect("legal");
        let origin = |key| sources.origin(key, &settings).to_string();
        assert_eq!(origin("threshold"), "--threshold");
        assert_eq!(origin("seeds"), "--seed");
        assert_eq!(origin("observers"), "PHI_OBSERVERS");
        assert_eq!(origin("members-max"), format!("{path}:3:3"));
        assert_eq!(origin("labels"), format!("{path}:4:2"));
        assert_eq!(
            [origin("interval"), origin("tolerate-pause"), origin("bind")],
            ["profile lan", "profile lan", "default"]
        );
    }

    /// Goal: if two sources contradict each other, the error names both keys and both places.
    #[test]
    fn contradictions_name_both_places() {
        let (mixed, path) = sources("", ("PHI_INTERVAL", "4s"), "\ntolerate-pause = '2s'");
        let error = mixed.resolve(&surroundings()).expect_err("one lost heartbeat").to_string();
        assert!(
            error.starts_with(&format!("{path}:2:1: tolerate-pause and interval: ")),
            "{error}"
        );
        assert!(error.contains("interval is set by PHI_INTERVAL"), "{error}");
        assert!(error.contains("set tolerate-pause to 3s or more"), "{error}");
        let (flags, _) = sources("observers = 3", ("", ""), "");
        let error = flags.resolve(&surroundings()).expect_err("odd").to_string();
        assert!(error.starts_with("observers: "), "{error}");
        assert!(error.ends_with("(observers is set by --observers)"), "{error}");
        let (env, _) = sources("", ("PHI_INTERVAL", "0s"), "");
        let error = env.resolve(&surroundings()).expect_err("no time").to_string();
        assert!(error.contains("10ms to 1h") && error.contains("PHI_INTERVAL"), "{error}");
    }

    /// Goal: all names of a setting, and its default, follow from its field.
    #[test]
    fn names_follow_from_the_fields() {
        let keys = keys();
        let named = |name: &str| keys.iter().find(|key| key.name == name).expect("a key").clone();
        let seeds = named("seeds");
        assert_eq!((seeds.flag.as_str(), seeds.variable.as_str()), ("--seed", "PHI_SEEDS"));
        assert_eq!((seeds.is_list, seeds.default), (true, None));
        let window = named("members-max");
        assert_eq!(
            (window.flag.as_str(), window.variable.as_str()),
            ("--members-max", "PHI_MEMBERS_MAX")
        );
        assert_eq!((window.is_list, window.default.as_deref()), (false, Some("10000")));
    }
}
