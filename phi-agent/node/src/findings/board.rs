//! The findings of one agent, and their changes as numbered events.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use phi_core::Timestamp;

use super::evidence::{self, Evidence};
use super::explain::{Cause, Link, Sign, Waits, explain};
use super::finding::{Finding, Kind, Subject};
use super::flaps::{Flaps, WINDOW};
use super::map::Scope;
use super::matrix::{self, Matrix};
use crate::event_log::{EventLog, Logged};
use crate::ident::NodeId;
use crate::proto::{Change, Event, Liveness, Node, Standing};
use crate::services::ServiceObservation;
use crate::wire::complaint::{CURRENT, Complaint, Symptom, TOGETHER};

/// The most findings that are kept.
const FINDINGS_MAX: usize = 128;
/// How much later than this agent another one may notice that a member is down.
const NOTICE: Duration = Duration::from_secs(10);
/// An agent with such a stall is short of processor time.
const STARVED: Duration = Duration::from_millis(500);
/// Loss from which a link may look cut, in thousandths.
const HEAVY_LOSS: u32 = 500;

/// A finding has begun, or is over. The numbers are apart from those of other events.
#[derive(Debug)]
pub struct FindingEvent {
    pub number: u64,
    pub at: Timestamp,
    pub finding: Finding,
}

impl Logged for FindingEvent {
    const ROOM: usize = 128;
}

#[derive(Debug, Default)]
pub(crate) struct Board {
    /// Those that are over stay for ten minutes.
    findings: Vec<Finding>,
    pub(crate) log: EventLog<FindingEvent>,
    flaps: Flaps,
    /// When members were last reported down. That explains the complaints until then.
    gone: BTreeMap<NodeId, Timestamp>,
    /// When the last event came.
    changed: Timestamp,
    last_update: Timestamp,
    next_update: Timestamp,
}

impl Board {
    pub(crate) fn findings(&self) -> &[Finding] {
        &self.findings
    }

    pub(crate) fn on_event(&mut self, event: &Event, node: &Node) {
        self.flaps.on_event(event, node.config().identity.id, node.majority().is_held());
        if event.change == Change::State && event.liveness == Liveness::Down {
            self.gone.insert(event.id, event.at);
        }
        self.changed = event.at;
    }

    pub(crate) fn on_service(&mut self, service: &ServiceObservation, now: Timestamp) {
        self.flaps.on_service(service, now);
    }

    pub(crate) fn matrices(&self, node: &Node, now: Timestamp) -> Vec<Matrix> {
        let evidence = Evidence::new(node, &node.links(), &self.complaints(node, now));
        matrix::all(&evidence, &node.round_trips())
    }

    /// Judges the evidence again, if that is due. Returns the changes.
    pub(crate) fn update(&mut self, node: &Node, now: Timestamp) -> Vec<Arc<FindingEvent>> {
        if now < self.next_update {
            return Vec::new();
        }
        // The work grows with the cluster. A starved agent needs its time for heartbeats.
        let per_member = if node.longest_stall() < STARVED { 1 } else { 8 };
        let pause = Duration::from_millis(900 + per_member * node.majority().known as u64);
        self.next_update = now.saturating_add(pause);
        self.flaps.expire(now);
        self.gone.retain(|_, at| now < at.saturating_add(CURRENT + TOGETHER + NOTICE));
        let mut found = self.find(node, now);
        self.last_update = now;
        found.truncate(FINDINGS_MAX);
        let mut events = Vec::new();
        let before = std::mem::take(&mut self.findings);
        for new in found.iter().filter(|new| !before.iter().any(|old| !old.is_over && old.is(new)))
        {
            events.push(self.emit(new.clone(), now));
        }
        for mut old in before {
            let is_kept = found.len() < FINDINGS_MAX && now < old.seen.saturating_add(WINDOW);
            if found.iter().any(|new| new.is(&old)) {
                continue;
            }
            if !std::mem::replace(&mut old.is_over, true) {
                events.push(self.emit(old.clone(), now));
            }
            found.extend(is_kept.then_some(old));
        }
        self.findings = found;
        events
    }

