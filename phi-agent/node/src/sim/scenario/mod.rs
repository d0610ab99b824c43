//! A scenario: the members, the network, the length of the run, and the faults.

mod deploys;
mod graphs;
mod handover;
mod identities;
mod inner;
mod mixed;
mod named;
mod outages;
mod partial;
mod partitions;
mod prelude;
mod scenario_error;
mod scenario_file;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use super::fault::{Action, Fault, HostFault, Targets};
use super::network::delay::Delay;
use super::network::recorded::{LinkSample, RecordedLink};
use super::place::HOSTS_MAX;
use super::process::{self, Safeguards};
use super::progress::Progress;
use super::rng::SimRng;
use crate::ident::{Incarnation, NodeId};
use crate::proto::{Config, FORGET_AFTER, Profile};
use crate::sim::spelling::nearest;
use crate::wire::{Labels, SPOKEN, Versions};
pub(super) use deploys::{Deploys, Legacy, Step, Stop};
pub(super) use inner::InnerMembers;
pub use mixed::random_faults;
pub use named::{NAMED, Named};
pub(super) use prelude::Prelude;
pub use scenario_error::{SizeError, UnknownSafeguard, UnknownScenario};
pub use scenario_file::ParseScenarioError;
pub(super) use scenario_file::read_toml;

/// The number of members that are the seeds of all others.
pub(super) const SEEDS: usize = 3;

/// The longest simulation: a year.
const DURATION_MAX: Duration = Duration::from_hours(366 * 24);

/// In a shorter run, random faults begin before the members have met, so it gets no prelude.
const PRELUDE_FROM: Duration = Duration::from_mins(1);

/// A scenario. Every value of this type can run.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Scenario {
    /// The name, or the path of the file.
    pub name: String,
    /// One line about what happens.
    pub title: String,
    /// The number of members, with those that join later.
    pub nodes: usize,
    /// The simulated time.
    pub duration: Duration,
    /// The time between two heartbeats.
    pub interval: Duration,
    /// The profile, which sets how long a member may pause without a report.
    pub profile: Profile,
    /// The tolerated pause, in place of that of the profile.
    pub tolerate_pause: Option<Duration>,
    /// The limits that checkers apply.
    pub bounds: Bounds,
    /// The time from which traffic counts.
    pub measure_from: Duration,
    /// The protocol rules that are on.
    pub(super) safeguards: Safeguards,
    /// Whether every other process speaks only the oldest version of the format.
    pub(super) mixes_versions: bool,
    /// How far its runs have come.
    pub progress: Progress,
    /// The numbers of the keys that all hosts have at first. 0 is plaintext.
    pub(super) keys: BTreeSet<u8>,
    pub(super) forget_after: Duration,
    pub(super) delay: Delay,
    pub(super) loss: f64,
    pub(super) recorded: RecordedLink,
    pub(super) drift_ppm_max: u32,
    pub(super) faults: Faults,
    /// The blackouts before the random faults of one seed. `duration` includes their time.
    pub(super) prelude: Prelude,
    /// The members of one seed that reach only one host. `duration` includes the time for their
    /// deploys, but `nodes` does not include them.
    pub(super) inner: InnerMembers,
    /// The labels of the first members. The others have none.
    pub(super) labels: Vec<Labels>,
    /// The number in the name of each of the first members. The others have that of their host.
    pub(super) names: Vec<usize>,
    /// The members whose log is part of the story, if that is [narrated](Self::narrated).
    pub(super) narrated: Option<BTreeSet<usize>>,
}

/// Where the faults of a scenario come from.
#[derive(Clone, Debug)]
pub(super) enum Faults {
    Planned(Vec<Fault<Targets>>),
    /// The seed draws them.
    Random(Draw),
}

