//! Goal: the guarantee under "When your program is slow" holds for any caller.
//!
//! Method: random callers stall, handle changes slowly, fall behind and read in rounds, while peers
//! join, lose heartbeats and crash. A checker keeps all pauses and applies the words of the
//! guarantee to each answer. Times are in µs, and all calls are at whole ms.

use super::*;

const INTERVAL: u64 = 1_000_000;
const PEERS: usize = 12;

fn micros(time: u64) -> Timestamp {
    Timestamp::from_nanos(time * 1_000)
}

/// The truth about the caller.
#[derive(Default)]
struct Checker {
    /// The shortest silence.
    hold: u64,
    last_call: u64,
    is_handling: bool,
    handled: u64,
    /// The end of the last long gap, and the credit that it got.
    gap_end: Option<(u64, u64)>,
    /// Starts and ends, without the parts that count as listening.
    pauses: Vec<(u64, u64)>,
    /// When a part of a pause counted as listening, and how much.
    credits: Vec<(u64, u64)>,
}

impl Checker {
    fn on_call(&mut self, now: u64) {
        let start = self.last_call;
        if core::mem::take(&mut self.is_handling) {
            self.handled += now - start;
            self.pauses.push((start, now));
        } else if now - start > INTERVAL {
            let since = |(end, credit)| self.listened(end, start) - credit;
            let listened = self.gap_end.map_or(u64::MAX, since);
            let missing = |round: u64| round.saturating_sub(listened).min(now - start);
            let counted = missing(INTERVAL * 3 / 2);
            let credit = missing(self.hold / 2) - counted;
            self.pauses.push((start, now - counted));
            self.credits.push((now, credit));
            self.gap_end = Some((now, credit));
        }
        self.last_call = now;
    }

    fn on_none(&mut self) {
        if self.handled > 0 {
            self.credits.push((self.last_call, (self.handled / 10).min(self.hold / 2)));
        }
        self.handled = 0;
    }

    /// Returns how long the caller listened from `from` until its last call, `to`.
    fn listened(&self, from: u64, to: u64) -> u64 {
        let credits = self.credits.iter().rev().take_while(|(at, _)| *at >= from);
        let credited: u64 = credits.map(|(_, credit)| credit).sum();
        to - from - self.paused(from, |_| true) + credited
    }

    /// Returns the length of the latest pauses after `from`, as long as their ends pass the test.
    fn paused(&self, from: u64, test: impl Fn(u64) -> bool) -> u64 {
        let pauses = self.pauses.iter().rev().take_while(|(_, end)| *end > from && test(*end));
        pauses.map(|(start, end)| end - from.max(*start)).sum()
    }

    /// "A pause counts as silence only after your program has listened for 3 more intervals, or
    /// for your own shortest silence."
    fn silence(&self, since: u64) -> u64 {
        let held = self.paused(since, |end| self.listened(end, self.last_call) < self.hold);
        self.last_call.saturating_sub(since) - held
    }

    /// "Once a peer is overdue, `poll` reports it within that time of listening, plus a thirtieth."
    fn is_report_due(&self, overdue: u64) -> bool {
        overdue <= self.last_call && self.listened(overdue, self.last_call) >= self.hold * 31 / 30
    }
}

/// A peer with a connection of its own.
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
struct Sender {
    /// The time and the number of its next unread heartbeat.
    next: u64,
    number: u64,
    crash: u64,
    is_numbered: bool,
    has_true_times: bool,
    /// When its silence began for the caller.
    since: Option<u64>,
    /// Whether it was not up, and only stale heartbeats have come since. Those bring no peer up.
    is_only_stale: bool,
    /// Whether it was overdue at the start of a gap, before that could be known to be a pause.
    was_overdue: bool,
}

struct Run {
    seed: u64,
    draw: Draw,
    table: Table<usize>,
    /// The shortest and the longest timeout of the settings.
    timeouts: (u64, u64),
    senders: Vec<Sender>,
    checker: Checker,
    now: u64,
    downs: u64,
}

