//! Goal: a few bad links are learnt together, but a partition gets no longer wait.

use std::collections::BTreeSet;

use super::PHASE_S;
use super::trial::{History, seeds};
use crate::sim::history::State;

/// Returns how much later the hosts below `minority` give up than agents without the rule do.
#[track_caller]
fn delay_of(history: &History, minority: usize) -> f64 {
    let runs = [history.run(), history.run_without_rule()];
    let [with, without] = runs.map(|mut run| run.time_until_outvoted(0..minority));
    assert!(with <= without + PHASE_S, "seed {}: {with} s instead of {without} s", history.seed);
    with - without
}

/// In a split, two runs that differ in one probe draw different helpers, and either can be the
/// faster one. So single delays are chance, but they must not add up.
#[track_caller]
fn assert_give_up_as_soon(delays: &[f64]) {
    let mean = delays.iter().sum::<f64>() / f64::from(u32::try_from(delays.len()).unwrap());
    assert!(mean <= 0.1, "{delays:?}");
}

/// Returns the keys of a split. With odd seeds, only the larger side does not hear the other.
fn split(history: &History, minority: usize) -> String {
    let (smaller, larger) =
        (format!("'0..{minority}'"), format!("'{minority}..{}'", history.nodes));
    if history.seed.is_multiple_of(2) {
        format!("fault = 'partition', nodes = {smaller}")
    } else {
        format!("fault = 'cut', from = {smaller}, to = {larger}")
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_up_to_four_links_that_fail_together_cause_two_verdicts_each() {
    for seed in seeds(12) {
        let mut history = History::new(seed, 20..33);
        let bad = 2 + history.rng.below(3);
        for _ in 0..6 {
            history.overlapping_blackouts(0..bad);
        }
        let run = history.run();
        assert_eq!(run.learnt(), (0..bad).collect(), "seed {seed}");
        assert!(run.verdicts() <= 2 * bad, "seed {seed}: {} for {bad} hosts", run.verdicts());
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_clean_host_that_dies_during_a_tolerated_blackout_is_down_as_soon_as_ever() {
    for seed in seeds(8) {
        let mut history = History::new(seed, 8..25);
        history.teach(1..2);
        history.lasting("for = '7s', fault = 'partition', nodes = [1]");
        history.now += history.draw(0.0..2.0);
        history.lasting("fault = 'host-death', nodes = [0]");
        let runs = [history.run(), history.run_without_rule()];
        let [with, without] = runs.map(|mut run| run.time_until_all_down(0..1));
        assert!(with <= without + PHASE_S, "seed {seed}: {with} s instead of {without} s");
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_five_hosts_that_fail_together_teach_nothing() {
    for seed in seeds(6) {
        let mut history = History::new(seed, 11..31);
        history.blackouts(4, &[0, 1, 2, 3, 4], 2.0..8.0);
        assert_eq!(history.run().learnt(), BTreeSet::new(), "seed {seed}");
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_hosts_with_lapses_that_die_together_get_the_longer_wait_only_if_they_are_few() {
    for seed in seeds(8) {
        let mut history = History::new(seed, 20..31);
        let dead = 2 + usize::try_from(seed % 4).unwrap();
        history.teach(0..dead);
        history.lasting(&format!("fault = 'host-death', nodes = '0..{dead}'"));
        let runs = [history.run(), history.run_without_rule()];
        let [with, without] = runs.map(|mut run| run.time_until_all_down(0..dead));
        let price_s = if dead <= 4 { 6.0 } else { 0.0 };
        let is_expected = (with - without - price_s).abs() <= PHASE_S;
        assert!(is_expected, "seed {seed}: {with} s instead of {without} s for {dead} hosts");
    }
}

/// Splits a cluster, after up to `taught_max` hosts of the larger side have had lapses.
fn delay_in_split(mut history: History, taught_max: usize) -> f64 {
    let minority = 2 + history.rng.below(history.nodes / 2 - 1);
    let taught = minority..minority + taught_max.min(history.nodes - minority);
    history.teach(taught.clone());
    assert_eq!(history.run().learnt(), taught.collect(), "seed {}", history.seed);
    history.lasting(&split(&history, minority));
    delay_of(&history, minority)
}

/// Method: up to six hosts of the larger side have had lapses.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_minority_loses_its_majority_as_soon_as_without_lapses() {
    let history = |seed| History::new(seed, if seed % 4 < 2 { 4..9 } else { 9..31 });
    let delays: Vec<_> = seeds(16).map(|seed| delay_in_split(history(seed), 6)).collect();
    assert_give_up_as_soon(&delays);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_minority_gives_up_as_soon_if_all_other_hosts_have_had_lapses() {
    let history = |seed| History::new(seed, if seed % 4 < 2 { 4..10 } else { 10..21 });
    let delays: Vec<_> = seeds(16).map(|seed| delay_in_split(history(seed), usize::MAX)).collect();
    assert_give_up_as_soon(&delays);
}

/// Method: so many hosts are dead that the majority can spare one more. Then two others die.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_majority_with_little_to_spare_ends_as_soon_as_without_lapses() {
    for seed in seeds(8) {
        let mut history = History::new(seed, 8..21);
        let (nodes, minority) = (history.nodes, history.nodes / 2);
        history.teach(minority..minority + 2);
        history.lasting(&format!("fault = 'host-death', nodes = '{}..{nodes}'", minority + 2));
        history.now += history.draw(20.0..25.0);
        history.lasting(&format!("fault = 'host-death', nodes = '{minority}..{}'", minority + 2));
        let delay = delay_of(&history, minority);
        assert!(delay <= 0.25, "seed {seed}: {delay} s later");
    }
}

/// Method: the uplink of a rack fails six times, and then for long. The hosts of the rack still
/// hear each other.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_rack_behind_a_bad_uplink_neither_waits_for_the_main_site_nor_calls_it_failed() {
    for seed in seeds(12) {
        let rack = 2 + usize::try_from(seed % 3).unwrap();
        let mut history = History::new(seed, 2 * rack + 1..25);
        let (hosts, nodes) = ((0..rack).collect::<Vec<_>>(), history.nodes);
        history.blackouts(6, &hosts, 4.0..7.0);
        history.lasting(&format!("fault = 'partition', nodes = {hosts:?}"));
        let mut run = history.begin();
        run.start_services();
        run.follow_until(history.now + 20.0, |run| {
            for (observer, host) in (rack..nodes).map(|host| (host % rack, host)) {
                assert!(!run.has_failed(observer, host), "seed {seed}: n{observer} about n{host}");
            }
        });
        assert!(run.learnt_by(0..rack).is_empty(), "seed {seed}: {:?}", run.learnt_by(0..rack));
        assert!(run.has_failed(rack, 0), "seed {seed}: the main site has lost the rack");
        let mut verdicts = run.reports(State::Down);
        verdicts.retain(|report| report.observer >= rack && report.subject >= rack);
        assert_eq!(verdicts, [], "seed {seed}");
    }
}
