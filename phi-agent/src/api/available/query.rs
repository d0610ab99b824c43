//! Which members or instances a client asks for.

use std::mem;

use phi_node::internal::driver::{Availability, Control, LeftOut, Route, Stale, Stopped, Target};
use phi_node::internal::proto::Majority;
use phi_node::internal::services::{Query, Selector};
use serde::Deserialize;

use crate::views::available::{AvailableView, TargetView, entry_key};
use crate::views::filter::Label;

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct AvailableQuery {
    service: Option<Selector>,
    label: Option<Label>,
    below: Option<f64>,
    floor: Option<usize>,
    pub(super) follow: bool,
}

pub(super) type Answer = Result<List, Stale>;

/// The answer to a query. Most looks find no change, so only its view is sorted.
#[derive(Debug)]
pub(super) struct List {
    route: Route,
    majority: Majority,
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
    pub(super) async fn look(&self, agent: &Control) -> Result<(Answer, Availability), Stopped> {
        let query = Query {
            service: self.service.clone(),
            label: self.label.clone().map(Label::into_pair),
            below: self.below,
            floor: self.floor,
        };
        let mut seen = agent.availability(query).await?;
        let route = mem::replace(&mut seen.route, Ok(Route::default()));
        Ok((route.map(|route| List { route, majority: seen.majority }), seen))
    }
}

/// A new reason alone is no change, and must not wake any follower.
impl PartialEq for List {
    fn eq(&self, other: &Self) -> bool {
        self.route.targets == other.route.targets
            && self.route.below_floor == other.route.below_floor
            && self.majority == other.majority
    }
}

impl List {
    pub(super) fn view(&self) -> AvailableView {
        let mut sorted: Vec<&Target> = self.route.targets.iter().collect();
        sorted.sort_unstable_by_key(|target| (&target.name, target.id, &target.service));
        let reason = |LeftOut { id, service, why }: &LeftOut| {
            (entry_key(&id.to_string(), service.as_ref()), why.to_string())
        };
        AvailableView {
            available: sorted.into_iter().map(TargetView::from).collect(),
            majority: self.majority.into(),
            below_floor: self.route.below_floor,
            left_out: Some(self.route.left_out.iter().map(reason).collect()),
        }
    }
}
