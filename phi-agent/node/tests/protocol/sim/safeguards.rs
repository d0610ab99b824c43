//! Goal: every safeguard is needed. Without it, the protocol misses a goal or breaks a promise that
//! it keeps with all safeguards.
//!
//! Method: run a few seeds with all safeguards, and the same seeds without one. Each safeguard has
//! a test of its name, so one failure hides no other.

use phi_node::internal::sim::{Change, Moment, Row, Scenario, State, Summary, Violation};
use phi_node::internal::sim::{rows, run, run_with_story, safeguard_names};

/// Makes a test for each safeguard. Its function gets the name of the safeguard, and the arguments.
macro_rules! cases {
    ($($test:ident: $shows:ident($($argument:expr),*),)*) => {
        const TESTS: &[&str] = &[$(stringify!($test)),*];
        $(
            #[test]
            #[ignore = "together, they take minutes: .ci/full safeguards"]
            fn $test() {
                $shows(&stringify!($test).replace('_', "-"), $($argument),*);
            }
        )*
    };
}

// The number after a row is that of its seeds. Rare failures need many.
cases! {
    majority: protects_from_loss("calm-loss-30", 1, ONE_ACCUSER),
    refutation: meets_goals("pause-5s", 3),
    isolation: meets_goals("deaf-32", 3),
    declared_stalls: helps_before_lapses("slow-one-32", 20),
    vouches: meets_goals("one-way-32", 3),
    refusals: meets_goals("kill-32", 3),
    suspects_abstain: meets_goals("partition-32", 5),
    sole_elector_waits: protects_from_loss("pair-loss-40", 60, PAIR_PAUSES),
    random_helpers: meets_goals("one-way-32", 10),
    indirect_probes: meets_goals("one-way-32", 3),
    riding: meets_goals("host-death-32-loss-40", 60),
    sequence: meets_goals("late-copies-32", 9),
    returned_abstain: meets_goals("partition-4s", 20),
    turns: meets_goals("pause-2600ms", 20),
    hello_pull: saves_time("join-61", 9, 8.0),
    flood: saves_time("two-thirds-die-32", 61, 1.02),
    own_stalls: spares_member_1(STALLS_IN_TURN),
    pause_credit: spares_member_1(ALL_FROZEN),
    lapses: spares_member_1_from(THIRD_BLACKOUT_S, THREE_BLACKOUTS),
    notices: keeps_quiet("accuracy", SLOW_HEAL),
    outsiders: prevents_finding("false-failure", 40),
    still_heard: prevents_finding("false-failure", 40),
    lost_reporter: prevents_finding("false-failure", 40),
    host_fact: prevents_finding("missed-failure", 200),
    awaited_services: keeps_ordinary_days_quiet(),
    inherited_age: keeps_long_lives_right("count"),
    lookups: keeps_long_lives_right("count"),
    resumed_pages: keeps_long_lives_right("newcomer"),
    one_way_verdicts: reports_deaf_members(),
    same_name: prevents_two_majorities(),
    roll_call: prevents_two_majorities(),
    shared_proofs: keeps_quiet("traffic", MANY_IDLE),
    relayed_answers: keeps_quiet("majority", RING),
    verified_addresses: keeps_quiet("majority", LATE_SWITCH),
    helper_pulls: keeps_quiet("majority", SPOKES_JOIN),
    hearsay: prevents_finding_in("graphs", "connected", 20),
    routes: prevents_finding_in("graphs", "connected", 20),
}

/// Scenario files have no services. So the first of these is tested in
/// `proto/node/tests/partial.rs`, and the others in `planned` and `confirmation_tests` of
/// `sim/world`.
const TESTED_WITH_SERVICES: [&str; 8] = [
    "objections",
    "repeated-news",
    "confirmed-leave",
    "last-recovery",
    "handover",
    "fresh-proof",
    "recheck",
    "bridge-digest",
];

/// The seeds of each scenario below.
const SEEDS: u64 = 12;

/// Member 0 does not hear member 1, and its requests for help get lost. So no helper vouches for
/// member 1, although all its other observers hear it.
const ONE_ACCUSER: &str = "
    title = 'one accuser'
    nodes = 5
    duration = '30s'
    fault = [
        { at = '15s', for = '7s', fault = 'cut', from = [1], to = [0] },
        { at = '15s', for = '7s', fault = 'cut', from = [0], to = [1, 2, 3, 4] },
    ]";

