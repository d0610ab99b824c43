//! The detector of one peer: records heartbeats, computes φ and deadlines.

use core::time::Duration;

use crate::heartbeat::Heartbeat;
use crate::model::Model;
use crate::model::calibrated::Calibrated;
use crate::model::responsive::{Responsive, SHORTEST_INTERVALS};
use crate::phi::{Phi, Threshold};
use crate::sequence::{Arrival, LOW_NUMBERS, Sequence};
use crate::time::{Nanos, Timestamp};

/// Only a lower number can be among the first ones of a life.
const EARLY_NUMBERS: u64 = 32;

/// The φ accrual detector of one peer. It reads no clock, and it fits into firmware.
///
/// The model `M` decides how suspicious a silence is. Use [`Responsive`] or [`Calibrated`], unless
/// you bring thresholds from [another system](crate::ported), or a [model of your
/// own](crate::model::Model). If your clock wraps, use [`TickClock`](crate::TickClock).
///
/// ```
/// # use core::time::Duration;
/// use phi_core::{Calibrated, Detector, Heartbeat, Threshold, Timestamp};
///
/// let second = |s: u64| Timestamp::from_nanos(s * 1_000_000_000); // on your own clock
/// let model = Calibrated::new(Duration::from_secs(1))?; // one heartbeat per second
/// let mut peer = Detector::new(model, second(0)); // expected from now on
///
/// assert_eq!(peer.heartbeat_seq(7, second(1)), Heartbeat::First);
/// assert_eq!(peer.heartbeat_seq(8, second(2)), Heartbeat::Recorded { lost: 0 });
/// assert!(peer.phi(second(3)) < peer.phi(second(10)));
///
/// // Instead of asking again and again, set a timer: φ reaches 3 then, if the peer stays silent.
/// let deadline = peer.deadline(Threshold::new(3.0)?);
/// assert!(deadline > second(3) && deadline < second(10));
/// # Ok::<(), phi_core::ConfigError>(())
/// ```
#[derive(Clone, Debug)]
#[repr(C)] // a model at offset 0 takes fewer instructions to reach
pub struct Detector<M = Calibrated> {
    model: M,
    /// When the silence began.
    last: Timestamp,
    numbers: Sequence,
    silence: Silence,
}

/// What the time since `last` means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Silence {
    /// It began with a heartbeat. The next heartbeat ends an interval to learn.
    Interval,
    /// It began with a heartbeat and contains a credited pause.
    Credited,
    /// It did not begin with a heartbeat.
    Resumed,
    /// It began with an old number, from a peer that may count from the beginning again.
    Restarting {
        /// The lower half of that number.
        number: u32,
        /// How many rising numbers have come at the pace of heartbeats.
        paced: u8,
    },
}

impl<M: Model> Detector<M> {
    /// Creates a detector for a peer that should send heartbeats from `now` on. If it never does, φ
    /// rises as it does after a heartbeat.
    #[must_use]
    pub const fn new(model: M, now: Timestamp) -> Self {
        Self { model, last: now, numbers: Sequence::new(), silence: Silence::Resumed }
    }

    /// Records a heartbeat without a number that arrived at `now`. The caller must reject
    /// duplicates and late heartbeats, because the time alone does not show them.
    ///
    /// **Pass only regular heartbeats, not every message.** A detector learns each gap, so a burst
    /// can push its timeout below the promised interval. The next idle time then looks like a
    /// crash. If any message counts as a heartbeat, use [`Peers`](crate::Peers), which does not
    /// learn bursts. Without `std`, use `Detector<Responsive>` and its [`down_at`](Self::down_at),
    /// which waits at least 3 intervals.
    #[inline]
    pub fn heartbeat(&mut self, now: Timestamp) -> Heartbeat {
        if self.is_common_path(now) {
            return self.learn(now, 0);
        }
        self.record(now, 0)
    }

    /// Records the heartbeat with the number `seq` that arrived at `now`.
    ///
    /// Duplicates and late heartbeats are not learnt, and do not end the silence. So they cannot
    /// make a dead peer look alive, unless they look like a restart, as follows.
    ///
    /// The numbers may start anywhere, and must grow by 1. If the peer counts from the beginning
    /// again, this is noticed at the third heartbeat whose number is at least 32 below the highest
    /// one. That is [`Heartbeat::Restarted`]. A peer that restarts within its first 32 heartbeats
    /// can look silent for up to 32 more. If you know of a restart, call
    /// [`restart`](Self::restart).
    ///
    /// With [`Responsive`], a peer that is not [down](Self::down_at) gets the time to prove its
    /// restart. An old 0 or 1 begins a new silence, although it is not accepted, and so does a
    /// number below 32 that is at least 32 below the highest. So do numbers after it that rise by
    /// about 1 in each interval. The third is a restart if they come at least half an interval
    /// apart.
    ///
    /// Copies of a peer's first heartbeats can look the same. Each then costs one interval that is
    /// not learnt. If three pass for a restart, the numbers between them and the next new one count
    /// as [lost](Self::lost).
    #[inline]
    pub fn heartbeat_seq(&mut self, seq: u64, now: Timestamp) -> Heartbeat {
        if self.numbers.is_next(seq) && self.is_common_path(now) {
            self.numbers.record_next();
            return self.learn(now, 0);
        }
        self.record_numbered(seq, now, Self::on_old_number)
    }

