//! An agent over foca, an implementation of SWIM without clock and socket. This file provides both.
//!
//! By default, it uses the settings that foca recommends for a LAN of this size.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::net::SocketAddr;
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Result, bail};
use foca::{AccumulatingRuntime, Config, Foca, Identity, NoCustomBroadcast, OwnedNotification};
use foca::{PostcardCodec, Timer};
use rand::rngs::StdRng;
use serde::{Deserialize, Serialize};
use tokio::net::UdpSocket;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep_until};

use super::{Args, Event, FAST_ROUND_TRIP, Setting, report};

/// The identity of a member: name, address, and an incarnation that grows each time it returns.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Id {
    name: String,
    addr: SocketAddr,
    incarnation: u64,
}

impl Identity for Id {
    type Addr = SocketAddr;

    fn renew(&self) -> Option<Self> {
        Some(Self { incarnation: self.incarnation + 1, ..self.clone() })
    }

    fn addr(&self) -> SocketAddr {
        self.addr
    }

    fn win_addr_conflict(&self, other: &Self) -> bool {
        self.incarnation > other.incarnation
    }
}

type Protocol = Foca<Id, PostcardCodec, StdRng, NoCustomBroadcast>;

/// The protocol with its socket and timers.
struct Agent {
    protocol: Protocol,
    runtime: AccumulatingRuntime<Id>,
    socket: UdpSocket,
    /// Ordered by time, then in the order that foca requires.
    timers: BinaryHeap<Reverse<(Instant, Timer<Id>)>>,
}

fn config(args: &Args) -> Result<Config> {
    let lan = Config::new_lan(args.nodes);
    Ok(match args.setting {
        Setting::Fast => {
            let probe_period = FAST_ROUND_TRIP * 3;
            let periods = lan.suspect_to_down_after.div_duration_f64(lan.probe_period);
            let suspect_to_down_after = probe_period.mul_f64(periods);
            Config { probe_period, probe_rtt: FAST_ROUND_TRIP, suspect_to_down_after, ..lan }
        }
        Setting::Lan => lan,
        Setting::Wan => Config::new_wan(args.nodes),
        _ => bail!("foca has the settings fast, lan and wan"),
    })
}

pub(super) async fn run(args: Args) -> Result<()> {
    let config = config(&args)?;
    let mut bytes = vec![0; config.max_packet_size.get()];
    let incarnation = UNIX_EPOCH.elapsed()?.as_millis() as u64;
    let id = Id { name: args.name, addr: args.bind, incarnation };
    let mut agent = Agent {
        protocol: Foca::new(id, config, rand::make_rng(), PostcardCodec),
        runtime: AccumulatingRuntime::new(),
        socket: UdpSocket::bind(args.bind).await?,
        timers: BinaryHeap::new(),
    };
    let mut rejoin = interval(Duration::from_secs(1));
    rejoin.set_missed_tick_behavior(MissedTickBehavior::Skip);
    loop {
        let next = agent.timers.peek().map(|Reverse((at, _))| *at);
        let far = Instant::now() + Duration::from_hours(1);
        let timer_due = sleep_until(next.unwrap_or(far));
        tokio::select! {
            received = agent.socket.recv_from(&mut bytes) => {
                // An error here belongs to an earlier datagram that could not be delivered.
                let data = received.ok().and_then(|(length, _from)| bytes.get(..length));
                if let Some(data) = data {
                    // An unreadable datagram is ignored.
                    agent.protocol.handle_data(data, &mut agent.runtime).ok();
                }
            }
            () = timer_due, if next.is_some() => {
                if let Some(Reverse((_, timer))) = agent.timers.pop() {
                    agent.protocol.handle_timer(timer, &mut agent.runtime).ok();
                }
            }
            _ = rejoin.tick(), if agent.protocol.num_members() == 0 => {
                for addr in args.seed.iter().filter(|seed| **seed != args.bind) {
                    let seed = Id { name: String::new(), addr: *addr, incarnation: 0 };
                    agent.protocol.announce(seed, &mut agent.runtime)?;
                }
            }
        }
        agent.settle().await?;
    }
}

impl Agent {
    /// Carries out the requests of the protocol: datagrams, timers and notifications.
    async fn settle(&mut self) -> Result<()> {
        while let Some((to, data)) = self.runtime.to_send() {
            // The protocol tolerates lost datagrams.
            self.socket.send_to(&data, to.addr).await.ok();
        }
        let now = Instant::now();
        while let Some((after, timer)) = self.runtime.to_schedule() {
            self.timers.push(Reverse((now + after, timer)));
        }
        while let Some(notification) = self.runtime.to_notify() {
            match notification {
                OwnedNotification::MemberUp(id) => report(Event::Up, &id.name)?,
                OwnedNotification::MemberDown(id) => report(Event::Down, &id.name)?,
                _ => {}
            }
        }
        Ok(())
    }
}
