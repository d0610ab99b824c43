//! What the observers of a member answer when this agent does not watch it.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::terms::StallKind;
use super::value::seconds;
use crate::driver::finite;
use crate::ident::Name;
use crate::wire::{Level, Sight, Stall};

/// How long a member may be silent before that counts.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PatienceView {
    /// The shortest silence that counts (s).
    pub length_s: f64,
    /// Why it is longer than usual, if it is. `member-stalled`: the member did not run for a while.
    /// `observer-stalled`: its observer did not. Both count for a minute.
    pub reason: Option<String>,
    /// How long that stall was (s).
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
    pub(crate) fn reason(&self) -> Option<StallKind<'_>> {
        self.reason.as_deref().map(StallKind::parse)
    }

    pub(crate) fn of(length: Duration, stall: Option<Stall>) -> Self {
        Self {
            length_s: seconds(length),
            reason: stall.map(|stall| StallKind::from(stall.of).as_str().to_owned()),
            stall_s: stall.map(|stall| seconds(stall.length())),
        }
    }
}

impl TestimonyView {
    pub(crate) fn of(by: &Name, sight: &Sight) -> Self {
        Self {
            by: by.clone(),
            phi: sight.phi.and_then(Level::get).and_then(finite),
            last_heartbeat_age_s: sight.last_heartbeat.map(|age| seconds(age.get())),
            patience: PatienceView::of(sight.patience.get(), sight.stall),
        }
    }
}
