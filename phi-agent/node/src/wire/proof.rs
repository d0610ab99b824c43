//! The proof of the majority that a member passes on with its answers.

use std::time::Duration;

use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};

/// The sender's proof of a majority. Its times travel as whole milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::exhaustive_structs, reason = "a new field is a new version of the format")]
pub struct SharedProof {
    /// How many members the proof has, or 0 if the sender has none.
    pub members: usize,
    /// How old the proof was when the question arrived.
    pub age: Duration,
    /// How long the sender had been running then. A heartbeat leaves that out.
    pub arrived: Option<Duration>,
}

impl SharedProof {
    /// Rounds up, so that a proof never gets younger on its way.
    pub(super) fn age_ms(self) -> u64 {
        u64::try_from(self.age.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX)
    }

    /// Returns 0 if the time is left out.
    pub(super) fn arrived_ms(self) -> u64 {
        let millis = self.arrived.map_or(0, |arrived| arrived.as_millis().max(1));
        u64::try_from(millis).unwrap_or(u64::MAX)
    }

    pub(super) fn from_millis(members: usize, age_ms: u64, arrived_ms: u64) -> Self {
        let arrived = (arrived_ms > 0).then_some(Duration::from_millis(arrived_ms));
        Self { members, age: Duration::from_millis(age_ms), arrived }
    }
}

impl Encode for SharedProof {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        (self.members, self.age_ms(), self.arrived_ms()).encode(encoder)
    }
}

impl<Context> Decode<Context> for SharedProof {
    fn decode<D: Decoder<Context = Context>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let (members, age_ms, arrived_ms): (u16, _, _) = Decode::decode(decoder)?;
        Ok(Self::from_millis(members.into(), age_ms, arrived_ms))
    }
}

bincode::impl_borrow_decode!(SharedProof);
