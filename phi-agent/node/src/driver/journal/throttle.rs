//! Limits the log lines about each subject. One that flaps neither fills the disk nor hides others.
//!
//! Beyond its limit, only the newest line of a subject waits. So the log always ends with its true
//! state. The end of an alarm that was logged never waits.

use std::collections::BTreeMap;
use std::time::Duration;

use phi_core::Timestamp;

use crate::bucket::{Bucket, Rate};

/// The lines about one subject.
const LINES: Rate = Rate { burst: 30, refill: Duration::from_secs(60) };
/// The time between two looks at the lines that wait.
const LOOK: Duration = Duration::from_secs(5);
/// The most subjects that are remembered. Further ones are not limited.
const SUBJECTS_MAX: usize = 20_000;

#[derive(Debug)]
pub(super) struct Throttle<K, L> {
    subjects: BTreeMap<K, Subject<L>>,
    look_at: Timestamp,
}

/// What a line means for an alarm about its subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Alarm,
    End,
    Other,
}

/// A line to write now.
#[derive(Debug)]
pub(super) struct Due<L> {
    pub(super) line: L,
    /// The lines about its subject that were left out before it.
    pub(super) skipped: u64,
    /// How long it has waited.
    pub(super) delay: Duration,
}

#[derive(Debug)]
struct Subject<L> {
    lines: Bucket,
    /// Whether the log has an alarm without an end.
    is_alarmed: bool,
    waiting: Option<Waiting<L>>,
}

#[derive(Debug)]
struct Waiting<L> {
    line: L,
    role: Role,
    since: Timestamp,
    skipped: u64,
}

impl<K: Ord, L> Throttle<K, L> {
    /// Returns the line, unless it must wait.
    pub(super) fn offer(&mut self, key: K, line: L, role: Role, now: Timestamp) -> Option<Due<L>> {
        if self.subjects.len() >= SUBJECTS_MAX && !self.subjects.contains_key(&key) {
            return Some(Due { line, skipped: 0, delay: Duration::ZERO });
        }
        let new = Subject { lines: Bucket::default(), is_alarmed: false, waiting: None };
        let subject = self.subjects.entry(key).or_insert(new);
        let skipped = subject.waiting.as_ref().map_or(0, |older| older.skipped + 1);
        subject.waiting = Some(Waiting { line, role, since: now, skipped });
        let ends_alarm = subject.is_alarmed && role == Role::End;
        if ends_alarm || subject.has_room(now) { subject.take(now) } else { None }
    }

    pub(super) fn is_due(&self, now: Timestamp) -> bool {
        now >= self.look_at
    }

    pub(super) fn take_due(&mut self, now: Timestamp) -> Vec<Due<L>> {
        self.look_at = now + LOOK;
        let ready = self.subjects.values_mut().filter(|subject| subject.has_room(now));
        let due = ready.filter_map(|subject| subject.take(now)).collect();
        self.subjects.retain(|_, subject| !subject.lines.time_to_fill(now).is_zero());
        due
    }

    pub(super) fn take_all(&mut self, now: Timestamp) -> Vec<Due<L>> {
        self.subjects.values_mut().filter_map(|subject| subject.take(now)).collect()
    }
}

// The derived one would ask for a default key and line.
impl<K, L> Default for Throttle<K, L> {
    fn default() -> Self {
        Self { subjects: BTreeMap::new(), look_at: Timestamp::ORIGIN }
    }
}

impl<L> Subject<L> {
    fn has_room(&self, now: Timestamp) -> bool {
        now >= self.lines.ready_at(LINES)
    }

    fn take(&mut self, now: Timestamp) -> Option<Due<L>> {
        let Waiting { line, role, since, skipped } = self.waiting.take()?;
        self.lines.spend(1, LINES, now);
        if role != Role::Other {
            self.is_alarmed = role == Role::Alarm;
        }
        Some(Due { line, skipped, delay: now - since })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hundreds_that_flap_for_an_hour_stay_bounded_and_end_with_their_true_state() {
        let at = |second: u64| Timestamp::ORIGIN + Duration::from_secs(second);
        let role_of = |change: u64| if change % 2 == 1 { Role::Alarm } else { Role::End };
        let (mut throttle, mut rng) = (Throttle::default(), fastrand::Rng::with_seed(0));
        let (mut changes, mut log) = ([0; 300], Vec::new());
        for now in (0..3_600).map(at) {
            for host in std::iter::repeat_with(|| rng.usize(..300)).take(50) {
                changes[host] += 1;
                log.extend(throttle.offer(
                    host,
                    (host, changes[host]),
                    role_of(changes[host]),
                    now,
                ));
            }
            log.extend(throttle.take_due(now));
        }
        assert!(throttle.offer(300, (300, 1), Role::Alarm, at(3_600)).is_some(), "a calm host");
        log.extend(throttle.take_due(at(3_720)));
        for (host, total) in changes.into_iter().enumerate() {
            let lines: Vec<_> = log.iter().filter(|due| due.line.0 == host).collect();
            assert!(lines.len() <= 30 + 62, "{}", lines.len());
            assert_eq!(lines.last().unwrap().line.1, total);
            assert_eq!(lines.iter().map(|due| 1 + due.skipped).sum::<u64>(), total);
            let is_alarm = |change| role_of(change) == Role::Alarm;
            for [alarm, next] in lines.array_windows().filter(|[due, _]| is_alarm(due.line.1)) {
                assert_eq!((next.line.1, next.delay), (alarm.line.1 + 1, Duration::ZERO));
            }
        }
        assert!(throttle.take_due(at(7_200)).is_empty() && throttle.subjects.is_empty());
    }
}
