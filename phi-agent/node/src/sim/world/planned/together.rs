//! Goal: hosts that stop together lose no news of their stops, and that costs little.

use std::time::Duration;

use super::site::{MAINTENANCE, ms, with_servers};
use super::view::View;
use crate::sim::facts::Phase;
use crate::sim::network::rule::Ways;
use crate::sim::place::{HostId, Hosts};
use crate::sim::rng::SimRng;
use crate::sim::world::script::SIGTERM;

/// The first `rack` hosts of seven are cut off for some seconds, and stop for maintenance with a
/// `gap` between them. Returns whether another host ends up with a failure.
fn rack_reboot_fails_over(rack: usize, gap: Duration, seed: u64, without: Option<&str>) -> bool {
    let mut site = with_servers(7, seed, without);
    let cut = Ways::Between(vec![Hosts::of(0..rack)]);
    let heals_at = site.world.now + SimRng::new(seed, 0).between(ms(2_000), ms(4_500));
    site.world.switch_cut(0, &cut, true);
    let hosts = || (0..rack).map(HostId::new);
    for host in hosts() {
        site.take(MAINTENANCE, host.index());
        site.pass(gap);
    }
    site.pass(heals_at - site.world.now);
    site.world.switch_cut(0, &cut, false);
    site.wait_until(|site| hosts().all(|host| site.world.process(host).is_none()));
    hosts().for_each(|host| site.world.kill(host, Phase::Dead, "host-death"));
    site.pass(ms(20_000));
    let mut pairs = (rack..7).flat_map(|other| hosts().map(move |host| (HostId::new(other), host)));
    pairs.any(|(other, host)| View::of(other, host, &mut site.world).has_failure())
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_rack_that_stops_during_a_short_cut_causes_no_failover() {
    for rack in [2, 3] {
        let cases =
            || [0, 20, 300, 600].into_iter().flat_map(|gap| (0..5).map(move |it| (gap, it)));
        let wrong = |without| -> Vec<_> {
            let fails = |(gap, seed): &_| rack_reboot_fails_over(rack, ms(*gap), *seed, without);
            cases().filter(fails).collect()
        };
        assert_eq!(wrong(None), [], "{rack} hosts");
        assert!(!wrong(Some("handover")).is_empty(), "{rack} hosts");
    }
}

/// Returns the bytes with which all members stop, evenly spread over some `time`.
fn shutdown_bytes(members: u32, time: Duration, without: Option<&str>) -> u64 {
    let mut site = with_servers(members as usize, 0, without);
    site.pass(ms(10_000));
    for host in &mut site.world.hosts {
        host.sent_bytes = 0;
    }
    for host in 0..members as usize {
        site.take(SIGTERM, host);
        site.pass(time / members);
    }
    site.wait_until(|site| site.world.hosts.iter().all(|host| host.process.is_none()));
    site.world.hosts.iter().map(|host| host.sent_bytes).sum()
}

#[test]
#[ignore = "takes minutes: .ci/full confirmation"]
fn full_a_shutdown_of_300_members_costs_at_most_twice_as_much_with_handovers() {
    for time in [ms(0), ms(1_000), ms(20_000)] {
        let [with, without] = [None, Some("handover")].map(|it| shutdown_bytes(300, time, it));
        println!("within {time:?}: {with} bytes, and {without} without handovers");
        assert!(with <= 2 * without);
    }
}
