//! The result of the demo: who noticed which failure, and after how long.
//!
//! This code does no IO. It works on the recorded events, and on the times of the failures.

use phi_core::Timestamp;
use serde::Serialize;

use super::{AGENTS, SERVICE, SERVICE_HOST, SERVICE_NAME};
use crate::api::change::EventView;
use crate::proto::Liveness;

/// An event, and the agent that reported it.
#[derive(Clone, Debug)]
pub(super) struct Seen {
    pub(super) observer: usize,
    pub(super) event: EventView,
}

/// Returns the name of process `index`.
pub(super) fn name(index: usize) -> String {
    if index == SERVICE {
        return format!("{}/{SERVICE_NAME}", name(SERVICE_HOST));
    }
    format!("agent-{}", index + 1)
}

/// The agents that failed, and the times of the failures.
#[derive(Clone, Copy, Debug)]
pub(super) struct Marks {
    pub(super) started: Timestamp,
    pub(super) victim: usize,
    pub(super) sleeper: usize,
    pub(super) killed: Option<Timestamp>,
    pub(super) paused: Option<Timestamp>,
    pub(super) restarted: Option<Timestamp>,
    pub(super) hung: Option<Hung>,
}

/// The result of a demo.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(super) struct Figures {
    pub(super) full_view_s: Option<f64>,
    pub(super) killed: Killed,
    pub(super) paused: Paused,
    pub(super) restarted: Restarted,
    pub(super) hung_service: Hung,
    pub(super) false_alarms: usize,
    #[serde(skip)]
    expected: usize,
}

/// How many agents reported the killed agent down, and how long after the kill.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(super) struct Killed {
    pub(super) observers: usize,
    pub(super) first_suspected_s: Option<f64>,
    pub(super) first_s: Option<f64>,
    pub(super) median_s: Option<f64>,
    pub(super) last_s: Option<f64>,
}

/// How many agents suspected the paused agent, or reported it down.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Paused {
    pub(super) suspected_by: usize,
    pub(super) down_by: usize,
}

/// How many agents reported the killed agent up again, and how long after its start.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(super) struct Restarted {
    pub(super) seen_up_by: usize,
    pub(super) last_s: Option<f64>,
}

/// How many agents reported the hung service down, how long after it hung, and then up again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub(super) struct Hung {
    pub(super) down_by: usize,
    pub(super) last_s: Option<f64>,
    pub(super) seen_up_by: usize,
}

impl Marks {
    pub(super) const fn new(started: Timestamp, victim: usize, sleeper: usize) -> Self {
        Self { started, victim, sleeper, killed: None, paused: None, restarted: None, hung: None }
    }

    /// Returns whether `event` is an alarm about an agent that was neither killed nor paused.
    fn is_false(&self, event: &EventView) -> bool {
        let alarm = event.event == Liveness::Suspect || event.event == Liveness::Down;
        let since = |index: usize, mark: Option<Timestamp>| {
            event.name.as_str() == name(index) && mark.is_some_and(|mark| event.mono_ns.0 >= mark)
        };
        let dead = since(self.victim, self.killed) && !since(self.victim, self.restarted);
        alarm && !dead && !since(self.sleeper, self.paused)
    }
}

impl Figures {
    /// Returns the result for all events `seen`. The kill should be reported by `expected` agents.
    pub(super) fn of(seen: &[Seen], marks: &Marks, expected: usize) -> Self {
        let victim = |what, mark| first_times(seen, marks.victim, what, mark);
        let sleeper = |what| first_times(seen, marks.sleeper, what, marks.paused).len();
        let down = victim(Liveness::Down, marks.killed);
        let back = victim(Liveness::Up, marks.restarted);
        let full = seen.iter().filter(|seen| {
            seen.event.event == Liveness::Up
                && marks.killed.is_none_or(|at| seen.event.mono_ns.0 < at)
        });
        Self {
            full_view_s: full.map(|seen| since(marks.started, &seen.event)).reduce(f64::max),
            killed: Killed {
                observers: down.len(),
                first_suspected_s: victim(Liveness::Suspect, marks.killed).first().copied(),
                first_s: down.first().copied(),
                median_s: median(&down),
                last_s: down.last().copied(),
            },
            paused: Paused {
                suspected_by: sleeper(Liveness::Suspect),
                down_by: sleeper(Liveness::Down),
            },
            restarted: Restarted { seen_up_by: back.len(), last_s: back.last().copied() },
            hung_service: marks.hung.unwrap_or_default(),
            false_alarms: seen.iter().filter(|seen| marks.is_false(&seen.event)).count(),
            expected,
        }
    }

    /// Returns what the agents should have noticed but did not.
    pub(super) fn shortfall(&self) -> Option<String> {
        let counts = [
            (self.killed.observers, self.expected, "the kill"),
            (self.restarted.seen_up_by, self.expected, "the restart"),
            (self.hung_service.down_by, AGENTS, "the hung service"),
            (self.hung_service.seen_up_by, AGENTS, "that the service resumed"),
        ];
        let (count, expected, what) = counts.into_iter().find(|(count, all, _)| count < all)?;
        Some(format!("only {count} of {expected} agents noticed {what}"))
    }
}

