//! A copy of everything that a node sees at one instant, for other tasks.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::{Detector, Phi, Timestamp};

use super::keys::KeyObservation;
use super::lateness::Lateness;
use crate::driver::seeds::watch::SeedObservation;
use crate::engine::Stale;
use crate::ident::{Incarnation, Name, NodeId};
use crate::proto::{
    Config, Fault, Liveness, Majority, Member, Node, Patience, RecentWarnings, Standing, State,
    Stats, Suspicion, UnknownKey, Watch,
};
use crate::wire::{Cause, Labels, Refusal, Values};

/// Everything that a node sees at one instant.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Observation {
    /// The instant (`CLOCK_MONOTONIC`).
    pub as_of: Timestamp,
    /// The number of the last event that is included.
    pub last_event: u64,
    /// The node itself.
    pub node: SelfObservation,
    /// All other members, sorted by name.
    pub members: Vec<MemberObservation>,
}

/// The node itself.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SelfObservation {
    /// Its identity and parameters, with the current incarnation.
    pub config: Config,
    /// The address that it is bound to.
    pub local_addr: SocketAddr,
    /// The address where others reach it, once one of them has said so.
    pub addr: Option<SocketAddr>,
    /// When its process started.
    pub(crate) started: Timestamp,
    /// Whether it can reach the others. If not, it accuses no member.
    pub standing: Standing,
    /// How many members it sees.
    pub majority: Majority,
    /// Its counters.
    pub stats: Stats,
    /// What only the `phi` program needs. It promises nothing.
    #[doc(hidden)]
    pub detail: SelfDetail,
}

/// The diagnostics of the node itself.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SelfDetail {
    /// The size of the receive buffer that the kernel granted (bytes).
    pub receive_buffer_bytes: usize,
    /// Datagrams that could not be sent.
    pub unsent: u64,
    /// Why it cannot save its state now, with the directory.
    pub unsaved: Option<String>,
    /// Why the last reload of its settings has failed.
    pub reload_error: Option<String>,
    /// The settings that a reload has found changed, and that take effect only at the next start.
    pub needs_restart: Vec<String>,
    /// Whether no member reaches it at its advertised address, although all reach it at another.
    pub advertises_wrong_address: bool,
    /// How late its timers ran.
    pub timers_late: Lateness,
    /// When this standing began.
    pub standing_since: Timestamp,
    /// Why its levels of suspicion may be wrong, if that is so.
    pub stale: Option<Stale>,
    /// The members from before its start that it has not met since, each with its address.
    pub not_met: Vec<(Name, SocketAddr)>,
    /// The pairs of members in which the first reaches the second only through it.
    pub linked_pairs: Vec<(Name, Name)>,
    /// The agents that refuse this one, each with its reason.
    pub refusals: Vec<(SocketAddr, Refusal)>,
    /// The seeds from its settings.
    pub seeds: Vec<SeedObservation>,
    /// Its keys, in order. The last one seals.
    pub keys: Vec<KeyObservation>,
    /// The last keys that it lacks and that others used.
    pub unknown_keys: Vec<UnknownKey>,
}

/// Another member, as this node sees it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct MemberObservation {
    /// Its id.
    pub id: NodeId,
    /// Its name.
    pub name: Name,
    /// The address at which others reach it.
    pub addr: SocketAddr,
    /// The labels that its operator gave it.
    pub labels: Labels,
    /// What its program publishes, once the record of its current start has arrived.
    pub values: Values,
    /// The version of its agent, once its record has arrived.
    pub version: Option<Name>,
    /// Its state.
    pub liveness: Liveness,
    /// Its incarnation.
    pub incarnation: Incarnation,
    /// How long it has been in this state, as far as this node has heard.
    pub lasted: Duration,
    /// Why it is down or suspect, as far as this node knows.
    pub cause: Option<Cause>,
    /// How much longer it may be away, if it is.
    pub back_within: Option<Duration>,
    /// Its level of suspicion at this instant. Every member has one.
    pub suspicion: Suspicion,
    /// The raw φ of the link to it at this instant.
    pub phi: Option<Phi>,
    /// How long it may be silent now before that counts.
    pub patience: Option<Patience>,
    /// When its last heartbeat arrived.
    pub last_heartbeat: Option<Timestamp>,
    /// What only the `phi` program needs. It promises nothing.
    #[doc(hidden)]
    pub detail: MemberDetail,
}

/// The diagnostics of another member.
#[derive(Clone, Debug)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub struct MemberDetail {
    /// Whether it is a `Cluster` in some program, as far as its last record shows.
    pub is_embedded: bool,
    /// Whether only the word of one other member shows where it is, so that no list has it.
    pub is_unroutable: bool,
    /// Whether that state, and any announcement, may be much older, because this node was stalled.
    pub since_is_bound: bool,
    /// How long its process has been running, if it is there and this node knows.
    pub runs_for: Option<Duration>,
    /// Whether this node alone decided that the member is `down`, because no other member could
    /// confirm it.
    pub unconfirmed: bool,
    /// Whether it has been down for so long that it no longer counts against the majority.
    pub has_expired: bool,
    /// The recent warnings that it was silent, if there were any.
    pub warnings: Option<RecentWarnings>,
    /// Whether this node is one of its observers. If not, the fields below are empty, or date from
    /// the time when it was.
    pub observed: bool,
    /// How long that is without stalls and lapses, also if this node does not observe it.
    pub usual_patience: Duration,
    /// The fault of the link to this member while the member is alive.
    pub fault: Option<Fault>,
    /// When φ reaches the threshold if no heartbeat arrives.
    pub deadline: Option<Timestamp>,
    /// The mean time between its heartbeats.
    pub mean: Duration,
    /// The spread of that time that the model assumes. It is no measurement of the jitter.
    pub std_dev: Duration,
    /// The number of intervals that both are computed from.
    pub samples: usize,
    /// Heartbeats that did not arrive while the member was there.
    pub lost: u64,
    /// Heartbeats that arrived after a newer one.
    pub late: u64,
    /// Heartbeats that arrived twice.
    pub duplicates: u64,
    /// Heartbeats that arrived in order, and those that were missing then. Neither ever falls.
    pub heartbeats: (u64, u64),
    /// The round-trip time of the last heartbeat or probe that the member answered. It is `None`
    /// once the member has not answered for four intervals.
    pub rtt: Option<Duration>,
}

