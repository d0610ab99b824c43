//! Well-formed messages with random content. Their ids, incarnations and numbers often match those
//! of real members, because only such messages get far.

use std::net::SocketAddr;
use std::time::Duration;

use arbitrary::Arbitrary;
use phi_node::ident::{Incarnation, Name, NodeId};
use phi_node::internal::ident::SessionId;
use phi_node::internal::wire::{
    Accusation, Ack, Address, AddressNote, Challenge, Cookie, Digest, Echo, Gossip, Grounds,
    Heartbeat, Hello, Identity, Interval, Introduction, Join, Labels, Leave, LeaveAck, LeaveToken,
    List, Lookup, Message, Page, Presence, Probe, Pull, Query, Refusal, Refused, Relay,
    RelayedVouch, Report, Rumor, Rumors, SPOKEN, SentAt, SessionToken, SharedProof, Sight, Span,
    Version, Welcome, WireState,
};

use crate::test_network;

/// The hosts in each net: members, joining nodes and addresses without a host.
pub(crate) const HOSTS: u16 = 9;

/// One of the hosts, as its number from 1.
#[derive(Arbitrary, Clone, Copy, Debug)]
pub(crate) struct Host(u8);

impl Host {
    pub(crate) fn number(self) -> u16 {
        u16::from(self.0) % HOSTS + 1
    }

    pub(crate) fn addr(self) -> SocketAddr {
        test_network::addr(self.number())
    }

    pub(crate) fn id(self) -> NodeId {
        test_network::id(self.number())
    }
}

/// A number that is small, extreme or random.
#[derive(Arbitrary, Clone, Copy, Debug)]
enum Number {
    Small(u8),
    Round(u8),
    Largest,
    Any(u64),
}

impl Number {
    fn get(self) -> u64 {
        match self {
            Self::Small(number) => (number % 8).into(),
            Self::Round(number) => 1 << 32 | u64::from(number),
            Self::Largest => u64::MAX,
            Self::Any(number) => number,
        }
    }

    fn span(self) -> Span {
        Span::of(Duration::from_micros(self.get()))
    }
}

/// An incarnation, which is often the first.
#[derive(Arbitrary, Clone, Copy, Debug)]
enum Life {
    First,
    Refuted(u8),
    Any(Number, u32),
}

impl Life {
    fn get(self) -> Incarnation {
        match self {
            Self::First => Incarnation::of_start(1),
            Self::Refuted(refutation) => Incarnation { start: 1, refutation: refutation.into() },
            Self::Any(start, refutation) => Incarnation { start: start.get(), refutation },
        }
    }
}

/// A message of any kind. Cookies and session tokens are added when it is sent.
#[derive(Arbitrary, Clone, Debug)]
pub(crate) struct Lie {
    kind: Kind,
    life: Life,
    about: Host,
    accused: Option<Life>,
    number: Number,
    time: Number,
    #[arbitrary(with = crate::few)]
    news: Vec<News>,
}

#[derive(Arbitrary, Clone, Copy, Debug)]
enum Kind {
    Hello,
    Challenge,
    Join,
    Welcome,
    Refused(u8),
    Heartbeat { interval: u16, hello: bool },
    Leave { returns: bool },
    LeaveAck,
    Gossip,
    Probe,
    Ack,
    Relay,
    Pull,
    Page,
}

/// A rumor, or a member on a page.
#[derive(Arbitrary, Clone, Copy, Debug)]
pub(crate) struct News {
    kind: u8,
    about: Host,
    life: Life,
    number: Number,
    addr: Host,
}

