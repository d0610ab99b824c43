//! Goal: a large cluster keeps its majority when the members that collect the proofs fail, and
//! asking never becomes a storm.
//!
//! Method: aim each fault at the first members in line, and look at all members ten times a second.
//! `PHI_MEMBERS` sets the size, which `.ci/full large` draws, or sets to 1,000.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{START, World};
use crate::proto::{Config, Detection, Profile, Safeguard};
use crate::sim::place::HostId;
use crate::sim::scenario::Scenario;
use crate::wire::Interval;

const STEP: Duration = Duration::from_millis(100);

/// Three members have a turn on each side of a partition, and as many while they hand it over.
const TURNS_MAX: usize = 9;

fn size() -> usize {
    std::env::var("PHI_MEMBERS").map_or(40, |count| count.parse().unwrap())
}

/// Returns the hosts in the order of their ids.
fn line(size: usize) -> Vec<usize> {
    let ids = World::new(&Scenario::quiet("ids", size, STEP), 0, false).ids();
    let mut hosts: Vec<usize> = (0..size).collect();
    hosts.sort_by_key(|host| ids[*host]);
    hosts
}

fn new_world(size: usize, faults: &[String]) -> World {
    let text =
        format!("title = 't'\nnodes = {size}\nduration = '1h'\nfault = [{}]", faults.join(",\n"));
    World::new(&Scenario::parse("test", &text).unwrap(), 0, false)
}

/// What the members have done during some time.
#[derive(Debug, Default)]
struct Seen {
    /// The members that have lacked a majority at any moment.
    lacking: BTreeSet<usize>,
    /// When any of them last did (s).
    last_lack: f64,
    turns_max: usize,
    /// The mean traffic of all members, and that of the busiest one (B/s).
    bytes: (u64, u64),
}

