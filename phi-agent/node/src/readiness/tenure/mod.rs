//! Decides whether the member of a `Cluster` has a tenure, so that it may own work.
//!
//! A member cannot wait to be told of a verdict: that news comes late, or not at all. And after a
//! partition, the members of the majority are told too. So each member judges itself, and gives up
//! its tenure a little before the others would take it. Only a member that hears the others, but is
//! not heard, goes by what they tell it.
//!
//! The program can add [`Conditions`]. They only ever take a tenure away, and never the list.

mod admission;
mod quorum;

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::{Name, NodeId};
use crate::proto::{BACKOFF_MAX, Majority, Node, Suspicion};
use crate::wire::record::Content;
use crate::wire::service::ServiceState;
use admission::{Admission, Facts};
use quorum::QuorumWatch;

/// A running cluster finds its seed within this time. The second covers the jitter of the hellos.
const FOUND_WITHIN: Duration = BACKOFF_MAX.saturating_add(Duration::from_secs(1));
/// A record gets from the neighbours to all others within this time, unless datagrams get lost.
/// Each member on its way can hold it back for a quarter of that.
const SPREADS_WITHIN: Duration = Duration::from_secs(1);
/// A condition that has failed for so long gets a warning. A start or a deploy takes less.
const WARN_AFTER: Duration = Duration::from_secs(10);

/// What a tenure needs besides the majority.
#[derive(Clone, Debug, Default)]
pub(crate) struct Conditions {
    pub(crate) quorum: Option<NonZeroUsize>,
    /// The own services that must be up.
    pub(crate) services: BTreeSet<Name>,
}

#[derive(Debug)]
pub(crate) struct TenureWatch {
    /// The admission by the majority alone. The list depends on it.
    in_majority: Admission,
    /// The admission by all conditions. The tenure depends on it.
    admission: Admission,
    /// If so, it may be the only seed of a running cluster, which has not found it yet.
    has_seeds: bool,
    quorum: Option<QuorumWatch>,
    /// Whether the majority and the quorum hold. That does not depend on the own services.
    has_quorum: bool,
    services: BTreeSet<Name>,
    /// When to warn of a condition that fails. It is `MAX` after the warning.
    warn_at: Option<Timestamp>,
    /// When the wait for a cluster that looks for this member ends.
    alone_at: Timestamp,
    /// When the node was last told of a verdict while it was not heard.
    dismissed_at: Option<Timestamp>,
    /// If the node has not run again by then, an observer may accuse it.
    runs_until: Timestamp,
}

impl TenureWatch {
    pub(crate) fn new(has_seeds: bool) -> Self {
        Self {
            in_majority: Admission::default(),
            admission: Admission::default(),
            has_seeds,
            quorum: None,
            has_quorum: false,
            services: BTreeSet::new(),
            warn_at: None,
            alone_at: Timestamp::MAX,
            dismissed_at: None,
            runs_until: Timestamp::MAX,
        }
    }

    pub(crate) fn set_conditions(&mut self, conditions: &Conditions) {
        match (&mut self.quorum, conditions.quorum) {
            (Some(watch), Some(quorum)) => watch.resize(quorum),
            (watch, quorum) => *watch = quorum.map(QuorumWatch::new),
        }
        self.services.clone_from(&conditions.services);
        if !self.services.is_empty() {
            // The others keep this member's work until they see its services.
            self.admission.set_head_start(SPREADS_WITHIN);
        }
    }

    pub(crate) const fn on_new_seeds(&mut self, has_any: bool) {
        self.has_seeds = has_any;
    }

    pub(crate) fn has_tenure(&self) -> bool {
        self.admission.is_held()
    }

    pub(crate) const fn has_quorum(&self) -> bool {
        self.has_quorum
    }

    /// Returns whether a program would take old values for those of the majority.
    pub(crate) fn is_behind(&self, node: &Node) -> bool {
        self.in_majority.has_been_held() && !self.in_majority.is_held() && node.majority().is_held()
    }

    /// Returns whether the next update will end the tenure because of a service.
    pub(crate) fn has_lost_service(&self, node: &Node) -> bool {
        self.has_tenure() && self.missing_service(node).is_some()
    }

    pub(crate) const fn runs_until(&self) -> Timestamp {
        self.runs_until
    }

    /// Returns when the node must ask other members, or time alone can change an admission.
    pub(crate) fn due_at(&self) -> Timestamp {
        let quorum = self.quorum.as_ref().map_or(Timestamp::MAX, QuorumWatch::due_at);
        self.in_majority.due_at().min(self.admission.due_at()).min(self.alone_at).min(quorum)
    }

    /// Returns whether the node must ask its neighbours for their digests now.
    pub(crate) fn take_question(&mut self, now: Timestamp) -> bool {
        let are_due = [self.in_majority.take_question(now), self.admission.take_question(now)];
        are_due.contains(&true)
    }

