//! Goal: `poll`, `status` and `up` agree with a small model, whether a program polls or not.
//!
//! Method: tokio's time is paused, and advances in ticks. The timeout is fixed, so the model is
//! exact. The program restarts with saved times, and the clock of one peer is wrong. A program that
//! polls may also pass all last-seen times again at each tick, as a monitor of a table does.
#![cfg(feature = "tokio")]
#![expect(clippy::expect_used, reason = "the settings are valid, and the times are small")]

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::{Change, Config, Peers};
use proptest::prelude::*;
use tokio::time::{Instant, advance};

const TICK: Duration = Duration::from_millis(250);
const TICKS_PER_INTERVAL: u32 = 4;
const INTERVAL: Duration = TICK.saturating_mul(TICKS_PER_INTERVAL);

/// The peers below this key come and go.
const KEYS: u8 = 4;
/// This peer speaks at each tick.
const STEADY: u8 = KEYS;
/// This peer's clock is wrong. It has no model, and must take no other peer down.
const SKEWED: u8 = KEYS + 1;

#[derive(Clone, Copy, Debug)]
struct Setup {
    polls: bool,
    repeats_times: bool,
    timeout: Duration,
    trust_after: u32,
    skew_ticks: i32,
}

#[derive(Clone, Debug)]
enum Step {
    Run { ticks: u32, senders: BTreeSet<u8> },
    Restart { downtime: Duration },
}

fn setups() -> impl Strategy<Value = Setup> {
    let skews = prop_oneof![Just(0), -200..200, 200..100_000];
    (any::<bool>(), 12..30_u32, 1..6_u32, skews, any::<bool>()).prop_map(
        |(polls, timeout_ticks, trust_after, skew_ticks, repeats_times)| Setup {
            polls,
            repeats_times: polls && repeats_times,
            timeout: TICK * timeout_ticks,
            trust_after,
            skew_ticks,
        },
    )
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let senders = prop::collection::btree_set(0..KEYS, 0..4);
    let step = prop_oneof![
        5 => (1..40_u32, senders).prop_map(|(ticks, senders)| Step::Run { ticks, senders }),
        1 => (0..15_u32).prop_map(|root| Step::Restart { downtime: TICK * root * root }),
    ];
    prop::collection::vec(step, 1..20)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Undecided,
    Up,
    Down { heartbeats: u32, counted: Instant },
}

/// What the guide promises for one peer.
#[derive(Clone, Copy, Debug)]
struct Model {
    state: State,
    heard: Instant,
    silent_since: Instant,
}

struct Program {
    setup: Setup,
    peers: Peers<u8>,
    models: BTreeMap<u8, Model>,
    /// The last change that `poll` returned for each peer.
    reports: BTreeMap<u8, Change<u8>>,
}

impl Program {
    fn start(setup: Setup, mut saved: BTreeMap<u8, Model>) -> Self {
        let config = Config::for_interval(INTERVAL).expect("valid");
        let config = config.with_silence(setup.timeout, setup.timeout).expect("valid");
        let mut peers = Peers::with_config(config.with_trust_after(setup.trust_after));
        for (key, model) in &mut saved {
            peers.heartbeat_at(*key, None, model.heard);
            let is_stale = model.heard.elapsed() > setup.timeout;
            model.state = if is_stale { State::Undecided } else { State::Up };
            model.silent_since = Instant::now();
        }
        Self { setup, peers, models: saved, reports: BTreeMap::new() }
    }

    fn hear(&mut self, key: u8) {
        let now = Instant::now();
        self.peers.heartbeat_at(key, None, now);
        let mut state = State::Up;
        if let Some(Model { state: before @ State::Down { heartbeats, counted }, heard, .. }) =
            self.models.get(&key).copied()
        {
            if heartbeats > 0 && now - heard < INTERVAL / 2 && now - counted < INTERVAL {
                state = before;
            } else if heartbeats + 1 < self.setup.trust_after {
                state = State::Down { heartbeats: heartbeats + 1, counted: now };
            }
        }
        self.models.insert(key, Model { state, heard: now, silent_since: now });
    }

