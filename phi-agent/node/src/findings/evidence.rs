//! Turns what a node knows into good and bad links, for each kind of fault.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;

use super::finding::{Kind, Who};
use super::map::Map;
use super::signs::{interval, kind_of, ripe};
use crate::ident::NodeId;
use crate::proto::{Liveness, Member, Node};
use crate::wire::Reason;
use crate::wire::link_report::{Ages, CROWD, LinkReport, Symptom};

/// All members reach a verdict within this time of each other.
const VERDICTS: Duration = Duration::from_secs(4);
/// Members fell silent together if their verdicts follow each other within so many intervals.
const TOGETHER: u32 = 15;
/// The most outages that are examined, from the newest on.
const OUTAGES_MAX: usize = 8;

#[derive(Debug)]
pub(super) struct Evidence {
    pub(super) map: Map,
    /// The link reports that count, each with its owner and its peer.
    link_reports: Vec<(usize, usize, Symptom, Sign)>,
    /// The links whose receivers would have reported a fault.
    pub(super) watched: Vec<(usize, usize)>,
    /// The members that would have reported a fault.
    speakers: Vec<usize>,
}

/// One direction of a link. With equal ends, it is the host itself.
#[derive(Clone, Copy, Debug)]
pub(super) struct Link {
    pub(super) ends: (usize, usize),
    /// Probes show no direction.
    pub(super) is_probed: bool,
    /// `None` for a good link.
    pub(super) sign: Option<Sign>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Sign {
    pub(super) amount: u32,
    pub(super) ages: Ages,
    /// At this age, each other link with the same fault would have a sign, too.
    pub(super) ripe: Duration,
    /// Whether it is enough without other links.
    pub(super) is_sure: bool,
}

impl Sign {
    /// Returns a sign that follows from verdicts, and not from a link report.
    pub(super) const fn of_verdicts(amount: u32, ages: Ages) -> Self {
        Self { amount, ages, ripe: VERDICTS, is_sure: true }
    }
}

impl Evidence {
    /// `links` has each direction of the watched links that matter.
    pub(super) fn new(
        node: &Node,
        links: &[(NodeId, NodeId)],
        link_reports: &[(NodeId, LinkReport)],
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
        hosts.sort_unstable_by_key(|(who, _)| who.id);
        let (map, watched, speakers) = (Map::new(hosts), Vec::new(), Vec::new());
        let mut it = Self { map, link_reports: Vec::new(), watched, speakers };

        let is_present = |id| id == own.id || node.member(id).is_some_and(Member::is_present);
        let link_reports = link_reports.iter().filter(|(_, it)| is_present(it.peer));
        it.link_reports = link_reports
            .filter_map(|(by, about @ LinkReport { peer, symptom, amount, ages })| {
                let (ripe, is_sure) = (ripe(about, node), *symptom != Symptom::Gaps);
                let sign = Sign { amount: *amount, ages: *ages, ripe, is_sure };
                Some((it.host(*by)?, it.host(*peer)?, *symptom, sign))
            })
            .collect();
        // In a crowd, others may keep quiet although they see faults.
        let owners: BTreeSet<usize> = it.link_reports.iter().map(|it| it.0).collect();
        let measures = |id| is_present(id) && node.records().has_record(id);
        it.speakers = if 4 * owners.len() >= 3 * CROWD {
            owners.into_iter().collect()
        } else {
            let numbered = it.map.hosts.iter().enumerate();
            numbered.filter(|(_, host)| measures(host.who.id)).map(|(number, _)| number).collect()
        };
        let watched = links.iter().filter_map(|(from, to)| it.host(*from).zip(it.host(*to)));
        it.watched = watched.filter(|(_, to)| it.speakers.binary_search(to).is_ok()).collect();
        it
    }

    pub(super) fn host(&self, id: NodeId) -> Option<usize> {
        self.map.hosts.binary_search_by_key(&id, |it| it.who.id).ok()
    }

