//! Goal: planned work survives one short fault.
//!
//! Method: run one operation on one host, with one fault at some offset from it. After 30 calm
//! seconds, each other member must see that host as it does in the same run without the fault.
//! `.ci/run` takes a sample of the cases, and `.ci/full planned` runs all of them.

mod case;
mod cost;
mod site;
mod together;
mod view;

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use crate::proto::{Confirmation, Liveness};
use crate::sim::rng::SimRng;
use case::{Case, Fault, Kind};
use site::Ending;
use view::View;

/// The cases in the sample.
const SAMPLED: usize = 300;
/// The shortest cut of the sweep that a host does not survive: the defaults tolerate two seconds.
const FAILING_CUT: Duration = Duration::from_millis(2_500);

/// How a run with a fault differs from one without, from the worst on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Difference {
    WrongFailure,
    /// The fault is shorter than the wait, so the command must succeed.
    Unconfirmed,
    MissedFailure,
    List,
    /// The state, the labels or the maintenance.
    Details,
}

/// Runs cases that differ only in their fault, perhaps `without` a safeguard.
fn differences(cases: &[Case], without: Option<&str>) -> Vec<(Difference, String)> {
    let expected = site::run(&Case { fault: None, ..cases[0] }, None);
    cases.iter().filter_map(|case| difference(case, &expected, without)).collect()
}

/// Returns the worst difference that the fault of a case makes, with an explanation.
fn difference(
    case: &Case,
    expected: &Ending,
    without: Option<&str>,
) -> Option<(Difference, String)> {
    let actual = site::run(case, without);
    // Without the wait, a command succeeds whether or not a member has heard it.
    let is_reported = without != Some("confirmed-leave");
    if is_reported && !matches!(actual.confirmation, None | Some(Confirmation::By(_))) {
        return Some((Difference::Unconfirmed, format!("{case:?}: {:?}", actual.confirmation)));
    }
    let pairs = expected.views.iter().zip(&actual.views);
    let differences = pairs.filter_map(|(expected, actual)| {
        let kind = compare(expected, actual, case)?;
        Some((kind, format!("{case:?}:\n  expected {expected:?}\n  but sees {actual:?}")))
    });
    differences.min()
}

fn compare(expected: &View, actual: &View, case: &Case) -> Option<Difference> {
    if actual.has_failure() && !expected.has_failure() {
        Some(Difference::WrongFailure)
    } else if actual == expected || may_have_rebooted(expected, actual, case) {
        None
    } else if expected.has_failure() && !actual.has_failure() {
        Some(Difference::MissedFailure)
    } else if actual.is_listed != expected.is_listed {
        Some(Difference::List)
    } else {
        Some(Difference::Details)
    }
}

/// Returns whether the only difference is a server that stays out of the list, because its host was
/// cut off for long enough to fail, and its agent is absent. Without that agent, no member can tell
/// such a cut from a reboot, after which the server may answer before it is ready.
fn may_have_rebooted(expected: &View, actual: &View, case: &Case) -> bool {
    let can_fail = |fault: Fault| fault.kind == Kind::CutOfHost && fault.length >= FAILING_CUT;
    let is_agent_absent = matches!(actual.member, Some((Liveness::Away, _)));
    let without_server = View { is_listed: Some(false), ..expected.clone() };
    case.fault.is_some_and(can_fail) && is_agent_absent && *actual == without_server
}

/// Runs the cases on all CPUs. Returns the explanations of each kind of difference.
fn sweep(cases: &[Case], without: Option<&str>) -> BTreeMap<Difference, Vec<String>> {
    let open = Mutex::new(cases.chunk_by(|one, other| one.seed == other.seed));
    let found = Mutex::new(BTreeMap::<_, Vec<_>>::new());
    let work = || {
        let groups = std::iter::from_fn(|| open.lock().unwrap().next());
        for (kind, text) in groups.flat_map(|group| differences(group, without)) {
            found.lock().unwrap().entry(kind).or_default().push(text);
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(work);
        }
    });
    found.into_inner().unwrap()
}

fn assert_no_difference(cases: &[Case]) {
    let found = sweep(cases, None);
    let counts: Vec<_> = found.iter().map(|(kind, texts)| (kind, texts.len())).collect();
    let examples = found.values().flat_map(|texts| texts.iter().take(10));
    let examples: Vec<_> = examples.map(String::as_str).collect();
    assert!(found.is_empty(), "of {} cases: {counts:?}\n{}", cases.len(), examples.join("\n"));
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_sample_of_planned_work_survives_one_fault() {
    let all = case::all(0);
    let chosen = SimRng::new(0, 0).choose(SAMPLED, all.len());
    assert_no_difference(&chosen.into_iter().map(|index| all[index]).collect::<Vec<_>>());
}

#[test]
#[ignore = "takes minutes: .ci/full planned"]
fn all_planned_work_survives_one_fault() {
    assert_no_difference(&case::all(super::trials::seed()));
}

/// Method: the removal leaves a bare record. The other member is down for a moment, which takes
/// timing that the sweep rarely draws.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_member_that_was_briefly_down_learns_that_the_last_service_is_gone() {
    let length = Duration::from_millis(3_300);
    let fault = Some(Fault { kind: Kind::PauseOfOther, offset_us: -3_100_000, length });
    let gap = Duration::from_millis(20);
    let cases = (0..20).map(|seed| Case { steps: case::REMOVAL, members: 3, gap, fault, seed });
    assert_no_difference(&cases.collect::<Vec<_>>());
}

/// Method: the cases of one operation among three members, without one part of the remedy.
#[test]
#[ignore = "long: .ci/run"]
fn long_the_sweep_needs_each_safeguard() {
    for (safeguard, operation, expected) in [
        ("repeated-news", case::MAINTENANCE, Difference::WrongFailure),
        ("confirmed-leave", case::MAINTENANCE, Difference::WrongFailure),
        ("last-recovery", case::RECOVERY, Difference::List),
    ] {
        let mut cases = case::all(0);
        cases.retain(|case| case.steps == operation && case.members == 3);
        let found = sweep(&cases, Some(safeguard));
        assert!(found.contains_key(&expected), "without {safeguard}: {:?}", found.keys());
    }
}
