//! A virtual network of nodes, for tests. It has its own time, and the faults that a test asks for.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;
use phi_node::ident::{Incarnation, NodeId, SessionId};
use phi_node::proto::{Config, Event, Heard, Input, Liveness, Memory, Node, Output, SeedState};
use phi_node::seal::Ring;
use phi_node::wire::{
    Datagram, Envelope, Header, Join, Kind, Message, Pass, Refusal, Report, Welcome,
};

/// The time from sender to receiver.
const LATENCY: Duration = Duration::from_micros(300);

/// The most datagrams in one call of [`World::run`]. Only nodes that answer each other endlessly
/// send more.
const STORM: u64 = 50_000;

/// The interval of all nodes.
pub(crate) const INTERVAL: Duration = Duration::from_secs(1);

/// All hosts, and the datagrams between them.
#[derive(Default)]
pub(crate) struct World {
    pub(crate) now: Timestamp,
    hosts: BTreeMap<SocketAddr, Host>,
    /// Datagrams on their way, by the time at which they are handled and by their number.
    flights: BTreeMap<(Timestamp, u64), Flight>,
    sent: u64,
    /// Hosts that run without a process. They answer datagrams with "port unreachable".
    killed: BTreeSet<SocketAddr>,
    /// One-way cuts: sender and receiver.
    pub(crate) cuts: BTreeSet<(SocketAddr, SocketAddr)>,
    /// If a flood leaves datagrams unread: all that arrived before this time was read.
    pub(crate) read_until: Option<Timestamp>,
    /// How many times each datagram arrives.
    pub(crate) copies: u64,
    /// Sender, receiver and bytes of each datagram, lost ones included.
    pub(crate) transmissions: Vec<(SocketAddr, SocketAddr, Vec<u8>)>,
    /// The latest session of each sender.
    pub(crate) sessions: BTreeMap<SocketAddr, SessionId>,
    /// The keys of all nodes that start. Without them, nodes use plaintext.
    pub(crate) keys: Option<Ring>,
    /// Is called before each datagram arrives, with its sender, its receiver and its bytes.
    pub(crate) on_arrival: Option<OnArrival>,
    /// Everything that one node was given, to make a copy of it.
    pub(crate) journal: Option<(SocketAddr, Vec<(Timestamp, Entry)>)>,
    /// What each sender shows each receiver.
    pub(crate) tokens: BTreeMap<(SocketAddr, SocketAddr), Pass>,
    /// Floating addresses, each with the host that has it now.
    pub(crate) floating: BTreeMap<SocketAddr, SocketAddr>,
    /// For a host and a service address, the address that the host translates it to. All datagrams
    /// from there seem to come from the service address.
    pub(crate) translated: BTreeMap<(SocketAddr, SocketAddr), SocketAddr>,
    /// Whether nodes are told the address that a datagram was sent to.
    pub(crate) tells_local_addr: bool,
    /// The percentage of datagrams that are lost, and the source of chance for that.
    pub(crate) loss: Option<(u8, fastrand::Rng)>,
    /// The address that the current datagram was sent to, if it is a floating one.
    asked_at: Option<SocketAddr>,
    /// The floating address that a host used in its last handshake with a peer.
    routes: BTreeMap<(SocketAddr, SocketAddr), Option<SocketAddr>>,
    /// Between two refusals to one host, and when the next one is possible.
    pub(crate) refusal_spacing: Duration,
    refusable: BTreeMap<SocketAddr, Timestamp>,
}

/// Something that a test does before a datagram arrives.
pub(crate) type OnArrival = fn(&mut World, SocketAddr, SocketAddr, &[u8]);

/// A node, and what it reported.
pub(crate) struct Host {
    pub(crate) node: Node,
    pub(crate) events: Vec<Event>,
    pub(crate) refusals: Vec<(SocketAddr, Refusal)>,
    pub(crate) heard: Vec<Heard>,
    pub(crate) reports: Vec<(NodeId, Report)>,
    /// What the node wants to keep for its next process.
    pub(crate) remembered: Memory,
    /// What the seeds did, in order.
    pub(crate) seeds: Vec<(SocketAddr, SeedState)>,
    /// Hosts that the node wants to check.
    checks: Vec<SocketAddr>,
    pub(crate) stopped: Option<Timestamp>,
    next_timer: Timestamp,
    paused_until: Timestamp,
    /// How far its clock was put back.
    behind: Duration,
}

