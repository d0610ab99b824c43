//! The programs on a host, and those who report them. Each fails by itself, and outlives the agent.

use std::fmt;
use std::net::IpAddr;
use std::num::NonZeroU16;
use std::time::Duration;

use phi_core::Timestamp;

use super::rng::SimRng;
use crate::ident::Name;
use crate::services::{
    Beat, CheckResult, Checked, ConnectProbe, Declared, FailedChecks, HostAddresses, OwnCheck,
    Reporter, ServiceReason, Source,
};

/// The chance in each second of each kind of trouble, such as a planned end or a lost reporter.
const TROUBLE: f64 = 1.0 / 400.0;
/// The chance in each second that what is gone comes back, …
const REPAIR: f64 = 1.0 / 60.0;
/// … and that a program which flaps or loads takes its next step.
const QUICK: f64 = 1.0 / 5.0;
/// How often a flapping program dies.
const FLAPS: u8 = 5;
/// The shortest and the longest grace period, and maintenance.
const TIMES: [Duration; 2] = [Duration::from_secs(5), Duration::from_secs(40)];
/// The shortest and the longest time between two checks, where that is not the usual second.
const INTERVALS: [Duration; 2] = [Duration::from_millis(500), Duration::from_secs(40)];
/// How long the last report of `phi beat` waits for the agent.
const LAST_MAX: Duration = Duration::from_secs(3);
const SECOND: Duration = Duration::from_secs(1);
/// The user who runs all programs.
pub(super) const USER: u32 = 1;

/// How the agent learns of a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Watch {
    /// `phi beat -- PROGRAM`.
    Parent,
    /// `phi beat --while CHECK`.
    Check,
    Heartbeats,
    /// The agent checks its port.
    Settings,
}

/// What all servers of a site have in common.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Monitoring {
    NoPort,
    Port,
    PortAndCheck,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Life {
    /// It has started, and does not work yet. Only programs with a grace period say so.
    Loads,
    Works,
    Dead,
    Ended,
}

#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(super) struct Program {
    pub(super) name: Name,
    pub(super) watch: Watch,
    pub(super) port: Option<NonZeroU16>,
    pub(super) grace: Option<Duration>,
    /// The time between two checks, if it has a check.
    every: Duration,
    pub(super) life: Life,
    /// Whether it fails its check even while its port is open.
    pub(super) fails_check: bool,
    /// Whether it runs, but has yet to open its port.
    pub(super) is_port_late: bool,
    /// Since when its life is what it is.
    pub(super) since: Timestamp,
    /// The running reporter.
    pub(super) token: Option<u32>,
    /// The newest report that the agent has not read, and until when its sender tries.
    unread: Option<(Beat, Timestamp)>,
    /// Whether the running agent has read that the program ended as planned.
    pub(super) is_end_known: bool,
    /// When the last maintenance that the agent accepted ends, and its length.
    pub(super) maintenance: Option<(Timestamp, Duration)>,
    failed_checks: FailedChecks,
    /// When `phi beat --while` checks next, when it did so last, and what it found.
    check_at: Timestamp,
    checked_at: Timestamp,
    has_check_failed: bool,
    flaps_left: u8,
}

/// Returns whether a program takes connections on `port`.
pub(super) fn is_open(programs: &[Program], port: u16) -> bool {
    programs.iter().any(|it| it.accepts() && it.port.map(NonZeroU16::get) == Some(port))
}

/// Returns what an agent finds at a port of its own host, which has the address `ip`. Programs
/// listen on all addresses. Returns `None` if the driver would skip the check.
pub(super) fn check(programs: &[Program], ip: IpAddr, check: &OwnCheck) -> Option<Checked> {
    let probe = if is_open(programs, check.port.get()) {
        ConnectProbe::Accepted
    } else {
        ConnectProbe::Refused
    };
    let mut checked = check.answer(&HostAddresses::of_one(ip), |_| probe.clone());
    // The agent only connects to the port of a program that a reporter checks.
    let mut declared = programs.iter().filter(|program| program.watch == Watch::Settings);
    if declared.any(|program| program.fails_check && program.name == check.id.service) {
        checked.result = CheckResult::Failed("status 503".to_owned());
    }
    check.trigger.fires(|| checked.listeners.clone()).then_some(checked)
}

impl Program {
    /// Draws the program with this number on its host, and starts it.
    pub(super) fn draw(number: u16, rng: &mut SimRng, now: Timestamp) -> Option<Self> {
        let watch =
            *[Watch::Parent, Watch::Check, Watch::Heartbeats, Watch::Settings].get(rng.below(4))?;
        let has_check = matches!(watch, Watch::Check | Watch::Settings);
        let is_unusual = has_check && rng.chance(0.5);
        let every = if is_unusual { rng.within(INTERVALS) } else { SECOND };
        let mut program = Self {
            name: format!("s{number}").parse().ok()?,
            watch,
            port: NonZeroU16::new(80 + number)
                .filter(|_| watch == Watch::Settings || rng.chance(0.5)),
            grace: rng.chance(0.3).then(|| rng.within(TIMES)),
            every,
            life: Life::Dead,
            fails_check: false,
            is_port_late: false,
            since: now,
            token: None,
            unread: None,
            is_end_known: false,
            maintenance: None,
            failed_checks: FailedChecks::default(),
            check_at: now,
            checked_at: now,
            has_check_failed: false,
            flaps_left: 0,
        };
        program.start(rng, now);
        Some(program)
    }