/// Returns whether each of `agents` has reported all others up.
pub(super) fn full_view(seen: &[Seen], agents: usize) -> bool {
    (0..agents).all(|observer| {
        (0..agents).filter(|subject| *subject != observer).all(|subject| {
            seen.iter().any(|seen| {
                seen.observer == observer
                    && seen.event.event == Liveness::Up
                    && seen.event.name.as_str() == name(subject)
            })
        })
    })
}

/// Returns how many agents have reported the killed agent down.
pub(super) fn down_by(seen: &[Seen], marks: &Marks) -> usize {
    first_times(seen, marks.victim, Liveness::Down, marks.killed).len()
}

/// Returns how many agents have reported the killed agent up again.
pub(super) fn back_by(seen: &[Seen], marks: &Marks) -> usize {
    first_times(seen, marks.victim, Liveness::Up, marks.restarted).len()
}

/// Returns how long after `mark` each agent first reported `subject` as `what`, in rising order
/// (s).
///
/// Agents that did not report it are missing.
fn first_times(seen: &[Seen], subject: usize, what: Liveness, mark: Option<Timestamp>) -> Vec<f64> {
    let Some(mark) = mark else { return Vec::new() };
    let mut first = std::collections::BTreeMap::new();
    for Seen { observer, event } in seen {
        if event.event == what && event.name.as_str() == name(subject) && event.mono_ns.0 >= mark {
            first.entry(*observer).or_insert_with(|| since(mark, event));
        }
    }
    let mut times: Vec<f64> = first.into_values().collect();
    times.sort_by(f64::total_cmp);
    times
}

fn since(mark: Timestamp, event: &EventView) -> f64 {
    let length = event.mono_ns.0.saturating_since(mark);
    to_millis(std::time::Duration::from(length).as_secs_f64())
}

/// Rounds `seconds` to milliseconds, because anything below is noise.
pub(super) fn to_millis(seconds: f64) -> f64 {
    (seconds * 1e3).round() / 1e3
}

/// Returns the middle value, or the mean of the two in the middle.
fn median(sorted: &[f64]) -> Option<f64> {
    let upper = *sorted.get(sorted.len() / 2)?;
    let lower = *sorted.get(sorted.len().saturating_sub(1) / 2)?;
    Some(to_millis(f64::midpoint(lower, upper)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seen(observer: usize, event: &str, subject: usize, second: f64) -> Seen {
        let nanos = format!("{:.0}", second * 1e9);
        let event = serde_json::json!({
            "event": event, "seq": 1, "time": "", "name": name(subject), "id": "0",
            "addr": "127.0.0.1:1", "labels": {},
            "incarnation": {"start": 1, "refutation": 0}, "phi": 9.0, "mono_ns": nanos,
        });
        Seen { observer, event: serde_json::from_value(event).expect("an event") }
    }

    fn marks() -> Marks {
        let at = |second: u64| Some(Timestamp::from_nanos(second * 1_000_000_000));
        let started = Timestamp::ORIGIN;
        Marks { killed: at(10), paused: at(20), restarted: at(30), ..Marks::new(started, 3, 1) }
    }

    /// Goal: an alarm counts as false unless the kill or the pause explains it.
    #[test]
    fn false_alarms_are_counted() {
        let story = [
            seen(0, "suspect", 3, 9.0),  // before the kill: false
            seen(0, "suspect", 3, 12.0), // the kill
            seen(0, "down", 3, 14.0),    // the kill
            seen(2, "down", 3, 13.0),    // the kill
            seen(4, "suspect", 1, 19.0), // before the pause: false
            seen(4, "suspect", 1, 21.0), // the pause
            seen(1, "suspect", 0, 21.5), // accused by the paused agent: false
            seen(0, "up", 3, 31.0),      // the restart
            seen(2, "suspect", 3, 32.0), // after the restart: false
        ];
        let figures = Figures::of(&story, &marks(), 4);
        assert_eq!(figures.false_alarms, 4);
        let Killed { observers, first_suspected_s, first_s, median_s, last_s } = figures.killed;
        assert_eq!((observers, first_suspected_s, first_s), (2, Some(2.0), Some(3.0)));
        assert_eq!((median_s, last_s), (Some(3.5), Some(4.0)));
        assert_eq!(figures.paused, Paused { suspected_by: 1, down_by: 0 });
        assert_eq!(figures.restarted, Restarted { seen_up_by: 1, last_s: Some(1.0) });
        assert!(figures.shortfall().is_some_and(|text| text.contains("2 of 4")));
    }

    /// Goal: the view is full when each agent has reported all others up, and not before.
    #[test]
    fn full_views_are_recognised() {
        let mut story: Vec<Seen> = (0..3)
            .flat_map(|a| (0..3).map(move |b| (a, b)))
            .filter(|(a, b)| a != b)
            .map(|(a, b)| seen(a, "up", b, 1.0))
            .collect();
        assert!(full_view(&story, 3));
        story.pop();
        assert!(!full_view(&story, 3));
    }
}