/// An input with its own memory.
#[derive(Clone)]
pub(crate) enum Entry {
    Datagram(SocketAddr, Timestamp, Vec<u8>),
    Timer(Timestamp),
    Seeds(Vec<SocketAddr>),
    Keys(Ring),
}

impl Entry {
    #[expect(clippy::wildcard_enum_match_arm, reason = "no test copies a node that got the others")]
    fn of(input: Input<'_>) -> Option<Self> {
        match input {
            Input::Datagram { from, arrived, bytes } => {
                Some(Self::Datagram(from, arrived, bytes.to_vec()))
            }
            Input::Timer { read_until } => Some(Self::Timer(read_until)),
            Input::Seeds(seeds) => Some(Self::Seeds(seeds.to_vec())),
            Input::Keys(ring) => Some(Self::Keys(ring.clone())),
            _ => None,
        }
    }

    fn input(&self) -> Input<'_> {
        match self {
            Self::Datagram(from, arrived, bytes) => {
                Input::Datagram { from: *from, arrived: *arrived, bytes }
            }
            Self::Timer(read_until) => Input::Timer { read_until: *read_until },
            Self::Seeds(seeds) => Input::Seeds(seeds),
            Self::Keys(ring) => Input::Keys(ring),
        }
    }
}

struct Flight {
    from: SocketAddr,
    to: SocketAddr,
    arrived: Timestamp,
    bytes: Vec<u8>,
}

/// Returns the address of host `index`.
pub(crate) fn addr(index: u8) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, index], 16_180))
}

/// Returns the address of the same host in a second network, which all hosts are part of.
pub(crate) fn second(addr: SocketAddr) -> SocketAddr {
    let SocketAddr::V4(first) = addr else { return addr };
    SocketAddr::from((first.ip().to_ipv6_compatible(), addr.port()))
}

/// Returns the id of the node on host `index`. Its first digit differs from that of its neighbours,
/// as most random ids do. So each member has its own part of the digest.
pub(crate) fn id(index: u8) -> NodeId {
    NodeId::from_bits(u128::from(index) << 124 | u128::from(index) << 100 | 0xabc)
}

/// Returns the default configuration for host `index`.
pub(crate) fn config(index: u8, start: u64) -> Config {
    let name = format!("n{index}").parse().expect("a name");
    Config::new(id(index), name, Incarnation::of_start(start), INTERVAL).expect("legal")
}

impl World {
    pub(crate) fn new() -> Self {
        Self { now: Timestamp::from_nanos(1 << 40), copies: 1, ..Self::default() }
    }

    /// Starts `count` nodes with node 1 as their seed, and runs them for ten seconds.
    pub(crate) fn cluster(count: u8) -> Self {
        let mut world = Self::new();
        for index in 1..=count {
            world.start(index, config(index, 1), &[addr(1)]);
        }
        world.run(Duration::from_secs(10));
        world
    }

    /// Starts a new node on host `index`, in place of any earlier one.
    pub(crate) fn start(&mut self, index: u8, config: Config, seeds: &[SocketAddr]) {
        let host = Host::new(index, config, self.now);
        self.killed.remove(&addr(index));
        self.hosts.insert(addr(index), host);
        if let Some(ring) = self.keys.clone() {
            self.handle(addr(index), Input::Keys(&ring));
        }
        self.handle(addr(index), Input::Seeds(seeds));
    }

    /// Starts a node on a host whose clock has just begun.
    pub(crate) fn boot(&mut self, index: u8, seeds: &[SocketAddr]) {
        let behind = self.now.saturating_since(Timestamp::ORIGIN).into();
        let host = Host { behind, ..Host::new(index, config(index, 1), Timestamp::ORIGIN) };
        self.hosts.insert(addr(index), host);
        self.handle(addr(index), Input::Seeds(seeds));
    }

    /// Puts the process on host `index` back to `then`, with its memory and its clock. The world
    /// must have kept a journal since it started.
    pub(crate) fn restore_snapshot(&mut self, index: u8, config: Config, then: Timestamp) {
        let (_, journal) = self.journal.take().expect("a journal");
        let started = journal.first().expect("the start").0;
        let mut host = Host::new(index, config, started);
        for (at, entry) in journal.iter().take_while(|(at, _)| *at <= then) {
            let _sent_before = host.handle(entry.input(), false, *at);
        }
        host.events.clear();
        host.behind = self.now.saturating_since(then).into();
        host.next_timer = host.next_timer.saturating_add(host.behind);
        self.hosts.insert(addr(index), host);
    }

