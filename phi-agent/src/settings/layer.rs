//! The list of all settings: how each is written, and what it does.

use std::net::{Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use phi_node::ident::Name;
use phi_node::internal::driver::{Options, PORT_DEFAULT, Seed};
use phi_node::internal::proto::{
    AWAY_MAX, CLUSTER_DEFAULT, Detection, MembersMax, NodeConfigError, Observers, Profile,
};
use serde::{Deserialize, Deserializer, Serialize};

use super::key_dir::read_keys;
use super::labels::{self, Label};
use super::{
    Advertise, Bind, HumanDuration, Level, LogFormat, LogLevels, Loss, ModelName, ProfileName,
    Services, SettingsError, Surroundings,
};

/// How long an agent may be away after SIGTERM, unless the operator sets another time. A host that
/// reboots takes less.
const AWAY_ON_STOP: Duration = Duration::from_mins(5);

// The headings of the help say on which hosts a setting belongs.
const THIS_HOST: &str = "Settings for this host";
const ALL_HOSTS: &str = "Settings for all hosts";
const JUDGING: &str = "How this host judges others (set these on all hosts)";

/// Declares the layer, and how one layer covers another.
macro_rules! layer {
    (
        $(#[$($layer_attribute:tt)*])*
        pub struct $Layer:ident {
            $($(#[$($attribute:tt)*])* pub $setting:ident: Option<$type:ty>,)*
        }
    ) => {
        $(#[$($layer_attribute)*])*
        pub struct $Layer {
            $($(#[$($attribute)*])* pub $setting: Option<$type>,)*
        }

        impl $Layer {
            /// Returns each setting of this layer, or that of `below` where this layer has none.
            #[must_use]
            pub fn over(self, below: Self) -> Self {
                Self { $($setting: self.$setting.or(below.$setting),)* }
            }
        }
    };
}

layer! {
    /// The settings of one source: of the command line, the environment or the config file.
    ///
    /// The names of flags, variables and keys follow from the fields, and the comments are the help
    /// of `phi run`.
    #[derive(Clone, Debug, Default, PartialEq, clap::Args, Serialize, Deserialize)]
    #[serde(deny_unknown_fields, rename_all = "kebab-case")]
    #[non_exhaustive]
    pub struct Layer {
        /// Address, network (10.0.0.0/24) or interface (eth0) to listen on, with an optional port
        /// [default: port 16180 on all IPv4 and IPv6 addresses; without a key 127.0.0.1:16180]
        #[arg(long, value_name = "ADDR[:PORT]", help_heading = THIS_HOST)]
        pub bind: Option<Bind>,

        /// Address to advertise to other agents [default: the source of its messages]
        #[arg(long, value_name = "ADDR[:PORT]", help_heading = THIS_HOST)]
        pub advertise: Option<Advertise>,

        /// Address of an agent to join; repeat the flag for more
        #[arg(long = "seed", value_name = "HOST:PORT", value_delimiter = ',',
              help_heading = THIS_HOST)]
        pub seeds: Option<Vec<Seed>>,

        /// Name of this agent, up to 253 characters [default: the host name]
        #[arg(long, value_parser = agent_name, help_heading = THIS_HOST)]
        #[serde(default, deserialize_with = "host_name")]
        pub name: Option<Name>,

        /// Cluster name; agents from other clusters are rejected [default: phi]
        #[arg(long, value_name = "NAME", help_heading = ALL_HOSTS)]
        pub cluster: Option<Name>,

        /// Label that is visible to all members; repeat the flag for more, up to 8
        #[arg(long = "label", value_name = "KEY=VALUE", help_heading = THIS_HOST)]
        #[serde(default, with = "labels::as_table", skip_serializing_if = "Option::is_none")]
        pub labels: Option<Vec<Label>>,

        /// Directory of encryption keys. The agent accepts all of them, and encrypts with the last
        /// one, by name, that its peer also has [default: /etc/phi/keys.d]
        #[arg(long, value_name = "DIR", help_heading = THIS_HOST)]
        pub keys: Option<PathBuf>,

        /// Directory for the agent's identity and state [default: /var/lib/phi for root, else
        /// ~/.local/state/phi]
        #[arg(long, value_name = "DIR", help_heading = THIS_HOST)]
        pub state_dir: Option<PathBuf>,

        /// Unix socket for the API and commands such as `members` [default: /run/phi/phi.sock for
        /// root, else in the user's runtime directory]
        #[arg(long, value_name = "PATH", help_heading = THIS_HOST)]
        pub socket: Option<PathBuf>,

        /// Group that may query the agent through the socket, instead of the agent's own group
        #[arg(long, value_name = "GROUP", help_heading = THIS_HOST)]
        pub socket_group: Option<String>,

        /// Address on which to serve Prometheus metrics, such as 0.0.0.0:16181 [default: only on
        /// the socket]
        #[arg(long, value_name = "ADDR:PORT", help_heading = THIS_HOST)]
        pub metrics: Option<SocketAddr>,

        /// Timing profile for the network: local, lan or wan [default: lan]
        #[arg(long, value_enum, hide_possible_values = true, help_heading = ALL_HOSTS)]
        pub profile: Option<ProfileName>,

        /// Heartbeat interval, 10ms to 1h [default: 1s; local 200ms, wan 3s]
        #[arg(long, value_name = "TIME", help_heading = THIS_HOST)]
        pub interval: Option<HumanDuration>,

        /// Model that computes φ: calibrated or normal [default: calibrated]
        #[arg(long, value_enum, hide_possible_values = true, help_heading = JUDGING)]
        pub model: Option<ModelName>,

        /// φ at which a silent member can be suspected; it waits for 5 intervals at most, so use
        /// tolerate-pause for longer pauses [default: 2; model normal: 8]
        #[arg(long, value_name = "PHI", help_heading = JUDGING)]
        pub threshold: Option<Level>,

        /// Derive the threshold from how often per day a live member may reach it, up to 24; this
        /// does not limit false positives, because φ waits for 5 intervals at most
        #[arg(long, value_name = "RATE", help_heading = JUDGING)]
        pub false_alarms_per_day: Option<f64>,

        /// How long other members may pause before this agent suspects them; it does not cover this
        /// host's own pauses [default: 2 intervals; local 5, wan 3]
        #[arg(long, value_name = "TIME", help_heading = JUDGING)]
        pub tolerate_pause: Option<HumanDuration>,

        /// Model normal: size of the sliding window, 1 to 8192 [default: 1000]
        #[arg(long, value_name = "N", help_heading = JUDGING)]
        pub window: Option<usize>,

        /// Model normal: minimum standard deviation [default: ¼ interval]
        #[arg(long, value_name = "TIME", help_heading = JUDGING)]
        pub min_std_dev: Option<HumanDuration>,

        /// Model normal: acceptable heartbeat pause [default: 2 intervals]
        #[arg(long, value_name = "TIME", help_heading = JUDGING)]
        pub acceptable_pause: Option<HumanDuration>,

        /// Observers per member, the same on all hosts: an even number from 2 to 16 [default: 4]
        #[arg(long, value_name = "N", help_heading = ALL_HOSTS)]
        pub observers: Option<usize>,

        /// Maximum size of this agent's member list, 1 to 10000 [default: 10000]
        #[arg(long, value_name = "N", help_heading = ALL_HOSTS)]
        pub members_max: Option<usize>,

        /// Maximum number of members behind one IP address, except loopback [default: 8]
        #[arg(long, value_name = "N", help_heading = ALL_HOSTS)]
        pub members_per_address: Option<usize>,

        /// Mark this host as short-lived, as in an autoscaling group. It leaves the cluster on
        /// SIGTERM, and is removed 5m after it is gone [default: false]
        #[arg(long, num_args = 0..=1, default_missing_value = "true",
              require_equals = true, value_name = "BOOL", hide_possible_values = true,
              help_heading = THIS_HOST)]
        pub ephemeral: Option<bool>,

        /// How long the agent may stay away after SIGTERM without an alert, up to 1day; with 0s it
        /// leaves the cluster [default: 5m; ephemeral 0s]
        #[arg(long, value_name = "TIME", help_heading = THIS_HOST)]
        pub away_on_stop: Option<HumanDuration>,

        /// How long a member that is down counts against the majority. The shortest value of any
        /// member applies to all. Below 3days, it also ends the alarm for a dead host
        /// [default: 3days]
        #[arg(long, value_name = "TIME", help_heading = ALL_HOSTS)]
        pub forget_after: Option<HumanDuration>,

        /// Check whether a silent member's host is still up, with a TCP connection to the agent's
        /// port [default: true]
        #[arg(long, num_args = 0..=1, default_missing_value = "true",
              require_equals = true, value_name = "BOOL", hide_possible_values = true,
              help_heading = JUDGING)]
        pub host_check: Option<bool>,

        /// Treat ICMP "port unreachable" as a crash. Disable this on all hosts if a firewall can
        /// briefly reject packets [default: true]
        #[arg(long, num_args = 0..=1, default_missing_value = "true",
              require_equals = true, value_name = "BOOL", hide_possible_values = true,
              help_heading = JUDGING)]
        pub trust_refusals: Option<bool>,

        /// Expected packet loss on this host's links, which is not reported as a finding; 0.01% to
        /// 10% [default: 0.1%]
        #[arg(long, value_name = "PERCENT", help_heading = THIS_HOST)]
        pub normal_loss: Option<Loss>,

        /// Probe one non-neighbour every ten intervals, to detect partitions that heartbeats miss
        /// [default: true]
        #[arg(long, num_args = 0..=1, default_missing_value = "true",
              require_equals = true, value_name = "BOOL", hide_possible_values = true,
              help_heading = ALL_HOSTS)]
        pub roving_probes: Option<bool>,

        /// Allow a non-loopback address without encryption, although messages can then be forged
        #[arg(long, num_args = 0..=1, default_missing_value = "true",
              require_equals = true, value_name = "BOOL", hide_possible_values = true,
              help_heading = ALL_HOSTS)]
        pub insecure_plaintext: Option<bool>,

        /// Log level: off, error, warn, info, debug or trace. You can also set it per module:
        /// `info,phi_agent::proto=debug` [default: info]
        #[arg(long, value_name = "LEVEL", help_heading = THIS_HOST)]
        pub log: Option<LogLevels>,

        /// Log format: text or json [default: text]
        #[arg(long, value_enum, hide_possible_values = true, help_heading = THIS_HOST)]
        pub log_format: Option<LogFormat>,

        /// Services with health checks that the agent runs. They have no flag or variable.
        #[arg(skip)]
        pub services: Option<Services>,
    }
}

