//! `GET /v1/self`: the JSON document that an agent returns about itself.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use phi_core::Timestamp;
use phi_node::ident::{Incarnation, Name};
use phi_node::internal::driver::{Lateness, Observation, SeedObservation, explain_refusal};
use phi_node::internal::proto::Majority;
use serde::{Deserialize, Serialize};

use super::keys::{KeyView, UnknownKeyView};
use super::linked_groups;
use super::terms::{SeedFault, Standing};
use super::value::{MonoNs, label_table, seconds, wall};

/// An agent: its identity, settings and counters.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SelfView {
    /// When the agent wrote this.
    pub as_of_ns: MonoNs,
    /// The number of the last event that is included.
    pub seq: u64,
    /// Its name.
    pub name: Name,
    /// Its id: 32 hexadecimal digits.
    pub id: String,
    /// Its cluster.
    pub cluster: Name,
    /// The labels that its operator gave it.
    pub labels: BTreeMap<Name, String>,
    /// The address where others reach it, or the one that it is bound to until one has said so.
    pub addr: SocketAddr,
    /// The address at which others reach it, if it is set.
    pub advertise: Option<SocketAddr>,
    /// Whether no member reaches it there, although all reach it where its datagrams come from.
    pub advertise_unreached: bool,
    /// Its incarnation.
    pub incarnation: Incarnation,
    /// The time between its heartbeats (s).
    pub interval_s: f64,
    /// The number of members that watch each member.
    pub observers: usize,
    /// The most other members that it keeps.
    pub members_max: usize,
    /// How long a member is down before it expires (s).
    pub forget_after_s: Option<f64>,
    /// The model that computes φ: `calibrated` or `normal`.
    pub model: String,
    /// The φ at which silence counts, for a member with the same interval as this agent.
    pub threshold: f64,
    /// The shortest silence that counts, even if φ reaches the threshold earlier (s). This is for
    /// the same interval too.
    pub patience_s: f64,
    /// `connected`, `cut-off` (it hears no other member) or `not-heard` (the others do not hear
    /// it). Unless it is connected, it accuses no member.
    pub standing: String,
    /// Since when that is so, as wall-clock time for people.
    pub standing_since: String,
    /// How long that has been so (s).
    pub standing_age_s: f64,
    /// Whether this agent sees a majority of the members.
    pub majority: MajorityView,
    /// The members from before its start that it has not met since.
    pub not_met: Vec<NotMetView>,
    /// The members of all `linked_groups`.
    #[serde(default)]
    pub dependants: Vec<Name>,
    /// The groups of members that reach each other only through it. All but one must leave first.
    #[serde(default)]
    pub linked_groups: Vec<Vec<Name>>,
    /// Whether other hosts can reach it, although datagrams are not authenticated.
    pub insecure_plaintext: bool,
    /// Its process id.
    pub pid: u32,
    /// Its version.
    pub version: String,
    /// The size of the receive buffer that the kernel granted (bytes).
    pub receive_buffer_bytes: usize,
    /// Datagrams that the kernel dropped because this buffer was full. Null if it is unknown.
    pub receive_drops: Option<u64>,
    /// Datagrams that could not be sent. The log shows their destinations and the causes.
    pub unsent: u64,
    /// Why it cannot save its state now, with the directory. Null if it can.
    pub unsaved: Option<String>,
    /// Why it cannot save its record of outages now, with the file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outages_gap: Option<String>,
    /// Why the last reload of its settings has failed. Null if it has not.
    pub reload_error: Option<String>,
    /// The settings that a reload has found changed, and that take effect only at the next start.
    pub needs_restart: Vec<String>,
    /// How late its timers ran. High values mean that the host is overloaded.
    pub timers_late: LatenessView,
    /// Agents that refuse this one.
    pub refused_by: Vec<RefusalView>,
    /// The seeds from its settings.
    pub seeds: Vec<SeedView>,
    /// Its keys, in order. The last one seals.
    pub keys: Vec<KeyView>,
    /// The last keys that it lacks and that others used, up to 8.
    pub unknown_keys: Vec<UnknownKeyView>,
    /// Its counters.
    pub stats: serde_json::Value,
}

/// A histogram of the delays of an agent's timers.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LatenessView {
    /// The upper bounds of the buckets (ms) in ascending order. The last bucket has none.
    pub bounds_ms: Vec<u64>,
    /// The number of timers in each bucket. There is one more bucket than bounds.
    pub counts: Vec<u64>,
    /// The longest delay (s).
    pub longest_s: f64,
}

impl From<&Lateness> for LatenessView {
    fn from(lateness: &Lateness) -> Self {
        Self {
            bounds_ms: Lateness::bounds_ms().to_vec(),
            counts: lateness.counts().to_vec(),
            longest_s: seconds(lateness.longest()),
        }
    }
}

/// Whether an agent sees a majority of the members. Ask for this before you act on a verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct MajorityView {
    /// The members that are up, and the agent itself. An agent that is cut off counts only itself.
    pub present: usize,
    /// All members that have not left, and the agent itself. It is at least the number from before
    /// the last start.
    pub known: usize,
    /// Whether more than half of them are present.
    pub held: bool,
}

