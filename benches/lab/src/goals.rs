//! The goals of `phi-agent`, for 32 agents with one heartbeat per second.
//!
//! A time above its goal is only a weaker result. A false alarm or a missing report is a failure.

use crate::results::{Cell, Metric, ScenarioName, Trial};

/// The limit of a metric.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Goal {
    AtMost(f64),
    AtLeast(f64),
}

use Goal::{AtLeast, AtMost};

const NO_FALSE_ALARM: (Metric, Goal) = (Metric::FalseDowns, AtMost(0.0));
const NO_BLAME: (Metric, Goal) = (Metric::BlamedByFaulty, AtMost(0.0));

/// Returns the goals of a scenario.
pub(crate) const fn goals(scenario: ScenarioName) -> &'static [(Metric, Goal)] {
    match scenario {
        ScenarioName::Kill => &[(Metric::Last, AtMost(0.6)), NO_FALSE_ALARM],
        ScenarioName::HostDeath => &[(Metric::Last, AtMost(3.5)), NO_FALSE_ALARM],
        ScenarioName::Blackouts => {
            &[(Metric::BlackoutsReported, AtMost(3.0)), (Metric::Last, AtMost(9.5)), NO_FALSE_ALARM]
        }
        ScenarioName::BadLinks => {
            &[(Metric::BlackoutsReported, AtMost(7.0)), (Metric::Last, AtMost(9.5)), NO_FALSE_ALARM]
        }
        ScenarioName::KillLoss30 => &[(Metric::Last, AtMost(1.5)), NO_FALSE_ALARM],
        ScenarioName::Loss1
        | ScenarioName::Loss10
        | ScenarioName::Loss30
        | ScenarioName::Burners
        | ScenarioName::Bulk => &[NO_FALSE_ALARM],
        ScenarioName::Pause1 | ScenarioName::Pause2 => {
            &[(Metric::Reporters, AtMost(0.0)), NO_BLAME, NO_FALSE_ALARM]
        }
        ScenarioName::Pause5 | ScenarioName::Pause15 => {
            &[(Metric::FullViewAfter, AtMost(0.5)), NO_BLAME, NO_FALSE_ALARM]
        }
        ScenarioName::Partition => &[
            (Metric::Last, AtMost(6.0)),
            (Metric::FullViewAfter, AtMost(1.5)),
            (Metric::DownsAfter, AtMost(0.0)),
            NO_FALSE_ALARM,
        ],
        ScenarioName::Deaf => &[(Metric::Last, AtMost(5.0)), NO_BLAME, NO_FALSE_ALARM],
        ScenarioName::Mute => &[NO_BLAME, NO_FALSE_ALARM],
        ScenarioName::OneWay => &[(Metric::LinkShown, AtLeast(1.0)), NO_FALSE_ALARM],
        ScenarioName::Steady => &[
            (Metric::SentBytes, AtMost(600.0)),
            (Metric::Cpu, AtMost(0.05)),
            (Metric::Resident, AtMost(6.0)),
            NO_FALSE_ALARM,
        ],
        ScenarioName::Join => &[(Metric::FullView, AtMost(0.7)), NO_FALSE_ALARM],
    }
}

/// Returns the goal of `metric` in a scenario, if it has one.
pub(crate) fn goal(scenario: ScenarioName, metric: Metric) -> Option<Goal> {
    goals(scenario).iter().find(|(of, _)| *of == metric).map(|(_, goal)| *goal)
}

impl Goal {
    pub(crate) fn is_met(self, value: f64) -> bool {
        match self {
            Self::AtMost(most) => value <= most,
            Self::AtLeast(least) => value >= least,
        }
    }
}

/// Lists the failures of a trial. Slow or expensive results are not failures.
pub(crate) fn failures(scenario: ScenarioName, trial: &Trial) -> Vec<String> {
    let failure = |(metric, goal): &(Metric, Goal)| {
        let about = metric.about();
        match trial.figures.get(metric)? {
            None => Some(format!("{about}: took longer than the limit")),
            Some(value) if metric.is_count() && !goal.is_met(*value) => {
                Some(format!("{about}: {value}"))
            }
            Some(_) => None,
        }
    };
    goals(scenario).iter().filter_map(failure).collect()
}

/// Returns whether `metric` meets its goal. Counts must meet it in every trial, other metrics by
/// their median.
pub(crate) fn is_met(cell: &Cell, metric: Metric) -> Option<bool> {
    let goal = goal(cell.scenario, metric)?;
    let Some(summary) = cell.summary(metric) else { return Some(false) };
    if metric.is_count() {
        return Some(goal.is_met(summary.min) && goal.is_met(summary.max));
    }
    Some(goal.is_met(summary.median))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::results::AgentName;

    fn trial(figures: &[(Metric, Option<f64>)]) -> Trial {
        Trial { figures: figures.iter().copied().collect::<BTreeMap<_, _>>(), ..Trial::default() }
    }

    /// Goal: a slow report is not a failure, but a missing report and a false alarm are.
    #[test]
    fn slow_is_not_false() {
        let fine = trial(&[(Metric::Last, Some(9.0)), (Metric::FalseDowns, Some(0.0))]);
        assert_eq!(failures(ScenarioName::Kill, &fine), Vec::<String>::new());
        let bad = trial(&[(Metric::Last, None), (Metric::FalseDowns, Some(2.0))]);
        assert_eq!(failures(ScenarioName::Kill, &bad).len(), 2);
        let unseen = trial(&[(Metric::LinkShown, Some(0.0))]);
        assert_eq!(failures(ScenarioName::OneWay, &unseen).len(), 1);
    }

    /// Goal: times must meet a goal by their median, and counts in every trial.
    #[test]
    fn goals_apply_to_medians_of_times_and_to_all_counts() {
        let trials = [(0.3, 0.0), (0.9, 1.0), (0.4, 0.0)]
            .map(|(last, false_downs)| {
                trial(&[(Metric::Last, Some(last)), (Metric::FalseDowns, Some(false_downs))])
            })
            .to_vec();
        let cell = Cell { agent: AgentName::Phi, nodes: 32, scenario: ScenarioName::Kill, trials };
        assert_eq!(is_met(&cell, Metric::Last), Some(true));
        assert_eq!(is_met(&cell, Metric::FalseDowns), Some(false));
        assert_eq!(is_met(&cell, Metric::First), None);
    }
}
