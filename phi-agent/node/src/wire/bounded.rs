//! Values with their own limits on the wire: lists, names, intervals.
//!
//! bincode's own lists and strings allocate what the sender claims. These check the claim first.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bincode::de::{BorrowDecoder, Decoder};
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{BorrowDecode, Decode, Encode};
use thiserror::Error;

use crate::ident::{NAME_BYTES_MAX, Name};

/// The shortest interval between heartbeats. With a shorter one, one sees only how hosts schedule.
pub const INTERVAL_MIN: Duration = Duration::from_millis(10);

/// The longest interval between heartbeats: one hour.
pub const INTERVAL_MAX: Duration = Duration::from_hours(1);

/// A list of at most `N` elements.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct List<T, const N: usize>(Vec<T>);

impl<T, const N: usize> List<T, N> {
    /// Returns the first `N` of `elements`.
    pub fn first_of(elements: impl IntoIterator<Item = T>) -> Self {
        Self(elements.into_iter().take(N).collect())
    }

    /// Returns the elements, in order.
    #[must_use]
    pub fn as_slice(&self) -> &[T] {
        &self.0
    }
}

impl<T, const N: usize> Default for List<T, N> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T: Encode, const N: usize> Encode for List<T, N> {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        (self.0.len() as u64).encode(encoder)?;
        self.0.iter().try_for_each(|element| element.encode(encoder))
    }
}

impl<Context, T: Decode<Context>, const N: usize> Decode<Context> for List<T, N> {
    fn decode<D: Decoder<Context = Context>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let len = usize::try_from(u64::decode(decoder)?).unwrap_or(usize::MAX);
        if len > N {
            return Err(DecodeError::Other("list too long"));
        }
        decoder.claim_container_read::<T>(len)?;
        let mut elements = Vec::with_capacity(len);
        for _ in 0..len {
            decoder.unclaim_bytes_read(size_of::<T>());
            elements.push(T::decode(decoder)?);
        }
        Ok(Self(elements))
    }
}

impl<'de, Context, T, const N: usize> BorrowDecode<'de, Context> for List<T, N>
where
    T: Decode<Context>,
{
    fn borrow_decode<D: BorrowDecoder<'de, Context = Context>>(
        decoder: &mut D,
    ) -> Result<Self, DecodeError> {
        Self::decode(decoder)
    }
}

bincode::impl_borrow_decode!(Name);
bincode::impl_borrow_decode!(Interval);

impl Encode for Name {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        List::<u8, NAME_BYTES_MAX>::first_of(self.as_str().bytes()).encode(encoder)
    }
}

impl<Context> Decode<Context> for Name {
    fn decode<D: Decoder<Context = Context>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let bytes = List::<u8, NAME_BYTES_MAX>::decode(decoder)?;
        let text = str::from_utf8(bytes.as_slice()).map_err(|_| DecodeError::Other("no name"))?;
        text.parse().map_err(|_| DecodeError::Other("no name"))
    }
}

/// The labels that an operator gives a member: up to 8 keys with values, 256 bytes in total.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Labels(Arc<[(Name, String)]>); // sorted; shared, because tables are copied often

/// The most labels of one member.
pub const LABELS_MAX: usize = 8;

/// The most bytes of one member's labels, keys and values together.
pub const LABEL_BYTES_MAX: usize = 256;

/// Marks a member whose host does not return. As a label, it passes through agents of any version.
const EPHEMERAL: (&str, &str) = ("phi.ephemeral", "true");

impl Labels {
    /// Returns the labels with these keys and values.
    ///
    /// # Errors
    ///
    /// [`LabelsError`] if there are too many, they are too long, or a value has control characters.
    pub fn new(labels: BTreeMap<Name, String>) -> Result<Self, LabelsError> {
        if labels.len() > LABELS_MAX {
            return Err(LabelsError::Many(labels.len()));
        }
        let len = |(key, value): (&Name, &String)| key.as_str().len() + value.len();
        let bytes: usize = labels.iter().map(len).sum();
        if bytes > LABEL_BYTES_MAX {
            return Err(LabelsError::Long(bytes));
        }
        let dirty = |value: &String| value.chars().any(char::is_control);
        match labels.iter().find(|(_, value)| dirty(value)) {
            Some((key, _)) => Err(LabelsError::Control(key.clone())),
            None => Ok(Self(labels.into_iter().collect())),
        }
    }

