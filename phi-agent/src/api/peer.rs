//! The user at the other end of a connection.
//!
//! The mode of the socket controls who may read. Only root and the agent's own user may make the
//! agent leave.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::places::{STREAMS_MAX, controls};
use super::problem::Problem;

/// The user of a client.
#[derive(Clone, Debug)]
pub(super) struct Peer {
    pub(super) uid: u32,
    /// Its process, if the agent can see that.
    pub(super) pid: Option<i32>,
    /// Places for streams of this user.
    pub(super) streams: Arc<Semaphore>,
}

impl Peer {
    /// Returns an error unless this user is root or `own`, the user of the agent.
    pub(super) fn check_may_control(&self, own: u32) -> Result<(), Problem> {
        let uid = self.uid;
        if controls(uid, own) { Ok(()) } else { Err(Problem::NotPermitted { uid, own }) }
    }

    /// Returns a place for a stream, or an error if this user has too many.
    pub(super) fn place_for_stream(&self) -> Result<OwnedSemaphorePermit, Problem> {
        Arc::clone(&self.streams).try_acquire_owned().map_err(|_all_taken| {
            let uid = self.uid;
            Problem::TooManyStreams(format!("user {uid} already has {STREAMS_MAX} streams"))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: root and the agent's user may control the agent. Other users may not.
    #[test]
    fn only_root_and_the_agents_user_may_control_it() {
        let streams = Arc::new(Semaphore::new(0));
        let permits = |uid| {
            Peer { uid, pid: None, streams: Arc::clone(&streams) }.check_may_control(990).is_ok()
        };
        assert_eq!([0, 990, 1_000].map(permits), [true, true, false]);
    }
}
