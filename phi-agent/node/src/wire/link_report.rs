//! What one member sees wrong with its links, or with itself.

use std::time::Duration;

use crate::ident::NodeId;

/// The most link reports in one record.
pub(crate) const LINK_REPORTS_MAX: usize = 16;
/// The most round trips that one member reports.
pub(crate) const ROUND_TRIPS_MAX: usize = 8;

/// A fault counts as present for so long after it was last seen.
pub(crate) const CURRENT: Duration = Duration::from_mins(1);
/// Link reports that were last seen further apart than this are not about the same fault.
pub(crate) const TOGETHER: Duration = Duration::from_secs(75);
/// While so many members report faults, further ones keep quiet. So traffic is bounded at any size.
pub(crate) const CROWD: usize = 48;
/// A member that has stalled for so long is short of CPU time.
pub(crate) const STARVED: Duration = Duration::from_millis(500);

/// Peer, symptom, amount, and three ages in seconds.
pub(super) type Encoded = (NodeId, u8, u32, u32, u32, u32);

/// A neighbour, named by the first bits of its id, and the round trip to it (µs).
pub(crate) type RoundTrip = (u32, u32);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LinkReport {
    pub(crate) peer: NodeId,
    pub(crate) symptom: Symptom,
    /// Loss in thousandths, or a time in milliseconds.
    pub(crate) amount: u32,
    pub(crate) ages: Ages,
}

/// How long ago something happened to a fault.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Ages {
    pub(crate) began: Duration,
    /// Since there was enough evidence.
    pub(crate) raised: Duration,
    /// Since it last showed.
    pub(crate) seen: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Symptom {
    /// The owner itself does not run for some time, again and again.
    Stalls,
    /// Nothing arrives from a neighbour that others hear.
    Silent,
    /// More heartbeats of a neighbour are lost than chance explains, even in a large cluster.
    Loss,
    /// So many are lost that it counts together with other links.
    Gaps,
    Slow,
    /// A member that is no neighbour leaves probes unanswered.
    Unanswered,
    /// No fault: it shows that the owner reaches some.
    Answered,
}

impl Symptom {
    /// The place is the number on the wire.
    const NUMBERED: [Self; 7] = [
        Self::Stalls,
        Self::Silent,
        Self::Loss,
        Self::Gaps,
        Self::Slow,
        Self::Unanswered,
        Self::Answered,
    ];
}

impl Ages {
    pub(crate) const fn after(self, time: Duration) -> Self {
        Self {
            began: self.began.saturating_add(time),
            raised: self.raised.saturating_add(time),
            seen: self.seen.saturating_add(time),
        }
    }
}

impl LinkReport {
    pub(super) fn encode(&self) -> Encoded {
        let number = (0..).zip(Symptom::NUMBERED).find(|it| it.1 == self.symptom);
        let Ages { began, raised, seen } = self.ages;
        let [began, raised, seen] =
            [began, raised, seen].map(|age| u32::try_from(age.as_secs()).unwrap_or(u32::MAX));
        (self.peer, number.map_or(u8::MAX, |it| it.0), self.amount, began, raised, seen)
    }

    /// Returns `None` for a symptom of a later version.
    pub(super) fn decode((peer, number, amount, began, raised, seen): Encoded) -> Option<Self> {
        let [began, raised, seen] = [began, raised, seen].map(|it| Duration::from_secs(it.into()));
        let symptom = *Symptom::NUMBERED.get(usize::from(number))?;
        Some(Self { peer, symptom, amount, ages: Ages { began, raised, seen } })
    }
}

/// Returns the name of a member in a [`RoundTrip`].
pub(crate) fn short_id(id: NodeId) -> u32 {
    u32::try_from(id.to_bits() >> 96).unwrap_or(0)
}
