//! Goal: observers learn to wait for a host with repeated blackouts, and nothing else changes.
//!
//! Method: draw sizes, lengths and moments, and compare with agents that lack the rule.

mod several;
mod trial;

use std::assert_matches;
use std::collections::BTreeSet;
use std::time::Duration;

use trial::{History, Run, SLOW_HOST, USUAL, seeds, slow_down};

use crate::findings::{Hint, Kind};
use crate::proto::{Profile, Standing};
use crate::sim::history::State;
use crate::sim::scenario::{Prelude, Scenario};
use crate::sim::world::trials::set_profile;
use crate::sim::world::{START, World};

const BAD: usize = 0;
const CLEAN: usize = 1;

/// Heartbeats have other phases after a verdict, so two runs of one history differ by up to this.
const PHASE_S: f64 = 1.0;

/// Returns a history in which `BAD` has had two lapses.
fn taught(seed: u64, sizes: std::ops::Range<usize>) -> History {
    let mut history = History::new(seed, sizes);
    history.blackouts(2, &[BAD], 5.5..7.0);
    history
}

#[test]
fn two_blackouts_teach_a_longer_wait_for_that_host_alone() {
    let mut history = taught(0, 5..6);
    history.blackouts(1, &[BAD], 4.0..7.0);
    history.lasting("fault = 'host-death', nodes = [0]");
    let mut run = history.run();
    assert_eq!((run.verdicts(), run.learnt()), (2, [BAD].into()));
    let waits = run.node(CLEAN).members().map(|member| run.node(CLEAN).patience(member).unwrap());
    let longer: Vec<_> = waits.filter(|patience| patience.length > USUAL).collect();
    assert_matches!(longer[..], [only] if only.stall().is_none(), "{longer:?}");
    assert!((8.2..9.5).contains(&run.time_until_down(BAD)));
}

#[test]
#[ignore = "long: .ci/run"]
fn long_short_lapses_teach_the_wait_for_a_long_one() {
    for seed in seeds(8) {
        let mut history = History::new(seed, 3..16);
        for _ in 0..3 {
            history.blackouts(2, &[BAD], 3.4..3.7);
            history.blackouts(1, &[BAD], 7.0..7.9);
        }
        let verdicts = history.run().verdicts();
        assert!(verdicts <= 2, "seed {seed}: {verdicts}");
    }
}

/// Method: a deaf member would be suspect, so no member may become that.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_tolerated_blackout_causes_no_accusation_even_at_its_end() {
    for seed in seeds(12) {
        let mut history = taught(seed, 3..16);
        let taught_at = Duration::from_secs_f64(history.now);
        history.blackouts(6, &[BAD], 5.5..7.9);
        let suspicions = history.run().reports(State::Suspect);
        let late = suspicions.iter().find(|it| it.at - phi_core::Timestamp::ORIGIN > taught_at);
        assert_eq!(late, None, "seed {seed}");
    }
}