    fn complaints(&self, node: &Node, now: Timestamp) -> Vec<(NodeId, Complaint)> {
        let all = node.records().into_iter().flat_map(|records| records.complaints(now));
        let counts = |(owner, it): &(NodeId, Complaint)| {
            let gone = self.gone.get(owner).max(self.gone.get(&it.peer));
            it.symptom == Symptom::Stalls
                || gone
                    .is_none_or(|at| now.saturating_sub(it.ages.seen) > at.saturating_add(NOTICE))
        };
        all.filter(|(_, it)| it.ages.seen < CURRENT + TOGETHER).filter(counts).collect()
    }

    /// Returns the findings that are current.
    fn find(&self, node: &Node, now: Timestamp) -> Vec<Finding> {
        let complaints = self.complaints(node, now);
        let current = || complaints.iter().map(|it| it.1).filter(|it| it.ages.seen < CURRENT);
        let has_complaints = current().next().is_some();
        let has_flaps = self.flaps.hosts(now).any(|(_, it)| it.ages.seen < CURRENT)
            || self.flaps.services(now).next().is_some();
        let majority = node.majority();
        // However rare the updates are, one comes after a loss has settled.
        let may_be_lost = majority.is_held()
            && majority.present + 1 < majority.known
            && (self.last_update < self.changed.saturating_add(NOTICE)
                || self.findings.iter().any(|it| it.kind == Kind::Lost && !it.is_over));
        if node.standing().0 != Standing::Connected || !(has_complaints || has_flaps || may_be_lost)
        {
            return Vec::new();
        }
        let has_bad_links = current().any(|it| it.symptom != Symptom::Stalls);
        let links = if has_bad_links { node.links() } else { Vec::new() };
        let evidence = Evidence::new(node, &links, &complaints);
        let lost = evidence::lost(node, now).filter(|_| majority.is_held());
        let kinds = [
            (Kind::Lost, evidence.hosts(lost)),
            (Kind::Stalling, evidence.links(Kind::Stalling)),
            (Kind::Flapping, evidence.hosts(self.flaps.hosts(now))),
            (Kind::Lossy, evidence.links(Kind::Lossy)),
            (Kind::Cut, evidence.links(Kind::Cut)),
            (Kind::Slow, evidence.links(Kind::Slow)),
        ];
        let mut found = self.name_causes(kinds, &evidence, now);
        found.extend(self.flaps.services(now).filter_map(|((id, name), sign)| {
            let host = evidence.map.hosts.get(evidence.host(*id)?)?;
            Some(flapping(Subject::Service(host.who.clone(), name.clone()), sign, now))
        }));
        found
    }

    /// Explains one kind after the other. A fault of one kind may also explain signs of later ones.
    fn name_causes(
        &self,
        kinds: [(Kind, Vec<Link>); 6],
        evidence: &Evidence,
        now: Timestamp,
    ) -> Vec<Finding> {
        let (mut causes, mut found) = (Vec::<(Kind, Cause)>::new(), Vec::new());
        for (kind, mut links) in kinds {
            links.retain(|link| {
                let covers = |it: &Cause| evidence.map.side(it.scope, link.ends).is_some();
                !causes.iter().any(|(first, it)| explains((*first, it), (kind, link)) && covers(it))
            });
            let all = explain(&evidence.map, &links, waits(kind)).into_iter();
            let all = all.filter_map(|it| Some((it, finding((kind, &it), evidence, &links, now)?)));
            for (cause, finding) in all {
                let is_named = self.findings.iter().any(|it| !it.is_over && it.is(&finding));
                let is_new = cause.is_settled && !self.is_remnant(&finding, now);
                found.extend((is_new || is_named).then_some(finding));
                causes.push((kind, cause));
            }
        }
        found
    }

    /// Returns whether a link may only be the last one to show a larger fault.
    fn is_remnant(&self, finding: &Finding, now: Timestamp) -> bool {
        let Subject::Link(ends) = &finding.subject else { return false };
        let is_recent = |it: &&Finding| now < it.seen.saturating_add(2 * TOGETHER + CURRENT);
        self.findings.iter().filter(is_recent).any(|it| match &it.subject {
            Subject::Host(host) => ends.contains(host),
            Subject::Network | Subject::Label(..) | Subject::Pair(..) => {
                it.is_over && it.kind == finding.kind
            }
            Subject::Link(_) | Subject::Service(..) => false,
        })
    }

