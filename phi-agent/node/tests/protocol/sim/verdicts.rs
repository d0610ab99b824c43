//! Goal: hard cases lead to the right verdicts, and to at most one majority.

use std::collections::BTreeSet;

use phi_node::internal::sim::{Change, Moment, Outcome, Scenario, State, run, run_with_story};

use super::sweep;

/// Runs a scenario with many seeds. No checker may fire. Returns the changes after `from_s`.
fn runs(text: &str, seeds: u64, from_s: u64) -> impl Iterator<Item = (Outcome, Vec<Change>)> {
    let scenario = Scenario::parse("x", &format!("title = 'x'\n{text}")).expect("legal");
    sweep(seeds).map(move |seed| {
        let (outcome, story) = run_with_story(&scenario, seed);
        assert_eq!(outcome.findings, [], "seed {seed}");
        let changes = story.into_iter().filter_map(|moment| match moment {
            Moment::Change(change) => Some(change),
            Moment::Fault { .. } => None,
        });
        (outcome, changes.filter(|it| it.at.as_nanos() > from_s * 1_000_000_000).collect())
    })
}

#[test]
fn a_one_way_partition_leaves_one_majority() {
    let text = "nodes = 5\nduration = '60s'
        fault = [{ at = '15s', fault = 'cut', from = '3..5', to = '0..3' }]";
    for (outcome, _) in runs(text, 30, 0) {
        assert!(outcome.in_force_s["split-brain"] >= 30.0, "{:?}", outcome.in_force_s);
    }
}

/// Two sites of four and three, whose only link is that between n3 and n4. `fault` hits them later.
fn one_link(fault: &str) -> String {
    format!(
        "nodes = 7\nduration = '80s'\nfault = [
            {{ at = '15s', fault = 'cut', from = '0..3', to = '4..7' }},
            {{ at = '15s', fault = 'cut', from = '4..7', to = '0..3' }},
            {{ at = '15s', fault = 'cut', from = [3], to = [5, 6] }},
            {{ at = '15s', fault = 'cut', from = [5, 6], to = [3] }},
            {fault}
        ]"
    )
}

#[test]
fn two_sites_with_one_link_come_to_rest() {
    for (outcome, changes) in runs(&one_link(""), 30, 45) {
        assert!(outcome.in_force_s["connected"] >= 30.0, "{:?}", outcome.in_force_s);
        assert_eq!(changes, []);
    }
}

#[test]
fn both_sites_report_a_dead_or_deaf_host_behind_their_one_link_and_no_other() {
    for (fault, host) in [("host-death", 0), ("host-death", 6), ("deaf", 0), ("deaf", 6)] {
        let fault = format!("{{ at = '45s', fault = '{fault}', nodes = [{host}] }}");
        for (_, mut downs) in runs(&one_link(&fault), 10, 45) {
            downs.retain(|it| it.state == State::Down && it.observer != host);
            assert!(downs.iter().all(|it| it.subject == host), "{fault}: {downs:?}");
            let in_time = downs.iter().filter(|it| it.at.as_nanos() <= 60_000_000_000);
            let observers: BTreeSet<_> = in_time.map(|it| it.observer).collect();
            assert_eq!(observers.len(), 6, "{fault}: {downs:?}");
        }
    }
}

/// Method: the checkers of completeness and of the majority judge the sites.
#[test]
fn hearsay_keeps_no_site_up_once_the_last_link_is_gone() {
    let fault = "{ at = '45s', fault = 'partition', nodes = '0..4' }";
    for (_, changes) in runs(&one_link(fault), 30, 45) {
        let downs = changes.iter().filter(|it| it.state == State::Down);
        let pairs: BTreeSet<_> = downs.map(|it| (it.observer, it.subject)).collect();
        assert_eq!(pairs.len(), 2 * 4 * 3, "{pairs:?}");
    }
}

/// Method: each member of a chain reaches only the next ones, so the inner members pass vouches
/// back, and read the tables of both sides. Then one link breaks.
#[test]
fn no_member_of_a_broken_chain_lists_the_other_part_as_up() {
    let cut = |from: usize, to: usize| {
        format!("{{ at = '15s', fault = 'cut', from = [{from}], to = [{to}] }},")
    };
    let pairs = || (0..5_usize).flat_map(|from| (0..5).map(move |to| (from, to)));
    let far = pairs().filter(|(from, to)| from.abs_diff(*to) > 1);
    let cuts: String = far.map(|(from, to)| cut(from, to)).collect();
    // A member that is left alone gives no verdicts, so each part has at least two.
    for first_part in [2, 3] {
        let text = format!(
            "nodes = 5\nduration = '100s'
            fault = [{cuts} {{ at = '60s', fault = 'partition', nodes = '0..{first_part}' }}]"
        );
        for (_, changes) in runs(&text, 10, 0) {
            for (observer, subject) in pairs() {
                let is_about = |it: &&Change| (it.observer, it.subject) == (observer, subject);
                let last = changes.iter().rfind(is_about);
                let is_up = last.is_none_or(|it| it.state == State::Alive);
                let is_same_part = (observer < first_part) == (subject < first_part);
                assert_eq!(is_up, is_same_part, "0..{first_part}: {last:?}");
            }
        }
    }
}