    /// Ends the process on host `index`. The host refuses datagrams from now on.
    pub(crate) fn kill(&mut self, index: u8) {
        self.hosts.remove(&addr(index));
        self.killed.insert(addr(index));
    }

    /// Switches host `index` off. Datagrams to it get no answer.
    pub(crate) fn power_off(&mut self, index: u8) {
        self.hosts.remove(&addr(index));
        self.killed.remove(&addr(index));
    }

    pub(crate) fn leave(&mut self, index: u8) {
        self.handle(addr(index), Input::Leave { back_within: None });
    }

    /// Lets node `index` announce that it will be back within this time.
    pub(crate) fn restart(&mut self, index: u8, within: Duration) {
        self.handle(addr(index), Input::Leave { back_within: Some(within) });
    }

    /// Gives node `index` what its last process knew.
    pub(crate) fn remind(&mut self, index: u8, memory: &Memory) {
        self.handle(addr(index), Input::Remembered(memory));
    }

    /// Starts the process on host `index` for the `start`th time, with what the last one knew.
    pub(crate) fn start_again(
        &mut self,
        index: u8,
        start: u64,
        seeds: &[SocketAddr],
        memory: &Memory,
    ) {
        self.start(index, config(index, start), seeds);
        self.remind(index, memory);
    }

    /// Stops the process on host `index` in an orderly way, and starts the next one after `pause`.
    pub(crate) fn upgrade(&mut self, index: u8, pause: Duration, seeds: &[SocketAddr]) {
        let memory = self.host(index).remembered.clone();
        self.restart(index, pause + Duration::from_secs(10));
        self.run(pause);
        self.start_again(index, 2, seeds, &memory);
    }

    /// Lets node `index` forget a member that it never met since its start.
    pub(crate) fn forget_missing(&mut self, index: u8, name: &str) {
        self.handle(addr(index), Input::ForgetMissing(name));
    }

    /// Lets node `index` report the heartbeats of these members.
    pub(crate) fn listen(&mut self, index: u8, to: &[NodeId]) {
        self.handle(addr(index), Input::Listen(to));
    }

    /// Lets node `index` ask the observers of host `subject`.
    pub(crate) fn ask(&mut self, index: u8, subject: u8) {
        self.handle(addr(index), Input::Ask(id(subject)));
    }

    /// Calls the timer of node `index` now, even if it is not due.
    pub(crate) fn wake(&mut self, index: u8) {
        self.handle(addr(index), Input::Timer { read_until: self.now });
    }

    /// Delivers bytes to node `index` now, as if they came from `from`.
    pub(crate) fn deliver(&mut self, index: u8, from: SocketAddr, bytes: &[u8]) {
        self.handle(addr(index), Input::Datagram { from, arrived: self.now, bytes });
    }

    /// Stops the process on host `index` for a while.
    pub(crate) fn pause(&mut self, index: u8, length: Duration) {
        self.host_mut(index).paused_until = self.now.saturating_add(length);
    }

    /// Tells node `index` now that the host at `to` has refused this datagram.
    pub(crate) fn refuse(&mut self, index: u8, to: SocketAddr, quoted: &[u8]) {
        self.handle(addr(index), Input::Unreachable { to, quoted });
    }

    /// Cuts two groups from each other, or connects them again.
    pub(crate) fn partition(&mut self, left: &[u8], right: &[u8], cut: bool) {
        for (a, b) in left.iter().flat_map(|a| right.iter().map(|b| (addr(*a), addr(*b)))) {
            if cut {
                self.cuts.extend([(a, b), (b, a)]);
            } else {
                self.cuts.retain(|way| ![(a, b), (b, a)].contains(way));
            }
        }
    }

    /// Returns whether there is a process at this address.
    pub(crate) fn runs(&self, at: SocketAddr) -> bool {
        self.hosts.contains_key(&at)
    }

    pub(crate) fn host(&self, index: u8) -> &Host {
        self.hosts.get(&addr(index)).expect("the host runs")
    }

    pub(crate) fn host_mut(&mut self, index: u8) -> &mut Host {
        self.hosts.get_mut(&addr(index)).expect("the host runs")
    }

