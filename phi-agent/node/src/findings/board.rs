//! The findings of one agent, and their changes as numbered events.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use phi_core::Timestamp;

use super::evidence::{self, Evidence};
use super::explain::{Cause, Link, Sign, Waits, explain};
use super::finding::{Finding, Kind, Subject};
use super::flaps::{Flaps, WINDOW};
use super::map::Scope;
use super::matrix::{self, Matrix};
use crate::ident::NodeId;
use crate::proto::{Change, Event, Liveness, Node, Standing};
use crate::services::ServiceObservation;
use crate::wire::complaint::{CURRENT, Complaint, Symptom, TOGETHER};

/// The most findings that are kept, and the most events.
const FINDINGS_MAX: usize = 128;
const HISTORY_MAX: usize = 128;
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

#[derive(Debug, Default)]
pub(crate) struct Board {
    /// Those that are over stay for ten minutes.
    findings: Vec<Finding>,
    history: VecDeque<Arc<FindingEvent>>,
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

    pub(crate) const fn history(&self) -> &VecDeque<Arc<FindingEvent>> {
        &self.history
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
        let number = self.history.back().map_or(1, |last| last.number + 1);
        let event = Arc::new(FindingEvent { number, at, finding });
        if self.history.len() == HISTORY_MAX {
            self.history.pop_front();
        }
        self.history.push_back(Arc::clone(&event));
        event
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

/// Signs of loss come in over a minute, and those of other faults within seconds.
fn waits(kind: Kind) -> Waits {
    let seconds = match kind {
        Kind::Lost | Kind::Flapping => [2, 4, 0],
        Kind::Stalling | Kind::Cut | Kind::Slow => [8, 30, 30],
        Kind::Lossy => [8, 60, 180],
    };
    let [short, long, link] = seconds.map(Duration::from_secs);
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
    use std::net::SocketAddr;
    use std::ops::Range;

    use super::*;
    use crate::ident::Incarnation;
    use crate::proto::{Config, Input, Output};
    use crate::wire::Labels;

    fn addr(index: usize) -> SocketAddr {
        ([127, 0, 0, 1], u16::try_from(index + 1).unwrap()).into()
    }

    fn at(tenths: u64) -> Timestamp {
        Timestamp::from_nanos(tenths * 100_000_000)
    }

    fn node(number: u8, zone: &str) -> Node {
        let (id, name) = (NodeId::from_bits(number.into()), format!("n{number}").parse().unwrap());
        let config = Config::new(id, name, Incarnation::of_start(1), Duration::from_secs(1));
        let mut node = Node::new(config.unwrap(), &[number; 32], at(0));
        node.set_labels(
            Labels::new([("zone".parse().unwrap(), zone.into())].into()).unwrap(),
            at(0),
        );
        node
    }

    /// Gives an input to one node, and delivers all datagrams that follow.
    fn handle(nodes: &mut [Node], index: usize, input: Input<'_>, now: Timestamp) {
        let Some(node) = nodes.get_mut(index) else { return };
        node.handle(input, now).unwrap();
        let outputs = std::iter::repeat_with(|| node.poll_output());
        for output in outputs.take_while(|it| !matches!(it, Output::Timeout(_))).collect::<Vec<_>>()
        {
            if let Output::Transmit { to, bytes } = output {
                let input = Input::Datagram { from: addr(index), arrived: now, bytes: &bytes };
                handle(nodes, usize::from(to.port()) - 1, input, now);
            }
        }
    }

    fn run(nodes: &mut [Node], tenths: Range<u64>) {
        for now in tenths.map(at) {
            for index in 0..nodes.len() {
                handle(nodes, index, Input::Timer { read_until: now }, now);
            }
        }
    }

    /// Goal: an agent in a large cluster, which judges rarely, does not miss a finding.
    #[test]
    fn a_lost_zone_is_named_however_late_the_next_update_comes() {
        let mut nodes: Vec<_> =
            (1..=7).map(|it| node(it, if it > 5 { "b" } else { "a" })).collect();
        (1..7).for_each(|index| handle(&mut nodes, index, Input::Seeds(&[addr(0)]), at(0)));
        run(&mut nodes, 0..200);
        nodes.truncate(5);
        run(&mut nodes, 200..800);
        let events = Board::default().update(&nodes[0], at(800));
        let subjects: Vec<_> = events.iter().map(|it| it.finding.subject.to_string()).collect();
        assert_eq!(subjects, ["zone=b"]);
    }
}
