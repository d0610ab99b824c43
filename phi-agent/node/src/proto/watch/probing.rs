//! Counts the probes that one member has left unanswered, and times the next one.
//!
//! `web1` probes `db1` when a heartbeat is late, or when the heartbeats of `db1` stop confirming
//! those of `web1`. It must not report `db1` before `db1` has had several chances to answer. So
//! `web1` counts the probes since the last sign of life, which show silence, and those since the
//! last answer, which show *deafness*: `db1` sends, but does not hear. It also counts *refusals*,
//! the ICMP messages "port unreachable".

use std::time::Duration;

use phi_core::Timestamp;

use crate::proto::timing::{self, Permille};

/// Unanswered probes after which this node sends only one in each interval. The member is most
/// likely dead by then, and quick probes would only add traffic.
const QUICK_PROBES_MAX: u32 = 15;

/// How many of the first probes after a sign of life keep their time of sending. Before a member is
/// declared down, an observer warns all others once its probes have had time to be answered. That
/// takes up to eight probes, so it needs the times of those.
const PROBE_TIMES_KEPT: usize = 8;

/// Probes to one member.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Probing {
    /// Probes since the last sign of life of any kind.
    since_sign: u32,
    /// Probes since the member last answered.
    since_answer: u32,
    /// Messages "port unreachable" since the last sign of life, and when the first one came.
    refusals: u32,
    refused_at: Timestamp,
    next_at: Timestamp,
    wait: ProbeWait,
    /// When the first probes since the last sign of life were sent.
    sent_at: [Timestamp; PROBE_TIMES_KEPT],
    last_sent_at: Timestamp,
    /// Whether the driver was asked if the host answers, and whether it does.
    is_host_checked: bool,
    host_answers: bool,
}

/// The kind of wait for the next probe.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ProbeWait {
    Fixed,
    /// The probe is put off only because the member is busy, so the wait ends early if it falls
    /// silent. Otherwise its death would be found late, because an accusation needs several probes.
    WhileHeard,
}

impl Probing {
    pub(super) const fn new(now: Timestamp) -> Self {
        Self {
            since_sign: 0,
            since_answer: 0,
            refusals: 0,
            refused_at: now,
            next_at: now,
            wait: ProbeWait::Fixed,
            sent_at: [now; PROBE_TIMES_KEPT],
            last_sent_at: now,
            is_host_checked: false,
            host_answers: false,
        }
    }

    pub(crate) const fn since_sign(&self) -> u32 {
        self.since_sign
    }

    pub(crate) const fn since_answer(&self) -> u32 {
        self.since_answer
    }

    pub(crate) const fn refusals(&self) -> u32 {
        self.refusals
    }

    /// Returns when the first refusal since the last sign of life came, if there was one.
    pub(crate) fn refused_at(&self) -> Option<Timestamp> {
        (self.refusals > 0).then_some(self.refused_at)
    }

    /// Returns when the next probe is due, if the member counts as silent from `silent_from`.
    pub(crate) fn due_at(&self, silent_from: Timestamp) -> Timestamp {
        match self.wait {
            ProbeWait::Fixed => self.next_at,
            ProbeWait::WhileHeard => self.next_at.min(silent_from),
        }
    }

    /// Counts one more probe. Returns how long to wait for the next one.
    pub(crate) fn count_probe(&mut self) -> Permille {
        self.since_sign = self.since_sign.saturating_add(1);
        self.since_answer = self.since_answer.saturating_add(1);
        if self.since_sign.min(self.since_answer) > QUICK_PROBES_MAX {
            timing::PROBE_SPACING_SLOW
        } else {
            timing::PROBE_SPACING
        }
    }

    /// Returns whether helpers must probe the member too. They do so with every second probe,
    /// because this node's own link may be the one that is broken.
    pub(crate) const fn needs_help(&self) -> bool {
        self.since_answer.is_multiple_of(2)
    }

    /// Returns whether helpers have already been asked in vain, before the probe that was counted
    /// last.
    pub(crate) const fn has_asked_helpers(&self) -> bool {
        self.since_sign > 2
    }

    /// Records that the probe that was counted last goes out `now`. Puts the next one off by
    /// `length`.
    pub(crate) fn wait(&mut self, kind: ProbeWait, length: Duration, now: Timestamp) {
        self.next_at = now + length;
        self.wait = kind;
        self.last_sent_at = now;
        let index = (self.since_sign as usize).checked_sub(1);
        if let Some(sent_at) = index.and_then(|index| self.sent_at.get_mut(index)) {
            *sent_at = now;
        }
    }

    /// Returns when the probe with this number was sent, if it was. The first one after a sign of
    /// life has the number 1.
    pub(crate) fn sent_at(&self, number: u32) -> Option<Timestamp> {
        debug_assert!((1..=PROBE_TIMES_KEPT).contains(&(number as usize)));
        let index = (number as usize).checked_sub(1)?;
        self.sent_at.get(index).copied().filter(|_| number <= self.since_sign)
    }

    pub(crate) const fn last_sent_at(&self) -> Timestamp {
        self.last_sent_at
    }

    /// Counts a message "port unreachable". The first one is checked with another probe at once.
    /// Returns whether it is the first one.
    pub(crate) const fn count_refusal(&mut self, now: Timestamp) -> bool {
        self.refusals = self.refusals.saturating_add(1);
        let is_first = self.refusals == 1;
        if is_first {
            (self.refused_at, self.next_at) = (now, now);
        }
        is_first
    }

    /// Returns whether the host must be checked. Each silence needs only one check.
    pub(crate) const fn take_host_check(&mut self) -> bool {
        !std::mem::replace(&mut self.is_host_checked, true)
    }

    /// Records that the host of the silent member answers.
    pub(crate) const fn note_host_answer(&mut self) {
        self.host_answers = true;
    }

    pub(crate) const fn host_answers(&self) -> bool {
        self.host_answers
    }

    /// Records a sign of life at `at`. It contradicts the refusals before.
    pub(super) fn note_sign(&mut self, at: Timestamp) {
        self.since_sign = 0;
        (self.is_host_checked, self.host_answers) = (false, false);
        if at > self.refused_at {
            self.refusals = 0;
        }
    }

    pub(super) const fn note_answer(&mut self) {
        self.since_answer = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: probes to a member that answers none become rare, and every second one asks for
    /// help.
    #[test]
    fn probes_become_rare() {
        let mut probing = Probing::new(Timestamp::ORIGIN);
        let asked: Vec<_> =
            (0..20).map(|_| (probing.count_probe(), probing.needs_help())).collect();
        let count = |spacing| asked.iter().filter(|(wait, _)| *wait == spacing).count();
        assert_eq!((count(timing::PROBE_SPACING), count(timing::PROBE_SPACING_SLOW)), (15, 5));
        assert_eq!(asked.iter().filter(|(_, help)| *help).count(), 10);
        probing.note_sign(Timestamp::ORIGIN);
        assert_eq!(probing.count_probe(), timing::PROBE_SPACING);
    }
}
