//! The JSON documents about members. [`change`](super::change) has those about events.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;
use phi_node::ident::{Incarnation, Name, NodeId};
use phi_node::internal::driver::{MemberObservation, Observation, Testimony, finite};
use phi_node::internal::proto::{Cause, Liveness, START_MAX};
use serde::{Deserialize, Serialize};

use super::change::WhyView;
use super::filter::Filter;
use super::own::MajorityView;
use super::terms::{LinkFault, Standing};
use super::testimony::{PatienceView, TestimonyView};
use super::value::{MonoNs, label_table, seconds, wall, wall_after, wall_before};

/// `GET /v1/members`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct MembersView {
    /// When the agent saw this.
    pub as_of_ns: MonoNs,
    /// The number of the last event that is included.
    pub seq: u64,
    /// `connected`, `cut-off` (this agent hears no other member) or `not-heard` (the others do not
    /// hear it). Unless it is connected, the list shows what it knew before.
    pub standing: String,
    /// How long that has been so (s).
    pub standing_age_s: f64,
    /// Whether this agent sees a majority of the members.
    pub majority: MajorityView,
    /// Why the levels of suspicion may be wrong: this agent is `starting`, `stalled` or `cut-off`.
    pub stale: Option<String>,
    /// The members, this agent included, sorted by name.
    pub members: Vec<MemberView>,
}

/// One member: `GET /v1/members/{name-or-id}`, and part of `GET /v1/members`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub struct MemberView {
    /// Its name.
    pub name: Name,
    /// Whether it is the agent that answers.
    pub is_self: bool,
    /// Its id: 32 hexadecimal digits.
    pub id: String,
    /// The address at which others reach it.
    pub addr: SocketAddr,
    /// Its state, as this agent sees it.
    pub state: Liveness,
    /// Its level of suspicion, from 0 to 10.
    pub suspicion: f64,
    /// The recent warnings that it was silent, if there were any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) warnings: Option<WarningsView>,
    /// Since when it has been in that state, as wall-clock time for people. Null while it is up,
    /// and if it is away without a word.
    pub since: Option<String>,
    /// How long it has been in that state (s), or null.
    pub state_age_s: Option<f64>,
    /// Whether that state may be much older. An announced absence then also ends earlier.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub since_is_bound: bool,
    /// When its agent started, as wall-clock time for people. Null if it is gone, or if that is not
    /// known yet.
    pub agent_since: Option<String>,
    /// How long its agent has been running (s), or null.
    pub agent_age_s: Option<f64>,
    /// Its incarnation.
    pub incarnation: Incarnation,
    /// Why it is `down` or `suspect`, if it is.
    #[serde(flatten)]
    pub why: Option<WhyView>,
    /// Whether it has been down for so long that it no longer counts against the majority. It stays
    /// listed until it is forgotten, replaced or back.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub expired: bool,
    /// The remaining time that its planned restart may take (s).
    pub back_within_s: Option<f64>,
    /// When that time ends, as wall-clock time for people.
    pub back_by: Option<String>,
    /// The ids of other members with the same name, which may include this agent: at most 8.
    /// Members that have left do not count.
    pub same_name: Vec<String>,
    /// The number of all other members with the same name.
    pub same_name_count: usize,
    /// The fault of the link to this member while it is alive: `not-heard` or `not-hearing`.
    pub link_fault: Option<String>,
    /// The labels that its operator gave it.
    pub labels: BTreeMap<Name, String>,
    /// What its program publishes with `Cluster::set`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub values: BTreeMap<String, String>,
    /// Whether it is a `Cluster` in another program, and not the program `phi`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub embedded: bool,
    /// Whether only one other member reaches it. It counts, but no list to route by has it.
    #[serde(default)]
    pub single_source: bool,
    /// The version of its agent, once its record has arrived.
    pub version: Option<String>,
    /// Whether this agent is one of its observers. If not, the fields below are null or zero.
    /// `GET /v1/members/{name-or-id}` then asks the observers for `phi`, `last_heartbeat_age_s` and
    /// `patience`.
    pub observed: bool,
    /// What its observers answered, if they were asked.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub told_by: Vec<TestimonyView>,
    /// The raw φ of the link to it.
    pub phi: Option<f64>,
    /// The time since its last heartbeat (s). Null before the first one.
    pub last_heartbeat_age_s: Option<f64>,
    /// How long it may be silent now before that counts: for this agent if it is an observer, and
    /// otherwise for a quorum of the observers that answered.
    pub patience: Option<PatienceView>,
    /// The patience of that quorum, if the observers were asked and it is longer than usual.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub extended_patience: Option<PatienceView>,
    /// The mean time between its heartbeats (s).
    pub mean_s: f64,
    /// The spread of that time that the model assumes (s). It has a lower limit, so it is no
    /// measurement of the jitter.
    pub std_dev_s: f64,
    /// The number of intervals that both are computed from.
    pub samples: usize,
    /// When φ reaches the threshold if no heartbeat arrives.
    pub deadline_ns: Option<MonoNs>,
    /// The time until then (s). Negative if it has passed.
    pub deadline_in_s: Option<f64>,
    /// Heartbeats that did not arrive while the member was there.
    pub lost: u64,
    /// Heartbeats that arrived after a newer one.
    pub late: u64,
    /// Heartbeats that arrived twice.
    pub duplicates: u64,
    /// The round-trip time of the last heartbeat or probe that the member answered (s).
    pub rtt_s: Option<f64>,
}