    /// Starts a new silence at `now`. The next heartbeat then ends no interval to learn.
    ///
    /// Use this after an absence of the peer or the observer, which says nothing about the rhythm.
    /// If `now` is before the last heartbeat, the silence still starts at that heartbeat.
    pub fn resume(&mut self, now: Timestamp) {
        self.last = self.last.max(now);
        // Otherwise each copy of an old number could begin another silence.
        if !matches!(self.silence, Silence::Restarting { .. }) {
            self.silence = Silence::Resumed;
        }
    }

    /// Prepares for a peer that restarted at `now` and counts its heartbeats from the beginning.
    ///
    /// Use this if you know of the restart before its first heartbeats arrive. It forgets the
    /// heartbeat numbers and the losses, keeps what was learnt, and calls [`resume`](Self::resume).
    pub fn restart(&mut self, now: Timestamp) {
        (self.numbers, self.silence) = (Sequence::new(), Silence::Resumed);
        self.resume(now);
    }

    /// Credits a pause of the observer that ended by `now`. It could hear no heartbeat in that
    /// time.
    ///
    /// Deadlines move by `pause`, but not by more than the silence so far. The interval is learnt
    /// without the pause, or not at all if heartbeats were lost in it, because some may have been
    /// sent during the pause.
    ///
    /// # When to credit a pause
    ///
    /// - The process slept, and the kernel stamps arrivals: credit nothing, because the kernel
    ///   listened. Record the waiting heartbeats with their times.
    /// - The host slept, so nothing listened: record the heartbeats from before the pause, credit
    ///   the pause, then record the later ones.
    /// - Arrivals are stamped when they are read: call [`resume`](Self::resume) before each waiting
    ///   heartbeat and once after the last. Their times say nothing about the rhythm.
    ///
    /// The pause is assumed to begin with the silence. So a heartbeat with a time before the last
    /// one plus the pause is [`Backwards`](Heartbeat::Backwards).
    pub fn pause(&mut self, pause: Duration, now: Timestamp) {
        let credited = self.last.saturating_add(pause).min(now);
        if credited <= self.last {
            return;
        }
        self.last = credited;
        if self.silence == Silence::Interval {
            self.silence = Silence::Credited;
        }
    }

    /// Adapts to a peer that changes its interval from `from` to `to`: scales what was learnt
    /// and the parameters of the model, within their ranges. If `from` or `to` is zero, nothing
    /// changes.
    pub fn rescale(&mut self, from: Duration, to: Duration) {
        self.model.rescale(from.into(), to.into());
    }

    /// Returns true on the common path: in order, with no pause or resume to apply.
    /// This path is short enough to be inlined into the caller.
    #[inline]
    fn is_common_path(&self, now: Timestamp) -> bool {
        now >= self.last && matches!(self.silence, Silence::Interval)
    }

    /// Passes the interval that a heartbeat ends to the model.
    #[inline]
    fn learn(&mut self, now: Timestamp, lost: u64) -> Heartbeat {
        let interval = now.saturating_since(self.last);
        self.last = now;
        self.model.record(interval, lost.saturating_add(1));
        Heartbeat::Recorded { lost }
    }

    /// Returns `old`, unless the old number `seq` proves the restart of a peer that is up.
    #[cold]
    fn on_old_number(&mut self, seq: u64, now: Timestamp, old: Heartbeat) -> Heartbeat {
        let Some(interval) = self.model.preset_interval() else { return old };
        let is_down =
            now >= self.suspicious_from(interval) && self.phi(now).reaches(Threshold::PRESET);
        if is_down || !self.fits_new_life(seq, now, interval) {
            return old;
        }
        if !self.try_await_restart(seq, now, interval) {
            return old;
        }
        if !matches!(self.silence, Silence::Restarting { paced: LOW_NUMBERS.., .. }) {
            return old;
        }
        self.restart(now);
        self.numbers.record(seq);
        self.silence = Silence::Interval;
        Heartbeat::Restarted
    }