    /// Draws how a server with default settings is monitored, and starts it.
    pub(super) fn server(
        number: u16,
        monitoring: Monitoring,
        rng: &mut SimRng,
        now: Timestamp,
    ) -> Option<Self> {
        let drawn = Self::draw(number, rng, now)?;
        let has_port = monitoring != Monitoring::NoPort;
        let has_check = monitoring == Monitoring::PortAndCheck;
        let watch = match drawn.watch {
            Watch::Settings if !has_port => Watch::Parent,
            Watch::Parent if has_check => Watch::Check,
            Watch::Heartbeats if has_check => Watch::Settings,
            Watch::Parent | Watch::Check | Watch::Heartbeats | Watch::Settings => drawn.watch,
        };
        let port = NonZeroU16::new(80 + number).filter(|_| has_port);
        let mut program = Self { watch, port, grace: None, every: SECOND, ..drawn };
        program.start(rng, now);
        Some(program)
    }

    fn accepts(&self) -> bool {
        self.life == Life::Works && !self.is_port_late
    }

    /// Ends the program as planned.
    pub(super) fn stop(&mut self, has_agent: bool, now: Timestamp) {
        self.enter(Life::Ended, now);
        self.report(has_agent, now);
    }

    /// The same for a unit whose host shuts down.
    pub(super) fn stop_in_shutdown(&mut self, has_agent: bool, now: Timestamp) {
        self.stop(has_agent, now);
        if let Some((last_report, _)) = &mut self.unread {
            last_report.is_in_shutdown = true;
        }
    }

    pub(super) fn crash(&mut self, now: Timestamp) {
        self.enter(Life::Dead, now);
    }

    /// Starts the program and its reporter, as far as they do not run.
    pub(super) fn start(&mut self, rng: &mut SimRng, now: Timestamp) {
        let must_load = self.grace.is_some() && self.life != Life::Works;
        self.enter(if must_load { Life::Loads } else { Life::Works }, now);
        if self.has_reporter() && self.token.is_none() {
            self.token = Some(u32::try_from(rng.bits() >> 32).unwrap_or(0));
            self.check_at = now;
            self.failed_checks = FailedChecks::default();
        }
    }

    /// Ends the program and its reporter without a word, as a power cut does.
    pub(super) fn cut_off(&mut self, now: Timestamp) {
        (self.token, self.unread) = (None, None);
        if self.life != Life::Ended {
            self.enter(Life::Dead, now);
        }
    }

    /// Lets one second pass, with a chance of trouble. Returns the length of a maintenance, if an
    /// operator wants to begin one.
    pub(super) fn change(&mut self, rng: &mut SimRng, now: Timestamp) -> Option<Duration> {
        let (works, flaps) = (self.life == Life::Works, self.flaps_left > 0);
        if self.life == Life::Loads {
            self.enter(if rng.chance(QUICK) { Life::Works } else { Life::Loads }, now);
        } else if !(works && self.is_reported()) && rng.chance(if flaps { QUICK } else { REPAIR }) {
            self.start(rng, now);
        } else if works && rng.chance(if flaps { QUICK } else { 2.0 * TROUBLE }) {
            // One death in five is the first of a series.
            let series = if rng.chance(0.2) { FLAPS } else { 1 };
            self.flaps_left = if flaps { self.flaps_left } else { series } - 1;
            self.enter(Life::Dead, now);
        } else if works
            && self.is_reported()
            && self.watch != Watch::Settings
            && rng.chance(TROUBLE)
        {
            self.enter(Life::Ended, now);
        } else if works
            && self.watch == Watch::Parent
            && self.token.is_some()
            && rng.chance(TROUBLE)
        {
            // The main process is killed, and a child works on.
            self.unread = Some((self.beat(ServiceReason::Killed), now + LAST_MAX));
            self.token = None;
        } else if self.may_start_by_hand() && rng.chance(REPAIR) {
            self.enter(Life::Works, now);
        } else if rng.chance(TROUBLE) {
            self.token = None;
        }
        rng.chance(TROUBLE).then(|| rng.within(TIMES))
    }

    /// Returns whether it has crashed, and its agent could notice a start without `phi beat`.
    fn may_start_by_hand(&self) -> bool {
        let is_reported = self.token.is_none() && self.unread.is_none();
        (self.watch, self.life) == (Watch::Parent, Life::Dead) && self.port.is_some() && is_reported
    }

