//! The list that programs route by, and how to learn of its changes.

use std::time::Duration;

use tokio::sync::watch;

use super::Control;
use crate::driver::agent::Stopped;
use crate::driver::clients::followers::ListInputs;
use crate::driver::clock;
use crate::driver::network::interfaces;
use crate::driver::runner::Runner;
use crate::engine::{Input, Route, Stale, level_step};
use crate::proto::Majority;
use crate::services::Query;

/// The list at one instant.
#[derive(Debug)]
pub struct Availability {
    /// The list, or why the agent gives none.
    pub route: Result<Route, Stale>,
    /// How many members the agent sees.
    pub majority: Majority,
    changes: watch::Receiver<ListInputs>,
    /// When to look again without any news, because time alone may change the list.
    look_after: Option<Duration>,
}

impl Availability {
    fn of(query: &Query, runner: &mut Runner) -> Self {
        runner.tell(Input::Look { has_failed: None });
        let (bound, now) = (runner.local_addr(), clock::now());
        let own_addr = interfaces::own_addr(runner.engine.node(), bound).unwrap_or(bound);
        let route = runner.engine.route(query, own_addr, now);
        let node = runner.engine.node();
        let changes_with_time = route.is_err() || node.warned(now).next().is_some();
        let pause = level_step(node);
        Self {
            route,
            majority: node.majority(),
            changes: runner.followers.add(),
            look_after: changes_with_time.then_some(pause),
        }
    }

    /// Waits until the list may have changed, or the agent has ended.
    pub async fn outdated(&mut self) {
        let look_after = self.look_after.unwrap_or(Duration::MAX);
        let _any_outcome = tokio::time::timeout(look_after, self.changes.changed()).await;
    }
}

impl Control {
    /// Returns the list to route by.
    pub async fn availability(&self, query: Query) -> Result<Availability, Stopped> {
        self.ask(move |runner| Availability::of(&query, runner)).await
    }
}