impl Run {
    fn new(seed: u64) -> Self {
        let mut draw = Draw(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15));
        let shortest = 3 + within(&mut draw, 0..5).pow(2);
        let longest = shortest + within(&mut draw, 0..4).pow(3);
        let [least, most] = [shortest, longest].map(Duration::from_secs);
        let limited = |config: Config, threshold| {
            let threshold = Threshold::new(threshold).expect("legal");
            config.with_silence(least, most).expect("legal").with_threshold(threshold)
        };
        let (config, hold, timeouts) = match seed % 5 {
            0 => (config(), 3, (3, 30)),
            1 => (responsive(), 3, (3, 30)),
            2 => (limited(config(), 1.0 + 5.0 * draw.unit()), shortest, (shortest, longest)),
            3 => (limited(responsive(), 1.0 + 5.0 * draw.unit()), shortest, (shortest, longest)),
            _ => (limited(config(), 1e6), shortest, (longest, longest)),
        };
        let mut table = Table::new(config);
        // With this peer, there always is one to watch.
        table.set_interval(PEERS, (SECOND * 86_400).into(), micros(0));
        assert_eq!(table.poll(micros(0)), None);
        let mut sender = |_| Sender {
            next: draw.bits() % 200_000 * 1_000,
            number: 0,
            crash: draw.bits() % 1_000 * INTERVAL,
            is_numbered: draw.unit() < 0.5,
            has_true_times: draw.unit()
                < [0.0, 0.5, 1.0][usize::try_from(seed % 3).expect("small")],
            since: None,
            is_only_stale: false,
            was_overdue: false,
        };
        let senders = (0..PEERS).map(&mut sender).collect();
        let timeouts = (timeouts.0 * INTERVAL, timeouts.1 * INTERVAL);
        let checker = Checker { hold: hold * INTERVAL, ..Checker::default() };
        Self { seed, draw, table, timeouts, senders, checker, now: 0, downs: 0 }
    }

    fn wait(&mut self, longest_ms: u64) {
        self.now += self.draw.bits() % (longest_ms + 1) * 1_000;
        let Checker { last_call, is_handling, .. } = self.checker;
        let open = if is_handling { 0 } else { (self.now - last_call).min(INTERVAL) };
        for sender in &mut self.senders {
            let is_overdue = |since| self.checker.silence(since) + open >= self.timeouts.0;
            sender.was_overdue = sender.was_overdue || sender.since.is_some_and(is_overdue);
        }
    }

    /// Reads at most `count` heartbeats of one connection. One in ten is lost.
    fn read(&mut self, key: usize, count: usize) {
        for _ in 0..count {
            let is_up = self.table.is_up(&key) || !self.may_be_down(key);
            let sender = &mut self.senders[key];
            let (sent, seq) = (sender.next, sender.is_numbered.then_some(sender.number));
            if sent > self.now.min(sender.crash) {
                return;
            }
            (sender.next, sender.number) = (sent + INTERVAL, sender.number + 1);
            if self.draw.unit() < 0.1 {
                continue;
            }
            if sender.has_true_times {
                self.table.heartbeat_at(key, seq, micros(sent));
            } else {
                self.table.heartbeat(key, seq, micros(self.now));
                self.checker.on_call(self.now);
            }
            let is_stale = sender.has_true_times && sent + self.timeouts.1 < self.checker.last_call;
            sender.is_only_stale = is_stale && !is_up;
            sender.was_overdue = false;
            sender.since = Some(sent.max(self.checker.last_call));
        }
    }

    fn read_all(&mut self) {
        (0..PEERS).for_each(|key| self.read(key, usize::MAX));
    }

    fn may_be_down(&self, key: usize) -> bool {
        let Sender { since, is_only_stale, .. } = self.senders[key];
        is_only_stale || since.is_none_or(|since| self.checker.silence(since) >= self.timeouts.0)
    }

    /// Polls once, and checks the answer. Returns whether there was a change.
    fn poll(&mut self) -> bool {
        let (change, seed, now) = (self.table.poll(micros(self.now)), self.seed, self.now);
        self.checker.on_call(now);
        if let Some(Change::Down(key)) = change {
            assert!(self.may_be_down(key), "seed {seed}: {key} is blamed at {now}");
            self.downs += 1;
        }
        if change.is_some() {
            self.checker.is_handling = true;
            return true;
        }
        for (key, sender) in self.senders.iter().enumerate() {
            if let Some(since) = sender.since.filter(|_| self.table.is_up(&key)) {
                let is_due = self.checker.is_report_due(since + self.timeouts.1);
                assert!(!is_due, "seed {seed}: {key} is not reported at {now}");
            }
        }
        self.checker.on_none();
        false
    }

    /// Checks that a question in the first 30 intervals of a pause blames no peer either. In the
    /// first interval it cannot know of the pause, and it must not take an answer back.
    fn ask(&self) {
        if self.now - self.checker.last_call > 30 * INTERVAL {
            return;
        }
        let up: Vec<usize> = self.table.up(micros(self.now)).copied().collect();
        let may_look_down = |key: usize| self.senders[key].was_overdue || self.may_be_down(key);
        for key in (0..PEERS).filter(|key| !may_look_down(*key)) {
            assert!(up.contains(&key), "seed {}: {key} is not up at {}", self.seed, self.now);
        }
    }

    fn read_some(&mut self, count: usize) {
        let key = usize::try_from(self.draw.bits() % PEERS as u64).expect("small");
        self.read(key, count);
    }

    /// Behaves in one way for a while.
    fn phase(&mut self) {
        let mut pick =
            |values: [u64; 4]| values[usize::from(self.draw.bits().to_be_bytes()[3] % 4)];
        let gap_ms = pick([100, 1_000, 3_000, 20_000]);
        let handling_ms = pick([0, 50, 1_500, 20_000]);
        let (reading, steps) = (pick([0, 1, 2, 3]), pick([1, 2, 5, 30]));
        for _ in 0..steps {
            self.wait(gap_ms);
            self.ask();
            match reading {
                0 => {}
                1 => self.read_some(1),
                2 => self.read_some(usize::MAX),
                _ => self.read_all(),
            }
            while self.draw.unit() < 0.9 && self.poll() {
                self.wait(handling_ms);
                self.read_some(usize::from(reading == 1));
            }
        }
    }
}

#[test]
fn the_guarantee_holds_for_random_callers() {
    let mut downs = 0;
    for seed in 1..=600 {
        let mut run = Run::new(seed);
        while run.now < 1_000 * INTERVAL {
            run.phase();
        }
        downs += run.downs;
    }
    assert!(downs > 10_000, "only {downs} verdicts were checked");
}
