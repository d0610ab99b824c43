//! An agent over chitchat: heartbeats spread by gossip, and φ is the level of suspicion.
//!
//! It has no key-values. By default, it gossips once a second and keeps the library's settings.

use std::collections::BTreeSet;
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Result, bail};
use chitchat::transport::UdpTransport;
use chitchat::{ChitchatConfig, ChitchatId, FailureDetectorConfig, ProtocolVersion};

use super::{Args, Event, Setting, report};

/// Returns the time between two rounds of gossip, the detector for it, and the wire format.
fn timing(setting: Setting) -> Result<(Duration, FailureDetectorConfig, ProtocolVersion)> {
    let (second, defaults) = (Duration::from_secs(1), FailureDetectorConfig::default());
    let seconds = match setting {
        Setting::Lan => return Ok((second, defaults, ProtocolVersion::V0)),
        Setting::Tuned => 1,
        Setting::Slow => 5,
        _ => bail!("chitchat has the settings lan, tuned and slow"),
    };
    let (initial_interval, max_interval) = (second * seconds, defaults.max_interval * seconds);
    let detector = FailureDetectorConfig { max_interval, initial_interval, ..defaults };
    Ok((second * seconds, detector, ProtocolVersion::V1))
}

pub(super) async fn run(args: Args) -> Result<()> {
    let (gossip_interval, failure_detector_config, protocol_version) = timing(args.setting)?;
    let own = ChitchatId {
        node_id: args.name.as_str().into(),
        generation_id: UNIX_EPOCH.elapsed()?.as_millis() as u64,
        gossip_advertise_addr: args.bind,
    };
    let seeds = args.seed.iter().filter(|seed| **seed != args.bind);
    let config = ChitchatConfig {
        chitchat_id: own.clone(),
        cluster_id: "phi-lab".into(),
        gossip_interval,
        listen_addr: args.bind,
        seed_nodes: seeds.map(ToString::to_string).collect(),
        failure_detector_config,
        marked_for_deletion_grace_period: Duration::from_mins(15),
        catchup_callback: None,
        extra_liveness_predicate: None,
        protocol_version,
    };
    let handle = chitchat::spawn_chitchat(config, Vec::new(), &UdpTransport).await?;
    let mut live = handle.with_chitchat(|chitchat| chitchat.live_nodes_watcher()).await;
    let mut seen = BTreeSet::new();
    loop {
        let nodes = live.borrow_and_update();
        let others = nodes.keys().filter(|id| **id != own).map(|id| id.node_id.to_string());
        let now: BTreeSet<String> = others.collect();
        drop(nodes);
        for name in seen.difference(&now) {
            report(Event::Down, name)?;
        }
        for name in now.difference(&seen) {
            report(Event::Up, name)?;
        }
        seen = now;
        live.changed().await?;
    }
}
