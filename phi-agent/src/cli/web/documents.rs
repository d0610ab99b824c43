//! What the page gets, in the words of the commands. `web/page/types.d.ts` has the same types.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use phi_node::ident::Name;
use phi_node::internal::proto::Liveness;
use phi_node::internal::services::{ServiceReason, ServiceState};
use serde::Serialize;

use super::series::Sample;
use crate::api::change::{EventName, EventView};
use crate::api::own::SelfView;
use crate::api::past::PastView;
use crate::api::value::MonoNs;
use crate::api::view::{MemberView, MembersView};
use crate::diagnosis::services::{IN_MAINTENANCE, incomplete, last_success, maintenance_end};
use crate::diagnosis::{Bearing, MemberReport, Problem, Status, has_just_stalled, is_about, words};
use crate::views::findings::{FindingEventView, FindingsView, LinksView};
use crate::views::services::{ServiceEventView, ServiceView, ServicesView};
use crate::views::terms::EventKind;
use crate::views::value::with_id;

/// The most problems in words. The tiles show all troubled members.
const PROBLEMS_MAX: usize = 50;

/// The answers of the agent at one moment.
#[derive(Debug)]
pub(super) struct Snapshot {
    pub(super) members: MembersView,
    pub(super) own: SelfView,
    pub(super) past: Arc<PastView>,
    /// This answer can be some seconds older, if no service or member has changed.
    pub(super) services: Arc<ServicesView>,
    pub(super) findings: FindingsView,
    /// With the time of this answer, which is asked for less often.
    pub(super) links: (MonoNs, Arc<LinksView>),
}

#[derive(Serialize)]
struct Answer<'a> {
    host: &'a Name,
    host_id: &'a str,
    cluster: &'a Name,
    summary: &'a str,
    /// Whether the lack of problems means that all is well.
    is_informed: bool,
    /// Whether the agent has stalled, and still shows what it knew before.
    is_catching_up: bool,
    setup: Option<&'a str>,
    notes: &'a [String],
    cut_off: Option<String>,
    /// Why the tiles may lack services.
    services_doubt: Option<String>,
    problems: Vec<Finding<'a>>,
    problem_count: usize,
    threshold: f64,
    /// The levels of suspicion that are above 0, by id.
    suspicion: Vec<(&'a str, f64)>,
}

#[derive(Serialize)]
struct Finding<'a> {
    subject: Option<String>,
    title: &'a str,
    victims: Vec<String>,
    since: Option<String>,
    problem: &'a Problem,
}

#[derive(Serialize)]
struct Tile<'a> {
    id: &'a str,
    name: String,
    addr: String,
    tone: Tone,
    state: String,
    labels: &'a BTreeMap<Name, String>,
    has_left: bool,
    services: Vec<Service<'a>>,
}

#[derive(Serialize)]
struct Service<'a> {
    name: &'a Name,
    tone: Tone,
    state: &'static str,
    /// What the state does not say by itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    why: Option<String>,
}

/// Chooses a colour, a symbol and a place in the order.
#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "lowercase")]
enum Tone {
    Bad,
    Doubt,
    Idle,
    Good,
}

#[derive(Serialize)]
struct Timeline<'a> {
    since: String,
    entries: Vec<Entry<'a>>,
}

#[derive(Serialize)]
struct Entry<'a> {
    time: String,
    id: &'a str,
    name: String,
    tone: Tone,
    text: String,
}

#[derive(Serialize)]
struct Detail<'a> {
    member: &'a MemberView,
    report: MemberReport,
    /// The findings on the way from the member to this host, and on the way back.
    link: [Option<String>; 2],
    services: Vec<Entry<'a>>,
    charts: Charts,
    entries: Vec<Entry<'a>>,
}

#[derive(Serialize)]
pub(super) struct Charts {
    pub(super) window_s: u64,
    pub(super) samples: Vec<Sample>,
    /// The time at which they end, unless that is now.
    pub(super) end: Option<String>,
}

impl Snapshot {
    /// Returns whether all is well.
    pub(super) fn answer(&self) -> String {
        let status = Status::new(&self.members, &self.own, &self.past.events);
        let mut status = status.with_services(&self.services);
        for problem in status.problems.iter_mut().filter(|it| it.service.is_some()) {
            problem.age_s = problem.age_s.map(|age| age + self.age_s(self.services.as_of_ns));
        }
        let status = status.with_findings(&self.findings, &self.members);
        let status = status.with_neighbour_tables(&self.members).folded(&self.members, &self.own);
        let raised = self.members.members.iter().filter(|it| it.suspicion > 0.0);
        json(&Answer {
            host: &self.own.name,
            host_id: &self.own.id,
            cluster: &self.own.cluster,
            summary: &status.summary(),
            is_informed: status.is_informed,
            is_catching_up: has_just_stalled(&self.members),
            setup: status.setup.as_deref(),
            notes: &status.notes,
            cut_off: words::warning(&self.members),
            services_doubt: incomplete(&self.services, &self.own),
            problems: status.problems.iter().take(PROBLEMS_MAX).map(finding).collect(),
            problem_count: status.problems.len(),
            threshold: self.own.threshold,
            suspicion: raised.map(|it| (it.id.as_str(), it.suspicion)).collect(),
        })
    }

