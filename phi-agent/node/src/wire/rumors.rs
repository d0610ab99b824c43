//! The rumors of one datagram. Each carries its length, so a reader can skip one that it does not
//! know, and still use the others.

use bincode::de::Decoder;
use bincode::de::read::Reader;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};

use super::rumor::Rumor;
use super::{DATAGRAM_BYTES_MAX, body};

/// The most rumors in one datagram.
pub const RUMORS_MAX: usize = 40;

/// Up to [`RUMORS_MAX`] rumors.
#[derive(Clone, Debug, Default, Eq)]
pub struct Rumors {
    known: Vec<Rumor>,
    skipped: usize,
}

impl Rumors {
    /// Returns the first of `rumors`.
    pub fn first_of(rumors: impl IntoIterator<Item = Rumor>) -> Self {
        Self { known: rumors.into_iter().take(RUMORS_MAX).collect(), skipped: 0 }
    }

    /// Returns the rumors, in order.
    #[must_use]
    pub fn as_slice(&self) -> &[Rumor] {
        &self.known
    }

    /// Returns how many more rumors have arrived with them that this release does not understand.
    #[must_use]
    pub const fn skipped(&self) -> usize {
        self.skipped
    }
}

/// Skipped rumors say nothing, and are not sent on.
impl PartialEq for Rumors {
    fn eq(&self, other: &Self) -> bool {
        self.known == other.known
    }
}

/// Returns the first of `rumors`, as many as fit into `bytes`.
pub fn fit_rumors<'a>(rumors: impl IntoIterator<Item = &'a Rumor>, bytes: usize) -> Rumors {
    let mut left = bytes;
    Rumors::first_of(rumors.into_iter().map_while(|rumor| {
        left = left.checked_sub(rumor.wire_len())?;
        Some(rumor.clone())
    }))
}

impl Rumor {
    /// Returns the room that it takes among the rumors of a datagram (bytes).
    #[must_use]
    pub fn wire_len(&self) -> usize {
        let framed = body::len(self).and_then(|len| Ok(len + body::len(&len)?));
        framed.unwrap_or(usize::MAX)
    }
}

impl Encode for Rumors {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        self.known.len().encode(encoder)?;
        for rumor in &self.known {
            let len = body::len(rumor).map_err(|_| EncodeError::Other("rumor too long"))?;
            len.encode(encoder)?;
            rumor.encode(encoder)?;
        }
        Ok(())
    }
}

impl<Context> Decode<Context> for Rumors {
    fn decode<D: Decoder<Context = Context>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let count = usize::decode(decoder)?;
        if count > RUMORS_MAX {
            return Err(DecodeError::Other("too many rumors"));
        }
        if count == 0 {
            return Ok(Self::default()); // the usual case, which needs no buffer
        }
        let (mut known, mut buffer) = (Vec::with_capacity(count), [0; DATAGRAM_BYTES_MAX]);
        for _ in 0..count {
            let len = usize::decode(decoder)?;
            let bytes = buffer.get_mut(..len).ok_or(DecodeError::Other("rumor too long"))?;
            decoder.reader().read(bytes)?;
            // A later release may have added a kind of rumor, or fields at the end of a known one.
            known.extend(body::decode_start(bytes).ok());
        }
        Ok(Self { skipped: count - known.len(), known })
    }
}

bincode::impl_borrow_decode!(Rumors);
