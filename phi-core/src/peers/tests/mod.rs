//! Goal: peers change when they should, at virtual times.

mod callers;
mod guarantee;
mod lives;
mod outages;
mod settings;

use core::assert_matches;
use core::ops::Range;
use core::time::Duration;
use std::vec::Vec;

use super::Config;
use super::table::{Change, Table};
use crate::draw::Draw;
use crate::time::Timestamp;
use crate::{Detector, Threshold};

const SECOND: Duration = Duration::from_secs(1);

fn at(millis: u64) -> Timestamp {
    Timestamp::ORIGIN.saturating_add(Duration::from_millis(millis))
}

fn seeded(seed: u64) -> Draw {
    Draw(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15))
}

fn within(draw: &mut Draw, range: Range<u64>) -> u64 {
    range.start + draw.bits() % (range.end - range.start)
}

fn config() -> Config {
    Config::for_interval(SECOND).expect("legal")
}

fn responsive() -> Config {
    Config::responsive(SECOND).expect("legal")
}

/// Returns both presets, a low threshold and a fixed timeout.
fn all_settings() -> [Config; 4] {
    let low = config().with_threshold(Threshold::new(2.0).expect("legal")).with_trust_after(3);
    [config(), responsive(), low, config().with_silence(SECOND * 3, SECOND * 3).expect("legal")]
}

impl<K: Clone + Eq + core::hash::Hash> Table<K> {
    fn new(config: Config) -> Self {
        Self::starting_at(config, Timestamp::ORIGIN)
    }
}

/// Peers, and a loop around them that sleeps until the next deadline or heartbeat.
struct Program {
    table: Table<u8>,
    now: Timestamp,
    changes: Vec<(Timestamp, Change<u8>)>,
}

impl Program {
    fn new(config: Config) -> Self {
        Self { table: Table::new(config), now: Timestamp::ORIGIN, changes: Vec::new() }
    }

    fn run_until(&mut self, end: Timestamp) {
        loop {
            while let Some(change) = self.table.poll(self.now) {
                self.changes.push((self.now, change));
            }
            let next = self.table.next_deadline().unwrap_or(Timestamp::MAX);
            self.now = next.min(end);
            if next > end {
                return;
            }
        }
    }

    fn hear(&mut self, key: u8, seq: Option<u64>, now: Timestamp) {
        self.run_until(now);
        self.table.heartbeat(key, seq, now);
    }

    /// Hears a peer every second, up to and including `to`.
    fn hear_regularly(&mut self, key: u8, from: u64, to: u64) {
        (from..=to).for_each(|second| self.hear(key, Some(second), at(1_000 * second)));
    }

    /// Returns how long it takes from now until a peer is down (ms).
    fn time_to_down(&mut self) -> u64 {
        let from = self.now;
        self.changes_until(from);
        self.run_until(from.saturating_add(SECOND * 2_000));
        assert_matches!(self.changes[0].1, Change::Down(_));
        self.changes[0].0.saturating_since(from).get().div_ceil(1_000_000)
    }

    /// Returns the changes up to `end`, and forgets them.
    fn changes_until(&mut self, end: Timestamp) -> Vec<Change<u8>> {
        self.run_until(end);
        self.changes.drain(..).map(|(_, change)| change).collect()
    }
}

/// Goal: a peer is up when it speaks, down when it falls silent, and up when it comes back.
#[test]
fn a_peer_comes_and_goes() {
    let mut program = Program::new(config());
    program.hear_regularly(7, 0, 100);
    assert_eq!(program.changes_until(at(100_000)), [Change::Up(7)]);
    assert_eq!(program.changes_until(at(200_000)), [Change::Down(7)]);
    program.hear(7, Some(101), at(200_000));
    assert_eq!(program.changes_until(at(201_000)), [Change::Up(7)]);
}

/// Goal: a peer that is expected and never speaks is down in the end. A peer that speaks for
/// the first time is up at once.
#[test]
fn a_peer_that_never_speaks_is_down() {
    let mut program = Program::new(config());
    program.table.expect(1, at(0));
    program.table.expect(2, at(0));
    program.hear_regularly(2, 1, 60);
    assert_eq!(program.changes_until(at(60_000)), [Change::Up(2), Change::Down(1)]);
    assert!(program.table.up(at(60_000)).eq([&2]));
}

