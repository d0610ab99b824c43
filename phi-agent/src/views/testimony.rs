//! What the observers of a member answer when this agent does not watch it.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::terms::PatienceReason;
use super::value::seconds;
use crate::driver::{MemberObservation, finite};
use crate::ident::Name;
use crate::wire::{Level, Sight, Stall};

/// How long a member may be silent before that counts.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PatienceView {
    /// The shortest silence that counts (s).
    pub length_s: f64,
    /// Why it is longer than usual, if it is. `member-stalled`: the member did not run for a while.
    /// `observer-stalled`: its observer did not. Both count for a minute. `lapses`: the member has
    /// repeatedly fallen silent and come back. That counts for an hour.
    pub reason: Option<String>,
    /// How long that stall was (s). Null if the reason is no stall.
    pub stall_s: Option<f64>,
}

/// What one observer knows about a member.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct TestimonyView {
    /// The name of the observer.
    pub by: Name,
    /// Its level of suspicion. Null if the member is gone.
    pub phi: Option<f64>,
    /// The time since the last heartbeat that it received (s).
    pub last_heartbeat_age_s: Option<f64>,
    /// How long it waits before silence counts.
    pub patience: PatienceView,
}

impl PatienceView {
    pub(crate) fn reason(&self) -> Option<PatienceReason<'_>> {
        self.reason.as_deref().map(PatienceReason::parse)
    }

    /// Describes the patience of this agent with `member`, if it is an observer.
    pub(crate) fn own(member: &MemberObservation) -> Option<Self> {
        let patience = member.patience?;
        Some(Self::of(patience.length, patience.stall, patience.length > member.usual_patience))
    }

    /// Describes the patience of another observer with `member`.
    fn told(sight: &Sight, member: &MemberObservation) -> Self {
        let length = sight.patience.get();
        // The answer has no field for lapses, and the observer may just have a longer
        // `tolerate-pause`. But all members get the warning that each lapse causes.
        let was_silent_twice = member.warnings.is_some_and(|warnings| warnings.count >= 2);
        Self::of(length, sight.stall, length > member.usual_patience && was_silent_twice)
    }

    /// Unless a stall explains the `length`, `is_extended` says that lapses do.
    fn of(length: Duration, stall: Option<Stall>, is_extended: bool) -> Self {
        let reason = match stall {
            Some(stall) => Some(PatienceReason::from(stall.of)),
            None => is_extended.then_some(PatienceReason::Lapses),
        };
        Self {
            length_s: seconds(length),
            reason: reason.map(|reason| reason.as_str().to_owned()),
            stall_s: stall.map(|stall| seconds(stall.length())),
        }
    }
}

impl TestimonyView {
    pub(crate) fn of(by: &Name, sight: &Sight, member: &MemberObservation) -> Self {
        Self {
            by: by.clone(),
            phi: sight.phi.and_then(Level::get).and_then(finite),
            last_heartbeat_age_s: sight.last_heartbeat.map(|age| seconds(age.get())),
            patience: PatienceView::told(sight, member),
        }
    }
}
