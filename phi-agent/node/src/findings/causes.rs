//! Explains one kind of fault after the other, and turns the causes into findings.

use std::collections::BTreeSet;
use std::time::Duration;

use phi_core::Timestamp;

use super::evidence::{Evidence, Link, Sign};
use super::explain::{Cause, explain};
use super::finding::{Finding, Hint, Kind, Subject, Who, is_place};
use super::flaps::{Flaps, WINDOW};
use super::map::{Map, Scope};
use super::signs::{GAPS, quiet_time};
use crate::ident::NodeId;
use crate::proto::{Member, Node};
use crate::wire::link_report::CURRENT;

/// Loss from which a link may look cut, in thousandths.
const HEAVY_LOSS: u32 = 500;
/// A fault that shows at intervals is unlikely to pause for so many of them.
pub(super) const PAUSES: u32 = 5;

/// What the evidence shows at one moment.
#[derive(Debug)]
pub(super) struct Found {
    pub(super) finding: Finding,
    /// The ends of its bad links, the lower id first.
    pub(super) links: BTreeSet<[NodeId; 2]>,
    /// If the fault goes on, it is unlikely not to show for this long.
    pub(super) unlikely: Duration,
    /// Whether the evidence is enough to begin a finding.
    pub(super) is_settled: bool,
}

/// Returns all causes. `is_named` says whether a finding about a subject is open.
pub(super) fn all(
    (evidence, flaps): (&Evidence, &Flaps),
    node: &Node,
    is_named: impl Fn(Kind, &Subject) -> bool,
    now: Timestamp,
) -> Vec<Found> {
    // Without a majority, this host may be the one that is lost.
    let outages = if node.may_judge() { evidence.outages(node, now) } else { Vec::new() };
    // A host that loses most packets is reported down now and then. That is the same fault.
    let is_lossy = |id| {
        let subject = evidence.host(id).and_then(|it| evidence.map.subject(Scope::Host(it)));
        subject.is_some_and(|it| is_named(Kind::Lossy, &it))
    };
    let kinds = outages.into_iter().map(|links| (Kind::Lost, links)).chain([
        (Kind::Stalling, evidence.links(Kind::Stalling)),
        (Kind::Flapping, evidence.hosts(flaps.hosts(now).filter(|it| !is_lossy(it.0)))),
        (Kind::Lossy, evidence.links(Kind::Lossy)),
        (Kind::Cut, evidence.links(Kind::Cut)),
        (Kind::Slow, evidence.links(Kind::Slow)),
    ]);
    let (map, mut earlier, mut all) = (&evidence.map, Vec::<(Kind, Cause)>::new(), Vec::new());
    for (kind, mut links) in kinds {
        links.retain(|link| !earlier.iter().any(|it| explains(it, (kind, link), map)));
        let is_named = |scope| map.subject(scope).is_some_and(|it| is_named(kind, &it));
        for cause in explain(map, &links, is_named) {
            let Some(mut it) = found((kind, &cause), map, &links, now) else { continue };
            it.finding.hint = hint(&it.finding, flaps, node, now);
            // The cut links of this host also delay the records that would show a larger cut.
            let is_own_cut = kind == Kind::Cut && it.finding.hint == Some(Hint::IsOwn);
            it.is_settled &= !is_own_cut || cause.sign.ages.raised >= cause.sign.ripe;
            // A fault that is over explains nothing new.
            earlier
                .extend((cause.sign.ages.seen < quiet_time(it.unlikely)).then_some((kind, cause)));
            all.extend((kind != Kind::Lost || is_a_loss(&it, node)).then_some(it));
        }
    }
    all.extend(flaps.services(now).filter_map(|((id, name), sign)| {
        let host = map.hosts.get(evidence.host(*id)?)?;
        Some(Found::new(
            Kind::Flapping,
            Subject::Service(host.who.clone(), name.clone()),
            sign,
            now,
        ))
    }));
    all
}

impl Found {
    /// Returns whether the fault has shown in the last minute.
    pub(super) fn is_fresh(&self, now: Timestamp) -> bool {
        now < self.finding.seen + CURRENT
    }

    /// Returns a settled finding with one sign, and without links.
    fn new(kind: Kind, subject: Subject, Sign { amount, ages, .. }: Sign, now: Timestamp) -> Self {
        let lasted = ages.began.saturating_sub(ages.seen);
        let finding = Finding {
            kind,
            subject,
            direction: None,
            amount,
            share: (1, 1),
            is_probed: false,
            bridges: Vec::new(),
            hint: None,
            seen: now - ages.seen,
            lasted,
            is_over: false,
            ends_at: None,
            in_maintenance: false,
        };
        let pause = lasted / amount.saturating_sub(1).max(1);
        let unlikely = if kind == Kind::Flapping { pause * PAUSES } else { Duration::ZERO };
        Self { finding, links: BTreeSet::new(), unlikely, is_settled: true }
    }
}

