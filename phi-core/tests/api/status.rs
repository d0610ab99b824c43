//! Goal: `Peers::status` agrees with all other answers of `Peers`.
#![cfg(feature = "tokio")]

use std::collections::BTreeMap;
use std::time::Duration;

use phi_core::{Change, Config, Peers, Phi};
use proptest::prelude::*;
use tokio::time::{Instant, advance};

use crate::settings::configs;

const SECOND: Duration = Duration::from_secs(1);
const KEYS: u8 = 4;

#[derive(Clone, Copy, Debug)]
enum Step {
    Wait { millis: u64 },
    Hear { key: u8 },
    HearLate { key: u8, millis: u64 },
    Expect { key: u8 },
    MarkDown { key: u8 },
    Poll,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        8 => (0..1_000_u64).prop_map(|millis| Step::Wait { millis }),
        2 => (0..40_000_u64).prop_map(|millis| Step::Wait { millis }),
        6 => (0..KEYS).prop_map(|key| Step::Hear { key }),
        2 => (0..KEYS, 0..60_000_u64).prop_map(|(key, millis)| Step::HearLate { key, millis }),
        1 => (0..KEYS).prop_map(|key| Step::Expect { key }),
        1 => (0..KEYS).prop_map(|key| Step::MarkDown { key }),
        6 => Just(Step::Poll),
    ];
    prop::collection::vec(step, 1..100)
}

/// Returns the changes that the step reports.
async fn apply(peers: &mut Peers<u8>, step: Step) -> Vec<Change<u8>> {
    match step {
        Step::Wait { millis } => advance(Duration::from_millis(millis)).await,
        Step::Hear { key } => peers.heartbeat(key),
        Step::HearLate { key, millis } => {
            peers.heartbeat_at(key, None, Instant::now() - Duration::from_millis(millis));
        }
        Step::Expect { key } => peers.expect(key),
        Step::MarkDown { key } => _ = peers.mark_down(&key),
        Step::Poll => return std::iter::from_fn(|| peers.poll(Instant::now())).collect(),
    }
    Vec::new()
}

#[tokio::main(flavor = "current_thread", start_paused = true)]
async fn compare_after_each(steps: &[Step], polls: bool, config: Config) {
    let mut peers = Peers::with_config(config);
    for step in steps.iter().filter(|step| polls || !matches!(step, Step::Poll)) {
        apply(&mut peers, *step).await;
        for key in 0..KEYS {
            let status = peers.status(&key, Instant::now());
            let is_up = status.is_some_and(|status| status.is_up());
            assert_eq!(is_up, peers.up().any(|other| *other == key));
            assert!(!is_up || peers.down().all(|(other, _)| *other != key));
            assert_eq!(status.map(|status| status.phi()), peers.phi(&key));
            let down_at = status.and_then(|status| status.down_at());
            assert!(!is_up || down_at >= Some(Instant::now().into_std()), "{status:?}");
        }
    }
}

/// Asks when each peer will be down, and then listens until all are.
#[tokio::main(flavor = "current_thread", start_paused = true)]
async fn compare_forecasts(steps: &[Step], config: Config) {
    let mut peers = Peers::with_config(config);
    let mut changes = apply(&mut peers, Step::Poll).await;
    for step in steps {
        changes.extend(apply(&mut peers, *step).await);
    }
    let mut now = Instant::now().into_std();
    let forecast = |key| Some((peers.status(&key, now)?.down_at()?, key));
    let forecasts: Vec<_> = (0..KEYS).filter_map(forecast).collect();
    // The peers whose last report says that they are down, and since when. If such a peer has
    // spoken, but is overdue again at the next poll, that report still stands.
    let mut down_since = BTreeMap::new();
    let mut record = |change, at| match change {
        Change::Down(key) => down_since.insert(key, at),
        Change::Up(key) => down_since.remove(&key),
        _ => None,
    };
    for change in changes {
        record(change, now);
    }
    let end = now + SECOND * 60;
    while now < end {
        while let Some(change) = peers.poll(now) {
            record(change, now);
        }
        now = peers.next_deadline().unwrap_or(end);
    }
    for (at, key) in forecasts {
        assert_eq!(down_since.get(&key), Some(&at), "peer {key}");
    }
}

proptest! {
    #[test]
    fn it_agrees_with_up_and_phi(steps in steps(), polls: bool, config in configs()) {
        compare_after_each(&steps, polls, config);
    }

    #[test]
    fn poll_reports_a_silent_peer_exactly_at_down_at(steps in steps(), config in configs()) {
        compare_forecasts(&steps, config);
    }
}

#[test]
fn a_peer_that_returns_and_falls_silent_between_two_polls_stays_down() {
    let steps = [
        Step::Hear { key: 0 },
        Step::MarkDown { key: 0 },
        Step::Wait { millis: 1_001 },
        Step::Poll,
        Step::Hear { key: 0 },
        Step::Wait { millis: 26_609 },
        Step::Hear { key: 1 },
        Step::Wait { millis: 1_500 },
    ];
    compare_forecasts(&steps, Config::for_interval(SECOND).expect("valid"));
}

#[tokio::test(start_paused = true)]
async fn it_needs_no_poll_and_no_owned_key() {
    let (mut peers, start) = (Peers::<String>::responsive(SECOND), Instant::now().into_std());
    let interval = SECOND * 9 / 10;
    assert!(peers.status("db-1", start).is_none());
    for number in (0..=200).filter(|number| ![7, 8, 40].contains(number)) {
        peers.heartbeat_ref_at("db-1", Some(number.into()), start + interval * number);
    }
    let last = start + interval * 200;
    let status = peers.status("db-1", last).expect("known");
    assert!(status.is_up());
    assert_eq!((status.last_heartbeat(), status.lost()), (Some(last), 3));
    assert!(status.mean_interval().abs_diff(interval) < SECOND / 100, "{status:?}");

    let down_at = status.down_at().expect("it is up");
    let just_before = down_at.checked_sub(Duration::from_nanos(1)).expect("an instant");
    assert!(peers.status("db-1", just_before).expect("known").is_up());
    let status = peers.status("db-1", down_at).expect("known");
    assert_eq!((status.is_up(), status.phi(), status.down_at()), (false, Phi::MAX, None));
}

#[tokio::test(start_paused = true)]
async fn an_open_gap_is_a_pause_for_30_intervals_whatever_was_asked_before() {
    let (mut peers, start) = (Peers::responsive(SECOND), Instant::now());
    peers.heartbeat(0);
    assert_eq!(peers.poll(start), Some(Change::Up(0)));
    let is_up = |seconds| peers.status(&0, start + SECOND * seconds).expect("known").is_up();
    assert_eq!([3_600, 10, 31, 30].map(is_up), [false, true, false, true]);
}
