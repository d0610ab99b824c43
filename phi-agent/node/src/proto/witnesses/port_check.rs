//! Keeps the connects of one witness to one port below a firewall's rate limit.
//!
//! The agent of `web2` is absent, so a few members, its *witnesses*, connect to its ports to see
//! whether its services still run. `web1` is one of them. If `web2` runs `ufw limit`, it rejects
//! the sixth connection in 30 s, which looks like a closed port. Quick retries would then keep
//! `web1` locked out, and one witness after the other would call a healthy service failed.
//!
//! So a witness pauses for 10 s, and only two pauses in 30 s may be shorter. Six connections then
//! span three full pauses, and more. The witness exceeds this *budget* only if the port seems dead
//! and answers no other witness.

use std::time::Duration;

use phi_core::Timestamp;

use super::series::{Series, Spacing};

/// The usual pause between two connects. Three of them fill the 30 s of the rate limit. A shorter
/// pause could trigger that limit, and a longer one would find a closed port later.
pub(super) const PAUSE: Duration = Duration::from_secs(10);
/// How long a connect after a shortened pause counts against the budget: the 30 s of the rate
/// limit, with a margin. If it were forgotten sooner, the firewall could still be counting it.
const RATE_LIMIT_WINDOW: Duration = Duration::from_secs(32);

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct PortCheck {
    pub(super) series: Series,
    /// Whether another witness reports that the port answers.
    pub(super) answers_another: bool,
    /// The pause after an answer lasts at least until then, unless it is ended for a reason.
    pub(super) waits_until: Timestamp,
    pause_ends: Timestamp,
    /// When the last two early connects leave the window, the older one first.
    early_until: [Timestamp; 2],
}

impl PortCheck {
    /// Returns whether a connect is due, and counts it. Other checks of the same host have had
    /// `other_misses`. `is_agent_up` says that the agent is not missed.
    pub(super) fn take_turn(
        &mut self,
        spacing: Spacing,
        other_misses: u8,
        is_agent_up: bool,
        now: Timestamp,
    ) -> bool {
        let is_due = now >= self.due_at(spacing, other_misses)
            && self.series.take_turn(spacing, is_agent_up, now);
        if is_due {
            if now < self.pause_ends {
                let [_, newer] = self.early_until;
                self.early_until = [newer, now + RATE_LIMIT_WINDOW];
            }
            self.pause_ends = now + PAUSE;
        }
        // Within the budget, the last failure can be 10 s old. A verdict needs a new one.
        if self.answers_another {
            self.series.reopen();
        }
        is_due
    }

    pub(super) fn due_at(self, spacing: Spacing, other_misses: u8) -> Timestamp {
        let mut wanted = self.series.due_at(spacing);
        if self.series.answered_at().is_some() {
            wanted = wanted.max(self.waits_until);
        }
        // A dead host or a closed port must be found quickly. One miss is common under loss.
        let misses = self.series.streak.unanswered().saturating_add(other_misses);
        let may_be_dead = misses > 1 || self.series.streak.is_refused();
        if may_be_dead && !self.answers_another { wanted } else { wanted.max(self.allowed_at()) }
    }

    /// Returns whether a retry would have to wait, so that the last answer may get old.
    pub(super) fn is_held_back(self, now: Timestamp) -> bool {
        self.answers_another && now < self.allowed_at()
    }

    /// Returns from when both early connects are allowed again.
    pub(super) const fn rested_at(self) -> Timestamp {
        let [_, newer] = self.early_until;
        newer
    }

    fn allowed_at(self) -> Timestamp {
        let [older, _] = self.early_until;
        older.min(self.pause_ends)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::trial::Outcome;

    const QUICK: Duration = Duration::from_millis(250);
    const SPACING: Spacing =
        Spacing { open: QUICK, answered: PAUSE, settled: QUICK, is_heard: true };

    /// Returns the check of a port that has stopped answering this witness, and its connects.
    fn after_two_minutes(answers_another: bool) -> (PortCheck, Vec<Timestamp>) {
        let mut check = PortCheck { answers_another, ..PortCheck::default() };
        check.series.on_answer();
        let times = (0..480).map(|step| Timestamp::ORIGIN + QUICK * step);
        let connects = times.filter(|now| check.take_turn(SPACING, 0, false, *now)).collect();
        (check, connects)
    }

    #[test]
    fn while_another_witness_gets_answers_retries_keep_to_the_budget_and_prove_nothing() {
        let (check, connects) = after_two_minutes(true);
        assert!(connects.len() > 12);
        let mut spans = connects.array_windows::<6>().map(|[first, .., last]| *last - *first);
        assert!(spans.all(|span| span > Duration::from_secs(30)));
        assert!(check.is_held_back(*connects.last().unwrap()));
        assert!(!check.is_held_back(check.rested_at()));
        assert_ne!(check.series.outcome(false), Outcome::Lost);
    }

    #[test]
    fn a_port_that_answers_no_witness_is_retried_at_once() {
        let (check, connects) = after_two_minutes(false);
        assert_eq!(connects[5] - connects[0], 5 * QUICK);
        assert!(!check.is_held_back(*connects.last().unwrap()));
        assert_eq!(check.series.outcome(false), Outcome::Lost);
    }
}
