//! The result of the demo: who noticed which failure, and after how long.
//!
//! This code does no IO. It works on the recorded events, and on the times of the failures.

use std::collections::BTreeSet;

use phi_core::Timestamp;
use phi_node::internal::proto::Liveness;
use serde::Serialize;

use super::{AGENTS, FROZEN, KILLED, PAUSED, SERVICE, SERVICE_HOST, SERVICE_NAME};
use crate::api::change::EventView;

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

/// The times of the failures and repairs, and the results of the scenes that have their own.
#[derive(Clone, Copy, Debug)]
pub(super) struct Marks {
    started: Timestamp,
    pub(super) frozen: Option<Timestamp>,
    pub(super) thawed: Option<Timestamp>,
    pub(super) killed: Option<Timestamp>,
    pub(super) restarted: Option<Timestamp>,
    pub(super) paused: Option<Timestamp>,
    pub(super) silent_host: Outage,
    pub(super) hung_service: Outage,
}

/// The agents that have reported one change of an agent or of the service.
#[derive(Clone, Debug)]
pub(super) struct Reports {
    pub(super) state: &'static str,
    /// The number of agents that could report it.
    pub(super) expected: usize,
    /// How long after the cause each agent first reported it, in rising order (s).
    pub(super) times_s: Vec<f64>,
    /// The reason in the first report that has one.
    pub(super) reason: Option<String>,
}

/// The result of a demo.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(super) struct Figures {
    pub(super) full_view_s: Option<f64>,
    pub(super) killed: Killed,
    pub(super) paused: Paused,
    pub(super) restarted: Restarted,
    pub(super) hung_service: Outage,
    pub(super) silent_host: Outage,
    pub(super) false_alarms: usize,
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

/// How many agents reported something down, how long after it stopped, and then up again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub(super) struct Outage {
    pub(super) down_by: usize,
    pub(super) last_s: Option<f64>,
    pub(super) seen_up_by: usize,
}

impl Marks {
    pub(super) fn new(started: Timestamp) -> Self {
        let (frozen, thawed, killed, restarted, paused) = (None, None, None, None, None);
        let (silent_host, hung_service) = (Outage::default(), Outage::default());
        Self { started, frozen, thawed, killed, restarted, paused, silent_host, hung_service }
    }

    /// Returns whether `event` is an alarm that no failure explains.
    fn is_false(&self, event: &EventView) -> bool {
        let alarm = event.event == Liveness::Suspect || event.event == Liveness::Down;
        let since = |index: usize, mark: Option<Timestamp>| {
            event.name.as_str() == name(index) && mark.is_some_and(|mark| event.mono_ns.0 >= mark)
        };
        let frozen = since(FROZEN, self.frozen) && !since(FROZEN, self.thawed);
        let dead = since(KILLED, self.killed) && !since(KILLED, self.restarted);
        alarm && !frozen && !dead && !since(PAUSED, self.paused)
    }
}

impl Reports {
    pub(super) const fn none(state: &'static str, expected: usize) -> Self {
        Self { state, expected, times_s: Vec::new(), reason: None }
    }

    /// Returns the first report of each other agent since `mark` that `subject` is in `state`.
    pub(super) fn of(
        seen: &[Seen],
        subject: usize,
        state: Liveness,
        mark: Option<Timestamp>,
    ) -> Self {
        let mut reports = Self::none(state.as_str(), AGENTS - 1);
        let Some(mark) = mark else { return reports };
        let mut counted = BTreeSet::from([subject]);
        for Seen { observer, event } in seen {
            let is_report = event.event == state && event.name.as_str() == name(subject);
            if is_report && event.mono_ns.0 >= mark && counted.insert(*observer) {
                let reason = event.why.as_ref().and_then(|why| why.reason.clone());
                reports.add(mark, event.mono_ns.0, reason);
            }
        }
        reports
    }

    /// Records a report at the time `at`, about a change at `mark`.
    pub(super) fn add(&mut self, mark: Timestamp, at: Timestamp, reason: Option<String>) {
        self.times_s.push(since(mark, at));
        self.times_s.sort_by(f64::total_cmp);
        self.reason = self.reason.take().or(reason);
    }

    pub(super) const fn is_complete(&self) -> bool {
        self.times_s.len() >= self.expected
    }
}

impl Outage {
    pub(super) fn of(down: &Reports, up: &Reports) -> Self {
        let last_s = down.times_s.last().copied();
        Self { down_by: down.times_s.len(), last_s, seen_up_by: up.times_s.len() }
    }
}

impl Figures {
    /// Returns the result for all events `seen`.
    pub(super) fn of(seen: &[Seen], marks: &Marks) -> Self {
        let victim = |state, mark| Reports::of(seen, KILLED, state, mark).times_s;
        let sleeper = |state| Reports::of(seen, PAUSED, state, marks.paused).times_s.len();
        let down = victim(Liveness::Down, marks.killed);
        let back = victim(Liveness::Up, marks.restarted);
        Self {
            full_view_s: full_view_s(seen, marks),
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
            hung_service: marks.hung_service,
            silent_host: marks.silent_host,
            false_alarms: seen.iter().filter(|seen| marks.is_false(&seen.event)).count(),
        }
    }

    /// Returns what the agents should have noticed but did not.
    pub(super) fn shortfall(&self) -> Option<String> {
        let others = AGENTS - 1;
        let counts = [
            (self.killed.observers, others, "the kill"),
            (self.restarted.seen_up_by, others, "the restart"),
            (self.silent_host.down_by, others, "the frozen agent"),
            (self.silent_host.seen_up_by, others, "that the frozen agent resumed"),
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

/// Returns how long the agents took to meet: until the last `up` before the first failure (s).
pub(super) fn full_view_s(seen: &[Seen], marks: &Marks) -> Option<f64> {
    let ups = seen.iter().filter(|it| it.event.event == Liveness::Up).map(|it| it.event.mono_ns.0);
    let last = ups.filter(|at| marks.frozen.is_none_or(|frozen| *at < frozen)).max()?;
    Some(since(marks.started, last))
}

fn since(mark: Timestamp, at: Timestamp) -> f64 {
    to_millis((at - mark).as_secs_f64())
}

/// Rounds `seconds` to milliseconds, because anything below is noise.
fn to_millis(seconds: f64) -> f64 {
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
        let marks = Marks { frozen: at(3), thawed: at(6), ..Marks::new(Timestamp::ORIGIN) };
        Marks { killed: at(10), paused: at(20), restarted: at(30), ..marks }
    }

    /// Goal: an alarm counts as false unless the freeze, the kill or the pause explains it.
    #[test]
    fn false_alarms_are_counted() {
        let story = [
            seen(0, "up", 4, 1.0),       // the start
            seen(0, "suspect", 4, 2.0),  // before the freeze: false
            seen(0, "down", 4, 5.0),     // the freeze
            seen(0, "up", 4, 6.5),       // its end
            seen(2, "suspect", 4, 7.0),  // after the freeze: false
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
        let figures = Figures::of(&story, &marks());
        assert_eq!((figures.false_alarms, figures.full_view_s), (6, Some(1.0)));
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