/// The warnings about one member in the last 24 hours.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct WarningsView {
    pub(crate) count: u32,
    pub(crate) last_time: String,
    pub(crate) last_age_s: f64,
    /// Null while the last one stands.
    pub(crate) last_length_s: Option<f64>,
    /// Null until the member is back.
    pub(crate) last_silence_s: Option<f64>,
}

/// The most ids in [`MemberView::same_name`]. Without a limit, a thousand hosts called `localhost`
/// would make the list of members a hundred times longer.
pub(crate) const SAME_NAME_MAX: usize = 8;

impl MembersView {
    pub(crate) fn standing(&self) -> Standing<'_> {
        Standing::parse(&self.standing)
    }

    pub(crate) fn is_connected(&self) -> bool {
        self.standing() == Standing::Connected
    }

    /// Returns whether it lists no other member that counts. Those that have left are listed from
    /// the start, even if this agent has met no member.
    pub(crate) fn is_alone(&self) -> bool {
        self.members.iter().all(|member| member.is_self || member.state == Liveness::Left)
    }

    /// Returns the document of the agent that saw `seen`, with the members that `filter` admits.
    pub(crate) fn new(seen: &Observation, filter: &Filter) -> Self {
        let namesakes = namesakes(seen);
        let own = seen.node.as_member(seen.as_of);
        // All are sorted already, so this agent only needs its place.
        let (before, after) =
            seen.members.split_at(seen.members.partition_point(|member| member.name < own.name));
        let all = before.iter().chain([&own]).chain(after);
        let admitted = all.filter(|member| filter.admits(member.liveness, &member.labels));
        let view = |member: &MemberObservation| MemberView {
            is_self: member.id == own.id,
            ..MemberView::of(member, seen.as_of, &namesakes)
        };
        let members = admitted.map(view).collect();
        Self {
            as_of_ns: MonoNs(seen.as_of),
            seq: seen.last_event,
            standing: Standing::from(seen.node.standing).as_str().to_owned(),
            standing_age_s: seconds(seen.as_of - seen.node.detail.standing_since),
            majority: seen.node.majority.into(),
            stale: seen.node.detail.stale.map(|stale| stale.as_str().to_owned()),
            members,
        }
    }
}

/// The ids of all members that have not left, by name.
type Namesakes<'a> = BTreeMap<&'a Name, Vec<NodeId>>;

fn namesakes(seen: &Observation) -> Namesakes<'_> {
    let own = &seen.node.config.identity;
    let members = seen.members.iter().filter(|member| member.liveness != Liveness::Left);
    let members = members.map(|member| (&member.name, member.id));
    let mut namesakes = Namesakes::new();
    for (name, id) in members.chain([(&own.name, own.id)]) {
        namesakes.entry(name).or_default().push(id);
    }
    namesakes
}

