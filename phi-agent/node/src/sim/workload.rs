//! The programs on a host, and those who report them. Each fails by itself, and outlives the agent.

use std::fmt;
use std::num::NonZeroU16;
use std::time::Duration;

use phi_core::Timestamp;

use super::dice::Dice;
use crate::ident::Name;
use crate::services::{Beat, Reporter, ServiceReason, Source};

/// The chance in each second that a program dies, that it ends, and that its reporter is lost.
const TROUBLE: f64 = 1.0 / 400.0;
/// The chance in each second that what is gone comes back.
const REPAIR: f64 = 1.0 / 60.0;
/// How long the last report of `phi beat` waits for the agent.
const LAST_MAX: Duration = Duration::from_secs(3);
/// So many checks in a row must fail.
const CHECKS: u32 = 3;

/// How the agent learns of a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Watch {
    /// `phi beat -- PROGRAM`.
    Parent,
    /// `phi beat --while CHECK`.
    Check,
    Heartbeats,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Life {
    Works,
    Dead,
    Ended,
}

#[derive(Debug)]
pub(super) struct Program {
    pub(super) name: Name,
    pub(super) watch: Watch,
    pub(super) port: Option<NonZeroU16>,
    pub(super) life: Life,
    /// Since when its life is what it is.
    pub(super) since: Timestamp,
    /// The running reporter.
    pub(super) token: Option<u32>,
    /// The newest report that the agent has not read, and until when its sender tries.
    pub(super) unread: Option<(Beat, Timestamp)>,
    failed_checks: u32,
}

/// Returns whether a program takes connections on `port`.
pub(super) fn is_open(programs: &[Program], port: u16) -> bool {
    programs.iter().any(|it| it.life == Life::Works && it.port.map(NonZeroU16::get) == Some(port))
}

impl Program {
    /// Draws the program with this number on its host. It works.
    pub(super) fn draw(number: u16, dice: &mut Dice, now: Timestamp) -> Option<Self> {
        let watch = *[Watch::Parent, Watch::Check, Watch::Heartbeats].get(dice.below(3))?;
        let mut program = Self {
            name: format!("s{number}").parse().ok()?,
            watch,
            port: NonZeroU16::new(80 + number).filter(|_| dice.chance(0.5)),
            life: Life::Dead,
            since: now,
            token: None,
            unread: None,
            failed_checks: 0,
        };
        program.start(dice, now);
        Some(program)
    }

    /// Starts the program and its reporter, as far as they do not run.
    pub(super) fn start(&mut self, dice: &mut Dice, now: Timestamp) {
        self.enter(Life::Works, now);
        if self.watch != Watch::Heartbeats {
            self.token.get_or_insert_with(|| u32::try_from(dice.bits() >> 32).unwrap_or(0));
        }
    }

    /// Ends the program and its reporter without a word, as a power cut does.
    pub(super) fn cut_off(&mut self, now: Timestamp) {
        (self.token, self.unread) = (None, None);
        if self.life == Life::Works {
            self.enter(Life::Dead, now);
        }
    }

    /// Lets one second pass, with a chance of trouble.
    pub(super) fn change(&mut self, dice: &mut Dice, now: Timestamp) {
        let is_whole = self.life == Life::Works && self.is_reported();
        if !is_whole && dice.chance(REPAIR) {
            self.start(dice, now);
        } else if self.life == Life::Works && dice.chance(2.0 * TROUBLE) {
            self.enter(Life::Dead, now);
        } else if is_whole && dice.chance(TROUBLE) {
            self.enter(Life::Ended, now);
        } else if dice.chance(TROUBLE) {
            self.token = None;
        }
    }

    /// Returns whether the agent would learn of its death.
    pub(super) fn is_reported(&self) -> bool {
        self.watch == Watch::Heartbeats || self.token.is_some()
    }

    fn enter(&mut self, life: Life, now: Timestamp) {
        if std::mem::replace(&mut self.life, life) != life {
            self.since = now;
        }
    }

    /// Sends the report of this second. The socket of an agent keeps it, also if the agent is
    /// paused and the sender gives up.
    pub(super) fn report(&mut self, has_agent: bool, now: Timestamp) {
        let is_reported = self.is_reported();
        self.unread
            .take_if(|(it, until)| !has_agent && (now > *until || !is_reported && !it.is_last));
        let reason = match (self.life, self.watch) {
            _ if !self.is_reported() => return,
            (Life::Works, _) => ServiceReason::Alive,
            (Life::Ended, _) if self.since == now => ServiceReason::Ended,
            (Life::Dead, Watch::Parent) => ServiceReason::Killed,
            (Life::Dead, Watch::Check) => ServiceReason::CheckFailed,
            (Life::Dead | Life::Ended, _) => return,
        };
        self.failed_checks =
            if reason == ServiceReason::CheckFailed { self.failed_checks + 1 } else { 0 };
        let is_last = matches!(reason, ServiceReason::Ended | ServiceReason::Killed);
        let source = self.token.map(|token| Source::Reporter(Reporter { token, pid: Some(1) }));
        let beat = Beat {
            source: source.unwrap_or(Source::Own),
            port: self.port,
            is_evidence: self.watch != Watch::Check || self.failed_checks >= CHECKS,
            is_last,
            ..Beat::own(self.name.clone(), 1, reason)
        };
        self.unread = Some((beat, now.saturating_add(LAST_MAX)));
        self.token.take_if(|_| is_last);
    }
}

impl fmt::Display for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let life = match self.life {
            Life::Works => "works",
            Life::Dead => "is dead",
            Life::Ended => "has ended",
        };
        let watch = match (self.watch, self.token) {
            (Watch::Heartbeats, _) => "its own heartbeats",
            (_, None) => "no reporter left",
            (Watch::Parent, Some(_)) => "a parent",
            (Watch::Check, Some(_)) => "a check",
        };
        let port = if self.port.is_some() { " and a port" } else { "" };
        write!(f, "{} {life}, with {watch}{port}", self.name)
    }
}
