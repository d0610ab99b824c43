//! Goal: outages, restarts and wrong time stamps hide no later crash. Times are in ms.

use super::lives::{HOUR, punctual};
use super::*;

const DOWN_AND_UP: [Change<u8>; 2] = [Change::Down(1), Change::Up(1)];

/// How a peer numbers its heartbeats.
#[derive(Clone, Copy, Debug)]
enum Numbers {
    None,
    /// They go on where they stopped.
    Continued,
    /// They go on in the outage, as behind a broken link.
    Skipped,
    RestartedAt(u64),
}

impl Program {
    fn later(&self, millis: u64) -> Timestamp {
        self.now.saturating_add(Duration::from_millis(millis))
    }

    fn hear_after(&mut self, millis: u64, seq: Option<u64>) {
        self.hear(1, seq, self.later(millis));
    }

    fn take_changes(&mut self) -> Vec<Change<u8>> {
        self.changes_until(self.now)
    }

    /// Hears 60 rounds of a `silence` and then `beats` heartbeats that are `apart`. Returns how
    /// often the peer was down.
    fn downs_in_loop(&mut self, mut silence: impl FnMut() -> u64, beats: u64, apart: u64) -> usize {
        for _ in 0..60 {
            self.hear_after(silence(), None);
            (1..beats).for_each(|_| self.hear_after(apart, None));
        }
        self.take_changes().iter().filter(|change| **change == Change::Down(1)).count()
    }
}

#[test]
fn each_outage_and_each_life_of_a_crash_loop_is_reported() {
    use Numbers::{Continued, RestartedAt, Skipped};
    for seed in 1..=40 {
        for numbers in [Numbers::None, Continued, Skipped, RestartedAt(0), RestartedAt(1)] {
            check_crash_loop(responsive(), numbers, seed);
            check_crash_loop(config(), numbers, seed);
        }
    }
}

fn check_crash_loop(config: Config, numbers: Numbers, seed: u64) {
    let (mut program, mut draw) = (punctual(config, HOUR), seeded(seed));
    let outages = 10_001..10_000 + (1_000 << within(&mut draw, 0..9));
    let lives = 10..10 + (1 << within(&mut draw, 0..7));
    let mut next = HOUR + 1;
    for round in 0..40 {
        let mut silence = within(&mut draw, outages.clone());
        match numbers {
            Numbers::None | Numbers::Continued => {}
            Numbers::Skipped => next += silence / 1_000,
            Numbers::RestartedAt(first) => next = first,
        }
        for _ in 0..within(&mut draw, lives.clone()) {
            program.hear_after(silence, (!matches!(numbers, Numbers::None)).then_some(next));
            next += 1;
            silence = within(&mut draw, 950..1_050);
        }
        assert_eq!(program.take_changes(), DOWN_AND_UP, "seed {seed}, {numbers:?}, round {round}");
    }
    assert_eq!(program.time_to_down(), 3_000, "seed {seed}, {numbers:?}");
}

/// Method: a busy peer stalls for up to ten intervals between punctual heartbeats. A slowed one
/// sends a heartbeat or a burst at a fraction of the promised rate.
#[test]
fn busy_and_slowed_peers_raise_few_alarms() {
    for (seed, config) in (1..=100).zip([responsive(), config()].into_iter().cycle()) {
        let mut draw = seeded(seed);
        let busy = (within(&mut draw, 4_000..9_900), within(&mut draw, 2..30), 1_000);
        let slowed = (within(&mut draw, 4_000..28_000), within(&mut draw, 1..4), 10);
        for (silence, beats, apart) in [busy, slowed] {
            let jittered = || within(&mut draw, silence..silence + 100);
            let downs = punctual(config, HOUR).downs_in_loop(jittered, beats, apart);
            assert!((1..=4).contains(&downs), "seed {seed}: {downs} for {silence} ms, {beats}");
        }
    }
}

#[test]
fn outages_are_learnt_on_request_and_for_a_rate_of_false_alarms() {
    let downs = |config| punctual(config, HOUR).downs_in_loop(|| 20_000, 10, 1_000);
    let rate = responsive().with_one_false_alarm_in(SECOND * 10_000, 1).expect("legal");
    assert_eq!([rate, config().with_outage_learning(true)].map(downs), [1, 1]);
    assert_eq!(downs(rate.with_outage_learning(false)), 60);
}

/// Goal: the loops that the documentation calls hidden are hidden, and its remedy works.
#[test]
fn a_longest_silence_shows_the_hidden_loops() {
    for (config, age, silence, beats) in [
        (responsive(), HOUR, 8_000, 10),
        (responsive(), HOUR, 20_000, 1),
        (config(), 0, 20_000, 10),
    ] {
        let downs = |config| punctual(config, age).downs_in_loop(|| silence, beats, 1_000);
        assert!(downs(config) <= 3);
        assert_eq!(downs(config.with_silence(SECOND * 3, SECOND * 7).expect("legal")), 60);
    }
}

/// Returns a program whose peer has sent the numbers up to 20, and is down.
fn down_after_a_short_life() -> Program {
    let mut program = punctual(responsive(), 20);
    assert_eq!(program.changes_until(at(30_000)), [Change::Down(1)]);
    program
}

