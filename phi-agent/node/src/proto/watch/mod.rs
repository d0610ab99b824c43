//! Holds all that this node knows as the observer of one member.
//!
//! `web1` observes `db1`, and must tell a dead `db1` from a lost heartbeat, a slow link or an
//! overloaded host. A [`Watch`] collects the evidence for that: when `db1` last gave a sign of
//! life, when it last answered, and which probes it has ignored.
//!
//! A watch sends nothing, and sees no other member. What it must know about others comes in as a
//! [`Case`]. The layer `detect` acts on it.
//!
//! | module | what it holds or decides |
//! |---|---|
//! | [`duty`], [`turns`] | why this node watches the member, and when it sends heartbeats to it |
//! | [`signs`] | the last signs of life, in each direction |
//! | [`probing`] | the probes since a heartbeat or an echo was late |
//! | [`schedule`] | when to probe, and when to accuse |
//! | [`accusing`] | this node's accusation, while it stands |
//! | [`lapses`], [`silences`] | whether the member often falls silent, and so gets more time |
//! | [`counts`], [`gauge`] | how many heartbeats the link loses, and whether that is normal |

mod accusing;
mod counts;
mod duty;
mod gauge;
mod lapses;
mod probing;
mod schedule;
mod signs;
mod silences;
mod turns;

use std::time::Duration;

use phi_core::{Detector, Heartbeat as Arrival, Timestamp};

use crate::proto::config::{Arrivals, Detection};
use crate::proto::io::Fault;
use crate::proto::stats::DropReason;
use crate::proto::timing;
use crate::wire::{Echo, Heartbeat, Interval, SentAt, Span};

pub(crate) use accusing::Accusing;
pub(crate) use counts::Counts;
pub(crate) use duty::Duty;
pub(crate) use gauge::{Gauge, Sighting};
pub(crate) use lapses::{Lapses, Silence, is_lapse};
pub(crate) use probing::{ProbeWait, Probing};
pub(crate) use schedule::{Case, PROBES_MIN, Schedule};
pub(crate) use signs::Signs;
pub(crate) use silences::Silences;
pub(crate) use turns::free_turn;

/// The shortest wait for the answer to a probe, and the whole wait if the round trip is unknown. A
/// live member needs this time to contradict a forged "port unreachable". A longer wait would delay
/// the report of each killed agent.
const ANSWER_WAIT_MIN: Duration = Duration::from_millis(50);

/// A heartbeat whose number is this far below the highest one counts as a duplicate, and not as
/// late. The φ detector could otherwise take a few such old copies for a restart of the member,
/// whose numbers begin again at 1.
const HEARTBEATS_BEHIND_FOR_DUPLICATE: u64 = 32;

/// The watch over one member.
#[derive(Clone, Debug)]
pub(crate) struct Watch {
    /// The interval that the member promises.
    pub(crate) interval: Interval,
    /// The detector. Only heartbeats of the member feed it.
    pub(crate) detector: Detector<Arrivals>,
    /// How its heartbeats arrive.
    pub(crate) counts: Counts,
    /// Round-trip time of the last heartbeat or probe that the member returned.
    pub(crate) rtt: Option<Duration>,
    /// The fault of the link, while the member is known to be alive.
    pub(crate) fault: Option<Fault>,
    pub(crate) signs: Signs,
    pub(crate) gauge: Gauge,
    pub(crate) lapses: Lapses,
    /// This node's own accusation.
    pub(crate) accusing: Option<Accusing>,
    /// The longest stall that the member declared.
    pub(crate) stall: Duration,
    /// How long its last answer took, with the time in its socket.
    answer_age: Duration,
    /// Why this node watches the member, and when it sends heartbeats to it.
    pub(crate) duty: Duty,
    /// A fault of the link that may be over soon, and when it was found.
    new_fault: Option<(Fault, Timestamp)>,
    /// The probes since a heartbeat or an echo was late. `None` while all is well.
    probing: Option<Probing>,
    /// Whether the next heartbeat to the member is the first one.
    is_hello_due: bool,
    /// Whether the member's table was different at its last heartbeat.
    is_table_different: bool,
    newest: Option<Newest>,
}

