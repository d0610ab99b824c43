//! Reads the rows of the table from `rows.toml`.

use std::collections::BTreeMap;

use serde::Deserialize;
use toml::{Table, Value};

use super::figures::FIGURES;
use super::{Goal, Row};
use crate::sim::scenario::{ParseScenarioError, Scenario, read_toml};

/// The file with all rows.
const ROWS: &str = include_str!("rows.toml");

#[derive(Deserialize)]
struct RawRows {
    row: Vec<RawRow>,
}

#[derive(Deserialize)]
struct RawRow {
    name: String,
    #[serde(default = "seeds")]
    seeds: [u64; 2],
    goals: BTreeMap<String, f64>,
    /// All other keys are those of a scenario file.
    #[serde(flatten)]
    scenario: Table,
}

const fn seeds() -> [u64; 2] {
    [200, 20]
}

/// Returns all rows, in the order of the table.
///
/// # Errors
///
/// [`ParseScenarioError`] if a row is not a legal scenario. A test makes sure that all are.
pub fn rows() -> Result<Vec<Row>, ParseScenarioError> {
    read_toml::<RawRows>("rows.toml", ROWS)?.row.into_iter().map(row).collect()
}

fn row(raw: RawRow) -> Result<Row, ParseScenarioError> {
    let RawRow { name, seeds: [seeds, seeds_quick], goals, mut scenario } = raw;
    for (key, default) in [("duration", "80s"), ("measure-from", "60s")] {
        scenario.entry(key).or_insert_with(|| Value::from(default));
    }
    let scenario = Scenario::parse(&name, &scenario.to_string())?;
    let goals = FIGURES.iter().filter_map(|figure| {
        let most = *goals.get(figure.name)?;
        Some(Goal { figure, most })
    });
    Ok(Row { name, scenario, seeds, seeds_quick, goals: goals.collect() })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: all rows are legal, their names are unique, and each goal names a known figure.
    #[test]
    fn rows_are_legal() {
        let mut names: Vec<_> = rows().expect("legal").into_iter().map(|row| row.name).collect();
        let count = names.len();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), count);
        for row in read_toml::<RawRows>("rows.toml", ROWS).expect("legal").row {
            assert!(!row.goals.is_empty(), "{} has no goal", row.name);
            for figure in row.goals.keys() {
                let is_known = FIGURES.iter().any(|known| known.name == figure);
                assert!(is_known, "{} has a goal for an unknown figure, {figure:?}", row.name);
            }
        }
    }
}