impl From<Majority> for MajorityView {
    fn from(majority: Majority) -> Self {
        let Majority { present, known, .. } = majority;
        Self { present, known, held: majority.is_held() }
    }
}

/// A member from before the last start of an agent. The agent has not met it since.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct NotMetView {
    /// Its name.
    pub name: Name,
    /// The address that it had.
    pub addr: SocketAddr,
}

/// An agent that refuses this one.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RefusalView {
    /// Its address.
    pub addr: SocketAddr,
    /// The reason: `foreign-cluster`, `table-full`, `same-identity`, `old-incarnation` or
    /// `unknown-key`.
    pub reason: String,
    /// The same in words.
    pub detail: String,
    /// What to do.
    pub advice: String,
}

/// An address or host name where an agent looks for members.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SeedView {
    /// The seed, with its port.
    pub seed: String,
    /// Why it does not answer: `name-not-found`, `out-of-reach`, `refused`, `no-route` or
    /// `silent`. Null if it answers.
    pub problem: Option<String>,
    /// The same in words.
    pub detail: Option<String>,
    /// How long that has been so (s).
    pub age_s: f64,
}

impl SeedView {
    pub(crate) fn problem(&self) -> Option<SeedFault<'_>> {
        self.problem.as_deref().map(SeedFault::parse)
    }

    fn of(seed: &SeedObservation, as_of: Timestamp) -> Self {
        Self {
            seed: seed.seed.clone(),
            problem: seed.problem.map(|problem| SeedFault::from(problem).as_str().to_owned()),
            detail: seed.problem.map(|problem| problem.to_string()),
            age_s: seconds(as_of - seed.since),
        }
    }

    /// Returns the seed without its port.
    pub(crate) fn host(&self) -> &str {
        self.seed.rsplit_once(':').map_or(&self.seed, |(host, _port)| host)
    }

    /// Returns whether this seed is the member with this name or address.
    pub(crate) fn is_at(&self, name: &Name, addr: SocketAddr) -> bool {
        name.is(self.host()) || addr.to_string() == self.seed
    }
}

impl SelfView {
    pub(crate) fn standing(&self) -> Standing<'_> {
        Standing::parse(&self.standing)
    }

    pub(crate) fn is_connected(&self) -> bool {
        self.standing() == Standing::Connected
    }

    /// Returns the document of the agent that saw `seen`.
    pub(crate) fn new(seen: &Observation, receive_drops: Option<u64>) -> Self {
        let node = &seen.node;
        let identity = &node.config.identity;
        let refused_by = node.detail.refusals.iter().map(|(addr, reason)| {
            let (addr, (detail, advice)) = (*addr, explain_refusal(*reason));
            let (detail, advice) = (detail.to_owned(), advice.to_owned());
            RefusalView { addr, reason: reason.as_str().to_owned(), detail, advice }
        });
        let not_met =
            node.detail.not_met.iter().cloned().map(|(name, addr)| NotMetView { name, addr });
        let linked_groups = linked_groups::of(&node.detail.linked_pairs);
        Self {
            as_of_ns: MonoNs(seen.as_of),
            seq: seen.last_event,
            name: identity.name.clone(),
            id: identity.id.to_string(),
            cluster: node.config.cluster.clone(),
            labels: label_table(&identity.labels),
            addr: node.addr.unwrap_or(node.local_addr),
            advertise: identity.advertise,
            advertise_unreached: node.detail.advertises_wrong_address,
            incarnation: identity.incarnation,
            interval_s: seconds(identity.interval.get()),
            observers: node.config.observers.get(),
            forget_after_s: Some(seconds(node.config.forget_after)),
            members_max: node.config.members_max.get(),
            model: node.config.detection.model().as_str().to_owned(),
            patience_s: seconds(node.config.detection.patience(identity.interval)),
            threshold: node.config.detection.threshold(identity.interval).value(),
            standing: Standing::from(node.standing).as_str().to_owned(),
            standing_since: wall(node.detail.standing_since),
            standing_age_s: seconds(seen.as_of - node.detail.standing_since),
            majority: node.majority.into(),
            not_met: not_met.collect(),
            dependants: linked_groups.concat(),
            linked_groups,
            insecure_plaintext: !node.local_addr.ip().is_loopback()
                && node.detail.keys.iter().any(|key| !key.id.is_key()),
            pid: std::process::id(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            receive_buffer_bytes: node.detail.receive_buffer_bytes,
            receive_drops,
            unsent: node.detail.unsent,
            unsaved: node.detail.unsaved.clone(),
            outages_gap: None,
            reload_error: node.detail.reload_error.clone(),
            needs_restart: node.detail.needs_restart.clone(),
            timers_late: LatenessView::from(&node.detail.timers_late),
            refused_by: refused_by.collect(),
            seeds: node.detail.seeds.iter().map(|seed| SeedView::of(seed, seen.as_of)).collect(),
            keys: node.detail.keys.iter().map(KeyView::from).collect(),
            unknown_keys: node
                .detail
                .unknown_keys
                .iter()
                .map(|key| UnknownKeyView::new(key, seen.as_of))
                .collect(),
            stats: serde_json::to_value(&node.stats).unwrap_or_default(),
        }
    }
}
