//! All that one member tells another about a third: who it is, where it is, and its state.

use std::net::SocketAddr;

use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};

use super::body;
use super::bounded::{Interval, Labels, List, Span};
use super::rumor::{Cause, WireState};
use crate::ident::{Incarnation, Name, NodeId, SessionId};

/// The most members on one page.
pub const PRESENCES_MAX: usize = 20;

/// The bits of the byte that follows the fixed fields. A reader ignores all other bits.
const HAS_CAUSE: u8 = 1;
const IS_SINGLE_SOURCE: u8 = 2;
const HAS_EXPIRED: u8 = 4;

/// Everything that others need to know about a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Presence {
    /// Its id, which never changes.
    pub id: NodeId,
    /// Its name, for people.
    pub name: Name,
    /// Its address.
    pub addr: SocketAddr,
    /// The session of its process.
    pub session: SessionId,
    /// Its incarnation.
    pub incarnation: Incarnation,
    /// The interval that it promises.
    pub interval: Interval,
    /// The labels that its operator gave it.
    pub labels: Labels,
    /// The incarnation in which it came to its address. Of two addresses the later one counts.
    pub placed: Incarnation,
    /// Its state, as the sender sees it.
    pub wire_state: WireState,
    /// How long its process has been running, or how long it has been gone.
    pub lasted: Span,
    /// Whether the sender knows it from only one source.
    pub is_single_source: bool,
    /// Whether it is down, and no longer counts against the majority.
    pub has_expired: bool,
    /// Why it is down, if it is and the sender knows.
    pub cause: Option<Cause>,
}

impl Presence {
    /// The `placed` of an address that only one source has named. No process has start 0, so each
    /// address that the member names itself takes precedence.
    pub(crate) const BEFORE_ANY_START: Incarnation = Incarnation::of_start(0);

    /// Returns it as the report of a member that is known from only one source.
    pub(crate) fn as_single_source(&self) -> Self {
        let placed = Self::BEFORE_ANY_START;
        Self { placed, is_single_source: true, has_expired: false, ..self.clone() }
    }

    /// Returns it as the report of a member that has expired. Its sources no longer matter then.
    pub(crate) fn into_expired(self) -> Self {
        let placed = Incarnation::of_start(self.incarnation.start);
        Self { placed, is_single_source: false, has_expired: true, ..self }
    }
}

/// Returns the first of `members`, as many as fit into `bytes`, and their number.
#[must_use]
pub fn fit_page(members: &[Presence], bytes: usize) -> (List<Presence, PRESENCES_MAX>, usize) {
    let mut left = bytes;
    let fits = |member: &&Presence| {
        let len = body::len(*member).unwrap_or(usize::MAX);
        let rest = left.checked_sub(len);
        left = rest.unwrap_or(left);
        rest.is_some()
    };
    let page: Vec<_> = members.iter().take(PRESENCES_MAX).take_while(fits).cloned().collect();
    let count = page.len();
    (List::first_of(page), count)
}

// Tables are half of all bytes while a cluster forms. So the three flags share one byte.
impl Encode for Presence {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        (self.id, &self.name, self.addr, self.session, self.incarnation).encode(encoder)?;
        (self.interval, &self.labels, self.placed, self.wire_state, self.lasted).encode(encoder)?;
        let bit = |is_set: bool, flag: u8| if is_set { flag } else { 0 };
        let flags = bit(self.cause.is_some(), HAS_CAUSE)
            | bit(self.is_single_source, IS_SINGLE_SOURCE)
            | bit(self.has_expired, HAS_EXPIRED);
        flags.encode(encoder)?;
        self.cause.iter().try_for_each(|cause| cause.encode(encoder))
    }
}

impl<Context> Decode<Context> for Presence {
    fn decode<D: Decoder<Context = Context>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let (id, name, addr, session, incarnation) = Decode::decode(decoder)?;
        let (interval, labels, placed, wire_state, lasted) = Decode::decode(decoder)?;
        let flags = u8::decode(decoder)?;
        Ok(Self {
            id,
            name,
            addr,
            session,
            incarnation,
            interval,
            labels,
            placed,
            wire_state,
            lasted,
            is_single_source: flags & IS_SINGLE_SOURCE != 0,
            has_expired: flags & HAS_EXPIRED != 0 && wire_state == WireState::Down,
            cause: (flags & HAS_CAUSE != 0).then(|| Cause::decode(decoder)).transpose()?,
        })
    }
}

bincode::impl_borrow_decode!(Presence);

/// Returns a member that is up, in its `start`th process, for tests.
#[cfg(test)]
pub(crate) fn member(number: u16, start: u64) -> Presence {
    Presence {
        id: NodeId::from_bits(number.into()),
        name: "web1".parse().expect("a name"),
        addr: SocketAddr::from(([10, 0, 0, 1], number)),
        session: SessionId::from_bits(number.into()),
        incarnation: Incarnation::of_start(start),
        interval: Interval::new(std::time::Duration::from_secs(1)).expect("in range"),
        labels: Labels::default(),
        placed: Incarnation::of_start(start),
        wire_state: WireState::Alive,
        lasted: Span::default(),
        is_single_source: false,
        has_expired: false,
        cause: None,
    }
}
