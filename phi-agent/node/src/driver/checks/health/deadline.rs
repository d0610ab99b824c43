//! The time that a check has, on the driver's clock.

use std::time::Duration;

use phi_core::Timestamp;

use crate::driver::clock;

#[derive(Clone, Copy, Debug)]
pub(super) struct Deadline(Timestamp);

impl Deadline {
    pub(super) fn after(time: Duration) -> Self {
        Self(clock::now() + time)
    }

    #[cfg(all(test, target_os = "linux"))]
    pub(super) fn has_passed(self) -> bool {
        clock::now() >= self.0
    }

    /// Returns the result of `work`, unless the time ends first.
    pub(super) async fn limit<T>(self, work: impl Future<Output = T>) -> Option<T> {
        let left = self.0.saturating_since(clock::now());
        tokio::time::timeout(left.into(), work).await.ok()
    }
}
