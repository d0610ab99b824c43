//! The user at the other end of a connection.
//!
//! The mode of the socket controls who may read. Only root and the agent's own user may make the
//! agent leave.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::problem::Problem;
use super::quota::{RECORDINGS_MAX, SHARED_STREAMS_MAX, STREAMS_MAX, Streams, controls};

/// The user of a client.
#[derive(Clone, Debug)]
pub(super) struct Peer {
    pub(super) uid: u32,
    /// Its process, if the agent can see that.
    pub(super) pid: Option<i32>,
    /// Places for streams of this user.
    pub(super) streams: Streams,
}

/// The place of one stream. It is free again when this value is dropped.
#[derive(Debug)]
pub(super) struct StreamPlace {
    _own: OwnedSemaphorePermit,
    _shared: Option<OwnedSemaphorePermit>,
}

impl Peer {
    /// Returns an error unless this user is root or `own`, the user of the agent.
    pub(super) fn check_may_control(&self, own: u32) -> Result<(), Problem> {
        let uid = self.uid;
        if controls(uid, own) { Ok(()) } else { Err(Problem::NotPermitted { uid, own }) }
    }

    /// Returns a place for a stream, or an error if this user or all users have too many.
    pub(super) fn place_for_stream(&self) -> Result<StreamPlace, Problem> {
        let own = self.take(&self.streams.all, STREAMS_MAX, "streams")?;
        let shared = self.streams.shared.clone().map(Semaphore::try_acquire_owned).transpose();
        let shared = shared.map_err(|_all_taken| {
            let why = format!("ordinary users already have {SHARED_STREAMS_MAX} streams together");
            Problem::TooManyStreams(why)
        })?;
        Ok(StreamPlace { _own: own, _shared: shared })
    }

    /// Returns the further place that a stream needs if it is a recording.
    pub(super) fn place_for_recording(&self) -> Result<OwnedSemaphorePermit, Problem> {
        self.take(&self.streams.recordings, RECORDINGS_MAX, "recordings")
    }

    fn take(
        &self,
        quota: &Arc<Semaphore>,
        most: usize,
        what: &str,
    ) -> Result<OwnedSemaphorePermit, Problem> {
        Arc::clone(quota).try_acquire_owned().map_err(|_all_taken| {
            Problem::TooManyStreams(format!("user {} already has {most} {what}", self.uid))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::quota::{ConnectionQuota, ConnectionSlot};

    /// Opens streams of `uid` until it gets no more.
    fn fill(quota: &mut ConnectionQuota, uid: u32) -> Vec<(StreamPlace, ConnectionSlot)> {
        let open = || {
            let place = quota.take(uid)?;
            let peer = Peer { uid, pid: None, streams: place.streams.clone() };
            Some((peer.place_for_stream().ok()?, place))
        };
        std::iter::from_fn(open).collect()
    }

    #[test]
    fn the_streams_of_many_users_leave_room_for_heartbeats() {
        let mut quota = ConnectionQuota::new(990);
        let mut streams: Vec<_> = (1_000..1_009).flat_map(|uid| fill(&mut quota, uid)).collect();
        assert_eq!(streams.len(), SHARED_STREAMS_MAX);
        let requests: Vec<_> = std::iter::from_fn(|| quota.take(2_000)).collect();
        assert_eq!(requests.len(), 16);
        assert_eq!([0, 990].map(|uid| fill(&mut quota, uid).len()), [STREAMS_MAX; 2]);
        drop((requests, streams.pop()));
        assert_eq!(fill(&mut quota, 2_000).len(), 1, "a stream that ends makes room");
    }

    /// Goal: root and the agent's user may control the agent. Other users may not.
    #[test]
    fn only_root_and_the_agents_user_may_control_it() {
        let permits =
            |uid| Peer { uid, pid: None, streams: Streams::new() }.check_may_control(990).is_ok();
        assert_eq!([0, 990, 1_000].map(permits), [true, true, false]);
    }
}