    /// Returns whether a peer that has just restarted can have counted up to `seq` by `now`.
    /// A higher number is a copy, which must neither stop the learning nor hide the real numbers.
    fn fits_new_life(&self, seq: u64, now: Timestamp, interval: Nanos) -> bool {
        let Silence::Restarting { number, .. } = self.silence else { return seq < EARLY_NUMBERS };
        let intervals = now.saturating_since(self.last).get() / interval.get().max(1);
        // One more for the interval that has begun, and one for jitter.
        seq.saturating_sub(number.into()) <= intervals.saturating_add(2)
    }

    /// Begins a new silence if the old number `seq` can be part of a restart. Returns whether it
    /// does. The numbers must rise, so repeated copies cannot keep a dead peer up.
    #[expect(clippy::cast_possible_truncation, reason = "the lower half shows the order")]
    pub(crate) fn try_await_restart(&mut self, seq: u64, now: Timestamp, interval: Nanos) -> bool {
        let number = seq as u32;
        let paced = match self.silence {
            Silence::Restarting { number: before, .. } if number <= before => return false,
            // A queue releases its copies at once, and a live peer sends one in each interval.
            Silence::Restarting { paced, .. } => {
                let is_paced = now.saturating_since(self.last).get() >= interval.get() / 2;
                paced.saturating_add(is_paced.into())
            }
            _ if !self.numbers.may_be_restart(seq) => return false,
            Silence::Interval | Silence::Credited | Silence::Resumed => 1,
        };
        self.last = self.last.max(now);
        self.silence = Silence::Restarting { number, paced };
        true
    }

    /// Returns when the shortest silence of a preset with this `interval` ends.
    fn suspicious_from(&self, interval: Nanos) -> Timestamp {
        self.last.saturating_add(Duration::from(interval).saturating_mul(SHORTEST_INTERVALS))
    }

    /// Records any heartbeat with a number. `on_old` decides about one that is late or a duplicate.
    #[inline(never)]
    fn record_numbered(
        &mut self,
        seq: u64,
        now: Timestamp,
        on_old: impl FnOnce(&mut Self, u64, Timestamp, Heartbeat) -> Heartbeat,
    ) -> Heartbeat {
        let before = self.numbers.clone();
        let heartbeat = match self.numbers.record(seq) {
            Arrival::New { skipped } => self.record(now, skipped),
            Arrival::Restarted => self.begin(now, Heartbeat::Restarted),
            Arrival::Late => return on_old(self, seq, now, Heartbeat::Late),
            Arrival::Duplicate => return on_old(self, seq, now, Heartbeat::Duplicate),
        };
        if heartbeat == Heartbeat::Backwards {
            // This heartbeat ends no interval, so the next interval must include its number.
            self.numbers = before;
        }
        heartbeat
    }

    /// Records any new heartbeat.
    #[inline(never)]
    fn record(&mut self, now: Timestamp, lost: u64) -> Heartbeat {
        match self.silence {
            Silence::Resumed | Silence::Restarting { .. } => self.begin(now, Heartbeat::First),
            Silence::Credited if lost > 0 => self.begin(now, Heartbeat::First),
            Silence::Interval | Silence::Credited if now < self.last => Heartbeat::Backwards,
            Silence::Interval | Silence::Credited => {
                self.silence = Silence::Interval;
                self.learn(now, lost)
            }
        }
    }

    /// Begins a new silence with a heartbeat that ended no interval.
    fn begin(&mut self, now: Timestamp, heartbeat: Heartbeat) -> Heartbeat {
        if now < self.last {
            return Heartbeat::Backwards;
        }
        (self.last, self.silence) = (now, Silence::Interval);
        heartbeat
    }

    /// Returns φ at `now`. For a time before the last heartbeat, the result is φ at that heartbeat,
    /// which can be above 0.
    #[must_use]
    #[inline]
    pub fn phi(&self, now: Timestamp) -> Phi {
        self.model.phi(now.saturating_since(self.last))
    }

    /// Returns the first time at which φ reaches `threshold` if no heartbeat arrives.
    ///
    /// The result is exact: φ reaches the threshold then, and not 1 ns earlier. A low threshold may
    /// be reached as soon as the last heartbeat arrives. Returns [`Timestamp::MAX`] if the deadline
    /// is beyond the end of time.
    #[must_use]
    pub fn deadline(&self, threshold: Threshold) -> Timestamp {
        self.last.saturating_add(self.model.timeout(threshold).unwrap_or(Nanos::MAX))
    }

    /// Returns the silence so far, without credited pauses. It is zero for a time before the last
    /// heartbeat.
    #[must_use]
    pub fn elapsed(&self, now: Timestamp) -> Duration {
        now.saturating_since(self.last).into()
    }

    /// Returns the start of the silence: the last heartbeat, or a later [`resume`](Self::resume),
    /// plus the pauses credited since.
    #[must_use]
    pub const fn last(&self) -> Timestamp {
        self.last
    }

