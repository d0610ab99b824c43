//! Members of chitchat, with the laboratory's setting `lan`: it gossips once a second, and keeps
//! the library's other settings. Its in-memory transport has no delay.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result};
use chitchat::transport::ChannelTransport;
use chitchat::{
    ChitchatConfig, ChitchatHandle, ChitchatId, FailureDetectorConfig, ProtocolVersion,
};

use super::{Members, OnValue, Values};

/// With `COMPRESSES`, they use the newer wire format, whose digests are compressed.
pub(crate) struct Nodes<const COMPRESSES: bool> {
    transport: ChannelTransport,
    all: Vec<ChitchatHandle>,
}

impl<const COMPRESSES: bool> Nodes<COMPRESSES> {
    fn get(&self, member: usize) -> Result<&ChitchatHandle> {
        self.all.get(member).context("no such member")
    }
}

impl<const COMPRESSES: bool> Members for Nodes<COMPRESSES> {
    async fn start(values: Vec<Values>) -> Result<Self> {
        let addr = |number: u8| SocketAddr::from(([10, 0, 0, number], 7_280));
        let (transport, mut all) = (ChannelTransport::default(), Vec::new());
        let mut rng = fastrand::Rng::with_seed(1);
        for (number, values) in (1..).zip(values) {
            let config = ChitchatConfig {
                chitchat_id: ChitchatId {
                    node_id: format!("m{number}").into(),
                    generation_id: 1,
                    gossip_advertise_addr: addr(number),
                },
                cluster_id: "bench".into(),
                gossip_interval: Duration::from_secs(1),
                listen_addr: addr(number),
                seed_nodes: vec![addr(1).to_string()],
                failure_detector_config: FailureDetectorConfig::default(),
                marked_for_deletion_grace_period: Duration::from_mins(15),
                catchup_callback: None,
                extra_liveness_predicate: None,
                protocol_version: if COMPRESSES {
                    ProtocolVersion::V1
                } else {
                    ProtocolVersion::V0
                },
            };
            all.push(chitchat::spawn_chitchat(config, values, &transport).await?);
            // Real members do not all gossip in the same instant.
            tokio::time::sleep(Duration::from_millis(rng.u64(..200))).await;
        }
        Ok(Self { transport, all })
    }

    async fn set(&self, member: usize, key: &str, value: &str) -> Result<()> {
        self.get(member)?.with_chitchat(|it| it.self_node_state().set(key, value)).await;
        Ok(())
    }

    async fn watch(&self, member: usize, key: &'static str, on_value: OnValue) -> Result<()> {
        let node = self.get(member)?.chitchat();
        node.lock().await.subscribe_event(key, move |event| on_value(event.value)).forever();
        Ok(())
    }

    async fn count(&self, member: usize) -> Result<usize> {
        Ok(self.get(member)?.with_chitchat(|it| it.live_nodes().count()).await)
    }

    fn traffic(&self) -> (u64, u64) {
        let statistics = self.transport.statistics();
        (statistics.num_messages_total, statistics.num_bytes_total)
    }
}
