//! The reasons why an agent cannot see.

use crate::views::outages::{Row, WallTime};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unseen {
    NotRecorded,
    Stopped,
    Lost,
    Stalled,
    ClockStep,
    NoMajority,
}

impl Unseen {
    const fn reason_and_why(self) -> (&'static str, &'static str) {
        match self {
            Self::NotRecorded => ("not-recorded", "this host has no record of that time"),
            Self::Stopped => ("agent-stopped", "this agent was stopped"),
            Self::Lost => ("agent-lost", "this agent crashed, or its host lost power"),
            Self::Stalled => ("stalled", "this agent was stalled"),
            Self::ClockStep => ("clock-step", "this host was suspended, or its clock was set"),
            Self::NoMajority => ("no-majority", "this host saw no majority of the members"),
        }
    }

    pub(super) fn is_reason_of(self, row: &Row) -> bool {
        row.host.is_none() && row.reason == self.reason_and_why().0
    }

    /// Returns the row for this time.
    pub(super) fn row(self, from: WallTime, until: WallTime) -> Row {
        let (reason, why) = self.reason_and_why();
        Row {
            from: from.min(until),
            until,
            count: 1,
            length: until - from,
            planned: self == Self::Stopped,
            reason: reason.to_owned(),
            why: why.to_owned(),
            ..Row::default()
        }
    }
}
