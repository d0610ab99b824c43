//! Goal: a run depends only on scenario and seed, and checkers find broken promises.

use std::collections::BTreeSet;
use std::time::Duration;

use phi_node::internal::proto::Profile;
use phi_node::internal::sim::{
    Death, NAMED, Scenario, check_determinism, faults, run, run_with_story,
};

use super::safeguards::{is_met, row};
use super::{is_small, sweep};

/// Method: run a seed twice, once more with its story, and then another seed.
#[test]
#[ignore = "long: .ci/run"]
fn long_the_same_seed_gives_the_same_run() {
    let scenario = Scenario::mixed(5, Duration::from_mins(2));
    let mut first = run(&scenario, 11);
    assert_eq!(first, run(&scenario, 11));
    assert_eq!(first, run_with_story(&scenario, 11).0);
    let other = run(&scenario, 12);
    assert_ne!(first.trace, other.trace);
    let before = first.findings.len();
    check_determinism(&mut first, &other);
    assert_eq!(first.findings.last().map(|finding| finding.checker), Some("determinism"));
    assert_eq!(first.findings.len(), before + 1);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_small_shipped_scenarios_run() {
    assert_shipped_scenarios_run(is_small);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_shipped_scenarios_run() {
    assert_shipped_scenarios_run(|scenario| !is_small(scenario));
}

/// Method: give each scenario as few members as it can have, and end it soon after its first fault.
/// A large one only forms its cluster.
#[test]
fn each_shipped_scenario_has_a_short_run() {
    for named in NAMED {
        let full = Scenario::named(named.name).expect("shipped");
        let shorten = |nodes| {
            let seconds = if nodes <= 12 { 40 } else { 2 };
            full.clone().resized(Some(nodes), Some(Duration::from_secs(seconds))).ok()
        };
        let outcome = run(&(3..=full.nodes).find_map(shorten).expect(named.name), 1);
        assert!(outcome.simulated_s >= 2.0, "{}", named.name);
        assert_eq!(outcome.findings, [], "{}", named.name);
    }
}

/// Method: run each chosen scenario to its end, and look for its faults.
fn assert_shipped_scenarios_run(is_chosen: fn(&Scenario) -> bool) {
    for named in NAMED {
        let scenario = Scenario::parse(named.name, named.text).expect(named.name);
        if !is_chosen(&scenario) {
            continue;
        }
        let outcome = run(&scenario, 1);
        assert_eq!(outcome.occurred.is_empty(), named.name == "quiet", "{}", named.name);
        let is_calm = outcome.findings.is_empty() && outcome.false_suspects == 0;
        assert!(is_calm || named.name != "quiet", "{:?}", outcome.findings);
    }
}

/// Method: run a few random scenarios, and list the faults that none of them contains.
#[test]
#[ignore = "long: .ci/run"]
fn long_random_scenarios_cover_most_faults() {
    let scenario = Scenario::mixed(4, Duration::from_mins(10));
    let outcomes: Vec<_> = (0..8).map(|seed| run(&scenario, seed)).collect();
    let seen: BTreeSet<_> = outcomes.iter().flat_map(|outcome| outcome.occurred.keys()).collect();
    let missing: Vec<_> = faults().map(|kind| kind.name).filter(|n| !seen.contains(n)).collect();
    assert_eq!(
        missing,
        [
            "death-of-a-ring",
            "cut-from-its-ring",
            "cut-from-the-others",
            "firewall",
            "swap-addresses",
            "forget",
            "copy-identity",
            "lie",
            "add-key",
            "remove-key",
            "late-copies"
        ]
    );
}

/// Method: a host dies in each profile. All members must notice when the patience is over. The
/// limits of the checkers must grow with the patience.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_profile_sets_when_a_death_is_noticed() {
    let text = "title = \"x\"\nnodes = 6\nduration = \"4m\"\n[[fault]]\nat = \"1m\"\n\
                fault = \"host-death\"\nnodes = [2]";
    let lan = Scenario::parse("x", text).expect("legal");
    for (profile, patience) in [(Profile::Local, 1.25), (Profile::Lan, 3.25), (Profile::Wan, 12.75)]
    {
        let scenario = lan.clone().in_profile(profile);
        let longer = scenario.bounds.down_within.div_duration_f64(lan.bounds.down_within);
        assert!((longer - f64::max(1.0, patience / 3.25)).abs() < 1e-6, "{longer}");
        let interval = profile.interval().as_secs_f64();
        let outcome = run(&scenario, 3);
        assert!(outcome.findings.is_empty(), "{:?}", outcome.findings);
        let last = outcome.deaths.first().and_then(Death::last_s).expect("all notice");
        assert!((patience - interval..patience + interval).contains(&last), "{profile:?}: {last}");
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_liar_breaks_no_promise_among_8() {
    assert_a_liar_breaks_no_promise(8);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_liar_breaks_no_promise_among_32() {
    assert_a_liar_breaks_no_promise(32);
}

/// Method: let a member lie in every way that the simulator knows. All promises must hold for the
/// others.
fn assert_a_liar_breaks_no_promise(nodes: usize) {
    let scenario = Scenario::named("lying-member").expect("shipped");
    let scenario = scenario.resized(Some(nodes), None).expect("legal");
    for seed in sweep(5) {
        assert_eq!(run(&scenario, seed).findings, [], "seed {seed}");
    }
}

/// Method: set a limit that no member can meet.
#[test]
fn a_broken_promise_is_found() {
    let text = "title = \"x\"\nnodes = 4\nduration = \"60s\"\n[bounds]\ndown-within = \"1ms\"\n\
                [[fault]]\nat = \"30s\"\nfault = \"host-death\"\nnodes = [2]";
    let outcome = run(&Scenario::parse("x", text).expect("legal"), 1);
    let first = outcome.findings.first().expect("a finding");
    assert_eq!(first.checker, "completeness");
    assert!(first.at >= Duration::from_secs(30) && first.at < Duration::from_secs(32), "{first:?}");
}

/// Method: change the keys of 32 members in several orders. No member may suspect another one that
/// is switched on.
#[test]
#[ignore = "long: .ci/run"]
fn long_keys_change_without_a_suspicion() {
    for name in ["key-rotation", "begin-sealing"] {
        let scenario = Scenario::named(name).expect("shipped");
        for seed in sweep(3) {
            let outcome = run(&scenario, seed);
            assert_eq!(outcome.findings, [], "{name}, seed {seed}");
            assert_eq!(outcome.false_suspects, 0, "{name}, seed {seed}");
        }
    }
}

/// Method: run random faults with sealed datagrams. All promises must hold, as in plaintext.
#[test]
#[ignore = "long: .ci/run"]
fn long_sealed_members_keep_all_promises() {
    let scenario = Scenario::mixed(5, Duration::from_mins(6)).sealed();
    for seed in sweep(20) {
        let outcome = run(&scenario, seed);
        assert_eq!(outcome.findings, [], "seed {seed}");
    }
}

/// Method: 64 members start while the network, or each host, is slow.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_slow_start_stays_calm() {
    for name in ["slow-start", "busy-start"] {
        let outcome = run(&Scenario::named(name).expect("shipped").sealed(), 0);
        assert_eq!((&outcome.findings, outcome.false_downs), (&Vec::new(), 0), "{name}");
        let bytes = outcome.bytes_per_node_s * outcome.simulated_s;
        assert!(bytes < 250e3, "{name}: {bytes} bytes per member");
    }
}

/// Method: run the rows about partitions that heal under load, or that leave a way around.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_partition_ends_without_false_verdicts() {
    for (name, seeds) in [("heal-busy-60", 10), ("two-sites-41", 10), ("two-sites-death-41", 10)] {
        assert!(is_met(&row(name), sweep(seeds).end), "{name}");
    }
}

/// Method: a third returns over a network that reorders datagrams. Each member must refute its
/// verdict, but not each of its own datagrams that the refutation has overtaken.
#[test]
#[ignore = "long: .ci/run"]
fn long_reordering_causes_no_storm_of_refutations() {
    let text = "title = 'x'\nnodes = 24\nduration = '45s'\nfault = [\n\
        { at = '15s', for = '15s', fault = 'partition', nodes = '0..8' },\n\
        { at = '30s', for = '12s', fault = 'reorder', share = 0.25, by = '700ms' }]";
    let (outcome, story) = run_with_story(&Scenario::parse("x", text).expect("legal"), 0);
    assert_eq!((outcome.findings, outcome.false_downs), (Vec::new(), 0));
    assert!(outcome.bytes_per_node_s < 4_000.0, "{} B/s", outcome.bytes_per_node_s);
    assert!(story.len() > 2 * 2 * 8 * 16, "all pairs across the cut changed twice");
}

/// Method: members expire at once, or soon, while a partition lasts.
#[test]
#[ignore = "long: .ci/run"]
fn long_expiry_gives_no_minority_a_majority() {
    for (nodes, side, after) in
        [(5, "3, 4", "0s"), (4, "2, 3", "0s"), (9, "0, 1, 2, 3", "0s"), (5, "0, 4", "20s")]
    {
        let text = format!(
            "title = 'x'\nnodes = {nodes}\nduration = '60s'\nforget-after = '{after}'\n\
             [[fault]]\nat = '20s'\nfault = 'partition'\nnodes = [{side}]"
        );
        let scenario = Scenario::parse("x", &text).expect("legal");
        for seed in 0..3 {
            assert_eq!(run(&scenario, seed).findings, [], "{text}, seed {seed}");
        }
    }
}

/// Method: the network holds datagrams back for up to a minute, and then member 0 is cut off. They
/// still arrive, but must not give it the majority back.
#[test]
#[ignore = "long: .ci/run"]
fn long_datagrams_from_before_a_cut_give_no_majority() {
    let text = "title = 'x'\nnodes = 3\nduration = '50s'\nfault = [
        { at = '5s', for = '10s', fault = 'heavy-tail', median = '200ms', alpha = 0.5 },
        { at = '15s', fault = 'partition', nodes = [0] }]";
    let scenario = Scenario::parse("x", text).expect("legal");
    for seed in 0..20 {
        assert_eq!(run(&scenario, seed).findings, [], "seed {seed}");
    }
}
