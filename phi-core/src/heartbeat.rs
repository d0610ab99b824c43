//! The result of recording a heartbeat.

/// What a detector did with a heartbeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Heartbeat {
    /// The interval since the previous heartbeat was learnt.
    Recorded {
        /// The number of lost heartbeats in between, as far as the heartbeat numbers show.
        lost: u64,
    },
    /// The peer is alive, but the time before this heartbeat is not an interval. So nothing was
    /// learnt.
    ///
    /// This is the first heartbeat, the first one after [`Detector::resume`](crate::Detector), or
    /// the first one after a pause of the observer in which heartbeats were lost.
    First,
    /// The peer counts from the beginning again. It is alive, and nothing was learnt.
    Restarted,
    /// A heartbeat with a higher number arrived before this one. Nothing was learnt, but this
    /// heartbeat no longer counts as lost.
    Late,
    /// The number was seen before, or is too old to tell. Nothing was learnt.
    Duplicate,
    /// The heartbeat is older than the previous one, because the clock or the order of arrival went
    /// backwards. Nothing was learnt, and the number counts as not arrived.
    Backwards,
}

impl Heartbeat {
    /// Returns true if this heartbeat ended the silence, so that a new silence begins. That needs a
    /// newer number and a time that did not go backwards. With [`Responsive`](crate::Responsive),
    /// a [possible restart](crate::Detector::heartbeat_seq) begins a silence too, and gives false.
    #[must_use]
    pub const fn is_accepted(&self) -> bool {
        match self {
            Self::Recorded { .. } | Self::First | Self::Restarted => true,
            Self::Late | Self::Duplicate | Self::Backwards => false,
        }
    }
}
