//! Goal: the promises of `Peers` hold with any settings, and with peers of different intervals.
//!
//! Method: each seed draws a preset, silences, a threshold, the peers and the habits of a program.
//! Times are in thousandths of the interval of the fastest peer.

use super::*;
use crate::Responsive;

const SEEDS: Range<u64> = 1..401;

/// The interval of the fastest peer.
const FASTEST: u64 = 1_000;

/// A peer that is punctual, except for one stall that its shortest silence tolerates.
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
struct Sender {
    interval: u64,
    /// When its next unread heartbeat is due.
    next: u64,
    stall: Range<u64>,
    crash: u64,
    has_true_times: bool,
    is_available: bool,
    /// Whether a heartbeat was read since the last question.
    is_heard: bool,
    is_reported: bool,
}

impl Sender {
    /// Returns when its next unread heartbeat was sent, if there is one at `now`.
    fn receive(&mut self, now: u64) -> Option<u64> {
        let sent = if self.stall.contains(&self.next) { self.stall.end } else { self.next };
        if sent > now.min(self.crash) {
            return None;
        }
        self.next += self.interval;
        self.is_heard = true;
        Some(sent)
    }
}

struct Run {
    seed: u64,
    draw: Draw,
    table: Table<usize>,
    /// The length of one unit of time.
    unit_ns: u64,
    /// The interval of the settings.
    interval: u64,
    /// The longest silence, in thousandths of an interval.
    longest: u64,
    senders: Vec<Sender>,
    now: u64,
}

impl Run {
    fn new(seed: u64) -> Self {
        let mut draw = seeded(seed);
        let unit_ns = 1_000 << within(&mut draw, 0..16);
        let interval = FASTEST * within(&mut draw, 1..5);
        let shortest = 1_500 + within(&mut draw, 0..27).pow(3);
        let longest = shortest + within(&mut draw, 0..30).pow(3);
        let duration = |thousandths| Duration::from_nanos(thousandths * interval / 1_000 * unit_ns);
        let preset = if draw.unit() < 0.5 { Config::responsive } else { Config::for_interval };
        let config = preset(duration(1_000))
            .and_then(|config| config.with_silence(duration(shortest), duration(longest)))
            .expect("legal")
            .with_threshold(Threshold::new(0.5 + 8.0 * draw.unit()).expect("legal"))
            .with_trust_after(if draw.unit() < 0.5 { 1 } else { 3 });
        let table = Table::new(config);
        let senders = Vec::new();
        let mut run = Self { seed, draw, table, unit_ns, interval, longest, senders, now: 0 };
        run.add_sender(FASTEST, shortest);
        for _ in 0..within(&mut run.draw, 0..4) {
            let interval = FASTEST * within(&mut run.draw, 1..6);
            run.add_sender(interval, shortest);
        }
        run
    }

    fn add_sender(&mut self, interval: u64, shortest: u64) {
        let own = Duration::from_nanos(interval * self.unit_ns);
        self.table.set_interval(self.senders.len(), own.into(), Timestamp::ORIGIN);
        let stall_from = within(&mut self.draw, 10..100) * FASTEST;
        // The peer uses up all that its shortest silence has more than the default.
        let stall = shortest.saturating_sub(3_000) * interval / 1_000;
        self.senders.push(Sender {
            interval,
            next: within(&mut self.draw, 0..interval / 2),
            stall: stall_from..stall_from + stall,
            crash: within(&mut self.draw, 10..200) * FASTEST,
            has_true_times: self.draw.unit() < 0.3,
            is_available: false,
            is_heard: false,
            is_reported: false,
        });
    }

    const fn time(&self, units: u64) -> Timestamp {
        Timestamp::from_nanos(units * self.unit_ns)
    }

    /// Lets time pass without a call. Questions come all the while, if the guide allows them.
    fn wait(&mut self, gap: u64) {
        let (start, end) = (self.now, self.now + gap);
        while self.now < end {
            let step_max = if self.now - start < FASTEST { FASTEST / 2 } else { 8 * FASTEST };
            self.now = end.min(self.now + within(&mut self.draw, 1..step_max));
            if self.now - start <= 30 * FASTEST {
                self.ask();
            }
        }
    }

