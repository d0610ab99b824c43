//! A member that lies. It has a proven session, and its messages are well-formed.
//!
//! It claims that others are dead or moved, and it invents members and incarnations. It also sends
//! from false addresses: datagrams of other members, whose sessions it has seen, and refusals of
//! their hosts.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use super::place::{Address, Endpoint, HostId, Scope};
use super::process::Packet;
use super::rng::SimRng;
use crate::ident::{Incarnation, KeyId, NodeId, SessionId};
use crate::wire::{
    Accusation, Ack, Cookie, Datagram, Envelope, Gossip, Grounds, Header, Interval, Kind, Labels,
    Leave, LeaveAck, LeaveToken, List, Message, Page, Presence, Probe, Refusal, Refused, Rumor,
    Rumors, SentAt, SessionToken, Span, WireState,
};

/// The first sequence number of a liar. The numbers of its own process are far below.
const SEQUENCE_FROM: u64 = 1 << 40;

/// The liar on one host.
#[derive(Debug)]
pub(super) struct Liar {
    rng: SimRng,
    host: HostId,
    /// The session of each member's process. Each datagram shows it.
    sessions: BTreeMap<HostId, SessionId>,
    /// What that process shows each other member.
    tokens: BTreeMap<SocketAddr, SessionToken>,
    sent: u64,
}

/// Returns a leave message without the leave token that belongs to it.
const fn graceful_leave(incarnation: Incarnation) -> Leave {
    Leave { incarnation, back_within: None, leave_token: LeaveToken([0; 16]) }
}

fn gossip(incarnation: Incarnation, rumors: Vec<Rumor>) -> Message {
    Message::Gossip(Gossip { incarnation, rumors: Rumors::first_of(rumors) })
}

/// A member that is lied about.
#[derive(Clone, Copy, Debug)]
pub(super) struct Target {
    pub(super) id: NodeId,
    pub(super) incarnation: Incarnation,
}

impl Liar {
    pub(super) const fn new(host: HostId, seed: u64) -> Self {
        let rng = SimRng::new(seed, 4);
        Self { rng, host, sessions: BTreeMap::new(), tokens: BTreeMap::new(), sent: 0 }
    }

    /// Learns from a datagram of any member: its session, and what the liar's own process shows.
    pub(super) fn overhear(&mut self, from: Endpoint, to: SocketAddr, bytes: &[u8]) {
        let Ok(envelope) = Envelope::parse(bytes) else { return };
        self.sessions.insert(from.host, envelope.header.session);
        if from.host == self.host && !envelope.header.kind.is_handshake() {
            self.tokens.insert(to, envelope.session_token);
        }
    }

    /// Returns one lie for each other member, and where it seems to come from. `own` is where the
    /// liar is, and its incarnation.
    pub(super) fn round(
        &mut self,
        others: &[(Endpoint, Target)],
        own: (Endpoint, Incarnation),
    ) -> Vec<(Endpoint, Endpoint, Packet)> {
        let mut round = Vec::new();
        for (to, receiver) in others {
            let about = others.get(self.rng.below(others.len())).copied();
            let (place, about) = about.unwrap_or((*to, *receiver));
            let from_itself = self.rng.below(4) > 0;
            let lie = if from_itself {
                let message = self.falsehood(receiver, about, own.1);
                let session_token = self.tokens.get(&to.addr()).copied();
                session_token
                    .and_then(|session_token| self.datagram(self.host, session_token, message))
                    .map(|lie| (own.0, *to, lie))
            } else {
                self.forgery(*to, place, about).map(|lie| (place, *to, lie))
            };
            round.extend(lie);
        }
        round
    }

    fn datagram(
        &mut self,
        from: HostId,
        session_token: SessionToken,
        message: Message,
    ) -> Option<Packet> {
        self.sent += 1;
        let (session, sequence) = (*self.sessions.get(&from)?, SEQUENCE_FROM + self.sent);
        Datagram { session, sequence, session_token, message }.encode().ok().map(Packet::Datagram)
    }

