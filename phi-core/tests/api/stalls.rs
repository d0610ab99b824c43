//! Goal: the presets learn regular stalls as their documentation says.
#![cfg(feature = "std")]
#![expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "`Peers` takes instants")]

use std::time::{Duration, Instant};

use phi_core::{Change, Peers};

const SECOND: Duration = Duration::from_secs(1);

/// Returns how many of 20 stalls take a peer down. Each lasts `length` intervals, and comes after
/// `every` heartbeats.
fn alarms(mut peers: Peers<u8>, length: u32, every: u32) -> usize {
    let (mut now, mut alarms) = (Instant::now(), 0);
    for beat in 1..=20 * every {
        peers.heartbeat_at(1, None, now);
        let silence = if beat % every == 0 { length } else { 1 };
        for _ in 0..silence {
            now += SECOND;
            let changes = std::iter::from_fn(|| peers.poll(now));
            alarms += changes.filter(|change| *change == Change::Down(1)).count();
        }
    }
    alarms
}

#[test]
fn responsive_learns_a_stall_of_n_intervals_within_700_by_n_heartbeats() {
    for length in [5, 6, 8, 10] {
        let (often, rarely) = (700 / length - 1, 750 / length);
        assert_eq!(alarms(Peers::responsive(SECOND), length, often), 2, "{length}");
        assert_eq!(alarms(Peers::responsive(SECOND), length, rarely), 20, "{length}");
    }
}

#[test]
fn new_learns_a_stall_every_three_minutes() {
    assert_eq!(alarms(Peers::new(SECOND), 6, 180), 0);
}