    /// Returns the mean interval that φ is computed with.
    #[must_use]
    pub fn mean(&self) -> Duration {
        self.model.mean().into()
    }

    /// Returns the standard deviation of the intervals, as defined by [`Model::std_dev`].
    #[must_use]
    pub fn std_dev(&self) -> Duration {
        self.model.std_dev().into()
    }

    /// Returns the number of intervals behind the mean and the standard deviation.
    #[must_use]
    pub fn samples(&self) -> usize {
        self.model.samples()
    }

    /// Returns the number of lost heartbeats, as far as their numbers show, at most 2³² − 1.
    #[must_use]
    pub const fn lost(&self) -> u32 {
        self.numbers.lost()
    }

    /// Returns the model.
    #[must_use]
    pub const fn model(&self) -> &M {
        &self.model
    }

    /// Returns the model for changes. A change can move deadlines that were computed before.
    pub const fn model_mut(&mut self) -> &mut M {
        &mut self.model
    }

    /// Returns the model with all that it has learnt.
    #[must_use]
    pub fn into_model(self) -> M {
        self.model
    }
}

impl Detector<Responsive> {
    /// Returns when the peer is down by the rule of `Peers::responsive`, if no heartbeat arrives:
    /// when φ reaches 4, but not within 3 intervals.
    ///
    /// Unlike `Peers`, a detector learns from every silence. Call [`resume`](Self::resume) before
    /// the heartbeat that ends an outage, or a crash loop teaches it to wait. `Peers` does
    /// that if the peer was down, and silent for more than 10 intervals.
    ///
    /// A peer that is up stays up when it restarts its [numbers](Self::heartbeat_seq) at 0 or 1.
    /// If it is already down, and its last life had fewer than 32 heartbeats, it comes up later
    /// than with `Peers`: only when it has passed its old numbers. If it restarts at 32 or above,
    /// only `Peers` gives it more time to prove that.
    #[must_use]
    pub fn down_at(&self) -> Timestamp {
        self.deadline(Threshold::PRESET).max(self.suspicious_from(self.model.interval()))
    }
}

/// What `Peers` needs.
#[cfg(feature = "std")]
impl<M: Model> Detector<M> {
    /// Records a heartbeat if it takes the common path. Returns whether it does.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "its only caller has made some of these checks")]
    pub(crate) fn try_next(&mut self, seq: Option<u64>, now: Timestamp) -> bool {
        match seq {
            _ if !self.is_common_path(now) => return false,
            Some(seq) if !self.numbers.is_next(seq) => return false,
            Some(_) => self.numbers.record_next(),
            None => {}
        }
        self.learn(now, 0).is_accepted()
    }

    /// Begins a new silence on the common path, and learns nothing. Returns whether it does.
    #[inline]
    pub(crate) fn try_skip(&mut self, now: Timestamp) -> bool {
        let is_common = self.is_common_path(now);
        if is_common {
            self.last = now;
        }
        is_common
    }

    /// Records a heartbeat whose time of arrival is uncertain, in favour of the peer: the old
    /// silence ends at `earliest`, and the new one begins at `latest`.
    pub(crate) fn heartbeat_between(
        &mut self,
        seq: Option<u64>,
        earliest: Timestamp,
        latest: Timestamp,
    ) -> Heartbeat {
        let heartbeat = match seq {
            // `Peers` has its own settings for when a peer is down.
            Some(seq) => self.record_numbered(seq, earliest, |_, _, _, old| old),
            None => self.record(earliest, 0),
        };
        if heartbeat.is_accepted() {
            self.last = latest;
        }
        heartbeat
    }

    /// Starts a new silence at `now`, although that is before the last heartbeat.
    pub(crate) const fn rewind(&mut self, now: Timestamp) {
        self.last = now;
        self.silence = Silence::Resumed;
    }

    /// Returns whether `seq` is higher than all numbers before.
    pub(crate) fn is_new(&self, seq: u64) -> bool {
        self.numbers.highest().is_none_or(|highest| seq > highest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: only heartbeats that end an ordinary interval take the common path.
    #[test]
    fn only_ordinary_heartbeats_take_the_common_path() {
        let second = |s: u64| Timestamp::from_nanos(s * 1_000_000_000);
        let model = Calibrated::new(Duration::from_secs(1)).expect("legal");
        let mut peer = Detector::new(model, second(1));
        assert!(!peer.is_common_path(second(2)), "the first heartbeat ends no interval");
        let _ = peer.heartbeat(second(2));
        assert!(peer.is_common_path(second(3)) && peer.is_common_path(second(2)));
        assert!(!peer.is_common_path(second(1)), "it is older than the last one");
        peer.resume(second(2));
        assert!(!peer.is_common_path(second(3)), "it ends a resumed silence");
    }
}
