//! Random events in a cluster of three nodes: lies, losses, pauses, restarts and refusals.
//!
//! Members and unauthenticated peers send any bytes and any message. Afterwards each node that
//! still runs must let a joining node in. So no event can stop a node, or fill it up.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use arbitrary::Arbitrary;
use phi_node::internal::ident::SessionId;
use phi_node::internal::proto::{Config, MembersMax, Memory};
use phi_node::internal::wire::{Cookie, Datagram, Envelope, Kind, MAGIC, Message, SessionToken};

use crate::lies::{HOSTS, Host, Lie, News};
use crate::test_network::{Net, addr, config, id};

/// The nodes that run from the beginning.
const MEMBERS: u16 = 3;

/// The number of the joining node. No message names it.
const JOINER: u16 = HOSTS + 1;

/// The most members in the table of a node, in half of the inputs.
const FEW: usize = 4;

#[derive(Arbitrary, Debug)]
pub(crate) struct Input {
    has_small_tables: bool,
    #[arbitrary(with = crate::rest)]
    events: Vec<(Event, Wait)>,
}

#[derive(Arbitrary, Debug)]
enum Event {
    /// A message from the real session at the sender's address, or from an invented one.
    Say {
        from: Host,
        to: Host,
        lie: Lie,
        is_unauthenticated: bool,
    },
    /// The same with any body.
    Babble {
        from: Host,
        to: Host,
        kind: u8,
        #[arbitrary(with = crate::bytes)]
        body: Vec<u8>,
    },
    /// Any bytes.
    Noise {
        from: Host,
        to: Host,
        #[arbitrary(with = crate::bytes)]
        bytes: Vec<u8>,
    },
    /// "Port unreachable" for the last datagram from `by` to `to`, or for any bytes.
    Refuse {
        by: Host,
        to: Host,
        quoted: Option<Vec<u8>>,
    },
    /// The process starts, possibly in place of a running one.
    Start {
        host: Host,
        start: u8,
        seed: Host,
    },
    End(Host, End),
    Pause(Host, u8),
    Remind(Host, News),
    Listen(Host, Host),
    Wake(Host),
    /// Cuts the way from one host to another, or opens it again.
    Cut(Host, Host),
}

#[derive(Arbitrary, Clone, Copy, Debug)]
enum End {
    Killed,
    PowerOff,
    Leaves,
    Restarts(u8),
}

/// The time until the next event. Most are short.
#[derive(Arbitrary, Clone, Copy, Debug)]
struct Wait(u8);

impl Wait {
    const fn length(self) -> Duration {
        match self.0 {
            0..100 => Duration::ZERO,
            short @ 100..250 => Duration::from_millis(5 * (short as u64 - 99)),
            long => Duration::from_secs(long as u64 - 248),
        }
    }
}

/// A cluster, and what must be known about it to check its promises.
struct Stage {
    net: Net,
    members_max: usize,
    /// The hosts whose process runs and is not about to end.
    running: BTreeSet<u16>,
    /// Each host and its start numbers. A real process never has the random numbers of another one,
    /// and here they depend on both.
    started: BTreeSet<(u16, u8)>,
}

pub(crate) fn run(input: Input) {
    let members_max = if input.has_small_tables { FEW } else { MembersMax::MAX };
    let (running, started) = (BTreeSet::new(), BTreeSet::new());
    let mut stage = Stage { net: Net::new(), members_max, running, started };
    for host in 1..=MEMBERS {
        stage.start(host, 1, &[addr(1)]);
    }
    stage.net.run(Duration::from_secs(2));
    for (event, wait) in input.events {
        stage.cause(event);
        stage.net.run(wait.length());
        stage.check_tables();
    }
    stage.check_joiner();
}

impl Stage {
    fn start(&mut self, host: u16, start: u8, seeds: &[SocketAddr]) {
        if !self.started.insert((host, start)) {
            return;
        }
        let mut config = config(host, start.into());
        config.members_max = MembersMax::new(self.members_max).expect("in range");
        self.net.start(host, config, seeds);
        self.running.insert(host);
    }

