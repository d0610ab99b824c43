//! Decides when to probe a member, and when it may be accused.
//!
//! If `web1` accuses `db1` too early, a short pause takes a healthy host down. If it waits too
//! long, requests go to a dead one. So `web1` probes as soon as a heartbeat is late, and accuses
//! for one of three reasons, each with its own wait:
//!
//! - *refused*: the host of `db1` answers "port unreachable".
//! - *silent*: nothing arrives from `db1`.
//! - *deaf*: heartbeats of `db1` arrive, but it answers nothing.
//!
//! In the diagram, P is the silence timeout (`patience`), and η is the member's heartbeat interval.
//! φ says how unusual the silence is, and the *doubt* is the time in which `web1` probes.
//!
//! ```text
//!  last sign        doubt: φ ≥ 1              P, and φ ≥ threshold
//!     ♥───────────────┼──?──?──?──?──?──?──?────┼────────────────▶ accused: silent
//!                     probes each 0.2 η ± 15 %, each second one also through three others
//! ```

use std::time::Duration;

use phi_core::{Threshold, Timestamp};

use super::Watch;
use crate::proto::timing::{self, Permille};
use crate::proto::wait::{Wait, WaitReason};
use crate::wire::Grounds;

/// Unanswered probes before an accusation, and before an old report that the member is down is
/// believed. With fewer, ordinary packet loss would look like a failure.
pub(crate) const PROBES_MIN: u32 = 4;

/// Messages "port unreachable" before an accusation. They can be forged, so the first one only
/// causes another probe. One is enough if another member accuses it for the same reason.
const REFUSALS_MIN: u32 = 2;

/// How many times its *backlog*, the time that a probe waits in its socket, an overloaded member
/// gets on top of the usual wait before it counts as deaf. Once would not be enough, because a full
/// socket also drops many probes.
const BACKLOGS_UNTIL_DEAF: u32 = 3;

/// The facts about a member that its watch cannot know, because they depend on other members or on
/// this node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Case {
    /// The shortest silence that counts.
    pub(crate) patience: Duration,
    /// Why that is longer than usual, if it is.
    pub(crate) extension: Option<WaitReason>,
    /// φ at which silence counts.
    pub(crate) threshold: Threshold,
    /// Whether another observer accuses the member.
    pub(crate) is_suspected: bool,
    /// Whether another observer accuses it because its host answered "port unreachable".
    pub(crate) is_refused_to_others: bool,
    /// No sign can be expected before this time, because the member and this node could not
    /// complete a handshake sooner.
    pub(crate) reachable: Wait,
    /// Until then, the member gets no probes without a cause, because it may be a busy seed.
    pub(crate) storm_ends: Timestamp,
    /// How long an answer may take because the network or the hosts are slow.
    pub(crate) slack: Duration,
}

/// The times of the next steps, if nothing more arrives from the member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Schedule {
    /// From then on, this node probes it.
    pub(crate) doubt_at: Timestamp,
    /// From then on, refusals are a reason to accuse it.
    pub(crate) refused_at: Timestamp,
    /// After this wait, its silence is a reason to accuse it.
    pub(crate) silent: Wait,
    /// After this wait, its deafness is a reason to accuse it.
    pub(crate) deaf: Wait,
}

impl Schedule {
    pub(crate) fn of(watch: &Watch, case: &Case, now: Timestamp) -> Self {
        let refused_at = watch.probing.and_then(|probing| probing.refused_at());
        let is_doubted = case.is_suspected || refused_at.is_some() || watch.accusing.is_some();
        // Anyone can forge a refusal, so a live member gets time to contradict it with an answer.
        let answer = watch.answer_wait();
        Self {
            doubt_at: if is_doubted {
                now
            } else {
                doubt_at(watch, case.slack).max(case.storm_ends)
            },
            refused_at: refused_at.map_or(Timestamp::MAX, |at| at + answer),
            silent: silent(watch, case, now),
            deaf: deaf(watch, case, now),
        }
    }

