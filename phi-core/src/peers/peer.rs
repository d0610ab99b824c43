//! One peer: when it changes, and when to look at it next.
//!
//! A silence is measured up to the [horizon](super::pauses), not up to now.

use super::absence::Absence;
use super::config::Config;
use super::recount::Recount;
use super::timers::NEVER;
use crate::detector::Detector;
use crate::model::Model;
use crate::model::responsive::Responsive;
use crate::phi::Phi;
use crate::time::{Nanos, Timestamp};

/// A peer is forgotten after this many times the longest silence.
const FORGOTTEN_AFTER: u64 = 100;

/// Two times are the same if they differ by at most an interval divided by this. A stored
/// time comes out slightly different each time it is converted to an `Instant`.
const SAME_TIME_PARTS: u64 = 1_000;

/// What the caller knows about a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    /// It is expected, but has not spoken yet.
    Awaited,
    Up,
    Down,
}

/// What a peer's heartbeats have shown, without any poll.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Contact {
    Unheard,
    Heard,
    /// It was down before any report, and has sent too few heartbeats since.
    Recovering,
}

/// One heartbeat.
#[derive(Clone, Copy, Debug)]
pub(super) struct Beat {
    pub(super) seq: Option<u64>,
    /// When it arrived.
    pub(super) at: Timestamp,
    /// When the silence after it begins, which can be later.
    pub(super) since: Timestamp,
    /// Whether the caller gave the time of arrival.
    pub(super) is_stamped: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Peer {
    /// Learns from the times of arrival. Its last time is when the peer was last heard.
    detector: Detector<Responsive>,
    /// When the silence began.
    since: Timestamp,
    /// The end of the last interval that was learnt.
    learnt: Timestamp,
    contact: Contact,
    interval: Nanos,
    /// The shortest silence, at this peer's interval.
    shortest: Nanos,
    /// A longer gap is clearly late. Each heartbeat needs this, so it is computed only once.
    punctual_max: Nanos,
    recount: Recount,
    /// The last silence that ended clearly late.
    absence: Absence,
    /// Whether the caller has said that the peer is down, since its last heartbeat.
    is_marked_down: bool,
    state: State,
    /// How many heartbeats came in a row, unless the peer is up.
    in_a_row: u32,
    /// When the last of them arrived.
    counted: Timestamp,
    /// Whether the peer is kept however long it is silent.
    pub(super) is_expected: bool,
}

impl Peer {
    /// Creates a peer that should send heartbeats from `now` on.
    pub(super) fn new(now: Timestamp, config: &Config) -> Self {
        Self {
            detector: Detector::new(Responsive::around(config.model()), Timestamp::ORIGIN),
            since: now,
            learnt: now,
            contact: Contact::Unheard,
            interval: config.interval,
            shortest: config.shortest,
            punctual_max: punctual_max(config.interval),
            recount: Recount::default(),
            absence: Absence::default(),
            is_marked_down: false,
            state: State::Awaited,
            in_a_row: 0,
            counted: now,
            is_expected: false,
        }
    }

    /// Moves the start to `to`, if the peer was added at or after `from` and has not spoken.
    pub(super) fn postpone(&mut self, from: Timestamp, to: Timestamp) {
        if self.contact == Contact::Unheard && self.since >= from {
            self.since = self.since.max(to);
        }
    }

    /// Records a heartbeat on the common path: the next one of a peer that is up, and not clearly
    /// late. Returns false, and does nothing, for any other.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "with two types of key, it would become a call")]
    pub(super) fn try_heartbeat(&mut self, beat: Beat) -> bool {
        if (self.state != State::Up && !self.is_clearly_up(beat.since))
            || beat.at < self.detector.last()
            || self.is_clearly_late(beat.at)
        {
            return false;
        }
        if self.is_in_burst(beat) {
            return self.try_burst(beat.at, beat.since);
        }
        let is_next = self.detector.try_next(beat.seq, beat.at);
        if is_next {
            (self.since, self.learnt) = (beat.since, beat.at);
            self.end_recount(beat);
        }
        is_next
    }

    /// Returns true if the peer is up at `now` whatever its φ, even if no poll has reported it.
    #[inline]
    pub(super) fn is_clearly_up(&self, now: Timestamp) -> bool {
        let is_trusted = match self.state {
            State::Awaited => self.in_a_row > 0 && !self.is_recovering(),
            State::Up => true,
            State::Down => false,
        };
        is_trusted && !self.is_marked_down && now < self.suspicious_from()
    }

