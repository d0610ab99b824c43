//! Remembers through which member this node can reach one that it does not hear itself.
//!
//! ```text
//! a2 ────── a1 ────── b1 ────── b2
//! ```
//!
//! `a2` asks `a1` to probe `b2`, but `a1` cannot reach `b2` either, and must pass the request on.
//! News of `b2` has come to `a1` from `b1`, over links that work, so the request can go back the
//! same way. That is the *route* of `a1` to `b2`.
//!
//! Each node keeps only the first hop, and no message is spent on finding a route. In all
//! functions, `own` is this node's heartbeat interval.

use std::collections::BTreeMap;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::timing;

/// The routes, by subject. There is at most one for each member.
#[derive(Debug, Default)]
pub(crate) struct Routes {
    by_subject: BTreeMap<NodeId, Route>,
    /// When expired routes are next removed.
    prune_at: Timestamp,
}

#[derive(Clone, Copy, Debug)]
struct Route {
    /// The first hop.
    via: NodeId,
    /// When `via` last brought news of the subject.
    at: Timestamp,
}

impl Routes {
    /// Records that `via` has brought news of `subject`.
    pub(crate) fn on_news(&mut self, subject: NodeId, via: NodeId, own: Duration, now: Timestamp) {
        if now >= self.prune_at {
            let lifetime = timing::ROUTE_LIFETIME.of(own);
            self.by_subject.retain(|_, route| now < route.at + lifetime);
            self.prune_at = now + lifetime;
        }
        let route = self.by_subject.entry(subject).or_insert(Route { via, at: now });
        // The first copy has come the shortest way. A later one may have passed this node.
        let is_copy = now < route.at + timing::ANSWER_SPACING.of(own);
        if route.via == via || !is_copy {
            *route = Route { via, at: now };
        }
    }

    /// Forgets the route to `subject`, which has answered this node itself.
    pub(crate) fn remove(&mut self, subject: NodeId) {
        self.by_subject.remove(&subject);
    }

    /// Returns the member that has lately brought news of `subject`.
    pub(crate) fn next_hop(
        &self,
        subject: NodeId,
        own: Duration,
        now: Timestamp,
    ) -> Option<NodeId> {
        let route = self.by_subject.get(&subject)?;
        (now < route.at + timing::ROUTE_LIFETIME.of(own)).then_some(route.via)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::fixture::{NOW, id};

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn the_first_copy_of_the_latest_news_decides() {
        let mut routes = Routes::default();
        let mut via = |helper, after_ms| {
            let now = NOW + Duration::from_millis(after_ms);
            routes.on_news(id(9), id(helper), SECOND, now);
            routes.next_hop(id(9), SECOND, now)
        };
        assert_eq!([via(1, 0), via(2, 5), via(2, 1_000)], [1, 1, 2].map(|it| Some(id(it))));
    }

    #[test]
    fn routes_expire_and_then_take_no_room() {
        let mut routes = Routes::default();
        for subject in 1..1_000 {
            routes.on_news(id(subject), id(1_000), SECOND, NOW + SECOND * subject.into());
            assert!(routes.by_subject.len() <= 120);
        }
        let next_hop = |subject| routes.next_hop(id(subject), SECOND, NOW + SECOND * 1_000);
        assert_eq!([next_hop(940), next_hop(941)], [None, Some(id(1_000))]);
    }
}