    /// Returns why the member may be accused now, if it may.
    pub(crate) fn grounds(&self, watch: &Watch, case: &Case, now: Timestamp) -> Option<Grounds> {
        let probing = watch.probing.as_ref()?;
        let is_refused = now >= self.refused_at;
        if is_refused && (probing.refusals() >= REFUSALS_MIN || case.is_refused_to_others) {
            return Some(Grounds::Refused);
        }
        // Silence alone is not enough: the member must have had the chance to answer.
        if probing.since_sign() >= PROBES_MIN && self.silent.is_over(now) {
            return Some(Grounds::Silent);
        }
        let is_deaf = probing.since_answer() >= PROBES_MIN && self.deaf.is_over(now);
        is_deaf.then_some(Grounds::Deaf)
    }

    /// Returns the wait for the grounds that are likely to come first.
    pub(crate) fn wait(&self, watch: &Watch, now: Timestamp) -> Wait {
        let age = |mark| now - mark;
        let interval = watch.interval.get();
        // Each heartbeat of a deaf member puts its silence off again.
        let seems_deaf = age(watch.signs.last()) < timing::DOUBT_MIN.of(interval)
            && age(watch.signs.last_heard_us()) >= timing::ECHO_AGE_MAX.of(interval);
        if now < self.refused_at && self.refused_at < self.silent.until {
            Wait { until: self.refused_at, reason: WaitReason::Refusal }
        } else if seems_deaf || self.deaf.until < self.silent.until {
            self.deaf
        } else {
            self.silent
        }
    }
}

impl Case {
    /// Returns a wait of `length`, which includes the patience, from when the member is reachable.
    fn once_reachable(&self, length: Duration, now: Timestamp) -> Wait {
        // The two waits add up, so each gives the reason in its turn.
        let extension = self.extension.filter(|_| self.reachable.is_over(now));
        Wait::lasting(length, self.reachable.until, extension.unwrap_or(self.reachable.reason))
    }
}

/// Returns the wait before the member counts as silent.
fn silent(watch: &Watch, case: &Case, now: Timestamp) -> Wait {
    let interval = watch.interval.get();
    let (signs, patience) = (&watch.signs, case.patience);
    let wait = if signs.has_no_sign() {
        // The member may have begun a tolerated pause just now. The patience also covers the
        // interval before a heartbeat is missed, but here the probes begin at once.
        let length = patience.saturating_sub(interval).saturating_add(case.slack);
        Wait::lasting(length, signs.since(), case.extension.unwrap_or(WaitReason::NewObserver))
    } else {
        let reason = case.extension.unwrap_or(WaitReason::Timeout);
        let timeout = Wait::lasting(patience, signs.last(), reason);
        // φ may hold an accusation back, but not without end.
        let latest = signs.last() + timing::PHI_WAIT.of(interval);
        let until = watch.detector.deadline(case.threshold).min(latest);
        timeout.or_later(Wait { until, reason: WaitReason::Phi })
    };
    wait.or_later(case.once_reachable(patience, now))
}

/// Returns the wait before the member counts as deaf.
fn deaf(watch: &Watch, case: &Case, now: Timestamp) -> Wait {
    let backlog = watch.backlog();
    let usual = case.patience.saturating_add(timing::DEAFNESS_MARGIN.of(watch.interval.get()));
    let length = usual.saturating_add(backlog * BACKLOGS_UNTIL_DEAF);
    let reason = if backlog.is_zero() {
        case.extension.unwrap_or(WaitReason::Deafness)
    } else {
        WaitReason::Backlog
    };
    let wait = Wait::lasting(length, watch.signs.last_heard_us(), reason);
    wait.or_later(case.once_reachable(length, now))
}

