//! Remembers the queries that this node has sent, so that it accepts only one answer to each.
//!
//! `web1` asks `web2` what it sees of `db7`, and passes the answer on to the *driver*, the program
//! around this node. Without this list, any member could flood the driver with reports that `web1`
//! never asked for.

use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;

/// How long an answer may take. A later one is ignored. Without an end, questions whose answers
/// were lost would fill the list.
const ANSWER_WAIT: Duration = Duration::from_secs(1);

/// The most questions within [`ANSWER_WAIT`]. A person asks only the few members that watch one
/// host, but a program may ask about all members, which must not flood the network.
const QUESTIONS_MAX: usize = 256;

/// The questions of the last second.
#[derive(Debug, Default)]
pub(crate) struct Questions(Vec<Question>);

#[derive(Clone, Copy, Debug)]
struct Question {
    subject: NodeId,
    observer: NodeId,
    until: Timestamp,
    /// An answered question still counts towards the limit.
    is_open: bool,
}

impl Questions {
    /// Records that `observer` is asked about `subject`. Returns false if there are too many
    /// questions.
    pub(crate) fn ask(&mut self, subject: NodeId, observer: NodeId, now: Timestamp) -> bool {
        self.0.retain(|question| question.until > now);
        let is_free = self.0.len() < QUESTIONS_MAX;
        if is_free {
            let until = now + ANSWER_WAIT;
            self.0.push(Question { subject, observer, until, is_open: true });
        }
        is_free
    }

    /// Returns whether `observer` was asked about `subject`, and has not answered yet.
    pub(crate) fn take(&mut self, subject: NodeId, observer: NodeId, now: Timestamp) -> bool {
        let is_match = |question: &&mut Question| {
            question.is_open
                && question.until > now
                && (question.subject, question.observer) == (subject, observer)
        };
        let question = self.0.iter_mut().find(is_match);
        question.map(|question| question.is_open = false).is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: each question has one answer, and a flood of questions is bounded.
    #[test]
    fn questions_are_bounded_and_answered_once() {
        let (id, at) = (|number| NodeId::from_bits(number), Timestamp::from_nanos);
        let mut questions = Questions::default();
        assert!(questions.ask(id(1), id(2), at(0)));
        assert!(!questions.take(id(2), id(1), at(5)), "it was not asked");
        assert!(questions.take(id(1), id(2), at(5)));
        assert!(!questions.take(id(1), id(2), at(5)), "it has answered");
        let asked = (0..1_000).filter(|subject| questions.ask(id(*subject), id(2), at(9))).count();
        assert_eq!(asked, QUESTIONS_MAX - 1);
        let later = at(10) + ANSWER_WAIT;
        assert!(!questions.take(id(1), id(2), later), "it is too late");
        assert!(questions.ask(id(1), id(2), later), "there is room again");
    }
}
