//! Probes and complaints between whole nodes.

use crate::proto::DropReason;
use crate::proto::test_network::{Net, id};
use crate::wire::complaint::Symptom;

#[test]
fn roving_probes_send_no_records_after_a_rollback() {
    let mut net = Net::new(12, |_| true);
    net.roves = true;
    (1..=12).for_each(|number| net.start(number, 2, true));
    net.run(100_000);
    assert!(net.run(20_000) > 200, "surveys are under way");
    for number in 3..=10 {
        net.start(number, 3, false);
        net.run(15_000);
    }
    net.run(100_000);
    assert!(net.nodes.values().all(|it| !it.stats().dropped.contains_key(&DropReason::Kind)));
}

#[test]
fn a_cut_link_is_reported_by_its_receiver_and_a_healthy_cluster_reports_nothing() {
    let mut net = Net::new(5, |_| true);
    let complaints = |net: &Net| {
        let all = net.nodes[&3].records().unwrap().complaints(net.now);
        all.map(|(owner, it)| (owner, it.peer, it.symptom)).collect::<Vec<_>>()
    };
    net.run(60_000);
    assert_eq!(complaints(&net), []);
    net.cuts.insert((1, 4));
    net.run(30_000);
    assert_eq!(complaints(&net), [(id(4), id(1), Symptom::Silent)]);
}
