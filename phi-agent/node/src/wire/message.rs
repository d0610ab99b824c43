//! What members say to each other: one struct for each kind of message.
//!
//! Hello, Challenge, Join and Refused come before two agents know each other's versions, so their
//! bodies are final.

use std::net::SocketAddr;

use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};

use super::address::AddressNote;
use super::body::{self, DecodeBodyError, EncodeBodyError};
use super::bounded::{Interval, Labels, List, SentAt, Span};
use super::cookie::Cookie;
use super::presence::{PRESENCES_MAX, Presence};
use super::proof::SharedProof;
use super::refusal::Refusal;
use super::report::{Query, Report};
use super::rumor::{LeaveToken, WireState};
use super::rumors::Rumors;
use super::version::Version;
use crate::ident::{Incarnation, Name, NodeId, SessionId};

/// A session token: eight bytes that the receiver gave the sender when they met, as plain text.
/// They show that a datagram does not come from somebody else with the same address.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct SessionToken(pub [u8; Self::LEN]);

impl SessionToken {
    /// The length on the wire (bytes).
    pub const LEN: usize = 8;
}

const RECORDS: u8 = 17;

/// Declares all kinds of message. A new kind needs its line here, its struct below, and an arm in
/// the node: the compiler asks for both.
macro_rules! messages {
    ($($(#[$doc:meta])* $name:ident = $number:literal $(, $handshake:ident)?;)*) => {
        /// The kinds of message, with their numbers on the wire.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[repr(u8)]
        #[expect(clippy::exhaustive_enums, reason = "each kind needs a rule")]
        pub enum Kind {
            $($(#[$doc])* $name = $number,)*
            /// A packet about records. It has a format of its own, and so is no [`Message`].
            Records = RECORDS,
        }

        /// A message of any kind.
        #[derive(Clone, Debug, PartialEq)]
        #[expect(clippy::exhaustive_enums, reason = "each kind needs a rule")]
        pub enum Message { $($(#[$doc])* $name($name),)* }

        impl Kind {
            /// Returns the kind with this number.
            pub(super) fn from_code(code: u8) -> Option<Self> {
                match code {
                    $($number => Some(Self::$name),)*
                    RECORDS => Some(Self::Records),
                    _ => None,
                }
            }

            /// Returns whether an unauthenticated peer may send this kind. All others need a proven
            /// session.
            #[must_use]
            pub const fn is_handshake(self) -> bool {
                match self {
                    $(Self::$name => messages!(@ $($handshake)?),)*
                    Self::Records => false,
                }
            }
        }

        impl Message {
            /// Returns its kind.
            #[must_use]
            pub const fn kind(&self) -> Kind {
                match self { $(Self::$name(_) => Kind::$name,)* }
            }

            pub(super) fn encode_body(&self) -> Result<Vec<u8>, EncodeBodyError> {
                match self { $(Self::$name(message) => body::encode(message),)* }
            }

            pub(super) fn decode_body(kind: Kind, bytes: &[u8]) -> Result<Self, DecodeBodyError> {
                match kind {
                    $(Kind::$name => body::decode(bytes).map(Self::$name),)*
                    Kind::Records => Err(DecodeBodyError),
                }
            }
        }
    };
    (@ handshake) => { true };
    (@) => { false };
}

// Version 1 had other bodies under the numbers 4, 6, 9, 10, 11, 14 and 15. Never use those again.
messages! {
    /// An unauthenticated peer asks for a challenge.
    Hello = 1, handshake;
    /// The answer to a session that is not proven.
    Challenge = 2, handshake;
    /// The challenge comes back, with a challenge for the other side.
    Join = 3, handshake;
    /// The other side's challenge comes back: both are proven.
    Welcome = 18, handshake;
    /// A joining node is refused.
    Refused = 5, handshake;
    /// The sender is alive.
    Heartbeat = 19;
    /// The sender is about to end.
    Leave = 7;
    /// The receiver's leave message was heard.
    LeaveAck = 8;
    /// News that does not wait for the next heartbeat.
    Gossip = 20;
    /// Are you there?
    Probe = 21;
    /// The answer to a probe.
    Ack = 22;
    /// A request to probe another member.
    Relay = 12;
    /// A request for the parts of the table that differ.
    Pull = 13;
    /// A part of the table.
    Page = 23;
    /// What do you know about this member?
    Query = 24;
    /// The answer to a query.
    Report = 16;
    /// A busy seed passes a joining node on to the receiver.
    Introduction = 25;
    /// A note about the address of the sender or the receiver.
    Address = 26;
}

/// Asks for a challenge.
#[derive(Clone, Debug, PartialEq)]
pub struct Hello {
    /// The cluster that the sender wants to join.
    pub cluster: Name,
    /// Whether the sender has no table yet, so that a busy seed may pass it on.
    pub is_joiner: bool,
}

impl Hello {
    /// How `is_joiner` is written. Its 16 bytes make a Hello as long as the challenge that answers
    /// it, so that a forged address gains an attacker nothing.
    const JOINER: [u8; 16] = *b"newcomer\0\0\0\0\0\0\0\0";
}

impl Encode for Hello {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        (&self.cluster, if self.is_joiner { Self::JOINER } else { [0; 16] }).encode(encoder)
    }
}

impl<Context> Decode<Context> for Hello {
    fn decode<D: Decoder<Context = Context>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let (cluster, word): (Name, [u8; 16]) = Decode::decode(decoder)?;
        Ok(Self { cluster, is_joiner: word == Self::JOINER })
    }
}

/// Asks a session to prove that it is alive now and receives at its address.
#[derive(Clone, Copy, Debug, PartialEq, Encode, Decode)]
pub struct Challenge {
    /// The bytes to return.
    pub cookie: Cookie,
}

/// Proves the sender's session and challenges the receiver's.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Join {
    /// The receiver's challenge.
    pub cookie: Cookie,
    /// The sender's own challenge. A [`Welcome`] or a [`Refused`] returns it.
    pub challenge: Cookie,
    /// What the receiver shows the sender from now on.
    pub session_token: SessionToken,
    /// The cluster that the sender wants to join.
    pub cluster: Name,
    /// The identity of the sender.
    pub identity: Identity,
    /// How long its process has been running, for people.
    pub runs_for: Span,
}

/// Proves the sender's session to a joining node.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Welcome {
    /// The receiver's challenge.
    pub cookie: Cookie,
    /// What the receiver shows the sender from now on.
    pub session_token: SessionToken,
    /// The version that the two use with each other.
    pub version: Version,
    /// The identity of the sender.
    pub identity: Identity,
    /// How long its process has been running, for people.
    pub runs_for: Span,
    /// The incarnation in which the sender believes that the receiver is suspect, down or left, or
    /// believed so until now.
    pub accused: Option<Incarnation>,
    /// The address that the receiver's datagrams come from.
    pub seen_at: SocketAddr,
}

/// Answers the [`Join`] of a joining node that is refused, or a datagram with an unknown key.
#[derive(Clone, Copy, Debug, PartialEq, Encode, Decode)]
pub struct Refused {
    /// The receiver's challenge. For [`Refusal::UnknownKey`], it is the session token and eight
    /// zeros.
    pub cookie: Cookie,
    /// The reason.
    pub reason: Refusal,
    /// The incarnation of the receiver that the sender knows, for [`Refusal::OldIncarnation`].
    pub known: Option<Incarnation>,
}

/// Says that the sender is alive. Only this message feeds a detector.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Heartbeat {
    /// The incarnation of the sender.
    pub incarnation: Incarnation,
    /// The number of the beat. It grows with each heartbeat from this sender to this receiver.
    pub number: u64,
    /// When it was sent.
    pub sent: SentAt,
    /// The promised time until the next heartbeat.
    pub interval: Interval,
    /// The last heartbeat that the sender received from the receiver.
    pub echo: Option<Echo>,
    /// The incarnation in which the sender believes that the receiver is suspect, down or left.
    pub accused: Option<Incarnation>,
    /// The longest stall of the sender itself in its last minute.
    pub stall: Span,
    /// Whether this is the first heartbeat to the receiver. Their tables may differ.
    pub hello: bool,
    /// A hash over all members that are present in the sender's table, the sender included.
    pub table: u32,
    /// The sender's proof of the majority, for the question that this message answers.
    pub proof: Option<SharedProof>,
    /// Rumors that are piggybacked on this message.
    pub rumors: Rumors,
}

/// A heartbeat that comes back to its sender. It shows that the sender was heard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Echo {
    /// When that heartbeat was sent, on the clock of its sender.
    pub sent: SentAt,
    /// How long ago it arrived.
    pub held: Span,
}

/// Says that the sender is about to end, on purpose.
#[derive(Clone, Copy, Debug, PartialEq, Encode, Decode)]
pub struct Leave {
    /// The incarnation that ends.
    pub incarnation: Incarnation,
    /// The time until it is back, if it restarts.
    pub back_within: Option<Span>,
    /// Shows that the sender says so itself, also to those that hear it from others.
    pub leave_token: LeaveToken,
}

/// Confirms a [`Leave`].
#[derive(Clone, Copy, Debug, PartialEq, Encode, Decode)]
pub struct LeaveAck {
    /// The incarnation that ends.
    pub incarnation: Incarnation,
}

/// Brings news that does not wait for the next heartbeat.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Gossip {
    /// The incarnation of the sender.
    pub incarnation: Incarnation,
    /// The news.
    pub rumors: Rumors,
}

