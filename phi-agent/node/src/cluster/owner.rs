//! What all clones of a `Cluster` share, and how the member ends when the last one is dropped.

use std::net::SocketAddr;
use std::panic::RefUnwindSafe;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use phi_core::Timestamp;

use crate::engine::Member;
use crate::mailbox::{End, Mailbox};

/// For so long after a panic has dropped a handle, the drop of the last one is part of that panic.
/// A runtime that ends because `main` has panicked drops its tasks on other threads.
const PANIC_LASTS: Duration = Duration::from_secs(10);

/// The clock of the node: the real one, or the paused one of a test.
pub(crate) type Clock = Box<dyn Fn() -> Timestamp + Send + Sync + RefUnwindSafe>;

pub(super) struct Owner {
    pub(super) mailbox: Arc<Mailbox>,
    pub(super) local_addr: SocketAddr,
    /// The local member as it was at the start.
    pub(super) first: Member,
    pub(super) clock: Clock,
    /// When a panic last dropped a handle.
    pub(super) panicked_at: Mutex<Option<Timestamp>>,
}

impl Owner {
    /// Records that a panic drops a handle.
    pub(super) fn on_panic(&self) {
        *self.panicked_at.lock().unwrap_or_else(PoisonError::into_inner) = Some((self.clock)());
    }

    pub(super) fn order_leave(&self) {
        let _is_leaving_already = self.mailbox.request(|it| {
            it.leave();
            Ok(())
        });
    }
}

impl Drop for Owner {
    fn drop(&mut self) {
        let panicked_at = *self.panicked_at.get_mut().unwrap_or_else(PoisonError::into_inner);
        let has_panicked = panicked_at.is_some_and(|at| (self.clock)() - at <= PANIC_LASTS);
        // A graceful leave would hide the failure from the others. But one that was ordered goes
        // on.
        if has_panicked && !self.mailbox.is_leaving() {
            self.mailbox.close(End::Crashed);
        } else {
            self.order_leave();
        }
    }
}