    /// Returns the state of `subject` in the table of `observer`.
    pub(crate) fn holds(&self, observer: u8, subject: u8) -> Option<Liveness> {
        self.host(observer).node.member(id(subject)).map(|member| member.state.liveness)
    }

    /// Lets this much time pass.
    pub(crate) fn run(&mut self, length: Duration) {
        let end = self.now.saturating_add(length);
        let sent_max = self.sent + STORM;
        while let Some((at, timer)) = self.next_event().filter(|(at, _)| *at <= end) {
            self.now = self.now.max(at);
            match timer {
                Some(host) => {
                    let read_until = self.read_until.unwrap_or(self.now);
                    self.handle(host, Input::Timer { read_until });
                }
                None => self.arrive(),
            }
            assert!(self.sent < sent_max, "a storm at {:?}", self.now);
        }
        self.now = end;
    }

    /// Returns when something happens next, and the host whose timer is due. It is `None` if a
    /// datagram arrives. At the same time datagrams go first, because `None` is the least value.
    fn next_event(&self) -> Option<(Timestamp, Option<SocketAddr>)> {
        let datagram = self.flights.first_key_value().map(|((at, _), _)| (*at, None));
        let due = |host: &Host| host.next_timer.max(host.paused_until);
        let timers = self.hosts.iter().map(|(addr, host)| (due(host), Some(*addr)));
        timers.chain(datagram).min()
    }

    /// Delivers the next datagram. It waits in the kernel if the process is paused.
    fn arrive(&mut self) {
        let Some(((_, number), flight)) = self.flights.pop_first() else { return };
        let Flight { from, to, arrived, ref bytes } = flight;
        if let Some(on_arrival) = self.on_arrival {
            on_arrival(self, from, to, bytes);
        }
        let to = self.translated.get(&(from, to)).copied().unwrap_or(to);
        let service = self.translated.iter().find(|((host, _), own)| (*host, **own) == (to, from));
        let from = service.map_or(from, |((_, service), _)| *service);
        let in_second = || self.hosts.keys().find(|host| second(**host) == to);
        let at = self.floating.get(&to).or_else(in_second).copied().unwrap_or(to);
        match self.hosts.get_mut(&at) {
            Some(host) if host.paused_until > self.now => {
                self.flights.insert((host.paused_until, number), flight);
            }
            Some(host) => {
                if self.tells_local_addr {
                    host.node.set_local_addr(to);
                }
                self.asked_at = self.floating.contains_key(&to).then_some(to);
                self.handle(at, Input::Datagram { from, arrived, bytes });
            }
            None if self.refusable.get(&from) > Some(&self.now) => {}
            None if self.killed.contains(&to) && !self.cuts.contains(&(to, from)) => {
                self.refusable.insert(from, self.now.saturating_add(self.refusal_spacing));
                self.handle(from, Input::Unreachable { to, quoted: bytes });
            }
            None => {}
        }
    }

    pub(crate) fn handle(&mut self, at: SocketAddr, input: Input<'_>) {
        let now = self.now;
        if let Some((_, journal)) = self.journal.as_mut().filter(|(of, _)| *of == at) {
            journal.extend(Entry::of(input).map(|entry| (now, entry)));
        }
        let Some(host) = self.hosts.get_mut(&at) else { return };
        let asked_at = self.asked_at.take();
        let datagrams = host.handle(input, asked_at.is_some(), now);
        let checks = std::mem::take(&mut host.checks);
        for (to, bytes) in datagrams {
            let from = self.source((at, to), asked_at, &bytes);
            self.transmit(from, to, bytes);
        }
        for to in checks {
            // The kernel answers even if the process is paused or gone.
            let lives = self.hosts.contains_key(&to) || self.killed.contains(&to);
            if lives && ![(at, to), (to, at)].iter().any(|way| self.cuts.contains(way)) {
                self.handle(at, Input::HostAnswers(to));
            }
        }
    }

