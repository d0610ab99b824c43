//! Probes and link reports between whole nodes.

use crate::proto::test_network::{Net, id};
use crate::wire::link_report::Symptom;

#[test]
fn a_cut_link_is_reported_by_its_receiver_and_a_healthy_cluster_reports_nothing() {
    let mut net = Net::agents(5);
    let link_reports = |net: &Net| {
        let all = net.nodes[&3].records().link_reports(net.now);
        all.map(|(owner, it)| (owner, it.peer, it.symptom)).collect::<Vec<_>>()
    };
    net.run_ms(60_000);
    assert_eq!(link_reports(&net), []);
    net.cuts.insert((1, 4));
    net.run_ms(30_000);
    assert_eq!(link_reports(&net), [(id(4), id(1), Symptom::Silent)]);
}

/// Method: with shrunk limits, six of twelve members may report.
#[cfg(feature = "sim")]
#[test]
fn only_the_lowest_ids_report_stalls_if_all_stall_but_any_member_does_if_few_stall() {
    use std::collections::BTreeSet;
    use std::time::Duration;

    use crate::proto::test_network::{addr, config};
    use crate::seal::Ring;

    for (stalling, reporting) in [(1..=12, 1..=6), (12..=12, 12..=12), (11..=12, 11..=12)] {
        let mut net = Net::agents(0);
        for number in 1..=12 {
            let mut config = config(number, 1);
            config.safeguards = config.safeguards.with_shrunk_limits();
            net.start_from_disk(config, &Ring::plaintext(), &[addr(2)]);
        }
        net.run_ms(15_000);
        for _ in 0..4 {
            // The highest ids stall first, so they would otherwise be the first to report.
            for number in stalling.clone().rev() {
                net.pause(number, Duration::from_millis(2_100));
                net.run_ms(300);
            }
            net.run_ms(5_000);
        }
        let all = net.nodes[&1].records().link_reports(net.now);
        let reporters: BTreeSet<_> = all.map(|(owner, _)| owner).collect();
        assert_eq!(reporters, reporting.map(id).collect(), "{stalling:?} stall");
    }
}

/// Method: all links lose 5 %, and only member 3 calls that normal.
#[test]
fn normal_loss_holds_in_both_directions_of_the_links_of_its_host() {
    let mut net = Net::agents(5);
    net.detection = net.detection.with_normal_loss_ppm(80_000);
    net.start_agent(3, 2);
    net.run_ms(15_000);
    net.loss_percent = 5;
    net.run_ms(400_000);
    let all = net.nodes[&1].records().link_reports(net.now);
    let links: Vec<_> = all.map(|(owner, it)| [owner, it.peer]).collect();
    assert!(links.len() >= 10 && links.iter().all(|it| !it.contains(&id(3))), "{links:?}");
}

/// Method: in a cluster of 30, a member draws a given other one only once in four minutes.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_member_probes_one_that_reports_their_link() {
    let mut net = Net::agents(30);
    net.detection = net.detection.with_roving_probes(true);
    (1..=30).for_each(|number| net.start_agent(number, 2));
    net.run_ms(15_000);
    let others = (2..=30).filter(|it| !net.nodes[&1].member(id(*it)).unwrap().is_observed());
    net.cuts = others.take(6).map(|it| (it, 1)).collect();
    let unanswered = |net: &Net| {
        let all = net.nodes[&1].records().link_reports(net.now);
        let all = all.filter(|it| it.1.symptom == Symptom::Unanswered);
        all.map(|(owner, it)| (owner, it.peer)).collect::<Vec<_>>()
    };
    let first = (0..300).find_map(|_| {
        net.run_ms(1_000);
        unanswered(&net).first().copied()
    });
    let (owner, peer) = first.unwrap();
    net.run_ms(25_000);
    assert!(unanswered(&net).contains(&(peer, owner)));
}