/// The newest heartbeat of the member, which this node returns to it.
#[derive(Clone, Copy, Debug)]
struct Newest {
    sent: SentAt,
    number: u64,
    arrived: Timestamp,
}

impl Watch {
    /// Creates an inactive watch. [`resume`](Self::resume) starts it.
    pub(crate) fn new(interval: Interval, detection: &Detection) -> Self {
        Self {
            interval,
            detector: detection.detector(interval),
            counts: Counts::default(),
            rtt: None,
            fault: None,
            signs: Signs::none_since(Timestamp::ORIGIN),
            gauge: Gauge::new(detection.normal_loss_ppm()),
            lapses: Lapses::default(),
            accusing: None,
            stall: Duration::ZERO,
            answer_age: Duration::ZERO,
            duty: Duty::default(),
            new_fault: None,
            probing: None,
            is_hello_due: true,
            is_table_different: false,
            newest: None,
        }
    }

    /// Starts the watch at `now`, or starts it again. The time before does not count.
    pub(crate) fn resume(&mut self, now: Timestamp) {
        // Only the member can withdraw the stall that it has declared, and it may be dead by now.
        let memory_from = now - timing::STALL_MEMORY.of(self.interval.get());
        if self.signs.last() < memory_from {
            self.stall = Duration::ZERO;
        }
        self.detector.resume(now);
        self.signs = Signs::none_since(now);
        (self.probing, self.accusing, self.new_fault) = (None, None, None);
        self.answer_age = Duration::ZERO;
        self.gauge.reset();
        self.duty.begin();
        self.is_hello_due = true;
    }

    /// Starts the watch again for a new process of the member, which numbers its heartbeats from 1.
    pub(crate) fn restart(&mut self, now: Timestamp) {
        self.detector.restart(now);
        self.newest = None;
        self.lapses = Lapses::default();
        self.gauge.forget_round_trip();
        self.resume(now);
    }

    /// Ends the watch. What it knows is kept, in case that it starts again.
    pub(crate) const fn end(&mut self) {
        self.duty.end();
        (self.probing, self.accusing) = (None, None);
    }

    /// Returns whether this is the first heartbeat to the member, and records that it was sent.
    pub(crate) const fn take_hello(&mut self) -> bool {
        std::mem::replace(&mut self.is_hello_due, false)
    }

    /// Returns whether this number is higher than that of all heartbeats so far.
    pub(crate) fn is_newer(&self, number: u64) -> bool {
        self.newest.is_none_or(|newest| number > newest.number)
    }

    /// Returns whether this number is far below the highest one. A detector could take such
    /// heartbeats for a restart, but a member that restarts has a new incarnation.
    fn is_old_copy(&self, number: u64) -> bool {
        self.newest.is_some_and(|newest| {
            newest.number.saturating_sub(number) >= HEARTBEATS_BEHIND_FOR_DUPLICATE
        })
    }

    /// Records a heartbeat. Without `sequence`, the detector does not see its number. If the member
    /// promises another interval than before, the detector rescales what it learnt.
    ///
    /// # Errors
    ///
    /// When the heartbeat is a duplicate or comes after newer ones. It is only counted then.
    pub(crate) fn record(
        &mut self,
        heartbeat: &Heartbeat,
        arrived: Timestamp,
        sequence: bool,
    ) -> Result<(), DropReason> {
        if heartbeat.hello && self.is_newer(heartbeat.number) {
            // The member has just started to watch this node: the gap before does not count.
            self.detector.restart(arrived);
        }
        // The number shows lost heartbeats, so that a gap is not taken for a long interval.
        let arrival = if sequence && self.is_old_copy(heartbeat.number) {
            Arrival::Duplicate
        } else if sequence {
            self.detector.heartbeat_seq(heartbeat.number, arrived)
        } else {
            self.detector.heartbeat(arrived)
        };
        self.counts.count(arrival);
        self.gauge.count(arrival, arrived);
        if arrival == Arrival::Duplicate {
            return Err(DropReason::Duplicate);
        }
        if arrival == Arrival::Late {
            return Err(DropReason::Late);
        }
        if heartbeat.interval != self.interval {
            self.detector.rescale(self.interval.get(), heartbeat.interval.get());
            self.interval = heartbeat.interval;
        }
        // A stall that has grown is newer than the last answer. The next one may be lost in a full
        // socket, so it counts as late until it comes.
        if heartbeat.stall.get() > self.stall {
            self.answer_age = self.answer_age.max(heartbeat.stall.get());
        }
        self.stall = heartbeat.stall.get();
        // The time of this heartbeat is echoed in the next heartbeat to the member.
        let Heartbeat { sent, number, .. } = *heartbeat;
        self.newest = Some(Newest { sent, number, arrived });
        Ok(())
    }