    /// Returns how much later than usual its death may be known.
    pub(super) fn delay(&self) -> Duration {
        // Grace is the limit for own heartbeats. It never delays what a reporter sees.
        let grace = self.grace.filter(|_| self.watch == Watch::Heartbeats);
        // An agent that starts during a maintenance cannot know how much of it has passed.
        let maintenance = self.maintenance.map_or(Duration::ZERO, |it| it.1);
        // The usual bound has room for a check each second.
        grace.unwrap_or_default() + maintenance + self.every.saturating_sub(SECOND)
    }

    /// Returns whether the agent would learn of its death.
    pub(super) fn is_reported(&self) -> bool {
        !self.has_reporter() || self.token.is_some()
    }

    /// Returns what the settings of the agent say about it.
    pub(super) fn declared(&self) -> Option<Declared> {
        let port = self.port.filter(|_| self.watch == Watch::Settings)?;
        Some(Declared {
            name: self.name.clone(),
            port,
            address: None,
            http: None,
            every: self.every,
            limit: 5 * SECOND,
            grace: self.grace,
        })
    }

    const fn has_reporter(&self) -> bool {
        matches!(self.watch, Watch::Parent | Watch::Check)
    }

    /// Hands the newest report to the agent.
    pub(super) fn deliver(&mut self) -> Option<Beat> {
        let (beat, _) = self.unread.take()?;
        self.is_end_known = self.life == Life::Ended;
        Some(beat)
    }

    fn enter(&mut self, life: Life, now: Timestamp) {
        if std::mem::replace(&mut self.life, life) != life {
            (self.since, self.is_end_known) = (now, false);
        }
    }

    /// Sends the report of this second. The socket of an agent keeps it, also if the agent is
    /// paused and the sender gives up.
    pub(super) fn report(&mut self, has_agent: bool, now: Timestamp) {
        let is_reported = self.is_reported();
        self.unread
            .take_if(|(it, until)| !has_agent && (now > *until || !is_reported && !it.is_last));
        if self.watch == Watch::Check && now >= self.check_at {
            self.check(now);
        }
        let reason = match (self.life, self.watch) {
            _ if !is_reported || self.watch == Watch::Settings => return,
            (Life::Loads | Life::Works | Life::Dead, Watch::Check) if self.has_check_failed => {
                ServiceReason::CheckFailed
            }
            // A death shows only with the next check.
            (Life::Loads | Life::Dead, Watch::Check) | (Life::Works, _) => ServiceReason::Alive,
            (Life::Loads, _) => ServiceReason::Starting,
            (Life::Ended, _) if self.since == now => ServiceReason::Ended,
            (Life::Dead, Watch::Parent) => ServiceReason::Killed,
            (Life::Dead | Life::Ended, _) => return,
        };
        let mut beat = self.beat(reason);
        if self.watch == Watch::Check {
            beat.check_age = now - self.checked_at;
        }
        self.token.take_if(|_| beat.is_last);
        self.unread = Some((beat, now + LAST_MAX));
    }

    /// Makes the check of `phi beat --while`, whose result the reports repeat until the next one.
    fn check(&mut self, now: Timestamp) {
        self.checked_at = now;
        self.has_check_failed = !self.accepts() || self.fails_check;
        self.failed_checks.record(self.has_check_failed);
        let pause = self.failed_checks.pause(self.every).unwrap_or(self.every);
        self.check_at = now + pause;
    }

    fn beat(&self, reason: ServiceReason) -> Beat {
        let source = self.token.map(|token| Source::Reporter(Reporter { token, pid: Some(1) }));
        Beat {
            source: source.unwrap_or(Source::Own),
            port: self.port,
            grace: self.grace,
            is_evidence: match self.watch {
                Watch::Check => self.failed_checks.are_evidence(),
                Watch::Parent | Watch::Heartbeats | Watch::Settings => self.life == Life::Dead,
            },
            is_last: matches!(reason, ServiceReason::Ended | ServiceReason::Killed),
            ..Beat::own(self.name.clone(), USER, reason)
        }
    }
}

impl fmt::Display for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let life = match self.life {
            Life::Loads => "loads",
            Life::Works => "works",
            Life::Dead => "is dead",
            Life::Ended => "has ended",
        };
        let watch = match (self.watch, self.token) {
            (Watch::Heartbeats, _) => "its own heartbeats",
            (Watch::Settings, _) => "a declaration",
            (_, None) => "no reporter left",
            (Watch::Parent, Some(_)) => "a parent",
            (Watch::Check, Some(_)) => "a check",
        };
        let port = if self.port.is_some() { " and a port" } else { "" };
        write!(f, "{} {life}, with {watch}{port}", self.name)?;
        self.grace.iter().try_for_each(|grace| write!(f, "; its grace period is {grace:.0?}"))
    }
}
