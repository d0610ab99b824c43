//! What a [`Handle`] gets of the list that programs route by, and how it learns of changes.

use std::time::Duration;

use tokio::sync::watch;

use super::{Handle, Stopped};
use crate::driver::clients::followers::Basis;
use crate::driver::clock;
use crate::driver::network::interfaces;
use crate::driver::runner::Runner;
use crate::engine::{Input, Stale, Target, level_step};
use crate::ident::Name;
use crate::proto::Majority;

/// The list at one instant.
#[derive(Debug)]
#[doc(hidden)]
pub struct Availability {
    /// The same targets always have the same order.
    #[doc(hidden)]
    pub targets: Result<Vec<Target>, Stale>,
    /// The instances that only a floor adds, if they were asked for.
    #[doc(hidden)]
    pub fallbacks: Vec<Target>,
    #[doc(hidden)]
    pub majority: Majority,
    changes: watch::Receiver<Basis>,
    /// When to look again without any news, because time alone may change the list.
    look_after: Option<Duration>,
}

impl Availability {
    fn of(service: Option<&Name>, with_fallbacks: bool, runner: &mut Runner) -> Self {
        runner.tell(Input::Look { has_failed: None });
        let (engine, bound, now) = (&runner.engine, runner.local_addr(), clock::now());
        let node = engine.node();
        let own_addr = interfaces::own_addr(node, bound).unwrap_or(bound);
        let targets = engine.available(service, own_addr, now);
        let fallbacks = match service {
            Some(service) if with_fallbacks => engine.fallbacks(service, own_addr, now),
            Some(_) | None => Vec::new(),
        };
        let changes_with_time = targets.is_err() || node.warned(now).next().is_some();
        let pause = level_step(node);
        Self {
            targets,
            fallbacks,
            majority: node.majority(),
            changes: runner.followers.add(),
            look_after: changes_with_time.then_some(pause),
        }
    }

    /// Waits until the list may have changed, or the agent has ended.
    #[doc(hidden)]
    pub async fn outdated(&mut self) {
        let look_after = self.look_after.unwrap_or(Duration::MAX);
        let _any_outcome = tokio::time::timeout(look_after, self.changes.changed()).await;
    }
}

impl Handle {
    /// Returns the usable instances of `service`, or the members that are up.
    #[doc(hidden)]
    pub async fn availability(
        &self,
        service: Option<Name>,
        with_fallbacks: bool,
    ) -> Result<Availability, Stopped> {
        self.ask(move |runner| Availability::of(service.as_ref(), with_fallbacks, runner)).await
    }
}
