//! Counts the heartbeats of one member that arrive in order, late, twice or never.
//!
//! An operator wants to see how good the link from `db1` to `web1` is. Heartbeats are numbered, so
//! `web1` sees each gap. If a missing heartbeat arrives after all, it counts as late, and no longer
//! as lost.

use phi_core::Heartbeat as Arrival;

/// The longest gap that counts as packet loss. A longer one is an outage, which would make a good
/// link look lossy.
const LOST_IN_A_ROW_MAX: u64 = 3;

/// Numbers of heartbeats. They grow for as long as this node knows the member.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Counts {
    /// Those that did not arrive while the member was there.
    pub(crate) lost: u64,
    /// Those that arrived twice.
    pub(crate) duplicates: u64,
    /// Those that arrived after newer ones.
    pub(crate) late: u64,
    /// Those that arrived in order.
    pub(crate) received: u64,
    /// Those that were missing when a later one arrived, in gaps of any length. Unlike `lost`, it
    /// never falls, as Prometheus expects of a counter.
    pub(crate) skipped: u64,
    /// Those in the last gap that can still arrive late.
    missing: u64,
}

impl Counts {
    pub(super) fn count(&mut self, arrival: Arrival) {
        if let Arrival::Recorded { lost } = arrival {
            (self.received, self.skipped) = (self.received + 1, self.skipped.saturating_add(lost));
        }
        if let Arrival::Recorded { lost: lost @ 1.. } = arrival {
            self.missing = if lost <= LOST_IN_A_ROW_MAX { lost } else { 0 };
            self.lost += self.missing;
        }
        if arrival == Arrival::Late {
            self.late += 1;
            let found = self.missing.min(1);
            self.missing -= found;
            self.lost -= found;
        }
        self.duplicates += u64::from(arrival == Arrival::Duplicate);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: an outage is no loss, and neither is a heartbeat that was only late.
    #[test]
    fn only_single_heartbeats_are_lost() {
        let mut counts = Counts::default();
        for arrival in [
            Arrival::Recorded { lost: 2 },
            Arrival::Late,
            Arrival::Recorded { lost: 0 },
            Arrival::Recorded { lost: 55 },
            Arrival::Late,
            Arrival::Duplicate,
        ] {
            counts.count(arrival);
        }
        assert_eq!((counts.lost, counts.late, counts.duplicates), (1, 2, 1));
        assert_eq!((counts.received, counts.skipped), (3, 57));
    }
}
