//! What the observers of a member answer when this agent does not watch it.

use std::time::Duration;

use phi_node::ident::Name;
use phi_node::internal::driver::{MemberObservation, finite};
use phi_node::internal::proto::Extension;
use phi_node::internal::wire::{Level, Sight, Stall};
use serde::{Deserialize, Serialize};

use super::terms::PatienceReason;
use super::value::seconds;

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
        let expects_lapses = patience.extension == Some(Extension::Lapses);
        Some(Self::of(patience.length, patience.stall(), expects_lapses))
    }

    /// Describes the patience of another observer with `member`.
    fn reported(sight: &Sight, member: &MemberObservation) -> Self {
        let length = sight.patience.get();
        // The answer has no field for lapses, and the observer may just have a longer
        // `tolerate-pause`. But all members get the warning that each lapse causes.
        let was_silent_twice = member.detail.warnings.is_some_and(|warnings| warnings.count >= 2);
        Self::of(length, sight.stall, length > member.detail.usual_patience && was_silent_twice)
    }

    fn of(length: Duration, stall: Option<Stall>, expects_lapses: bool) -> Self {
        let reason = match stall {
            Some(stall) => Some(PatienceReason::from(stall.of)),
            None => expects_lapses.then_some(PatienceReason::Lapses),
        };
        Self {
            length_s: seconds(length),
            reason: reason.map(|reason| reason.as_str().to_owned()),
            stall_s: stall.map(|stall| seconds(stall.length())),
        }
    }

    /// Returns the patience after which more than half of these `observers` accuse the member.
    pub(crate) fn of_quorum<'a>(observers: impl Iterator<Item = &'a Self>) -> Option<Self> {
        let by_length = |a: &Self, b: &Self| a.length_s.total_cmp(&b.length_s);
        let mut all: Vec<&Self> = observers.collect();
        all.sort_by(|a, b| by_length(a, b));
        let deciding = *all.get(all.len() / 2)?;
        // The reason may be known only for another observer that waits just as long.
        let explained =
            all.iter().find(|it| by_length(it, deciding).is_eq() && it.reason.is_some());
        Some(explained.copied().unwrap_or(deciding).clone())
    }
}

impl TestimonyView {
    pub(crate) fn of(by: &Name, sight: &Sight, member: &MemberObservation) -> Self {
        Self {
            by: by.clone(),
            phi: sight.phi.and_then(Level::get).and_then(finite),
            last_heartbeat_age_s: sight.last_heartbeat.map(|age| seconds(age.get())),
            patience: PatienceView::reported(sight, member),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the length and the reason for observers that wait so many ms, some for lapses.
    fn quorum(observers: &[(u64, bool)]) -> Option<(f64, Option<String>)> {
        let view = |&(ms, lapses)| PatienceView::of(Duration::from_millis(ms), None, lapses);
        let views: Vec<_> = observers.iter().map(view).collect();
        PatienceView::of_quorum(views.iter()).map(|it| (it.length_s, it.reason))
    }

    #[test]
    fn the_observer_that_completes_a_quorum_decides_in_any_order() {
        let (usual, learnt, unexplained) = ((3_250, false), (9_250, true), (9_250, false));
        let lapses = || Some("lapses".to_owned());
        for (mut observers, expected) in [
            (vec![usual, usual, usual, learnt], (3.25, None)),
            (vec![usual, usual, learnt, learnt], (9.25, lapses())),
            (vec![usual, usual, learnt], (3.25, None)),
            (vec![usual, unexplained, unexplained, learnt], (9.25, lapses())),
            (vec![usual, unexplained], (9.25, None)),
        ] {
            for _ in 0..observers.len() {
                observers.rotate_left(1);
                assert_eq!(quorum(&observers), Some(expected.clone()), "{observers:?}");
            }
        }
        assert_eq!(quorum(&[]), None);
    }
}
