//! Goal: a change that is not meant to alter the protocol's behaviour does not alter it.
//!
//! Method: reduce some hundred simulated runs to one number each, and compare the numbers with
//! `behaviour.txt`. A summary next to each number shows a reviewer what a change has done. To
//! accept new behaviour, run this test with `PHI_ACCEPT_BEHAVIOUR=1`, and commit the file with the
//! change that explains it.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::hash::Hasher;
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use phi_node::internal::proto::Profile;
use phi_node::internal::sim::{
    Moment, NAMED, Outcome, Scenario, State, run_with_story, safeguard_names,
};

use super::{is_full, sweep};

/// Compares text with a committed file, or writes the file if `PHI_ACCEPT_BEHAVIOUR` is set.
fn compare(file: &str, now: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(file);
    if std::env::var_os("PHI_ACCEPT_BEHAVIOUR").is_some() {
        fs::write(&path, now).expect("the file can be written");
        return;
    }
    let committed = fs::read_to_string(&path).expect("the file is committed");
    let new: Vec<_> = now.lines().filter(|line| !committed.lines().any(|l| l == *line)).collect();
    let (count, all) = (new.len(), now.lines().count());
    assert!(now == committed, "{file}: {count} of {all} lines are new:\n{}", new.join("\n"));
}

/// A run and its label in the file.
struct Case {
    label: String,
    scenario: Scenario,
    seed: u64,
}

/// The hash FNV-1a. Its numbers are the same on every machine and in every version of Rust.
struct Fnv(u64);

impl Hasher for Fnv {
    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.0 = (self.0 ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        }
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

/// Reduces a run to one number: all datagrams, all changes of a member's state, all findings.
fn digest(outcome: &Outcome, story: &[Moment]) -> u64 {
    let mut text = format!("{} {} {}", outcome.trace, outcome.socket_drops, outcome.refusals);
    for finding in &outcome.findings {
        // The text of a finding may change, but not the finding itself.
        write!(text, "{}{}", finding.checker, finding.at.as_nanos()).expect("memory");
    }
    for moment in story {
        if let Moment::Change(change) = moment {
            let (at, state) = (change.at.as_nanos(), change.state.as_str());
            let who = (change.observer, change.subject, change.number);
            write!(text, "{at}{who:?}{state}{}", change.incarnation).expect("memory");
        }
    }
    let mut hasher = Fnv(0xcbf2_9ce4_8422_2325);
    hasher.write(text.as_bytes());
    hasher.finish()
}

/// Returns the reports of `down`, the false positives as incidents, the slowest detection of a
/// death, the mean traffic of a member, and the findings of the checkers.
fn summary(outcome: &Outcome, story: &[Moment]) -> String {
    let is_down =
        |moment: &&Moment| matches!(moment, Moment::Change(it) if it.state == State::Down);
    let downs = story.iter().filter(is_down).count();
    let delays = outcome.deaths.iter().flat_map(|death| &death.noticed_s);
    let slowest = delays.copied().fold(0.0, f64::max);
    let (wrong, traffic) = (outcome.false_down_incidents, outcome.bytes_per_node_s);
    let findings = outcome.findings.len();
    format!("downs={downs} false={wrong} slowest={slowest:.1}s B/s={traffic:.0} found={findings}")
}

fn line(case: &Case) -> String {
    let (outcome, story) = run_with_story(&case.scenario, case.seed);
    format!("{:016x} {:42} {}\n", digest(&outcome, &story), case.label, summary(&outcome, &story))
}

fn cases() -> Vec<Case> {
    let mut cases = Vec::new();
    let mut add = |label: &str, scenario: &Scenario, seeds: u64| {
        cases.extend(sweep(seeds).map(|seed| Case {
            label: format!("{label} seed {seed}"),
            scenario: scenario.clone(),
            seed,
        }));
    };
    for named in NAMED {
        add(named.name, &Scenario::named(named.name).expect("shipped"), 2);
    }
    let minutes = |minutes: u64| Duration::from_secs(60 * minutes);
    for (nodes, length, seeds) in
        [(1, 2, 1), (2, 5, 20), (3, 6, 100), (5, 6, 80), (9, 5, 40), (32, 3, 10), (100, 2, 2)]
    {
        add(&format!("mixed {nodes}"), &Scenario::mixed(nodes, minutes(length)), seeds);
    }
    for profile in [Profile::Local, Profile::Wan] {
        let scenario = Scenario::mixed(5, minutes(6)).in_profile(profile);
        add(&format!("mixed 5 {}", profile.as_str()), &scenario, 8);
    }
    for rule in safeguard_names() {
        let scenario = Scenario::mixed(5, minutes(5)).without(rule).expect("a rule");
        add(&format!("mixed 5 without {rule}"), &scenario, 2);
    }
    cases
}

/// Runs all cases on all processors, and returns a line for each, in order.
fn digests(cases: &[Case]) -> String {
    let next = AtomicUsize::new(0);
    let done = Mutex::new(BTreeMap::new());
    // Long and short runs mix, so each thread takes the next free case.
    let work = || {
        while let Some(case) = cases.get(next.fetch_add(1, Ordering::Relaxed)) {
            let line = line(case);
            done.lock().expect("no run panics").insert(case.label.as_str(), line);
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(work);
        }
    });
    let done = done.into_inner().expect("no run panics");
    cases.iter().map(|case| done.get(case.label.as_str()).expect("each has run").as_str()).collect()
}

/// Random faults among a few members show most changes of behaviour.
fn is_quick(case: &Case) -> bool {
    ["mixed 3 seed 0", "mixed 5 seed 0"].contains(&case.label.as_str())
}

fn assert_recorded(is_chosen: fn(&Case) -> bool) {
    let cases: Vec<_> = cases().into_iter().filter(is_chosen).collect();
    for line in digests(&cases).lines() {
        assert!(include_str!("behaviour.txt").lines().any(|it| it == line), "changed: {line}");
    }
}

#[test]
fn behaviour_is_as_recorded() {
    if is_full() {
        return compare("tests/protocol/sim/behaviour.txt", &digests(&cases()));
    }
    assert_recorded(is_quick);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_behaviour_is_as_recorded() {
    // With all seeds, the test above covers these cases too.
    assert_recorded(|case| !is_full() && !is_quick(case) && case.scenario.nodes < 100);
}