    /// Records that a datagram of the member itself arrived. Returns whether the member was silent
    /// for long, so that its view of others is old.
    pub(crate) fn record_life(&mut self, arrived: Timestamp) -> bool {
        let (silent_from, away) = match self.signs.life() {
            Some(life) => (life, timing::STALE_VIEW_SILENCE),
            None => (self.signs.since(), timing::STALE_VIEW_FIRST_SIGN),
        };
        self.end_silence(arrived);
        self.signs.record_life(arrived);
        self.note_sign(arrived);
        let silence = arrived - silent_from;
        silence >= away.of(self.interval.get())
    }

    /// Records that others had a sign of the member at `then`, and that it heard what they sent at
    /// `heard`.
    pub(crate) fn record_vouch(&mut self, then: Timestamp, heard: Option<Timestamp>) {
        self.end_silence(then);
        if self.signs.record_vouch(then, heard) {
            self.note_sign(then);
        }
    }

    /// Records that the silence since the last sign of life has ended `at` that time.
    pub(crate) fn end_silence(&mut self, at: Timestamp) {
        // Without an earlier sign, the member may not have known of this watch.
        if !self.signs.has_no_sign() {
            self.lapses.on_end(self.signs.last()..at);
        }
    }

    fn note_sign(&mut self, at: Timestamp) {
        if let Some(probing) = &mut self.probing {
            probing.note_sign(at);
        }
    }

    /// Records that the member heard what this node sent at `sent`. The answer arrived at
    /// `arrived`, and the member had held it back for `held`. Returns whether that is news.
    pub(crate) fn record_answer(
        &mut self,
        sent: Timestamp,
        held: Duration,
        arrived: Timestamp,
    ) -> bool {
        if !self.signs.record_heard(sent, arrived) {
            return false;
        }
        // The member may have kept the heartbeat for a while before it answered.
        let away = arrived - sent;
        (self.rtt, self.answer_age) = (Some(away.saturating_sub(held)), away);
        if let Some(probing) = &mut self.probing {
            probing.note_answer();
        }
        true
    }

    /// Records how long the member took to answer a Join. That may have waited in its socket, so it
    /// counts as a stall until the member declares its own.
    pub(crate) const fn record_handshake(&mut self, round_trip: Duration) {
        (self.rtt, self.stall, self.answer_age) = (Some(round_trip), round_trip, round_trip);
    }

    /// Returns how long the member may take to answer a probe that is sent now.
    pub(crate) fn answer_wait(&self) -> Duration {
        ANSWER_WAIT_MIN.max(self.rtt.unwrap_or_default().saturating_mul(2))
    }

    /// Returns when the newest heartbeat arrived since this node has been watching the member.
    #[must_use]
    pub(crate) fn last_heartbeat(&self) -> Option<Timestamp> {
        let arrived = self.newest.map(|newest| newest.arrived);
        arrived.filter(|arrived| *arrived >= self.signs.began())
    }

    /// Returns how far the member is behind with its datagrams, if that is an interval or more. It
    /// still sends its heartbeats then, but their echoes are late.
    pub(crate) fn backlog(&self) -> Duration {
        let interval = self.interval.get();
        // A stall is declared for a minute. If answers are prompt again, it was only a pause.
        let is_behind =
            self.stall >= interval && self.answer_age >= timing::LATE_ANSWER.of(interval);
        if is_behind { self.stall.min(timing::BACKLOG_MAX.of(interval)) } else { Duration::ZERO }
    }