/// Method: the checkers of traffic and of the majority judge the pair.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_pair_that_loses_a_large_cluster_gives_up_the_majority_with_bounded_traffic() {
    let text = "nodes = 80\nduration = '40s'
        fault = [{ at = '20s', fault = 'partition', nodes = [29, 57] }]";
    for (outcome, _) in runs(text, 3, 0) {
        assert!(outcome.in_force_s["split-brain"] > 0.0, "{:?}", outcome.in_force_s);
    }
}

#[test]
fn halves_that_boot_with_swapped_addresses_hold_no_majority() {
    let text = "nodes = 4\nduration = '70s'\nfault = [
        { at = '20s', for = '20s', fault = 'host-death', nodes = 'all' },
        { at = '21s', fault = 'partition', nodes = [0, 1] },
        { at = '21s', fault = 'swap-addresses', nodes = [1, 3] }]";
    for (outcome, _) in runs(text, 30, 0) {
        assert!(outcome.in_force_s["split-brain"] >= 30.0, "{:?}", outcome.in_force_s);
    }
}

/// Method: all hosts lose power, and boot in a partition. Each agent of the larger side restarts
/// again at a random moment, before it misses the other side. Later, host 0 changes sides.
#[test]
#[ignore = "long: .ci/run"]
fn long_hosts_that_restart_again_after_a_power_cut_keep_counting_the_other_side() {
    for seed in sweep(100) {
        let mut rng = fastrand::Rng::with_seed(seed);
        let majority = rng.usize(2..=5);
        let nodes = 2 * majority - 1;
        let restart = |host| {
            let at = rng.u64(26_000..28_000);
            format!("{{ at = '{at}ms', for = '100ms', fault = 'crash', nodes = [{host}] }}")
        };
        let restarts = (0..majority).map(restart).collect::<Vec<_>>().join(",");
        let text = format!(
            "title = 'x'\nnodes = {nodes}\nduration = '80s'\nfault = [{restarts},
            {{ at = '20s', for = '5s', fault = 'host-death', nodes = 'all' }},
            {{ at = '21s', for = '34s', fault = 'partition', nodes = '0..{majority}' }},
            {{ at = '55s', fault = 'partition', nodes = '1..{majority}' }}]"
        );
        let outcome = run(&Scenario::parse("x", &text).expect("legal"), seed);
        assert_eq!(outcome.findings, [], "seed {seed}: {text}");
        assert!(outcome.in_force_s["split-brain"] >= 25.0, "{:?}", outcome.in_force_s);
    }
}

/// Method: member 11 is so late that it checks the verdict for longer than accusations last.
#[test]
#[ignore = "long: .ci/run"]
fn long_an_overloaded_member_does_not_list_a_dead_host_as_up_again() {
    let text = "nodes = 12\nduration = '60s'\nfault = [
        { at = '20s', fault = 'slow', nodes = [11], late = '1500ms' },
        { at = '30s', fault = 'host-death', nodes = [5] }]";
    for (outcome, changes) in runs(text, 60, 30) {
        let is_revival = |it: &&Change| (it.subject, it.state) == (5, State::Alive);
        assert_eq!(changes.iter().find(is_revival), None, "seed {}", outcome.seed);
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_new_observers_tolerate_a_pause() {
    let text = "nodes = 32\nduration = '23s'\nfault = [
        { at = '15s', fault = 'host-death', nodes = '17..32' },
        { at = '17500ms', for = '1900ms', fault = 'pause', nodes = '13..17' }]";
    for (outcome, changes) in runs(text, 60, 15) {
        assert!(outcome.in_force_s["tolerated-pause"] >= 5.0, "{:?}", outcome.in_force_s);
        assert!(changes.iter().all(|it| it.subject >= 17 || it.state != State::Down));
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_deaf_host_blames_no_healthy_member() {
    let text = "nodes = 16\nduration = '35s'
        fault = [{ at = '20s', for = '10s', fault = 'deaf', nodes = [9] }]";
    for (outcome, changes) in runs(text, 60, 20) {
        let is_blame = |it: &&Change| it.subject != 9 && it.state != State::Alive;
        assert_eq!(changes.iter().find(is_blame), None, "seed {}", outcome.seed);
    }
}

/// Method: host 0 is cut off while all others die. A new host then believes its old table, and may
/// take its time to find the dead.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_joiner_with_old_news_breaks_no_promise() {
    let text = "nodes = 5\nduration = '140s'\nfault = [
        { at = '20s', for = '80s', fault = 'partition', nodes = [0] },
        { at = '30s', fault = 'host-death', nodes = [2, 3, 4] },
        { at = '40s', fault = 'join', nodes = [1] }]";
    for (_, changes) in runs(text, 30, 100) {
        assert!(
            changes.iter().any(|it| (it.observer, it.subject, it.state) == (1, 2, State::Down))
        );
    }
}
