//! Lets the witnesses of an absent member take turns at its ports.
//!
//! While the agent of `web2` is absent, a few members, its *witnesses*, check whether its services
//! still run. Each connects to a port of `web2` only every 10 s, to stay below a firewall's rate
//! limit. If all did so at the same moment, a port that closes could go unnoticed for 10 s. So each
//! witness has its own offset within that pause, counted from when `web2` became absent.

use std::time::Duration;

use phi_core::Timestamp;

use super::port_check::PAUSE;

/// How far a connect may be from its turn and still be on time. Each connect is a little late, and
/// correcting that each time would use up the few early connects that the rate limit allows.
const TURN_TOLERANCE: Duration = Duration::from_millis(250);

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct PortSchedule {
    /// How long after the start of the absence this witness has its first turn.
    offset: Duration,
}

impl PortSchedule {
    /// Makes this witness the one with this `rank` among `count`.
    pub(super) fn set_rank(&mut self, rank: usize, count: usize) {
        let [rank, count] = [rank, count].map(|number| u32::try_from(number).unwrap_or(u32::MAX));
        self.offset = PAUSE * rank / count.max(1);
    }

    /// Returns the first turn of this witness, or `now` if that has passed.
    pub(super) fn first_turn(&self, absent_for: Duration, now: Timestamp) -> Timestamp {
        now + self.offset.saturating_sub(absent_for)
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
        let phase = (absent_for + PAUSE * 2).saturating_sub(self.offset + TURN_TOLERANCE);
        let into_pause = u64::try_from(phase.as_nanos() % PAUSE.as_nanos()).ok()?;
        let turn = now + PAUSE - (Duration::from_nanos(into_pause) + TURN_TOLERANCE);
        let pause = turn - last;
        let is_out_of_turn = pause > TURN_TOLERANCE && pause + TURN_TOLERANCE < PAUSE;
        is_out_of_turn.then_some(turn)
    }
}