    /// Returns the links or members that members have spoken of, for a kind with link reports.
    pub(super) fn links(&self, kind: Kind) -> Vec<Link> {
        let of_kind = self.link_reports.iter().filter(|it| kind_of(it.2) == kind);
        // A member is believed only about itself, and about its own links.
        let of_kind =
            of_kind.filter(|(owner, peer, ..)| (owner == peer) == (kind == Kind::Stalling));
        let (mut links, mut unanswered) = (BTreeMap::new(), BTreeMap::new());
        for &(owner, peer, symptom, sign) in of_kind.clone() {
            if symptom == Symptom::Unanswered {
                unanswered.insert((owner, peer), sign);
            } else if symptom != Symptom::Answered {
                links.insert(((peer, owner), false), Some(sign));
            }
        }
        for &(owner, peer, symptom, mut sign) in of_kind {
            let key = ((owner.min(peer), owner.max(peer)), true);
            let mut cuts = unanswered.range((owner, 0)..(owner + 1, 0));
            // An answer from before the cut says nothing about its extent.
            if symptom == Symptom::Answered && cuts.any(|(_, it)| it.ages.began > sign.ages.seen) {
                links.entry(key).or_default();
            }
            // The probes of both ends must fail, unless one end cannot say so. Otherwise it is a
            // firewall that admits only replies, or an outage that is over.
            let other = unanswered.get(&(peer, owner));
            let is_mute = self.speakers.binary_search(&peer).is_err();
            if symptom == Symptom::Unanswered && (other.is_some() || is_mute) {
                sign.ages.raised =
                    other.map_or(sign.ages.raised, |it| it.ages.raised.min(sign.ages.raised));
                sign.ages.seen =
                    other.map_or(sign.ages.seen, |it| it.ages.seen.min(sign.ages.seen));
                links.insert(key, Some(sign));
            }
        }
        if kind == Kind::Stalling {
            return complete(links, self.speakers.iter().map(|it| (*it, *it)));
        }
        // A link that is cut shows neither loss nor delay, so it is not good either.
        let silent = self.link_reports.iter().filter(|it| it.2 == Symptom::Silent);
        let silent: BTreeSet<_> = silent.map(|&(owner, peer, ..)| (peer, owner)).collect();
        complete(links, self.watched.iter().copied().filter(|it| !silent.contains(it)))
    }

    /// Returns all members, as good or bad by themselves.
    pub(super) fn hosts(&self, bad: impl Iterator<Item = (NodeId, Sign)>) -> Vec<Link> {
        let bad =
            bad.filter_map(|(id, sign)| self.host(id).map(|it| (((it, it), false), Some(sign))));
        complete(bad.collect(), (0..self.map.hosts.len()).map(|it| (it, it)))
    }

    /// Returns the members once for each outage, with those that fell silent in it as the bad ones.
    pub(super) fn outages(&self, node: &Node, now: Timestamp) -> Vec<Vec<Link>> {
        let mut down: Vec<&Member> =
            node.members().filter(|it| it.state.liveness == Liveness::Down).collect();
        down.sort_by_key(|it| it.lasted(now));
        let within = interval(node) * TOGETHER;
        let sign = |it: &Member| {
            let raised = now - it.since;
            Sign::of_verdicts(0, Ages { began: it.lasted(now), raised, seen: Duration::ZERO })
        };
        let all = down.chunk_by(|a, b| b.lasted(now) <= a.lasted(now).saturating_add(within));
        let all = all.filter(|it| it.len() > 1).take(OUTAGES_MAX).map(|outage| {
            let silent = outage.iter().filter(|it| !has_living_host(it));
            let mut links = self.hosts(silent.map(|it| (it.id, sign(it))));
            // A member that was down before speaks neither for nor against a loss of its group.
            let first = outage.last().map(|it| it.lasted(now));
            let earlier = down.iter().filter(|it| Some(it.lasted(now)) > first);
            let earlier: BTreeSet<usize> = earlier.filter_map(|it| self.host(it.id)).collect();
            links.retain(|it| !earlier.contains(&it.ends.0));
            links
        });
        all.collect()
    }
}

/// Returns whether only the agent of a member is gone, as far as this node knows.
fn has_living_host(member: &Member) -> bool {
    member.cause.as_ref().is_some_and(|it| it.host_answers || it.reason == Reason::Refused)
}

/// Adds the good links. Returns nothing if no link is bad.
fn complete(
    mut links: BTreeMap<((usize, usize), bool), Option<Sign>>,
    good: impl Iterator<Item = (usize, usize)>,
) -> Vec<Link> {
    if links.values().all(Option::is_none) {
        return Vec::new();
    }
    for ends in good {
        links.entry((ends, false)).or_default();
    }
    links.into_iter().map(|((ends, is_probed), sign)| Link { ends, is_probed, sign }).collect()
}