    /// Chooses the source address of a datagram, as the driver and the kernel do.
    fn source(
        &mut self,
        (at, to): (SocketAddr, SocketAddr),
        asked_at: Option<SocketAddr>,
        bytes: &[u8],
    ) -> SocketAddr {
        // Records have no public kind. They take the same route as gossip.
        let kind = Header::parse(bytes).map_or(Kind::Gossip, |header| header.kind);
        let route = self.routes.entry((at, to)).or_default();
        if matches!(kind, Kind::Join | Kind::Welcome) {
            *route = asked_at;
        }
        let chosen = if kind.is_handshake() { asked_at } else { *route };
        let chosen = chosen.filter(|it| kind != Kind::Hello && self.floating.get(it) == Some(&at));
        chosen.unwrap_or_else(|| if to.is_ipv6() { second(at) } else { at })
    }

    fn transmit(&mut self, from: SocketAddr, to: SocketAddr, bytes: Vec<u8>) {
        let arrived = self.now.saturating_add(LATENCY);
        let is_lost = self.loss.as_mut().is_some_and(|(percent, rng)| rng.u8(..100) < *percent);
        let copies = if is_lost || self.cuts.contains(&(from, to)) { 0 } else { self.copies };
        for _ in 0..copies {
            self.sent += 1;
            let flight = Flight { from, to, arrived, bytes: bytes.clone() };
            self.flights.insert((arrived, self.sent), flight);
        }
        if bytes.get(1) == Some(&17) {
            return self.transmissions.push((from, to, bytes)); // records have no public decoder
        }
        let Envelope { header, pass, .. } = Envelope::parse(&bytes).expect("a node sent it");
        self.sessions.insert(from, header.session);
        // Members that are no neighbours may never send each other more than the handshake.
        if !header.kind.is_handshake() {
            self.tokens.insert((from, to), pass);
        } else if let Ok(
            Message::Join(Join { pass, .. }) | Message::Welcome(Welcome { pass, .. }),
        ) = Datagram::decode(&bytes).map(|it| it.message)
        {
            self.tokens.insert((to, from), pass);
        }
        self.transmissions.push((from, to, bytes));
    }
}

impl Host {
    /// Counts the events with this name.
    pub(crate) fn count(&self, change: &str) -> usize {
        self.events.iter().filter(|event| event.change.as_str() == change).count()
    }

    fn new(index: u8, config: Config, now: Timestamp) -> Self {
        let [start, ..] = config.identity.incarnation.start.to_le_bytes();
        let seed = std::array::from_fn(|place| if place.is_multiple_of(2) { index } else { start });
        Self {
            node: Node::new(config, &seed, now),
            events: Vec::new(),
            refusals: Vec::new(),
            heard: Vec::new(),
            reports: Vec::new(),
            remembered: Memory::default(),
            seeds: Vec::new(),
            checks: Vec::new(),
            stopped: None,
            next_timer: now,
            paused_until: now,
            behind: Duration::ZERO,
        }
    }

    /// Handles an input, and returns the datagrams that the node sends.
    #[expect(clippy::wildcard_enum_match_arm, reason = "only two inputs have times")]
    fn handle(
        &mut self,
        input: Input<'_>,
        is_secondary: bool,
        now: Timestamp,
    ) -> Vec<(SocketAddr, Vec<u8>)> {
        // The node has its own clock, and all times that it is given are of that clock.
        let own = |time: Timestamp| time.saturating_sub(self.behind);
        let input = match input {
            Input::Datagram { from, arrived, bytes } => {
                Input::Datagram { from, arrived: own(arrived), bytes }
            }
            Input::Timer { read_until } => Input::Timer { read_until: own(read_until) },
            without_times => without_times,
        };
        let handle = if is_secondary { Node::handle_at_secondary } else { Node::handle };
        handle(&mut self.node, input, own(now)).expect("drained");
        let mut outgoing = Vec::new();
        loop {
            match self.node.poll_output() {
                Output::Transmit { to, bytes } => outgoing.push((to, bytes)),
                Output::CheckHost(addr) => self.checks.push(addr),
                Output::Event(event) => self.events.push(*event),
                Output::Heard(heard) => self.heard.push(heard),
                Output::Report { by, report } => self.reports.push((by, report)),
                Output::Persist { .. } => {} // each test chooses the start itself
                Output::Remember(memory) => self.remembered = memory,
                Output::Seed { addr, state } => self.seeds.push((addr, state)),
                Output::Refused { by, reason } => self.refusals.push((by, reason)),
                Output::Stopped => self.stopped = Some(now),
                Output::Timeout(next) => {
                    self.next_timer = next.saturating_add(self.behind);
                    return outgoing;
                }
            }
        }
    }
}