    /// Returns the members that must get a probe now.
    pub(crate) fn take_probes(&mut self, node: &Node, now: Timestamp) -> Vec<NodeId> {
        self.quorum.as_mut().map_or_default(|quorum| quorum.take_probes(node, now))
    }

    /// Records that the clock of the others went on, while that of this host stood still.
    pub(crate) fn on_resume(&mut self, slept: Duration) {
        self.runs_until = self.runs_until - slept;
    }

    pub(crate) fn update(&mut self, node: &Node, has_list: bool, now: Timestamp) {
        let is_interrupted = self.take_interruption(node, now);
        let is_eligible = !node.is_leaving() && hears_majority(node, now);
        let facts = Facts { is_eligible, is_interrupted, has_list };
        self.in_majority.update(facts, node, now);

        // Only seeds make a new process wait for the cluster, and this one may be the only seed.
        let is_sought = self.has_seeds && !self.admission.has_been_held();
        let is_alone = node.present_count() == 0;
        let found_by = node.started() + FOUND_WITHIN;
        let awaits_cluster = is_sought && is_alone && now < found_by;
        let is_syncing = is_sought && !is_alone && !node.knows_members();
        self.alone_at = if awaits_cluster { found_by } else { Timestamp::MAX };

        let is_quorum_met = self.quorum.as_mut().is_none_or(|quorum| quorum.update(node, now));
        self.has_quorum = is_eligible && is_quorum_met;
        let meets_conditions = self.check_conditions(is_quorum_met, node, now);
        let facts = Facts {
            is_eligible: is_eligible && meets_conditions && !awaits_cluster,
            has_list: has_list && !is_syncing,
            is_interrupted,
        };
        self.admission.update(facts, node, now);
    }

    /// Returns whether others may have reported this member as down since the last call.
    fn take_interruption(&mut self, node: &Node, now: Timestamp) -> bool {
        let config = node.config();
        let interval = config.identity.interval;
        // Each observer has got a heartbeat within one interval before the deadline.
        let longest_pause = config.detection.patience(interval).saturating_sub(interval.get());
        let runs_until = node.deadline() + longest_pause;
        let has_paused = now >= std::mem::replace(&mut self.runs_until, runs_until);
        let is_dismissed =
            std::mem::replace(&mut self.dismissed_at, node.dismissed_at()) != self.dismissed_at;
        has_paused || is_dismissed
    }

    /// Returns whether all [`Conditions`] hold, and warns once if one has not for a while.
    fn check_conditions(&mut self, is_quorum_met: bool, node: &Node, now: Timestamp) -> bool {
        let are_met = is_quorum_met && self.missing_service(node).is_none();
        // A lost majority has a warning of its own.
        if are_met || !self.in_majority.is_held() {
            self.warn_at = None;
        } else if now >= *self.warn_at.get_or_insert(now + WARN_AFTER) {
            self.warn_at = Some(Timestamp::MAX);
            self.warn(is_quorum_met, node);
        }
        are_met
    }

    fn warn(&self, is_quorum_met: bool, node: &Node) {
        // The quorum comes first, because a worker removes its service without one.
        if let Some(quorum) = self.quorum.as_ref().filter(|_| !is_quorum_met) {
            log!(
                warn,
                names_up = quorum.listed(),
                quorum = quorum.size(),
                "This member has a majority but no tenure, because too few members with different \
                 names answer it. Start more members, or check that UDP passes between them"
            );
        } else if let Some(service) = self.missing_service(node) {
            log!(
                warn,
                %service,
                "This member has no tenure, because a service that it needs is not up. Check that \
                 its loop runs, and calls `Cluster::beat` also without a tenure"
            );
        }
    }

    /// Returns a needed service that is not up, or that the others cannot know to be up yet.
    fn missing_service(&self, node: &Node) -> Option<&Name> {
        self.services.iter().find(|name| {
            let records = node.records();
            // A record can wait a second for its turn. Meanwhile, the others keep this one's work.
            let written = records.get(node.config().identity.id);
            let is_published = written.is_some_and(|record| serves(&record.body.content, name));
            !is_published || !serves(records.draft(), name)
        })
    }
}

/// Returns whether the majority holds without the members that will be suspect in a moment. The
/// verdicts of both sides of a partition come at the same time, so the count alone is too late.
fn hears_majority(node: &Node, now: Timestamp) -> bool {
    let silent = node.warned(now).filter(|id| node.suspicion(*id, now) >= Suspicion::HALFWAY);
    let counted = node.majority();
    let present = counted.present.saturating_sub(silent.count());
    node.may_judge() && Majority { present, ..counted }.is_held()
}

fn serves(content: &Content, name: &Name) -> bool {
    let mut named = content.services.iter().filter(|service| service.name == *name);
    named.any(|service| service.reason.state() == ServiceState::Up)
}
