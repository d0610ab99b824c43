//! Goal: members that reach only one host give no second majority, and a liar can add few.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use super::hostile::{datagram, fake_member};
use crate::proto::table::rings::Rings;
use crate::proto::test_network::{Net, addr, config, id};
use crate::proto::{Change, Config};
use crate::wire::{List, Message, Page, Presence};

const SECOND: Duration = Duration::from_secs(1);

/// The number of the first member that is behind a host.
const FIRST_APP: u16 = 11;

const TWO_EACH: [u16; 6] = [1, 1, 2, 2, 3, 3];

const BOTH_GROUPS: [&str; 4] = ["n11", "n12", "n2", "n3"];

struct Site {
    net: Net,
    hosts: Vec<u16>,
    /// Each member that reaches only one host, and that host.
    apps: Vec<(u16, u16)>,
}

impl Site {
    /// Starts one member behind each of the hosts in `homes`, and waits for a minute.
    fn new(hosts: u16, homes: &[u16]) -> Self {
        let mut site = Self::of_hosts(hosts);
        site.deploy(FIRST_APP, homes);
        site
    }

    fn of_hosts(hosts: u16) -> Self {
        Self { net: Net::cluster(hosts), hosts: (1..=hosts).collect(), apps: Vec::new() }
    }

    /// Replaces all members behind hosts with new ones, whose numbers begin at `first`.
    fn deploy(&mut self, first: u16, homes: &[u16]) {
        self.deploy_with(first, homes, |app| config(app, 1));
    }

    fn deploy_with(&mut self, first: u16, homes: &[u16], config: impl Fn(u16) -> Config) {
        let new = (first..).zip(homes.iter().copied()).collect();
        for (old, _) in std::mem::replace(&mut self.apps, new) {
            self.net.leave(old);
            self.net.run(SECOND);
        }
        for (app, home) in self.apps.clone() {
            let elsewhere = self.side(|host| host != home);
            self.net.partition(&[app], &elsewhere, true);
            self.net.start(app, config(app), &[addr(home)]);
        }
        self.net.run(60 * SECOND);
    }

    /// Restarts all members behind hosts at once, each with its disk.
    fn restart_apps(&mut self) {
        let disks: Vec<_> = self.apps.iter().map(|(app, _)| self.net.saved(*app)).collect();
        for (&(app, home), disk) in self.apps.iter().zip(&disks) {
            self.net.start(app, config(app, 2), &[addr(home)]);
            self.net.remind(app, disk);
        }
    }

    /// Returns three hosts. Each will have two members at the same two inner addresses.
    fn with_same_addresses() -> Self {
        let mut site = Self::of_hosts(3);
        for (app, home) in (FIRST_APP..).zip(TWO_EACH) {
            let inner = SocketAddr::from(([172, 17, 0, 2 + u8::from(app % 2 == 0)], 16_180));
            let sibling = FIRST_APP + ((app - FIRST_APP) ^ 1);
            site.net.translate(home, inner, app);
            site.net.translate(sibling, inner, app);
        }
        site
    }

    /// Cuts the first host off, with the members behind it. Returns which sides hold a majority.
    fn cut_off_first(&mut self) -> [bool; 2] {
        let (near, far) = (self.side(|host| host == 1), self.side(|host| host != 1));
        self.net.partition(&near, &far, true);
        self.net.run(20 * SECOND);
        [self.holds_majority(&near), self.holds_majority(&far)]
    }

    /// Returns some hosts, and the members behind them.
    fn side(&self, is_in: impl Fn(u16) -> bool) -> Vec<u16> {
        let apps = self.apps.iter().filter(|(_, home)| is_in(*home)).map(|(app, _)| *app);
        self.hosts.iter().copied().filter(|host| is_in(*host)).chain(apps).collect()
    }

    fn counts(&self) -> Vec<(usize, usize)> {
        self.side(|_| true).into_iter().map(|member| self.net.counted(member)).collect()
    }

