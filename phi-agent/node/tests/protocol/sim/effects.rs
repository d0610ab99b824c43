//! Goal: every fault has the effect that it should have.

use std::collections::BTreeSet;

use phi_node::internal::sim::{
    Change, FaultKind, Moment, Outcome, Scenario, State, faults, run_with_story,
};

/// Runs five members for 60 s. The fault with these keys begins after 20 s.
fn with(fault: &str) -> (Outcome, Vec<Moment>) {
    let fault =
        if fault.is_empty() { String::new() } else { format!("[[fault]]\nat = \"20s\"\n{fault}") };
    let text = format!("title = \"x\"\nnodes = 5\nduration = \"60s\"\n{fault}");
    let scenario = Scenario::parse("x", &text).expect("legal");
    run_with_story(&scenario, 5)
}

/// Returns the members that reported this state of member 1 after the fault began.
fn reporters(story: &[Moment], state: State) -> BTreeSet<usize> {
    let changes = story.iter().filter_map(|moment| match moment {
        Moment::Change(change) => Some(change),
        Moment::Fault { .. } => None,
    });
    changes
        .filter(|change| change.at.as_nanos() > 20_000_000_000)
        .filter(|change| change.subject == 1 && change.state == state)
        .map(|change| change.observer)
        .collect()
}

/// Returns true if a run shows the effect of its fault.
type Shows = fn(&Outcome, &[Moment]) -> bool;

fn all_report(story: &[Moment], state: State) -> bool {
    reporters(story, state).len() >= 4
}

/// Returns whether all five members report a sixth one, and never report member 1 gone.
fn one_more(_: &Outcome, story: &[Moment]) -> bool {
    let sixth = |moment: &&Moment| matches!(moment, Moment::Change(change) if change.subject == 5);
    story.iter().filter(sixth).count() == 5 && reporters(story, State::Down).is_empty()
}

/// Counts the processes of member 1. Each one numbers its events from 1.
fn processes(story: &[Moment]) -> usize {
    let first = |moment: &Moment| match moment {
        Moment::Change(change) => change.observer == 1 && change.number == 1,
        Moment::Fault { .. } => false,
    };
    story.iter().filter(|moment| first(moment)).count()
}

fn gone(_: &Outcome, story: &[Moment]) -> bool {
    all_report(story, State::Down)
}

fn gone_and_back(_: &Outcome, story: &[Moment]) -> bool {
    all_report(story, State::Down) && all_report(story, State::Alive)
}

fn only_the_trace(_: &Outcome, _: &[Moment]) -> bool {
    true
}

/// The keys of each fault, and its effect. Some refusals come from seeds that start late.
const EFFECTS: &[(&str, &str, Shows)] = &[
    ("pause", "for = \"15s\"\nnodes = [1]", gone_and_back),
    ("slow", "nodes = [1]\nlate = \"300ms\"", only_the_trace),
    ("starve", "nodes = \"all\"", only_the_trace),
    ("busy", "nodes = [1]\ncost = \"1s\"", |o, _| o.socket_drops > 0),
    ("suspend", "for = \"15s\"\nnodes = [1]", gone_and_back),
    ("crash", "nodes = [1]", |o, s| gone(o, s) && o.refusals > 20),
    ("crash-forgetting", "for = \"15s\"\nnodes = [1]", gone_and_back),
    ("host-death", "nodes = [1]", |o, s| gone(o, s) && o.refusals < 20),
    ("death-of-a-ring", "nodes = [1]", |o, _| o.deaths.len() == 5),
    ("cut-from-its-ring", "nodes = [1]", |o, s| gone(o, s) && o.network.cut > 100),
    ("firewall", "nodes = [1]", |o, s| gone(o, s) && o.network.cut == 0),
    ("restart", "nodes = [1]", |_, s| s.len() > 24),
    ("restart-storm", "for = \"10s\"\nnodes = [1]\nevery = \"2s\"", |_, s| processes(s) >= 6),
    ("move", "nodes = [1]", |o, s| o.refusals < 20 && !gone(o, s)),
    ("swap-addresses", "nodes = [1, 2, 4]", |o, s| o.findings.is_empty() && !gone(o, s)),
    ("join", "nodes = [1]", |_, s| all_report(s, State::Alive)),
    ("leave", "nodes = [1]", |_, s| all_report(s, State::Left)),
    ("away", "nodes = [1]\nwithin = \"20s\"", |o, s| all_report(s, State::Away) && gone(o, s)),
    ("copy-identity", "nodes = [1]", one_more),
    ("drift", "nodes = [1]\nppm = 100000", only_the_trace),
    ("add-key", "nodes = [1]\nkey = 1\nwithin = \"1s\"", only_the_trace),
    ("remove-key", "nodes = [1]\nkey = 1\nwithin = \"1s\"", only_the_trace),
    ("lie", "nodes = [2]\nevery = \"100ms\"", |o, _| o.network.sent > 2_000),
    ("cut", "from = [0]\nto = [1]", |o, s| o.network.cut > 30 && !gone(o, s)),
    ("mute", "nodes = [1]", |o, s| gone(o, s) && o.network.cut > 100),
    ("deaf", "nodes = [1]", |o, _| o.network.cut > 100),
    ("partition", "for = \"15s\"\nnodes = [1]", gone_and_back),
    ("clog", "for = \"2s\"\nnodes = [1]", |o, s| o.network.held > 8 && !gone(o, s)),
    ("loss", "share = 0.2", |o, _| (0.1..0.3).contains(&share(o, o.network.lost))),
    ("bursts", "good = \"1s\"\nbad = \"1s\"", |o, _| share(o, o.network.lost) > 0.2),
    ("bandwidth", "rate = 50\nqueue = \"1s\"", |o, _| o.network.lost > 100),
    ("delay", "median = \"100ms\"\nsigma = 0.1", only_the_trace),
    ("heavy-tail", "median = \"10ms\"\nalpha = 1.2", only_the_trace),
    ("duplicate", "share = 0.5", |o, _| share(o, o.network.duplicated) > 0.25),
    ("late-copies", "share = 0.5\nby = \"20s\"", |o, _| share(o, o.network.duplicated) > 0.25),
    ("reorder", "share = 0.5\nby = \"1s\"", |o, _| share(o, o.network.reordered) > 0.25),
    ("flip", "share = 0.5", |o, _| share(o, o.network.flipped) > 0.25),
    ("truncate", "share = 0.5", |o, _| share(o, o.network.truncated) > 0.25),
];