impl MemberView {
    pub(crate) fn link_fault(&self) -> Option<LinkFault<'_>> {
        self.link_fault.as_deref().map(LinkFault::parse)
    }

    /// Returns the document of `member`, which is one of the members in `seen` or the agent itself.
    pub(crate) fn new(member: &MemberObservation, seen: &Observation) -> Self {
        let is_self = member.id == seen.node.config.identity.id;
        Self { is_self, ..Self::of(member, seen.as_of, &namesakes(seen)) }
    }

    fn of(member: &MemberObservation, as_of: Timestamp, namesakes: &Namesakes<'_>) -> Self {
        let bearers = namesakes.get(&member.name).filter(|_| member.liveness != Liveness::Left);
        let (same_name, same_name_count) = others(member.id, bearers.map_or(&[], Vec::as_slice));
        let deadline = member.detail.deadline.filter(|_| member.detail.observed);
        let until = |deadline: Timestamp| seconds(deadline - as_of) - seconds(as_of - deadline);
        let age = |since: Timestamp| seconds(as_of - since);
        // If a member is away without a word, no host knows when it was lost.
        let is_missing = member.liveness == Liveness::Away && member.cause.is_some();
        let is_known = member.liveness != Liveness::Up && !is_missing;
        // Such a member is down only once its time to boot is over, but was lost before that began.
        let was_missing = member.cause.as_ref().is_some_and(Cause::is_missing);
        let missing_for = if was_missing { START_MAX } else { Duration::ZERO };
        let lasted = is_known.then_some(member.lasted.saturating_add(missing_for));
        Self {
            name: member.name.clone(),
            is_self: false,
            id: member.id.to_string(),
            addr: member.addr,
            state: member.liveness,
            suspicion: member.suspicion.get(),
            warnings: member.detail.warnings.map(|recent| WarningsView {
                count: recent.count,
                last_time: wall(recent.last_began),
                last_age_s: age(recent.last_began),
                last_length_s: recent.last_length.map(seconds),
                last_silence_s: recent.last_silence.map(seconds),
            }),
            since: lasted.map(|lasted| wall_before(as_of, lasted)),
            state_age_s: lasted.map(seconds),
            since_is_bound: is_known && (was_missing || member.detail.since_is_bound),
            agent_since: member.detail.runs_for.map(|age| wall_before(as_of, age)),
            agent_age_s: member.detail.runs_for.map(seconds),
            incarnation: member.incarnation,
            why: WhyView::of(member.liveness, member.cause.as_ref(), member.detail.unconfirmed),
            expired: member.detail.has_expired,
            back_within_s: member.back_within.map(seconds),
            back_by: member.back_within.map(|left| wall_after(as_of, left)),
            same_name,
            same_name_count,
            link_fault: member.detail.fault.map(|fault| LinkFault::from(fault).as_str().to_owned()),
            labels: label_table(&member.labels),
            values: member.values.iter().map(|(key, value)| (key.into(), value.into())).collect(),
            embedded: member.detail.is_embedded,
            single_source: member.detail.is_unroutable,
            version: member.version.clone().map(String::from),
            observed: member.detail.observed,
            told_by: Vec::new(),
            // Figures from before would look like those of a member that is dying.
            phi: member.phi.filter(|_| member.detail.observed).and_then(finite),
            last_heartbeat_age_s: member.last_heartbeat.filter(|_| member.detail.observed).map(age),
            patience: PatienceView::own(member),
            extended_patience: None,
            mean_s: seconds(member.detail.mean),
            std_dev_s: seconds(member.detail.std_dev),
            samples: member.detail.samples,
            deadline_ns: deadline.map(MonoNs),
            deadline_in_s: deadline.map(until),
            lost: member.detail.lost,
            late: member.detail.late,
            duplicates: member.detail.duplicates,
            rtt_s: member.detail.rtt.map(seconds),
        }
    }

    /// Adds what the observers of `member` know at `as_of`. The one that heard it last is right
    /// about its heartbeats, but it takes a quorum to declare it down.
    pub(crate) fn with_testimonies(
        mut self,
        member: &MemberObservation,
        testimonies: &[Testimony],
        as_of: Timestamp,
    ) -> Self {
        let sights = || testimonies.iter().filter_map(|it| Some((&it.by, it.sight.as_ref()?)));
        self.told_by = sights().map(|(by, sight)| TestimonyView::of(by, sight, member)).collect();
        self.told_by.sort_by(|a, b| a.by.cmp(&b.by));
        let told = self.told_by.iter().map(|testimony| &testimony.patience);
        let quorum = PatienceView::of_quorum(told.chain(&self.patience));
        let usual_s = seconds(member.detail.usual_patience);
        self.extended_patience = quorum.clone().filter(|quorum| quorum.length_s > usual_s);
        if self.observed || self.is_self {
            return self;
        }
        self.patience = quorum;
        let by_age = |a: &f64, b: &f64| a.total_cmp(b);
        let age = |view: &TestimonyView| view.last_heartbeat_age_s.unwrap_or(f64::MAX);
        if let Some(best) = self.told_by.iter().min_by(|a, b| by_age(&age(a), &age(b))) {
            self.phi = best.phi;
            self.last_heartbeat_age_s = best.last_heartbeat_age_s;
        }
        if member.liveness.is_present() {
            return self;
        }
        // Each observer got its own last heartbeat. This agent names the one that it got itself,
        // unless it stopped watching earlier.
        let own = member.last_heartbeat.map(|at| seconds(as_of - at));
        let latest =
            self.last_heartbeat_age_s.unwrap_or(f64::MAX) + 2.0 * seconds(member.detail.mean);
        let own = own.filter(|own| *own <= latest);
        self.last_heartbeat_age_s = own.or(self.last_heartbeat_age_s);
        self
    }
}

