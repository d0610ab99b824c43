//! An agent over memberlist: SWIM with Lifeguard, over UDP and TCP.
//!
//! By default, it uses the settings that memberlist recommends for a LAN: two probes a second.

use std::time::Duration;

use anyhow::{Result, anyhow, bail};
use memberlist::delegate::{CompositeDelegate, EventKind, SubscribleEventDelegate};
use memberlist::net::NetTransportOptions;
use memberlist::proto::{MaybeResolvedAddress, NodeId};
use memberlist::tokio::{TokioNetTransport, TokioSocketAddrResolver, TokioTcp};
use memberlist::{Memberlist, Options};
use tokio::time::sleep;

use super::{Args, Event, FAST_ROUND_TRIP, Setting, report};

type Transport = TokioNetTransport<NodeId, TokioSocketAddrResolver, TokioTcp>;

/// The wait between two attempts to join.
const RETRY: Duration = Duration::from_secs(1);

fn options(setting: Setting) -> Result<Options> {
    Ok(match setting {
        // A silent host is suspected only when the ping over TCP has timed out.
        Setting::Fast => Options::lan()
            .with_timeout(Options::local().timeout())
            .with_probe_timeout(FAST_ROUND_TRIP)
            .with_probe_interval(FAST_ROUND_TRIP * 3),
        Setting::Local => Options::local(),
        Setting::Lan => Options::lan(),
        _ => bail!("memberlist has the settings fast, local and lan"),
    })
}

pub(super) async fn run(args: Args) -> Result<()> {
    let options = options(args.setting)?;
    let (delegate, events) = SubscribleEventDelegate::unbounded();
    let delegate = CompositeDelegate::new().with_event_delegate(delegate);
    let mut transport = NetTransportOptions::new(args.name.parse()?);
    transport.add_bind_address(args.bind);
    let list = Memberlist::<Transport, _>::with_delegate(delegate, transport, options).await?;
    let seeds: Vec<_> = args.seed.into_iter().filter(|seed| *seed != args.bind).collect();
    let joining = async {
        // Repeats until it has found another member. Gossip does the rest.
        while list.num_online_members().await < 2 {
            list.join_many(seeds.iter().copied().map(MaybeResolvedAddress::resolved)).await.ok();
            sleep(RETRY).await;
        }
        std::future::pending::<()>().await;
    };
    let reporting = async {
        loop {
            let event = events.recv().await.map_err(|_| anyhow!("memberlist ended"))?;
            let name = event.node_state().id().as_str();
            match event.kind() {
                EventKind::Join if name != args.name => report(Event::Up, name)?,
                EventKind::Leave if name != args.name => report(Event::Down, name)?,
                _ => {}
            }
        }
    };
    tokio::select! {
        () = joining => Ok(()),
        outcome = reporting => outcome,
    }
}
