//! Settings that an agent can run with: complete, legal and without contradictions.

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use phi_node::internal::driver::{Options, Seed, reaches};
use phi_node::internal::proto::{CONFIRMATION_WAIT, Profile, SEEDS_MAX};
use phi_node::internal::services::{Declared, DeclaredJob};
use phi_node::internal::wire::Interval;

use super::{
    HumanDuration, Layer, LogFormat, LogLevels, ModelName, Services, SettingsError, Surroundings,
};

/// Settings that an agent can run with.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Settings {
    /// Each setting with its value. `None` means that the value depends on the watched member.
    pub values: Layer,
    /// The options to start the agent with.
    pub options: Options,
    /// The socket for local commands.
    pub socket: PathBuf,
    /// How long this agent may be away after SIGTERM. `None` means that it leaves permanently.
    pub away_on_stop: Option<Duration>,
    /// How long a member with the interval of this agent must be silent before that counts.
    pub patience: HumanDuration,
    /// Values that are legal, but probably mistakes. [`Sources`](super::Sources) finds them.
    pub(crate) warnings: Vec<String>,
    /// The declared jobs, with the ids that their users have now.
    pub(crate) jobs: Vec<DeclaredJob>,
}

impl Settings {
    /// Returns the settings of `layer`, completed with the defaults for `surroundings`.
    ///
    /// # Errors
    ///
    /// [`SettingsError`] when a setting is illegal, or when two contradict each other.
    pub fn resolve(layer: Layer, surroundings: &Surroundings) -> Result<Self, SettingsError> {
        check_pairs(&layer)?;
        let names_no_addr = layer.bind.is_none() && layer.advertise.is_none();
        let mut values = layer;
        let options = values.complete(surroundings)?;
        let patience = patience(&options)?;
        if options.seeds.len() > SEEDS_MAX {
            return Err(SettingsError::Seeds(options.seeds.len()));
        }
        check_addrs(&options)?;
        options.check_reach().map_err(SettingsError::Plaintext)?;
        let socket = values.socket.get_or_insert_with(|| surroundings.socket.clone()).clone();
        let away_on_stop = values.away_on_stop.map(|away| away.0).filter(|away| !away.is_zero());
        let dual_stack = names_no_addr && !options.keys.is_empty();
        let options = Options { dual_stack, confirmation_wait: CONFIRMATION_WAIT, ..options };
        let jobs = values.services.as_ref().map_or_default(Services::jobs);
        Ok(Self { values, options, socket, away_on_stop, patience, warnings: Vec::new(), jobs })
    }

    /// Returns what the log contains.
    #[must_use]
    pub fn log_levels(&self) -> LogLevels {
        self.values.log.clone().unwrap_or_default()
    }

    /// Returns the services that the agent checks itself.
    pub(crate) fn services(&self) -> Vec<Declared> {
        self.values.services.as_ref().map_or_default(Services::declared)
    }

    /// Returns the format of the log.
    #[must_use]
    pub fn log_format(&self) -> LogFormat {
        self.values.log_format.unwrap_or_default()
    }

    /// Returns the profile.
    #[must_use]
    pub fn profile(&self) -> Profile {
        self.values.profile.unwrap_or_default().into()
    }
}

/// Checks that no two settings of `set` exclude each other.
fn check_pairs(set: &Layer) -> Result<(), SettingsError> {
    if set.threshold.is_some() && set.false_alarms_per_day.is_some() {
        return Err(SettingsError::ThresholdTwice);
    }
    if let (Some(observers), Some(members_max)) = (set.observers, set.members_max)
        && observers > members_max
    {
        return Err(SettingsError::Observers { observers, members_max });
    }
    let of_normal = [
        ("window", set.window.is_some()),
        ("min-std-dev", set.min_std_dev.is_some()),
        ("acceptable-pause", set.acceptable_pause.is_some()),
    ];
    match of_normal.into_iter().find(|(_, is_set)| *is_set) {
        Some((key, _)) if set.model != Some(ModelName::Normal) => {
            Err(SettingsError::NotNormal { key })
        }
        Some(_) | None => Ok(()),
    }
}