/// Returns the first of `ids` without `own`, and the number of all of them.
fn others(own: NodeId, ids: &[NodeId]) -> (Vec<String>, usize) {
    let named = ids.iter().filter(|id| **id != own).take(SAME_NAME_MAX);
    (named.map(NodeId::to_string).collect(), ids.len().saturating_sub(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_host_that_was_lost_in_a_power_cut_is_down_since_it_was_missed_or_earlier() {
        use phi_node::internal::driver::{Agent, Options};
        use phi_node::internal::wire::{List, Reason, Span};

        let mut options = Options::new("a".parse().unwrap(), "c".parse().unwrap());
        options.bind = "127.0.0.1:0".parse().unwrap();
        let agent = Agent::start(options).unwrap();
        let seen = agent.handle().observe().await.unwrap();
        let mut member = seen.node.as_member(seen.as_of);
        (member.liveness, member.lasted) = (Liveness::Down, Duration::from_secs(30));
        // Only a member that is missing has a time of silence. The other one was away as announced.
        for (silent, expected) in [(Some(Span::default()), (330.0, true)), (None, (30.0, false))] {
            member.cause = Some(Cause {
                subject: member.id,
                incarnation: member.incarnation,
                reason: Reason::DidNotReturn,
                accusers: List::default(),
                observers: 0,
                host_answers: false,
                silent,
            });
            let view = MemberView::new(&member, &seen);
            assert_eq!((view.state_age_s.unwrap(), view.since_is_bound), expected);
        }
    }

    /// Goal: many members with one name do not make the list of members longer than linear.
    #[test]
    fn few_of_many_equal_names_are_listed() {
        let ids: Vec<NodeId> = (0..2_000_u16).map(|id| NodeId::from_bits(id.into())).collect();
        let (named, count) = others(NodeId::from_bits(3), &ids);
        assert_eq!((named.len(), count), (SAME_NAME_MAX, 1_999));
        assert!(!named.contains(&NodeId::from_bits(3).to_string()));
        assert_eq!(others(NodeId::from_bits(3), &[]), (vec![], 0));
    }
}
