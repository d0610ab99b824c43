//! The agent `me`, whose live view the tests make up. Times are seconds since the time 0, at which
//! it has run for 100 s.

mod files;
mod nights;
mod rows;
mod size;

use std::collections::BTreeMap;
use std::time::Duration;

use phi_core::Timestamp;
use phi_node::ident::{Incarnation, Name, NodeId};
use phi_node::internal::driver::{MemberState, Overview};
use phi_node::internal::proto::Liveness;
use phi_node::internal::services::{ServiceReason, ServiceState};
use phi_node::internal::wire::{Cause, List, Reason, Span};

use super::files::Reader;
use super::line::{Line, Sight, View};
use super::look::{Instance, Look};
use super::recorder::Recorder;
use super::replay::{self, Question, Source};
use super::snapshot::Snapshot;
use super::vision::Moment;
use crate::diagnosis::past::share;
use crate::views::outages::{Figure, OutagesView, Row, WallTime, path};
use crate::views::period::Period;

const START_S: i64 = 1_800_000_000;
const PATIENCE_S: u64 = 3;

fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

fn at(seconds: i64) -> WallTime {
    WallTime::EPOCH + secs((START_S + seconds).try_into().unwrap())
}

fn name(text: &str) -> Name {
    text.parse().unwrap()
}

fn id(host: &str) -> NodeId {
    NodeId::from_bits(host.bytes().fold(0, |bits, byte| bits << 8 | u128::from(byte)))
}

/// What the live view says about a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Host {
    Up,
    /// It is up, but its observers warn that it is silent.
    Warned,
    Dead,
    /// Its agent hangs, while its kernel answers.
    Frozen,
    /// Its agent was killed.
    Refusing,
    /// Its agent has got SIGTERM.
    Stopped,
    InMaintenance,
}

impl Host {
    fn member(self, host: &str, lasted: Duration) -> MemberState {
        let cause = |reason, host_answers, silent_s| Cause {
            subject: id(host),
            incarnation: Incarnation::of_start(1),
            reason,
            accusers: List::default(),
            observers: 4,
            host_answers,
            silent: Some(Span::of(secs(silent_s))),
        };
        let (liveness, cause) = match self {
            Self::Up | Self::Warned => (Liveness::Up, None),
            Self::Dead => (Liveness::Down, Some(cause(Reason::Silent, false, PATIENCE_S))),
            Self::Frozen => (Liveness::Down, Some(cause(Reason::Silent, true, PATIENCE_S))),
            Self::Refusing => (Liveness::Down, Some(cause(Reason::Refused, true, 0))),
            Self::Stopped | Self::InMaintenance => (Liveness::Away, None),
        };
        MemberState {
            id: id(host),
            name: name(host),
            is_ephemeral: host.starts_with("pod"),
            liveness,
            // A warning changes no state.
            lasted: if liveness == Liveness::Up { secs(1_000) } else { lasted },
            cause,
            is_in_maintenance: self == Self::InMaintenance,
            silence: (self == Self::Warned).then(|| lasted + secs(1)),
            usual_patience: secs(PATIENCE_S),
            due_again: vec![name("cron"), name("graceful")],
        }
    }
}

/// The names say what a subject is. A host `pod…` is ephemeral, `backup` is a declared job, and
/// `cron` and `graceful` have a grace period.
struct Agent {
    recorder: Recorder,
    hosts: BTreeMap<String, (Host, u64)>,
    services: BTreeMap<(String, String), (ServiceReason, u64)>,
    events: Vec<Instance>,
    stalled_since: Option<Timestamp>,
    has_changed: bool,
    mono_s: u64,
    wall_s: i64,
    finished: Vec<Line>,
    /// The number of final lines, and the open ones, at the last save.
    saved: (usize, Vec<Line>),
    saves: usize,
}

impl Agent {
    /// Returns an agent whose cluster has `me`, `a`, `b` and these subjects, which are all up.
    fn with(subjects: &[&str]) -> Self {
        let start = Moment { mono: Timestamp::ORIGIN, wall: at(-100) };
        let mut agent = Self {
            recorder: Recorder::resume(&Snapshot::default(), start),
            hosts: BTreeMap::new(),
            services: BTreeMap::new(),
            events: Vec::new(),
            stalled_since: None,
            has_changed: true,
            mono_s: 0,
            wall_s: -100,
            finished: Vec::new(),
            saved: (0, Vec::new()),
            saves: 0,
        };
        for subject in ["me", "a", "b"].iter().chain(subjects) {
            agent.host(subject.split('/').next().unwrap(), Host::Up);
            if subject.contains('/') {
                agent.service(subject, ServiceReason::Alive);
            }
        }
        agent.run(100);
        agent
    }

