//! Questions without a host, about a service with two instances.

use std::time::Duration;

use super::{PRIMARY, PROMISED, SECOND, STEP, Site, scenario};
use crate::services::ServiceState;
use crate::sim::facts::Phase;
use crate::sim::network::rule::Ways;
use crate::sim::place::{HostId, Hosts};
use crate::sim::workload::{Life, Watch};

/// The host of the other instance. Its agent gets the questions.
const ASKER: usize = 1;

fn two_instances(members: usize, without: Option<&str>, seed: u64) -> Site {
    let servers = [(PRIMARY, Watch::Parent), (HostId::new(ASKER), Watch::Parent)];
    let mut site = Site::unchecked(&scenario(members, without), seed, &servers);
    site.pass(8 * SECOND);
    site
}

impl Site {
    /// Returns whether the asker lists the instance on `host` as down within the promised time.
    fn comes_to_list_as_down(&mut self, host: HostId) -> bool {
        let state = |site: &Self| site.listed(ASKER, host.index(), "s0").unwrap().state;
        self.wait_for(PROMISED, STEP, |site| state(site) == ServiceState::Down).is_some()
    }

    fn crash_own_instance(&mut self) {
        self.set_life(HostId::new(ASKER), Life::Dead);
        self.world.report_programs();
        assert!(self.comes_to_list_as_down(HostId::new(ASKER)));
    }
}

/// The smaller side of a cut loses the primary, and then its own instance crashes. Returns whether
/// it ever says that the service has failed.
fn minority_says_failed(without: Option<&str>, seed: u64) -> bool {
    let mut site = two_instances(5, without, seed);
    // The witnesses then check its host already, and lose it while they still hold the majority.
    site.world.kill(PRIMARY, Phase::Crashed, "crash");
    site.pass(3 * SECOND);
    site.world.switch_cut(0, &Ways::Between(vec![Hosts::of([ASKER, 2])]), true);
    if !site.comes_to_list_as_down(PRIMARY) {
        return false;
    }
    site.crash_own_instance();
    let mut has_failed = false;
    let end = site.world.now + PROMISED;
    while site.world.now < end {
        has_failed |= site.ask_about("/s0", ASKER).failed() == Some(true);
        site.pass(STEP);
    }
    assert!(!site.ask_about("/s0", ASKER).is_pending(), "no program waits for ever");
    has_failed
}

#[test]
fn a_minority_whose_own_instance_crashes_cannot_tell_about_a_hidden_one() {
    assert!((0..4).all(|seed| !minority_says_failed(None, seed)));
    assert!((0..4).any(|seed| minority_says_failed(Some("fresh-proof"), seed)));
}

/// Method: no program has asked about the first loss.
#[test]
fn an_old_loss_of_another_instance_delays_no_answer() {
    for age in [PROMISED, Duration::from_secs(90)] {
        let mut site = two_instances(3, None, 0);
        site.power_off(0..1);
        site.pass(age);
        site.crash_own_instance();
        assert_eq!(site.ask_about("/s0", ASKER).failed(), Some(true), "after {age:?}");
    }
}
