//! Goal: every safeguard is needed. Without it, the protocol misses a goal or breaks a promise that
//! it keeps with all safeguards.
//!
//! Method: run a few seeds with all safeguards, and the same seeds without one.

use phi_node::sim::{Row, Scenario, Summary, rows, run, safeguard_names};

/// Safeguard, the row that misses a goal without it, and the number of seeds. Rare failures need
/// many.
const BY_ROW: &[(&str, &str, u64)] = &[
    ("majority", "calm-loss-30", 1),
    ("refutation", "pause-5s", 3),
    ("isolation", "deaf-32", 3),
    ("declared-stalls", "slow-one-32", 20),
    ("vouches", "one-way-32", 3),
    ("refusals", "kill-32", 3),
    ("suspects-abstain", "partition-32", 5),
    ("sole-elector-waits", "pair-loss-40", 60),
    ("random-helpers", "one-way-32", 10),
    ("indirect-probes", "one-way-32", 3),
    ("riding", "host-death-32-loss-40", 60),
    ("sequence", "late-copies-32", 9),
    ("returned-abstain", "partition-4s", 20),
    ("turns", "pause-2600ms", 20),
    ("pause-credit", "starved-3", 2_000),
    ("own-stalls", "starved-3", 400),
];

/// Safeguard, the row that is slower without it, the number of seeds, and how many times slower.
const BY_TIME: &[(&str, &str, u64, f64)] =
    &[("hello-pull", "join-61", 9, 8.0), ("flood", "partition-32", 21, 1.02)];

/// Safeguard, then the scenario, its members and seeds, and the checker with a finding without it.
const BY_RANDOM_FAULTS: &[(&str, &str, usize, u64, &str)] = &[
    ("notices", "handover", 12, 60, "accuracy"),
    ("outsiders", "services", 12, 40, "false-failure"),
    ("still-heard", "services", 12, 40, "false-failure"),
    ("lost-reporter", "services", 12, 40, "false-failure"),
    ("host-fact", "services", 12, 200, "missed-failure"),
];

/// Returns the median of a row's first figure.
fn median(row: &Row, seeds: u64) -> f64 {
    let values: Vec<f64> =
        (0..seeds).filter_map(|seed| row.measure(seed).first().copied().flatten()).collect();
    Summary::Median.of(&values).expect("runs")
}

/// Returns true if a row meets all its goals.
pub(crate) fn is_met(row: &Row, seeds: u64) -> bool {
    let runs: Vec<Vec<Option<f64>>> = (0..seeds).map(|seed| row.measure(seed)).collect();
    row.goals.iter().enumerate().all(|(column, goal)| {
        let values: Vec<Option<f64>> =
            runs.iter().map(|run| run.get(column).copied().flatten()).collect();
        goal.is_met(&values)
    })
}

#[test]
#[ignore = "takes minutes: .ci/full safeguards"]
fn goals_are_missed_without_a_safeguard() {
    let rows = rows().expect("legal");
    std::thread::scope(|scope| {
        for (safeguard, name, seeds) in BY_ROW {
            let row = rows.iter().find(|row| row.name == *name).expect("a row of the table");
            scope.spawn(move || {
                assert!(is_met(row, *seeds), "{name} with all safeguards");
                let without = row.clone().without(safeguard).expect("a safeguard");
                assert!(!is_met(&without, *seeds), "{name} without {safeguard}");
            });
        }
    });
}

#[test]
#[ignore = "takes minutes: .ci/full safeguards"]
fn rows_take_longer_without_a_safeguard() {
    let rows = rows().expect("legal");
    for (safeguard, name, seeds, times) in BY_TIME {
        let row = rows.iter().find(|row| row.name == *name).expect("a row of the table");
        let with = median(row, *seeds);
        let without = median(&row.clone().without(safeguard).expect("a safeguard"), *seeds);
        assert!(without > times * with, "{name}: {with} s with {safeguard}, {without} s without");
    }
}

/// Method: find the first seed with a finding. With all safeguards, that seed must have none.
#[test]
#[ignore = "takes minutes: .ci/full safeguards"]
fn random_scenarios_have_findings_without_a_safeguard() {
    for (safeguard, name, nodes, seeds, checker) in BY_RANDOM_FAULTS {
        let with = Scenario::named(name).expect("shipped");
        let with = with.resized(Some(*nodes), None).expect("legal");
        let without = with.clone().without(safeguard).expect("a safeguard");
        let fires =
            |seed: &u64| run(&without, *seed).findings.iter().any(|it| it.checker == *checker);
        let seed = (0..*seeds).find(fires);
        assert_eq!(run(&with, seed.expect(safeguard)).findings, [], "with {safeguard}");
    }
}

/// Goal: no safeguard is missing in the lists above.
#[test]
fn every_safeguard_has_a_test() {
    let names = BY_ROW.iter().map(|(safeguard, ..)| *safeguard);
    let names = names.chain(BY_TIME.iter().map(|(safeguard, ..)| *safeguard));
    let mut shown: Vec<&str> =
        names.chain(BY_RANDOM_FAULTS.iter().map(|(safeguard, ..)| *safeguard)).collect();
    let mut all: Vec<&str> = safeguard_names().collect();
    shown.sort_unstable();
    all.sort_unstable();
    assert_eq!(shown, all);
}
