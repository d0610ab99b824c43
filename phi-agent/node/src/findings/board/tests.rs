//! Findings of whole nodes: when they begin, and when they end.

use std::collections::BTreeSet;

use super::*;
use crate::findings::Hint;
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
        let mut net = Net::agents(count);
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

    /// Lets `seconds` pass, while the board also gets the events of its node.
    fn follow(&mut self, seconds: u64) {
        for _ in 0..10 * seconds {
            self.net.run_ms(100);
            for (_, event) in self.net.events.drain(..).filter(|(by, _)| *by == 1) {
                self.board.on_event(&event, &self.net.nodes[&1]);
            }
            self.board.update(&self.net.nodes[&1], self.net.now);
        }
    }

    fn hints(&self) -> Vec<(Kind, Option<Hint>)> {
        let findings = self.board.findings(self.net.node(1), &Listing::default());
        findings.into_iter().map(|finding| (finding.kind, finding.hint)).collect()
    }

    fn crash_three_times(&mut self, number: u16) {
        for start in 2..5 {
            self.net.power_off(number);
            self.follow(10);
            self.net.start_agent(number, start);
            self.follow(20);
        }
    }

    fn flapping(&self) -> Finding {
        let findings = self.board.findings(self.net.node(1), &Listing::default());
        findings.into_iter().find(|finding| finding.kind == Kind::Flapping).unwrap()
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
fn only_an_agent_that_has_stalled_judges_less_often_and_it_names_the_same_fault() {
    for (has_stalled, expected_updates) in [(false, 30), (true, 15)] {
        let mut it = Watched::new(7, 5, &[("zone", "b")]);
        if has_stalled {
            it.net.pause(1, Duration::from_secs(2));
        }
        it.net.run_ms(4_000);
        it.power_off(&[6, 7]);
        let (mut events, mut updates) = (Vec::new(), BTreeSet::new());
        for _ in 0..30 {
            events.extend(it.run(1));
            updates.insert(it.board.next_update);
        }
        assert_eq!(updates.len(), expected_updates);
        assert_eq!(events, ["+lost zone=b"]);
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_an_earlier_death_counts_neither_for_nor_against_a_loss() {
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
#[ignore = "long: .ci/run"]
fn long_a_fault_that_has_returned_must_stay_away_for_longer() {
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
#[ignore = "long: .ci/run"]
fn long_light_loss_ends_after_about_five_missing_gaps() {
    let mut it = Watched::new(5, 5, &[]);
    assert_eq!(it.lose(&FROM_3, 60, 12), ["+lossy n3"]);
    // The pause is five gaps at the estimated rate, which is a little below the true one.
    assert_eq!(it.run(5 * 60), [""; 0]);
    assert_eq!(it.run(90), ["-lossy n3"]);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_light_loss_lasts_while_one_of_a_few_links_shows_it() {
    let mut it = Watched::new(5, 5, &[]);
    assert_eq!(it.lose(&FROM_3, 60, 12), ["+lossy n3"]);
    assert_eq!(it.lose(&FROM_3[..1], 60, 9), [""; 0]);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_links_that_are_cut_do_not_speak_for_a_lossy_host() {
    let mut it = Watched::new(5, 5, &[]);
    let (lossy, cut) = FROM_3.split_at(2);
    it.net.cuts.extend(cut);
    let events = it.lose(lossy, 5, 20);
    assert!(events.contains(&"+lossy n3".to_owned()), "{events:?}");
}

/// Method: the clients cannot reach each other, and all neighbours of member 1 are clients.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_host_that_learns_late_of_a_larger_cut_does_not_blame_itself() {
    let mut it = Watched::new(12, 12, &[]);
    it.net.detection = it.net.detection.with_roving_probes(true);
    (1..=12).for_each(|number| it.net.start_agent(number, 2));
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

/// Method: member 3 crashes three times, and then stops for a maintenance or only for a restart.
#[test]
fn a_host_that_flaps_is_no_alarm_while_its_maintenance_lasts() {
    for is_maintenance in [true, false] {
        let mut cluster = Watched::new(3, 3, &[]);
        cluster.crash_three_times(3);
        let ends_at = cluster.flapping().ends_at.unwrap();
        assert!(!cluster.flapping().in_maintenance);

        let now = cluster.net.now;
        cluster.net.node_mut(3).edit_record(now).in_maintenance = is_maintenance;
        cluster.follow(1);
        cluster.net.restart(3, Duration::from_mins(10));
        cluster.follow(2);
        assert_eq!(cluster.flapping().in_maintenance, is_maintenance);

        cluster.follow((ends_at - cluster.net.now).as_secs() - 1);
        assert!(!cluster.flapping().is_over);
        cluster.follow(3);
        assert!(cluster.flapping().is_over, "it ends when it has said");
    }
}

/// Method: a partition begins during the maintenance, and member 3 does not come back.
#[test]
fn a_partition_neither_ends_nor_extends_the_note_of_a_maintenance() {
    let mut cluster = Watched::new(5, 5, &[]);
    cluster.crash_three_times(3);
    let now = cluster.net.now;
    cluster.net.node_mut(3).edit_record(now).in_maintenance = true;
    cluster.follow(1);
    cluster.net.restart(3, Duration::from_mins(1));
    cluster.follow(2);
    cluster.net.partition(&[1, 2, 4], &[5], true);
    cluster.follow(30);
    assert!(cluster.flapping().in_maintenance);
    cluster.follow(40);
    assert!(!cluster.flapping().in_maintenance, "it is overdue");
}

#[test]
fn a_pair_flaps_only_if_the_absences_were_not_announced() {
    for is_announced in [true, false] {
        let mut pair = Watched::new(2, 2, &[]);
        pair.net.events.clear();
        for start in 2..6 {
            if is_announced {
                pair.net.restart(2, Duration::from_mins(5));
                pair.follow(1);
            }
            pair.net.power_off(2);
            pair.follow(10);
            pair.net.start_agent(2, start);
            pair.follow(20);
        }
        let expected = (!is_announced).then_some((Kind::Flapping, Some(Hint::IsOwn)));
        assert_eq!(pair.hints(), Vec::from_iter(expected));
    }
}

/// Method: the outages are too far apart for the finding `stalling`.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_host_that_flaps_is_said_to_stall_only_if_it_does() {
    for (stalls, host_answers) in [(true, true), (true, false), (false, false)] {
        let mut cluster = Watched::new(3, 3, &[]);
        if !host_answers {
            cluster.net.blocked.extend([(1, 3), (2, 3)]);
        }
        for _ in 0..3 {
            cluster.net.cuts.clear();
            cluster.follow(70);
            if stalls {
                cluster.net.pause(3, Duration::from_secs(12));
            } else {
                cluster.net.partition(&[3], &[1, 2], true);
            }
            cluster.follow(12);
        }
        cluster.net.cuts.clear();
        cluster.follow(15);
        assert_eq!(cluster.hints(), [(Kind::Flapping, stalls.then_some(Hint::Stalls))]);
    }
}