    /// Records any heartbeat.
    pub(super) fn heartbeat(&mut self, beat: Beat, horizon: Timestamp, config: &Config) {
        let is_late = self.is_late(horizon, config);
        let before = if is_late { 0 } else { self.in_a_row };
        let counts = before == 0 || self.extends_streak(beat.at);
        let in_a_row = before.saturating_add(counts.into());
        let absence = Absence::new(self.heard(), beat.at, beat.is_stamped, self.interval);
        let was_absent = self.is_clearly_late(beat.at);
        if is_late && !config.learns_outages && absence.is_outage(&self.absence, self.interval) {
            self.skip_silence();
        }
        if self.try_accept(beat, horizon) {
            self.is_marked_down = false;
            self.end_recount(beat);
            if self.state != State::Up && counts {
                (self.in_a_row, self.counted) = (in_a_row, beat.at);
            }
            let was_down = self.state == State::Awaited && (is_late || self.is_recovering());
            let is_recovering = was_down && in_a_row < config.trust_after;
            self.contact = if is_recovering { Contact::Recovering } else { Contact::Heard };
        } else if let Some(seq) = beat.seq.filter(|_| self.state != State::Down && !is_late) {
            self.on_old_number(seq, beat);
        }
        // A mere copy has not ended the absence.
        if was_absent && self.detector.last() == beat.at {
            self.absence = absence;
        }
    }

    /// Returns whether a message counts as one more heartbeat in a row.
    ///
    /// A bad connection delivers what it has queued at once, with or without numbers. So a burst
    /// counts once in each interval.
    fn extends_streak(&self, at: Timestamp) -> bool {
        !self.follows_closely(at) || at.saturating_since(self.counted) >= self.interval
    }

    /// Returns whether the caller passes the time of the last heartbeat again, as a monitor does
    /// that reads it from a table.
    ///
    /// The comparison is with the last time that was accepted, so a backlog of messages that are
    /// very close together still advances.
    #[inline]
    pub(super) fn is_repeat(&self, beat: Beat) -> bool {
        let has_waited = beat.at < beat.since;
        let is_same = |heard: Timestamp| {
            heard.as_nanos().abs_diff(beat.at.as_nanos()) <= self.interval.get() / SAME_TIME_PARTS
        };
        has_waited && beat.seq.is_none() && self.heard().is_some_and(is_same)
    }

    /// Returns whether a heartbeat that arrived `at` is too old to show that the peer lives `now`.
    pub(super) fn is_stale(&self, at: Timestamp, now: Timestamp, config: &Config) -> bool {
        // Most heartbeats have not waited, and are spared the division.
        at < now && now.saturating_since(at) > config.longest_at(self.interval)
    }

    /// Returns the state that a stale heartbeat must not change.
    pub(super) fn state_to_keep(&self, horizon: Timestamp, config: &Config) -> State {
        // Until the caller is told otherwise, the heartbeat can be a part of its own backlog.
        if self.state == State::Up && !self.is_marked_down {
            return State::Up;
        }
        if self.is_recovering() { State::Down } else { self.state_at(horizon, config) }
    }

    /// Records a stale heartbeat, and leaves the peer in `state`.
    ///
    /// Unless the peer is down, its silence begins again, because newer heartbeats may still wait.
    pub(super) fn stale_heartbeat(
        &mut self,
        beat: Beat,
        state: State,
        horizon: Timestamp,
        config: &Config,
    ) {
        let Self { since, in_a_row, contact, is_marked_down, .. } = *self;
        self.heartbeat(beat, horizon, config);
        match state {
            State::Up => {}
            State::Awaited => self.in_a_row = in_a_row,
            State::Down => (self.since, self.in_a_row) = (since, in_a_row),
        }
        if contact != Contact::Unheard {
            self.contact = contact; // a stale heartbeat neither starts nor ends a recovery
        }
        if is_marked_down {
            self.mark_down();
        }
    }

    /// Returns whether the peer has heartbeats towards an `Up`, but all are stale at `now`.
    pub(super) fn has_stale_streak(&self, now: Timestamp, config: &Config) -> bool {
        self.in_a_row > 0 && self.is_stale(self.detector.last(), now, config)
    }

    /// Stops counting the heartbeats so far towards an `Up`.
    pub(super) const fn end_streak(&mut self) {
        self.in_a_row = 0;
    }

    /// Handles a last heartbeat from before the caller's `start`, such as a saved one.
    pub(super) fn apply_start(&mut self, start: Timestamp) {
        if self.is_clearly_late(start) {
            // The caller did not run, so this silence says nothing about the peer's rhythm.
            self.skip_silence();
        }
    }

