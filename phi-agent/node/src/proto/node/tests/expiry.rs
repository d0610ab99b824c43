//! Goal: a host that has been down for days stops counting on all members, but stays listed.

use std::time::Duration;

use crate::ident::NodeId;
use crate::proto::io::InternalInput;
use crate::proto::membership::departures::forget::EXPIRED_MAX;
use crate::proto::test_network::{Net, addr, config, id};
use crate::proto::{Change, Config, Input, Liveness, Safeguards};
use crate::seal::Ring;
use crate::wire::values::Values;

/// It stands for the default.
const FORGET_AFTER: Duration = Duration::from_secs(30);

fn usual(number: u16, start: u64) -> Config {
    let safeguards = Safeguards::default().with_short_days();
    Config { safeguards, forget_after: FORGET_AFTER, ..config(number, start) }
}

/// The same time, as an operator's own.
fn shortened(number: u16, start: u64) -> Config {
    Config { forget_after: FORGET_AFTER, ..config(number, start) }
}

impl Net {
    fn launch(&mut self, config: Config) {
        self.start_from_disk(config, &Ring::plaintext(), &[addr(1)]);
    }

    fn launched(count: u16) -> Self {
        let mut net = Self::new();
        (1..=count).for_each(|number| net.launch(usual(number, 1)));
        net.run_ms(10_000);
        net
    }

    fn let_expire(&mut self, number: u16) {
        self.power_off(number);
        self.run(FORGET_AFTER + Duration::from_secs(10));
    }

    /// Asserts that all nodes list the same members as expired, and count so many.
    #[track_caller]
    fn assert_expired(&self, expired: &[u16], known: usize) {
        let mut expected: Vec<NodeId> = expired.iter().copied().map(id).collect();
        expected.sort_unstable();
        for (number, node) in &self.nodes {
            let gone = node.members().filter(|member| !member.is_present());
            let listed: Vec<_> = gone.map(|member| (member.id, member.has_expired())).collect();
            let expected: Vec<_> = expected.iter().map(|id| (*id, true)).collect();
            assert_eq!((listed, node.majority().known), (expected, known), "{number}");
        }
    }
}

#[test]
fn an_expired_host_stays_listed_for_new_and_restarted_agents_and_counts_again_when_it_is_back() {
    let mut net = Net::launched(4);
    net.let_expire(4);
    net.assert_expired(&[4], 3);
    let is_expiry =
        |(number, event): &&(u16, crate::proto::Event)| *number == 1 && event.detail.has_expired;
    let changes: Vec<_> = net.events.iter().filter(is_expiry).map(|(_, it)| it.change).collect();
    assert_eq!(changes, [Change::Reason]);

    net.launch(usual(5, 1));
    net.run_ms(5_000);
    net.assert_expired(&[4], 4);
    for number in [1, 2, 3, 5] {
        net.launch(usual(number, 2));
        assert_eq!(net.counted(number).1, 4, "it is remembered, and does not count");
    }
    net.run_ms(15_000);
    net.assert_expired(&[4], 4);

    net.launch(usual(4, 2));
    net.run_ms(5_000);
    net.assert_expired(&[], 5);
}

#[test]
fn a_host_that_expires_behind_a_cut_counts_again_and_can_be_down_again() {
    let mut net = Net::launched(4);
    net.partition(&[4], &[1, 2, 3], true);
    net.run(2 * FORGET_AFTER);
    assert_eq!([net.counted(1), net.counted(4)], [(3, 3), (1, 4)]);
    net.cuts.clear();
    net.run_ms(15_000);
    net.assert_expired(&[], 4);
    net.power_off(4);
    net.run_ms(10_000);
    assert_eq!((net.holds(1, 4), net.counted(1)), (Some(Liveness::Down), (3, 4)));
}

#[test]
fn nothing_expires_without_a_majority() {
    let mut net = Net::launched(4);
    net.power_off(3);
    net.let_expire(4);
    assert_eq!(net.counted(1), (2, 4));
}

#[test]
fn a_member_that_was_off_learns_of_the_expiry_without_waiting_for_it() {
    let mut net = Net::launched(5);
    net.power_off(5);
    net.run_ms(20_000);
    net.power_off(4);
    net.run_ms(20_000);
    net.launch(usual(4, 2));
    net.run_ms(3_000);
    net.assert_expired(&[5], 4);
}

#[test]
fn an_operator_a_namesake_and_a_shorter_time_each_end_the_listing() {
    let forget = |net: &mut Net| net.handle(2, Input::Internal(InternalInput::Forget(id(4))));
    let namesake = |net: &mut Net| {
        let mut heir = usual(5, 1);
        heir.identity.name = config(4, 1).identity.name;
        net.launch(heir);
    };
    let shorten = |net: &mut Net| net.launch(shortened(3, 2));
    let ends: [fn(&mut Net); 3] = [forget, namesake, shorten];
    for (end, known) in ends.into_iter().zip([3, 4, 3]) {
        let mut net = Net::launched(4);
        net.let_expire(4);
        end(&mut net);
        net.run_ms(25_000);
        net.assert_expired(&[], known);
    }
}

#[test]
fn an_embedded_member_is_neither_saved_nor_kept_but_keeps_a_host() {
    let mut net = Net::launched(5);
    net.report(1, crate::wire::service::ServiceReason::Alive);
    let now = net.now;
    for number in [1, 2] {
        net.node_mut(number).edit_record(now).values = Some(Values::default());
    }
    net.run_ms(5_000);
    net.power_off(1);
    net.run_ms(10_000);
    assert!(net.disks[&3].1.inventories.of_hosts.is_empty());
    net.let_expire(5);
    net.assert_expired(&[5], 3);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_beyond_the_limit_all_members_drop_the_host_that_has_been_down_for_longest() {
    let mut net = Net::launched(3);
    let last = 4 + u16::try_from(EXPIRED_MAX).unwrap();
    for number in 4..=last {
        net.launch(usual(number, 1));
        net.run_ms(5_000);
        net.let_expire(number);
    }
    net.assert_expired(&Vec::from_iter(5..=last), 3);
}
