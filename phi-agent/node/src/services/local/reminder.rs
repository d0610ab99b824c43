//! What a neighbour remembers of an earlier process of this agent. It corrects the disk.

use std::time::Duration;

use super::maintenance::Remembered;
use super::saved::{Lost, Saved};
use crate::wire::record::{Content, Version};
use crate::wire::service::{Awaits, Service, ServiceReason, ServiceState};

/// The last record of an earlier process.
#[derive(Clone, Debug, Default)]
pub(in crate::services) struct LastRecord {
    pub(super) version: Version,
    pub(super) services: Vec<Service>,
    /// The length of the maintenance that the process announced for its host.
    pub(super) back_within: Option<Duration>,
    /// Whether its disk was refusing changes of the services.
    pub(super) is_unsaved: bool,
    /// How long the neighbour has had the record. It is `None` if the reminder came too late.
    pub(super) age: Option<Duration>,
}

impl LastRecord {
    pub(in crate::services) fn new(
        content: Content,
        version: Version,
        age: Option<Duration>,
    ) -> Self {
        let back_within = content.back_within_s.map(|seconds| Duration::from_secs(seconds.into()));
        let Content { services, is_unsaved, .. } = content;
        Self { version, services, back_within, is_unsaved, age }
    }

    /// Returns what is left of the maintenance of `service`, and of that of its host.
    pub(super) fn maintenance(&self, service: &Service) -> impl Iterator<Item = Remembered> {
        let left = |time: Duration| Some(time.saturating_sub(self.age?)).filter(|it| !it.is_zero());
        let own = left(Duration::from_secs(service.maintenance_s.into()));
        let of_host = self.back_within.filter(|_| may_be_up(service.reason)).and_then(left);
        let (order, reboot) = if service.awaits == Awaits::EndOfOrder {
            (own, of_host)
        } else {
            (None, own.max(of_host))
        };
        order.map(Remembered::Order).into_iter().chain(reboot.map(Remembered::Reboot))
    }
}

/// Returns whether an announced reboot covers a service. One whose state is unknown may well be up.
pub(super) const fn may_be_up(reason: ServiceReason) -> bool {
    matches!(reason.state(), ServiceState::Up | ServiceState::Unknown)
}

/// Returns what the disk would have said about `service`, as far as a record tells.
pub(super) fn as_saved(service: &Service, uid: u32) -> Saved {
    let is_down = service.reason.state() == ServiceState::Down;
    // The end of a job that is due again would hide that nothing waits for its next run.
    let has_ended = service.reason == ServiceReason::Ended && service.awaits != Awaits::NextRun;
    Saved {
        port: service.port,
        ended: has_ended,
        reason: is_down.then_some(service.reason),
        code: Some(service.code).filter(|code| *code > 0),
        lost: (!is_down && !has_ended).then_some(Lost::Schedule),
        ..Saved::new(service.name.clone(), uid)
    }
}