    /// Records a heartbeat that is part of a burst, is new, or proves a restart. Returns false for
    /// any other.
    fn try_accept(&mut self, beat: Beat, horizon: Timestamp) -> bool {
        if self.is_in_burst(beat) && self.try_burst(beat.at, beat.since) {
            return true;
        }
        let old_number = beat.seq.filter(|seq| !self.detector.is_new(*seq));
        if old_number.is_some_and(|seq| self.recount.record(seq, beat.at, self.interval)) {
            self.mark_restarted();
        }
        self.try_learn(beat, horizon)
    }

    /// Notes an accepted heartbeat. Only one with a number shows that the old numbers were copies.
    #[inline]
    const fn end_recount(&mut self, beat: Beat) {
        if beat.seq.is_some() {
            self.recount.clear();
        }
    }

    /// Takes back a time of arrival that `beat` shows to be in the future. Returns whether it does.
    ///
    /// Such a time ends an absence that never was: a new heartbeat arrives in the middle of it,
    /// and the caller's clock has not reached its end either.
    pub(super) fn try_rewind(&mut self, beat: Beat) -> bool {
        let is_new = beat.seq.is_none_or(|seq| self.detector.is_new(seq));
        let is_refuted = is_new && self.absence.is_refuted_by(beat.since, self.interval);
        if is_refuted {
            self.detector.rewind(beat.at);
            self.since = beat.since;
            self.absence = Absence::default();
            self.counted = Timestamp::ORIGIN; // `beat` is no part of a burst with the wrong one
        }
        is_refuted
    }

    /// Makes the peer late until its next heartbeat.
    pub(super) fn mark_down(&mut self) {
        self.is_marked_down = true;
        // This also keeps the next heartbeat off the common path, which would not clear the mark.
        self.skip_silence();
    }

    /// Accepts any number next, and does not learn the current silence.
    pub(super) fn mark_restarted(&mut self) {
        self.detector.restart(self.detector.last());
        self.recount.clear();
    }

    /// Keeps the current silence from being learnt.
    fn skip_silence(&mut self) {
        self.detector.resume(self.detector.last());
    }

    /// Returns whether a message has no number, and follows the last one within half an interval.
    #[inline]
    const fn is_in_burst(&self, beat: Beat) -> bool {
        beat.seq.is_none() && self.follows_closely(beat.at)
    }

    #[inline]
    const fn follows_closely(&self, at: Timestamp) -> bool {
        self.gap(at).get() < self.interval.get() / 2
    }

    #[inline]
    const fn is_clearly_late(&self, at: Timestamp) -> bool {
        self.gap(at).get() > self.punctual_max.get()
    }

    #[inline]
    const fn gap(&self, at: Timestamp) -> Nanos {
        at.saturating_since(self.detector.last())
    }

    /// Records a message of a burst. Returns whether it ends the silence.
    ///
    /// Many short gaps would outweigh the few long ones that decide the timeout. So a burst is
    /// learnt as one punctual heartbeat in each interval.
    #[inline(never)] // so that regular heartbeats stay short
    fn try_burst(&mut self, at: Timestamp, since: Timestamp) -> bool {
        let beat = Beat { seq: None, at, since, is_stamped: true };
        if self.is_repeat(beat) || !self.detector.try_skip(at) {
            return false;
        }
        self.since = since;
        if at.saturating_since(self.learnt) >= self.interval {
            self.detector.model_mut().record(self.interval, 1);
            self.learnt = self.learnt.saturating_add(self.interval);
        }
        true
    }

    /// Passes a heartbeat to the detector. Returns whether it ends the silence.
    fn try_learn(&mut self, beat: Beat, horizon: Timestamp) -> bool {
        let arrival = self.arrival(beat.at, horizon);
        let is_accepted = self.detector.heartbeat_between(beat.seq, arrival, beat.at).is_accepted();
        if is_accepted {
            (self.since, self.learnt) = (self.since.max(beat.since), arrival);
        }
        is_accepted
    }

    /// Returns the time of arrival to learn for a heartbeat that was read `now`.
    ///
    /// A clearly late one may have waited for the caller. Only the silence up to the horizon is the
    /// peer's own.
    fn arrival(&self, now: Timestamp, horizon: Timestamp) -> Timestamp {
        let due = self.detector.last().saturating_add(self.interval());
        if self.is_clearly_late(now) { due.max(horizon) } else { now }
    }

    /// Gives a peer that seems to count from the beginning the time to prove it.
    fn on_old_number(&mut self, seq: u64, beat: Beat) {
        if self.detector.try_await_restart(seq, beat.at, self.interval) {
            self.since = self.since.max(beat.since);
        }
    }

    pub(super) const fn interval(&self) -> Nanos {
        self.interval
    }

    /// Starts the silence again at `now`, unless the peer was reported as down.
    pub(super) fn excuse_silence(&mut self, now: Timestamp) {
        if self.is_watched() {
            self.since = self.since.max(now);
            self.skip_silence();
        }
    }