impl SelfObservation {
    /// Returns the node as the others see it at `now`.
    #[must_use]
    #[doc(hidden)]
    pub fn as_member(&self, now: Timestamp) -> MemberObservation {
        let identity = &self.config.identity;
        MemberObservation {
            id: identity.id,
            name: identity.name.clone(),
            addr: self.addr.unwrap_or(self.local_addr),
            labels: identity.labels.clone(),
            values: Values::default(),
            version: env!("CARGO_PKG_VERSION").parse().ok(),
            liveness: Liveness::Up,
            incarnation: identity.incarnation,
            lasted: now - self.started,
            cause: None,
            back_within: None,
            suspicion: Suspicion::NONE,
            phi: None,
            patience: None,
            last_heartbeat: None,
            detail: MemberDetail {
                is_unroutable: false,
                is_embedded: false,
                since_is_bound: false,
                runs_for: Some(now - self.started),
                unconfirmed: false,
                has_expired: false,
                warnings: None,
                observed: false,
                usual_patience: self.config.detection.patience(identity.interval),
                fault: None,
                deadline: None,
                mean: Duration::ZERO,
                std_dev: Duration::ZERO,
                samples: 0,
                lost: 0,
                late: 0,
                duplicates: 0,
                heartbeats: (0, 0),
                rtt: None,
            },
        }
    }
}

impl MemberObservation {
    /// Returns all members that `node` sees at `now`, in no particular order.
    ///
    /// The loop of an agent does this for each request, so it must be fast.
    #[must_use]
    pub(crate) fn all(node: &Node, now: Timestamp) -> Vec<Self> {
        node.members().map(|member| Self::of(member, node, now)).collect()
    }

    /// Returns the members that are wanted, with their namesakes and those of `node`.
    pub(crate) fn matching(
        is_wanted: impl Fn(NodeId, &Name) -> bool,
        node: &Node,
        now: Timestamp,
    ) -> Vec<Self> {
        let wanted = node.members().filter(|member| is_wanted(member.id, &member.name));
        let mut names: BTreeSet<&Name> = wanted.map(|member| &member.name).collect();
        names.insert(&node.config().identity.name);
        let bearers = node.members().filter(|member| names.contains(&member.name));
        bearers.map(|member| Self::of(member, node, now)).collect()
    }

    fn of(member: &Member, node: &Node, now: Timestamp) -> Self {
        let State { liveness, incarnation, .. } = member.state;
        let record = node.records().current(member.id);
        let link = member.watch.as_deref();
        let detector = link.map(|link| &link.detector);
        Self {
            id: member.id,
            name: member.name.clone(),
            addr: member.addr,
            labels: member.labels.clone(),
            values: record.and_then(|it| it.values.clone()).unwrap_or_default(),
            version: node.records().agent(member.id).cloned(),
            liveness,
            incarnation,
            lasted: member.lasted(now),
            cause: member.known_cause().cloned(),
            back_within: member.back_within(now),
            suspicion: node.suspicion(member.id, now),
            phi: member.phi(now),
            patience: node.patience(member),
            last_heartbeat: link.and_then(Watch::last_heartbeat),
            detail: MemberDetail {
                is_embedded: node.records().is_embedded(member.id),
                is_unroutable: member.is_unroutable(),
                since_is_bound: false,
                runs_for: member.runs_for(now),
                unconfirmed: member.unconfirmed,
                has_expired: member.has_expired(),
                warnings: node.recent_warnings(member.id),
                observed: member.is_observed(),
                usual_patience: node.config().detection.patience(member.interval),
                fault: link.and_then(|link| link.fault),
                deadline: link.map(|link| {
                    link.detector.deadline(node.config().detection.threshold(link.interval))
                }),
                mean: detector.map_or(Duration::ZERO, Detector::mean),
                std_dev: detector.map_or(Duration::ZERO, Detector::std_dev),
                samples: detector.map_or(0, Detector::samples),
                lost: link.map_or(0, |link| link.counts.lost),
                late: link.map_or(0, |link| link.counts.late),
                duplicates: link.map_or(0, |link| link.counts.duplicates),
                heartbeats: link.map_or((0, 0), |link| (link.counts.received, link.counts.skipped)),
                rtt: node.round_trip(member, now),
            },
        }
    }
}

impl Observation {
    /// Sorts the members by name. The loop leaves this to the task that asked.
    pub(crate) fn sorted(mut self) -> Self {
        self.members.sort_unstable_by(|a, b| (&a.name, a.id).cmp(&(&b.name, b.id)));
        self
    }
}
