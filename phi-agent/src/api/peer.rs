//! The user at the other end of a connection.
//!
//! The mode of the socket controls who may read. Only root and the agent's own user may make the
//! agent leave.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::places::{RECORDINGS_MAX, STREAMS_MAX, Streams, controls};
use super::problem::Problem;

/// The user of a client.
#[derive(Clone, Debug)]
pub(super) struct Peer {
    pub(super) uid: u32,
    /// Its process, if the agent can see that.
    pub(super) pid: Option<i32>,
    /// Places for streams of this user.
    pub(super) streams: Streams,
}

impl Peer {
    /// Returns an error unless this user is root or `own`, the user of the agent.
    pub(super) fn check_may_control(&self, own: u32) -> Result<(), Problem> {
        let uid = self.uid;
        if controls(uid, own) { Ok(()) } else { Err(Problem::NotPermitted { uid, own }) }
    }

    /// Returns a place for a stream, or an error if this user has too many.
    pub(super) fn place_for_stream(&self) -> Result<OwnedSemaphorePermit, Problem> {
        self.take(&self.streams.all, STREAMS_MAX, "streams")
    }

    /// Returns the further place that a stream needs if it is a recording.
    pub(super) fn place_for_recording(&self) -> Result<OwnedSemaphorePermit, Problem> {
        self.take(&self.streams.recordings, RECORDINGS_MAX, "recordings")
    }

    fn take(
        &self,
        places: &Arc<Semaphore>,
        most: usize,
        what: &str,
    ) -> Result<OwnedSemaphorePermit, Problem> {
        Arc::clone(places).try_acquire_owned().map_err(|_all_taken| {
            Problem::TooManyStreams(format!("user {} already has {most} {what}", self.uid))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: root and the agent's user may control the agent. Other users may not.
    #[test]
    fn only_root_and_the_agents_user_may_control_it() {
        let permits =
            |uid| Peer { uid, pid: None, streams: Streams::new() }.check_may_control(990).is_ok();
        assert_eq!([0, 990, 1_000].map(permits), [true, true, false]);
    }
}