    /// Scales the limits and what was learnt to another interval.
    pub(super) fn set_interval(&mut self, interval: Nanos, config: &Config) {
        self.detector.model_mut().rescale(self.interval, interval);
        self.interval = interval;
        self.shortest = config.shortest_at(interval);
        self.punctual_max = punctual_max(interval);
    }

    /// Returns the state at `horizon`.
    #[inline]
    pub(super) fn state_at(&self, horizon: Timestamp, config: &Config) -> State {
        match self.state {
            _ if self.is_late(horizon, config) => State::Down,
            State::Awaited | State::Down if self.is_trusted(config) => State::Up,
            State::Awaited | State::Up | State::Down => self.state,
        }
    }

    /// Updates the state. Returns the new one if it has changed.
    pub(super) fn update(&mut self, horizon: Timestamp, config: &Config) -> Option<State> {
        let before = self.state;
        self.state = self.state_at(horizon, config);
        if self.state != State::Down || self.is_late(horizon, config) {
            self.in_a_row = 0;
        }
        (self.state != before).then_some(self.state)
    }

    /// Returns whether enough heartbeats came in a row. The first one of a new peer is enough.
    const fn is_trusted(&self, config: &Config) -> bool {
        match self.state {
            State::Down if config.trust_after > 1 => self.in_a_row >= config.trust_after,
            State::Awaited | State::Up | State::Down => self.in_a_row > 0,
        }
    }

    /// Returns whether a silence would change anything.
    fn is_watched(&self) -> bool {
        self.state != State::Down || self.in_a_row > 0
    }

    #[inline]
    pub(super) fn is_late(&self, horizon: Timestamp, config: &Config) -> bool {
        if self.is_marked_down {
            return true;
        }
        horizon >= self.suspicious_from() && self.phi(horizon, config).reaches(config.threshold)
    }

    /// Returns when the silence is so long that φ counts.
    #[inline]
    pub(super) fn suspicious_from(&self) -> Timestamp {
        self.since.saturating_add(self.shortest)
    }

    /// Returns when the peer came up, if that is still to be reported.
    pub(super) const fn up_at(&self, config: &Config) -> Timestamp {
        if self.is_trusted(config) { self.detector.last() } else { NEVER }
    }

    /// Returns a time before which the peer is not late.
    pub(super) fn late_at(&self, horizon: Timestamp, config: &Config) -> Timestamp {
        let from = self.suspicious_from();
        if !self.is_watched() {
            return NEVER;
        }
        if self.is_marked_down {
            return Timestamp::ORIGIN; // no pause of the caller holds this back
        }
        if horizon < from {
            return from;
        }
        // The exact deadline is needed only now, because most silences end earlier.
        self.deadline(config)
    }

    /// Returns the first horizon at which the silence makes the peer late.
    pub(super) fn deadline(&self, config: &Config) -> Timestamp {
        let timeout = self.model(config).timeout(config.threshold).unwrap_or(Nanos::MAX);
        self.since.saturating_add(timeout).max(self.suspicious_from())
    }

    /// Returns when the peer is forgotten, if it is down and not expected.
    pub(super) fn forgotten_at(&self, config: &Config) -> Timestamp {
        if self.is_expected || self.is_watched() {
            return NEVER;
        }
        let longest = config.longest_at(self.interval);
        // Without a longest silence, the dead must still have an order in which they make room.
        let after = longest.get().saturating_mul(FORGOTTEN_AFTER).min(u64::MAX / 2);
        self.since.saturating_add(Nanos::new(after))
    }

    /// Returns the state that was reported last.
    pub(super) const fn state(&self) -> State {
        self.state
    }

    pub(super) const fn is_recovering(&self) -> bool {
        matches!(self.contact, Contact::Recovering)
    }

    /// Returns when the silence began.
    pub(super) const fn since(&self) -> Timestamp {
        self.since
    }

    /// Returns when the last heartbeat arrived.
    pub(super) fn heard(&self) -> Option<Timestamp> {
        (self.contact != Contact::Unheard).then(|| self.detector.last())
    }

    pub(super) const fn detector(&self) -> &Detector<Responsive> {
        &self.detector
    }

    pub(super) fn phi(&self, now: Timestamp, config: &Config) -> Phi {
        if self.is_marked_down {
            return Phi::MAX;
        }
        self.model(config).phi(now.saturating_since(self.since))
    }

    fn model(&self, config: &Config) -> &dyn Model {
        let model = self.detector.model();
        if config.is_responsive { model } else { model.calibrated() }
    }
}

/// Returns 1.5 intervals.
const fn punctual_max(interval: Nanos) -> Nanos {
    Nanos::new(interval.get() + interval.get() / 2)
}