    fn now(&self) -> Moment {
        Moment { mono: Timestamp::ORIGIN + secs(self.mono_s), wall: at(self.wall_s) }
    }

    fn host(&mut self, host: &str, state: Host) -> &mut Self {
        if self.hosts.get(host).is_none_or(|(old, _)| *old != state) {
            self.hosts.insert(host.to_owned(), (state, self.mono_s));
            self.has_changed = true;
        }
        self
    }

    fn service(&mut self, path: &str, reason: ServiceReason) -> &mut Self {
        let (host, service) = path.split_once('/').unwrap();
        let key = (host.to_owned(), service.to_owned());
        if self.services.get(&key).is_none_or(|(old, _)| *old != reason) {
            self.services.insert(key, (reason, self.mono_s));
            self.has_changed = true;
        }
        self
    }

    /// Removes a service, or a host with its services.
    fn forget(&mut self, who: &str) -> &mut Self {
        self.hosts.remove(who);
        self.services
            .retain(|(host, service), _| host != who && format!("{host}/{service}") != who);
        self.has_changed = true;
        self
    }

    fn instance(&self, host: &str, service: &str, reason: ServiceReason, age_s: u64) -> Instance {
        let is_host_announced = self.hosts[host].0 == Host::InMaintenance;
        Instance {
            member: id(host),
            name: name(service),
            state: state_of(reason),
            reason,
            why: reason.why(None),
            age: secs(age_s),
            is_in_maintenance: is_host_announced || reason == ServiceReason::Maintenance,
            is_job: service == "backup",
            has_port: !matches!(service, "backup" | "cron" | "graceful" | "worker"),
        }
    }

    fn look(&mut self) -> Look {
        let members = self.hosts.iter();
        let members =
            members.map(|(host, (state, since))| state.member(host, secs(self.mono_s - since)));
        let (mut own, mut others): (Vec<_>, Vec<_>) = members.partition(|it| it.id == id("me"));
        let counted = || others.iter().chain(&own).filter(|member| !member.is_ephemeral);
        let known = counted().count();
        let is_current =
            counted().filter(|member| member.liveness.is_present()).count() * 2 > known;
        others.retain(|_| self.recorder.needs_others());
        let overview = Overview {
            as_of: self.now().mono,
            own: own.remove(0),
            others,
            not_met: Vec::new(),
            known,
            is_connected: true,
            is_current,
            interval: secs(1),
        };
        let events = std::mem::take(&mut self.events);
        let instances = self.services.iter().map(|((host, service), (reason, since))| {
            self.instance(host, service, *reason, self.mono_s - since)
        });
        Look::new(&overview, instances, events)
    }

    /// Looks at the beginning of each second in which the real agent would.
    fn run(&mut self, seconds: u64) -> &mut Self {
        for _ in 0..seconds {
            let now = self.now();
            if std::mem::take(&mut self.has_changed) || now.mono >= self.recorder.look_at() {
                let look = self.look();
                self.finished.extend(self.recorder.record(&look, self.stalled_since.take(), now));
            }
            if self.recorder.take_save(now) {
                self.save(Sight::AgentLost);
            }
            self.pass(1);
        }
        self
    }

    fn save(&mut self, end: Sight) {
        let last_line = Line::View(View::blind(end, self.now().wall));
        self.saved = (self.finished.len(), [self.recorder.held(), &[last_line]].concat());
        self.saves += 1;
    }

    fn pass(&mut self, seconds: u64) {
        self.mono_s += seconds;
        self.wall_s += i64::try_from(seconds).unwrap();
    }

    fn stall(&mut self, seconds: u64) -> &mut Self {
        self.stalled_since = Some(self.now().mono);
        self.has_changed = true;
        self.pass(seconds);
        self
    }

    fn step_clock(&mut self, seconds: i64) -> &mut Self {
        self.wall_s += seconds;
        self.finished.extend(self.recorder.check_clock(self.now()));
        self.has_changed = true;
        self
    }

    /// Ends the process for this reason, and starts the next one when the clock shows `off_s` more.
    fn restart(&mut self, end: Sight, off_s: i64) -> &mut Self {
        if end == Sight::AgentStopped {
            self.save(end);
        }
        self.finished.truncate(self.saved.0);
        self.finished.extend(self.saved.1.iter().cloned());
        let mut snapshot = Snapshot::default();
        for line in &mut self.finished {
            *line = Line::parse(&serde_json::to_string(line).unwrap()).unwrap();
            snapshot.apply(line);
        }
        self.wall_s += off_s;
        self.recorder = Recorder::resume(&snapshot, self.now());
        (self.has_changed, self.stalled_since) = (true, None);
        self
    }

