//! Goal: a handshake that breaks off is retried soon, and silent or refusing addresses are spared.

use std::net::SocketAddr;

use crate::proto::Liveness;
use crate::proto::test_network::{Net, addr, config};
use crate::seal::Ring;
use crate::wire::{Header, Kind};

/// Restarts hosts 2 and 3 without a link, and lets their hellos back off. Host 1 stays dead.
fn apart(seeds: &[SocketAddr], apart_ms: u64) -> Net {
    let mut net = Net::new();
    for host in 1..=3 {
        net.start_from_disk(config(host, 1), &Ring::plaintext(), seeds);
    }
    net.run_ms(5_000);
    net.power_off(1);
    net.partition(&[2], &[3], true);
    for host in 2..=3 {
        net.start_from_disk(config(host, 2), &Ring::plaintext(), seeds);
    }
    net.run_ms(apart_ms);
    net
}

/// Heals the link until the first Challenge arrives, so that the Join is lost.
fn lose_a_join(net: &mut Net) {
    net.heal();
    net.on_arrival = Some(|net, _from, _to, bytes| {
        if Header::parse(bytes).is_ok_and(|header| header.kind == Kind::Challenge) {
            net.partition(&[2], &[3], true);
        }
    });
    let is_lost = (0..600).any(|_| {
        net.run_ms(10);
        !net.cuts.is_empty()
    });
    assert!(is_lost, "no hello within 6 s");
    net.on_arrival = None;
}

/// Counts the datagrams that host 2 sends to host 3 in the next minute.
fn sent_in_a_minute(net: &mut Net) -> usize {
    net.transmissions.clear();
    net.run_ms(60_000);
    net.count_sent(2, addr(3))
}

#[test]
fn an_unfinished_handshake_is_retried_each_second_however_long_the_silence_was() {
    let mut rng = fastrand::Rng::with_seed(1);
    for round in 0..12 {
        let seeds = if round % 2 == 0 { vec![addr(1)] } else { vec![addr(2), addr(3)] };
        let mut net = apart(&seeds, rng.u64(10_000..600_000));
        lose_a_join(&mut net);
        // In the later rounds, some of the retries are lost as well.
        net.run_ms(rng.u64(..=round / 4 * 10_000));
        assert_ne!(net.holds(2, 3), Some(Liveness::Up));
        net.heal();
        net.run_ms(1_200);
        assert_eq!([net.holds(2, 3), net.holds(3, 2)], [Some(Liveness::Up); 2], "round {round}");
    }
}

#[test]
fn hellos_back_off_again_if_the_handshake_is_never_finished() {
    for seed in [1, 3] {
        let mut net = apart(&[addr(seed)], 40_000);
        let before = sent_in_a_minute(&mut net);
        // Without a disk or seeds, host 3 only answers.
        net.start(3, config(3, 3), &[]);
        lose_a_join(&mut net);
        assert!((55..=62).contains(&sent_in_a_minute(&mut net)));
        net.run_ms(10_000);
        let after = sent_in_a_minute(&mut net);
        assert!(after <= before + 3, "{after} after {before}");
    }
}

#[test]
fn an_agent_that_refuses_the_handshake_gets_no_early_retry() {
    let mut net = apart(&[addr(1)], 40_000);
    let mut foreign = config(3, 3);
    foreign.cluster = "other".parse().unwrap();
    net.start(3, foreign, &[]);
    net.heal();
    let sent = sent_in_a_minute(&mut net);
    assert!(!net.process(2).refusals.is_empty());
    assert!(sent <= 24, "{sent} is more than a Hello and a Join in each 5 s");
}