/// How the seed draws the faults.
#[derive(Clone, Copy, Debug, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Draw {
    /// Faults of many kinds, each independent of the others.
    Mixed,
    /// The same, while most members are embedded in programs.
    Embedded,
    /// An orchestrator replaces the members, most of which are embedded.
    Deploys,
    /// An outage ends while another fault begins.
    Handover,
    /// Partitions last, while hosts boot, pause, lose power and swap addresses.
    Partitions,
    /// What half of those runs become: most partitions are partial, and all hosts run programs.
    #[serde(skip)]
    PartialPartitions,
    /// What those with shrunk limits become. They have no programs, which would make them slow.
    #[serde(skip)]
    LargePartitions,
    /// What those become in which some members reach only one host. All members run programs.
    #[serde(skip)]
    InnerPartitions,
    /// Only the links of a fixed graph work.
    Graphs,
    /// All hosts run programs, which fail by themselves, with their host, or only seem to.
    Services,
    /// Operators follow the guides. The only fault comes when they are done.
    OrdinaryDays,
    /// Members come, go, die and return for many times `forget-after`.
    LongLife,
    /// Clients route by the list, while hosts hang or reboot and agents restart.
    Routing,
    /// Declared jobs fail, hang or never run, while their agent reloads and crashes.
    Jobs,
    /// Hosts, servers and jobs stay broken through restarts of all agents, power cuts and expiry.
    Alarms,
    /// Operators do routine work in a fleet with small, lasting defects.
    UntidyFleets,
}

/// The limits that checkers apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Bounds {
    /// All members must know within this time that a member is gone.
    pub down_within: Duration,
    /// A member that ran undisturbed for this long must not be declared down.
    pub calm_for: Duration,
    /// All tables must agree after this time without faults.
    pub agree_within: Duration,
}

impl Default for Bounds {
    /// Returns the limits for one heartbeat a second and a patience of 3.25 s.
    fn default() -> Self {
        Self {
            down_within: Duration::from_secs(15),
            calm_for: Duration::from_secs(10),
            agree_within: Duration::from_secs(30),
        }
    }
}

impl Scenario {
    /// Returns the shipped scenario with this name.
    ///
    /// # Errors
    ///
    /// [`UnknownScenario`] suggests the most similar name.
    pub fn named(name: &str) -> Result<Self, UnknownScenario> {
        named::find(name)
    }

    /// Adds the changes of each majority to the story, and the log of these `members`. Both come
    /// as the text of a [`Moment::Fault`](super::Moment::Fault).
    #[must_use]
    pub fn narrated(self, members: &[usize]) -> Self {
        Self { narrated: Some(members.iter().copied().collect()), ..self }
    }

    /// Reads a scenario file. `name` appears in errors and in the output.
    ///
    /// # Errors
    ///
    /// [`ParseScenarioError`] says what is wrong, and where.
    pub fn parse(name: &str, text: &str) -> Result<Self, ParseScenarioError> {
        scenario_file::parse(name, text)
    }

    /// Returns a scenario with random faults of many kinds. The last minute has none.
    #[must_use]
    pub fn mixed(nodes: usize, duration: Duration) -> Self {
        Self {
            faults: Faults::Random(Draw::Mixed),
            ..Self::quiet("mixed", nodes, duration).titled("random faults of many kinds")
        }
    }

    /// Returns a scenario without faults.
    #[must_use]
    pub fn quiet(name: &str, nodes: usize, duration: Duration) -> Self {
        Self {
            name: name.to_owned(),
            title: String::new(),
            nodes,
            duration,
            interval: Profile::default().interval(),
            profile: Profile::default(),
            bounds: Bounds::default(),
            measure_from: Duration::ZERO,
            safeguards: Safeguards::default(),
            mixes_versions: false,
            progress: Progress::default(),
            keys: BTreeSet::from([0]),
            forget_after: FORGET_AFTER,
            delay: Delay::default(),
            loss: 0.0,
            recorded: RecordedLink::default(),
            tolerate_pause: None,
            drift_ppm_max: 50,
            faults: Faults::Planned(Vec::new()),
            prelude: Prelude::default(),
            inner: InnerMembers::default(),
            labels: Vec::new(),
            names: Vec::new(),
            narrated: None,
        }
    }

