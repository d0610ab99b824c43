//! Whether a seed answers the hellos of this node. People see it; no rule depends on it.

use crate::proto::io::SeedState;

/// Hellos in a row without an answer, after which a seed counts as silent. They take 1.4 s.
const SILENT: u8 = 3;

/// The same for one that refused before. By then, the hellos are five seconds apart.
const SILENT_AFTER_REFUSAL: u8 = 1;

/// Refusals in a row, after which a seed counts as one that refuses. Two hosts may restart their
/// agents at the same time.
const REFUSED: u8 = 3;

/// What came back from one seed.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Answers {
    /// Hellos since the last answer or refusal.
    unanswered: u8,
    /// Refusals since the last answer.
    refusals: u8,
    /// The last thing that came back. `None` before the first one.
    last: Option<SeedState>,
    /// What the driver knows.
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
    pub(super) fn take_change(&mut self, is_member: bool) -> Option<SeedState> {
        let refused = self.last == Some(SeedState::Refuses);
        let silent = if refused { SILENT_AFTER_REFUSAL } else { SILENT };
        // The last hello can still be answered.
        let state = match self.last {
            _ if is_member => Some(SeedState::Answers),
            _ if self.unanswered > silent => Some(SeedState::Silent),
            // A seed that was silent has not just restarted its agent.
            Some(SeedState::Refuses)
                if self.refusals < REFUSED && self.last_reported != Some(SeedState::Silent) =>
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
        assert_eq!(after_hellos(&mut answers, SILENT), None);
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
