//! A host with its power, clock, socket and disk, and the process that runs on it.
//!
//! ```text
//! idle ──datagram or deadline──▶ runnable ──20 to 100 µs, or later──▶ reads all, then fires timers
//! ```

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use super::history::Plan;
use super::host_clock::Clock;
use super::place::{Endpoint, HostId};
use super::process::{Packet, Process};
use super::rate_limit::RateLimit;
use super::rng::SimRng;
use super::workload::Program;
use crate::engine::{Disk, Input};
use crate::ident::{Name, NodeId};
use crate::proto::Confirmation;
use crate::services::{BootId, DeclaredJob};

/// The most datagrams in a socket. Linux allows 212,992 bytes by default, and counts some 850 for a
/// small datagram.
const SOCKET_DATAGRAMS_MAX: usize = 250;

/// Refusals to one destination that are possible at once. Then there is one a second, as in Linux
/// (`icmp_ratelimit` and `XRLIM_BURST_FACTOR`).
const REFUSALS_AT_ONCE: f64 = 6.0;

/// A host and its process.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(super) struct Host {
    pub(super) place: Endpoint,
    pub(super) id: NodeId,
    /// The cluster, the name and the seeds in its settings, if they are not those of the scenario.
    pub(super) cluster: Option<Name>,
    pub(super) name: Option<Name>,
    pub(super) seeds: Option<Vec<SocketAddr>>,
    pub(super) clock: Clock,
    /// The rate of its clock without faults (ppm).
    pub(super) drift_ppm: i32,
    pub(super) powered: bool,
    pub(super) boot_id: BootId,
    pub(super) process: Option<Process>,
    pub(super) socket: VecDeque<Arrival>,
    /// The process was told to leave, but has not run since.
    pub(super) told_to_leave: Option<Input<'static>>,
    /// The plans of its programs at that order.
    pub(super) announced: Vec<Plan>,
    /// Whether a member has confirmed the last graceful leave.
    pub(super) confirmation: Confirmation,
    /// Whether a new process starts as soon as the one that leaves has ended.
    pub(super) is_start_queued: bool,
    /// Until when the host is away for maintenance.
    pub(super) maintenance: Option<Timestamp>,
    /// The numbers of the keys on the disk. 0 is plaintext.
    pub(super) keys: BTreeSet<u8>,
    /// The start counter on the disk.
    pub(super) starts: u64,
    /// The members and the services on the disk.
    pub(super) disk: Disk,
    pub(super) programs: Vec<Program>,
    /// The jobs in its settings.
    pub(super) jobs: Vec<DeclaredJob>,
    /// The firewalls that drop all that comes to the agent's port.
    pub(super) firewalls: u32,
    /// Whether a firewall drops its "port unreachable".
    pub(super) drops_icmp: bool,
    /// The hosts in another site, which never get that.
    pub(super) drops_icmp_to: Vec<HostId>,
    /// The firewall in front of the ports of its programs.
    pub(super) rate_limit: Option<RateLimit>,
    pub(super) paused: u32,
    pub(super) suspended: u32,
    pub(super) suspended_at: Timestamp,
    /// How often it has got a new address, or that of another host.
    pub(super) moves: u8,
    /// The faults that make the process late. Only the last one counts.
    pub(super) lateness: Vec<(usize, Lateness)>,
    /// The faults that make each datagram cost time. Only the last one counts.
    pub(super) costs: Vec<(usize, Duration)>,
    /// The process works on its last turn until then.
    pub(super) busy_until: Timestamp,
    pub(super) wake: Wake,
    refusals: BTreeMap<HostId, Bucket>,
    pub(super) sent_bytes: u64,
}

/// A datagram or refusal in a socket, with its arrival time on the host's clock.
#[derive(Debug)]
pub(super) struct Arrival {
    pub(super) at: Timestamp,
    pub(super) from: Endpoint,
    pub(super) packet: Packet,
}

/// When the process can run. Only the wake-up with this token is valid.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Wake {
    pub(super) runnable_at: Timestamp,
    pub(super) token: u64,
}

/// How late a fault makes a wake-up.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Lateness {
    /// Up to this long. All delays are equally likely.
    Slow(Duration),
    /// Below 50 ms in 95 % of cases, below 1 s in 4 %, and below 3 s in 1 %.
    Starved,
}

/// A token bucket: the refusals that are possible now.
#[derive(Clone, Copy, Debug)]
struct Bucket {
    tokens: f64,
    since: Timestamp,
}

impl Host {
    pub(super) fn new(host: HostId, id: NodeId, clock: Clock, drift_ppm: i32) -> Self {
        Self {
            place: Endpoint::first(host),
            id,
            cluster: None,
            name: None,
            seeds: None,
            clock,
            drift_ppm,
            powered: true,
            boot_id: BootId::default(),
            process: None,
            socket: VecDeque::new(),
            told_to_leave: None,
            announced: Vec::new(),
            confirmation: Confirmation::Alone,
            is_start_queued: false,
            maintenance: None,
            keys: BTreeSet::new(),
            starts: 0,
            disk: Disk::default(),
            programs: Vec::new(),
            jobs: Vec::new(),
            firewalls: 0,
            drops_icmp: false,
            drops_icmp_to: Vec::new(),
            rate_limit: None,
            paused: 0,
            suspended: 0,
            moves: 0,
            suspended_at: Timestamp::ORIGIN,
            lateness: Vec::new(),
            costs: Vec::new(),
            busy_until: Timestamp::ORIGIN,
            wake: Wake::default(),
            refusals: BTreeMap::new(),
            sent_bytes: 0,
        }
    }