    /// Changes the profile, with its interval and its tolerated pause. A profile with more patience
    /// also gets longer bounds. The faults stay the same.
    #[must_use]
    pub fn in_profile(mut self, profile: Profile) -> Self {
        // The patience is the tolerated pause and 1.25 intervals. This is four times as much.
        let patience =
            |profile: Profile| profile.interval() * (4 * profile.tolerated_intervals() + 5);
        let longer = patience(profile).div_duration_f64(patience(self.profile)).max(1.0);
        let Bounds { down_within, calm_for, agree_within } = self.bounds;
        self.bounds = Bounds {
            down_within: down_within.mul_f64(longer),
            calm_for: calm_for.mul_f64(longer),
            agree_within: agree_within.mul_f64(longer),
        };
        (self.interval, self.profile) = (profile.interval(), profile);
        self
    }

    /// Gives all datagrams from and to member 0 these losses and delays.
    ///
    /// The checkers do not know of them, so their findings can be wrong.
    #[must_use]
    pub fn with_recorded_link(self, samples: Vec<LinkSample>) -> Self {
        Self { recorded: RecordedLink::new(samples), ..self }
    }

    /// Gives all members a key, in place of plaintext.
    #[must_use]
    pub fn sealed(self) -> Self {
        Self { keys: BTreeSet::from([1]), ..self }
    }

    /// Returns the settings of the member on the host `index`, for its `start`.
    pub(super) fn config(&self, index: usize, id: NodeId, start: Incarnation) -> Option<Config> {
        let usual = self.profile.detection();
        let detection = self.tolerate_pause.map_or(usual, |it| usual.with_tolerated_pause(it));
        let name = format!("n{}", self.name_of(index)).parse().ok()?;
        let config = Config::new(id, name, start, self.interval).ok()?;
        let config = config.with_labels(self.labels.get(index).cloned().unwrap_or_default());
        let Self { safeguards, forget_after, .. } = *self;
        let is_old =
            self.mixes_versions && index.is_multiple_of(2) == start.start.is_multiple_of(2);
        let versions = if is_old { Versions::only(SPOKEN.oldest) } else { SPOKEN };
        Some(Config { detection, safeguards, versions, forget_after, ..config })
    }

    /// Lets half of the members speak only the oldest version of the format. Each restart upgrades
    /// its member, or rolls it back.
    #[must_use]
    pub fn with_mixed_versions(self) -> Self {
        Self { mixes_versions: true, ..self }
    }

    /// Returns the number in the name of the member on the host `index`.
    pub(super) fn name_of(&self, index: usize) -> usize {
        self.names.get(index).copied().unwrap_or(index)
    }

    /// Returns the other hosts that have the name of the host `index` from the start.
    pub(super) fn namesakes(&self, index: usize) -> impl Iterator<Item = usize> {
        let name = self.name_of(index);
        (0..self.nodes).filter(move |other| *other != index && self.name_of(*other) == name)
    }

    /// Returns the longest pause that the members must tolerate.
    pub(super) fn tolerated_pause(&self) -> Duration {
        self.tolerate_pause.unwrap_or_else(|| self.interval * self.profile.tolerated_intervals())
    }

    /// Returns how many of the first hosts can be seeds.
    pub(super) fn seed_hosts(&self, hosts: usize) -> usize {
        if self.has_deploys() { hosts } else { SEEDS.min(self.nodes) }
    }