    fn hear_skewed(&mut self) {
        let (now, skew) = (Instant::now(), TICK * self.setup.skew_ticks.unsigned_abs());
        let stamp = if self.setup.skew_ticks < 0 { now - skew } else { now + skew };
        self.peers.heartbeat_at(SKEWED, None, stamp);
    }

    async fn run(&mut self, ticks: u32, senders: &BTreeSet<u8>) {
        for tick in 0..ticks {
            advance(TICK).await;
            self.compare();
            for (key, model) in self.models.iter().filter(|_| self.setup.repeats_times) {
                self.peers.heartbeat_at(*key, None, model.heard);
            }
            self.hear(STEADY);
            self.hear_skewed();
            self.compare();
            for key in senders.iter().filter(|key| u32::from(**key) == tick % TICKS_PER_INTERVAL) {
                self.hear(*key);
            }
            self.compare();
        }
    }

    fn poll(&mut self) {
        while let Some(change) = self.peers.poll(Instant::now()) {
            if let Change::Up(key) | Change::Down(key) = change {
                assert_ne!(self.reports.insert(key, change), Some(change), "reported twice");
            }
        }
    }

    fn compare(&mut self) {
        if self.setup.polls {
            self.poll();
        }
        for (key, model) in &mut self.models {
            let status = self.peers.status(key, Instant::now()).expect("known");
            if model.silent_since.elapsed() >= self.setup.timeout {
                model.state = State::Down { heartbeats: 0, counted: model.heard };
            }
            assert_eq!(status.is_up(), model.state == State::Up, "peer {key}: {model:?}");
            assert_eq!(status.last_heartbeat(), Some(model.heard.into_std()));
            assert_eq!(self.peers.up().any(|other| other == key), status.is_up());
            let report = match model.state {
                State::Undecided => None,
                State::Up => Some(Change::Up(*key)),
                State::Down { .. } => Some(Change::Down(*key)),
            };
            assert_eq!(self.reports.get(key).copied(), report.filter(|_| self.setup.polls));
        }
    }
}

#[tokio::main(flavor = "current_thread", start_paused = true)]
async fn compare_with_model(setup: Setup, steps: &[Step]) {
    let mut program = Program::start(setup, BTreeMap::new());
    for step in steps {
        match step {
            Step::Run { ticks, senders } => program.run(*ticks, senders).await,
            Step::Restart { downtime } => {
                advance(*downtime).await;
                program = Program::start(setup, program.models);
            }
        }
    }
}

proptest! {
    #[test]
    fn all_answers_agree_with_the_model(setup in setups(), steps in steps()) {
        compare_with_model(setup, &steps);
    }
}

/// Method: the first example of the README, in a loop. All peers crash at once.
#[tokio::test(start_paused = true)]
async fn a_program_without_polls_sees_its_last_peer_down_in_time() {
    for count in 1..5 {
        let mut peers = Peers::responsive(INTERVAL);
        for _ in 0..20 {
            advance(INTERVAL).await;
            (0..count).for_each(|key| peers.heartbeat(key));
        }
        let crash = Instant::now();
        while peers.status(&0, Instant::now()).expect("known").is_up() {
            advance(INTERVAL / 10).await;
        }
        assert_eq!(crash.elapsed(), INTERVAL * 44 / 10);
    }
}

#[tokio::test(start_paused = true)]
async fn a_peer_whose_clock_is_ahead_is_reported_up_and_hides_no_missing_peer() {
    for lead in [5, 60, 3_600] {
        let (mut peers, mut changes) = (Peers::responsive(INTERVAL), Vec::new());
        for tick in 0..6 * TICKS_PER_INTERVAL {
            (tick == 2).then(|| peers.expect("mute"));
            peers.heartbeat_at("ahead", None, Instant::now() + INTERVAL * lead);
            changes.extend(std::iter::from_fn(|| peers.poll(Instant::now())));
            advance(TICK).await;
        }
        assert_eq!(changes, [Change::Up("ahead"), Change::Down("mute")]);
    }
}