/// A load that has stalled both observers reaches member 1. It is the first stall there, so the
/// member has declared none.
const STALLS_IN_TURN: &str = "
    title = 'stalls in turn'
    nodes = 3
    duration = '45s'
    fault = [
        { at = '20s', for = '4s', fault = 'pause', nodes = [0, 2] },
        { at = '30s', for = '4s', fault = 'pause', nodes = [1] },
    ]";

/// All three freeze for longer than any patience, and member 1 is the last to run again.
const ALL_FROZEN: &str = "
    title = 'all frozen'
    nodes = 3
    duration = '45s'
    fault = [
        { at = '20s', for = '15s', fault = 'pause', nodes = [0, 2] },
        { at = '20s', for = '20s', fault = 'pause', nodes = [1] },
    ]";

/// The link of member 1 fails three times.
const THREE_BLACKOUTS: &str = "
    title = 'three blackouts'
    nodes = 5
    duration = '75s'
    fault = [
        { at = '20s', for = '5s', fault = 'partition', nodes = [1] },
        { at = '40s', for = '5s', fault = 'partition', nodes = [1] },
        { at = '60s', for = '5s', fault = 'partition', nodes = [1] },
    ]";
const THIRD_BLACKOUT_S: u64 = 60;

/// Observers learn from two lapses, so only the declared stall can excuse the second pause.
const TWO_PAUSES: &str = "
    title = 'two pauses'
    nodes = 5
    duration = '55s'
    fault = [
        { at = '20s', for = '5s', fault = 'pause', nodes = [1] },
        { at = '40s', for = '5s', fault = 'pause', nodes = [1] },
    ]";
const SECOND_PAUSE_S: u64 = 40;

/// The only other member has nobody to confirm a silence that is just longer than the patience.
const PAIR_PAUSES: &str = "
    title = 'one of two pauses'
    nodes = 2
    duration = '30s'
    fault = [{ at = '20s', for = '3500ms', fault = 'pause', nodes = [1] }]";

/// A partition heals while its verdicts are fresh, and the new route is slow. So the members that
/// the minority has declared down cannot answer a probe within the usual round trip.
const SLOW_HEAL: &str = "
    title = 'slow heal'
    nodes = 16
    duration = '24s'
    fault = [
        { at = '12s', for = '4s', fault = 'partition', nodes = '0..7' },
        { at = '16s', fault = 'delay', median = '300ms', sigma = 0.1 },
    ]";

/// Without shared proofs, each member must ask half of the others itself.
const MANY_IDLE: &str = "
    title = 'many members, and nothing happens'
    nodes = 120
    duration = '60s'";

const TWO_UNHEARD: &str = "
    title = 'two hosts hear all others, but are heard only by each other'
    nodes = 7
    duration = '30s'
    fault = [{ at = '15s', fault = 'cut', from = '0..2', to = '2..7' }]";

/// No member reaches a majority directly, so none has a proof to pass on without relayed answers.
const RING: &str = "
    title = 'each host reaches only the two next to it'
    nodes = 7
    duration = '50s'
    fault = [
        { at = '15s', fault = 'cut', from = [0], to = [2, 3, 4, 5] },
        { at = '15s', fault = 'cut', from = [1], to = [3, 4, 5, 6] },
        { at = '15s', fault = 'cut', from = [2], to = [0, 4, 5, 6] },
        { at = '15s', fault = 'cut', from = [3], to = [0, 1, 5, 6] },
        { at = '15s', fault = 'cut', from = [4], to = [0, 1, 2, 6] },
        { at = '15s', fault = 'cut', from = [5], to = [0, 1, 2, 3] },
        { at = '15s', fault = 'cut', from = [6], to = [1, 2, 3, 4] },
    ]";

const SPOKE_PAUSES: &str = "
    title = 'six hosts reach only the three seeds, and one of them pauses'
    nodes = 9
    duration = '130s'
    keys = [1]
    fault = [
        { at = '0s', fault = 'cut', from = '3..9', to = '3..9' },
        { at = '60s', for = '4500ms', fault = 'pause', nodes = [8] },
    ]";

