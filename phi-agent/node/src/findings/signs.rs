//! Remembers link reports for as long as their fault may go on without showing.
//!
//! A record keeps a link report for about two minutes. But a link that loses 1 % has a gap only
//! every 100 heartbeats, and often none in five minutes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;

use super::finding::Kind;
use crate::ident::NodeId;
use crate::proto::Node;
use crate::wire::link_report::{CROWD, CURRENT, LINK_REPORTS_MAX, LinkReport, Symptom, TOGETHER};

/// The most link reports that are kept. That is several times what all records can hold at once.
const LINK_REPORTS_KEPT_MAX: usize = 4 * CROWD * LINK_REPORTS_MAX;
/// How much later than this agent another one may notice that a member is down.
pub(super) const NOTICE: Duration = Duration::from_secs(10);
/// The longest time for which a fault that does not show counts as present.
const QUIET_MAX: Duration = Duration::from_mins(15);
/// The most age that a sign has when this agent first hears of it.
const CREDIT_MAX: Duration = Duration::from_secs(4);
/// A lossy link has been reported, with near certainty, by the time of so many gaps.
pub(super) const GAPS: u32 = 12;
/// All neighbours notice other faults within a few intervals, but may wait 10 s to report them.
const PROMPT: Duration = Duration::from_secs(16);

#[derive(Debug, Default)]
pub(super) struct Signs {
    /// By owner, peer and symptom. The ages count from the time next to each.
    kept: BTreeMap<(NodeId, NodeId, Symptom), (Timestamp, LinkReport)>,
    /// When members were last reported down. That explains the link reports until then.
    gone: BTreeMap<NodeId, Timestamp>,
}

impl Signs {
    pub(super) fn on_down(&mut self, id: NodeId, at: Timestamp) {
        self.gone.insert(id, at);
        self.kept.retain(|(owner, peer, symptom), _| {
            *symptom == Symptom::Stalls || ![*owner, *peer].contains(&id)
        });
    }

    /// Drops the link reports that are too old, and adds the current ones from the records. Returns
    /// whether any is new.
    pub(super) fn update(&mut self, node: &Node, now: Timestamp) -> bool {
        let mut has_news = false;
        self.gone.retain(|_, at| now < *at + CURRENT + NOTICE);
        self.kept.retain(|_, kept| {
            let it = aged(*kept, now);
            // With the margin, all signs of one fault outlast its finding, and end with it.
            it.ages.seen < quiet_time(ripe(&it, node)) + TOGETHER
        });
        for (owner, mut it) in node.records().link_reports(now) {
            let gone = self.gone.get(&owner).max(self.gone.get(&it.peer));
            let is_explained = it.symptom != Symptom::Stalls
                && gone.is_some_and(|at| now - it.ages.seen <= *at + NOTICE);
            // `Gaps` is weaker evidence of loss, so both symptoms share one entry.
            let symptom = if it.symptom == Symptom::Gaps { Symptom::Loss } else { it.symptom };
            let known = self.kept.get(&(owner, it.peer, symptom)).map(|kept| aged(*kept, now));
            let has_room = known.is_some() || self.kept.len() < LINK_REPORTS_KEPT_MAX;
            if it.ages.seen >= CURRENT || is_explained || !has_room {
                continue;
            }
            // Other old signs may still be on their way, as after a start of this agent.
            it.ages.raised = it.ages.raised.min(CREDIT_MAX);
            // The owner may have forgotten that it has reported this before.
            if let Some(known) = known {
                // A report of `Gaps` does not weaken an earlier one of `Loss`.
                it.symptom = it.symptom.min(known.symptom);
                it.ages.began = it.ages.began.max(known.ages.began);
                it.ages.raised = known.ages.raised;
            }
            has_news |= known.is_none();
            self.kept.insert((owner, it.peer, symptom), (now, it));
        }
        has_news
    }

    /// Drops the signs on these links, because their finding is over. Those that still show must
    /// prove themselves again.
    pub(super) fn forget(&mut self, kind: Kind, links: &BTreeSet<[NodeId; 2]>, now: Timestamp) {
        self.kept.retain(|&(owner, peer, symptom), kept| {
            if kind_of(symptom) != kind || !links.contains(&[owner.min(peer), owner.max(peer)]) {
                return true;
            }
            *kept = (now, aged(*kept, now));
            kept.1.ages.raised = Duration::ZERO;
            kept.1.ages.seen < CURRENT
        });
    }

    /// Returns all link reports with their owners, and with their ages at `now`.
    pub(super) fn link_reports(&self, now: Timestamp) -> Vec<(NodeId, LinkReport)> {
        self.kept.iter().map(|(key, kept)| (key.0, aged(*kept, now))).collect()
    }
}

fn aged((at, it): (Timestamp, LinkReport), now: Timestamp) -> LinkReport {
    LinkReport { ages: it.ages.after(now - at), ..it }
}

/// Returns the time after which each link with the same fault would have shown it.
pub(super) fn ripe(link_report: &LinkReport, node: &Node) -> Duration {
    if kind_of(link_report.symptom) != Kind::Lossy {
        return PROMPT;
    }
    // A gap needs a lost heartbeat and one that arrives. Loss beyond these limits is no more exact.
    let lost = link_report.amount.clamp(10, 800);
    interval(node) * GAPS * 1_000 / (lost * (1_000 - lost) / 1_000)
}

/// Returns the usual time between two looks at a link.
pub(super) fn interval(node: &Node) -> Duration {
    node.config().identity.interval.get().max(Duration::from_secs(1))
}

/// Returns how long a fault counts as present, if a silence of `unlikely` would hardly ever occur.
pub(super) fn quiet_time(unlikely: Duration) -> Duration {
    unlikely.clamp(CURRENT, QUIET_MAX)
}

pub(super) const fn kind_of(symptom: Symptom) -> Kind {
    match symptom {
        Symptom::Stalls => Kind::Stalling,
        Symptom::Silent | Symptom::Unanswered | Symptom::Answered => Kind::Cut,
        Symptom::Loss | Symptom::Gaps => Kind::Lossy,
        Symptom::Slow => Kind::Slow,
    }
}
