//! Goal: programs with unusual habits find their dead peers, and keep the live ones. They pass
//! stored times again, or have a clock of their own.
//!
//! Method: tokio's time is paused. Presets, intervals, peers and moments are drawn at random.
#![cfg(feature = "tokio")]
#![expect(clippy::expect_used, reason = "the peers are known, and the settings are valid")]

use std::collections::BTreeSet;
use std::time::Duration;

use phi_core::{Change, Config, Peers, Threshold};
use proptest::prelude::*;
use tokio::time::{Instant, advance};

#[derive(Clone, Copy, Debug)]
struct Setup {
    is_responsive: bool,
    interval: Duration,
}

impl Setup {
    fn peers(self) -> Peers<u32> {
        if self.is_responsive {
            Peers::responsive(self.interval)
        } else {
            Peers::new(self.interval)
        }
    }

    /// Returns the intervals after which a peer that was never late is certainly down.
    const fn timeout(self) -> u32 {
        if self.is_responsive { 5 } else { 30 }
    }
}

fn setups() -> impl Strategy<Value = Setup> {
    (any::<bool>(), 10..60_000_u64).prop_map(|(is_responsive, millis)| Setup {
        is_responsive,
        interval: Duration::from_millis(millis),
    })
}

fn run(program: impl Future<Output = ()>) {
    let mut builder = tokio::runtime::Builder::new_current_thread();
    builder.enable_time().start_paused(true).build().expect("a runtime").block_on(program);
}

fn changes(peers: &mut Peers<u32>) -> Vec<Change<u32>> {
    std::iter::from_fn(|| peers.poll(Instant::now())).collect()
}

fn set<'a>(keys: impl Iterator<Item = &'a u32>) -> BTreeSet<u32> {
    keys.copied().collect()
}

/// Reads a table once per interval. Peer `key` writes to it in the first `lives[key]` rounds. One
/// monitor passes all rows, each time with another error. It must agree with one that passes only
/// the changed rows.
async fn monitor_a_table(setup: Setup, lives: &[u32], errors: &[u32], is_borrowed: bool) {
    let (mut all, mut changed, start) = (setup.peers(), setup.peers(), Instant::now());
    let (mut errors, mut down) = (errors.iter().cycle(), BTreeSet::new());
    for round in 1..=100 {
        advance(setup.interval).await;
        for (key, life) in (0..).zip(lives) {
            let written = start + setup.interval * round.min(*life) - setup.interval / 3;
            let error = setup.interval / 1_000_000 * *errors.next().expect("endless");
            let at = written + error;
            if is_borrowed {
                all.heartbeat_ref_at(&key, None, at);
            } else {
                all.heartbeat_at(key, None, at);
            }
            if round <= *life {
                changed.heartbeat_at(key, None, at);
            }
        }
        let reported = changes(&mut all);
        assert_eq!(reported, changes(&mut changed), "round {round}");
        for change in reported {
            if let Change::Down(key) = change {
                assert!(down.insert(key), "{key} is down twice");
            }
        }
        for (key, life) in (0..).zip(lives) {
            assert!(round > *life || all.is_available(&key), "{key} lives");
            assert!(round < life + setup.timeout() || down.contains(&key), "{key} is dead");
        }
    }
}

/// Passes times ahead of the real clock, and never polls. Peer 0 speaks to the end.
fn replay(setup: Setup, lives: &[u32]) {
    let (mut peers, start) = (setup.peers(), Instant::now());
    let lives = || (0..).zip([&u32::MAX].into_iter().chain(lives));
    for round in 1..=80 {
        let now = start + setup.interval * round;
        for (key, _) in lives().filter(|(_, life)| round <= **life) {
            peers.heartbeat_at(key, None, now);
        }
        for (key, life) in lives() {
            let status = peers.status(&key, now).expect("known");
            assert_eq!(set(peers.up_at(now)).contains(&key), status.is_up());
            assert!(round > *life || status.is_up(), "{key} lives");
            assert!(round < life.saturating_add(setup.timeout()) || !status.is_up(), "{key} died");
        }
    }
}

/// Runs on the real clock, and never polls. The first `wrong` peers are far ahead, and the others
/// by `skew` thousandths of an interval.
async fn hear_wrong_clocks(setup: Setup, wrong: u32, others: u32, (lead, skew): (u32, u32)) {
    let mut peers = setup.peers();
    for _ in 0..20 {
        advance(setup.interval).await;
        for key in 0..wrong + others {
            let lead =
                if key < wrong { setup.interval * lead } else { setup.interval / 1_000 * skew };
            peers.heartbeat_at(key, None, Instant::now() + lead);
        }
        assert_eq!(set(peers.up()), (0..wrong + others).collect());
        assert!(peers.phi(&wrong).is_none_or(|phi| phi.value() < 1.0));
    }
}