#[expect(clippy::cast_precision_loss, reason = "a few thousand datagrams")]
fn share(outcome: &Outcome, count: u64) -> f64 {
    count as f64 / outcome.network.sent as f64
}

/// Method: run each fault alone, and compare with the same seed without faults.
#[test]
#[ignore = "long: .ci/run"]
fn long_every_fault_has_an_effect() {
    let (calm, story) = with("");
    assert!(calm.findings.is_empty(), "{:?}", calm.findings);
    assert_eq!(story.len(), 20, "five members meet, and nothing else happens");
    for (name, keys, shows) in EFFECTS {
        let kind = FaultKind::named(name).expect("a fault");
        for key in keys.lines().filter_map(|line| line.split(" = ").next()) {
            let is_general = ["for", "nodes", "from", "to"].contains(&key);
            let is_explained = is_general || kind.meaning.contains(&format!("`{key}`"));
            assert!(is_explained, "the meaning of {name} does not explain `{key}`");
        }
        let (outcome, story) = with(&format!("fault = \"{name}\"\n{keys}"));
        assert_eq!(outcome.occurred.get(name), Some(&1), "{name}");
        assert_ne!(outcome.trace, calm.trace, "{name}");
        assert!(shows(&outcome, &story), "{name}: {outcome:#?}\n{story:#?}");
    }
    let tested = |name: &str| EFFECTS.iter().any(|(tested, ..)| *tested == name);
    let untested: Vec<_> = faults().map(|kind| kind.name).filter(|name| !tested(name)).collect();
    assert_eq!(
        untested,
        ["cut-from-the-others", "forget", "clock-step"],
        "they have tests of their own"
    );
}

/// Method: the wall clocks of all hosts jump, and the trace stays the same.
#[test]
fn a_step_of_the_wall_clock_changes_nothing() {
    let calm = with("").0;
    let stepped = with("fault = \"clock-step\"\nnodes = \"all\"").0;
    assert_eq!(stepped.trace, calm.trace);
    assert_eq!(stepped.occurred.get("clock-step"), Some(&1));
}

/// Method: after a power cut, the five hosts that are back must report the missing one down. The
/// one that was forgotten is never down, and is known again when it returns.
#[test]
#[ignore = "long: .ci/run"]
fn long_saved_members_are_missed_until_they_are_forgotten() {
    let scenario = Scenario::named("power-cut").expect("shipped");
    for seed in 0..5 {
        let (outcome, story) = run_with_story(&scenario, seed);
        assert_eq!(outcome.findings, [], "seed {seed}");
        let reports = |subject, state| {
            let is_it = |it: &Change| (it.subject, it.state) == (subject, state) && it.observer < 5;
            story.iter().filter(|moment| matches!(moment, Moment::Change(it) if is_it(it))).count()
        };
        assert_eq!(
            [reports(5, State::Down), reports(6, State::Down), reports(6, State::Alive)],
            [5, 0, 10],
            "seed {seed}"
        );
    }
}