    /// Adds the label `phi.ephemeral=true`. The others forget such a member five minutes after it
    /// is gone. Use it for an agent that is a new member at each start.
    ///
    /// # Errors
    ///
    /// [`LabelsError`] if there is no room for one more label.
    #[doc(hidden)]
    pub fn ephemeral(self) -> Result<Self, LabelsError> {
        let (mut labels, (key, value)) = (BTreeMap::from_iter(self.0.to_vec()), EPHEMERAL);
        labels.extend(key.parse().map(|key| (key, value.to_owned())));
        Self::new(labels)
    }

    /// Returns whether they mark their member as ephemeral.
    #[must_use]
    #[doc(hidden)]
    pub fn is_ephemeral(&self) -> bool {
        self.iter().any(|(key, value)| (key.as_str(), value) == EPHEMERAL)
    }

    /// Returns keys and values, in the order of the keys.
    pub fn iter(&self) -> impl Iterator<Item = (&Name, &str)> {
        self.0.iter().map(|(key, value)| (key, value.as_str()))
    }

    /// Returns the value of the label `key`.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&str> {
        self.iter().find(|(name, _)| name.as_str() == key).map(|(_, value)| value)
    }
}

/// Why keys and values cannot be labels.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum LabelsError {
    /// There are too many.
    #[error("{0} labels are too many; use at most {LABELS_MAX}")]
    Many(usize),
    /// They are too long.
    #[error("the keys and values have {0} bytes; use at most {LABEL_BYTES_MAX}")]
    Long(usize),
    /// A value would break a log or a terminal.
    #[error("the value of {0} contains control characters, such as a line end; remove them")]
    Control(Name),
}

impl Encode for Labels {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        (self.0.len() as u64).encode(encoder)?;
        self.0.iter().try_for_each(|(key, value)| {
            key.encode(encoder)?;
            List::<u8, LABEL_BYTES_MAX>::first_of(value.bytes()).encode(encoder)
        })
    }
}

impl<Context> Decode<Context> for Labels {
    fn decode<D: Decoder<Context = Context>>(decoder: &mut D) -> Result<Self, DecodeError> {
        const ILLEGAL: DecodeError = DecodeError::Other("illegal labels");
        let len = u64::decode(decoder)?;
        if len > LABELS_MAX as u64 {
            return Err(ILLEGAL);
        }
        let mut labels = BTreeMap::new();
        for _ in 0..len {
            let key = Name::decode(decoder)?;
            let value = List::<u8, LABEL_BYTES_MAX>::decode(decoder)?;
            let value = String::from_utf8(value.0).map_err(|_| ILLEGAL)?;
            labels.insert(key, value);
        }
        Self::new(labels).map_err(|_| ILLEGAL)
    }
}

bincode::impl_borrow_decode!(Labels);

/// A length of time in whole microseconds, as datagrams carry it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct Span {
    micros: u64,
}

impl Span {
    /// The longest span that fits into a datagram: 584,000 years.
    pub const MAX: Self = Self { micros: u64::MAX };

    /// Returns `length`, without the fraction of a microsecond.
    #[must_use]
    pub fn of(length: Duration) -> Self {
        Self { micros: u64::try_from(length.as_micros()).unwrap_or(u64::MAX) }
    }

    /// Returns its length.
    #[must_use]
    pub const fn get(self) -> Duration {
        Duration::from_micros(self.micros)
    }
}

/// A moment on the sender's own clock: the time since its session began. Only the sender itself can
/// compare it with anything, so receivers just return it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct SentAt(pub Span);

/// The promised time between two heartbeats of one sender, 10 ms to 1 h. The wire carries it in
/// microseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Interval(Duration);

impl Interval {
    /// Returns the interval if it is within 10 ms to 1 h. Fractions of a microsecond are dropped.
    #[must_use]
    pub fn new(interval: Duration) -> Option<Self> {
        let whole = Duration::from_micros(u64::try_from(interval.as_micros()).ok()?);
        (INTERVAL_MIN..=INTERVAL_MAX).contains(&interval).then_some(Self(whole))
    }

    /// Returns its length.
    #[must_use]
    pub const fn get(self) -> Duration {
        self.0
    }
}

impl Encode for Interval {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        u64::try_from(self.0.as_micros()).unwrap_or(u64::MAX).encode(encoder)
    }
}

impl<Context> Decode<Context> for Interval {
    fn decode<D: Decoder<Context = Context>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let interval = Duration::from_micros(u64::decode(decoder)?);
        Self::new(interval).ok_or(DecodeError::Other("interval out of range"))
    }
}
