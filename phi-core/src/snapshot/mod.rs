//! Saves what a detector has learnt with serde, and restores it after a restart.
//!
//! A snapshot does not contain the parameters. Nor does it contain the last heartbeat and the
//! numbers seen, because they have no meaning on the clock of a new process.

mod learnt;

use core::fmt;

use serde::de::{DeserializeSeed, Deserializer, Error, SeqAccess, Visitor};
use serde::ser::{Serialize, SerializeSeq, SerializeTuple, Serializer};

use crate::detector::Detector;
use crate::model::{Learnt, Unlearnable};
use crate::time::Timestamp;

/// The knowledge of a detector, ready for serialisation: the kind of model and its numbers.
///
/// ```text
/// ["intervals", [1000000012, 999999871, …]]
/// ```
struct Snapshot<'a, M>(&'a M);

impl<M: Learnt> Detector<M> {
    /// Returns what the detector has learnt, ready for serialisation.
    ///
    /// # Examples
    ///
    /// ```
    /// # use core::time::Duration;
    /// use phi_core::{Calibrated, Detector, Timestamp};
    ///
    /// let model = Calibrated::new(Duration::from_secs(1))?;
    /// let mut before = Detector::new(model, Timestamp::ORIGIN);
    /// for beat in 0..1_000 {
    ///     before.heartbeat_seq(beat, Timestamp::from_nanos(beat * 1_010_000_000));
    /// }
    /// let text = serde_json::to_string(&before.snapshot())?;
    ///
    /// let mut json = serde_json::Deserializer::from_str(&text);
    /// let after = Detector::restore(model, Timestamp::ORIGIN, &mut json)?;
    /// json.end()?;
    /// assert_eq!((after.mean(), after.samples()), (before.mean(), 999));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn snapshot(&self) -> impl Serialize + use<'_, M> {
        Snapshot(self.model())
    }

    /// Creates a detector from `model` and the knowledge in a snapshot. It expects heartbeats from
    /// `now` on.
    ///
    /// - **Intervals.** `model` must have the interval at which the snapshot was taken. If the
    ///   peer has a new interval now, call [`rescale`](Self::rescale) afterwards, which changes
    ///   parameters and knowledge together. With parameters for the new interval, the parameters
    ///   would be scaled twice.
    /// - **Models.** [`Responsive`](crate::Responsive) also opens a snapshot of
    ///   [`Calibrated`](crate::Calibrated).
    /// - **Windows.** A snapshot of a window fits all windows of the [ported](crate::ported)
    ///   models, of any length and storage. The newest intervals are kept, except those that the
    ///   model would not learn.
    ///
    /// This function reads one value. Ask the deserializer whether more data follows.
    ///
    /// # Errors
    ///
    /// Returns an error of the deserializer, and no detector, if the snapshot
    ///
    /// - cannot be read,
    /// - is from another kind of model, or
    /// - contains numbers that no model can have learnt.
    ///
    /// # Examples
    ///
    /// The peer sent one heartbeat per second when the snapshot was taken, and sends two per
    /// second now:
    ///
    /// ```
    /// # use core::time::Duration;
    /// use phi_core::{Detector, Timestamp};
    /// use phi_core::ported::{Normal, NormalConfig};
    ///
    /// let text = r#"["intervals", [990000000, 1010000000]]"#; // saved at an interval of 1 s
    /// let (then, now) = (Duration::from_secs(1), Duration::from_millis(500));
    ///
    /// let model = Normal::new([0_u64; 100], NormalConfig::for_interval(then)?)?;
    /// let mut json = serde_json::Deserializer::from_str(text);
    /// let mut detector = Detector::restore(model, Timestamp::ORIGIN, &mut json)?;
    /// json.end()?; // no more data follows
    /// detector.rescale(then, now);
    /// assert_eq!(detector.mean(), now);
    /// assert_eq!(detector.model().config(), &NormalConfig::for_interval(now)?);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn restore<'de, D: Deserializer<'de>>(
        model: M,
        now: Timestamp,
        deserializer: D,
    ) -> Result<Self, D::Error> {
        deserializer.deserialize_tuple(2, Pair(model)).map(|model| Self::new(model, now))
    }
}

impl<M: Learnt> Serialize for Snapshot<'_, M> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut pair = serializer.serialize_tuple(2)?;
        pair.serialize_element(M::KIND)?;
        pair.serialize_element(&Numbers(self.0))?;
        pair.end()
    }
}

/// Writes the numbers of a model as a sequence, or reads such a sequence into a model.
struct Numbers<T>(T);

impl<M: Learnt> Serialize for Numbers<&M> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut sequence = serializer.serialize_seq(Some(self.0.numbers().count()))?;
        self.0.numbers().try_for_each(|number| sequence.serialize_element(&number))?;
        sequence.end()
    }
}

impl<'de, M: Learnt> DeserializeSeed<'de> for Numbers<M> {
    type Value = M;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<M, D::Error> {
        deserializer.deserialize_seq(self)
    }
}

impl<'de, M: Learnt> Visitor<'de> for Numbers<M> {
    type Value = M;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the numbers of a snapshot of kind \"{}\"", M::KIND)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut numbers: A) -> Result<M, A::Error> {
        self.0.recall(|| numbers.next_element()).map_err(|why| match why {
            Unlearnable::Unreadable(error) => error,
            Unlearnable::Impossible(expected) => {
                let kind = M::KIND;
                A::Error::custom(format_args!(
                    "a snapshot of kind \"{kind}\" must contain {expected}"
                ))
            }
        })
    }
}

/// Reads the kind and the numbers into a model.
struct Pair<M>(M);

impl<'de, M: Learnt> Visitor<'de> for Pair<M> {
    type Value = M;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a snapshot of the form [\"{}\", [numbers]]", M::KIND)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut pair: A) -> Result<M, A::Error> {
        pair.next_element_seed(Kind(M::KIND, M::ALSO_READS))?
            .ok_or_else(|| A::Error::invalid_length(0, &self))?;
        match pair.next_element_seed(Numbers(self.0))? {
            Some(model) => Ok(model),
            None => Err(A::Error::invalid_length(1, &"a snapshot of the form [kind, [numbers]]")),
        }
    }
}

/// Reads the name of a kind, and rejects all but these.
struct Kind(&'static str, Option<&'static str>);

impl<'de> DeserializeSeed<'de> for Kind {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl Visitor<'_> for Kind {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\"{}\"", self.0)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<(), E> {
        if text == self.0 || Some(text) == self.1 {
            return Ok(());
        }
        Err(E::custom(format_args!(
            "a snapshot of kind \"{text}\" does not fit a model of kind \"{}\"",
            self.0
        )))
    }
}
