//! The maintenance of one service: begun by a user, or by an announced reboot of its host.

use std::time::Duration;

use phi_core::Timestamp;

use super::report::TIME_MAX;
use super::saved::{Calendar, Saved, SavedReboot, Stored};

/// The time in which a check that has failed is repeated, and its result is reported.
const NEXT_CHECK: Duration = Duration::from_secs(3);

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Maintenance {
    /// When the maintenance ends that a user has begun for this service.
    back_by: Option<Timestamp>,
    /// Its whole length, as far as this process knows.
    back_within: Duration,
    wait: Option<Wait>,
    /// The source of `back_by`, until a user gives this process an order.
    earlier_order: Option<Earlier>,
    /// The source of `wait`, until there is an order or the service is up.
    earlier_reboot: Option<Earlier>,
}

/// What the disk and the neighbours say about the end of a maintenance of an earlier process.
#[derive(Clone, Copy, Debug)]
struct Earlier {
    /// When this process first knew the service.
    since: Timestamp,
    stored: Option<Stored>,
    /// The neighbours need neither a disk nor a wall clock for this.
    remembered: Option<Timestamp>,
}

/// For how much longer a neighbour expects the service to be in maintenance.
#[derive(Clone, Copy, Debug)]
pub(super) enum Remembered {
    /// A user has begun it for this service.
    Order(Duration),
    /// It ends as soon as the service is up.
    Reboot(Duration),
}

/// A maintenance that ends as soon as the service is up. After an announced reboot, the service may
/// need longer to come back than the agent, so the next process waits for it.
#[derive(Clone, Copy, Debug)]
struct Wait {
    back_by: Timestamp,
    announced: Duration,
    /// When this process began to wait. It is `None` if the service is not missed yet.
    since: Option<Timestamp>,
    /// Whether this process has announced the reboot. The service is up then only because the host
    /// has not gone down yet.
    is_ahead: bool,
}

impl Maintenance {
    pub(super) fn new(now: Timestamp) -> Self {
        let earlier = Some(Earlier::new(None, now));
        Self { earlier_order: earlier, earlier_reboot: earlier, ..Self::default() }
    }

    pub(super) fn restore(saved: &Saved, calendar: Calendar) -> Self {
        let now = calendar.now;
        // Versions up to 0.6.0 saved no length.
        let seconds = saved.back_within_s.unwrap_or(u32::MAX);
        let back_within = Duration::from_secs(seconds.into()).min(TIME_MAX);
        let order = saved.back_by_ms.map(|unix_ms| Stored::new(unix_ms, back_within, now));
        let reboot = saved.reboot.map(|reboot| {
            let announced = Duration::from_millis(reboot.announced_ms).min(TIME_MAX);
            Stored::new(reboot.back_by_ms, announced, now)
        });
        let mut it = Self {
            earlier_order: Some(Earlier::new(order, now)),
            earlier_reboot: Some(Earlier::new(reboot, now)),
            ..Self::default()
        };
        it.convert(None, calendar);
        it
    }

    /// Converts the deadlines from the disk with this wall clock.
    pub(super) fn convert(&mut self, grace: Option<Duration>, calendar: Calendar) {
        let stored = self.stored_order(calendar.now);
        if let Some(earlier) = &mut self.earlier_order {
            earlier.stored = stored;
            self.back_by = earlier.ends_at(calendar);
            let end = self.back_by.unwrap_or(earlier.since);
            self.back_within = end - earlier.since;
        }
        if let Some(earlier) = self.earlier_reboot {
            self.wait = earlier.ends_at(calendar).map(|back_by| Wait {
                back_by,
                announced: back_by - earlier.since,
                since: Some(earlier.since),
                is_ahead: false,
            });
        }
        self.expire(grace, calendar.now);
    }

    /// Records what a neighbour remembers. Call [`convert`](Self::convert) next.
    pub(super) fn remind(&mut self, remembered: Remembered, now: Timestamp) {
        let (earlier, left) = match remembered {
            Remembered::Order(left) => (&mut self.earlier_order, left),
            Remembered::Reboot(left) => (&mut self.earlier_reboot, left),
        };
        if let Some(earlier) = earlier {
            // Each neighbour counts from when it learned of the maintenance, so none is early.
            let at = now + left.min(TIME_MAX);
            earlier.remembered = Some(earlier.remembered.map_or(at, |other| other.min(at)));
        }
    }