/// Asks whether the receiver is there.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Probe {
    /// The member that is asked. Its address may belong to another member by now.
    pub subject: NodeId,
    /// The incarnation of the sender.
    pub incarnation: Incarnation,
    /// When it was sent.
    pub sent: SentAt,
    /// The incarnation in which the sender believes that the receiver is suspect, down or left.
    pub accused: Option<Incarnation>,
    /// Rumors that are piggybacked on this message.
    pub rumors: Rumors,
}

/// Answers a [`Probe`].
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Ack {
    /// The incarnation of the sender.
    pub incarnation: Incarnation,
    /// When the probe was sent, on the clock of its sender.
    pub echo: SentAt,
    /// The longest stall of the sender itself in its last minute.
    pub stall: Span,
    /// The incarnation in which the sender believes that the receiver is suspect, down or left.
    pub accused: Option<Incarnation>,
    /// The sender's proof of the majority, for the question that this message answers.
    pub proof: Option<SharedProof>,
    /// Rumors that are piggybacked on this message.
    pub rumors: Rumors,
}

/// Asks the receiver to probe a member, and to vouch for it if it answers.
#[derive(Clone, Copy, Debug, PartialEq, Encode, Decode)]
pub struct Relay {
    /// The incarnation of the sender.
    pub incarnation: Incarnation,
    /// The member to probe.
    pub subject: NodeId,
}