    /// Returns all members. Tiles have no ages, so that they are sent only after a change.
    pub(super) fn tiles(&self) -> String {
        let mut services: BTreeMap<&str, Vec<&ServiceView>> = BTreeMap::new();
        for service in &self.services.services {
            services.entry(&service.id).or_default().push(service);
        }
        let of = |it: &MemberView| services.get(it.id.as_str()).map_or(&[][..], Vec::as_slice);
        let bearing = Bearing::new(&self.findings, &self.members);
        json(&self.members.members.iter().map(|it| tile(it, of(it), bearing)).collect::<Vec<_>>())
    }

    pub(super) fn timeline(&self) -> String {
        let age = self.age_s(self.past.as_of_ns) + self.past.complete_since_age_s;
        let since = words::time(&self.past.complete_since, age);
        json(&Timeline { since, entries: self.entries(None) })
    }

    pub(super) fn detail(&self, member: &MemberView, charts: Charts) -> String {
        let bearing = Bearing::new(&self.findings, &self.members);
        let report = MemberReport::new(member, &self.members, &self.own, bearing);
        let services = self.services.services.iter().filter(|it| it.id == member.id);
        let report = report.with_services(member, services.clone());
        let link =
            bearing.on_link(member).map(|it| it.map(|it| format!("{} {}", it.subject, it.title)));
        let entries = self.entries(Some(member));
        let services = services.map(|it| {
            let since = words::time_or_bound(&it.since, it.state_age_s, it.since_is_bound);
            service_entry(it, Service::current(it), format!("since {since}"))
        });
        let services = services.collect();
        json(&Detail { member, report, link, services, charts, entries })
    }

    /// Returns the events of one member or of all, the newest first.
    fn entries<'a>(&'a self, member: Option<&MemberView>) -> Vec<Entry<'a>> {
        let events =
            self.past.events.iter().filter(|it| member.is_none_or(|member| is_about(it, member)));
        let mut entries: Vec<_> = events.map(|it| (it.mono_ns, self.entry(it))).collect();
        let services = self.services.events.iter();
        let services = services.filter(|it| member.is_none_or(|member| it.service.id == member.id));
        entries.extend(services.map(|it| (it.mono_ns, self.service_event(it))));
        let findings = self.findings.events.iter();
        let findings = findings.filter(|it| member.is_none_or(|member| it.finding.has(member)));
        entries.extend(findings.map(|it| (it.mono_ns, self.finding_event(it))));
        entries.sort_by_key(|(at, _)| *at);
        let namesakes = self.namesakes();
        let distinct = |(_, entry): (MonoNs, Entry<'a>)| {
            let is_shared = namesakes.get(entry.name.as_str()).is_some_and(|ids| ids.len() > 1);
            Entry { name: with_id(&entry.name, is_shared.then_some(entry.id)), ..entry }
        };
        entries.into_iter().rev().map(distinct).collect()
    }

    /// Returns the ids that bear each name. A replaced host may be known only from its events.
    fn namesakes(&self) -> BTreeMap<&str, BTreeSet<&str>> {
        let members = self.members.members.iter().map(|it| (&it.name, &it.id));
        let mut namesakes: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for (name, id) in members.chain(self.past.events.iter().map(|it| (&it.name, &it.id))) {
            namesakes.entry(name.as_str()).or_default().insert(id);
        }
        namesakes
    }

    fn finding_event<'a>(&self, event: &'a FindingEventView) -> Entry<'a> {
        let it = &event.finding;
        Entry {
            time: words::exact_time(&event.time, self.age_s(event.mono_ns)),
            id: it.ids.first().map_or("", String::as_str),
            name: it.subject.clone(),
            tone: if it.over { Tone::Good } else { Tone::Bad },
            text: it.change(),
        }
    }

    fn service_event<'a>(&self, event: &'a ServiceEventView) -> Entry<'a> {
        let time = words::exact_time(&event.time, self.age_s(event.mono_ns));
        service_entry(&event.service, Service::new(&event.service), time)
    }

    fn entry<'a>(&self, event: &'a EventView) -> Entry<'a> {
        Entry {
            time: words::exact_time(&event.time, self.age_s(event.mono_ns)),
            id: &event.id,
            name: event.name.to_string(),
            tone: match &event.event {
                EventName::State(state) => Tone::of(*state, event.why.is_some()),
                EventName::Other(name) => EventKind::parse(name).into(),
            },
            text: words::event(event),
        }
    }

    fn age_s(&self, then: MonoNs) -> f64 {
        (self.members.as_of_ns.0 - then.0).as_secs_f64()
    }
}

