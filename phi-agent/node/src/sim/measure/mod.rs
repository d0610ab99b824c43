//! The goals of the protocol. Each row is a scenario that runs with many seeds; `rows.toml` lists
//! them and says what each one shows.

mod calm;
mod figures;
mod grade;
mod gray;
mod layout;
mod rows;
mod worlds;

use std::time::Duration;

use super::scenario::{Faults, Scenario, UnknownSafeguard};
use super::world::World;
pub use calm::{CALM_HOSTS, false_findings};
pub use figures::Figure;
use figures::Run;
pub use grade::Grade;
pub use gray::{GRAY_CASES, GrayCase};
pub use rows::rows;
pub use worlds::{Trouble, WorldGrade};

/// A row of the table: a scenario and its goals.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Row {
    /// The name for `--row`.
    pub name: String,
    /// What happens.
    pub scenario: Scenario,
    /// The number of seeds.
    pub seeds: u64,
    /// The number of seeds with `--quick`; 0 leaves the row out.
    pub seeds_quick: u64,
    /// What the protocol must reach.
    pub goals: Vec<Goal>,
}

/// The highest value that a figure may have.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Goal {
    /// The figure.
    pub figure: &'static Figure,
    /// The highest value.
    pub most: f64,
}

/// How the values of all runs become one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::exhaustive_enums, reason = "the table shows each one in its own way")]
pub enum Summary {
    /// The median of times, in seconds.
    Median,
    /// The sum.
    Sum,
    /// The mean.
    Mean,
    /// The share of runs with a value above 0.
    Share,
}

impl Row {
    /// Runs one seed. Returns a value for each goal, or `None` if its event never happened.
    #[must_use]
    pub fn measure(&self, seed: u64) -> Vec<Option<f64>> {
        let (outcome, story) = World::new(&self.scenario, seed, true).without_checkers().run();
        let idle_bytes_s = || {
            let idle = Scenario { faults: Faults::Planned(Vec::new()), ..self.scenario.clone() };
            World::new(&idle, seed, false).without_checkers().run().0.bytes_per_node_s
        };
        let run = Run {
            outcome: &outcome,
            story: &story,
            fault: self.scenario.first_fault_s(),
            measured_s: self
                .scenario
                .duration
                .saturating_sub(self.scenario.measure_from)
                .as_secs_f64(),
            idle_bytes_s: &idle_bytes_s,
        };
        self.goals.iter().map(|goal| (goal.figure.read)(&run)).collect()
    }

    /// Gives all members a key, unless the row is about keys.
    #[must_use]
    pub fn sealed(mut self) -> Self {
        if !self.scenario.changes_keys() {
            self.scenario = self.scenario.sealed();
        }
        self
    }

    /// Switches one safeguard off.
    ///
    /// # Errors
    ///
    /// [`UnknownSafeguard`] suggests the most similar name.
    pub fn without(mut self, safeguard: &str) -> Result<Self, UnknownSafeguard> {
        self.scenario = self.scenario.without(safeguard)?;
        Ok(self)
    }

    /// Returns the simulated time of one seed, summed over all members.
    #[must_use]
    pub fn member_time(&self) -> Duration {
        self.scenario.duration * u32::try_from(self.scenario.nodes).unwrap_or(u32::MAX)
    }
}

impl Goal {
    /// Returns true if the values of all runs meet the goal. A run without a value misses it.
    #[must_use]
    pub fn is_met(&self, values: &[Option<f64>]) -> bool {
        let found: Vec<f64> = values.iter().flatten().copied().collect();
        found.len() == values.len()
            && self.figure.summary.of(&found).is_some_and(|value| value <= self.most)
    }
}

impl Summary {
    /// Summarises the values of all runs. Returns `None` if there are none.
    #[must_use]
    pub fn of(self, values: &[f64]) -> Option<f64> {
        let mut sorted = values.to_vec();
        sorted.sort_by(f64::total_cmp);
        let median = *sorted.get(sorted.len() / 2)?;
        let runs = f64::from(u32::try_from(sorted.len()).unwrap_or(u32::MAX));
        let sum: f64 = sorted.iter().sum();
        Some(match self {
            Self::Median => median,
            Self::Sum => sum,
            Self::Mean => sum / runs,
            Self::Share => sorted.iter().map(|value| f64::from(*value > 0.0)).sum::<f64>() / runs,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: each summary is right, and a run without a value misses the goal.
    #[test]
    fn values_are_summarised() {
        let values = [3.0, 1.0, 0.0, 2.0];
        for (summary, expected) in [
            (Summary::Median, 2.0),
            (Summary::Sum, 6.0),
            (Summary::Mean, 1.5),
            (Summary::Share, 0.75),
        ] {
            assert_eq!(summary.of(&values), Some(expected), "{summary:?}");
            assert_eq!(summary.of(&[]), None);
        }
        let rows = rows().expect("legal");
        let goal = rows.first().and_then(|row| row.goals.first()).expect("a goal");
        let values = [Some(goal.most), Some(0.0), Some(goal.most + 1.0)];
        assert!(goal.is_met(&values));
        assert!(!goal.is_met(&[values[0], None]) && !goal.is_met(&values[2..]));
        assert!(!goal.is_met(&[]));
    }
}
