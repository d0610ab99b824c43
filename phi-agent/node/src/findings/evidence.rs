//! Turns what a node knows into good and bad links, for each kind of fault.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;

use super::explain::{Link, Sign};
use super::finding::{Kind, Who};
use super::map::Map;
use crate::ident::NodeId;
use crate::proto::{Liveness, Member, Node};
use crate::wire::complaint::{Ages, CROWD, CURRENT, Complaint, Symptom, TOGETHER};

#[derive(Debug)]
pub(super) struct Evidence {
    pub(super) map: Map,
    /// The complaints that count, each with its owner and its peer.
    complaints: Vec<(usize, usize, Complaint)>,
    /// The links whose receivers would have complained.
    pub(super) watched: Vec<(usize, usize)>,
    /// The members that would have complained.
    speakers: Vec<usize>,
}

impl Evidence {
    /// `links` has each direction of the watched links that matter.
    pub(super) fn new(
        node: &Node,
        links: &[(NodeId, NodeId)],
        complaints: &[(NodeId, Complaint)],
    ) -> Self {
        let own = &node.config().identity;
        let counts = |liveness: Liveness| liveness.is_present() || liveness == Liveness::Down;
        let members = node.members().filter(|it| counts(it.state.liveness));
        let hosts = members.map(|it| (it.id, &it.name, &it.labels)).chain([(
            own.id,
            &own.name,
            &own.labels,
        )]);
        let mut hosts: Vec<_> =
            hosts.map(|(id, name, labels)| (Who { name: name.clone(), id }, labels)).collect();
        hosts.sort_by_key(|(who, _)| who.id);
        let (map, watched, speakers) = (Map::new(&hosts), Vec::new(), Vec::new());
        let mut it = Self { map, complaints: Vec::new(), watched, speakers };

        let is_present = |id| id == own.id || node.member(id).is_some_and(Member::is_present);
        let complaints = complaints.iter().filter(|(_, it)| is_present(it.peer));
        it.complaints = complaints
            .filter_map(|(by, about)| Some((it.host(*by)?, it.host(about.peer)?, *about)))
            .collect();
        // In a crowd, others may keep quiet although they see faults.
        let owners: BTreeSet<usize> = it.complaints.iter().map(|it| it.0).collect();
        let measures = |id| is_present(id) && node.records().is_some_and(|all| all.measures(id));
        it.speakers = if 4 * owners.len() >= 3 * CROWD {
            owners.into_iter().collect()
        } else {
            (0..).zip(&hosts).filter(|(_, (who, _))| measures(who.id)).map(|it| it.0).collect()
        };
        let watched = links.iter().filter_map(|(from, to)| it.host(*from).zip(it.host(*to)));
        it.watched = watched.filter(|(_, to)| it.speakers.binary_search(to).is_ok()).collect();
        it
    }

    pub(super) fn host(&self, id: NodeId) -> Option<usize> {
        self.map.hosts.binary_search_by_key(&id, |it| it.who.id).ok()
    }

    /// Returns the links or members that members have spoken of, for a kind with complaints.
    pub(super) fn links(&self, kind: Kind) -> Vec<Link> {
        let of_kind = self.complaints.iter().filter(|(.., it)| kind_of(it.symptom) == kind);
        let mut links = BTreeMap::new();
        for &(owner, peer, Complaint { symptom, amount, ages, .. }) in of_kind {
            let is_probed = matches!(symptom, Symptom::Unanswered | Symptom::Answered);
            let sign = Sign { amount, ages, is_sure: symptom != Symptom::Gaps };
            // A member is believed only about itself, and about its own links.
            let ends = if is_probed { (owner.min(peer), owner.max(peer)) } else { (peer, owner) };
            if (owner == peer) == (symptom == Symptom::Stalls) {
                let known: &mut Option<Sign> = links.entry((ends, is_probed)).or_default();
                *known = known.or((symptom != Symptom::Answered).then_some(sign));
            }
        }
        if kind == Kind::Stalling {
            return complete(links, self.speakers.iter().map(|it| (*it, *it)));
        }
        complete(links, self.watched.iter().copied())
    }

    /// Returns all members, as good or bad by themselves.
    pub(super) fn hosts(&self, bad: impl Iterator<Item = (NodeId, Sign)>) -> Vec<Link> {
        let bad =
            bad.filter_map(|(id, sign)| self.host(id).map(|it| (((it, it), false), Some(sign))));
        complete(bad.collect(), (0..self.map.hosts.len()).map(|it| (it, it)))
    }
}

/// Returns the members that are down.
pub(super) fn lost(node: &Node, now: Timestamp) -> impl Iterator<Item = (NodeId, Sign)> {
    node.members().filter(|it| it.state.liveness == Liveness::Down).map(move |it| {
        let raised = now.saturating_since(it.since).into();
        let ages = Ages { began: it.lasted(now), raised, seen: Duration::ZERO };
        (it.id, Sign { amount: 0, ages, is_sure: true })
    })
}

/// Adds the good links, and takes signs of earlier faults for good. Returns nothing if no sign is
/// current.
fn complete(
    mut links: BTreeMap<((usize, usize), bool), Option<Sign>>,
    good: impl Iterator<Item = (usize, usize)>,
) -> Vec<Link> {
    let newest = links.values().flatten().map(|it| it.ages.seen).min();
    let Some(newest) = newest.filter(|it| *it < CURRENT) else { return Vec::new() };
    for ends in good {
        links.entry((ends, false)).or_default();
    }
    let link = |((ends, is_probed), sign): (_, Option<Sign>)| Link {
        ends,
        is_probed,
        sign: sign.filter(|it| it.ages.seen < newest + TOGETHER),
    };
    links.into_iter().map(link).collect()
}

const fn kind_of(symptom: Symptom) -> Kind {
    match symptom {
        Symptom::Stalls => Kind::Stalling,
        Symptom::Silent | Symptom::Unanswered | Symptom::Answered => Kind::Cut,
        Symptom::Loss | Symptom::Gaps => Kind::Lossy,
        Symptom::Slow => Kind::Slow,
    }
}
