//! Findings of whole nodes: when they begin, and when they end.

use std::collections::BTreeSet;

use super::*;
use crate::proto::test_network::{Net, id};
use crate::wire::Labels;

/// All links on which member 3 of five sends.
const FROM_3: [(u16, u16); 4] = [(3, 1), (3, 2), (3, 4), (3, 5)];

/// A cluster in which member 1 has a board.
struct Watched {
    net: Net,
    board: Board,
}

impl Watched {
    /// The members above `plain` have the labels `labels`.
    fn new(count: u16, plain: u16, labels: &[(&str, &str)]) -> Self {
        let mut net = Net::agents(count, |_| true);
        let labels = labels.iter().map(|(key, it)| (key.parse().unwrap(), (*it).to_owned()));
        let labels = Labels::new(labels.collect()).unwrap();
        for (_, node) in net.nodes.range_mut(plain + 1..) {
            node.set_labels(labels.clone(), net.now);
        }
        net.run_ms(5_000);
        Self { net, board: Board::default() }
    }

    /// Returns the events of the next `seconds`, with `+` for a beginning and `-` for an end.
    fn run(&mut self, seconds: u64) -> Vec<String> {
        let events = (0..seconds).flat_map(|_| {
            self.net.run_ms(1_000);
            self.board.changed = self.net.now; // in place of the events of the node
            self.board.update(&self.net.nodes[&1], self.net.now)
        });
        let words = |it: Arc<FindingEvent>| {
            let Finding { is_over, kind, subject, .. } = &it.finding;
            format!("{}{} {subject}", if *is_over { '-' } else { '+' }, kind.as_str())
        };
        events.map(words).collect()
    }

    /// Lets `links` lose one heartbeat in each `period` of seconds, so many times.
    fn lose(&mut self, links: &[(u16, u16)], period: u64, times: usize) -> Vec<String> {
        let mut events = Vec::new();
        for _ in 0..times {
            events.extend(self.run(period - 1));
            self.net.cuts.extend(links);
            events.extend(self.run(1));
            self.net.cuts.retain(|it| !links.contains(it));
        }
        events
    }

    fn power_off(&mut self, numbers: &[u16]) {
        self.net.nodes.retain(|number, _| !numbers.contains(number));
        let ways = |to: &u16| (1..=20).map(|from| (from, *to)).collect::<Vec<_>>();
        self.net.blocked.extend(numbers.iter().flat_map(ways));
    }
}

/// Goal: an agent in a large cluster, which judges rarely, does not miss a finding.
#[test]
fn a_lost_zone_is_named_however_late_the_next_update_comes() {
    let mut it = Watched::new(7, 5, &[("zone", "b")]);
    it.power_off(&[6, 7]);
    it.net.run_ms(60_000);
    let events = it.board.update(&it.net.nodes[&1], it.net.now);
    let subjects: Vec<_> = events.iter().map(|it| it.finding.subject.to_string()).collect();
    assert_eq!(subjects, ["zone=b"]);
}

#[test]
fn an_earlier_death_counts_neither_for_nor_against_a_loss() {
    for (count, right) in [(9, &[][..]), (10, &["+lost zone=b"])] {
        let mut it = Watched::new(count, 7, &[("zone", "b")]);
        it.power_off(&[8]);
        assert!(it.run(60).is_empty());
        it.power_off(&[9, 10]);
        assert_eq!(it.run(30), right);
    }
}

#[test]
fn agents_that_end_on_living_hosts_are_no_loss() {
    let mut it = Watched::new(7, 5, &[("zone", "b")]);
    it.net.nodes.retain(|number, _| *number <= 5);
    assert_eq!(it.run(60), [""; 0]);
}

#[test]
fn ephemeral_hosts_are_lost_only_as_a_place() {
    for (key, right) in [("role", &[][..]), ("zone", &["+lost zone=b"])] {
        let mut it = Watched::new(7, 5, &[("phi.ephemeral", "true"), (key, "b")]);
        it.power_off(&[6, 7]);
        assert_eq!(it.run(30), right);
    }
}

#[test]
fn a_fault_that_has_returned_must_stay_away_for_longer() {
    let mut it = Watched::new(5, 5, &[]);
    let mut round = |seconds| {
        it.net.cuts = BTreeSet::from([(3, 4)]);
        let mut events = it.run(50);
        it.net.cuts.clear();
        events.extend(it.run(seconds));
        events.iter().map(|it| &it[..1]).collect::<String>()
    };
    assert_eq!([round(70), round(70), round(70), round(900)], ["+-", "+", "", "-"]);
}

#[test]
fn light_loss_ends_after_about_five_missing_gaps() {
    let mut it = Watched::new(5, 5, &[]);
    assert_eq!(it.lose(&FROM_3, 60, 12), ["+lossy n3"]);
    // The pause is five gaps at the estimated rate, which is a little below the true one.
    assert_eq!(it.run(5 * 60), [""; 0]);
    assert_eq!(it.run(90), ["-lossy n3"]);
}

#[test]
fn light_loss_lasts_while_one_of_a_few_links_shows_it() {
    let mut it = Watched::new(5, 5, &[]);
    assert_eq!(it.lose(&FROM_3, 60, 12), ["+lossy n3"]);
    assert_eq!(it.lose(&FROM_3[..1], 60, 9), [""; 0]);
}

#[test]
fn links_that_are_cut_do_not_speak_for_a_lossy_host() {
    let mut it = Watched::new(5, 5, &[]);
    let (lossy, cut) = FROM_3.split_at(2);
    it.net.cuts.extend(cut);
    let events = it.lose(lossy, 5, 20);
    assert!(events.contains(&"+lossy n3".to_owned()), "{events:?}");
}

/// Method: the clients cannot reach each other, and all neighbours of member 1 are clients.
#[test]
fn a_host_that_learns_late_of_a_larger_cut_does_not_blame_itself() {
    let mut it = Watched::new(12, 12, &[]);
    it.net.detection = it.net.detection.with_roving_probes(true);
    (1..=12).for_each(|number| it.net.start_agent(number, 2, true));
    it.run(15);
    let links = it.net.nodes[&1].links();
    let is_far = |number: &u16| *number != 1 && !links.contains(&(id(1), id(*number)));
    let servers: Vec<u16> = (1..=12).filter(is_far).take(3).collect();
    let clients = || (1..=12).filter(|it| !servers.contains(it));
    let labels = Labels::new([("role".parse().unwrap(), "client".to_owned())].into()).unwrap();
    for number in clients() {
        it.net.nodes.get_mut(&number).unwrap().set_labels(labels.clone(), it.net.now);
    }
    it.run(10);
    it.net.cuts.extend(clients().flat_map(|from| clients().map(move |to| (from, to))));
    assert_eq!(it.run(60), ["+cut role=client"]);
}