    fn source(&self) -> Source {
        let recent = [&self.finished, self.recorder.held()].concat();
        Source { file: Reader::default(), recent, now: self.now().wall }
    }

    fn answer(&self, who: &str, since: i64, until: i64) -> OutagesView {
        answer(&self.source(), &question(who, since, until))
    }

    /// Returns all rows since the time 0.
    fn rows(&self, who: &str) -> Vec<String> {
        rows(&self.answer(who, 0, self.wall_s))
    }

    /// Returns the figure of one subject since the time 0.
    fn figure(&self, who: &str) -> String {
        describe_figure(figure(&self.answer(who, 0, self.wall_s), who))
    }
}

#[expect(clippy::wildcard_enum_match_arm, reason = "the tests use no other reason that means down")]
const fn state_of(reason: ServiceReason) -> ServiceState {
    use ServiceReason as Why;
    match reason {
        Why::Alive => ServiceState::Up,
        Why::Ended => ServiceState::Ended,
        Why::Exited
        | Why::Killed
        | Why::CheckFailed
        | Why::CheckTimeout
        | Why::HostExpired
        | Why::HostUnreachable
        | Why::PortClosed
        | Why::Overdue => ServiceState::Down,
        _ => ServiceState::Unknown,
    }
}

fn question(who: &str, since: i64, until: i64) -> Question {
    Question {
        who: (!who.is_empty()).then(|| who.parse().unwrap()),
        period: Period { since: at(since), until: at(until) },
        is_within_record: false,
        search: String::new(),
        with_timelines: false,
    }
}

/// Also checks that the columns of each figure add up to the period.
fn answer(source: &Source, question: &Question) -> OutagesView {
    let view = replay::answer(&name("me"), question, source).unwrap();
    let wholes = view.services.iter().map(|whole| &whole.figure);
    for figure in wholes.chain(view.summary.iter().map(|part| &part.figure)) {
        let error = figure.lifetime_s() + figure.absent_s - (view.until - view.since).as_secs_f64();
        assert!(error.abs() < 1e-3, "{figure:?}");
    }
    view
}

fn figure<'a>(view: &'a OutagesView, who: &str) -> &'a Figure {
    let wholes = view.services.iter().map(|it| (path(None, Some(&it.service)), &it.figure));
    let parts =
        view.summary.iter().map(|it| (path(Some(&it.host), it.service.as_ref()), &it.figure));
    let found = wholes.chain(parts).find(|(name, _)| name == who);
    found.unwrap_or_else(|| panic!("{who} has no figure in {view:?}")).1
}

/// Returns the share, and each column that is not zero.
fn describe_figure(figure: &Figure) -> String {
    let columns = [
        ("up", figure.up_s),
        ("unplanned", figure.unplanned_s),
        ("planned", figure.planned_s),
        ("unknown", figure.unknown_s),
        ("absent", figure.absent_s),
    ];
    let columns = columns.iter().filter(|(_, seconds)| *seconds > 0.0);
    let columns: Vec<String> = columns.map(|(kind, seconds)| format!("{kind} {seconds}")).collect();
    format!("{}, {}x: {}", share(figure), figure.count, columns.join(", "))
}

fn rows(view: &OutagesView) -> Vec<String> {
    let known = view.outages.iter().chain(&view.service_outages).chain(&view.unseen);
    known
        .map(describe)
        .chain(view.unknown.iter().map(|row| "? ".to_owned() + &describe(row)))
        .collect()
}

/// `<` and `>` mark bounds, and `…` an ongoing row.
fn describe(row: &Row) -> String {
    let time = |time: WallTime| time.timestamp().as_second() - START_S;
    let mark = |applies, mark| if applies { mark } else { "" };
    let who = path(row.host.as_ref(), row.service.as_ref());
    let from = format!("{}{}", mark(row.from_is_bound, "<"), time(row.from));
    let until = format!("{}{}", time(row.until), mark(row.until_is_bound, ">"));
    let count = if row.count > 1 { format!("{}x ", row.count) } else { String::new() };
    let names = row.services.iter().chain(&row.silent);
    let names: String = names.flat_map(|name| [" +", name.as_str()]).collect();
    let (reason, ongoing, length) = (&row.reason, mark(row.ongoing, "…"), row.length.as_secs());
    let planned = mark(row.planned && !who.is_empty(), " planned");
    let text = format!("{who} {reason} {from}-{until}{ongoing} {count}{length}s{planned}{names}");
    text.trim_start().to_owned()
}