/// Returns how long a member with the interval of this agent must be silent before that counts.
///
/// One lost heartbeat must not be enough, so less than two intervals is an error.
fn patience(options: &Options) -> Result<HumanDuration, SettingsError> {
    let length = HumanDuration(options.interval);
    let interval = Interval::new(options.interval).ok_or(SettingsError::Interval(length))?;
    let patience = HumanDuration(options.detection.patience(interval));
    if patience.0 >= options.interval * 2 {
        return Ok(patience);
    }
    // The patience is the tolerated pause and 1.25 intervals. So 0.75 intervals are missing to two.
    let least = HumanDuration(options.interval * 3 / 4);
    Err(SettingsError::Patience { patience, interval: length, least })
}

/// Checks that this agent and the others can reach each other at these addresses.
fn check_addrs(options: &Options) -> Result<(), SettingsError> {
    let bind = options.bind;
    if options.advertise.is_some_and(|advertise| advertise.is_ipv4() != bind.is_ipv4()) {
        return Err(SettingsError::Family);
    }
    let seeds = options.seeds.iter().filter_map(Seed::addr);
    let beyond = |addr: &SocketAddr| addr.is_ipv4() == bind.is_ipv4() && !reaches(bind, *addr);
    if let Some(seed) = seeds.clone().find(beyond) {
        return Err(SettingsError::SeedBeyondLoopback { seed, bind });
    }
    // To listen on all addresses of this host is fine.
    let listens = (!bind.ip().is_unspecified()).then_some(("bind", bind));
    let advertised = options.advertise.map(|addr| ("advertise", addr));
    let named = advertised.into_iter().chain(seeds.map(|addr| ("seeds", addr))).chain(listens);
    for (key, addr) in named {
        if let Some(problem) = problem_of(addr.ip()) {
            return Err(SettingsError::Unusable { key, addr, problem });
        }
    }
    Ok(())
}

