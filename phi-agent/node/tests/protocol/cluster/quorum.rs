//! A fixed quorum keeps a restarted minority from a tenure, and costs a healthy cluster none.

use std::assert_matches;

use phi_node::testing::Network;
use phi_node::{Cluster, Error};

use super::log::Log;
use super::{KEY, member, pass, tenures, wait_for_tenures};

/// Starts `mNUMBER` on its own host, so that a restart stays behind a cut. Port 0 is a new one.
fn start_at(network: &Network, number: usize, port: u16, quorum: usize) -> Cluster {
    let builder = member(&format!("m{number}")).bind(format!("10.0.1.{}:{port}", number + 1));
    network.start(builder.key(&*KEY).quorum(quorum)).unwrap()
}

async fn start(network: &Network, count: usize, quorum: usize) -> Vec<Cluster> {
    let all: Vec<_> = (0..count).map(|number| start_at(network, number, 7_000, quorum)).collect();
    pass(8_000).await;
    assert!(all.iter().all(|cluster| cluster.tenure().is_some()));
    all
}

/// Lets so many milliseconds pass, in which none of these members may have a tenure.
async fn assert_no_tenure(members: &[Cluster], millis: u64) {
    for _ in 0..millis / 10 {
        assert!(members.iter().all(|cluster| cluster.tenure().is_none()));
        pass(10).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_restarted_minority_has_a_majority_but_no_tenure() {
    for quorum in [2, 3] {
        let (network, log) = (Network::new(1), Log::start());
        let mut all = start(&network, 5, quorum).await;
        let before = tenures(&all[2..]);
        network.cut(&all[..2]);
        pass(6_000).await;
        assert_no_tenure(&all[..2], 1_000).await; // even a quorum that is too low adds no tenure
        all[..2].iter().for_each(|cluster| network.crash(cluster));
        all.splice(..2, [0, 1].map(|number| start_at(&network, number, 7_000, quorum)));
        if quorum == 2 {
            wait_for_tenures(&all).await;
            continue;
        }
        assert_no_tenure(&all[..2], 25_000).await;
        assert!(all[0].has_majority() && all[0].available(2.0).is_some());
        let lines = log.with("WARN cluster=test local_member=m0 ");
        assert_matches!(&lines[..], [line] if line.contains("names_up=2 quorum=3"));

        network.heal();
        let first = all[0].tenure_changed(None);
        tokio::time::timeout(std::time::Duration::from_secs(10), first).await.unwrap().unwrap();
        assert_eq!(all[0].members().len(), 5);
        wait_for_tenures(&all).await;
        assert_eq!(tenures(&all[2..]), before);
    }
}

/// Method: each process is only frozen, so its verdict comes after its successor has answered.
#[tokio::test(start_paused = true)]
async fn a_process_and_its_successors_count_once() {
    let network = Network::new(1);
    let mut all = vec![start_at(&network, 0, 7_000, 3)];
    for _ in 0..5 {
        all.push(start_at(&network, 1, 0, 3));
        assert_no_tenure(&all, 2_000).await;
        network.freeze(all.last().unwrap());
    }
}

#[tokio::test(start_paused = true)]
async fn the_quorum_ends_a_tenure_before_the_verdict_although_the_majority_holds() {
    let network = Network::new(1);
    let all = start(&network, 3, 3).await;
    network.cut([&all[2]]);
    while all[0].tenure().is_some() {
        assert_eq!(all[0].members().len(), 3);
        pass(10).await;
    }
    assert_no_tenure(&all[..1], 5_000).await;
    assert!(all[0].has_majority());
    network.heal();
    wait_for_tenures(&all).await;

    all[2].leave().await.unwrap();
    pass(100).await;
    assert_no_tenure(&all, 5_000).await;
}

#[tokio::test(start_paused = true)]
async fn a_quorum_beyond_the_neighbours_outlasts_loss_a_pause_and_a_cut() {
    let network = Network::new(1);
    let all = start(&network, 13, 7).await;
    let before = tenures(&all[..7]);
    network.set_loss(0.1);
    pass(12_000).await;
    network.set_loss(0.0);
    network.freeze(&all[0]);
    pass(2_000).await;
    network.resume(&all[0]);
    pass(2_000).await;
    network.cut(&all[7..]);
    pass(15_000).await;
    assert_eq!(tenures(&all[..7]), before);
    assert_eq!(tenures(&all[7..]), [None; 6]);
}

#[tokio::test(start_paused = true)]
async fn a_small_quorum_costs_no_traffic() {
    let mut datagrams = Vec::new();
    for quorum in [1, 5] {
        let network = Network::new(1);
        let _all = start(&network, 5, quorum).await;
        let before = network.traffic().0;
        pass(20_000).await;
        datagrams.push(network.traffic().0 - before);
    }
    assert!(datagrams[1] <= datagrams[0] + 10, "{datagrams:?}");
}

#[tokio::test(start_paused = true)]
async fn a_quorum_of_zero_is_refused() {
    let refused = Network::new(1).start(member("m0").quorum(0));
    assert_matches!(refused, Err(Error::Invalid(text)) if text.contains("Builder::quorum"));
    let refused = Network::new(1).start(member("m0")).unwrap().set_quorum(0);
    assert_matches!(refused, Err(Error::Invalid(text)) if text.contains("Cluster::set_quorum"));
}

#[tokio::test(start_paused = true)]
async fn a_new_quorum_that_is_met_keeps_all_tenures() {
    for (count, quorums) in [(3, [2, 3, 2]), (5, [1, 5, 3]), (13, [2, 13, 7])] {
        let network = Network::new(1);
        let all = start(&network, count, quorums[0]).await;
        let before = tenures(&all);
        for quorum in quorums {
            all.iter().try_for_each(|cluster| cluster.set_quorum(quorum)).unwrap();
            pass(12_000).await;
            assert_eq!(tenures(&all), before, "{quorum} of {count}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_quorum_that_is_not_met_ends_only_the_own_tenure() {
    let (network, log) = (Network::new(1), Log::start());
    let mut all = start(&network, 3, 2).await;
    let before = tenures(&all);
    all.push(network.start(member("worker").key(&*KEY).tenure_needs("work")).unwrap());
    pass(2_000).await;
    assert!(all[3].has_quorum() && all[3].tenure().is_none(), "it only lacks its service");

    for cluster in &all[2..] {
        cluster.set_quorum(5).unwrap();
    }
    pass(1).await;
    assert_no_tenure(&all[2..], 11_000).await;
    assert!(all[2..].iter().all(|cluster| cluster.has_majority() && !cluster.has_quorum()));
    assert_eq!(log.with("names_up=4 quorum=5").len(), 2);

    for cluster in &all[2..] {
        cluster.set_quorum(4).unwrap();
    }
    assert!(wait_for_tenures(&all[..3]).await < 500);
    assert_eq!(tenures(&all[..2]), before[..2]);
    assert_no_tenure(&all[3..], 3_000).await; // the service is still needed

    all[0].leave().await.unwrap();
    assert!(!all[0].has_quorum());
    assert_matches!(all[0].set_quorum(2), Err(Error::Ended));
}

#[tokio::test(start_paused = true)]
async fn a_member_without_a_majority_has_no_quorum() {
    let network = Network::new(1);
    let all = start(&network, 3, 1).await;
    network.cut([&all[2]]);
    pass(4_000).await;
    assert_eq!(all.iter().map(Cluster::has_quorum).collect::<Vec<_>>(), [true, true, false]);
}
