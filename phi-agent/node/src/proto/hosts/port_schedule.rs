//! When a witness connects to an open port of an absent member again.
//!
//! `ufw limit` rejects the sixth connection in 30 s, which would look like a closed port, and lock
//! this host out. So each witness pauses for 10 s, and the witnesses take turns. Only two pauses in
//! 30 s may be shorter. Six connections then span three full pauses, and more.

use std::time::Duration;

use phi_core::Timestamp;

/// The usual pause after a port has answered.
pub(super) const PAUSE: Duration = Duration::from_secs(10);
/// The window of the rate limit, with a margin.
const WINDOW: Duration = Duration::from_secs(32);
/// Each connect is a little late. One that is so close to its turn counts as on time.
const TOLERANCE: Duration = Duration::from_millis(250);

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct PortSchedule {
    /// How long after the start of the absence this witness has its first turn.
    offset: Duration,
    /// From when a pause may be cut short to get into turn, …
    may_shift_at: Timestamp,
    /// … and to answer another witness.
    may_recheck_at: Timestamp,
}

impl PortSchedule {
    /// Makes this witness the one with this `rank` among `count`.
    pub(super) fn set_rank(&mut self, rank: usize, count: usize) {
        let [rank, count] = [rank, count].map(|number| u32::try_from(number).unwrap_or(u32::MAX));
        self.offset = PAUSE * rank / count.max(1);
    }

    /// Returns when to connect early, if the `last` connect was out of turn. At `now`, the member
    /// has been `absent_for` some time, which is about the same for all witnesses.
    pub(super) fn shift_at(
        &self,
        last: Timestamp,
        absent_for: Duration,
        now: Timestamp,
    ) -> Option<Timestamp> {
        // A turn that has only just passed is the one that this node has woken up for.
        let phase = (absent_for + PAUSE * 2).saturating_sub(self.offset + TOLERANCE);
        let into_pause = u64::try_from(phase.as_nanos() % PAUSE.as_nanos()).ok()?;
        let turn =
            now.saturating_add(PAUSE).saturating_sub(Duration::from_nanos(into_pause) + TOLERANCE);
        let pause = Duration::from(turn.saturating_since(last));
        let is_out_of_turn = pause > TOLERANCE && pause + TOLERANCE < PAUSE;
        (is_out_of_turn && turn >= self.may_shift_at).then_some(turn)
    }

    pub(super) fn on_shift(&mut self, now: Timestamp) {
        self.may_shift_at = now.saturating_add(WINDOW);
    }

    /// Returns whether the ports may be checked out of turn now, and counts that.
    pub(super) fn take_recheck(&mut self, now: Timestamp) -> bool {
        crate::proto::timing::may_again(&mut self.may_recheck_at, WINDOW, now)
    }
}