/// Returns when to begin probing a member that no observer accuses, if nothing more arrives.
fn doubt_at(watch: &Watch, slack: Duration) -> Timestamp {
    let interval = watch.interval.get();
    let after = |mark: Timestamp, part: Permille| mark + part.of(interval);
    let beat = watch.detector.last();
    let late = Threshold::new(1.0)
        .map_or(Timestamp::MAX, |one| watch.detector.deadline(one))
        .clamp(after(beat, timing::DOUBT_MIN), after(beat, timing::DOUBT_MAX))
        .max(after(watch.signs.last(), timing::DOUBT_AFTER_SIGN));
    let unheard = after(watch.signs.last_heard_us(), timing::ECHO_AGE_MAX);
    // A new neighbour gets a heartbeat at once, and should answer it with a sign soon.
    let first = after(watch.signs.since(), timing::FIRST_SIGN_WAIT) + slack / 2;
    let never = if watch.signs.has_no_sign() { first } else { Timestamp::MAX };
    late.min(unheard).min(never)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ident::Incarnation;
    use crate::proto::config::Detection;
    use crate::wire::{Heartbeat, Interval, Rumors, SentAt, Span};

    const SECOND: Duration = Duration::from_secs(1);

    fn at(milliseconds: u64) -> Timestamp {
        Timestamp::from_nanos(milliseconds * 1_000_000)
    }

    fn watch() -> Watch {
        let interval = Interval::new(SECOND).expect("legal");
        let mut watch = Watch::new(interval, &Detection::default());
        watch.resume(at(10_000));
        watch
    }

    fn case() -> Case {
        Case {
            patience: SECOND * 13 / 4,
            threshold: Threshold::new(2.0).expect("legal"),
            is_suspected: false,
            is_refused_to_others: false,
            extension: None,
            reachable: Wait { until: Timestamp::ORIGIN, reason: WaitReason::Handshake },
            storm_ends: Timestamp::ORIGIN,
            slack: Duration::ZERO,
        }
    }

    fn grounds(watch: &Watch, case: &Case, now: Timestamp) -> Option<Grounds> {
        Schedule::of(watch, case, now).grounds(watch, case, now)
    }

    /// Goal: no silence is long enough for an accusation before four probes were sent.
    #[test]
    fn a_silent_member_is_asked_before_it_is_accused() {
        let mut watch = watch();
        watch.record_life(at(10_100));
        watch.record_answer(at(10_050), Duration::ZERO, at(10_100));
        let late = at(60_000);
        assert_eq!(grounds(&watch, &case(), late), None);
        for asked in 1..=4 {
            watch.doubt(late).count_probe();
            let expected = (asked == 4).then_some(Grounds::Silent);
            assert_eq!(grounds(&watch, &case(), late), expected, "{asked} probes");
        }
        watch.record_life(late);
        assert_eq!(grounds(&watch, &case(), late), Some(Grounds::Deaf), "it lives, but hears none");
    }

    /// Goal: one refusal is checked with a second one, unless another observer had one as well. The
    /// member can contradict both.
    #[test]
    fn two_refusals_are_enough_if_no_sign_follows() {
        let mut watch = watch();
        let (now, later) = (at(10_200), at(10_250));
        watch.doubt(now).count_refusal(now);
        assert_eq!(grounds(&watch, &case(), later), None);
        let confirmed = Case { is_refused_to_others: true, ..case() };
        assert_eq!(grounds(&watch, &confirmed, at(10_249)), None);
        assert_eq!(grounds(&watch, &confirmed, later), Some(Grounds::Refused));
        watch.doubt(now).count_refusal(at(10_210));
        assert_eq!(grounds(&watch, &case(), later), Some(Grounds::Refused));
        watch.rtt = Some(Duration::from_millis(30));
        assert_eq!(grounds(&watch, &case(), later), None, "the answer may take longer");
        watch.record_life(at(10_255));
        assert_eq!(grounds(&watch, &case(), at(10_300)), None);
    }

    /// Goal: a member that is behind gains three times its backlog, and no more than a minute.
    #[test]
    fn a_backlog_delays_the_accusation_within_a_bound() {
        let gained = |stall_ms, answer_ms: u64| {
            let mut watch = watch();
            watch.record_life(at(90_000));
            watch.record_answer(at(90_000 - answer_ms), Duration::ZERO, at(90_000));
            let usual = Schedule::of(&watch, &case(), at(90_000));
            watch.stall = Duration::from_millis(stall_ms);
            let late = Schedule::of(&watch, &case(), at(90_000));
            (late.deaf.until - usual.deaf.until).as_secs()
        };
        assert_eq!([gained(5_000, 5_000), gained(70_000, 70_000)], [15, 60]);
        assert_eq!([gained(900, 5_000), gained(5_000, 1_000)], [0, 0]);
    }

    /// Goal: a member that falls behind after a prompt answer is not deaf, although its full socket
    /// drops all further probes.
    #[test]
    fn a_growing_stall_is_a_backlog_until_an_answer_is_prompt() {
        let mut watch = watch();
        watch.record_answer(at(10_000), Duration::ZERO, at(10_100));
        let heartbeat = Heartbeat {
            incarnation: Incarnation::default(),
            number: 1,
            sent: SentAt(Span::default()),
            interval: watch.interval,
            echo: None,
            accused: None,
            stall: Span::of(4 * SECOND),
            hello: false,
            table: 0,
            proof: None,
            rumors: Rumors::default(),
        };
        watch.record(&heartbeat, at(15_000), true).expect("new");
        assert_eq!(watch.backlog(), 4 * SECOND);
        watch.record_answer(at(16_000), Duration::ZERO, at(16_100));
        assert_eq!(watch.backlog(), Duration::ZERO);
    }

    /// Goal: an observer that takes over a dead member does not wait for a stall of long ago.
    #[test]
    fn a_resumed_watch_keeps_a_declared_stall_only_for_a_minute() {
        let stall_after = |gap_ms: u64| {
            let mut watch = watch();
            watch.record_life(at(10_100));
            watch.stall = 4 * SECOND;
            watch.end();
            watch.resume(at(10_100 + gap_ms));
            watch.stall
        };
        assert_eq!([59_000, 61_000].map(stall_after), [4 * SECOND, Duration::ZERO]);
    }

    /// Goal: a member that another observer accuses is doubted at once.
    #[test]
    fn an_accusation_raises_doubt_at_once() {
        let mut watch = watch();
        watch.record_life(at(10_100));
        let now = at(10_150);
        assert!(Schedule::of(&watch, &case(), now).doubt_at > now);
        let accused = Case { is_suspected: true, ..case() };
        assert_eq!(Schedule::of(&watch, &accused, now).doubt_at, now);
    }

    #[test]
    fn the_rule_that_adds_time_gives_the_reason() {
        let reason =
            |watch: &Watch, case, ms| Schedule::of(watch, &case, at(ms)).wait(watch, at(ms)).reason;
        let mut watch = watch();
        assert_eq!(reason(&watch, case(), 10_100), WaitReason::NewObserver);
        watch.record_life(at(60_000));
        assert_eq!(reason(&watch, case(), 60_000), WaitReason::Deafness);
        watch.record_answer(at(60_000), Duration::ZERO, at(60_000));
        assert_eq!(reason(&watch, case(), 62_000), WaitReason::Timeout);
        let stalled = Case { extension: Some(WaitReason::OwnStall), ..case() };
        assert_eq!(reason(&watch, stalled, 62_000), WaitReason::OwnStall);
        let reachable = Wait { until: at(63_000), reason: WaitReason::JoinStorm };
        let in_turn = [62_000, 64_000].map(|ms| reason(&watch, Case { reachable, ..stalled }, ms));
        assert_eq!(in_turn, [WaitReason::JoinStorm, WaitReason::OwnStall]);
    }
}