    fn cause(&mut self, event: Event) {
        match event {
            Event::Say { from, to, lie, is_unauthenticated } => {
                let message = lie.message(cookie(&self.net, from, to));
                self.say(from, to, message, is_unauthenticated);
            }
            Event::Babble { from, to, kind, body } => self.babble(from, to, kind, &body),
            Event::Noise { from, to, bytes } => {
                self.net.deliver(to.number(), from.addr(), &bytes);
            }
            Event::Refuse { by, to, quoted } => {
                let mut sent = self.net.transmissions.iter();
                let last = sent.rfind(|(from, at, _)| (*from, *at) == (to.addr(), by.addr()));
                let last = last.map(|(_, _, bytes)| bytes.clone());
                self.net.refuse(to.number(), by.addr(), &quoted.or(last).unwrap_or_default());
            }
            Event::Start { host, start, seed } => {
                self.start(host.number(), start.max(1), &[seed.addr()]);
            }
            Event::Remind(host, news) => {
                let member = news.presence();
                let forgotten = vec![(member.id, member.incarnation)];
                let memory = Memory { members: vec![member], forgotten };
                self.net.remind(host.number(), &memory);
            }
            Event::Listen(host, to) => self.net.listen(host.number(), &[to.id()]),
            Event::Wake(host) => self.net.wake(host.number()),
            Event::Pause(host, length) if self.running.contains(&host.number()) => {
                self.net.pause(host.number(), Duration::from_millis(10 * u64::from(length)));
            }
            Event::Pause(..) => {}
            Event::Cut(from, to) => {
                let (from, to) = (from.number(), to.number());
                if self.net.cuts.remove(&(from, to)) {
                    self.net.blocked.retain(|way| ![(from, to), (to, from)].contains(way));
                } else {
                    self.net.cut(from, to);
                }
            }
            Event::End(host, end) => self.end(host.number(), end),
        }
    }

    fn say(&mut self, from: Host, to: Host, message: Message, is_unauthenticated: bool) {
        let known = self.net.sessions.get(&from.addr()).filter(|_| !is_unauthenticated);
        let invented = SessionId::from_bits(from.number().into());
        let (session, session_token) =
            (known.copied().unwrap_or(invented), session_token(&self.net, from, to));
        if let Ok(bytes) =
            (Datagram { session, sequence: 1 << 40, session_token, message }).encode()
        {
            self.net.deliver(to.number(), from.addr(), &bytes);
        }
    }

    fn babble(&mut self, from: Host, to: Host, kind: u8, body: &[u8]) {
        let Some(session) = self.net.sessions.get(&from.addr()) else { return };
        let (session, session_token) =
            (session.to_bits().to_be_bytes(), session_token(&self.net, from, to));
        let header = &[MAGIC, kind, 0, 0, 0, 0][..];
        let bytes = [header, &session, &[0; 8], body, &session_token.0].concat();
        self.net.deliver(to.number(), from.addr(), &bytes);
    }

    fn end(&mut self, host: u16, end: End) {
        match end {
            End::Killed => self.net.kill(host),
            End::PowerOff => self.net.power_off(host),
            End::Leaves => self.net.leave(host),
            End::Restarts(within) => self.net.restart(host, Duration::from_secs(within.into())),
        }
        self.running.remove(&host);
    }

    fn check_tables(&self) {
        for host in self.running.iter().copied() {
            assert!(self.net.node(host).members().count() <= self.members_max);
            assert!(self.net.saved(host).members.len() <= MembersMax::MAX);
        }
    }

    /// Checks that each running node lets a joining node in, unless its table is full.
    fn check_joiner(mut self) {
        self.net.heal();
        let hosts = std::mem::take(&mut self.running);
        self.start(JOINER, 1, &hosts.iter().copied().map(addr).collect::<Vec<_>>());
        self.net.run(Duration::from_secs(12));
        for host in hosts {
            let node = self.net.node(host);
            let is_full = node.members().count() == self.members_max;
            assert!(is_full || node.member(id(JOINER)).is_some(), "{host} lets no newcomer in");
        }
    }
}

/// Returns what the real sender shows this receiver.
fn session_token(net: &Net, from: Host, to: Host) -> SessionToken {
    net.tokens.get(&(from.addr(), to.addr())).copied().unwrap_or_default()
}

/// Returns the last cookie that the receiver gave to the sender's address.
fn cookie(net: &Net, from: Host, to: Host) -> Cookie {
    let sent = net.transmissions.iter().rev();
    let mut sent = sent.filter(|(sender, at, _)| (*sender, *at) == (to.addr(), from.addr()));
    let cookie =
        sent.find_map(|(_, _, bytes)| match Envelope::parse(bytes).ok()?.message().ok()? {
            Message::Challenge(challenge) => Some(challenge.cookie),
            Message::Join(join) => Some(join.challenge),
            _ => None,
        });
    cookie.unwrap_or(Cookie([0; 16]))
}

/// Returns the longest datagram of each kind from a cluster. One member cannot reach another, one
/// leaves, and a member of another cluster is refused.
pub(crate) fn samples() -> BTreeMap<Kind, Vec<u8>> {
    let mut net = Net::cluster(40);
    net.cut(1, 2);
    net.run(Duration::from_secs(10));
    net.leave(3);
    net.run(Duration::from_secs(1));
    let foreign = Config { cluster: "other".parse().expect("a name"), ..config(50, 1) };
    net.start(50, foreign, &[addr(1)]);
    net.run(Duration::from_secs(1));
    let mut longest: BTreeMap<Kind, Vec<u8>> = BTreeMap::new();
    for (_, _, bytes) in net.transmissions {
        // Records have no public kind.
        let Ok(envelope) = Envelope::parse(&bytes) else { continue };
        let known = longest.entry(envelope.header.kind).or_default();
        if known.len() < bytes.len() {
            *known = bytes;
        }
    }
    longest
}