    fn emit(&mut self, finding: Finding, at: Timestamp) -> Arc<FindingEvent> {
        self.log.add(|number| FindingEvent { number, at, finding })
    }
}

/// Returns whether a cause also explains a sign of a later kind on one of its links.
fn explains((first, cause): (Kind, &Cause), (kind, link): (Kind, &Link)) -> bool {
    match first {
        Kind::Stalling | Kind::Flapping => true,
        Kind::Lossy => {
            let is_host = matches!(cause.scope, Scope::Host(_));
            kind == Kind::Cut && (is_host || link.is_probed || cause.amount >= HEAVY_LOSS)
        }
        Kind::Lost | Kind::Cut | Kind::Slow => false,
    }
}

/// Returns how long a cause of this kind waits for more signs before it is named.
fn waits(kind: Kind) -> Waits {
    let (short, long, link) = match kind {
        // These follow from verdicts, which all members reach within a second or two.
        Kind::Lost | Kind::Flapping => (2, 4, 0),
        // Each neighbour notices these within a few intervals, but may then wait 10 s to complain.
        Kind::Stalling | Kind::Cut | Kind::Slow => (8, 30, 30),
        // Light loss takes each link a minute or more to prove.
        Kind::Lossy => (8, 60, 180),
    };
    let [short, long, link] = [short, long, link].map(Duration::from_secs);
    Waits { short, long, link }
}

fn finding(
    (kind, cause): (Kind, &Cause),
    evidence: &Evidence,
    links: &[Link],
    now: Timestamp,
) -> Option<Finding> {
    let Cause { scope, direction, amount, share, is_probed, ages, .. } = *cause;
    // One member that is down is a problem already, and so is the loss of most.
    if ages.seen >= CURRENT || kind == Kind::Lost && !matches!(scope, Scope::Group(_)) {
        return None;
    }
    Some(Finding {
        kind,
        subject: evidence.map.subject(scope)?,
        direction,
        amount,
        share,
        is_probed,
        bridges: bridges(scope, evidence, links),
        seen: now.saturating_sub(ages.seen),
        lasted: ages.began.saturating_sub(ages.seen),
        is_over: false,
    })
}

/// Returns the other groups whose links to both of a pair are good.
fn bridges(scope: Scope, evidence: &Evidence, links: &[Link]) -> Vec<String> {
    let Scope::Pair(a, b) = scope else { return Vec::new() };
    let (map, mut good, mut bad) = (&evidence.map, BTreeSet::new(), BTreeSet::new());
    for link in links {
        let [from, to] = <[usize; 2]>::from(link.ends).map(|it| map.group_in(it, map.family(a)));
        let set = if link.sign.is_some() { &mut bad } else { &mut good };
        set.extend(from.zip(to).into_iter().chain(to.zip(from)));
    }
    let reaches = |other, group| good.contains(&(other, group)) && !bad.contains(&(other, group));
    let all = map.groups.iter().enumerate().filter(|(it, _)| reaches(*it, a) && reaches(*it, b));
    all.map(|(_, it)| it.value.clone()).collect()
}

fn flapping(subject: Subject, Sign { amount, ages, .. }: Sign, now: Timestamp) -> Finding {
    Finding {
        kind: Kind::Flapping,
        subject,
        direction: None,
        amount,
        share: (1, 1),
        is_probed: false,
        bridges: Vec::new(),
        seen: now.saturating_sub(ages.seen),
        lasted: ages.began.saturating_sub(ages.seen),
        is_over: false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::test_network::Net;
    use crate::wire::Labels;

    /// Goal: an agent in a large cluster, which judges rarely, does not miss a finding.
    #[test]
    fn a_lost_zone_is_named_however_late_the_next_update_comes() {
        let mut net = Net::new(7, |_| true);
        for (number, node) in &mut net.nodes {
            let zone = ("zone".parse().unwrap(), if *number > 5 { "b" } else { "a" }.into());
            node.set_labels(Labels::new([zone].into()).unwrap(), net.now);
        }
        net.run(5_000);
        net.nodes.retain(|number, _| *number <= 5);
        net.run(60_000);
        let events = Board::default().update(&net.nodes[&1], net.now);
        let subjects: Vec<_> = events.iter().map(|it| it.finding.subject.to_string()).collect();
        assert_eq!(subjects, ["zone=b"]);
    }
}