    fn ask(&mut self) {
        let (seed, now) = (self.seed, self.now);
        let up: Vec<usize> = self.table.up(self.time(now)).copied().collect();
        assert!(self.table.down(self.time(now)).all(|(key, _)| !up.contains(key)), "seed {seed}");
        for (key, sender) in self.senders.iter_mut().enumerate() {
            let is_heard = core::mem::take(&mut sender.is_heard);
            let was_available = core::mem::replace(&mut sender.is_available, up.contains(&key));
            if sender.is_available {
                assert!(was_available || is_heard, "seed {seed}: {key} revives at {now}");
            } else if was_available {
                assert!(now > sender.crash, "seed {seed}: {key} is not available at {now}");
            }
        }
    }

    fn read(&mut self, key: usize) {
        while let Some(sent) = self.senders[key].receive(self.now) {
            if self.senders[key].has_true_times {
                self.table.heartbeat_at(key, None, self.time(sent));
            } else {
                self.table.heartbeat(key, None, self.time(self.now));
            }
        }
    }

    fn poll(&mut self) {
        let (seed, now) = (self.seed, self.now);
        while let Some(change) = self.table.poll(self.time(now)) {
            let (Change::Up(key) | Change::Down(key)) = change;
            let sender = &mut self.senders[key];
            sender.is_reported = change == Change::Down(key);
            assert!(!sender.is_reported || now > sender.crash, "seed {seed}: {key} down at {now}");
        }
        self.ask();
    }

    /// Calls every `gap` for a while. It polls before it reads, which is the worse order.
    fn listen(&mut self, gap: u64, time: u64) {
        let end = self.now + time;
        while self.now < end {
            self.wait(gap);
            self.poll();
            (0..self.senders.len()).for_each(|key| self.read(key));
            self.ask();
            self.poll();
        }
    }

    fn pause(&mut self) {
        let longest = FASTEST << within(&mut self.draw, 1..7);
        let length = within(&mut self.draw, FASTEST + 1..longest);
        self.listen(length, 1);
    }
}

#[test]
fn pauses_blame_no_live_peer_and_revive_no_dead_one() {
    for seed in SEEDS {
        let mut run = Run::new(seed);
        run.poll();
        // A loop that sleeps for an interval is a little late each time.
        let gap = within(&mut run.draw, 200..1_400).min(FASTEST + 1);
        while run.now < 200 * FASTEST {
            let time = within(&mut run.draw, 0..5).pow(2) * FASTEST;
            run.listen(gap, time);
            run.pause();
        }
        let slowest = run.senders.iter().map(|sender| sender.interval).fold(run.interval, u64::max);
        run.listen(gap, run.longest * (slowest + 2 * FASTEST) / 1_000 + 3 * FASTEST);
        assert!(run.senders.iter().all(|sender| sender.is_reported), "seed {seed}");
    }
}

/// Method: the peer restarts its numbers after lives of any length, and loses some heartbeats. The
/// caller of the detector skips outages, as `down_at` says. A run ends at the one difference that
/// `down_at` names: a peer that is down after a short life.
#[test]
fn a_detector_is_down_when_peers_says_so() {
    let lives: usize = SEEDS.map(compare_with_detector).sum();
    assert!(lives > 5 * SEEDS.count(), "only {lives} lives were checked");
}

/// Returns how many lives were compared.
fn compare_with_detector(seed: u64) -> usize {
    const LIVES: usize = 6;
    let mut draw = seeded(seed);
    let interval = Duration::from_micros(1 << within(&mut draw, 10..26));
    let config = Config::responsive(interval).expect("legal").with_pause_detection(false);
    let (mut table, mut now) = (Table::new(config), Timestamp::ORIGIN);
    let mut detector = Detector::new(Responsive::new(interval).expect("legal"), now);
    let (first, loss) = (within(&mut draw, 0..2), draw.unit().powi(3) / 5.0);
    for life in 0..LIVES {
        let length = 4 + within(&mut draw, 0..8).pow(3);
        for number in first..first + length {
            let longest = if number % 50 == 40 { 15.0 } else { 0.4 };
            now = now.saturating_add(interval.mul_f64(0.8 + longest * draw.unit()));
            if number > first + 3 && number + 1 < first + length && draw.unit() < loss {
                continue;
            }
            let is_down = now >= detector.down_at();
            if is_down && number < 35 {
                return life;
            }
            if is_down && detector.elapsed(now) > interval * 10 {
                detector.resume(detector.last());
            }
            detector.heartbeat_seq(number, now);
            table.heartbeat((), Some(number), now);
            let down_at = table.question(&(), now).and_then(|question| question.down_at());
            assert_eq!(down_at, Some(detector.down_at()), "seed {seed}, number {number}");
        }
    }
    LIVES
}