const LATE_SWITCH: &str = "
    title = 'after a power cut, the seeds stay dead, and the network is a minute late'
    nodes = 7
    duration = '140s'
    keys = [1]
    fault = [
        { at = '30s', fault = 'host-death', nodes = '0..3' },
        { at = '30s', for = '5s', fault = 'host-death', nodes = '3..7' },
        { at = '30s', for = '60s', fault = 'cut' },
    ]";

/// With fewer spokes, most have a hub as a neighbour that sends them no heartbeats, and read its
/// table for that reason.
const SPOKES_JOIN: &str = "
    title = 'eight hosts that reach only two others join one by one'
    nodes = 10
    duration = '70s'
    keys = [1]
    fault = [
        { at = '0s', fault = 'cut', from = '2..10', to = '2..10' },
        { at = '6s', fault = 'join', nodes = [2] },
        { at = '9s', fault = 'join', nodes = [3] },
        { at = '12s', fault = 'join', nodes = [4] },
        { at = '15s', fault = 'join', nodes = [5] },
        { at = '18s', fault = 'join', nodes = [6] },
        { at = '21s', fault = 'join', nodes = [7] },
        { at = '24s', fault = 'join', nodes = [8] },
        { at = '27s', fault = 'join', nodes = [9] },
    ]";

pub(crate) fn row(name: &str) -> Row {
    rows().expect("legal").into_iter().find(|row| row.name == name).expect("a row of the table")
}

/// Returns true if a row meets all its goals.
pub(crate) fn is_met(row: &Row, seeds: u64) -> bool {
    // A seed that has not run yet counts with the best value. So the runs can stop at a miss.
    let mut columns = vec![(0..seeds).map(|_| Some(0.0)).collect::<Vec<_>>(); row.goals.len()];
    (0..seeds).enumerate().all(|(place, seed)| {
        row.goals.iter().zip(&mut columns).zip(row.measure(seed)).all(|((goal, values), value)| {
            *values.get_mut(place).expect("a place for each seed") = value;
            goal.is_met(values)
        })
    })
}

fn meets_goals(safeguard: &str, name: &str, seeds: u64) {
    assert!(is_met(&row(name), seeds), "{name} misses a goal with all safeguards");
    let without = row(name).without(safeguard).expect("a safeguard");
    assert!(!is_met(&without, seeds), "{name} meets its goals without {safeguard}");
}

/// Repeated stalls are lapses too, so the row needs only one of the two rules. The safeguard
/// helps from the second stall on, and lapses from the third.
fn helps_before_lapses(safeguard: &str, name: &str, seeds: u64) {
    assert!(is_met(&row(name), seeds), "{name} misses a goal with all safeguards");
    let without = row(name).without(safeguard).expect("a safeguard");
    let without_both = without.without("lapses").expect("a safeguard");
    assert!(!is_met(&without_both, seeds), "{name} meets its goals without {safeguard} and lapses");
    spares_member_1_from(safeguard, SECOND_PAUSE_S, TWO_PAUSES);
}

/// Without the safeguard, the median of the row's first figure must be so many `times` higher.
fn saves_time(safeguard: &str, name: &str, seeds: u64, times: f64) {
    let [with, without] = [row(name), row(name).without(safeguard).expect("known")].map(|row| {
        let first = |seed| row.measure(seed).first().copied().flatten();
        Summary::Median.of(&(0..seeds).filter_map(first).collect::<Vec<_>>()).expect("runs")
    });
    assert!(without > times * with, "{name}: {with} s with {safeguard}, {without} s without");
}

/// No run of the scenario may go wrong with the safeguard, and a third or more must without it.
fn prevents(safeguard: &str, text: &str, goes_wrong: impl Fn(&Scenario, u64) -> bool) {
    let with = Scenario::parse(safeguard, text).expect("legal");
    let without = with.clone().without(safeguard).expect("a safeguard");
    let wrong = |scenario| (0..SEEDS).filter(|seed| goes_wrong(scenario, *seed)).collect();
    let [with, without]: [Vec<u64>; 2] = [&with, &without].map(wrong);
    assert!(with.is_empty(), "with {safeguard}, seeds {with:?} go wrong");
    assert!(3 * without.len() as u64 >= SEEDS, "without {safeguard}, only {without:?} go wrong");
}