/// Method: `CLEAN` stops hearing `BAD` shortly before the blackout, so `BAD` often accuses it just
/// before it notices that it is cut off. The blackout ends at about the same time as its check of
/// that accusation. Only a few runs in a hundred hit the last question.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_host_whose_link_returns_reports_no_healthy_host_as_down() {
    let mut with_accusation = 0;
    for seed in seeds(200) {
        let mut history = History::new(seed, 4..8);
        history.lasting("for = '10s', fault = 'delay', median = '10ms', sigma = 0.1, nodes = [0]");
        history.lasting("for = '3s', fault = 'cut', from = [0], to = [1]");
        history.now += history.draw(2.3..2.7);
        history.blackouts(1, &[BAD], 5.0..6.5);
        let run = history.run();
        let about_others = |state| {
            let mut reports = run.reports(state);
            reports.retain(|report| report.subject != BAD);
            reports
        };
        with_accusation += usize::from(!about_others(State::Suspect).is_empty());
        assert_eq!(about_others(State::Down), [], "seed {seed}");
    }
    assert!(with_accusation >= 50, "only {with_accusation} runs had an accusation to check");
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_clean_host_and_one_with_a_single_lapse_are_down_as_soon_as_ever() {
    for seed in seeds(12) {
        let mut history = taught(seed, 4..16);
        if seed % 2 == 0 {
            history.blackouts(1, &[CLEAN], 4.0..7.0);
        }
        history.lasting("fault = 'host-death', nodes = [1]");
        let time = history.run().time_until_down(CLEAN);
        assert!(time <= 3.45, "seed {seed}: {time}");
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_warnings_levels_and_refusals_do_not_wait_for_a_host_with_lapses() {
    for seed in seeds(8) {
        let mut history = taught(seed, 3..16);
        history.lasting("fault = 'host-death', nodes = [0]");
        let (mut run, mut time) = (history.run(), 0.0);
        // The level rises by 6 from 1.5 s of silence to the usual timeout.
        for (level, latest) in [(2.0, 2.2), (5.0, 2.45), (8.0, 3.3)] {
            time += run.time_until_level(BAD, level);
            assert!(time <= latest, "seed {seed}: level {level} after {time}");
        }
        assert!(time + run.time_until_down(BAD) > 8.0, "seed {seed} has learnt nothing");

        let mut history = taught(seed, 3..16);
        history.lasting("fault = 'crash', nodes = [0]");
        let [with, without] =
            [history.run(), history.run_without_rule()].map(|mut run| run.time_until_down(BAD));
        assert_eq!(with.to_bits(), without.to_bits(), "seed {seed}");
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_other_silences_teach_nothing() {
    let cases = [
        ("fault = 'crash', nodes = [0]", 3.0..8.0),
        ("fault = 'host-death', nodes = [0]", 3.0..8.0),
        ("fault = 'away', within = '30s', nodes = [0]", 3.0..8.0),
        ("fault = 'partition', nodes = [0]", 9.5..30.0),
        ("fault = 'deaf', nodes = [0]", 3.0..14.0),
        ("fault = 'cut'", 2.0..8.0),
    ];
    for seed in seeds(6) {
        for (keys, seconds) in cases.clone() {
            let mut history = History::new(seed, 4..16);
            history.repeat(4, keys, seconds);
            assert_eq!(history.run().learnt(), BTreeSet::new(), "seed {seed}: {keys}");
        }
    }
}

/// Method: the others may learn that the observer itself has lapses.
#[test]
#[ignore = "long: .ci/run"]
fn long_an_observer_learns_nothing_from_its_own_stalls_and_blackouts() {
    let own = ["pause", "suspend", "partition"].map(|it| format!("fault = '{it}', nodes = [0]"));
    for seed in seeds(12) {
        let new_history = || {
            let mut history = History::new(seed, 3..7);
            if seed % 2 == 0 {
                history.configure = slow_down;
            }
            history
        };
        for keys in &own {
            let mut history = new_history();
            history.repeat(5, keys, 2.0..8.0);
            assert!(history.run().learnt().is_subset(&[BAD].into()), "seed {seed}: {keys}");
        }
        let mut history = new_history();
        history.repeat(5, "fault = 'cut'", 2.0..8.0);
        assert_eq!(history.run().learnt(), BTreeSet::new(), "seed {seed}");
    }
}

#[test]
fn a_pair_learns_nothing() {
    let mut history = History::new(0, 2..3);
    history.blackouts(4, &[BAD], 3.0..7.0);
    assert_eq!(history.run().learnt(), BTreeSet::new());
}

#[test]
fn a_restart_clears_the_memory() {
    let mut history = taught(0, 3..4);
    assert_eq!(history.run().learnt(), [BAD].into());
    history.repeat(1, "fault = 'host-death', nodes = [0]", 4.0..6.0);
    assert_eq!(history.run().learnt(), BTreeSet::new());
}

#[test]
#[ignore = "long: .ci/run"]
fn long_each_member_names_a_host_with_lapses_as_it_would_after_verdicts() {
    for seed in seeds(12) {
        let mut history = History::new(seed, 3..21);
        // The last blackouts are too rare for flapping, but often enough to learn from.
        let (count, calm) =
            [(12, 30.0), (5, 230.0), (4, 400.0)][usize::try_from(seed % 3).unwrap()];
        let seconds = if seed % 2 == 0 { 4.0..7.0 } else { 2.0..4.0 };
        for _ in 0..count {
            history.blackouts(1, &[BAD], seconds.clone());
            history.now += calm;
        }
        let [with, without] = [history.run(), history.run_without_rule()];
        let (named, named_without) = (with.named(), without.named());
        for (key, (at_without, _)) in &named_without {
            let (at, _) = named.get(key).unwrap_or_else(|| panic!("seed {seed}: {key:?}"));
            assert!(
                at.as_secs_f64() <= at_without.as_secs_f64() + 2.0 * PHASE_S,
                "seed {seed}: {key:?} {at:?} {at_without:?}"
            );
        }
        let is_fair =
            |key: &(usize, Option<usize>)| key.1 == Some(BAD) || named_without.contains_key(key);
        assert!(named.keys().all(is_fair), "seed {seed}: {named:?}");
        if seconds.start >= 4.0 && calm < 300.0 {
            assert_eq!(named.len(), history.nodes, "seed {seed}");
            let is_over = with.world.named.iter().any(|named| named.finding.is_over);
            assert!(
                !is_over && named.values().all(|(_, kind)| *kind == Kind::Flapping),
                "seed {seed}"
            );
        }
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_host_that_keeps_stalling_is_named_for_that_and_does_not_flap() {
    for seed in seeds(8) {
        let mut history = History::new(seed, 3..16);
        history.repeat(6, "fault = 'pause', nodes = [0]", 4.0..5.0);
        let run = history.run();
        let kinds: BTreeSet<Kind> =
            run.world.named.iter().map(|named| named.finding.kind).collect();
        assert_eq!(kinds, [Kind::Stalling].into(), "seed {seed}");
    }
}

/// Method: the pauses are too far apart to excuse each other, so only the first two end in a
/// verdict. Most members are no observers. Then the host's link fails, at once or after a calm.
#[test]
#[ignore = "long: .ci/run"]
fn long_all_members_say_that_a_host_stalls_until_a_verdict_or_a_calm_ends_that() {
    for seed in seeds(4) {
        let mut history = History::new(seed, 10..16);
        let assert_hint = |history: &History, expected| {
            let run = history.run();
            for host in 1..history.nodes {
                let findings = run.findings(host);
                let flapping = findings.iter().find(|finding| finding.kind == Kind::Flapping);
                assert_eq!(flapping.unwrap().hint, expected, "seed {seed}: n{host}");
            }
        };
        for _ in 0..5 {
            history.now += 70.0;
            history.repeat(1, "fault = 'pause', nodes = [0]", 5.0..6.0);
        }
        assert_hint(&history, Some(Hint::Stalls));
        history.now += 70.0;
        if seed % 2 == 0 {
            history.blackouts(1, &[BAD], 12.0..15.0);
        } else {
            // The last pauses are still counted, although the finding is over.
            history.now += 430.0;
            assert_eq!(history.run().findings(CLEAN).len(), 0, "seed {seed}");
            history.blackouts(3, &[BAD], 5.0..6.0);
        }
        assert_hint(&history, None);
    }
}

/// Method: `BAD` is cut off, and a minority then declares healthy members down.
#[test]
fn only_a_member_with_a_majority_counts_a_verdict_that_the_same_process_refutes() {
    let refuted = |history: &History| {
        let run = history.run();
        (0..5).map(|host| run.node(host).stats().refuted_verdicts).collect::<Vec<_>>()
    };
    let mut history = History::new(0, 5..6);
    history.repeat(1, "fault = 'host-death', nodes = [0]", 11.0..12.0);
    assert_eq!(refuted(&history), [0; 5], "that verdict was true");
    history.blackouts(1, &[BAD], 5.0..6.0);
    assert_eq!(refuted(&history), [0, 1, 1, 1, 1]);
    history.blackouts(1, &[0, 1], 12.0..13.0);
    assert_eq!(refuted(&history), [0, 1, 3, 3, 3]);
}

/// Method: a host flaps from its third failure on.
#[test]
fn a_lapse_counts_once_even_if_it_ends_in_a_verdict_or_a_restart() {
    let mut history = taught(0, 4..5);
    assert!(history.run().named().is_empty(), "both lapses had a verdict");
    history.repeat(1, "fault = 'host-death', nodes = [0]", 11.0..12.0);
    history.blackouts(2, &[BAD], 5.0..6.0);
    history.repeat(1, "fault = 'host-death', nodes = [0]", 5.0..6.0);
    let run = history.run();
    let process = run.world.hosts[CLEAN].process.as_ref().unwrap();
    let amounts: Vec<u32> = process.engine().all_findings().iter().map(|it| it.amount).collect();
    assert_eq!(amounts, [6]);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_slow_host_that_loses_its_link_is_cut_off_and_blames_no_other() {
    for seed in seeds(24) {
        let mut history = History::new(seed, 3..13);
        history.configure = slow_down;
        history.now = history.draw(30.0..40.0);
        history.lasting("for = '8s', fault = 'partition', nodes = [2]");
        let mut run = history.run();
        let is_cut_off = |run: &Run| run.node(SLOW_HOST).standing().0 == Standing::CutOff;
        let time = run.time_until(is_cut_off);
        assert!(time < 6.0, "seed {seed}: it is cut off after {time} s");
        assert!(!run.node(SLOW_HOST).may_judge(), "seed {seed}");
        run.world.run_until(run.world.now + Duration::from_secs(30));
        assert_eq!(run.reports(State::Down), [], "seed {seed}");
    }
}

/// Method: all hosts but one have the profile `lan`, which tolerates a blackout of 2 s.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_faster_neighbour_costs_no_host_its_majority_in_a_tolerated_blackout() {
    for seed in seeds(8) {
        let mut history = History::new(seed, 5..6);
        history.configure = |host, config| {
            if host == CLEAN {
                set_profile(Profile::Local, config);
            }
        };
        history.blackouts(8, &[BAD], 1.9..2.0);
        history.begin().follow_until(history.now, |run| {
            assert!(run.node(BAD).majority().is_held(), "seed {seed}: {:?}", run.world.now);
        });
    }
}

/// Method: the host that loses its link must wait for its slow neighbour to be silent, too.
#[test]
#[ignore = "long: .ci/run"]
fn long_no_member_adopts_what_a_fast_host_says_while_it_has_lost_its_link() {
    for seed in seeds(12) {
        let mut history = History::new(seed, 4..8);
        history.configure = slow_down;
        history.now = history.draw(30.0..40.0);
        history.lasting("for = '12s', fault = 'partition', nodes = [0]");
        let mut run = history.run();
        run.time_until(|run| run.node(BAD).standing().0 == Standing::CutOff);
        run.world.run_until(run.world.now + Duration::from_secs(30));
        let reports = run.reports(State::Down);
        let wrong = reports.iter().find(|report| ![report.observer, report.subject].contains(&BAD));
        assert_eq!(wrong, None, "seed {seed}");
        assert!(run.node(BAD).members().all(crate::proto::Member::is_present), "seed {seed}");
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_prelude_of_a_random_scenario_teaches_its_members() {
    let scenario = Scenario::named("services").unwrap();
    let mut taught_runs = 0;
    for seed in 0..12 {
        let prelude = Prelude::draw(scenario.nodes, seed);
        let hosts: BTreeSet<usize> = prelude.blackouts.iter().map(|it| it.host).collect();
        let sized = scenario.sized_by(seed);
        let mut world = World::new(&sized, seed, true).without_checkers();
        world.run_until(START + sized.duration.saturating_sub(scenario.duration) + 10 * USUAL / 3);
        taught_runs += usize::from(!hosts.is_empty() && Run { world }.learnt() == hosts);
    }
    assert!(taught_runs >= 3, "{taught_runs}");
}
