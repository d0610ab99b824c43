//! Goal: a host that moves leaves its old cluster behind, and no other host forgets anything.
//!
//! Staging has the numbers from 1, and production those from 101.

use std::time::Duration;

use super::sealed::ring;
use crate::proto::test_network::{Net, addr, config, host_at, id};
use crate::proto::{Input, Liveness};

#[derive(Clone, Copy, Debug)]
struct Settings {
    cluster: &'static str,
    key: u8,
    seed: u16,
}

const STAGING: Settings = Settings { cluster: "phi", key: 1, seed: 1 };
const SAME_KEY: Settings = Settings { seed: 101, ..STAGING };
const OTHER_KEY: Settings = Settings { key: 2, ..SAME_KEY };
const OTHER_NAME: Settings = Settings { cluster: "production", ..SAME_KEY };

fn start(net: &mut Net, number: u16, start: u64, settings: Settings) {
    let mut config = config(number, start);
    config.cluster = settings.cluster.parse().unwrap();
    let seeds = Vec::from_iter((number != settings.seed).then_some(addr(settings.seed)));
    net.start_from_disk(config, &ring(&[settings.key]), &seeds);
}

fn two_clusters(staging: u16, production: u16, settings: Settings) -> Net {
    let mut net = Net::agents(0);
    (1..=staging).for_each(|number| start(&mut net, number, 1, STAGING));
    (101..=100 + production).for_each(|number| start(&mut net, number, 1, settings));
    net.run_ms(15_000);
    net
}

fn stop(net: &mut Net, number: u16, back_within: Option<Duration>) {
    net.handle(number, Input::Leave { back_within });
    net.run_ms(1_000);
    net.nodes.remove(&number);
}

/// Checks that production has never heard of a member of staging, except for those that moved.
#[track_caller]
fn assert_apart(net: &Net, moved: &[u16]) {
    let is_of_staging = |it| (1..100).any(|number| it == id(number) && !moved.contains(&number));
    let wrong = net.events.iter().find(|(at, event)| *at > 100 && is_of_staging(event.id));
    assert_eq!(wrong, None);
}

#[test]
fn after_a_departure_new_seeds_replace_the_remembered_addresses() {
    for settings in [SAME_KEY, OTHER_KEY, OTHER_NAME] {
        let mut net = two_clusters(3, 2, settings);
        stop(&mut net, 3, None);
        net.transmissions.clear();
        start(&mut net, 3, 2, settings);
        net.run_ms(40_000);
        assert_apart(&net, &[3]);
        assert_eq!([net.counted(3), net.counted(1)], [(3, 3), (2, 2)]);
        assert!(net.sent_by(3).all(|to| host_at(to) > Some(100)), "{settings:?}");
    }
}

#[test]
fn after_a_departure_the_remembered_addresses_replace_a_dead_seed() {
    let mut net = two_clusters(4, 0, STAGING);
    stop(&mut net, 3, None);
    net.nodes.remove(&1);
    start(&mut net, 3, 2, STAGING);
    net.run_ms(15_000);
    assert_eq!(net.counted(3), (3, 4));
}

#[test]
fn a_restart_with_new_seeds_forgets_no_member() {
    let mut net = two_clusters(3, 0, STAGING);
    stop(&mut net, 3, Some(Duration::from_secs(60)));
    net.cuts.extend([(3, 1), (3, 2)]);
    start(&mut net, 3, 2, Settings { seed: 50, ..STAGING });
    assert_eq!(net.counted(3), (1, 3));
    net.cuts.clear();
    net.run_ms(5_000);
    assert_eq!(net.counted(3), (3, 3));
}

