//! Places for clients: how many connections and streams each user may have.
//!
//! A user who opens many connections must not lock out others. So each user has a limit. Root and
//! the agent's own user always have their slots, even if many other users are connected.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The most connections of one user.
pub(super) const CONNECTIONS_MAX: usize = 32;

/// The most streams of one user. The other connections are left for short requests.
pub(super) const STREAMS_MAX: usize = 24;

/// So many of them may be recordings. This is half of those that can run at a time, so that no user
/// can take them all.
pub(super) const RECORDINGS_MAX: usize = 8;

/// The most connections of all other users together.
const OTHERS_MAX: usize = 64;

/// So many of those may be streams. A service that finds no room for its heartbeats would fail.
pub(super) const SHARED_STREAMS_MAX: usize = 48;

/// The slots of all users.
#[derive(Debug)]
pub(super) struct ConnectionQuota {
    /// The user of the agent.
    own: u32,
    /// Users with connections.
    users: BTreeMap<u32, User>,
    shared_streams: Arc<Semaphore>,
}

#[derive(Debug)]
struct User {
    connections: Arc<Semaphore>,
    streams: Streams,
}

/// The slots for the streams of one user.
#[derive(Clone, Debug)]
pub(super) struct Streams {
    pub(super) all: Arc<Semaphore>,
    pub(super) recordings: Arc<Semaphore>,
    /// The slots that this user shares with others. Root and the agent's own user need none.
    pub(super) shared: Option<Arc<Semaphore>>,
}

impl Streams {
    pub(super) fn new() -> Self {
        let all = Arc::new(Semaphore::new(STREAMS_MAX));
        Self { all, recordings: Arc::new(Semaphore::new(RECORDINGS_MAX)), shared: None }
    }
}

/// The slot of one connection. It is free again when this value is dropped.
#[derive(Debug)]
pub(super) struct ConnectionSlot {
    /// Places for streams of the same user.
    pub(super) streams: Streams,
    _connection: OwnedSemaphorePermit,
}

impl ConnectionQuota {
    pub(super) fn new(own: u32) -> Self {
        Self {
            own,
            users: BTreeMap::new(),
            shared_streams: Arc::new(Semaphore::new(SHARED_STREAMS_MAX)),
        }
    }

    /// Returns a slot for a connection of user `uid`, or `None` if all are taken.
    pub(super) fn take(&mut self, uid: u32) -> Option<ConnectionSlot> {
        self.users.retain(|_, user| user.connections() > 0);
        let others = self.users.iter().filter(|(uid, _)| !controls(**uid, self.own));
        let others: usize = others.map(|(_, user)| user.connections()).sum();
        if others >= OTHERS_MAX && !controls(uid, self.own) {
            return None;
        }
        let user = self.users.entry(uid).or_insert_with(User::new);
        let connection = Arc::clone(&user.connections).try_acquire_owned().ok()?;
        let shared = (!controls(uid, self.own)).then(|| Arc::clone(&self.shared_streams));
        Some(ConnectionSlot {
            streams: Streams { shared, ..user.streams.clone() },
            _connection: connection,
        })
    }

    /// Returns whether user `uid`, who got no slot, would get one that `holder` gives up.
    pub(super) fn competes(&self, uid: u32, holder: u32) -> bool {
        let is_at_limit =
            self.users.get(&uid).is_some_and(|it| it.connections() >= CONNECTIONS_MAX);
        if is_at_limit { holder == uid } else { !controls(holder, self.own) }
    }
}

impl User {
    fn new() -> Self {
        Self { connections: Arc::new(Semaphore::new(CONNECTIONS_MAX)), streams: Streams::new() }
    }

    /// Returns how many connections this user has.
    fn connections(&self) -> usize {
        CONNECTIONS_MAX.saturating_sub(self.connections.available_permits())
    }
}

/// Returns whether user `uid` may control an agent that user `own` runs.
pub(super) const fn controls(uid: u32, own: u32) -> bool {
    uid == 0 || uid == own
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWN: u32 = 990;

    /// Opens connections of `uid` until it gets no more slots.
    fn fill(quota: &mut ConnectionQuota, uid: u32) -> Vec<ConnectionSlot> {
        std::iter::from_fn(|| quota.take(uid)).collect()
    }

    /// Goal: a user who opens many connections locks out no other user.
    #[test]
    fn one_user_leaves_places_for_others() {
        let mut quota = ConnectionQuota::new(OWN);
        let greedy = fill(&mut quota, 1_000);
        assert_eq!(greedy.len(), CONNECTIONS_MAX);
        for uid in [0, OWN, 1_001] {
            assert!(quota.take(uid).is_some(), "{uid}");
        }
        drop(greedy);
        assert!(quota.take(1_000).is_some(), "closed connections make room");
    }

    /// Goal: many users together lock out neither root nor the agent's own user.
    #[test]
    fn root_and_the_own_user_always_have_places() {
        let mut quota = ConnectionQuota::new(OWN);
        let greedy: Vec<_> = (1_000..1_100).flat_map(|uid| fill(&mut quota, uid)).collect();
        assert_eq!(greedy.len(), OTHERS_MAX);
        assert!(quota.take(1_200).is_none());
        for uid in [0, OWN] {
            assert_eq!(fill(&mut quota, uid).len(), CONNECTIONS_MAX, "{uid}");
        }
        let holders = |uid| [0, OWN, 1_000, 1_001].map(|holder| quota.competes(uid, holder));
        assert_eq!(holders(1_000), [false, false, true, false], "it is at its own limit");
        assert_eq!(holders(1_200), [false, false, true, true]);
    }
}