impl Lie {
    /// Returns the message. `cookie` is the last one that its sender got from the receiver.
    pub(crate) fn message(&self, cookie: Cookie) -> Message {
        let (incarnation, subject) = (self.life.get(), self.about.id());
        let accused = self.accused.map(Life::get);
        let (sent, stall) = (SentAt(self.time.span()), self.time.span());
        let age = self.time.span().get();
        let members = usize::from(self.about.number());
        let proof = accused.map(|_| SharedProof { members, age, arrived: Some(age) });
        let rumors = Rumors::first_of(self.news.iter().map(News::rumor));
        let session_token = SessionToken(self.number.get().to_be_bytes());
        match self.kind {
            Kind::Hello => {
                Message::Hello(Hello { cluster: cluster(), is_joiner: accused.is_some() })
            }
            Kind::Challenge => Message::Challenge(Challenge { cookie }),
            Kind::Join => {
                let (challenge, identity) = (Cookie::new(SPOKEN, [1; 16]), self.identity());
                let (cluster, runs_for) = (cluster(), self.time.span());
                Message::Join(Join {
                    cookie,
                    challenge,
                    session_token,
                    cluster,
                    identity,
                    runs_for,
                })
            }
            Kind::Welcome => Message::Welcome(Welcome {
                cookie,
                session_token,
                version: Version(self.about.0),
                identity: self.identity(),
                runs_for: self.time.span(),
                accused,
                seen_at: self.about.addr(),
            }),
            Kind::Refused(reason) => {
                let reason = match reason % 4 {
                    0 => Refusal::ForeignCluster,
                    1 => Refusal::TableFull,
                    2 => Refusal::SameIdentity,
                    _ => Refusal::OldIncarnation,
                };
                Message::Refused(Refused { cookie, reason, known: accused })
            }
            Kind::Heartbeat { interval, hello } => Message::Heartbeat(Heartbeat {
                incarnation,
                number: self.number.get(),
                sent,
                interval: promised(interval),
                echo: accused.map(|_| Echo { sent, held: stall }),
                accused,
                stall,
                hello,
                table: 0,
                proof,
                rumors,
            }),
            Kind::Leave { returns } => {
                let back_within = returns.then_some(stall);
                Message::Leave(Leave { incarnation, back_within, leave_token: LeaveToken([0; 16]) })
            }
            // More variants of `Kind` would change the meaning of every input in the corpus.
            Kind::Relay if accused.is_some() => Message::Query(Query { incarnation, subject }),
            Kind::Pull if accused.is_some() => {
                Message::Introduction(Introduction { incarnation, joiner: self.about.addr() })
            }
            Kind::Page if self.news.is_empty() => {
                let note = AddressNote::Translated(self.about.addr());
                Message::Address(Address { incarnation, note })
            }
            Kind::LeaveAck if accused.is_some() => Message::Report(self.report()),
            Kind::LeaveAck => Message::LeaveAck(LeaveAck { incarnation }),
            Kind::Gossip => Message::Gossip(Gossip { incarnation, rumors }),
            Kind::Probe => Message::Probe(Probe { subject, incarnation, sent, accused, rumors }),
            Kind::Ack => {
                Message::Ack(Ack { incarnation, echo: sent, stall, accused, proof, rumors })
            }
            Kind::Relay => Message::Relay(Relay { incarnation, subject }),
            Kind::Pull => Message::Pull(Pull { incarnation, table: Digest::default() }),
            Kind::Page => {
                let members = List::first_of(self.news.iter().map(News::presence));
                Message::Page(Page { incarnation, members })
            }
        }
    }

    fn report(&self) -> Report {
        let sight = self.news.first().map(|news| Sight {
            last_heartbeat: Some(news.number.span()),
            phi: None,
            patience: self.time.span(),
            stall: None,
        });
        Report { incarnation: self.life.get(), subject: self.about.id(), sight }
    }

    fn identity(&self) -> Identity {
        let incarnation = self.life.get();
        Identity {
            id: self.about.id(),
            name: cluster(),
            advertise: None,
            incarnation,
            interval: promised(1_000),
            labels: Labels::default(),
            placed: incarnation,
        }
    }
}

impl News {
    fn rumor(&self) -> Rumor {
        let (id, incarnation) = (self.about.id(), self.life.get());
        let (round, age) = (self.number.get(), self.number.span());
        match self.kind % 8 {
            0 => Rumor::Presence(Box::new(self.presence())),
            1 => Rumor::Found { id, incarnation, wire_state: self.wire_state() },
            2 | 3 => Rumor::Accusation(Accusation {
                subject: id,
                incarnation,
                round,
                grounds: match self.kind / 8 % 3 {
                    0 => Grounds::Silent,
                    1 => Grounds::Deaf,
                    _ => Grounds::Refused,
                },
            }),
            4 => Rumor::Retraction { subject: id, round },
            5 if self.kind >= 128 => {
                let (start, hops) = (incarnation.start, self.addr.0);
                Rumor::RelayedVouch(RelayedVouch { subject: id, start, age, heard: age, hops })
            }
            6 if self.kind >= 128 => Rumor::Lookup(Lookup::Member(id)),
            5 => Rumor::Vouch { subject: id, incarnation, age, heard: Some(age) },
            6 => Rumor::Notice { id, incarnation },
            _ => Rumor::Found {
                id,
                incarnation,
                wire_state: WireState::Away { left: age, leave_token: LeaveToken([0; 16]) },
            },
        }
    }

    pub(crate) fn presence(&self) -> Presence {
        let incarnation = self.life.get();
        Presence {
            id: self.about.id(),
            name: cluster(),
            addr: self.addr.addr(),
            session: SessionId::from_bits(self.number.get().into()),
            incarnation,
            interval: promised(1_000),
            labels: Labels::default(),
            placed: incarnation,
            wire_state: self.wire_state(),
            lasted: self.number.span(),
            is_single_source: self.kind & 64 != 0,
            has_expired: self.kind & 128 != 0,
            cause: None,
        }
    }

    const fn wire_state(&self) -> WireState {
        match self.kind / 8 % 3 {
            0 => WireState::Alive,
            1 => WireState::Down,
            _ => WireState::Left { leave_token: LeaveToken([0; 16]) },
        }
    }
}

/// The name of the cluster. It serves as the name of members, too.
fn cluster() -> Name {
    "phi".parse().expect("a name")
}

fn promised(interval_ms: u16) -> Interval {
    Interval::new(Duration::from_millis(interval_ms.max(10).into())).expect("in range")
}