    /// Puts a packet into the socket. Returns false if the socket is full.
    pub(super) fn receive(&mut self, from: Endpoint, packet: Packet, now: Timestamp) -> bool {
        if self.socket.len() >= SOCKET_DATAGRAMS_MAX {
            return false;
        }
        let at = self.clock.shown(now);
        self.socket.push_back(Arrival { at, from, packet });
        true
    }

    /// Returns true if a refusal may go to `to` now, and takes a token.
    pub(super) fn may_refuse(&mut self, to: HostId, now: Timestamp) -> bool {
        let full = Bucket { tokens: REFUSALS_AT_ONCE, since: now };
        let bucket = self.refusals.entry(to).or_insert(full);
        let passed = (now - bucket.since).as_secs_f64();
        bucket.tokens = (bucket.tokens + passed).min(REFUSALS_AT_ONCE);
        bucket.since = now;
        let may = bucket.tokens >= 1.0;
        bucket.tokens -= f64::from(u8::from(may));
        may
    }

    /// Returns why `program` must not count as failed.
    pub(super) fn plan_of(&self, program: &Program, now: Timestamp) -> Plan {
        let second = Duration::from_secs(1);
        // The plan must outlast the second until the next fact, also on a clock that drifts.
        let lasts = |until| now + 2 * second < until;
        match program.maintenance {
            _ if self.maintenance.is_some_and(lasts) => Plan::OfHost,
            Some((until, _)) if lasts(until) => Plan::Maintenance(until - second),
            _ if program.is_end_known => Plan::Ended,
            _ => Plan::None,
        }
    }

    pub(super) const fn can_run(&self) -> bool {
        self.process.is_some() && self.paused == 0 && self.suspended == 0
    }

    /// Returns the time from being runnable to running.
    pub(super) fn latency(&self, rng: &mut SimRng) -> Duration {
        let normal = rng.between(Duration::from_micros(20), Duration::from_micros(100));
        normal + self.lateness.last().map_or(Duration::ZERO, |(_, lateness)| lateness.sample(rng))
    }

    /// Ends the process. The packets in its socket are lost.
    pub(super) fn end(&mut self) {
        self.process = None;
        self.told_to_leave = None;
        self.is_start_queued = false;
        self.socket.clear();
        self.wake.token += 1;
    }
}

impl Lateness {
    fn sample(self, rng: &mut SimRng) -> Duration {
        let ms = Duration::from_millis;
        match self {
            Self::Slow(most) => rng.between(Duration::ZERO, most),
            Self::Starved => {
                let roll = rng.unit();
                let (least, most) = if roll < 0.95 {
                    (0, 50)
                } else if roll < 0.99 {
                    (50, 1_000)
                } else {
                    (1_000, 3_000)
                };
                rng.between(ms(least), ms(most))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn host() -> Host {
        let clock = Clock::new(Timestamp::ORIGIN, Timestamp::ORIGIN, 0);
        Host::new(HostId(0), NodeId::from_bits(1), clock, 0)
    }

    /// Goal: each destination gets six refusals at once, then one a second.
    #[test]
    fn refusals_are_rationed() {
        let (mut host, at) = (host(), |ms: u64| Timestamp::from_nanos(ms * 1_000_000));
        let mut refused =
            |to, from, count| (0..count).filter(|_| host.may_refuse(HostId(to), at(from))).count();
        assert_eq!((refused(1, 0, 10), refused(2, 0, 10)), (6, 6));
        assert_eq!((refused(1, 500, 3), refused(1, 1_000, 3), refused(1, 60_000, 9)), (0, 1, 6));
    }

    /// Goal: a socket holds at most 250 datagrams.
    #[test]
    fn sockets_are_bounded() {
        let mut host = host();
        let from = Endpoint::first(HostId(1));
        let taken = (0..300)
            .filter(|_| host.receive(from, Packet::Datagram(Vec::new()), Timestamp::ORIGIN))
            .count();
        assert_eq!(taken, 250);
    }

    /// Goal: the delays of a starved host have the documented distribution.
    #[test]
    fn starvation_has_its_distribution() {
        let mut rng = SimRng::new(1, 0);
        let all: Vec<_> = (0..10_000).map(|_| Lateness::Starved.sample(&mut rng)).collect();
        let above = |ms| all.iter().filter(|late| late.as_millis() >= ms).count();
        assert!((430..570).contains(&above(50)), "{}", above(50));
        assert!((60..140).contains(&above(1_000)) && above(3_000) == 0, "{}", above(1_000));
    }
}
