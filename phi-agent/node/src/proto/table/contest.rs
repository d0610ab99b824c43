//! Decides which of two processes may use the id of a member.
//!
//! A process asks to join as `web3`, while `web1` knows another process with that id. Either the
//! state directory was copied to a second host, or `web3` was restored from an old disk. So `web1`
//! asks the known process, the *holder*. If that answers, the new one is a clone and is refused. If
//! it does not, the new process replaces it.
//!
//! This check is a *contest*. It needs no timer, because the new process repeats its request, the
//! *Join*, and each Join moves the contest on.

use std::time::Duration;

use phi_core::Timestamp;

/// How long the holder has to answer, at least. With less time, a clone could replace a holder that
/// is only slow. With more, a restored host would wait longer to join. Joining nodes ask again
/// after 0.2 s and 0.6 s, so the third Join gets the decision.
const HOLDER_ANSWER_WAIT: Duration = Duration::from_millis(500);

/// How often the holder is asked. If it were asked only once, one lost datagram would let a clone
/// replace it.
const QUESTIONS_TO_HOLDER: u32 = 2;

/// How long an answer shows that the holder runs. After that, the holder is asked again, or a
/// process that has ended would keep its successor out forever.
const ANSWER_COUNTS_FOR: Duration = Duration::from_secs(2);

/// The highest age at which an older answer still refuses one more Join. A clone that has backed
/// off asks only every 5 s. It would otherwise find each answer too old, and never be refused.
const ANSWER_COUNTS_ONCE_FOR: Duration = Duration::from_secs(7);

/// A contest for the identity of one member.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Contest {
    since: Timestamp,
    questions: u32,
    answered: Option<Timestamp>,
}

/// What is known about the process that others know as the member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Holder {
    /// It must be asked now.
    Unasked,
    /// It may still answer.
    Asked,
    /// It has answered, so it still runs.
    Present,
    /// It was there at the last Join, and must be asked again.
    Recent,
    /// It has not answered.
    Gone,
}

impl Contest {
    /// Begins a contest, or goes on with it. Returns what is known about the holder.
    pub(super) fn proceed(contest: &mut Option<Self>, now: Timestamp) -> Holder {
        let is_old = |at: Timestamp| now >= at + ANSWER_COUNTS_FOR;
        if let Some(at) = contest.and_then(|contest| contest.answered).filter(|at| is_old(*at)) {
            *contest = Some(Self { since: now, questions: 1, answered: None });
            let is_recent = now < at + ANSWER_COUNTS_ONCE_FOR;
            return if is_recent { Holder::Recent } else { Holder::Unasked };
        }
        let new = Self { since: now, questions: 0, answered: None };
        let contest = contest.get_or_insert(new);
        if contest.answered.is_some() {
            Holder::Present
        } else if contest.questions < QUESTIONS_TO_HOLDER {
            contest.questions += 1;
            Holder::Unasked
        } else if now < contest.since + HOLDER_ANSWER_WAIT {
            Holder::Asked
        } else {
            Holder::Gone
        }
    }

    /// Records that the holder has answered at `now` what was `asked` then.
    pub(super) fn on_answer(&mut self, asked: Timestamp, now: Timestamp) {
        if asked >= self.since {
            self.answered = Some(now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(milliseconds: u64) -> Timestamp {
        Timestamp::from_nanos(milliseconds * 1_000_000)
    }

    fn answer(contest: &mut Option<Contest>, asked: u64, now: u64) {
        contest.as_mut().expect("it has begun").on_answer(at(asked), at(now));
    }

    /// Goal: a silent process is replaced after two questions and half a second, but not before.
    #[test]
    fn a_silent_holder_is_gone() {
        let mut contest = None;
        let seen = [0, 200, 499, 600].map(|ms| Contest::proceed(&mut contest, at(ms)));
        assert_eq!(seen, [Holder::Unasked, Holder::Unasked, Holder::Asked, Holder::Gone]);
    }

    /// Goal: one answer is enough, and counts for two seconds and one more Join.
    #[test]
    fn a_holder_that_answers_stays() {
        let mut contest = None;
        assert_eq!(Contest::proceed(&mut contest, at(1_000)), Holder::Unasked);
        answer(&mut contest, 999, 1_001);
        assert_eq!(Contest::proceed(&mut contest, at(1_200)), Holder::Unasked);
        answer(&mut contest, 1_200, 1_201);
        assert_eq!(Contest::proceed(&mut contest, at(3_200)), Holder::Present);
        assert_eq!(Contest::proceed(&mut contest, at(3_201)), Holder::Recent);
        assert_eq!(Contest::proceed(&mut contest, at(3_202)), Holder::Unasked);
    }
}
