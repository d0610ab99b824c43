//! Which members or instances a client asks for.

use std::mem;

use serde::Deserialize;

use crate::driver::{Availability, Handle, Stale, Stopped, Target};
use crate::ident::Name;
use crate::proto::{Majority, Suspicion};
use crate::views::available::{AvailableView, TargetView};
use crate::views::filter::Label;

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct AvailableQuery {
    service: Option<Name>,
    label: Option<Label>,
    below: Option<f64>,
    /// A percentage of the usable instances and the fallbacks together.
    floor: Option<usize>,
    pub(super) follow: bool,
}

pub(super) type Answer = Result<List, Stale>;

/// The answer to a query. Most looks find no change, so only its view is sorted.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct List {
    targets: Vec<Target>,
    majority: Majority,
    below_floor: Option<bool>,
}

impl AvailableQuery {
    pub(super) fn check(&self) -> Result<(), &'static str> {
        if self.below.is_some_and(|below| below.is_nan() || below <= 0.0) {
            return Err("`below` must be a level above 0, such as 2");
        }
        match self.floor {
            Some(101..) => Err("`floor` must be a percentage from 0 to 100, such as 50"),
            Some(_) if self.service.is_none() => Err("`floor` needs a `service`"),
            Some(_) | None => Ok(()),
        }
    }

    /// Asks the agent. Returns the answer, and the means to wait until that is outdated.
    pub(super) async fn look(&self, agent: &Handle) -> Result<(Answer, Availability), Stopped> {
        let mut seen = agent.availability(self.service.clone(), self.floor.is_some()).await?;
        let usable = mem::replace(&mut seen.targets, Ok(Vec::new()));
        let fallbacks = mem::take(&mut seen.fallbacks);
        Ok((usable.map(|usable| self.select(usable, fallbacks, seen.majority)), seen))
    }

    fn select(&self, usable: Vec<Target>, fallbacks: Vec<Target>, majority: Majority) -> List {
        let mut targets = self.admitted(usable);
        let fallbacks = self.admitted(fallbacks);
        let candidates = targets.len() + fallbacks.len();
        let below_floor = self.floor.map(|percent| 100 * targets.len() < percent * candidates);
        if below_floor == Some(true) {
            targets.extend(fallbacks);
            // The list is the same, whichever of its instances pass their check.
            targets.sort_by_key(|target| target.id);
        }
        List { targets, majority, below_floor }
    }

    fn admitted(&self, mut targets: Vec<Target>) -> Vec<Target> {
        targets.retain(|target| {
            self.below.is_none_or(|below| target.suspicion.get() < below)
                && self.label.as_ref().is_none_or(|label| label.is_among(&target.labels))
        });
        // The list shows no levels, so a new level is no change.
        for target in &mut targets {
            target.suspicion = Suspicion::default();
        }
        targets
    }
}

impl List {
    pub(super) fn view(&self) -> AvailableView {
        let mut sorted: Vec<&Target> = self.targets.iter().collect();
        sorted.sort_by_key(|target| (&target.name, target.id));
        AvailableView {
            available: sorted.into_iter().map(TargetView::from).collect(),
            majority: self.majority.into(),
            below_floor: self.below_floor,
        }
    }
}