    /// Returns this scenario with the size, the kind of partitions, the names and the prelude that
    /// `seed` gives it.
    pub(super) fn sized_by(&self, seed: u64) -> Cow<'_, Self> {
        if let Some(with_inner_members) = self.with_inner_members(seed) {
            return Cow::Owned(with_inner_members);
        }
        let mut sized = self.with_drawn_size(seed);
        // A deploy replaces its pods, and so clears what was learnt about them.
        let is_random = matches!(self.faults, Faults::Random(_)) && !self.has_deploys();
        if is_random && self.duration >= PRELUDE_FROM {
            let sized = sized.to_mut();
            sized.prelude = Prelude::draw(sized.nodes, seed);
            sized.duration += sized.prelude.length();
        }
        sized
    }

    fn with_inner_members(&self, seed: u64) -> Option<Self> {
        if !matches!(self.faults, Faults::Random(Draw::Partitions)) {
            return None;
        }
        let inner = InnerMembers::draw(self.nodes, seed)?;
        let (nodes, duration) = (inner.hosts, self.duration + inner.lead);
        let mut labels = vec![Labels::default(); nodes];
        if inner.are_ephemeral {
            labels.resize(nodes + inner.all.len(), Labels::default().ephemeral().ok()?);
        }
        let faults = Faults::Random(Draw::InnerPartitions);
        Some(Self { nodes, duration, faults, inner, labels, ..self.clone() })
    }

    fn with_drawn_size(&self, seed: u64) -> Cow<'_, Self> {
        let mut rng = SimRng::new(seed, 6);
        if matches!(self.faults, Faults::Random(Draw::Graphs)) {
            let nodes = graphs::draw_size(self.nodes, &mut rng);
            return Cow::Owned(Self { nodes, ..self.clone() });
        }
        if !matches!(self.faults, Faults::Random(Draw::Partitions)) {
            return Cow::Borrowed(self);
        }
        let nodes = partitions::draw_size(self.nodes, &mut rng);
        let draw = if rng.chance(0.5) { Draw::PartialPartitions } else { Draw::Partitions };
        let mut sized = match partitions::draw_shrunk_size(self.nodes, &mut rng) {
            Some(nodes) => {
                let faults = Faults::Random(Draw::LargePartitions);
                Self { nodes, faults, ..self.clone().with_shrunk_limits() }
            }
            None => Self { nodes, faults: Faults::Random(draw), ..self.clone() },
        };
        sized.labels = identities::draw_labels(sized.nodes, &mut rng);
        // Programs are asked about by the name of their host.
        if !sized.has_programs() {
            sized.names = identities::draw_names(sized.nodes, &mut rng);
        }
        Cow::Owned(sized)
    }

    /// Shrinks the limits that depend on size, so that a few dozen members behave like hundreds.
    pub(super) fn with_shrunk_limits(self) -> Self {
        Self { safeguards: self.safeguards.with_shrunk_limits(), ..self }
    }

    /// Lets a short `forget-after` stand for the default, so that expired hosts keep their alarms.
    pub(super) fn with_short_days(self) -> Self {
        Self { safeguards: self.safeguards.with_short_days(), ..self }
    }

    /// Returns whether members rarely need a probe while there is no fault.
    pub(super) fn has_good_network(&self) -> bool {
        let is_quick =
            matches!(self.delay, Delay::LogNormal { median, .. } if median * 10 < self.interval);
        is_quick && self.loss <= 0.02
    }

    /// Returns whether some members are embedded in programs.
    pub(super) const fn has_embedded(&self) -> bool {
        matches!(self.faults, Faults::Random(Draw::Embedded | Draw::Deploys | Draw::LongLife))
    }

    /// Returns whether the members are pods that an orchestrator replaces.
    pub(super) const fn has_deploys(&self) -> bool {
        matches!(self.faults, Faults::Random(Draw::Deploys))
    }

    /// Returns the deploys of one seed. Most scenarios have none.
    pub(super) fn deploys(&self, seed: u64) -> Deploys {
        if !self.has_deploys() {
            return Deploys::default();
        }
        Deploys::draw(self.nodes, self.duration, &mut SimRng::new(seed, 1))
    }

    /// Returns whether keys are added or removed.
    pub(super) fn changes_keys(&self) -> bool {
        matches!(&self.faults, Faults::Planned(faults) if faults.iter().any(|fault| {
            matches!(fault.action, Action::Host(_, HostFault::ChangeKey { .. }))
        }))
    }

    /// Returns the time of the first fault that is planned after the end.
    #[must_use]
    pub fn first_late_fault(&self) -> Option<Duration> {
        let Faults::Planned(faults) = &self.faults else { return None };
        faults.iter().map(|fault| fault.at).filter(|at| *at > self.duration).min()
    }

    fn titled(self, title: &str) -> Self {
        Self { title: title.to_owned(), ..self }
    }

    /// Changes the number of members, the duration, or both.
    ///
    /// # Errors
    ///
    /// [`SizeError`] if the size is impossible, or if a fault names a member that no longer exists.
    pub fn resized(
        mut self,
        nodes: Option<usize>,
        duration: Option<Duration>,
    ) -> Result<Self, SizeError> {
        self.nodes = nodes.unwrap_or(self.nodes);
        self.duration = duration.unwrap_or(self.duration);
        self.check()?;
        Ok(self)
    }

    /// Switches one safeguard off, to show what breaks without it.
    ///
    /// # Errors
    ///
    /// [`UnknownSafeguard`] suggests the most similar name.
    pub fn without(self, name: &str) -> Result<Self, UnknownSafeguard> {
        let safeguards = process::without(self.safeguards, name).ok_or_else(|| {
            let nearest = nearest(name, process::safeguard_names());
            UnknownSafeguard { name: name.to_owned(), nearest }
        })?;
        Ok(Self { safeguards, ..self })
    }

    fn check(&self) -> Result<(), SizeError> {
        let nodes = self.nodes;
        if !(1..=HOSTS_MAX / 2).contains(&nodes) {
            return Err(SizeError::Nodes { nodes });
        }
        if self.duration.is_zero() || self.duration > DURATION_MAX {
            return Err(SizeError::Duration);
        }
        let Faults::Planned(faults) = &self.faults else { return Ok(()) };
        for fault in faults {
            let mut highest = None;
            fault.map(|targets| highest = highest.max(targets.highest()));
            if let Some(missing) = highest.filter(|highest| *highest >= nodes) {
                return Err(SizeError::Missing { fault: fault.kind.name, missing, nodes });
            }
        }
        Ok(())
    }

    /// Returns whether the hosts run programs and report them as services.
    pub(super) const fn has_programs(&self) -> bool {
        matches!(
            self.faults,
            Faults::Random(Draw::Services | Draw::PartialPartitions | Draw::InnerPartitions)
        )
    }

    /// Returns when the first planned fault begins and ends (s).
    pub(super) fn first_fault_s(&self) -> Range<f64> {
        let first = match &self.faults {
            Faults::Planned(faults) => faults.first(),
            Faults::Random(_) => None,
        };
        let begin = first.map_or(Duration::ZERO, |fault| fault.at);
        let end = first.and_then(|fault| Some(fault.at + fault.lasts?)).unwrap_or(self.duration);
        begin.as_secs_f64()..end.as_secs_f64()
    }

    /// Returns the faults of one seed, in order of time.
    pub(super) fn faults(&self, seed: u64) -> Vec<Fault> {
        let mut rng = SimRng::new(seed, 1);
        let lead = self.prelude.length() + self.inner.lead;
        let (nodes, duration) = (self.nodes, self.duration.saturating_sub(lead));
        let mut partitions = |partial_share| {
            partitions::draw(nodes, duration, self.tolerated_pause(), partial_share, &mut rng)
        };
        let mut faults = match &self.faults {
            Faults::Random(Draw::Mixed | Draw::Embedded) => mixed::draw(nodes, duration, &mut rng),
            Faults::Random(Draw::Deploys) => self.deploys(seed).partitions,
            Faults::Random(Draw::Handover) => handover::draw(nodes, duration, &mut rng),
            Faults::Random(Draw::Partitions) => partitions(0.0),
            Faults::Random(Draw::LargePartitions) => partitions(0.25),
            Faults::Random(Draw::PartialPartitions) => partitions(0.8),
            Faults::Random(Draw::InnerPartitions) => {
                let mut faults = partitions(0.0);
                self.inner.insert(&mut faults, &mut rng);
                faults
            }
            Faults::Random(Draw::Graphs) => graphs::draw(nodes, &mut rng),
            Faults::Random(Draw::Services) => outages::draw(nodes, duration, &mut rng),
            Faults::Random(
                Draw::OrdinaryDays
                | Draw::LongLife
                | Draw::Routing
                | Draw::Jobs
                | Draw::Alarms
                | Draw::UntidyFleets,
            ) => Vec::new(),
            Faults::Planned(planned) => {
                let mut resolve = |targets: &Targets| targets.resolve(self.nodes, &mut rng);
                planned.iter().map(|fault| fault.map(&mut resolve)).collect()
            }
        };
        self.prelude.insert(nodes, &mut faults);
        faults.sort_by_key(|fault| fault.at);
        faults
    }
}
