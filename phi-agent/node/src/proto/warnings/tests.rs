//! Warnings among the nodes of a small network.

use std::time::Duration;

use super::*;
use crate::proto::test_network::{Net, id};
use crate::proto::{Stats, fixture};

/// Returns the level of member 1 on each of the other nodes.
fn levels(net: &Net) -> Vec<Suspicion> {
    let others = net.nodes.iter().filter(|(number, _)| **number != 1);
    others.map(|(_, node)| node.suspicion(id(1), net.now)).collect()
}

fn cut_off_member_1(net: &mut Net) {
    let others: Vec<u16> = net.nodes.keys().copied().collect();
    net.cuts.extend(others.into_iter().flat_map(|other| [(1, other), (other, 1)]));
}

#[test]
#[ignore = "long: .ci/run"]
fn long_all_members_learn_of_a_silence_early_and_the_level_never_falls() {
    for (size, phase) in [(3, 0), (5, 300), (12, 600), (20, 900)] {
        let mut net = Net::agents(size);
        net.run_ms(phase);
        let mut before = levels(&net);
        assert!(before.iter().all(|level| *level == Suspicion::NONE));
        net.nodes.remove(&1);
        for elapsed in (50..=6_000).step_by(50) {
            net.run_ms(50);
            let after = levels(&net);
            assert!(before.iter().zip(&after).all(|(old, new)| old <= new), "{before:?} {after:?}");
            assert!(elapsed < 1_800 || after.iter().all(|level| *level >= Suspicion::WARNED));
            before = after;
        }
        assert!(before.iter().all(|level| *level == Suspicion::ABSENT));
    }
}

#[test]
fn a_sign_of_life_clears_the_warning_everywhere() {
    let mut net = Net::agents(12);
    cut_off_member_1(&mut net);
    net.run_ms(1_800);
    assert!(levels(&net).iter().all(|level| *level >= Suspicion::WARNED));
    net.cuts.clear();
    net.run_ms(300);
    assert_eq!(levels(&net), [Suspicion::NONE; 11]);
}

#[test]
fn a_member_that_is_cut_off_warns_of_nobody() {
    let mut net = Net::agents(8);
    cut_off_member_1(&mut net);
    for _ in 0..100 {
        net.run_ms(100);
        assert_eq!(net.nodes[&1].warned(net.now).count(), 0);
    }
}

#[test]
fn a_warning_expires_if_the_all_clear_is_lost() {
    let mut net = Net::agents(12);
    cut_off_member_1(&mut net);
    net.run_ms(1_800);
    let observers = net.nodes[&1].observers(id(1));
    let number = (2..=12).find(|number| !observers.contains(&id(*number))).unwrap();
    let reader = net.nodes.remove(&number).unwrap();
    assert!(reader.suspicion(id(1), net.now) >= Suspicion::WARNED);
    net.run_ms(4_000);
    assert_eq!(reader.suspicion(id(1), net.now), Suspicion::NONE);
}

#[test]
fn a_later_round_wins_and_floods_about_one_member_are_spaced() {
    let net = Net::agents(3);
    let member = net.nodes[&2].member(id(1)).unwrap();
    let mut warnings = Warnings::default();
    let mut is_stored = |kind, round, millis| {
        let now = net.now + Duration::from_millis(millis);
        warnings.store(member, Notice::issue(member, kind, round, now, now), None, now)
    };
    assert!(is_stored(NoteKind::Warning, 1, 0));
    assert!(is_stored(NoteKind::AllClear, 1, 10));
    assert!(!is_stored(NoteKind::Warning, 1, 2_000), "a late copy");
    assert!(!is_stored(NoteKind::Warning, 2, 500), "too soon");
    assert!(is_stored(NoteKind::Warning, 2, 800));
    assert!(!is_stored(NoteKind::AllClear, 1, 900), "it ends an earlier round");
}

#[test]
fn each_member_remembers_the_warnings_and_the_length_of_the_last() {
    let mut net = Net::agents(8);
    for count in 1..=3 {
        let cut_at = net.now;
        cut_off_member_1(&mut net);
        net.run_ms(2_000);
        assert_eq!(net.nodes[&2].recent_warnings(id(1)).unwrap().last_length, None);
        net.cuts.clear();
        net.run_ms(10_000);
        for node in net.nodes.values().skip(1) {
            let recent = node.recent_warnings(id(1)).unwrap();
            assert_eq!((recent.count, node.stats().warnings), (count, count.into()));
            let ended = recent.last_began + recent.last_length.unwrap();
            let after = ended - cut_at;
            assert!(recent.last_began > cut_at && (2_000..2_400).contains(&after.as_millis()));
            assert_eq!((node.recent_warnings(id(2)), node.stats().dropped_warnings), (None, 0));
        }
    }
    net.power_off(1);
    net.run_ms(10_000);
    let recent = net.nodes[&2].recent_warnings(id(1)).unwrap();
    assert!(recent.count == 4 && recent.last_length.unwrap().as_secs() < 3, "the verdict ends it");
}

#[test]
fn the_whole_silence_covers_a_pause_whether_a_verdict_has_ended_the_warning_or_not() {
    for pause_ms in [2_000, 3_400, 8_000, 20_000] {
        let mut net = Net::agents(8);
        net.pause(1, Duration::from_millis(pause_ms));
        net.run_ms(pause_ms - 10);
        assert_eq!(net.node(2).recent_warnings(id(1)).unwrap().last_silence, None);
        net.run_ms(3_000);
        for node in net.nodes.values().skip(1) {
            let silence = node.recent_warnings(id(1)).unwrap().last_silence.unwrap();
            let silence_ms = u64::try_from(silence.as_millis()).unwrap();
            assert!((pause_ms - 50..pause_ms + 1_200).contains(&silence_ms), "{silence:?}");
        }
    }
}

#[test]
fn warnings_are_recent_for_a_day() {
    let (table, net) = fixture::layers(1);
    let member = table.get(fixture::id(1)).unwrap();
    let at = |minutes: u64| net.cx.now + Duration::from_secs(60 * minutes);
    let mut history = History::default();
    for minute in 0..3_000 {
        history.begin(member, true, at(minute), at(minute));
        history.end(member, "heard", at(minute));
        history.prune(&table, at(minute));
    }
    assert_eq!(history.recent(member.id).unwrap().count, 1_440);
    history.prune(&table, at(3_000 + 1_440));
    assert_eq!(history.recent(member.id), None);
}

#[test]
fn a_warning_beyond_the_budget_is_counted_once() {
    let (table, net) = fixture::layers(3);
    let (mut warnings, now) = (Warnings::default(), net.cx.now);
    while warnings.budget.take(1, now) {}
    for member in table.iter().chain(table.iter()) {
        warnings.warn(member, now, now);
    }
    let mut stats = Stats::default();
    warnings.history.write_totals(&mut stats);
    assert_eq!((stats.warnings, stats.dropped_warnings), (0, 3));
}