/// Returns why `ip` is not the address of one host that all members can send to.
fn problem_of(ip: IpAddr) -> Option<&'static str> {
    let link_local = matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local());
    let broadcast = matches!(ip, IpAddr::V4(ip) if ip.is_broadcast());
    if ip.is_unspecified() {
        Some("means all addresses of a host")
    } else if ip.is_multicast() || broadcast {
        Some("is an address of many hosts")
    } else if link_local {
        Some("is link-local: it means another host on each network link")
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use phi_node::internal::driver::LocalAddr;

    use super::super::config_file::parse;
    use super::*;

    fn surroundings() -> Surroundings {
        Surroundings {
            hostname: "web 1".into(),
            socket: "/run/phi.sock".into(),
            state_dir: Some("/var/lib/phi".into()),
            keys: "/nonexistent".into(),
            addrs: vec![LocalAddr { interface: "eth0".into(), ip: [10, 0, 0, 7].into() }],
        }
    }

    fn resolve(text: &str) -> Result<Settings, SettingsError> {
        Settings::resolve(parse(text).expect("legal by itself"), &surroundings())
    }

    fn error_of(text: &str) -> String {
        resolve(text).expect_err("illegal").to_string()
    }

    /// Goal: without any setting, an agent listens on loopback, with a legal name and its paths.
    #[test]
    fn defaults_are_complete() {
        let settings = resolve("").expect("legal");
        assert_eq!(settings.options.bind.to_string(), "127.0.0.1:16180");
        assert_eq!(settings.options.name.as_str(), "web-1");
        assert_eq!(settings.options.state_dir, Some("/var/lib/phi".into()));
        assert_eq!(settings.socket, PathBuf::from("/run/phi.sock"));
        let homeless = Surroundings { state_dir: None, ..surroundings() };
        let error = Settings::resolve(Layer::default(), &homeless).expect_err("no home");
        assert!(error.to_string().contains("state-dir"), "{error}");
    }

    /// Goal: each illegal setting and each contradiction is an error that names its keys.
    #[test]
    fn illegal_settings_name_their_keys() {
        for (text, keys) in [
            ("interval = '0s'", &["interval", "10ms"][..]),
            ("interval = '2h'", &["interval", "1h"]),
            ("tolerate-pause = '700ms'", &["tolerate-pause", "interval", "750ms or more"]),
            ("tolerate-pause = '0s'", &["tolerate-pause", "interval", "1s 250ms"]),
            ("profile = 'wan'\ntolerate-pause = '2s'", &["tolerate-pause", "two intervals of 3s"]),
            ("observers = 3", &["observers", "even number"]),
            ("observers = 0", &["observers", "even"]),
            ("observers = 18", &["observers", "16"]),
            ("observers = 6\nmembers-max = 5", &["observers", "members-max"]),
            ("labels = { a = \"x\\ny\" }", &["labels", "control characters"]),
            ("model = 'normal'\nwindow = 0", &["window", "8192"]),
            ("model = 'normal'\nmin-std-dev = '0s'", &["min-std-dev"]),
            ("model = 'normal'\nacceptable-pause = '1y'", &["acceptable-pause"]),
            ("window = 100", &["window", "model", "normal"]),
            ("min-std-dev = '1s'", &["min-std-dev", "model", "normal"]),
            ("threshold = 3\nfalse-alarms-per-day = 1", &["threshold", "false-alarms-per-day"]),
            ("false-alarms-per-day = 0", &["false-alarms-per-day", "0"]),
            ("false-alarms-per-day = 100", &["false-alarms-per-day", "24"]),
            ("away-on-stop = '2d'", &["away-on-stop", "1day"]),
            ("members-max = 0", &["members-max", "10000"]),
            ("advertise = '::1'", &["advertise", "bind"]),
            ("bind = '10.0.0.1:7'", &["bind", "insecure-plaintext"]),
            ("bind = '[::]:7'", &["bind", "insecure-plaintext"]),
            ("bind = '10.0.0.0/24'", &["bind", "insecure-plaintext", "10.0.0.7"]),
            ("bind = '10.9.0.0/24'", &["bind", "10.9.0.0/24"]),
            ("bind = 'eth9'", &["bind", "eth9"]),
            ("seeds = ['10.0.0.1']", &["seeds", "10.0.0.1:16180", "bind", "127.0.0.1:16180"]),
            ("seeds = ['0.0.0.0']", &["seeds", "bind"]),
            ("advertise = '0.0.0.0'", &["advertise", "all addresses"]),
            ("advertise = '224.0.0.1:7'", &["advertise", "many hosts"]),
            ("bind = '[fe80::1]:7'", &["bind", "link-local"]),
        ] {
            let error = error_of(text);
            assert!(keys.iter().all(|key| error.contains(key)), "{text}: {error}");
        }
        let long = format!("labels = {{ a = '{}' }}", "x".repeat(256));
        assert!(error_of(&long).contains("257"), "{}", error_of(&long));
        let many = (0..9).fold(String::new(), |text, key| text + &format!("labels.k{key} = ''\n"));
        assert!(error_of(&many).contains("labels: 9"), "{}", error_of(&many));
        let seeds = format!("seeds = [{}]", "'a', ".repeat(SEEDS_MAX + 1));
        assert!(error_of(&seeds).contains("seeds"));
    }

    /// Goal: a profile sets the interval and the patience, unless other settings do.
    #[test]
    fn other_settings_take_precedence_over_the_profile() {
        for (text, interval, patience) in [
            ("", "1s", "3s 250ms"),
            ("profile = 'lan'", "1s", "3s 250ms"),
            ("profile = 'local'", "200ms", "1s 250ms"),
            ("profile = 'wan'", "3s", "12s 750ms"),
            ("profile = 'wan'\ninterval = '1s'", "1s", "4s 250ms"),
            ("profile = 'local'\ntolerate-pause = '3s'", "200ms", "3s 250ms"),
        ] {
            let settings = resolve(text).expect("legal");
            let found = [HumanDuration(settings.options.interval), settings.patience];
            assert_eq!(found.map(|length| length.to_string()), [interval, patience], "{text}");
        }
    }

    /// Goal: values at the edge of their range are legal.
    #[test]
    fn limits_are_legal() {
        for text in [
            "tolerate-pause = '750ms'",
            "observers = 2\nmembers-max = 2",
            "observers = 16",
            "members-max = 3",
            "labels = { rack = 'a', zone = '' }",
        ] {
            assert!(resolve(text).is_ok(), "{text}");
        }
    }

    /// Goal: a flag replaces the value of the file, and other keys of the file stay.
    #[test]
    fn layers_cover_each_other_key_by_key() {
        let flags = parse("interval = '2s'").expect("legal");
        let file = parse("interval = '3s'\nthreshold = 5").expect("legal");
        let merged = flags.over(file);
        assert_eq!(merged.interval.map(|interval| interval.to_string()).as_deref(), Some("2s"));
        assert_eq!(merged.threshold.map(f64::from), Some(5.0));
    }
}