/// Goal: a peer that was always punctual may pause for just under 3 s, and not for longer.
#[test]
fn a_punctual_peer_may_pause() {
    let mut program = Program::new(config());
    program.hear_regularly(1, 0, 10_000);
    assert_eq!(program.changes_until(at(10_002_999)), [Change::Up(1)]);
    assert_eq!(program.changes_until(at(10_003_000)), [Change::Down(1)]);
}

/// Goal: a crash is noticed after 30 s at most, even if the peer had an outage of ten minutes.
#[test]
fn an_early_outage_does_not_delay_detection_without_limit() {
    let mut program = Program::new(config());
    program.hear_regularly(1, 0, 5);
    program.hear_regularly(1, 605, 610);
    program.changes_until(at(610_000));
    assert_eq!(program.changes_until(at(640_000)), [Change::Down(1)]);
}

/// Goal: a peer that can only send every fifth second changes its state less often if it must
/// send several heartbeats in a row.
#[test]
fn a_bad_connection_causes_fewer_changes_with_more_heartbeats_in_a_row() {
    let changes = |trust_after| {
        let config = config().with_trust_after(trust_after);
        let mut program = Program::new(config.with_silence(SECOND * 3, SECOND * 3).expect("ok"));
        (0..100).for_each(|number| program.hear(1, Some(5 * number), at(5_000 * number)));
        program.hear_regularly(1, 500, 510);
        assert!(program.table.up(at(510_000)).eq([&1]), "it is trusted in the end");
        program.changes_until(at(510_000)).len()
    };
    assert_eq!(changes(1), 201);
    assert_eq!(changes(3), 3, "up, down, and up again when it is regular");
}

/// Goal: a burst is one heartbeat in a row, and constant talk is one in each interval.
#[test]
fn a_burst_earns_no_trust() {
    for is_numbered in [false, true] {
        let mut program = Program::new(responsive().with_trust_after(3));
        program.hear_regularly(1, 0, 10);
        program.changes_until(at(20_000));
        for millis in (20_000..20_003).chain((30_000..33_000).step_by(10)) {
            program.hear(1, is_numbered.then_some(millis), at(millis));
        }
        assert_eq!(program.changes, [(at(32_000), Change::Up(1))]);
    }
}

/// Goal: old heartbeats that arrive late or twice do not revive a dead peer.
#[test]
fn late_copies_revive_no_peer() {
    let mut program = Program::new(config());
    program.hear_regularly(1, 0, 100);
    program.changes_until(at(200_000));
    for number in 70..=100 {
        program.hear(1, Some(number), at(130_000 + number * 1_000));
    }
    assert_eq!(program.changes_until(at(231_000)), []);
}

/// Goal: when this program was stopped for a minute, no living peer is down, even if it asks
/// for changes before it reads its socket. A peer that died meanwhile is still found.
#[test]
fn peers_are_not_blamed_for_a_pause_of_this_program() {
    let mut program = Program::new(config());
    for second in 0..=100 {
        (0..50).for_each(|key| program.hear(key, Some(second), at(1_000 * second)));
    }
    program.changes_until(at(100_000));
    program.now = at(160_000);
    assert_eq!(program.changes_until(at(160_000)), []);
    for number in 101..=160 {
        (1..50).for_each(|key| program.table.heartbeat(key, Some(number), at(160_001)));
    }
    // The heartbeats that waited are not learnt. Otherwise the next silence could be longer.
    (1..50).for_each(|key| program.hear(key, Some(161), at(161_001)));
    assert_eq!(program.changes_until(at(162_999)), []);
    assert_eq!(program.changes_until(at(163_000)), [Change::Down(0)]);
    assert_eq!(program.changes_until(at(164_000)), []);
    assert_eq!(program.changes_until(at(176_000)).len(), 49);
}

/// Goal: a program that looks only every minute, after it has read its socket, still finds a
/// dead peer, at its second look.
#[test]
fn rare_looks_find_a_dead_peer() {
    let mut table = Table::new(config());
    let mut found = Vec::new();
    for minute in 0..5 {
        table.heartbeat(1, None, at(60_000 * minute));
        if minute == 0 {
            table.heartbeat(2, None, at(0));
        }
        found.push(core::iter::from_fn(|| table.poll(at(60_000 * minute))).count());
    }
    assert_eq!(found.iter().sum::<usize>(), 3, "two are up, then one is down: {found:?}");
    assert!(table.up(at(240_000)).eq([&1]));
}

