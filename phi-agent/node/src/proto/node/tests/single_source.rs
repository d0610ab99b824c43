//! Goal: members that reach only one host give no second majority, and a liar can add few.

use std::time::Duration;

use super::hostile::{datagram, fake_member};
use crate::proto::test_network::{Net, addr, config};
use crate::wire::{List, Message, Page, Presence};

const SECOND: Duration = Duration::from_secs(1);

/// The number of the first member that is behind a host.
const FIRST_APP: u16 = 11;

struct Site {
    net: Net,
    hosts: Vec<u16>,
    /// Each member that reaches only one host, and that host.
    apps: Vec<(u16, u16)>,
}

impl Site {
    /// Starts one member behind each of the hosts in `homes`, and waits for a minute.
    fn new(hosts: u16, homes: &[u16]) -> Self {
        let apps: Vec<_> = (FIRST_APP..).zip(homes.iter().copied()).collect();
        let mut site = Self { net: Net::cluster(hosts), hosts: (1..=hosts).collect(), apps };
        for (app, home) in site.apps.clone() {
            let elsewhere = site.side(|host| host != home);
            site.net.partition(&[app], &elsewhere, true);
            site.net.start(app, config(app, 1), &[addr(home)]);
        }
        site.net.run(60 * SECOND);
        site
    }

    /// Returns some hosts, and the members behind them.
    fn side(&self, is_in: impl Fn(u16) -> bool) -> Vec<u16> {
        let apps = self.apps.iter().filter(|(_, home)| is_in(*home)).map(|(app, _)| *app);
        self.hosts.iter().copied().filter(|host| is_in(*host)).chain(apps).collect()
    }

    fn counts(&self) -> Vec<(usize, usize)> {
        self.side(|_| true).into_iter().map(|member| self.net.counted(member)).collect()
    }

    fn holds_majority(&self, side: &[u16]) -> bool {
        side.iter().any(|member| self.net.node(*member).majority().is_held())
    }
}

fn assert_one_majority(hosts: u16, homes: &[u16], is_left: impl Fn(u16) -> bool) {
    let mut site = Site::new(hosts, homes);
    let (left, right) = (site.side(&is_left), site.side(|host| !is_left(host)));
    let case = format!("{hosts} hosts, members behind {homes:?}, {left:?} | {right:?}");
    if homes.len() > 1 {
        let all = left.len() + right.len();
        assert_eq!(site.counts(), vec![(all, all); all], "{case}");
    }
    site.net.partition(&left, &right, true);
    site.net.run(15 * SECOND);
    for _ in 0..3 {
        assert!(!(site.holds_majority(&left) && site.holds_majority(&right)), "{case}");
        site.net.run(10 * SECOND);
    }
    // An even split has no majority, and a single member behind a host can make it one there.
    if left.len().abs_diff(right.len()) > usize::from(homes.len() == 1) {
        assert!(site.holds_majority(&left) || site.holds_majority(&right), "{case}");
    }
}

#[test]
fn two_members_behind_one_host_give_one_majority() {
    assert_one_majority(3, &[1, 1], |host| host == 1);
}

#[test]
fn two_hosts_with_one_such_member_each_give_one_majority() {
    assert_one_majority(4, &[1, 2], |host| host % 2 == 1);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_members_behind_any_hosts_give_one_majority() {
    for hosts in 3..=6 {
        for homes in [&[1][..], &[1, 1], &[1, 3], &[1; 4], &[1, 1, 3, 3], &[1, 1, 2, 3]] {
            for last in 1..hosts {
                assert_one_majority(hosts, homes, |host| host <= last);
            }
            assert_one_majority(hosts, homes, |host| host == 1 || host > 3);
        }
    }
}

#[test]
fn one_member_behind_a_host_counts_only_there_and_costs_no_majority() {
    let mut site = Site::new(3, &[1]);
    assert_eq!(site.counts(), [(4, 4), (3, 3), (3, 3), (4, 4)]);
    site.side(|host| host == 1).into_iter().for_each(|member| site.net.power_off(member));
    site.net.run(20 * SECOND);
    assert_eq!([site.net.counted(2), site.net.counted(3)], [(2, 3); 2]);
}

#[test]
fn such_members_still_count_after_restarts_and_are_ordinary_once_they_are_reached() {
    let mut site = Site::new(3, &[1, 1]);
    site.net.upgrade(2, 2 * SECOND, &[addr(1)]);
    site.net.run(15 * SECOND);
    site.net.upgrade(FIRST_APP, 2 * SECOND, &[addr(1)]);
    site.net.run(15 * SECOND);
    let single_source =
        |net: &Net| net.node(2).members().filter(|it| it.is_single_source()).count();
    assert_eq!((site.counts(), single_source(&site.net)), (vec![(5, 5); 5], 2));

    site.net.heal();
    site.net.run(60 * SECOND);
    assert_eq!((site.counts(), single_source(&site.net)), (vec![(5, 5); 5], 0));
}

/// Lets host 1 tell host `to` of twelve invented members, from the number `first` on.
fn lie(net: &mut Net, to: u16, first: u16, is_marked: bool) {
    let invented = (first..first + 12).map(|number| fake_member(number.into()));
    let mark = |it: Presence| if is_marked { it.as_single_source() } else { it };
    let members = List::first_of(invented.map(mark).collect::<Vec<_>>());
    let incarnation = net.node(1).incarnation();
    let bytes = datagram(net, 1, to, Message::Page(Page { incarnation, members }));
    net.deliver(to, addr(1), &bytes);
}

/// Method: the liar tells all hosts of the same members, or each of others at first. Then it
/// confirms whatever it has told any host.
#[test]
fn a_liar_that_insists_adds_at_most_eight_members() {
    let page = |to: u16, second: u16| if second < 45 { to } else { 2 + (to + second) % 4 };
    for (stride, is_marked) in [(0, false), (12, false), (12, true)] {
        let mut net = Net::cluster(5);
        for second in 0..90 {
            (2..=5).for_each(|to| lie(&mut net, to, 1 + page(to, second) * stride, is_marked));
            net.run(SECOND);
            assert!((2..=5).all(|host| net.node(host).members().count() <= 4 + 8), "{second}");
            if second < 20 && !is_marked {
                assert_eq!(net.node(2).members().count(), 4, "{second}");
            }
        }
        assert_eq!(net.node(2).members().count(), 4 + 8, "the rule has applied");
    }
}