/// Asks for the parts of the receiver's table that differ from the sender's.
#[derive(Clone, Copy, Debug, PartialEq, Encode, Decode)]
pub struct Pull {
    /// The incarnation of the sender.
    pub incarnation: Incarnation,
    /// The digest of the sender's table.
    pub table: Digest,
}

/// A part of the sender's table.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Page {
    /// The incarnation of the sender.
    pub incarnation: Incarnation,
    /// The members in this part.
    pub members: List<Presence, PRESENCES_MAX>,
}

/// Asks the receiver to say hello to a node that wants to join, because the sender is busy.
#[derive(Clone, Copy, Debug, PartialEq, Encode, Decode)]
pub struct Introduction {
    /// The incarnation of the sender.
    pub incarnation: Incarnation,
    /// Where the Hello of that node came from.
    pub joiner: SocketAddr,
}

/// Asks or says at which address a datagram has arrived, to find out whether NAT translates it.
#[derive(Clone, Copy, Debug, PartialEq, Encode, Decode)]
pub struct Address {
    /// The incarnation of the sender.
    pub incarnation: Incarnation,
    /// The question or the answer.
    pub note: AddressNote,
}

/// The hashes of the parts of a table. Part i holds the members whose id begins with the
/// hexadecimal digit i.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Digest(pub [u32; Self::PARTS]);

impl Digest {
    /// The number of parts.
    pub const PARTS: usize = 16;
}

/// What a member says about itself.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Identity {
    /// Its id, which never changes.
    pub id: NodeId,
    /// Its name, for people.
    pub name: Name,
    /// Its address, if its datagrams come from another one.
    pub advertise: Option<SocketAddr>,
    /// Its incarnation.
    pub incarnation: Incarnation,
    /// The interval that it promises.
    pub interval: Interval,
    /// The labels that its operator gave it.
    pub labels: Labels,
    /// The incarnation in which it came to its address.
    #[doc(hidden)]
    pub placed: Incarnation,
}

impl Identity {
    /// Returns what others are told about this member while it is alive. `seen_at` is where its
    /// datagrams come from.
    pub(crate) fn presence(&self, seen_at: SocketAddr, session: SessionId) -> Presence {
        Presence {
            id: self.id,
            name: self.name.clone(),
            addr: self.advertise.unwrap_or(seen_at),
            session,
            incarnation: self.incarnation,
            interval: self.interval,
            labels: self.labels.clone(),
            placed: self.placed,
            wire_state: WireState::Alive,
            lasted: Span::default(),
            is_single_source: false,
            has_expired: false,
            cause: None,
        }
    }
}