#[test]
#[ignore = "long: .ci/run"]
fn long_hosts_that_move_without_a_departure_forget_the_old_members_in_the_new_majority() {
    let mut rng = fastrand::Rng::with_seed(1);
    for settings in [OTHER_KEY, OTHER_NAME].repeat(3) {
        let production = rng.u16(2..=6);
        let mut net = two_clusters(rng.u16(4..=9), production, settings);
        for (moved, number) in [(1, 2), (2, 3)] {
            stop(&mut net, number, Some(Duration::from_secs(60)));
            start(&mut net, number, 2, settings);
            net.run_ms(8_000);
            let all = usize::from(production) + moved;
            assert_eq!(net.counted(number), (all, all), "{settings:?}");
            assert_eq!(net.nodes[&number].refusals().count(), 0);
            assert_eq!(net.disks[&number].0.members.len(), all - 1);
        }
        net.run_ms(20_000);
        assert_apart(&net, &[2, 3]);
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_host_that_founds_its_new_cluster_is_refused_by_none() {
    for (staging, settings) in [(3, OTHER_NAME), (9, OTHER_NAME), (3, OTHER_KEY), (8, OTHER_KEY)] {
        let settings = Settings { seed: 3, ..settings };
        let mut net = two_clusters(staging, 0, STAGING);
        stop(&mut net, 3, Some(Duration::from_secs(60)));
        start(&mut net, 3, 2, settings);
        net.run_ms(5_000);
        assert_eq!(net.counted(3), (1, staging.into()), "alone, it has no evidence of a move");
        (101..=102).for_each(|number| start(&mut net, number, 1, settings));
        net.run_ms(10_000);
        assert_eq!(net.counted(3), (3, 3), "{settings:?}");
        assert_eq!(net.nodes[&3].refusals().count(), 0);
        assert_apart(&net, &[3]);
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_old_members_count_until_the_new_cluster_has_a_majority() {
    (0..3).for_each(move_to_a_minority);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_old_members_count_whenever_the_host_arrives() {
    (3..20).for_each(move_to_a_minority);
}

/// Method: production has lost its majority. The host restarts while it waits. Each step delays its
/// arrival, because its sync can end before or after it has listed the dead members.
fn move_to_a_minority(step: u64) {
    let mut net = two_clusters(6, 4, OTHER_KEY);
    net.nodes.retain(|number, _| *number <= 102);
    net.run_ms(30_000 + 430 * step);
    for start_number in [2, 3] {
        stop(&mut net, 3, Some(Duration::from_secs(60)));
        start(&mut net, 3, start_number, OTHER_KEY);
        net.run_ms(20_000);
        assert_eq!(net.counted(3), (3, 10), "step {step}, start {start_number}");
    }
    start(&mut net, 103, 2, OTHER_KEY);
    net.run_ms(10_000);
    assert_eq!(net.counted(3), (4, 5));
    assert_apart(&net, &[3]);
}

/// Method: two of seven hosts have a key that the others lack, and two new hosts come to one of
/// them. Either the two have got another key, or they have missed a change.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_host_with_a_wrong_key_gets_no_majority_by_forgetting() {
    for (key, key_of_others, pair) in [(2, 1, &[6, 7][..]), (1, 2, &[6, 7]), (2, 1, &[7])] {
        let mut net = two_clusters(7, 0, STAGING);
        for number in pair {
            stop(&mut net, *number, Some(Duration::from_secs(60)));
        }
        for keys in [ring(&[1, 3]), ring(&[3]), ring(&[3, key_of_others]), ring(&[key_of_others])] {
            (1..=6).for_each(|number| net.handle(number, Input::Keys(&keys)));
        }
        for number in pair {
            start(&mut net, *number, 2, Settings { key, ..STAGING });
        }
        for number in [101, 102] {
            start(&mut net, number, 1, Settings { key, seed: 7, ..STAGING });
        }
        net.run_ms(60_000);
        assert_eq!(net.counted(7), (pair.len() + 2, 9), "key {key}");
    }
}

/// Method: the host returns with the new key to a minority of newer hosts, which list the old
/// ones as down.
#[test]
fn a_minority_that_knows_the_old_members_is_no_other_cluster() {
    let mut net = two_clusters(6, 0, STAGING);
    stop(&mut net, 6, Some(Duration::from_mins(10)));
    for number in [101, 102] {
        start(&mut net, number, 1, STAGING);
    }
    net.run_ms(10_000);
    net.nodes.retain(|number, _| *number > 100);
    for number in [101, 102] {
        net.handle(number, Input::Keys(&ring(&[1, 2])));
    }
    net.run_ms(30_000);
    start(&mut net, 6, 2, OTHER_KEY);
    for _ in 0..300 {
        net.run_ms(100);
        assert!(!net.nodes[&6].majority().is_held());
    }
    assert_eq!(net.counted(6), (3, 8));
}

#[test]
fn a_host_is_missed_after_a_power_cut_with_a_new_key() {
    let mut net = two_clusters(4, 0, STAGING);
    net.nodes.clear();
    (1..=3).for_each(|number| start(&mut net, number, 2, Settings { key: 2, ..STAGING }));
    net.run_ms(10_000);
    assert_eq!(net.nodes[&2].member(id(4)).map(|it| it.state.liveness), Some(Liveness::Away));
}

#[test]
fn a_reload_saves_the_new_setup() {
    let mut net = two_clusters(2, 0, STAGING);
    net.handle(2, Input::Keys(&ring(&[1, 2])));
    net.run_ms(2_000);
    assert_eq!(net.disks[&2].1.keys.len(), 2);
    net.nodes.get_mut(&2).unwrap().set_seed_names(["db:1".to_owned()].into());
    net.run_ms(2_000);
    assert_eq!(net.disks[&2].1.seeds, ["db:1".to_owned()].into());
}