impl Layer {
    /// Fills in the defaults, and returns the options of the agent that these settings describe.
    ///
    /// A setting stays `None` if its default depends on the watched member.
    pub(super) fn complete(&mut self, here: &Surroundings) -> Result<Options, SettingsError> {
        let no_default = |key, reason| move || SettingsError::NoDefault { key, reason };
        let name = self.name.clone().or_else(|| here.name());
        let name = name.ok_or_else(no_default("name", "this host has no name"))?;
        let state_dir = self.state_dir.clone().or_else(|| here.state_dir.clone());
        let state_dir =
            state_dir.ok_or_else(no_default("state-dir", "this user has no home directory"))?;
        let cluster =
            CLUSTER_DEFAULT.parse().map_err(|_| illegal("cluster")(NodeConfigError::Cluster));
        let cluster = or_default(&mut self.cluster, cluster?);
        let profile = Profile::from(or_default(&mut self.profile, ProfileName::default()));

        let mut options = Options::new(or_default(&mut self.name, name), cluster);
        options.keys = read_keys(&or_default(&mut self.keys, here.keys.clone()))?;
        if !options.keys.is_empty() {
            options.bind = SocketAddr::from(([0, 0, 0, 0], PORT_DEFAULT));
            if self.advertise.is_some_and(|addr| addr.with_port(PORT_DEFAULT).is_ipv6()) {
                options.bind.set_ip(Ipv6Addr::UNSPECIFIED.into());
            }
        }
        let bind = or_default(&mut self.bind, options.bind.into());
        options.bind = bind.addr(&here.addrs).ok_or(SettingsError::NoAddr(bind))?;
        options.advertise = self.advertise.map(|addr| addr.with_port(options.bind.port()));
        options.seeds = or_default(&mut self.seeds, options.seeds);
        options.labels = labels::collect(or_default(&mut self.labels, Vec::new()))?;
        options.state_dir = Some(or_default(&mut self.state_dir, state_dir));
        options.interval = or_default(&mut self.interval, HumanDuration(profile.interval())).0;
        options.detection = self.detection(profile)?;
        let observers = or_default(&mut self.observers, options.observers.get());
        options.observers = Observers::new(observers).map_err(illegal("observers"))?;
        let members_max = or_default(&mut self.members_max, options.members_max.get());
        options.members_max = MembersMax::new(members_max).map_err(illegal("members-max"))?;
        options.members_per_address =
            or_default(&mut self.members_per_address, options.members_per_address);
        options.forget_after =
            or_default(&mut self.forget_after, HumanDuration(options.forget_after)).0;
        if or_default(&mut self.ephemeral, false) {
            options.labels = options.labels.ephemeral().map_err(SettingsError::Ephemeral)?;
            or_default(&mut self.away_on_stop, HumanDuration(Duration::ZERO));
        }
        let away = or_default(&mut self.away_on_stop, HumanDuration(AWAY_ON_STOP));
        if away.0 > AWAY_MAX {
            return Err(SettingsError::Away { away, most: HumanDuration(AWAY_MAX) });
        }
        options.host_check = or_default(&mut self.host_check, options.host_check);
        options.insecure_plaintext =
            or_default(&mut self.insecure_plaintext, options.insecure_plaintext);
        or_default(&mut self.log, LogLevels::default());
        or_default(&mut self.log_format, LogFormat::default());
        Ok(options)
    }

