//! Waits for changes with tokio, and publishes which peers are up.

use core::borrow::Borrow;
use core::hash::Hash;
use std::collections::HashSet;

use tokio::sync::watch;

use super::{Change, Peers};
use crate::clock::now;

impl<K: Clone + Eq + Hash> Peers<K> {
    /// Waits for the next change.
    ///
    /// You can cancel this at any time, for example in `tokio::select!`. No change is lost.
    ///
    /// ```
    /// # use std::time::Duration;
    /// use phi_core::{Change, Peers};
    ///
    /// # #[tokio::main(flavor = "current_thread", start_paused = true)]
    /// # async fn main() {
    /// let mut peers = Peers::new(Duration::from_secs(1));
    /// peers.heartbeat("db-1");
    /// assert_eq!(peers.changed().await, Change::Up("db-1"));
    /// assert_eq!(peers.changed().await, Change::Down("db-1")); // some seconds later
    /// # }
    /// ```
    ///
    /// Do not wait [behind a lock](crate::guide#sharing-peers-between-tasks) that other tasks need
    /// to pass on heartbeats.
    pub async fn changed(&mut self) -> Change<K> {
        loop {
            if let Some(change) = self.poll(now()) {
                return change;
            }
            match self.next_deadline() {
                Some(deadline) => tokio::time::sleep_until(deadline.into()).await,
                None => core::future::pending().await,
            }
        }
    }

    /// Returns a receiver that always has the set of peers that are up.
    ///
    /// Other tasks can read it, or wait until it changes. It follows the changes that
    /// [`changed`](Self::changed) and [`poll`](Self::poll) return. So one task must call them.
    ///
    /// ```
    /// # use std::time::Duration;
    /// use phi_core::Peers;
    ///
    /// # #[tokio::main(flavor = "current_thread", start_paused = true)]
    /// # async fn main() {
    /// let mut peers = Peers::new(Duration::from_secs(1));
    /// let live = peers.live();
    /// peers.heartbeat("db-1");
    /// peers.changed().await;
    /// assert!(live.borrow().contains("db-1"));
    /// # }
    /// ```
    pub fn live(&mut self) -> watch::Receiver<HashSet<K>> {
        let live = self.live.get_or_insert_with(|| {
            Live(watch::Sender::new(self.table.reported_up().cloned().collect()))
        });
        live.0.subscribe()
    }
}

/// The peers that were reported as up.
#[derive(Debug)]
pub(super) struct Live<K>(watch::Sender<HashSet<K>>);

impl<K: Clone + Eq + Hash> Live<K> {
    pub(super) fn publish(&self, change: &Change<K>) {
        match change {
            Change::Up(key) => self.0.send_modify(|live| {
                live.insert(key.clone());
            }),
            Change::Down(key) => self.remove(key),
        }
    }

    pub(super) fn clear(&self) {
        self.0.send_if_modified(|live| !core::mem::take(live).is_empty());
    }

    pub(super) fn remove<Q: Eq + Hash + ?Sized>(&self, key: &Q)
    where
        K: Borrow<Q>,
    {
        self.0.send_if_modified(|live| live.remove(key));
    }
}
