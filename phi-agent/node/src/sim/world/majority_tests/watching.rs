//! Makes a world, and looks at the majority of all its members ten times a second.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::sim::place::HostId;
use crate::sim::world::trials::{scenario_with, seed};
use crate::sim::world::{START, World};

const STEP: Duration = Duration::from_millis(100);

/// The most members that may collect at the same time, while they hand the turn over.
pub(super) const TURNS_MAX: usize = 9;

pub(super) fn size() -> usize {
    std::env::var("PHI_MEMBERS").map_or(40, |count| count.parse().unwrap())
}

/// Returns the hosts in the order of their ids.
pub(super) fn line(size: usize) -> Vec<usize> {
    let ids = new_world(size, &[]).ids();
    let mut hosts: Vec<usize> = (0..size).collect();
    hosts.sort_by_key(|host| ids[*host]);
    hosts
}

pub(super) fn new_world(size: usize, faults: &[String]) -> World {
    World::new(&scenario_with(size, faults, None), seed(), false)
}

/// What the members have done during some time.
#[derive(Debug, Default)]
pub(super) struct Seen {
    /// The members that have lacked a majority at any moment.
    pub(super) lacking: BTreeSet<usize>,
    /// When any of them last did (s).
    pub(super) last_lack: f64,
    pub(super) turns_max: usize,
    /// The mean traffic of all members, and that of the busiest one (B/s).
    pub(super) bytes: (u64, u64),
}

/// Runs until `end_s`. Only members that run, and for which `is_watched` holds, count as lacking.
pub(super) fn watch(
    world: &mut World,
    end_s: u64,
    what: &str,
    is_watched: impl Fn(usize) -> bool,
) -> Seen {
    let (mut seen, began) = (Seen::default(), world.elapsed());
    for host in &mut world.hosts {
        host.sent_bytes = 0;
    }
    while world.now < START + Duration::from_secs(end_s) {
        world.run_until(world.now + STEP);
        let mut turns = 0;
        for host in 0..world.hosts.len() {
            let Some(process) = world.process(HostId::new(host)) else { continue };
            turns += usize::from(process.node().is_collecting());
            if !process.node().majority().is_held() && is_watched(host) {
                seen.lacking.insert(host);
                seen.last_lack = world.elapsed().as_secs_f64();
            }
        }
        seen.turns_max = seen.turns_max.max(turns);
    }
    let sent = world.hosts.iter().map(|host| host.sent_bytes / (end_s - began.as_secs()));
    seen.bytes = (sent.clone().sum::<u64>() / world.hosts.len() as u64, sent.max().unwrap());
    let Seen { lacking, last_lack, turns_max, bytes } = &seen;
    let lacking = lacking.len();
    println!("{what}: {lacking} lacking until {last_lack} s, {turns_max} turns, {bytes:?} B/s");
    seen
}

#[track_caller]
pub(super) fn assert_undisturbed(seen: &Seen) {
    assert!(seen.lacking.is_empty() && seen.turns_max <= TURNS_MAX, "{seen:?}");
}

#[track_caller]
pub(super) fn assert_no_findings(world: World) {
    assert_eq!(world.finish().0.findings, []);
}

pub(super) const fn all(_host: usize) -> bool {
    true
}
