//! chitchat with another failure detector: chitchat spreads the heartbeats, and phi decides.
//!
//! chitchat forgets the rhythm of a node that it suspected. phi does not, so it is faster and
//! raises fewer false alarms.

use std::collections::HashMap;
use std::time::Duration;

use chitchat::{ChitchatHandle, ChitchatId};
use phi_core::{Change, Peers};
use tokio::sync::mpsc::Sender;
use tokio::time::{MissedTickBehavior, interval};

/// Reports which nodes come and go. Use this in place of `live_nodes_watcher`.
///
/// `gossip_interval` is the one of chitchat's configuration. Ends when the receiver is closed.
pub async fn watch(
    chitchat: &ChitchatHandle,
    gossip_interval: Duration,
    changes: Sender<Change<ChitchatId>>,
) {
    let mut peers = Peers::new(gossip_interval);
    let mut newest = HashMap::new();
    let mut ticks = interval(gossip_interval);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            _ = ticks.tick() => chitchat.with_chitchat(|chitchat| {
                for (node, state) in chitchat.node_states() {
                    let is_own = node == chitchat.self_chitchat_id();
                    let before = newest.insert(node.clone(), state.heartbeat());
                    if !is_own && before.is_some_and(|before| before < state.heartbeat()) {
                        peers.heartbeat(node.clone());
                    }
                }
            }).await,
            change = peers.changed() => if changes.send(change).await.is_err() { return },
        }
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::net::SocketAddr;

    use chitchat::transport::ChannelTransport;
    use chitchat::{ChitchatConfig, FailureDetectorConfig, ProtocolVersion, spawn_chitchat};

    use super::*;

    const INTERVAL: Duration = Duration::from_secs(1);

    async fn start(port: u16, transport: &ChannelTransport) -> ChitchatHandle {
        let address = SocketAddr::from(([127, 0, 0, 1], port));
        let config = ChitchatConfig {
            chitchat_id: ChitchatId::new(format!("node-{port}"), 0, address),
            cluster_id: "test".to_owned(),
            gossip_interval: INTERVAL,
            listen_addr: address,
            seed_nodes: vec!["127.0.0.1:1".to_owned()],
            failure_detector_config: FailureDetectorConfig::default(),
            marked_for_deletion_grace_period: Duration::from_hours(1),
            catchup_callback: None,
            extra_liveness_predicate: None,
            protocol_version: ProtocolVersion::V0,
        };
        spawn_chitchat(config, Vec::new(), transport).await.expect("started")
    }

    /// Goal: both other nodes are up. When one ends, only that one is down.
    #[tokio::test(start_paused = true)]
    async fn nodes_come_and_go() {
        let transport = ChannelTransport::with_mtu(65_507);
        let [first, second, _third] =
            [start(1, &transport).await, start(2, &transport).await, start(3, &transport).await];
        let (sender, mut changes) = tokio::sync::mpsc::channel(8);
        tokio::spawn(async move { watch(&first, INTERVAL, sender).await });
        for _ in 0..2 {
            assert_matches!(changes.recv().await, Some(Change::Up(_)));
        }
        tokio::time::sleep(Duration::from_mins(5)).await;
        assert!(changes.try_recv().is_err(), "no false alarm in five minutes");
        let gone = second.chitchat_id().clone();
        second.shutdown().await.expect("ended");
        assert_eq!(changes.recv().await, Some(Change::Down(gone)));
    }
}
