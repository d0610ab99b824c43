//! Decides what to report while a program runs. Reads no clock and does no IO.

use std::time::Duration;

use phi_node::internal::services::ServiceReason;

use super::ending::AFTER_TERM;
use super::report::Report;

/// The shortest silence that is evidence. A busy host delays processes by almost as much.
const SILENCE_MIN: Duration = Duration::from_secs(1);

/// A line of a notification about the program's health; see `sd_notify(3)`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Notice {
    Ready,
    Heartbeat,
    Stopping,
    Trigger,
    /// The new timeout of the watchdog. Zero turns it off.
    Timeout(Duration),
    /// The next notification may take so long.
    Extend(Duration),
}

impl Notice {
    pub(super) fn parse(line: &str) -> Option<Self> {
        let time = |digits: &str| digits.parse().ok().map(Duration::from_micros);
        match line.split_once('=')? {
            ("READY", "1") => Some(Self::Ready),
            ("WATCHDOG", "1") => Some(Self::Heartbeat),
            ("STOPPING", "1") => Some(Self::Stopping),
            ("WATCHDOG", "trigger") => Some(Self::Trigger),
            ("WATCHDOG_USEC", digits) => time(digits).map(Self::Timeout),
            ("EXTEND_TIMEOUT_USEC", digits) => time(digits).map(Self::Extend),
            _ => None,
        }
    }
}

/// The health of a running program. All its times count only while `phi beat` itself runs.
#[derive(Debug)]
pub(super) struct Pulse {
    every: Duration,
    phase: Phase,
    /// Whether the next heartbeat is too little to end the start. Under a service manager, a
    /// program may send one, load for a long time, and only then say that it is ready.
    awaits_ready: bool,
    /// For how long `phi beat` vouches for the program after each heartbeat.
    credit: Duration,
    /// The time since the last heartbeat, or since the phase began.
    quiet: Duration,
    /// Up to so much of that time is no silence.
    excused: Duration,
    /// For how long a signal has stopped the program.
    held: Option<Duration>,
    /// Whether it has just got SIGTERM. Its port may be closed then, whatever its heartbeats say.
    is_draining: bool,
}

/// A program only moves down this list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    Starting,
    Running,
    Stopping,
    Triggered,
}

impl Pulse {
    pub(super) const fn new(every: Duration, awaits_ready: bool) -> Self {
        let (credit, quiet, excused) = (Duration::ZERO, Duration::ZERO, Duration::ZERO);
        Self {
            every,
            phase: Phase::Starting,
            awaits_ready,
            credit,
            quiet,
            excused,
            held: None,
            is_draining: false,
        }
    }

    /// Records that a program without a watchdog has started. It needs no heartbeats.
    pub(super) fn vouch(&mut self) {
        self.hear(Notice::Timeout(Duration::ZERO));
        self.hear(Notice::Ready);
    }

    /// Returns whether the notice counts as a heartbeat.
    pub(super) fn hear(&mut self, notice: Notice) -> bool {
        match notice {
            Notice::Heartbeat if self.awaits_ready => self.awaits_ready = false,
            Notice::Ready | Notice::Heartbeat => self.enter(Phase::Running),
            Notice::Stopping => self.enter(Phase::Stopping),
            Notice::Trigger => self.enter(Phase::Triggered),
            Notice::Timeout(timeout) => {
                let timeout = if timeout.is_zero() { Duration::MAX } else { timeout };
                self.credit = timeout.saturating_sub(2 * self.every);
            }
            Notice::Extend(time) => {
                self.excused = self.excused.max(self.quiet.saturating_add(time));
            }
        }
        let is_heartbeat = self.phase == Phase::Running
            && matches!(notice, Notice::Ready | Notice::Heartbeat | Notice::Timeout(_));
        if is_heartbeat {
            self.excused = self.excused.saturating_sub(self.quiet);
            self.quiet = Duration::ZERO;
        }
        // A child may go on sending while the program is stopped.
        is_heartbeat && self.held.is_none()
    }

    pub(super) fn is_running(&self) -> bool {
        self.phase == Phase::Running && !self.is_draining
    }

    pub(super) const fn set_draining(&mut self, is_draining: bool) {
        self.is_draining = is_draining;
    }

    pub(super) fn pass(&mut self, time: Duration) {
        self.quiet = self.quiet.saturating_add(time);
        self.held = self.held.map(|held| held.saturating_add(time));
    }

    pub(super) fn set_held(&mut self, is_held: bool) {
        self.held = is_held.then(|| self.held.unwrap_or_default());
    }