proptest! {
    #[test]
    fn a_stored_time_that_is_passed_again_keeps_no_peer_up(
        setup in setups(),
        lives in prop::collection::vec(1..150_u32, 1..5),
        errors in prop::collection::vec(0..1_000_u32, 1..20),
        is_borrowed: bool,
    ) {
        run(monitor_a_table(setup, &lives, &errors, is_borrowed));
    }

    /// Method: the messages are much closer than a thousandth of an interval. After a pause, the
    /// program reads them for longer than any timeout, and polls in between.
    #[test]
    fn the_backlog_of_a_busy_peer_keeps_it_up(
        setup in setups(),
        per_interval in 1_000..20_000_u32,
        pause in 5..100_u32,
        per_poll in 20..60_u32,
    ) {
        run(async {
            let (mut peers, mut sent) = (setup.peers(), Instant::now());
            peers.heartbeat(0);
            assert_eq!(changes(&mut peers), [Change::Up(0)]);
            advance(setup.interval * pause).await;
            for _ in 0..80 {
                assert_eq!(changes(&mut peers), []);
                for _ in 0..per_poll {
                    sent += setup.interval / per_interval;
                    peers.heartbeat_at(0, None, sent);
                }
                advance(setup.interval / 2).await;
            }
        });
    }

    #[test]
    fn up_at_and_status_follow_the_clock_of_a_test(
        setup in setups(),
        lives in prop::collection::vec(1..100_u32, 1..6),
    ) {
        run(async { replay(setup, &lives) });
    }

    #[test]
    fn wrong_clocks_take_no_other_peer_down(
        setup in setups(),
        (wrong, others) in (1..5_u32, 0..9_u32),
        leads in (5..100_000_u32, 0..100_u32),
    ) {
        run(hear_wrong_clocks(setup, wrong, others, leads));
    }
}

const SECOND: Duration = Duration::from_secs(1);

#[tokio::test(start_paused = true)]
async fn a_repeated_time_removes_no_mark_but_a_number_does() {
    let (mut peers, heard) = (Peers::responsive(SECOND), Instant::now());
    peers.heartbeat_at(0, None, heard);
    advance(SECOND / 2).await;
    assert_eq!(changes(&mut peers), [Change::Up(0)]);
    peers.mark_down(&0);
    peers.heartbeat_at(0, None, heard);
    assert_eq!(changes(&mut peers), [Change::Down(0)]);
    peers.heartbeat_at(0, Some(1), heard);
    assert_eq!(changes(&mut peers), [Change::Up(0)]);
}

#[tokio::test(start_paused = true)]
async fn a_test_with_one_peer_needs_up_at() {
    let (mut peers, start) = (Peers::responsive(SECOND), Instant::now());
    (1..=10).for_each(|second| peers.heartbeat_at(0, None, start + SECOND * second));
    let count = |second| peers.up_at(start + SECOND * second).count();
    assert_eq!([14, 15].map(count), [1, 0]);
}

#[tokio::test(start_paused = true)]
async fn a_peer_is_available_without_a_poll() {
    let mut peers = Peers::<String>::responsive(SECOND);
    peers.expect("mute".to_owned());
    peers.heartbeat_ref("db-1", None);
    assert_eq!(
        ["db-1", "mute", "unknown"].map(|key| peers.is_available(key)),
        [true, false, false]
    );
    advance(SECOND * 31).await;
    assert!(!peers.is_available("db-1"));
}

/// Goal: the table of `Config::with_threshold` is right.
#[tokio::test(start_paused = true)]
async fn high_thresholds_are_a_fixed_timeout() {
    let presets = [Config::responsive, Config::for_interval].map(|it| it(SECOND).expect("valid"));
    let limits = [SECOND * 44 / 10, SECOND * 30];
    let mut found = Vec::new();
    for (config, limit) in presets.into_iter().zip(limits) {
        for age in [60, 86_400] {
            let threshold = Threshold::new(8.0).expect("valid");
            let (mut peers, start) =
                (Peers::with_config(config.with_threshold(threshold)), Instant::now());
            (0..=age).for_each(|second| peers.heartbeat_at(0, None, start + SECOND * second));
            let end = start + SECOND * age + limit;
            let status = peers.status(&0, end - Duration::from_nanos(1)).expect("known");
            assert_eq!(status.down_at(), Some(end.into_std()));
            found.push(format!("{:.1}", status.phi()));
        }
    }
    assert_eq!(found, ["3.1", "5.6", "4.5", "7.0"]);
}
