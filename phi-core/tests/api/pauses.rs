//! Goal: both presets are right when the caller stalls or a peer is busy.
//!
//! Method: tokio's time is paused. Twenty peers take turns, and each sends once a second.
#![cfg(feature = "tokio")]

use std::assert_matches;
use std::time::Duration;

use phi_core::{Change, Peers, Threshold};
use tokio::time::{Instant, advance};

const SECOND: Duration = Duration::from_secs(1);
const PEERS: u32 = 20;
const TURN: Duration = Duration::from_millis(50);

type Preset = fn(Duration) -> Peers<u32>;
const PRESETS: [Preset; 2] = [Peers::responsive, Peers::new];

/// Both presets, with and without heartbeat numbers.
const CASES: [(Preset, bool); 4] =
    [(PRESETS[0], true), (PRESETS[0], false), (PRESETS[1], true), (PRESETS[1], false)];

struct Program {
    peers: Peers<u32>,
    is_numbered: bool,
    start: Instant,
    /// The first turn that was not read.
    turn: u32,
    /// Peer 0 sends nothing from this turn on.
    crash: u32,
    downs: Vec<(u32, Instant)>,
}

impl Program {
    fn new((preset, is_numbered): (Preset, bool)) -> Self {
        let (peers, start) = (preset(SECOND), Instant::now());
        Self { peers, is_numbered, start, turn: 0, crash: u32::MAX, downs: Vec::new() }
    }

    async fn after_an_hour(case: (Preset, bool)) -> Self {
        let mut program = Self::new(case);
        program.listen(SECOND * 3_600).await;
        program
    }

    /// Takes the oldest turn from the socket: the sender, its number and the time of arrival.
    fn receive(&mut self) -> Option<(u32, Option<u64>, Instant)> {
        let (turn, at) = (self.turn, self.start + TURN * self.turn);
        if at > Instant::now() {
            return None;
        }
        self.turn += 1;
        if turn % PEERS == 0 && turn >= self.crash {
            return self.receive();
        }
        Some((turn % PEERS, self.is_numbered.then_some((turn / PEERS).into()), at))
    }

    fn read(&mut self) -> bool {
        match self.receive() {
            Some((key, Some(seq), _)) => self.peers.heartbeat_seq(key, seq),
            Some((key, None, _)) => self.peers.heartbeat(key),
            None => return false,
        }
        true
    }

    fn read_all(&mut self) {
        while self.read() {}
    }

    fn poll(&mut self) -> Option<Change<u32>> {
        let change = self.peers.poll(Instant::now());
        if let Some(Change::Down(key)) = change {
            self.downs.push((key, Instant::now()));
        }
        change
    }

    fn poll_all(&mut self) {
        while self.poll().is_some() {}
    }

    /// Polls first, which is the worse order.
    async fn listen(&mut self, time: Duration) {
        let end = Instant::now() + time;
        while Instant::now() < end {
            self.poll_all();
            self.read_all();
            self.poll_all();
            advance(TURN).await;
        }
    }

    async fn assert_none_down(mut self) {
        self.listen(SECOND * 60).await;
        assert_eq!(self.downs, []);
        assert_eq!(self.peers.up().count(), PEERS as usize);
    }
}

/// Method: a peer joins every 2 s. Handling that takes 1.2 s, or all the time that there is.
#[tokio::test(start_paused = true)]
async fn slow_handling_of_joins_hides_no_crash() {
    for (case, handling_ms) in CASES.into_iter().flat_map(|case| [(case, 1_200), (case, 2_000)]) {
        let mut program = Program::after_an_hour(case).await;
        let (crash, mut joined) = (Instant::now(), 0);
        program.crash = program.turn;
        let times = [TURN, Duration::from_millis(handling_ms)];
        while program.downs.is_empty() && crash.elapsed() < SECOND * 600 {
            program.read_all();
            joined += u32::from(crash.elapsed() >= SECOND * 2 * joined);
            (PEERS..PEERS + joined).for_each(|key| program.peers.heartbeat(key));
            let is_join = matches!(program.poll(), Some(Change::Up(_)));
            advance(times[usize::from(is_join)]).await;
            program.poll_all();
        }
        assert_matches!(program.downs[..], [(0, at)] if at - crash <= SECOND * 35);
    }
}

