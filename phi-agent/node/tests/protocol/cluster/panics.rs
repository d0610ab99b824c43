//! Whether a member leaves gracefully when its program has panicked.

use std::assert_matches;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use futures_util::FutureExt;
use phi_node::testing::Network;
use phi_node::{Cluster, Event};

use super::{pass, start, unread};

fn drop_in_a_panic(cluster: Cluster) {
    let unwind = move || {
        let _dropped = cluster;
        resume_unwind(Box::new("on purpose"));
    };
    assert!(catch_unwind(AssertUnwindSafe(unwind)).is_err());
}

/// Lets `end` end a member. Returns whether another one has seen it leave.
async fn is_seen_leaving(end: impl AsyncFnOnce(Cluster)) -> bool {
    let network = Network::new(1);
    let mut all = start(&network, 3).await;
    let mut events = all[0].events();
    end(all.pop().unwrap()).await;
    pass(10_000).await;
    let last = unread(&mut events).pop().unwrap();
    assert_matches!(last, Event::Left(_) | Event::Down(_));
    matches!(last, Event::Left(_))
}

#[tokio::test(start_paused = true)]
async fn a_drop_announces_no_leave_for_ten_seconds_after_a_panic() {
    for (wait_ms, has_left) in [(0, false), (9_900, false), (10_100, true)] {
        let end = async |cluster: Cluster| {
            drop_in_a_panic(cluster.clone());
            pass(wait_ms).await;
            assert!(cluster.has_majority());
        };
        assert_eq!(is_seen_leaving(end).await, has_left, "{wait_ms}");
    }
}

#[tokio::test(start_paused = true)]
async fn leave_is_graceful_before_and_after_a_panic() {
    let after = async |cluster: Cluster| {
        drop_in_a_panic(cluster.clone());
        cluster.leave().await.unwrap();
    };
    let before = async |cluster: Cluster| {
        assert!(cluster.leave().now_or_never().is_none());
        drop_in_a_panic(cluster);
    };
    assert!(is_seen_leaving(after).await && is_seen_leaving(before).await);
}