#[test]
fn three_paced_numbers_from_the_start_are_a_restart() {
    for numbers in [[0, 1, 2], [1, 2, 3], [0, 2, 5]] {
        for apart in [500, 1_000, 3_000] {
            let mut program = down_after_a_short_life();
            for number in numbers {
                assert_eq!(program.take_changes(), []);
                program.hear_after(apart, Some(number));
                program.hear_after(0, Some(number)); // the network doubles each one
            }
            (6..30).for_each(|number| program.hear_after(1_000, Some(number)));
            assert_eq!(program.take_changes(), [Change::Up(1)], "{numbers:?}, {apart}");
        }
    }
}

#[test]
fn other_copies_revive_no_peer() {
    for (numbers, apart) in [
        ([0, 1, 2, 3], 499),
        ([0, 1, 2, 3], 11_000),
        ([2, 3, 4, 5], 1_000),
        ([3, 2, 1, 0], 1_000),
        ([0, 1, 0, 1], 1_000),
    ] {
        let mut program = down_after_a_short_life();
        for number in numbers {
            program.hear_after(apart, Some(number));
        }
        assert_eq!(program.take_changes(), [], "{numbers:?}, {apart}");
    }
}

/// Method: a second path delivers each heartbeat again, 5.5 s later.
#[test]
fn copies_between_new_numbers_are_no_restart() {
    let mut program = punctual(responsive(), 4);
    for number in 0..8 {
        if number < 3 {
            program.hear(1, Some(number + 5), at(1_000 * number + 5_000));
        }
        program.hear(1, Some(number), at(1_000 * number + 5_500));
    }
    assert_eq!(program.changes, [(at(11_400), Change::Down(1))]);
}

#[test]
fn a_peer_that_is_marked_down_is_down_until_a_new_heartbeat() {
    for config in [responsive(), config()] {
        let mut program = punctual(config, HOUR);
        for number in HOUR..HOUR + 20 {
            assert!(program.table.mark_down(&1));
            assert_eq!(program.table.up(program.now).count(), 0);
            assert_eq!(program.table.phi(&1, program.now), Some(crate::Phi::MAX));
            assert!(program.table.next_deadline() <= Some(program.now));
            assert_eq!(program.take_changes(), [Change::Down(1)]);

            program.table.mark_down(&1);
            program.hear_after(100, Some(number));
            assert_eq!(program.take_changes(), [], "neither a second mark nor a copy counts");
            program.hear_after(if number % 2 == 0 { 100 } else { 8_000 }, Some(number + 1));
            assert_eq!(program.take_changes(), [Change::Up(1)]);
        }
        assert_eq!(program.time_to_down(), 3_000, "the silences were not learnt");
        assert!(!program.table.mark_down(&2));
    }
}

#[test]
fn neither_a_pause_nor_a_full_table_delays_a_mark() {
    let mut program = punctual(responsive().with_max_peers(1), 60);
    program.now = program.later(1_500);
    program.table.mark_down(&1);
    program.table.heartbeat(2, None, program.now);
    assert_eq!(program.take_changes(), [Change::Down(1)]);
}

#[test]
fn a_peer_that_is_marked_restarted_is_up_with_its_first_heartbeat() {
    for config in [responsive(), config()] {
        let mut program = punctual(config, HOUR);
        for seq in [Some(7), None].repeat(10) {
            program.run_until(program.later(2_000));
            assert!(program.table.mark_restarted(&1));
            assert_eq!(program.changes_until(program.later(1_000)), [Change::Down(1)]);
            program.hear_after(5_000, seq);
            assert_eq!(program.take_changes(), [Change::Up(1)]);
        }
        assert!(!program.table.mark_restarted(&2));
    }
}

#[test]
fn a_stamp_from_the_future_hides_no_later_crash() {
    for (seed, config) in (1..=400).zip(all_settings().into_iter().cycle()) {
        let (mut program, mut draw) = (Program::new(config), seeded(seed));
        let (is_numbered, polls) = (draw.unit() < 0.5, draw.unit() < 0.7);
        let wrong = within(&mut draw, 0..5).pow(3);
        let ahead = 2_000 << within(&mut draw, 0..16);
        let last = wrong + within(&mut draw, 1..20);
        for number in 0..=last {
            if polls {
                program.run_until(at(1_000 * number));
            }
            let stamp = at(1_000 * number + if number == wrong { ahead } else { 0 });
            program.table.heartbeat_at(1, is_numbered.then_some(number), stamp);
        }
        let crash = at(1_000 * last);
        assert_eq!(program.table.caller().latest_arrival(), crash, "seed {seed}");
        assert!(program.table.up(crash).eq([&1]), "seed {seed}");
        let due = crash.saturating_add(config.longest);
        if polls {
            assert_eq!(program.changes_until(due), [Change::Up(1), Change::Down(1)], "seed {seed}");
        }
        assert_eq!(program.table.up(due).count(), 0, "seed {seed}");
    }
}

#[test]
fn a_stamp_from_the_past_takes_no_peer_down() {
    let mut table = Table::new(responsive());
    (0..=100).chain(50..60).for_each(|second| table.heartbeat_at(1, None, at(1_000 * second)));
    assert!(table.up(at(101_000)).eq([&1]));
}