    /// Returns the members that `reader` counts, but must not route to.
    fn unrouted(&self, reader: u16) -> Vec<&str> {
        let unrouted = self.net.node(reader).members().filter(|member| member.is_unroutable());
        unrouted.map(|member| member.name.as_str()).collect()
    }

    /// Returns the members that some other member reaches only through `host`.
    fn linked_by(&self, host: u16) -> Vec<&str> {
        let pairs = self.net.node(host).linked_pairs().into_iter();
        Vec::from_iter(pairs.map(|(_, member)| member.name.as_str()).collect::<BTreeSet<_>>())
    }

    /// Starts one member that talks to the first host at `gateway`, and is seen at `own`.
    fn start_inner(&mut self, gateway: SocketAddr, own: SocketAddr) {
        self.net.translate(1, own, FIRST_APP);
        self.net.translate(FIRST_APP, gateway, 1);
        self.net.partition(&[FIRST_APP], &[2, 3], true);
        self.net.start(FIRST_APP, config(FIRST_APP, 1), &[gateway]);
        self.net.run(30 * SECOND);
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

#[test]
fn the_same_inner_addresses_on_each_host_give_one_majority() {
    let mut site = Site::with_same_addresses();
    site.deploy(FIRST_APP, &TWO_EACH);
    assert_eq!(site.counts(), [(9, 9); 9]);
    site.net.upgrade(2, 2 * SECOND, &[addr(1)]);
    site.net.upgrade(FIRST_APP, 2 * SECOND, &[addr(1)]);
    site.net.run(15 * SECOND);
    assert_eq!(site.counts(), [(9, 9); 9], "after restarts");
    assert_eq!(site.cut_off_first(), [false, true]);
}

#[test]
fn the_same_names_at_those_addresses_cause_an_alarm() {
    let mut site = Site::with_same_addresses();
    site.deploy_with(FIRST_APP, &TWO_EACH, |app| {
        let mut config = config(app, 1);
        config.identity.name = format!("app-{}", app % 2).parse().unwrap();
        config
    });
    for host in 1..=3 {
        let mut events = site.net.events.iter().filter(|(observer, _)| *observer == host);
        assert!(events.any(|(_, event)| matches!(event.change, Change::NameTaken { .. })));
        assert_eq!(site.net.counted(host), (9, 9));
    }
}

#[test]
fn members_that_have_left_make_room_for_the_next_deploy() {
    let mut site = Site::of_hosts(3);
    for first in [20, 30, 40] {
        site.deploy(first, &[1; 4]);
        assert_eq!(site.counts(), [(7, 7); 7], "from {first} on");
    }
    assert_eq!(site.net.node(2).members().count(), 2 + 8);
    assert_eq!(site.cut_off_first(), [true, false]);
}

#[test]
fn a_host_whose_neighbours_are_all_behind_it_gives_one_majority() {
    let hides_host = |first: &u16| {
        let mut rings = Rings::new(config(1, 1).observers);
        (1..=3).chain(*first..first + 4).for_each(|member| rings.insert(id(member)));
        rings.observers(id(1), &|_| false).is_disjoint(&[id(2), id(3)].into())
    };
    let mut site = Site::of_hosts(3);
    site.deploy((FIRST_APP..1_000).find(hides_host).unwrap(), &[1; 4]);
    assert_eq!(site.counts(), [(7, 7); 7]);
    assert_eq!(site.cut_off_first(), [true, false]);
}

#[test]
fn the_word_of_the_only_other_host_is_no_reason_to_route_even_after_a_restart() {
    let mut site = Site::new(2, &[1]);
    assert_eq!((site.counts(), site.unrouted(2)), (vec![(3, 3); 3], vec!["n11"]));
    site.net.upgrade(2, 2 * SECOND, &[addr(1)]);
    site.net.run(15 * SECOND);
    assert_eq!((site.counts(), site.unrouted(2)), (vec![(3, 3); 3], vec!["n11"]));
    site.net.heal();
    site.net.run(60 * SECOND);
    assert_eq!(site.unrouted(2), [""; 0]);
}

/// Returns a site whose host 3 was cut off while two members started behind host 1, and a new host
/// 4 joined. The two have restarted since, and may have been without their host for a while.
fn site_with_unmet_host(is_alone_at_first: bool) -> Site {
    let (mut site, apps) = (Site::of_hosts(3), [FIRST_APP, FIRST_APP + 1]);
    site.net.partition(&[3], &[1, 2, 4], true);
    site.net.partition(&[4], &apps, true);
    site.net.run(20 * SECOND);
    site.net.start(4, config(4, 1), &[addr(1)]);
    site.deploy(FIRST_APP, &[1, 1]);
    site.net.partition(&apps, &[1], is_alone_at_first);
    site.restart_apps();
    site.net.run(30 * SECOND);
    site.net.partition(&apps, &[1], false);
    site.net.run(30 * SECOND);
    site
}

#[test]
fn a_host_that_was_down_at_their_start_is_routed_to_only_by_those_that_reach_it() {
    for (is_alone_at_first, restarts) in
        [(true, false), (true, true), (false, false), (false, true)]
    {
        let mut site = site_with_unmet_host(is_alone_at_first);
        site.net.partition(&[3], &[1, 2, 4], false);
        if restarts {
            site.net.start(3, config(3, 2), &[addr(1)]);
        }
        site.net.run(30 * SECOND);
        assert!(site.net.node(FIRST_APP).member(id(3)).unwrap().is_present());
        assert!(site.unrouted(FIRST_APP).contains(&"n3"), "{is_alone_at_first} {restarts}");
        assert!(!site.unrouted(4).contains(&"n3"));
    }
}

/// Method: they know no other host, so nothing has shown them yet that they reach only their own.
#[test]
fn the_only_other_host_is_not_routed_to_either_if_it_was_down_at_their_start() {
    let mut site = Site::of_hosts(2);
    site.net.partition(&[2], &[1], true);
    site.net.run(20 * SECOND);
    site.deploy(FIRST_APP, &[1, 1]);
    site.restart_apps();
    site.net.run(30 * SECOND);
    site.net.partition(&[2], &[1], false);
    site.net.run(30 * SECOND);
    assert!(site.net.node(FIRST_APP).member(id(2)).unwrap().is_present());
    assert_eq!(site.unrouted(FIRST_APP), ["n2"]);
}

/// Method: they say hello to the host before they adopt its verdict, so it enters the table later.
#[test]
fn a_host_that_is_down_when_they_restart_with_empty_disks_is_not_routed_to() {
    let mut site = Site::of_hosts(3);
    site.net.partition(&[3], &[1, 2], true);
    site.net.run(20 * SECOND);
    site.deploy_with(FIRST_APP, &[1, 1], |app| config(app, 2));
    assert!(!site.net.node(FIRST_APP).member(id(3)).unwrap().is_present());
    assert!(site.unrouted(FIRST_APP).contains(&"n3"));
    assert!(!site.unrouted(2).contains(&"n3"), "the other hosts have met it");
}

#[test]
fn a_single_program_on_loopback_routes_to_the_hosts_that_its_own_one_reaches() {
    let mut site = Site::of_hosts(3);
    site.start_inner("127.0.0.1:16180".parse().unwrap(), "127.0.0.1:7001".parse().unwrap());
    assert_eq!((site.net.counted(FIRST_APP), site.unrouted(FIRST_APP)), ((4, 4), vec![]));
}

/// Method: another host reports a member at the same inner address. So the host says hello there,
/// and its own member answers where it sees the host.
#[test]
fn the_inner_address_of_a_host_reaches_no_other_host() {
    for addresses in
        [["127.0.0.1:16180", "127.0.0.1:7001"], ["172.17.0.1:16180", "172.17.0.2:16180"]]
    {
        let [gateway, inner]: [SocketAddr; 2] = addresses.map(|addr| addr.parse().unwrap());
        let mut site = Site::of_hosts(3);
        site.net.upgrade(1, SECOND, &[addr(2)]);
        site.start_inner(gateway, inner);
        let members = List::first_of(vec![Presence { addr: inner, ..fake_member(1) }]);
        let page = Page { incarnation: site.net.node(2).incarnation(), members };
        let bytes = datagram(&site.net, 2, 1, Message::Page(page));
        site.net.deliver(1, addr(2), &bytes);
        site.net.run(10 * SECOND);
        assert_eq!(site.net.node(2).member(id(1)).unwrap().addr, addr(1));
        // A host cannot tell a container from a member on a second network.
        let own = if gateway.ip().is_loopback() { addr(1) } else { gateway };
        assert_eq!(site.net.node(1).addr(), Some(own));
    }
}

#[test]
fn a_host_knows_the_groups_that_only_it_links() {
    let mut site = Site::new(3, &[1, 1]);
    assert_eq!(site.linked_by(1), BOTH_GROUPS);
    for other in [2, 3, FIRST_APP] {
        assert_eq!(site.linked_by(other), [""; 0], "n{other} is the link for no member");
    }
    site.net.upgrade(1, 2 * SECOND, &[addr(2)]);
    site.net.run(10 * SECOND);
    assert_eq!(site.linked_by(1), BOTH_GROUPS, "after a restart");

    site.deploy(FIRST_APP, &[]);
    assert_eq!(site.linked_by(1), [""; 0]);
    site.net.leave(1);
    site.net.run(15 * SECOND);
    assert_eq!([site.net.counted(2), site.net.counted(3)], [(2, 2); 2]);
}

#[test]
fn seeds_behind_a_host_are_named_once_the_join_storm_is_over() {
    let mut site = Site::new(3, &[1, 1]);
    for host in [2, 3] {
        site.net.upgrade(host, 2 * SECOND, &[addr(1), addr(FIRST_APP), addr(FIRST_APP + 1)]);
        site.net.run(15 * SECOND);
    }
    assert_eq!(site.linked_by(1), BOTH_GROUPS);
    assert_eq!(site.cut_off_first(), [true, false]);
}

#[test]
fn a_member_that_the_others_do_not_count_need_not_leave_first() {
    assert_eq!(Site::new(3, &[1]).linked_by(1), [""; 0]);
}

#[test]
fn both_groups_are_named_if_the_containers_are_older_than_the_other_agents() {
    let mut site = Site::new(3, &[1, 1]);
    for host in [2, 3] {
        site.net.upgrade(host, 2 * SECOND, &[addr(1)]);
        site.net.run(15 * SECOND);
    }
    assert_eq!(site.linked_by(1), BOTH_GROUPS);
}

#[test]
fn a_program_on_loopback_that_the_only_other_host_counts_must_leave_first() {
    let mut site = Site::of_hosts(2);
    site.start_inner("127.0.0.1:16180".parse().unwrap(), "127.0.0.1:7001".parse().unwrap());
    assert_eq!((site.net.counted(2), site.linked_by(1)), ((3, 3), vec!["n11"]));
}

#[test]
fn one_blocked_link_and_a_restart_keep_no_host_from_leaving() {
    let mut site = Site::of_hosts(5);
    site.net.partition(&[1], &[6], true);
    site.net.start(6, config(6, 1), &[addr(2)]);
    site.net.run(30 * SECOND);
    site.net.upgrade(6, 2 * SECOND, &[addr(2)]);
    site.net.run(30 * SECOND);
    assert_eq!(site.unrouted(1), [""; 0]);
    for host in 1..=6 {
        assert_eq!(site.linked_by(host), [""; 0], "n{host}");
    }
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
