//! Tells the operator whether a seed answers the hellos of this node. No rule depends on it.
//!
//! `web3` joins by sending *hellos*, which begin a handshake, to a configured address, its *seed*.
//! If it cannot join, its operator needs to know whether the seed `db1` is silent, or whether its
//! host refuses the port because no agent runs there. One lost datagram or a restart of `db1`
//! should cause no report. So the state of a seed changes only after several hellos in a row.

use crate::proto::io::SeedState;

/// Unanswered hellos in a row, after which a seed is reported as silent. They take 1.4 s. With
/// fewer, a lost datagram could cause a report.
const HELLOS_UNTIL_SILENT: u8 = 3;

/// Unanswered hellos after which a seed that refused before is reported as silent. One is enough,
/// because the hellos are five seconds apart by then.
const HELLOS_UNTIL_SILENT_AFTER_REFUSAL: u8 = 1;

/// ICMP refusals in a row, after which a seed is reported as refusing. A single one says little,
/// because this host and the seed may restart their agents at the same time.
const REFUSALS_UNTIL_REPORTED: u8 = 3;

/// What came back from one seed.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Answers {
    /// Hellos since the last answer or refusal.
    unanswered: u8,
    /// Refusals since the last answer.
    refusals: u8,
    /// Whether the last reply was an answer or a refusal. `None` before the first reply.
    last: Option<SeedState>,
    /// The state that was last reported to the driver.
    last_reported: Option<SeedState>,
}

impl Answers {
    pub(crate) const fn on_hello(&mut self) {
        self.unanswered = self.unanswered.saturating_add(1);
    }

    /// Records an answer or a refusal.
    pub(super) const fn on_answer(&mut self, state: SeedState) {
        (self.unanswered, self.last) = (0, Some(state));
        let is_refused = matches!(state, SeedState::Refuses);
        self.refusals = if is_refused { self.refusals.saturating_add(1) } else { 0 };
    }

    /// Returns what the seed does, if that has changed since the last call.
    pub(crate) fn take_change(&mut self, is_member: bool) -> Option<SeedState> {
        let refused = self.last == Some(SeedState::Refuses);
        let silent = if refused { HELLOS_UNTIL_SILENT_AFTER_REFUSAL } else { HELLOS_UNTIL_SILENT };
        // The last hello can still be answered.
        let state = match self.last {
            _ if is_member => Some(SeedState::Answers),
            _ if self.unanswered > silent => Some(SeedState::Silent),
            // A seed that was silent has not just restarted its agent.
            Some(SeedState::Refuses)
                if self.refusals < REFUSALS_UNTIL_REPORTED
                    && self.last_reported != Some(SeedState::Silent) =>
            {
                self.last_reported
            }
            last => last,
        };
        if state == self.last_reported {
            return None;
        }
        self.last_reported = state;
        state
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: each change is told once.
    #[test]
    fn changes_are_told_once() {
        let mut answers = Answers::default();
        let after_hellos = |answers: &mut Answers, count: u8| {
            (0..count).for_each(|_| answers.on_hello());
            answers.take_change(false)
        };
        assert_eq!(after_hellos(&mut answers, HELLOS_UNTIL_SILENT), None);
        assert_eq!(after_hellos(&mut answers, 1), Some(SeedState::Silent));
        assert_eq!(after_hellos(&mut answers, 9), None);
        let after = |answers: &mut Answers, state| {
            answers.on_answer(state);
            answers.take_change(false)
        };
        let (refuses, answered) = (SeedState::Refuses, SeedState::Answers);
        assert_eq!(after(&mut answers, refuses), Some(refuses), "its host is back");
        assert_eq!(after(&mut answers, answered), Some(answered));
        for expected in [None, None, Some(refuses), None] {
            assert_eq!(after(&mut answers, refuses), expected, "one refusal says little");
        }
        assert_eq!(after_hellos(&mut answers, 1), None);
        assert_eq!(after_hellos(&mut answers, 1), Some(SeedState::Silent), "its host is down");
        assert_eq!(answers.take_change(true), Some(SeedState::Answers), "it is a member");
    }
}
