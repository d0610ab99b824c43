//! Explanations for made-up signs, without a protocol.

use super::*;
use crate::findings::finding::Who;
use crate::ident::NodeId;
use crate::wire::Labels;
use crate::wire::link_report::Ages;

const RIPE_S: u64 = 60;
const OLD: u64 = 999;

/// Hosts on a ring, each watching the two before it and the two after it. `labels` gives those of a
/// host, and `bad` the age of the sign of a link. Returns the settled causes in words.
fn named(
    hosts: usize,
    labels: impl Fn(usize) -> String,
    bad: impl Fn(usize, usize) -> Option<u64>,
) -> Vec<String> {
    let parse = |text: String| {
        let pairs = text.split_whitespace().map(|it| it.split_once('=').unwrap());
        Labels::new(pairs.map(|(key, it)| (key.parse().unwrap(), it.to_owned())).collect()).unwrap()
    };
    let labels: Vec<_> = (0..hosts).map(labels).map(parse).collect();
    let who = |id: u128| Who { name: format!("n{id}").parse().unwrap(), id: NodeId::from_bits(id) };
    let map = Map::new((0..).map(who).zip(&labels).collect());
    let steps = [1, 2, hosts - 2, hosts - 1];
    let ends = (0..hosts).flat_map(|from| steps.map(|step| (from, (from + step) % hosts)));
    let sign = |age| Sign {
        amount: 1,
        ages: Ages::default().after(Duration::from_secs(age)),
        ripe: Duration::from_secs(RIPE_S),
        is_sure: true,
    };
    let link =
        |ends: (usize, usize)| Link { ends, is_probed: false, sign: bad(ends.0, ends.1).map(sign) };
    let links: Vec<_> = ends.collect::<BTreeSet<_>>().into_iter().map(link).collect();
    let words = |it: Cause| {
        let subject = it.scope.map(|scope| map.subject(scope).unwrap().to_string());
        let subject = subject.unwrap_or_else(|| format!("{} links", it.share.0));
        format!("{subject} {}", it.direction.map_or("-", Direction::as_str))
    };
    let all = explain(&map, &links, |_| false).into_iter().filter(|it| it.is_settled);
    all.map(words).collect::<BTreeSet<_>>().into_iter().collect()
}

fn zones(host: usize) -> String {
    format!("zone={}", host % 3)
}

fn touching(hosts: &[usize], age: u64) -> impl Fn(usize, usize) -> Option<u64> {
    move |a, b| (hosts.contains(&a) || hosts.contains(&b)).then_some(age)
}

#[test]
fn the_smallest_cause_is_named() {
    let only = |bad: fn(usize, usize) -> bool, cause| {
        assert_eq!(named(12, zones, |a, b| bad(a, b).then_some(OLD)), [cause]);
    };
    only(|a, b| (a, b) == (4, 3), "1 links in");
    only(|a, _| a == 7, "n7 out");
    only(|a, b| a == 7 || b == 7, "n7 both");
    only(|a, b| a % 3 + b % 3 == 1, "zone=0 and zone=1 both");
    only(|_, b| b % 3 == 2, "zone=2 in");
    only(|_, _| true, "the network -");
}

/// Method: any two hosts, in clusters in which all others share a label.
#[test]
#[ignore = "long: .ci/run"]
fn long_two_bad_hosts_get_neither_their_zone_nor_the_healthy_ones_blamed() {
    for (hosts, other) in (4..=10).flat_map(|hosts| (1..hosts).map(move |it| (hosts, it))) {
        let bad = [0, other];
        let labels = |it| if bad.contains(&it) { String::new() } else { "os=debian".to_owned() };
        let right = ["n0 both".to_owned(), format!("n{other} both")];
        assert_eq!(named(hosts, labels, touching(&bad, OLD)), right, "{hosts}");
        for age in 0..RIPE_S {
            let early = named(hosts, labels, touching(&bad, age));
            assert!(early.iter().all(|it| right.contains(it)), "{hosts}, {age}: {early:?}");
        }
    }
    assert_eq!(named(12, zones, touching(&[0, 6], OLD)), ["n0 both", "n6 both"]);
}

#[test]
fn without_a_cause_that_stands_out_only_the_links_are_named() {
    assert_eq!(named(3, zones, touching(&[0, 1], OLD)), ["3 links -"]);
    // Either the uplink of the zone is bad, or both hosts outside it are.
    let labels = |it| if it % 4 == 0 { String::new() } else { "zone=a".to_owned() };
    assert_eq!(named(8, labels, touching(&[0, 4], OLD)), ["8 links -"]);
}

#[test]
fn a_place_wins_a_tie_and_the_labels_of_phi_form_no_group() {
    let with = |text: &'static str| move |it| if it < 3 { text.to_owned() } else { String::new() };
    let cause = |text| named(12, with(text), touching(&[0, 1, 2], OLD));
    assert_eq!(cause("app=db zone=a"), ["zone=a both"]);
    assert_eq!(cause("app=db phi.ephemeral=true"), ["app=db both"]);
    assert_eq!(cause("phi.ephemeral=true"), ["n0 both", "n1 both", "n2 both"]);
}

#[test]
fn a_cut_among_the_members_of_a_group_is_named_as_such() {
    let is_client = |it: usize| !it.is_multiple_of(4);
    let labels = |it| if is_client(it) { "role=client" } else { "role=server" }.to_owned();
    let found = named(12, labels, |a, b| (is_client(a) && is_client(b)).then_some(OLD));
    assert_eq!(found, ["role=client within"]);
}

/// Method: one host reports any of its links, and its neighbours any to it.
#[test]
fn one_faulty_host_gets_no_other_blamed() {
    for (choice, age) in (0_u32..256).flat_map(|it| [10, 40, OLD].map(|age| (it, age))) {
        let place = |other: usize| [5, 6, 8, 9].iter().position(|it| *it == other);
        let bit = |a, b| if a == 7 { place(b) } else { Some(4 + place(a).filter(|_| b == 7)?) };
        let bad = |a, b| bit(a, b).filter(|it| choice >> it & 1 == 1).map(|_| age);
        for it in named(12, |it| format!("{} rack={}", zones(it), it / 2), bad) {
            assert!(it.starts_with("n7 ") || it.contains("links"), "{choice:b}: {it}");
        }
    }
}

#[test]
fn a_cause_waits_longer_while_other_signs_come_in() {
    let is_named = |age, other: Option<u64>| {
        let bad = |a, b| if a == 7 { Some(age) } else { other.filter(|_| (a, b) == (0, 1)) };
        named(12, zones, bad).contains(&"n7 out".to_owned())
    };
    assert!(!is_named(7, None) && is_named(8, None) && is_named(8, Some(RIPE_S)));
    assert!(!is_named(29, Some(5)) && is_named(30, Some(5)));
}

#[test]
fn a_cause_with_fewer_new_signs_than_the_rest_waits_until_it_is_ripe() {
    let is_named = |age| {
        let bad = |a, _| if a == 7 { Some(age) } else { [0, 3].contains(&a).then_some(5) };
        named(12, zones, bad).contains(&"n7 out".to_owned())
    };
    assert!(!is_named(RIPE_S - 1) && is_named(RIPE_S));
}
