//! Goal: a member that is behind with its work is not declared down, and a real fault of such a
//! member is still found within the bounds of the manual.

use phi_node::internal::sim::{Change, Moment, Scenario, State, run, run_with_story};

use super::safeguards::{is_met, row};

fn scenario(nodes: usize, seconds: u64, faults: &str) -> Scenario {
    let text =
        format!("title = 'busy'\nnodes = {nodes}\nduration = '{seconds}s'\nfault = [{faults}]");
    Scenario::parse("busy", &text).expect("legal")
}

/// Returns when another member first says that member 1 is down, after `from` (s).
fn first_down(scenario: &Scenario, seed: u64, from: f64) -> Option<f64> {
    let story = run_with_story(scenario, seed).1;
    let changes =
        story.iter().filter_map(|it| if let Moment::Change(it) = it { Some(it) } else { None });
    let downs = changes.filter(|it: &&Change| (it.subject, it.state) == (1, State::Down));
    downs
        .map(|it| std::time::Duration::from_nanos(it.at.as_nanos()).as_secs_f64())
        .find(|at| *at > from)
}

/// Method: draw the size of the fleet, and the time that its seeds need for each datagram.
#[test]
#[ignore = "long: .ci/run"]
fn long_busy_seeds_are_not_declared_down() {
    for seed in super::sweep(20) {
        let mut rng = fastrand::Rng::with_seed(seed);
        let (nodes, cost) = (rng.usize(80..=140), rng.u32(15..=30));
        let busy = format!("{{ at = '0s', fault = 'busy', nodes = '0..3', cost = '{cost}ms' }}");
        let outcome = run(&scenario(nodes, 40, &busy), seed);
        assert_eq!(outcome.false_downs, 0, "seed {seed}: {nodes} members, {cost} ms");
    }
}

/// Each datagram that a new member sends to all others also waits in the sockets of the seeds.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_fleet_with_overrun_seeds_forms_in_time() {
    assert!(is_met(&row("busier-seeds-100"), 4));
}

/// Method: member 1 pauses for a random time, so that it declares a stall. When it has caught up,
/// it becomes deaf or its host dies. It may gain only the patience for that stall.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_pause_of_the_past_is_no_backlog() {
    for seed in 0..16 {
        let stall_ms = fastrand::Rng::with_seed(seed).u32(1_100..2_500);
        let fault = if seed % 2 == 0 { "deaf" } else { "host-death" };
        let faults = format!(
            "{{ at = '10s', for = '{stall_ms}ms', fault = 'pause', nodes = [1] }},
             {{ at = '15s', fault = '{fault}', nodes = [1] }}"
        );
        let after = first_down(&scenario(5, 40, &faults), seed, 15.0).expect("found") - 15.0;
        let patience = (1.2 + 1.5 * f64::from(stall_ms) / 1e3).max(3.25);
        assert!(after <= patience + 1.3, "seed {seed}: {after} s after a stall of {stall_ms} ms");
    }
}

/// Method: member 1 pauses, and becomes deaf at a random time after that. Until it has answered
/// promptly, it looks like a member whose socket is full, and gains three times its pause.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_member_that_is_deaf_right_after_a_pause_gains_a_bounded_time() {
    const PATIENCE_MAX_S: f64 = 9.25;
    const DEAFNESS_AND_VOTES_S: f64 = 2.5;
    const CAUGHT_UP_MS: u32 = 3_000;
    for seed in super::sweep(160) {
        let mut rng = fastrand::Rng::with_seed(seed);
        let pause_s = rng.u32(4..=25);
        let has_caught_up = seed % 2 == 0;
        let awake_ms = rng.u32(0..1_000) + if has_caught_up { CAUGHT_UP_MS } else { 0 };
        let deaf_at_ms = (10 + pause_s) * 1_000 + awake_ms;
        let faults = format!(
            "{{ at = '10s', for = '{pause_s}s', fault = 'pause', nodes = [1] }},
             {{ at = '{deaf_at_ms}ms', fault = 'deaf', nodes = [1] }}"
        );
        let deaf_at_s = f64::from(deaf_at_ms) / 1e3;
        let found_at_s = first_down(&scenario(5, 120, &faults), seed, deaf_at_s).expect("found");
        let delay_s = found_at_s - deaf_at_s;
        let gain_s = if has_caught_up { 0 } else { (3 * pause_s).min(60) };
        let limit_s = PATIENCE_MAX_S + DEAFNESS_AND_VOTES_S + f64::from(gain_s);
        assert!(delay_s <= limit_s, "seed {seed}: {delay_s} s after a pause of {pause_s} s");
    }
}

/// Method: member 1 pauses for long, and the network holds its answers back until its host has
/// died. They make it look busy. It may gain only the longest patience, of 9.25 s.
#[test]
fn a_member_that_dies_with_a_backlog_is_found_when_the_patience_ends() {
    for seed in 0..12 {
        let mut rng = fastrand::Rng::with_seed(seed);
        let (pause, clog) = (rng.u32(12..=20), rng.u32(16..=24));
        let clog_at = 8 + pause;
        let clog_end = clog_at + clog;
        let death_at = clog_end - 2;
        let faults = format!(
            "{{ at = '10s', for = '{pause}s', fault = 'pause', nodes = [1] }},
             {{ at = '{clog_at}s', for = '{clog}s', fault = 'clog' }},
             {{ at = '{death_at}s', fault = 'host-death', nodes = [1] }}"
        );
        let last_word = f64::from(clog_end);
        let found = first_down(&scenario(2, 90, &faults), seed, last_word).expect("found");
        // The only other member waits 1.75 s more, and then asks for half a second.
        assert!(found - last_word <= 11.6, "seed {seed}: {found} s, last word at {last_word} s");
    }
}

/// Method: the host of a seed dies at a random moment while the cluster forms.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_seed_that_dies_in_a_join_storm_is_found_when_that_ends() {
    for seed in 0..8 {
        let at_ms = fastrand::Rng::with_seed(seed).u32(1_000..3_000);
        let death = format!("{{ at = '{at_ms}ms', fault = 'host-death', nodes = [1] }}");
        let found = first_down(&scenario(16, 20, &death), seed, 0.0).expect("found");
        // The last member starts after one second, and the join storm takes half a second for each.
        assert!(found <= 1.0 + 8.0 + 3.25, "seed {seed}: {found} s");
    }
}