#[tokio::test(start_paused = true)]
async fn two_stops_in_a_row_take_no_peer_down() {
    for case in CASES {
        let mut program = Program::after_an_hour(case).await;
        advance(SECOND * 5).await;
        program.read();
        advance(SECOND * 3 / 2).await;
        program.assert_none_down().await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_lost_heartbeat_after_a_suspension_takes_no_peer_down() {
    for case in CASES {
        let mut program = Program::after_an_hour(case).await;
        advance(SECOND * 10).await;
        program.turn += 11 * PEERS;
        program.assert_none_down().await;
    }
}

/// Method: the caller drains the connection of peer 0 and polls. It drains the others 2 s later.
#[tokio::test(start_paused = true)]
async fn true_times_of_one_connection_take_no_other_peer_down() {
    for case in CASES {
        let mut program = Program::after_an_hour(case).await;
        advance(SECOND * 10).await;
        let waiting = std::iter::from_fn(|| program.receive());
        let (first, others): (Vec<_>, Vec<_>) = waiting.partition(|(key, ..)| *key == 0);
        for (key, seq, at) in first {
            program.peers.heartbeat_at(key, seq, at);
        }
        for _ in 0..2 {
            program.poll_all();
            advance(SECOND * 9 / 10).await;
        }
        program.poll_all();
        for (key, seq, at) in others {
            program.peers.heartbeat_at(key, seq, at);
        }
        program.assert_none_down().await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_slow_start_takes_no_expected_peer_down() {
    for case in CASES {
        let mut program = Program::new(case);
        (0..PEERS).for_each(|key| program.peers.expect(key));
        advance(SECOND * 60).await;
        program.read();
        program.assert_none_down().await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_dead_make_room_in_a_program_that_never_polls() {
    for preset in PRESETS {
        let mut peers = preset(SECOND);
        peers.expect(0);
        for key in 1..=150_000 {
            advance(SECOND * 4 * 3_600 / 150_000).await;
            peers.heartbeat(key);
        }
        assert_eq!((peers.ignored(), peers.len()), (0, 100_000));
        assert!(peers.up().any(|key| *key == 150_000));
        let mut changes = std::iter::from_fn(|| peers.poll(Instant::now()));
        assert!(changes.any(|change| change == Change::Down(0)), "an expected peer stays");
    }
}

#[tokio::test(start_paused = true)]
async fn phi_omits_a_pause_of_the_caller() {
    for case in CASES {
        let mut program = Program::after_an_hour(case).await;
        let phi = |program: &Program| (0..PEERS).map(|key| program.peers.phi(&key)).collect();
        program.poll_all();
        let before: Vec<_> = phi(&program);
        assert!(before.iter().all(|phi| phi.is_some_and(|phi| phi.value() < 1.0)));
        advance(SECOND * 10).await;
        assert_eq!(phi(&program), before);
        program.poll_all();
        assert_eq!(phi(&program), before);

        // The silence of a peer that was heard after the pause counts in full.
        program.peers.heartbeat(0);
        for _ in 0..4 {
            advance(SECOND * 7 / 10).await;
            program.poll_all();
        }
        let high = Threshold::new(3.0).expect("legal");
        assert!(program.peers.phi(&0).is_some_and(|phi| phi.reaches(high)));
    }
}

/// Returns the false alarms of a day with 10 % loss. Every ten minutes, there can be a burst.
fn false_alarms(preset: Preset, has_bursts: bool) -> usize {
    let (mut peers, start, mut alarms) = (preset(SECOND), Instant::now(), 0);
    let mut random = 1_u64;
    for second in 0..86_400 {
        random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        let is_lost = (random >> 33).is_multiple_of(10);
        let step_ms = if has_bursts && second % 600 < 10 { 1 } else { 500 };
        for ms in (0..1_000).step_by(step_ms) {
            let now = start + SECOND * second + Duration::from_millis(ms);
            let changes = std::iter::from_fn(|| peers.poll(now));
            alarms += changes.filter(|change| *change == Change::Down(0)).count();
            let arrives = if ms == 0 { !is_lost } else { step_ms == 1 && ms % 10 != 5 };
            if arrives {
                peers.heartbeat_at(0, None, now);
            }
        }
    }
    alarms
}

#[tokio::test(start_paused = true)]
async fn bursts_cause_no_false_alarms() {
    for preset in PRESETS {
        let (without, with) = (false_alarms(preset, false), false_alarms(preset, true));
        println!("{without} false alarms without bursts, {with} with them");
        assert!(without > 0 && with <= 16);
    }
}

/// Goal: the long silences of a lossy link are learnt, although each gap between calls is a pause.
#[tokio::test(start_paused = true)]
async fn a_caller_that_is_always_a_little_late_still_learns() {
    for preset in PRESETS {
        let (mut peers, start, mut alarms) = (preset(SECOND), Instant::now(), 0);
        for tick in 0..10_000 {
            let now = start + Duration::from_millis(1_001) * tick;
            let changes = std::iter::from_fn(|| peers.poll(now));
            alarms += changes.filter(|change| *change == Change::Down(0)).count();
            let is_lost = tick % 50 >= 48;
            (!is_lost).then(|| peers.heartbeat_at(0, None, now));
        }
        assert_eq!(alarms, 0);
    }
}

/// Returns how long an expected peer takes to go down, on a clock that is `lead` ahead.
async fn time_to_down(
    preset: Preset,
    lead: Duration,
    idle: Option<Duration>,
    expect: fn(&mut Peers<u32>, Instant),
) -> Duration {
    let mut peers = preset(SECOND);
    if let Some(idle) = idle {
        assert_eq!(peers.poll(Instant::now() + lead), None);
        advance(idle).await;
    }
    let start = Instant::now();
    expect(&mut peers, start + lead);
    while peers.poll(Instant::now() + lead).is_none() {
        advance(TURN).await;
    }
    start.elapsed()
}

#[tokio::test(start_paused = true)]
async fn a_clock_that_is_ahead_changes_no_deadline() {
    let ways: [fn(&mut Peers<u32>, Instant); 3] = [
        |peers, _| peers.expect(0),
        |peers, now| peers.expect_at(0, now),
        |peers, _| peers.set_interval(0, SECOND),
    ];
    for (preset, expect) in PRESETS.into_iter().flat_map(|preset| ways.map(|way| (preset, way))) {
        for idle in [None, Some(Duration::ZERO), Some(SECOND * 600)] {
            let with_one_clock = time_to_down(preset, Duration::ZERO, idle, expect).await;
            assert!(with_one_clock >= Duration::from_millis(4_400));
            assert_eq!(time_to_down(preset, SECOND * 3_600, idle, expect).await, with_one_clock);
        }
    }
}

/// Goal: time without peers is no pause, so two stops right after it are still safe.
#[tokio::test(start_paused = true)]
async fn a_program_without_peers_need_not_call() {
    let mut peers = Peers::responsive(SECOND);
    assert_eq!(peers.poll(Instant::now()), None);
    advance(SECOND * 600).await;
    peers.heartbeat_at(0, None, Instant::now());
    assert_eq!(peers.poll(Instant::now()), Some(Change::Up(0)));
    for _ in 0..2 {
        assert_eq!(peers.poll(Instant::now()), None);
        advance(SECOND * 10).await;
    }
    assert_eq!(peers.poll(Instant::now()), None);
}

#[tokio::test(start_paused = true)]
async fn constant_talk_is_learnt_as_punctual_heartbeats() {
    let mut times = Vec::new();
    for gap in [SECOND, SECOND / 100] {
        let (mut peers, start) = (Peers::new(SECOND), Instant::now());
        while start.elapsed() <= SECOND * 60 {
            peers.heartbeat(0);
            assert_ne!(peers.poll(Instant::now()), Some(Change::Down(0)));
            peers.poll(Instant::now());
            advance(gap).await;
        }
        let last = Instant::now() - gap;
        assert_eq!(peers.changed().await, Change::Down(0));
        times.push(last.elapsed());
    }
    assert_eq!(times[0], times[1]);
}
