//! Holds one mock member: who it is, and how far its handshake with the real agent has come.
//!
//! The agent under test, say `web1`, must take `mock-00007` for a real member that has been running
//! for a while. So each mock has an id, an address and a *session* (the id of its process) of its
//! own, and builds the heartbeats and table entries that a real member would.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::{Incarnation, NodeId, SessionId};
use crate::proto::rng::Rng;
use crate::seal::{Ring, Sealer};
use crate::wire::{
    Cause, Echo, Heartbeat, Identity, Interval, Labels, Presence, Reason, Rumors, SentAt, Span,
    WireState,
};

/// The heartbeat interval of all mocks. It is the agent's default, so the measured costs are those
/// of a usual cluster.
pub(super) const INTERVAL: Duration = Duration::from_secs(1);
/// The version number of each mock's state. It is fixed, because mocks never restart or contradict
/// a claim.
pub(super) const INCARNATION: Incarnation = Incarnation::of_start(1);

/// The address of the first mock. The others follow it, so an address gives the index of its mock.
/// All are on loopback, so they need no setup.
const FIRST_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 1, 0, 1);

/// How long all mocks have been running at the origin of time, so that the agent joins a cluster
/// that formed long ago.
const AGE: Duration = Duration::from_hours(1);

#[derive(Debug)]
pub(super) struct Mock {
    pub(super) identity: Identity,
    pub(super) addr: SocketAddr,
    pub(super) sealer: Sealer,
    pub(super) is_established: bool,
    pub(super) is_dead: bool,
    /// When the others found it dead.
    pub(super) down_at: Option<Timestamp>,
    /// Its next Hello or heartbeat, or the verdict on it.
    pub(super) due: Timestamp,
    pub(super) hellos: u32,
    beats: u64,
    /// The agent's newest heartbeat, and when it arrived.
    pub(super) heard: Option<(SentAt, Timestamp)>,
}

impl Mock {
    pub(super) fn new(index: u16, port: u16, ring: Ring, rng: &mut Rng) -> Option<Self> {
        let mut bits = || u128::from(rng.next()) << 64 | u128::from(rng.next());
        let zone = [("zone".parse().ok()?, format!("z{}", index % 3))];
        let identity = Identity {
            id: NodeId::from_bits(bits()),
            name: format!("mock-{index:05}").parse().ok()?,
            advertise: None,
            incarnation: INCARNATION,
            interval: Interval::new(INTERVAL)?,
            labels: Labels::new(zone.into()).ok()?,
            placed: INCARNATION,
        };
        Some(Self {
            identity,
            addr: (Ipv4Addr::from_bits(FIRST_ADDRESS.to_bits() + u32::from(index)), port).into(),
            sealer: Sealer::new(SessionId::from_bits(bits()), ring),
            is_established: false,
            is_dead: false,
            down_at: None,
            due: Timestamp::MAX,
            hellos: 0,
            beats: 0,
            heard: None,
        })
    }

    pub(super) fn index_at(ip: Ipv4Addr) -> Option<usize> {
        usize::try_from(ip.to_bits().checked_sub(FIRST_ADDRESS.to_bits())?).ok()
    }

    pub(super) fn presence(&self, now: Timestamp) -> Presence {
        let alive = self.identity.presence(self.addr, self.sealer.session());
        let Some(at) = self.down_at else { return Presence { lasted: age(now), ..alive } };
        let lasted = Span::of(now - at);
        Presence { wire_state: WireState::Down, lasted, cause: Some(self.cause()), ..alive }
    }

    pub(super) fn cause(&self) -> Cause {
        let unknown = Cause::did_not_return(self.identity.id, INCARNATION);
        let silent = Some(Span::of(3 * INTERVAL));
        Cause { reason: Reason::Silent, observers: 4, host_answers: true, silent, ..unknown }
    }

    pub(super) fn heartbeat(&mut self, table: u32, now: Timestamp) -> Heartbeat {
        self.beats += 1;
        let echo = |(sent, at)| Echo { sent, held: Span::of(now - at) };
        Heartbeat {
            incarnation: INCARNATION,
            number: self.beats,
            sent: SentAt(age(now)),
            interval: self.identity.interval,
            echo: self.heard.map(echo),
            accused: None,
            stall: Span::default(),
            hello: self.beats == 1,
            table,
            proof: None,
            rumors: Rumors::default(),
        }
    }
}

/// Returns how long a mock has been running.
pub(super) fn age(now: Timestamp) -> Span {
    Span::of(AGE.saturating_add(now - Timestamp::ORIGIN))
}