impl Tone {
    const fn of(state: Liveness, has_fault: bool) -> Self {
        match state {
            Liveness::Down => Self::Bad,
            Liveness::Suspect => Self::Doubt,
            Liveness::Up | Liveness::Away if has_fault => Self::Doubt,
            Liveness::Away | Liveness::Left => Self::Idle,
            Liveness::Up => Self::Good,
        }
    }
}

impl From<EventKind<'_>> for Tone {
    fn from(kind: EventKind<'_>) -> Self {
        use EventKind as E;
        match kind {
            E::CutOff | E::NotHeard | E::MajorityLost => Self::Bad,
            E::LinkNotHeard | E::LinkNotHearing | E::NameTaken | E::Stalled => Self::Doubt,
            E::Connected | E::LinkHealed | E::MajorityHeld => Self::Good,
            E::ReasonChanged
            | E::Restarted
            | E::Renamed
            | E::AddressChanged
            | E::Forgotten
            | E::Replaced
            | E::NewIdentity
            | E::Unknown(_) => Self::Idle,
        }
    }
}

impl From<ServiceState> for Tone {
    fn from(state: ServiceState) -> Self {
        match state {
            ServiceState::Up => Self::Good,
            ServiceState::Down => Self::Bad,
            ServiceState::Unknown | ServiceState::Ended | _ => Self::Idle,
        }
    }
}

impl<'a> Service<'a> {
    fn new(it: &'a ServiceView) -> Self {
        let (tone, state) = match it.state {
            _ if it.is_excused() => (Tone::Idle, IN_MAINTENANCE),
            ServiceState::Down if it.failed => (Tone::Bad, "down, failed"),
            ServiceState::Up
            | ServiceState::Down
            | ServiceState::Ended
            | ServiceState::Unknown
            | _ => (it.state.into(), it.state.as_str()),
        };
        Self { name: &it.service, tone, state, why: why(it) }
    }

    /// Also names the host that has the times of a job. Events have those times on no host.
    fn current(it: &'a ServiceView) -> Self {
        let mut service = Self::new(it);
        if it.is_declared_job() && it.last_success_known.is_none() {
            let before = service.why.map_or_default(|why| format!("{why}; "));
            service.why = Some(format!("{before}its times are on {}", it.host()));
        }
        service
    }
}

/// Returns what the page adds to the state of a service. Some reasons would only repeat that state.
fn why(service: &ServiceView) -> Option<String> {
    let reason = if matches!(service.reason, ServiceReason::Maintenance | ServiceReason::Ended) {
        None
    } else if service.is_excused() {
        Some(service.why.clone()) // the remark would name the maintenance once more
    } else if service.is_declared_job() {
        Some(service.story()) // a plain `up` would look like a server that runs
    } else {
        service.remark()
    };
    let end = maintenance_end(service).map(|end| format!("ends by {end}"));
    let last = last_success(service).map(|last| format!("last success: {last}"));
    let due = service.due.as_ref().filter(|_| service.is_declared_job());
    let due = due.map(|due| format!("due by {}", words::date(due)));
    let parts: Vec<String> = [end, reason, last, due].into_iter().flatten().collect();
    (!parts.is_empty()).then(|| parts.join("; "))
}

fn service_entry<'a>(service: &'a ServiceView, shown: Service<'_>, time: String) -> Entry<'a> {
    let Service { tone, state, why, .. } = shown;
    let text = why.map_or_else(|| state.to_owned(), |why| format!("{state}: {why}"));
    Entry { time, id: &service.id, name: service.title(), tone, text }
}

fn finding(problem: &Problem) -> Finding<'_> {
    Finding {
        subject: problem.subject(),
        title: problem.title(),
        victims: problem.victims(),
        since: problem.since_in_words(),
        problem,
    }
}

fn tile<'a>(
    member: &'a MemberView,
    services: &[&'a ServiceView],
    bearing: Bearing<'_>,
) -> Tile<'a> {
    let is_warned = member.state == Liveness::Up && member.suspicion > 0.0;
    let has_fault = is_warned
        || member.why.is_some()
        || member.link_fault.is_some()
        || bearing.detail(member).is_some();
    Tile {
        id: &member.id,
        name: words::name(member),
        addr: words::address(member.addr),
        tone: Tone::of(member.state, has_fault),
        state: crate::cli::members::state(member, bearing),
        labels: &member.labels,
        has_left: member.state == Liveness::Left,
        services: services.iter().map(|it| Service::current(it)).collect(),
    }
}

pub(super) fn json(document: &impl Serialize) -> String {
    serde_json::to_string(document).unwrap_or_else(|_| "null".to_owned())
}