/// Runs until `end_s`. Only members that run, and for which `is_watched` holds, count as lacking.
fn watch(
    world: &mut World,
    end_s: u64,
    what: &str,
    is_watched: impl Fn(usize, Duration) -> bool,
) -> Seen {
    let (mut seen, began) = (Seen::default(), world.elapsed());
    for host in &mut world.hosts {
        host.sent_bytes = 0;
    }
    while world.now < START + Duration::from_secs(end_s) {
        world.run_until(world.now + STEP);
        let mut turns = 0;
        for (host, fact) in world.truth.facts() {
            let Some(process) = world.process(HostId::new(host)) else { continue };
            turns += usize::from(process.node().has_turn());
            if !process.node().majority().is_held() && is_watched(host, world.now - fact.since) {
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
fn assert_undisturbed(seen: &Seen) {
    assert!(seen.lacking.is_empty() && seen.turns_max <= TURNS_MAX, "{seen:?}");
}

#[track_caller]
fn assert_no_findings(world: World) {
    assert_eq!(world.finish().0.findings, []);
}

const fn all(_host: usize, _runs_for: Duration) -> bool {
    true
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_turn_passes_on_when_the_first_in_line_die_or_are_behind_a_hub() {
    let (size, line) = (size(), line(size()));
    let (dead, hidden, rest) = (&line[..3], &line[3..6], &line[6..size - 1]);
    let mut world = new_world(
        size,
        &[
            format!("{{ at = '32s', fault = 'host-death', nodes = {dead:?} }}"),
            format!(
                "{{ at = '50s', for = '25s', fault = 'cut', from = {hidden:?}, to = {rest:?} }}"
            ),
            format!(
                "{{ at = '50s', for = '25s', fault = 'cut', from = {rest:?}, to = {hidden:?} }}"
            ),
        ],
    );
    watch(&mut world, 5, "forming", all);
    assert!(watch(&mut world, 20, "formed", all).lacking.is_empty());
    let idle = watch(&mut world, 32, "idle", all);
    assert_undisturbed(&idle);
    assert_undisturbed(&watch(&mut world, 50, "death", all));
    assert_undisturbed(&watch(&mut world, 75, "behind a hub", all));
    assert_undisturbed(&watch(&mut world, 95, "links are back", all));
    let again = watch(&mut world, 101, "idle again", all);
    assert!(again.bytes.0 < idle.bytes.0 * 6 / 5, "only one member may go on asking");
    assert_no_findings(world);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_majority_outlasts_a_wave_of_joins_and_returns_after_a_blackout() {
    let size = size();
    let old = size * 2 / 3;
    let mut world = new_world(
        size,
        &[
            format!("{{ at = '20s', fault = 'join', nodes = '{old}..{size}' }}"),
            "{ at = '40s', for = '3s', fault = 'cut' }".to_owned(),
        ],
    );
    watch(&mut world, 20, "forming", all);
    assert!(watch(&mut world, 40, "joins", |host, _| host < old).lacking.is_empty());
    // A member that hears no other one counts only itself.
    let blackout = watch(&mut world, 60, "blackout", all);
    assert!(blackout.last_lack < 50.0 && blackout.turns_max <= 3 * TURNS_MAX, "{blackout:?}");
    assert_no_findings(world);
}

/// Method: the first members in line are on the smaller side, and every third host stalls.
#[test]
#[ignore = "long: .ci/run"]
fn long_only_the_larger_side_keeps_its_majority_while_many_hosts_stall() {
    let (size, line) = (size(), line(size()));
    let (smaller, larger) = line.split_at(size * 4 / 10);
    let mut faults =
        vec![format!("{{ at = '20s', for = '20s', fault = 'partition', nodes = {smaller:?} }}")];
    for group in 0..5 {
        let hosts: Vec<_> = line.iter().skip(3 * group + 1).step_by(15).collect();
        for at in (19_000 + 700 * group..37_000).step_by(3_500) {
            faults.push(format!(
                "{{ at = '{at}ms', for = '2500ms', fault = 'pause', nodes = {hosts:?} }}"
            ));
        }
    }
    let mut world = new_world(size, &faults);
    watch(&mut world, 19, "forming", all);
    let split = watch(&mut world, 35, "split", all);
    assert!(smaller.iter().all(|host| split.lacking.contains(host)), "{split:?}");
    assert!(split.turns_max <= 3 * TURNS_MAX, "{split:?}");
    assert_undisturbed(&watch(&mut world, 40, "larger side", |host, _| larger.contains(&host)));
    let healed = watch(&mut world, 60, "heal", all);
    assert!(healed.last_lack < 50.0 && healed.turns_max <= 3 * TURNS_MAX, "{healed:?}");
    assert!(healed.lacking.iter().all(|host| smaller.contains(host)), "{healed:?}");
    assert_no_findings(world);
}

/// Upgrades three more members, when so many `percent` are upgraded already. They are the first
/// three in line, in reverse, so that each one takes the turn over.
///
/// Method: first processes pass no proofs on and trust their tables, like agents up to 0.8.0.
fn assert_upgrade_keeps_majority(percent: usize) {
    let (size, line) = (size(), line(size()));
    let restarted = &line[..3];
    let restart = |(host, at)| format!("{{ at = '{at}s', fault = 'restart', nodes = [{host}] }}");
    let faults: Vec<String> = restarted.iter().zip([31, 29, 15]).map(restart).collect();
    let mut world = new_world(size, &faults);
    // Hundreds of restarts would take too long, so these hosts begin with their second process.
    let others = (0..size).filter(|host| !restarted.contains(host));
    for host in others.take(size * percent / 100) {
        world.hosts[host].starts = 1;
    }
    world.configure = |_, config| {
        if config.identity.incarnation.start == 1 {
            let without_proofs = config.safeguards.without(Safeguard::SharedProofs);
            config.safeguards = without_proofs.without(Safeguard::RollCall);
        }
    };
    watch(&mut world, 15, "forming", all);
    // More than a lease follows the first restart, and the last one.
    let is_running = |_, runs_for| runs_for > Duration::from_secs(3);
    let seen = watch(&mut world, 45, &format!("{percent} % upgraded"), is_running);
    assert!(seen.lacking.is_empty(), "{seen:?}");
    assert!((1..=3 * TURNS_MAX).contains(&seen.turns_max), "{seen:?}");
    assert_no_findings(world);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_no_running_member_loses_its_majority_early_in_an_upgrade() {
    assert_upgrade_keeps_majority(0);
    assert_upgrade_keeps_majority(10);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_no_running_member_loses_its_majority_later_in_an_upgrade() {
    for percent in [30, 60, 90] {
        assert_upgrade_keeps_majority(percent);
    }
}

fn set_profile(profile: Profile, config: &mut Config) {
    config.identity.interval = Interval::new(profile.interval()).unwrap();
    config.detection = Detection::default().with_tolerated_intervals(profile.tolerated_intervals());
}

/// Method: the odd member is the first in line in one run, and the last in another.
#[test]
#[ignore = "long: .ci/run"]
fn long_the_lease_follows_the_slower_of_a_member_and_its_neighbours() {
    let size = size().min(301);
    let line = line(size);
    let settings: [fn(usize, &mut Config); 2] = [
        |host, config| set_profile(if host == 0 { Profile::Local } else { Profile::Lan }, config),
        |host, config| set_profile(if host == 0 { Profile::Lan } else { Profile::Local }, config),
    ];
    for (configure, place) in settings.into_iter().flat_map(|it| [(it, 0), (it, size - 1)]) {
        let mut world = new_world(size, &[]).without_checkers();
        world.configure = configure;
        let [odd, other] = [0, line[place]].map(|host| world.hosts[host].id);
        (world.hosts[0].id, world.hosts[line[place]].id) = (other, odd);
        watch(&mut world, 5, "forming", all);
        assert_undisturbed(&watch(&mut world, 30, "one odd member", all));
    }
}
