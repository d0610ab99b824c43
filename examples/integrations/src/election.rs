//! Elections with openraft: a follower starts one when φ says that the leader is gone.
//!
//! openraft's own timer waits for a fixed time. φ adapts to the network, so a bad network causes
//! far fewer needless elections.

use std::time::Duration;

use openraft::storage::RaftStateMachine;
use openraft::{Config, Raft, RaftTypeConfig};
use phi_core::{Change, Peers};
use tokio::sync::mpsc::Receiver;
use tokio::time::{Instant, sleep_until};

/// How often the leader sends a heartbeat.
const HEARTBEAT: Duration = Duration::from_millis(50);

/// A candidate waits up to this long, because two candidates at once can both lose.
const JITTER: Duration = Duration::from_millis(100);

/// A candidate tries again after this time, if there is no winner.
const RETRY: Duration = Duration::from_millis(200);

/// A node that starts waits this long for a leader. A healthy leader must reach it sooner, or each
/// restart of a follower causes an election.
const FIRST_HEARTBEAT: Duration = Duration::from_secs(1);

/// Returns settings without openraft's own election timer.
#[must_use]
pub fn config() -> Config {
    Config {
        heartbeat_interval: 50,
        enable_elect: false,
        // Followers reject all candidates for this long. φ never starts an election sooner.
        election_timeout_min: 100,
        election_timeout_max: 150,
        ..Config::default()
    }
}

/// Starts an election whenever the leader is gone, or there is none. Runs as long as the node.
///
/// Your server must pass on each heartbeat that it receives in `heard`: the id of the leader, and a
/// number that grows by 1 with each message on this connection. Heartbeats are the `AppendEntries`
/// that come from a client of `new_heartbeat_client`.
pub async fn watch_leader<C, S>(raft: Raft<C, S>, mut heard: Receiver<(C::NodeId, u64)>)
where
    C: RaftTypeConfig,
    S: RaftStateMachine<C>,
{
    let mut peers = Peers::new(HEARTBEAT); // the default threshold is φ = 4
    let mut last = None;
    // φ can only miss a leader that it has heard. After a start, there may be none.
    let mut election = Some(after(FIRST_HEARTBEAT));
    loop {
        let start = election.unwrap_or_else(Instant::now);
        tokio::select! {
            heartbeat = heard.recv() => {
                let Some((leader, number)) = heartbeat else { return };
                if let Some(old) = last.replace(leader.clone()).filter(|old| *old != leader) {
                    peers.remove(&old); // it is a follower now, and silent for a good reason
                }
                peers.heartbeat_seq(leader.clone(), number);
                // A repeated number leaves the leader down, and so do the first ones after its
                // restart. There would be no second change to start an election.
                if peers.is_available(&leader) {
                    election = None;
                }
            }
            change = peers.changed() => if let Change::Down(_) = change {
                election = Some(after(Duration::ZERO));
            },
            () = sleep_until(start), if election.is_some() => {
                let with_pre_vote = false;
                if !raft.is_leader() && raft.trigger().elect(with_pre_vote).await.is_err() {
                    return; // the node has stopped
                }
                // A leader keeps the timer too. A candidate can depose it, lose, and so never send
                // a heartbeat.
                election = Some(after(RETRY));
            }
        }
    }
}

/// Returns the time for an election after this delay.
fn after(delay: Duration) -> Instant {
    Instant::now() + delay + JITTER.mul_f64(fastrand::f64())
}