/// Loss needs the safeguard too, but so rarely that these seeds of the row need not show it.
fn protects_from_loss(safeguard: &str, name: &str, seeds: u64, text: &str) {
    assert!(is_met(&row(name), seeds), "{name} misses a goal with all safeguards");
    spares_member_1(safeguard, text);
}

fn spares_member_1(safeguard: &str, text: &str) {
    spares_member_1_from(safeguard, 0, text);
}

fn spares_member_1_from(safeguard: &str, from_s: u64, text: &str) {
    prevents(safeguard, text, |scenario, seed| {
        let is_down = |it: &Change| {
            (it.subject, it.state) == (1, State::Down) && it.at.as_nanos() >= from_s * 1_000_000_000
        };
        let story = run_with_story(scenario, seed).1;
        story.iter().any(|moment| matches!(moment, Moment::Change(it) if is_down(it)))
    });
}

fn keeps_quiet(safeguard: &str, checker: &str, text: &str) {
    prevents(safeguard, text, |scenario, seed| {
        run(scenario, seed).findings.iter().any(|it| it.checker == checker)
    });
}

fn prevents_finding(safeguard: &str, checker: &str, seeds: u64) {
    prevents_finding_in(safeguard, "services", checker, seeds);
}

/// Finds the first seed in which `checker` fires without the safeguard. With all safeguards, no
/// checker may fire in that seed.
fn prevents_finding_in(safeguard: &str, scenario: &str, checker: &str, seeds: u64) {
    let with = Scenario::named(scenario).expect("shipped");
    let without = with.clone().without(safeguard).expect("a safeguard");
    let fires = |seed: &u64| run(&without, *seed).findings.iter().any(|it| it.checker == checker);
    let seed = (0..seeds).find(fires).expect("a seed with a finding");
    assert_eq!(run(&with, seed).findings, [], "seed {seed} with {safeguard}");
}

fn prevents_two_majorities(safeguard: &str) {
    prevents_finding_in(safeguard, "partitions", "split-brain", 200);
}

/// The two would lose their majority anyway when its lease ends, but go on listing all as up.
fn reports_deaf_members(safeguard: &str) {
    prevents(safeguard, TWO_UNHEARD, |scenario, seed| {
        let is_down = |it: &Change| (it.observer, it.state) == (0, State::Down);
        let story = run_with_story(scenario, seed).1;
        !story.iter().any(|moment| matches!(moment, Moment::Change(it) if is_down(it)))
    });
}

fn keeps_long_lives_right(safeguard: &str, checker: &str) {
    prevents_finding_in(safeguard, "long-life", checker, 40);
}

/// After most announced reboots, some service needs longer than its agent.
fn keeps_ordinary_days_quiet(safeguard: &str) {
    let with = Scenario::named("ordinary-days").expect("shipped");
    let with = with.resized(Some(5), None).expect("a legal size");
    let without = with.clone().without(safeguard).expect("a safeguard");
    let is_alarm = |it: &Violation| it.checker == "quiet" && it.text.contains("/s");
    let fires = |seed: &u64| run(&without, *seed).findings.iter().any(is_alarm);
    let seed = (0..10).find(fires).expect("a seed with an alarm about a service");
    assert_eq!(run(&with, seed).findings, [], "seed {seed} with {safeguard}");
}

/// Goal: the rules about stalls keep false verdicts rare. The table has too few seeds to show that.
#[test]
#[ignore = "takes minutes: .ci/full safeguards"]
fn starved_members_are_rarely_down() {
    assert!(is_met(&row("starved-3"), 2_000));
}

/// Goal: shared proofs and relayed answers together bring a spoke back after its pause.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_spoke_that_pauses_breaks_no_promise() {
    let scenario = Scenario::parse("spoke", SPOKE_PAUSES).expect("legal");
    for seed in 0..SEEDS {
        assert_eq!(run(&scenario, seed).findings, [], "seed {seed}");
    }
}

#[test]
fn every_safeguard_has_a_test() {
    let mut shown: Vec<_> = TESTS.iter().map(|test| test.replace('_', "-")).collect();
    shown.extend(TESTED_WITH_SERVICES.map(str::to_owned));
    let mut all: Vec<_> = safeguard_names().collect();
    shown.sort_unstable();
    all.sort_unstable();
    assert_eq!(shown, all);
}
