//! Streams with equal queries share one feed, so a pool of workers costs little more than one.
//!
//! A feed is a task that computes and encodes the list. It ends with its last follower, so the
//! limits on streams also bound the feeds.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::body::Bytes;
use phi_node::internal::driver::{Control, Stopped};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{sleep, timeout};

use super::query::{Answer, AvailableQuery};
use crate::api::json::{KEEP_ALIVE_INTERVAL, line};
use crate::api::quota::STREAMS_MAX;
use crate::views::available::StaleView;

/// The least time between two looks of one feed. Changes that come together make one list.
const SPACING: Duration = Duration::from_millis(20);

/// The feeds that run.
#[derive(Clone, Debug, Default)]
pub(super) struct Feeds(Arc<Mutex<Vec<Feed>>>);

#[derive(Debug)]
struct Feed {
    query: AvailableQuery,
    joins: mpsc::WeakSender<Join>,
}

/// Asks a feed for its lines. It answers after a new look, so that a stream never begins with an
/// older list than a single request would get.
type Join = oneshot::Sender<watch::Receiver<Line>>;

#[derive(Debug, Default)]
struct Line {
    text: Bytes,
    is_stale: bool,
}

/// One stream's end of a feed.
#[derive(Debug)]
pub(super) struct Follower {
    lines: watch::Receiver<Line>,
    /// Keeps the feed running.
    _joins: mpsc::Sender<Join>,
}

impl Feeds {
    /// Returns a new follower of `query`, unless the agent has ended.
    pub(super) async fn follow(&self, query: AvailableQuery, agent: Control) -> Option<Follower> {
        let joins = self.find_or_start(query, agent);
        let (join, lines) = oneshot::channel();
        joins.send(join).await.ok()?;
        Some(Follower { lines: lines.await.ok()?, _joins: joins })
    }

    fn find_or_start(&self, query: AvailableQuery, agent: Control) -> mpsc::Sender<Join> {
        let mut feeds = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        feeds.retain(|feed| feed.joins.strong_count() > 0);
        let equal = feeds.iter().find(|feed| feed.query == query);
        if let Some(joins) = equal.and_then(|feed| feed.joins.upgrade()) {
            return joins;
        }
        let (joins, requests) = mpsc::channel(STREAMS_MAX);
        feeds.push(Feed { query: query.clone(), joins: joins.downgrade() });
        tokio::spawn(run(query, agent, requests));
        joins
    }
}

impl Follower {
    pub(super) fn newest_line(&mut self) -> Bytes {
        self.lines.borrow_and_update().text.clone()
    }

    /// Waits for the next line, until the agent ends. A slow client skips to the newest one.
    pub(super) async fn next_line(&mut self) -> Option<Bytes> {
        // Without a list, a keep-alive that says why must come before the plain one would.
        let is_stale = self.lines.borrow().is_stale;
        let longest = if is_stale { KEEP_ALIVE_INTERVAL * 4 / 5 } else { Duration::MAX };
        timeout(longest, self.lines.changed()).await.unwrap_or(Ok(())).ok()?;
        Some(self.newest_line())
    }
}

impl Line {
    fn of(answer: &Answer) -> Self {
        let text = match answer {
            Ok(list) => line(&list.view()),
            Err(stale) => line(&StaleView::from(*stale)),
        };
        Self { text: text.into(), is_stale: answer.is_err() }
    }
}

/// Publishes each new answer to `query`, until the last follower has left.
async fn run(
    query: AvailableQuery,
    agent: Control,
    mut joins: mpsc::Receiver<Join>,
) -> Result<(), Stopped> {
    let lines = watch::Sender::new(Line::default());
    let mut published = None;
    let mut joining = Vec::new();
    while !joins.is_closed() {
        joining.extend(std::iter::from_fn(|| joins.try_recv().ok()));
        let (answer, mut seen) = query.look(&agent).await?;
        if published.as_ref() != Some(&answer) {
            lines.send_replace(Line::of(&answer));
        }
        published = Some(answer);
        for join in std::mem::take(&mut joining) {
            let _has_left = join.send(lines.subscribe());
        }
        tokio::select! {
            () = seen.outdated() => {}
            join = joins.recv() => joining.extend(join),
        }
        sleep(SPACING).await;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use phi_node::internal::driver::{Agent, Options};
    use serde_json::json;

    use super::*;

    #[tokio::test]
    async fn equal_queries_share_one_fresh_line_until_their_last_follower_leaves() {
        let options = Options::new("a".parse().unwrap(), "test".parse().unwrap());
        let agent = Agent::start(Options { bind: "127.0.0.1:0".parse().unwrap(), ..options });
        let (agent, feeds) = (agent.unwrap(), Feeds::default());
        let follow = async |service: &str| {
            let query = serde_json::from_value(json!({ "service": service })).unwrap();
            feeds.follow(query, Control::of(&agent)).await.unwrap()
        };
        let mut first = follow("web").await;
        let empty = first.newest_line();
        Control::of(&agent).beat(&"web".parse().unwrap(), Duration::from_mins(10)).await.unwrap();
        while !first.next_line().await.unwrap().starts_with(b"{\"available\":[{") {}
        let mut second = follow("web").await;
        assert_ne!(second.newest_line(), empty);
        assert_eq!(second.newest_line().as_ptr(), first.newest_line().as_ptr());
        assert!(!follow("db").await.lines.same_channel(&first.lines));

        let mut lines = first.lines.clone();
        drop((first, second));
        let ended = timeout(Duration::from_secs(60), lines.wait_for(|_| false)).await;
        assert!(ended.unwrap().is_err());
        let _again = follow("web").await;
        assert_eq!(feeds.0.lock().unwrap().len(), 1);
    }
}
