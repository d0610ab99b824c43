//! Goal: a large cluster keeps its majority when the members that collect the proofs fail, and
//! asking never becomes a storm.
//!
//! Method: aim each fault at the first members in line. `PHI_MEMBERS` and `PHI_SEED` set the size
//! and the seed, which `.ci/full large` draws.

mod watching;

use super::trials::{seed, set_profile};
use crate::proto::{Config, Majority, Profile};
use crate::sim::place::HostId;
use crate::sim::rng::SimRng;
use watching::*;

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
    assert!(watch(&mut world, 40, "joins", |host| host < old).lacking.is_empty());
    // A member that hears no other one counts only itself.
    let blackout = watch(&mut world, 60, "blackout", all);
    assert!(blackout.last_lack < 50.0 && blackout.turns_max <= 3 * TURNS_MAX, "{blackout:?}");
    assert_no_findings(world);
}

#[test]
fn a_request_without_an_input_sees_the_majority_as_it_is_now() {
    for (stalled_until_s, is_held) in [(21, true), (45, false)] {
        let pause = "{ at = '20s', for = '30s', fault = 'pause', nodes = [0] }";
        let mut world = new_world(3, &[pause.to_owned()]);
        watch(&mut world, stalled_until_s, "stalled", all);
        world.with_process(HostId::new(0), |process, _, _| {
            assert_eq!(process.node().majority().is_held(), is_held);
        });
    }
}

/// Returns a random 40 % of the hosts that include the `first` ones in line, and the rest.
fn split_with_first(first: usize, line: &[usize]) -> (Vec<usize>, Vec<usize>) {
    let further = (line.len() * 4 / 10).saturating_sub(first);
    let drawn = SimRng::new(seed(), 0).choose(further, line.len() - first);
    let places = (0..first).chain(drawn.into_iter().map(|place| first + place));
    let smaller: Vec<usize> = places.map(|place| line[place]).collect();
    let larger = line.iter().copied().filter(|host| !smaller.contains(host)).collect();
    (smaller, larger)
}

/// Method: the first members in line are on the smaller side, and every third host stalls.
#[test]
#[ignore = "long: .ci/run"]
fn long_only_the_larger_side_keeps_its_majority_while_many_hosts_stall() {
    let (size, line) = (size(), line(size()));
    let (smaller, larger) = split_with_first(3, &line);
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
    assert_eq!(split.lacking, smaller.iter().copied().collect());
    assert!(split.turns_max <= 3 * TURNS_MAX, "{split:?}");
    assert_undisturbed(&watch(&mut world, 40, "larger side", |host| larger.contains(&host)));
    let healed = watch(&mut world, 60, "heal", all);
    assert!(healed.last_lack < 50.0 && healed.turns_max <= 3 * TURNS_MAX, "{healed:?}");
    assert!(healed.lacking.iter().all(|host| smaller.contains(host)), "{healed:?}");
    assert_no_findings(world);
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

/// Method: the first three have the profile `wan`, so they answer, but bring no proof in time.
#[test]
#[ignore = "long: .ci/run"]
fn long_slow_members_first_in_line_add_little_traffic() {
    let line = line(100);
    let settings: [fn(usize, &mut Config); 2] = [
        |_, _| {},
        |host, config| set_profile(if host < 3 { Profile::Wan } else { Profile::Lan }, config),
    ];
    let [usual, with_slow] = settings.map(|configure| {
        let mut world = new_world(100, &[]).without_checkers();
        world.configure = configure;
        let ids = world.ids();
        for (host, lowest) in world.hosts.iter_mut().zip(&line) {
            host.id = ids[*lowest];
        }
        watch(&mut world, 30, "forming", all);
        let idle = watch(&mut world, 60, "idle", all);
        assert_undisturbed(&idle);
        idle.bytes.0
    });
    assert!(with_slow <= usual * 11 / 10, "{with_slow} B/s, and usually {usual}");
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_single_hub_outside_the_line_keeps_the_majority_of_its_spokes() {
    let size = size().min(301);
    let spokes = &line(size)[..size - 1];
    let cut = format!("{{ at = '20s', fault = 'cut', from = {spokes:?}, to = {spokes:?} }}");
    // The traffic of such a hub is a documented limit.
    let mut world = new_world(size, &[cut]).without_checkers();
    watch(&mut world, 20, "forming", all);
    watch(&mut world, 60, "finding the hub", all);
    assert!(watch(&mut world, 100, "one hub", all).lacking.is_empty());
}

#[test]
#[ignore = "long: .ci/run"]
fn long_spokes_in_a_minority_count_each_other_as_present() {
    let faults = [
        "{ at = '10s', fault = 'cut', from = '1..11', to = '1..11' }",
        "{ at = '30s', fault = 'host-death', nodes = '11..24' }",
    ];
    let mut world = new_world(24, &faults.map(str::to_owned));
    watch(&mut world, 70, "a minority behind a hub", all);
    for host in 0..11 {
        let count = world.process(HostId::new(host)).unwrap().node().majority();
        assert_eq!(count, Majority { present: 11, known: 24 }, "n{host}");
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_larger_side_forms_a_new_line_if_the_whole_line_is_cut_off() {
    let size = size().max(40);
    let (smaller, larger) = split_with_first(16, &line(size));
    let cut = format!("{{ at = '20s', fault = 'partition', nodes = {smaller:?} }}");
    let mut world = new_world(size, &[cut]);
    watch(&mut world, 20, "forming", all);
    let split = watch(&mut world, 40, "without the line", |host| larger.contains(&host));
    assert!(split.last_lack < 35.0, "{split:?}");
    assert_no_findings(world);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_blackout_costs_the_majority_only_if_it_outlasts_the_silence_timeout() {
    let mut rng = SimRng::new(seed(), 0);
    for size in [3, 5, 12, size()] {
        let blackouts = [(20, 2), (35, 2), (50, 2), (65, 5)].map(|(second, length)| {
            let at = 1_000 * second + rng.below(3_000);
            format!("{{ at = '{at}ms', for = '{length}s', fault = 'cut' }}")
        });
        let mut world = new_world(size, &blackouts);
        watch(&mut world, 20, "forming", all);
        assert!(watch(&mut world, 65, "short blackouts", all).lacking.is_empty());
        let long = watch(&mut world, 85, "long blackout", all);
        assert!(long.lacking.len() == size && long.last_lack < 80.0, "{long:?}");
        assert_no_findings(world);
    }
}

/// Method: the cut has one direction, and the larger side stalls, so no verdict ends the majority.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_short_suspend_extends_the_majority_of_no_other_host() {
    for suspend_at in (36_000..42_000).step_by(500) {
        let mut faults = vec![
            "{ at = '30s', fault = 'cut', from = '0..4', to = '4..9' }".to_owned(),
            format!("{{ at = '{suspend_at}ms', for = '2500ms', fault = 'suspend', nodes = [0] }}"),
        ];
        for (at, host) in (24_000..50_000).step_by(2_800).zip((4..9).cycle()) {
            faults.push(format!(
                "{{ at = '{at}ms', for = '4500ms', fault = 'pause', nodes = [{host}] }}"
            ));
        }
        let mut world = new_world(9, &faults);
        watch(&mut world, 54, "suspend", all);
        assert_no_findings(world);
    }
}
