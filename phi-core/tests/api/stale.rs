//! Goal: heartbeats with old times revive no peer, and raise no false alarm.
//!
//! Method: tokio's time is paused. Intervals and ages are drawn at random, for both presets.
#![cfg(feature = "tokio")]

use std::time::Duration;

use phi_core::{Change, Peers};
use proptest::prelude::*;
use tokio::time::Instant;

/// A program on a clock of its own, which polls twice in each interval.
struct Program {
    peers: Peers<u8>,
    interval: Duration,
    is_numbered: bool,
    start: Instant,
    now: Instant,
}

#[derive(Clone, Copy, Debug)]
struct Setup {
    is_responsive: bool,
    is_numbered: bool,
    interval: Duration,
}

fn setups() -> impl Strategy<Value = Setup> {
    any::<(bool, bool, u16)>().prop_map(|(is_responsive, is_numbered, millis)| {
        let interval = Duration::from_millis(u64::from(millis) + 1);
        Setup { is_responsive, is_numbered, interval }
    })
}

impl Program {
    #[tokio::main(flavor = "current_thread", start_paused = true)]
    async fn new(setup: Setup) -> Self {
        let Setup { is_responsive, is_numbered, interval } = setup;
        let peers = if is_responsive { Peers::responsive(interval) } else { Peers::new(interval) };
        Self { peers, interval, is_numbered, start: Instant::now(), now: Instant::now() }
    }

    fn poll(&mut self) -> Vec<Change<u8>> {
        std::iter::from_fn(|| self.peers.poll(self.now)).collect()
    }

    /// Returns the changes of the next `intervals`.
    fn wait(&mut self, intervals: u32) -> Vec<Change<u8>> {
        let mut changes = self.poll();
        for _ in 0..2 * intervals {
            self.now += self.interval / 2;
            changes.extend(self.poll());
        }
        changes
    }

    /// Passes on the heartbeats with these numbers, one in each interval, each with its true time.
    fn deliver(&mut self, numbers: std::ops::Range<u32>) -> Vec<Change<u8>> {
        let mut changes = Vec::new();
        for number in numbers {
            let at = self.start + self.interval * number;
            self.peers.heartbeat_at(0, self.is_numbered.then_some(number.into()), at);
            changes.extend(self.wait(1));
        }
        changes
    }

    fn is_up(&self) -> bool {
        self.peers.status(&0, self.now).is_some_and(|status| status.is_up())
    }

    fn is_down_since(&self, at: Instant) -> bool {
        self.peers.down().eq([(&0, Some(at.into_std()))])
    }
}