/// Returns whether a cause of an earlier kind also explains a sign on `link`.
fn explains((first, cause): &(Kind, Cause), (kind, link): (Kind, &Link), map: &Map) -> bool {
    let is_host = matches!(cause.scope, Some(Scope::Host(_)));
    let is_consequence = match first {
        Kind::Stalling | Kind::Flapping => true,
        Kind::Lossy => {
            kind == Kind::Cut && (is_host || link.is_probed || cause.sign.amount >= HEAVY_LOSS)
        }
        Kind::Lost | Kind::Cut | Kind::Slow => false,
    };
    let (a, b) = link.ends;
    is_consequence
        && match cause.scope {
            Some(scope) => map.covers(scope, link.ends),
            None => cause.bad.iter().any(|it| [(a, b), (b, a)].contains(&it.ends)),
        }
}

fn found(
    (kind, cause): (Kind, &Cause),
    map: &Map,
    links: &[Link],
    now: Timestamp,
) -> Option<Found> {
    let who = |host: usize| map.hosts.get(host).map(|it| &it.who);
    let ends = |&Link { ends: (a, b), .. }: &Link| Some([who(a.min(b))?, who(a.max(b))?]);
    let ends: BTreeSet<[&Who; 2]> = cause.bad.iter().filter_map(ends).collect();
    let subject = match (cause.scope, ends.first()) {
        (Some(scope), _) => map.subject(scope)?,
        (None, Some(only)) if ends.len() == 1 => Subject::Link(only.map(Who::clone)),
        (None, _) => {
            let hosts: BTreeSet<&Who> = ends.iter().flatten().copied().collect();
            Subject::Among(hosts.into_iter().cloned().collect())
        }
    };
    let mut it = Found::new(kind, subject, cause.sign, now);
    (it.finding.direction, it.finding.share) = (cause.direction, cause.share);
    it.finding.is_probed = cause.bad.iter().all(|it| it.is_probed);
    it.finding.bridges = bridges(cause.scope, map, links);
    it.links = ends.iter().map(|ends| ends.map(|it| it.id)).collect();
    it.is_settled = cause.is_settled;
    if kind == Kind::Lossy {
        // Each link shows loss by itself, so of several, each need only miss a few gaps. That holds
        // only for all of them together, so the time counts from their latest signs.
        let Sign { ripe, ages, .. } = cause.sign;
        let quiet = if cause.bad.len() > 1 { ripe / GAPS * PAUSES } else { ripe };
        it.unlikely = quiet + ages.seen.saturating_sub(cause.last_seen);
    }
    Some(it)
}

/// Returns whether members that fell silent together are worth a finding.
fn is_a_loss(it: &Found, node: &Node) -> bool {
    // One member that is down is a problem already, and so is the loss of most.
    let Subject::Label(key, _) = &it.finding.subject else { return false };
    // An autoscaler deletes ephemeral hosts by their role, but not by their place.
    let stays =
        |[id, _]: &[NodeId; 2]| node.member(*id).is_some_and(|it| !it.labels.is_ephemeral());
    is_place(key) || it.links.iter().any(stays)
}

fn hint(finding: &Finding, flaps: &Flaps, node: &Node, now: Timestamp) -> Option<Hint> {
    let Subject::Host(Who { id, .. }) = finding.subject else { return None };
    let addr = node.member(id).map_or_else(|| node.addr(), |it| Some(it.addr));
    // A member that has long been gone from the address was simply replaced.
    let is_active = |it: &Member| it.is_present() || it.lasted(now) < WINDOW;
    let other = node.members().find(|it| it.id != id && Some(it.addr) == addr && is_active(it));
    if let Some(other) = other {
        Some(Hint::SharesAddress(other.name.clone()))
    } else if id == node.config().identity.id {
        Some(Hint::IsOwn)
    } else {
        (finding.kind == Kind::Flapping && flaps.is_stalling(id)).then_some(Hint::Stalls)
    }
}

/// Returns the other groups whose links to both of a pair are good.
fn bridges(scope: Option<Scope>, map: &Map, links: &[Link]) -> Vec<String> {
    let Some(Scope::Pair(a, b)) = scope else { return Vec::new() };
    let (mut good, mut bad) = (BTreeSet::new(), BTreeSet::new());
    for link in links {
        let [from, to] = <[usize; 2]>::from(link.ends).map(|it| map.group_in(it, map.family(a)));
        let set = if link.sign.is_some() { &mut bad } else { &mut good };
        set.extend(from.zip(to).into_iter().chain(to.zip(from)));
    }
    let reaches = |other, group| good.contains(&(other, group)) && !bad.contains(&(other, group));
    let all = map.groups.iter().enumerate().filter(|(it, _)| reaches(*it, a) && reaches(*it, b));
    all.map(|(_, it)| it.value.clone()).collect()
}