    fn detection(&mut self, profile: Profile) -> Result<Detection, SettingsError> {
        let model = or_default(&mut self.model, ModelName::default());
        let normal =
            or_default(&mut self.normal_loss, Loss(Detection::default().normal_loss_ppm()));
        let mut detection = profile
            .detection()
            .with_normal_loss_ppm(normal.0)
            .with_roving_probes(or_default(&mut self.roving_probes, true))
            .with_model(model.into())
            .with_trusted_refusals(or_default(&mut self.trust_refusals, true));
        if let Some(Level(threshold)) = self.threshold {
            detection = detection.with_threshold(threshold);
        }
        if let Some(rate) = self.false_alarms_per_day {
            let key = "false-alarms-per-day";
            detection = detection.with_false_alarms_per_day(rate).map_err(illegal(key))?;
        }
        if let Some(HumanDuration(pause)) = self.tolerate_pause {
            detection = detection.with_tolerated_pause(pause);
        }
        if let Some(window) = self.window {
            detection = detection.with_window(window).map_err(illegal("window"))?;
        }
        if let Some(HumanDuration(length)) = self.min_std_dev {
            detection = detection.with_min_std_dev(length).map_err(illegal("min-std-dev"))?;
        }
        if let Some(HumanDuration(length)) = self.acceptable_pause {
            let key = "acceptable-pause";
            detection = detection.with_acceptable_pause(length).map_err(illegal(key))?;
        }
        Ok(detection)
    }
}

/// Returns the value of `setting`, which becomes `default` if it has none.
fn or_default<T: Clone>(setting: &mut Option<T>, default: T) -> T {
    setting.get_or_insert(default).clone()
}

/// Returns the error for a value of `key` that is out of range.
fn illegal(key: &'static str) -> impl Fn(NodeConfigError) -> SettingsError {
    move |source| SettingsError::Parameter { key, source }
}

/// Parses the name of an agent, which may be longer than other names.
fn agent_name(text: &str) -> Result<Name, &'static str> {
    Name::of_host(text).map_err(|_| "a name has 1 to 253 ASCII letters, digits, '.', '_' or '-'")
}

fn host_name<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Name>, D::Error> {
    let host = Option::<String>::deserialize(deserializer)?;
    host.map(|host| agent_name(&host).map_err(serde::de::Error::custom)).transpose()
}