    /// Returns whether the member may not know that it is a neighbour, and so owes no heartbeats.
    pub(crate) fn may_be_unaware(&self) -> bool {
        // Stalls of this node move `since`, so an overloaded node needs a more recent heartbeat.
        let is_unheard = self.last_heartbeat().is_none_or(|arrived| arrived < self.signs.since());
        is_unheard || self.is_table_different && !self.backlog().is_zero()
    }

    /// Returns when the heartbeat arrived that [`echo`](Self::echo) returns.
    pub(crate) fn echoed_arrival(&self) -> Option<Timestamp> {
        self.newest.map(|newest| newest.arrived)
    }

    /// Returns the newest heartbeat for the member, so that it knows that it is heard.
    pub(crate) fn echo(&self, now: Timestamp) -> Option<Echo> {
        self.newest.map(|newest| Echo { sent: newest.sent, held: Span::of(now - newest.arrived) })
    }

    /// Records whether the member's table differs from this node's. Returns whether it differs for
    /// the second time in a row.
    pub(crate) const fn note_table(&mut self, differs: bool) -> bool {
        std::mem::replace(&mut self.is_table_different, differs) && differs
    }

    /// Returns in which direction the link seems to be broken now.
    pub(crate) fn find_fault(&self, patience: Duration, now: Timestamp) -> Option<Fault> {
        let difference = timing::ONE_WAY_GAP_MIN.of(self.interval.get());
        self.signs.fault(self.fault, (patience, difference), now)
    }

    /// Records how the link seems to be now. Returns whether its fault has changed. A new fault
    /// must last: when a host is connected again, its signs come back one after the other.
    pub(crate) fn note_fault(&mut self, found: Option<Fault>, now: Timestamp) -> bool {
        let Some(fault) = found.filter(|_| found != self.fault) else {
            self.new_fault = None;
            return std::mem::replace(&mut self.fault, found) != found;
        };
        let (_, since) = *self.new_fault.insert(match self.new_fault {
            Some((before, since)) if before == fault => (before, since),
            _ => (fault, now),
        });
        let lasts = now >= since + timing::LINK_FAULT_WAIT.of(self.interval.get());
        if lasts {
            (self.fault, self.new_fault) = (found, None);
        }
        lasts
    }

    /// Credits a stall of this node to the member: what did not arrive meanwhile is not its fault.
    pub(crate) fn credit(&mut self, stall: Duration, now: Timestamp) {
        self.detector.resume((self.detector.last() + stall).min(now));
        self.signs.credit(stall, now);
    }

    /// Returns whether the member has been silent for longer than one late heartbeat explains.
    pub(crate) fn seems_silent(&self, now: Timestamp) -> bool {
        now - self.signs.last() > timing::ISOLATED_SILENCE.of(self.interval.get())
    }

    /// Returns whether the member should have shown by now that it hears this node.
    pub(crate) fn seems_deaf(&self, now: Timestamp) -> bool {
        now - self.signs.last_heard_us() > timing::ECHO_AGE_MAX.of(self.interval.get())
    }

    /// Returns whether the member has ignored so many probes that others take over its duties.
    pub(crate) fn is_unanswered(&self) -> bool {
        // A member that was never heard had no interval of silence before the first probe, but a
        // takeover has a cause already. Each round of takeovers waits for this.
        let least = if self.signs.has_no_sign() { PROBES_MIN / 2 } else { PROBES_MIN };
        self.probing.is_some_and(|probing| probing.since_sign() >= least)
    }

    /// Returns the state of the probes, if this node is probing the member.
    pub(crate) const fn probing(&self) -> Option<&Probing> {
        self.probing.as_ref()
    }

    /// Returns the state of the probes, and begins probing if this node was not doing so.
    pub(crate) fn doubt(&mut self, now: Timestamp) -> &mut Probing {
        self.probing.get_or_insert_with(|| Probing::new(now))
    }

    /// Stops probing the member.
    pub(crate) const fn trust(&mut self) {
        self.probing = None;
    }
}