/// Goal: a peer that is gone for long takes no memory, unless it is expected. Further peers are
/// ignored when there are too many.
#[test]
fn the_table_stays_small() {
    let mut program = Program::new(config().with_max_peers(2));
    program.table.expect(1, at(0));
    program.hear_regularly(1, 1, 10);
    program.hear_regularly(2, 11, 20);
    program.hear(3, None, at(21_000));
    assert_eq!((program.table.len(), program.table.ignored()), (2, 1));
    program.changes_until(at(20_000 + 2_999_000));
    assert_eq!(program.table.len(), 2);
    program.changes_until(at(20_000 + 3_000_000));
    assert!(program.table.phi(&1, program.now).is_some() && program.table.len() == 1);
    program.hear(3, None, program.now);
    assert_eq!(program.changes_until(program.now), [Change::Up(3)]);
    assert!(program.table.remove(&3) && !program.table.remove(&3));
    assert!(program.table.remove(&1) && program.table.next_deadline().is_none());
}

/// Goal: changes come at exactly the time at which the detector of a peer says so, although
/// deadlines are not computed at each heartbeat.
///
/// Method: random numbered heartbeats of three peers. A detector for each of them computes its
/// deadline at every heartbeat.
#[test]
fn changes_come_at_the_exact_time() {
    let config = config().with_threshold(Threshold::new(2.0).expect("legal"));
    let config = config.with_outage_learning(true); // as a bare detector does
    for seed in 1..300 {
        let beats = random_beats(&mut Draw(seed));
        let mut program = Program::new(config);
        let mut numbers = [0; 3];
        for (now, key) in &beats {
            numbers[usize::from(*key)] += 1;
            program.hear(*key, Some(numbers[usize::from(*key)]), *now);
        }
        program.run_until(at(10_000_000));
        let mut exact: Vec<_> =
            (0..3).flat_map(|key| exact_changes(&beats, key, &config)).collect();
        exact.sort_by_key(|(at, _)| *at);
        assert_eq!(program.changes, exact, "seed {seed}");
    }
}

/// Returns the heartbeats of three peers. One interval in five can last 15 s.
fn random_beats(draw: &mut Draw) -> Vec<(Timestamp, u8)> {
    let mut beats = Vec::new();
    for key in 0..3 {
        let mut now = at(0);
        for _ in 0..60 {
            let longest_s = if draw.unit() < 0.2 { 15.0 } else { 1.5 };
            now = now.saturating_add(Duration::from_secs_f64(draw.unit() * longest_s));
            beats.push((now, key));
        }
    }
    beats.sort();
    beats
}

fn exact_changes(
    beats: &[(Timestamp, u8)],
    key: u8,
    config: &Config,
) -> Vec<(Timestamp, Change<u8>)> {
    let mut detector = Detector::new(config.model(), at(0));
    let mut changes = Vec::new();
    let mut deadline = Timestamp::ORIGIN;
    for (now, _) in beats.iter().filter(|(_, sender)| *sender == key) {
        if deadline <= *now {
            changes.extend([(deadline, Change::Down(key)), (*now, Change::Up(key))]);
        }
        let _ = detector.heartbeat(*now);
        deadline = detector.deadline(config.threshold).max(now.saturating_add(config.shortest));
    }
    changes.push((deadline, Change::Down(key)));
    changes.split_off(1) // the peer was not known before its first heartbeat
}

/// Goal: a program that never asks for changes can still list the peers that are up. The peers are
/// learnt as usual.
#[test]
fn peers_are_learnt_without_questions() {
    let (mut silent, mut asking) = (Table::new(config()), Program::new(config()));
    for second in 0..1_000 {
        silent.heartbeat(1, Some(second), at(1_000 * second));
        asking.hear(1, Some(second), at(1_000 * second));
    }
    assert!(silent.up(at(1_001_000)).eq([&1]));
    assert!(silent.up(at(1_010_000)).next().is_none());
    asking.run_until(at(1_002_000)); // otherwise, this time would be its pause
    assert_eq!(silent.phi(&1, at(1_002_000)), asking.table.phi(&1, at(1_002_000)));
}
