//! Goal: a slow caller sees no living peer go down, and still finds the dead ones.

use core::assert_matches;

use super::*;

const HOUR_MS: u64 = 3_600_000;

/// A caller with a socket. Its peers take turns, and each sends once a second. Times are in ms.
struct Caller {
    table: Table<u64>,
    peers: u64,
    /// The peers below this key send nothing after `crash`.
    crashing: u64,
    crash: u64,
    /// The number of turns that were read.
    turns: u64,
    now: u64,
    downs: Vec<(u64, u64)>,
}

impl Caller {
    fn new(config: Config, peers: u64, crashing: u64) -> Self {
        let table = Table::new(config);
        Self { table, peers, crashing, crash: HOUR_MS, turns: 0, now: 0, downs: Vec::new() }
    }

    fn after_an_hour(mut self) -> Self {
        self.rounds(1_000 / self.peers.max(2), HOUR_MS);
        self
    }

    /// Reads one heartbeat that was sent by `until`. Returns whether there may be more.
    fn read(&mut self, until: u64) -> bool {
        let (key, sent) = (self.turns % self.peers, self.turns * 1_000 / self.peers);
        if sent > until {
            return false;
        }
        if key >= self.crashing || sent <= self.crash {
            self.table.heartbeat(key, Some(self.turns / self.peers), at(self.now));
        }
        self.turns += 1;
        true
    }

    /// Asks for one change. Returns whether there was one.
    fn poll(&mut self) -> bool {
        let change = self.table.poll(at(self.now));
        if let Some(Change::Down(key)) = change {
            assert!(key < self.crashing && self.now > self.crash, "{key} lives at {}", self.now);
            self.downs.push((key, self.now - self.crash));
        }
        change.is_some()
    }

    fn poll_all(&mut self) {
        while self.poll() {}
    }

    /// Sleeps for `every`, reads all that waits and takes all changes, until `end`.
    fn rounds(&mut self, every: u64, end: u64) {
        while self.now < end {
            self.now += every;
            while self.read(self.now) {}
            self.poll_all();
        }
    }

    /// Needs `cost` for each change, and reads only `reads` heartbeats between two changes.
    fn handle_slowly(&mut self, cost: u64, reads: usize) {
        while self.now < HOUR_MS + 200_000 {
            self.now += 50;
            while self.poll() {
                assert!(self.up() >= self.peers - self.crashing);
                self.now += cost;
                (0..reads).for_each(|_| _ = self.read(self.now));
            }
            while self.read(self.now) {}
        }
    }

    fn up(&self) -> u64 {
        self.table.up(at(self.now)).count() as u64
    }
}

#[test]
fn slow_handling_of_changes_takes_no_living_peer_down() {
    for config in all_settings() {
        for (crashing, cost, reads) in [(2, 5_000, 0), (2, 5_000, 3), (15, 5_000, 1), (15, 400, 1)]
        {
            let mut caller = Caller::new(config, 20, crashing).after_an_hour();
            caller.handle_slowly(cost, reads);
            assert_eq!(caller.downs.len() as u64, crashing);
        }
    }
}

#[test]
fn all_peers_are_up_after_a_pause() {
    for config in all_settings() {
        for peers in [1, 20] {
            let mut caller = Caller::new(config, peers, 0).after_an_hour();
            caller.now += 10_000;
            assert_eq!(caller.up(), peers);
            caller.now += 5_000;
            assert_eq!(caller.up(), peers, "the pause goes on");
            caller.now += 25_000;
            assert_eq!(caller.up(), 0, "a gap that stays open is no pause forever");
            assert!(!caller.poll(), "questions change nothing");
        }
    }
}

#[test]
fn copies_of_the_last_number_do_not_delay_a_slow_reader() {
    for config in all_settings() {
        let downs = |copies: usize| {
            let mut caller = Caller::new(config, 5, 1).after_an_hour();
            for _ in 0..30 {
                let next = at(caller.now + 2_000);
                (0..copies).for_each(|_| caller.table.heartbeat(0, Some(3_600), next));
                caller.rounds(2_000, caller.now + 1);
            }
            caller.downs
        };
        assert_eq!([downs(0), downs(2)], [[(0, 6_000)]; 2]);
    }
}

/// Method: the caller reads every 5 s, from the start or after an hour. The peer crashes at each
/// second of a round.
#[test]
fn a_caller_that_reads_in_rounds_finds_a_crash_in_three() {
    for config in all_settings() {
        for case in 0..20 {
            let mut caller = Caller::new(config, if case < 10 { 1 } else { 5 }, 1);
            caller.crash += 60_000 + case % 5 * 1_000;
            caller.rounds(if case % 2 == 0 { 5_000 } else { 200 }, HOUR_MS);
            caller.rounds(5_000, HOUR_MS + 200_000);
            assert_matches!(caller.downs[..], [(0, ..=15_000)], "{case}: {:?}", caller.downs);
        }
    }
}

/// Method: the caller pauses at random. After each pause, it asks for changes at once, and reads
/// what waited at some time within an interval. `poll` fails if a living peer is down.
#[test]
fn random_pauses_take_only_the_dead_down() {
    for (seed, config) in (1..=240_u64).zip(all_settings().into_iter().cycle()) {
        let mut draw = Draw(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15));
        let mut caller = Caller::new(config, 1 + draw.bits() % 2, 1).after_an_hour();
        let pause_max = 1_500 << (draw.bits() % 5);
        caller.crash += 100 * pause_max;
        // It takes one round to read the last heartbeat, one to be overdue, and one to be sure.
        // Pauses that are too short to notice count as the peer's jitter.
        let end = caller.crash + 10_000 + 3 * (pause_max + 1_000);
        while caller.now < end {
            caller.now += draw.bits() % pause_max;
            for _ in 0..draw.bits() % 10 {
                caller.poll_all();
                assert!(caller.now > caller.crash || caller.up() == caller.peers, "seed {seed}");
                caller.now += 110;
            }
            caller.rounds(1, caller.now + 1);
            caller.rounds(100, caller.now + draw.bits() % 2 * (draw.bits() % 3_000));
        }
        assert_eq!(caller.downs.len(), 1, "seed {seed}");
    }
}