    /// Returns something that seems to come from `place`, where `about` is: a graceful leave, a
    /// refusal to let `to` join, or the answer that no process listens there.
    fn forgery(&mut self, to: Endpoint, place: Endpoint, about: Target) -> Option<Packet> {
        let Target { incarnation, .. } = about;
        match self.rng.below(3) {
            0 => {
                let leave = Message::Leave(graceful_leave(incarnation));
                self.datagram(place.host, SessionToken::default(), leave)
            }
            1 => {
                let known = Some(Incarnation::of_start(incarnation.start + 60_000));
                let (cookie, reason) = (Cookie([0; 16]), Refusal::OldIncarnation);
                let refused = Message::Refused(Refused { cookie, reason, known });
                self.datagram(place.host, SessionToken::default(), refused)
            }
            _ => {
                let (key, session) = (KeyId::PLAINTEXT, *self.sessions.get(&to.host)?);
                let quoted = Header { kind: Kind::Probe, key, session, sequence: 1 };
                Some(Packet::Unreachable(quoted.to_bytes().to_vec()))
            }
        }
    }

    fn falsehood(&mut self, receiver: &Target, about: Target, own: Incarnation) -> Message {
        let later = |own: Incarnation| Incarnation { start: own.start + 7, refutation: 9 };
        let accused = Some(receiver.incarnation);
        match self.rng.below(8) {
            0 => Message::Probe(Probe {
                subject: receiver.id,
                incarnation: own,
                sent: SentAt(Span::default()),
                accused,
                rumors: Rumors::default(),
            }),
            1 => Message::Ack(Ack {
                incarnation: own,
                echo: SentAt(Span::of(Duration::from_micros(self.rng.bits() >> 20))),
                stall: Span::MAX,
                accused: Some(later(receiver.incarnation)),
                proof: None,
                rumors: Rumors::default(),
            }),
            2 => gossip(later(own), Vec::new()),
            3 => Message::Leave(graceful_leave(about.incarnation)),
            4 => Message::LeaveAck(LeaveAck { incarnation: receiver.incarnation }),
            5 => {
                let invented = (0..12).filter_map(|_| self.invent());
                Message::Page(Page {
                    incarnation: own,
                    members: List::first_of(invented.collect::<Vec<_>>()),
                })
            }
            _ => gossip(own, self.rumors(about, own)),
        }
    }

    /// Returns a false rumor about a member: it is dead, accused, no longer accused, heard just
    /// now, or at another address.
    fn rumors(&mut self, about: Target, own: Incarnation) -> Vec<Rumor> {
        let Target { id, incarnation } = about;
        let later = Incarnation { refutation: incarnation.refutation + 5, ..incarnation };
        let round = own.start << 32 | self.rng.bits() & u64::from(u32::MAX);
        let rumor = match self.rng.below(9) {
            0 => Rumor::Found { id, incarnation, wire_state: WireState::Down },
            1 => Rumor::Found { id, incarnation: later, wire_state: WireState::Alive },
            2 => Rumor::Found {
                id,
                incarnation,
                wire_state: WireState::Left { leave_token: LeaveToken::default() },
            },
            3 => Rumor::Notice { id, incarnation },
            4 => Rumor::Vouch {
                subject: id,
                incarnation,
                age: Span::default(),
                heard: Some(Span::default()),
            },
            5 => Rumor::Accusation(Accusation {
                subject: id,
                incarnation,
                round,
                grounds: Grounds::Refused,
            }),
            6 => Rumor::Retraction { subject: id, round },
            7 => Rumor::Notice { id, incarnation: Incarnation { refutation: u32::MAX, ..later } },
            _ => return self.elsewhere(about).into_iter().collect(),
        };
        vec![rumor]
    }

    /// Claims that a member started again at an address that does not exist.
    fn elsewhere(&mut self, about: Target) -> Option<Rumor> {
        let incarnation = Incarnation::of_start(about.incarnation.start + 1);
        let invented = self.invent()?;
        let presence = Presence { id: about.id, incarnation, placed: incarnation, ..invented };
        Some(Rumor::Presence(Box::new(presence)))
    }

    /// Invents a member at an address that does not exist.
    fn invent(&mut self) -> Option<Presence> {
        let number = HostId::new(60_000 + self.rng.below(1_000)).0;
        Some(Presence {
            id: NodeId::from_bits(u128::from(self.rng.bits()) << 64),
            name: "elsewhere".parse().ok()?,
            addr: Address { number, moves: 9, scope: Scope::World }.socket_addr(),
            session: SessionId::from_bits(self.rng.bits().into()),
            incarnation: Incarnation::of_start(1),
            interval: Interval::new(Duration::from_secs(1))?,
            labels: Labels::default(),
            placed: Incarnation::of_start(1),
            wire_state: WireState::Alive,
            lasted: Span::default(),
            is_single_source: false,
            has_expired: false,
            cause: None,
        })
    }
}