    /// What came from the disk goes back unchanged, because the clock may still be wrong.
    pub(super) fn save(&self, saved: &mut Saved, calendar: Calendar) {
        let stored = self.stored_order(calendar.now).map(|stored| (stored.unix_ms, stored.longest));
        let converted = self.back_by.map(|at| (calendar.unix_ms(at), self.back_within));
        let (back_by_ms, back_within) = stored.or(converted).unzip();
        let seconds = back_within.map(|length| length.as_millis().div_ceil(1_000));
        saved.back_by_ms = back_by_ms;
        saved.back_within_s = seconds.and_then(|seconds| seconds.try_into().ok());
        let stored = self.earlier_reboot.and_then(|earlier| earlier.stored);
        let stored = stored.filter(|stored| stored.may_be_ahead(calendar.now));
        let stored = stored.map(|stored| (stored.unix_ms, stored.longest));
        let converted = self.wait.map(|wait| (calendar.unix_ms(wait.back_by), wait.announced));
        saved.reboot = stored.or(converted).map(|(back_by_ms, announced)| SavedReboot {
            back_by_ms,
            announced_ms: announced.as_millis().try_into().unwrap_or(u64::MAX),
        });
    }

    /// Returns the user's maintenance from the disk, unless it is certainly over.
    fn stored_order(&self, now: Timestamp) -> Option<Stored> {
        self.earlier_order?.stored.filter(|stored| stored.may_be_ahead(now))
    }

    /// Replaces any maintenance with one of this length. A length of zero ends it.
    pub(super) fn begin(&mut self, back_within: Duration, now: Timestamp) {
        let back_by = (!back_within.is_zero()).then(|| now + back_within);
        *self = Self { back_by, back_within, ..Self::default() };
    }

    /// Ends the maintenance with the next check that passes, or when one has had its time.
    pub(super) fn end_after_next_check(&mut self, now: Timestamp) {
        let back_by = now + NEXT_CHECK;
        let wait = Wait { back_by, announced: NEXT_CHECK, since: Some(now), is_ahead: false };
        *self = Self { wait: Some(wait), ..Self::default() };
    }

    /// Records that the agent leaves, and that its next process must wait for the service.
    pub(super) fn announce_reboot(&mut self, announced: Duration, now: Timestamp) {
        // A service that is not back from the last reboot stays in maintenance in between.
        let since = self.is_awaited().then_some(now);
        let back_by = now + announced;
        self.wait = Some(Wait { back_by, announced, since, is_ahead: true });
        self.forget_earlier_reboot();
    }

    /// Keeps the next process from waiting because of a reboot that a newer one has replaced.
    pub(super) const fn forget_earlier_reboot(&mut self) {
        self.earlier_reboot = None;
    }

    /// Returns whether the next process must wait for the service.
    pub(super) fn is_announced(&self) -> bool {
        self.wait.is_some_and(|it| it.is_ahead)
    }

    /// Returns whether this process waits for the service to come back.
    pub(super) fn is_awaited(&self) -> bool {
        self.wait.is_some_and(|it| it.since.is_some())
    }

    /// Records that the service has shown itself to be up. Returns whether the disk must learn so.
    pub(super) fn on_up(&mut self) -> bool {
        let was_stored = self.earlier_reboot.take().is_some_and(|it| it.stored.is_some());
        self.wait.take_if(|it| !it.is_ahead).is_some() || was_stored
    }

    /// Ends what is over. `grace` is the grace period of the service.
    pub(super) fn expire(&mut self, grace: Option<Duration>, now: Timestamp) {
        self.back_by.take_if(|at| now >= *at);
        self.wait.take_if(|it| now >= it.ends_at(grace));
    }

    /// Returns when the maintenance ends, if the service is in one. A reboot hides only a service
    /// that `is_missing`, and so no job that is not due.
    pub(super) fn ends_at(&self, is_missing: bool, grace: Option<Duration>) -> Option<Timestamp> {
        let wait = self.wait.filter(|_| self.is_awaited() && is_missing);
        self.back_by.max(wait.map(|it| it.ends_at(grace)))
    }

    /// Returns when the maintenance ends that a user has begun for this service.
    pub(super) const fn ordered_until(&self) -> Option<Timestamp> {
        self.back_by
    }

    /// Returns whether any time is running.
    pub(super) fn is_pending(&self) -> bool {
        self.back_by.is_some() || self.is_awaited()
    }
}

impl Earlier {
    const fn new(stored: Option<Stored>, now: Timestamp) -> Self {
        Self { since: now, stored, remembered: None }
    }

    /// Returns the later of the two ends, because a failover is worse than a late alarm.
    fn ends_at(self, calendar: Calendar) -> Option<Timestamp> {
        self.stored.map(|stored| stored.at(calendar)).max(self.remembered)
    }
}

impl Wait {
    /// The grace period counts from each start of the agent, because the host may boot again.
    fn ends_at(self, grace: Option<Duration>) -> Timestamp {
        match (self.since, grace) {
            (Some(since), Some(grace)) => self.back_by.min(since + grace),
            _ => self.back_by,
        }
    }
}