    /// Returns what to report each interval. With `None`, the agent judges the heartbeats.
    pub(super) fn report(&self, is_asked_to_stop: bool) -> Option<Report> {
        let limit = (self.every * 13 / 4).max(SILENCE_MIN);
        let silence = self.quiet.checked_sub(self.excused.max(self.credit));
        let in_doubt = Report { extension: self.excused, ..Report::of(ServiceReason::Starting) };
        let hung = Report::evidence(ServiceReason::Silent);
        let usual = match (self.phase, silence) {
            (Phase::Triggered, _) => return Some(Report::evidence(ServiceReason::Failed)),
            // A short grace period for the start must not make the stop overdue.
            _ if self.is_draining => {
                Some(Report { extension: self.excused.max(AFTER_TERM), ..in_doubt })
            }
            (Phase::Starting | Phase::Stopping, _) => Some(in_doubt),
            // A program that stops may neglect its watchdog, as under systemd.
            (Phase::Running, Some(silence)) if is_asked_to_stop => {
                (silence >= limit / 2).then_some(in_doubt)
            }
            (Phase::Running, Some(silence)) => (silence >= limit).then_some(hung),
            (Phase::Running, None) => Some(Report::of(ServiceReason::Alive)),
        };
        match self.held {
            Some(held) => (held >= limit || usual == Some(hung)).then_some(hung),
            None => usual,
        }
    }

    fn enter(&mut self, phase: Phase) {
        if phase > self.phase {
            (self.phase, self.quiet, self.excused) = (phase, Duration::ZERO, Duration::ZERO);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::ServiceReason::{Alive, Failed, Silent, Starting};
    use super::*;

    /// Plays words such as `WATCHDOG=1`, `held` or a number of milliseconds.
    fn after(script: &str) -> Option<(ServiceReason, bool)> {
        let mut pulse = Pulse::new(Duration::from_secs(1), script.contains("managed"));
        for word in script.split(' ') {
            match (word, word.parse()) {
                ("plain", _) => pulse.vouch(),
                ("held" | "free", _) => pulse.set_held(word == "held"),
                ("term" | "survives", _) => pulse.set_draining(word == "term"),
                ("asked" | "managed", _) => {}
                (_, Ok(millis)) => pulse.pass(Duration::from_millis(millis)),
                _ => drop(pulse.hear(Notice::parse(word).unwrap())),
            }
        }
        pulse.report(script.contains("asked")).map(|it| (it.reason, it.is_evidence))
    }

    #[test]
    fn only_a_long_silence_or_a_trigger_is_evidence() {
        let (alive, silent) = (Some((Alive, false)), Some((Silent, true)));
        for (script, expected) in [
            ("99999", Some((Starting, false))),
            ("plain 99999", alive),
            ("plain term", Some((Starting, false))),
            ("plain term 90000 survives", alive),
            ("plain term held 3250", silent),
            ("READY=1 term WATCHDOG=1", Some((Starting, false))),
            ("READY=1 term 90000 survives", silent),
            ("WATCHDOG=trigger term", Some((Failed, true))),
            ("plain held 3249", None),
            ("plain held 3000 held 250", silent),
            ("plain held 3000 free held 3000", None),
            ("plain held 9999 free", alive),
            ("WATCHDOG=1 3250", silent),
            ("managed plain 99999", alive),
            ("managed WATCHDOG=1 99999", Some((Starting, false))),
            ("managed WATCHDOG=1 8000 WATCHDOG=1 3250", silent),
            ("managed WATCHDOG=1 8000 READY=1 3250", silent),
            ("managed READY=1 3000 WATCHDOG=1 3249", None),
            ("READY=1 3249", None),
            ("READY=1 3250", silent),
            ("READY=1 3250 held", silent),
            ("READY=1 9999 WATCHDOG=1 1", None),
            ("READY=1 asked 1000", None),
            ("READY=1 asked 9999", Some((Starting, false))),
            ("READY=1 STOPPING=1 WATCHDOG=1 9999", Some((Starting, false))),
            ("WATCHDOG=trigger WATCHDOG=1 STOPPING=1", Some((Failed, true))),
            ("READY=1 EXTEND_TIMEOUT_USEC=9000000 1000 WATCHDOG=1 7999", alive),
            ("READY=1 EXTEND_TIMEOUT_USEC=9000000 12250", silent),
            ("READY=1 EXTEND_TIMEOUT_USEC=9000000 9000 WATCHDOG=1 3250", silent),
            ("WATCHDOG_USEC=20000000 READY=1 9999 WATCHDOG=1 17999", alive),
            ("READY=1 WATCHDOG_USEC=20000000 21250", silent),
            ("READY=1 WATCHDOG_USEC=0 99999", alive),
            ("READY=1 WATCHDOG_USEC=0 99999 WATCHDOG_USEC=1 3250", silent),
        ] {
            assert_eq!(after(script), expected, "{script}");
        }
    }
}