proptest! {
    #[test]
    fn saved_times_of_dead_peers_are_down_after_the_usual_timeout(
        setup in setups(),
        age in prop_oneof![31..200_u32, 200..1_000_000_u32],
        is_expected: bool,
        waited in 0..3_u32,
    ) {
        let mut program = Program::new(setup);
        let last_seen = program.start - setup.interval * age;
        if is_expected {
            program.peers.expect_at(0, program.now);
        }
        if waited > 0 {
            program.wait(waited);
        }
        program.peers.heartbeat_at(0, None, last_seen);
        prop_assert!(!program.is_up());
        let timeout = if setup.is_responsive { 4 } else { 27 };
        prop_assert_eq!(program.wait(timeout), []);
        prop_assert_eq!(program.wait(2), [Change::Down(0)]);
        prop_assert_eq!(program.wait(98 - timeout), []);
        prop_assert!(program.is_down_since(last_seen));
        prop_assert_eq!(program.deliver(100 + waited..110 + waited), [Change::Up(0)]);
    }

    #[test]
    fn a_restart_takes_no_live_peer_down(setup in setups(), age in 0..500_u32, delay in 0..=4_u32) {
        let mut program = Program::new(setup);
        for key in 0..100 {
            program.peers.heartbeat_at(key, None, program.start - setup.interval * age);
        }
        let mut changes = program.wait(delay);
        prop_assert_eq!(changes.is_empty(), age > 30);
        (0..100).for_each(|key| program.peers.heartbeat_at(key, None, program.now));
        changes.extend(program.wait(2));
        prop_assert_eq!(changes, (0..100).map(Change::Up).collect::<Vec<_>>());
    }

    /// Method: the only peer is down or removed, so the program sleeps until the queue delivers.
    #[test]
    fn an_idle_program_tells_stale_heartbeats_from_recent_ones(
        setup in setups(),
        first in 50..200_u32,
        count in 1..40_u32,
        age in prop_oneof![0..3_u32, 31..500_u32],
        is_removed: bool,
    ) {
        let mut program = Program::new(setup);
        program.deliver(0..20);
        if is_removed {
            program.peers.remove(&0);
        } else {
            prop_assert_eq!(program.wait(30), [Change::Down(0)]);
        }
        for number in first..first + count {
            let at = program.start + setup.interval * number;
            program.peers.heartbeat_at(0, setup.is_numbered.then_some(number.into()), at);
            program.now = at + setup.interval * age;
        }
        let is_recent = age <= 30;
        prop_assert_eq!(program.is_up(), is_recent);
        prop_assert_eq!(program.poll(), Vec::from_iter(is_recent.then_some(Change::Up(0))));
        prop_assert_eq!(program.is_up(), is_recent);

        let next = first + count - 1 + age;
        program.deliver(next..next + 1);
        prop_assert!(program.is_up());
    }

    /// Method: the peer must get the same timeout as one without a saved time.
    #[test]
    fn the_downtime_after_a_recent_saved_time_is_not_learnt(setup in setups(), age in 2..=30_u32) {
        let (mut program, mut fresh) = (Program::new(setup), Program::new(setup));
        let last_seen = program.start - setup.interval * age;
        program.peers.heartbeat_at(0, None, last_seen);
        let heard = program.peers.status(&0, program.now).and_then(|it| it.last_heartbeat());
        prop_assert_eq!(heard, Some(last_seen.into_std()));
        prop_assert_eq!(program.poll(), [Change::Up(0)]);

        let timeouts = [&mut program, &mut fresh].map(|program| {
            program.deliver(0..100);
            let down_at = program.peers.status(&0, program.now).and_then(|it| it.down_at());
            down_at.map(|at| at - program.now.into_std())
        });
        prop_assert!(timeouts[0].is_some() && timeouts[0] == timeouts[1]);
    }

    #[test]
    fn a_late_queue_revives_no_peer(setup in setups(), lag in 31..500_u32, count in 1..60_u32) {
        let mut program = Program::new(setup);
        prop_assert_eq!(program.deliver(0..50), [Change::Up(0)]);
        prop_assert_eq!(program.wait(lag), [Change::Down(0)]);
        prop_assert_eq!(program.deliver(50..50 + count), []);
        prop_assert!(!program.is_up());
        prop_assert!(program.is_down_since(program.start + setup.interval * (49 + count)));

        let next = 50 + count + lag;
        prop_assert_eq!(program.deliver(next..next + 1), [Change::Up(0)]);
    }

    #[test]
    fn a_stale_heartbeat_removes_no_mark(setup in setups(), stall in 31..500_u32) {
        let mut program = Program::new(setup);
        program.deliver(0..50);
        program.now += setup.interval * stall;
        prop_assert_eq!(program.poll(), []);
        program.peers.mark_down(&0);
        prop_assert_eq!(program.deliver(50..55), [Change::Down(0)]);
    }

    /// Method: the program stalls, and then never catches up.
    #[test]
    fn a_backlog_raises_no_alarm(setup in setups(), stall in 31..500_u32, is_new: bool) {
        let mut program = Program::new(setup);
        let known = if is_new { 0 } else { 50 };
        program.deliver(0..known);
        program.now += setup.interval * stall;
        prop_assert_eq!(program.poll(), []);
        prop_assert_eq!(program.deliver(known..300), []);
        prop_assert_eq!(program.is_up(), !is_new);
        prop_assert_eq!(program.wait(31), [Change::Down(0)], "the backlog has ended");
    }

    #[test]
    fn the_age_counts_in_the_intervals_of_the_peer(setup in setups(), factor in 2..100_u32) {
        for (age, is_up) in [(30, true), (31, false)] {
            let mut program = Program::new(setup);
            program.peers.set_interval(0, setup.interval * factor);
            program.peers.heartbeat_at(0, None, program.start - setup.interval * factor * age);
            prop_assert_eq!(program.is_up(), is_up);
        }
    }
}
