//! Decides what becomes a row. It gets looks and their times, and reads no clock and no disk.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;
use phi_node::ident::Name;

use super::look::{Look, Reach, Subject, SubjectState, Trouble};
use super::track::{Moment, Track, merged};
use super::unseen::Unseen;
use crate::views::outages::{Row, WallTime};

/// A smaller step of the wall clock, or a shorter suspend, is not worth a row.
const STEP_MIN: Duration = Duration::from_secs(5);

/// The rows that can still change.
#[derive(Debug)]
pub(super) struct Recorder {
    outages: BTreeMap<Subject, Track>,
    unseen: Track,
    last_look: Moment,
    /// The latest time that the wall clock has shown, also to the last process.
    latest: WallTime,
    /// When the agent started, or came out of a stall.
    awake_since: Timestamp,
    sight_since: Option<Timestamp>,
    /// Whether more has changed than the length of a row.
    has_news: bool,
}

impl Recorder {
    /// Goes on from the [`checkpoint`](Self::checkpoint) of the last process.
    pub(super) fn resume(checkpoint: Vec<Row>, now: Moment) -> Self {
        let mut recorder = Self {
            outages: BTreeMap::new(),
            unseen: Track::default(),
            last_look: now,
            latest: checkpoint.iter().map(|row| row.until).fold(now.wall, WallTime::max),
            awake_since: now.mono,
            sight_since: None,
            has_news: true,
        };
        for row in checkpoint {
            let track = match row.host.clone() {
                Some(host) => recorder.outages.entry((host, row.service.clone())).or_default(),
                None => &mut recorder.unseen,
            };
            track.pieces.push(row);
        }
        recorder.outages.values_mut().for_each(Track::lose_sight);
        recorder.unseen.extend(now);
        recorder
    }

    /// Records what the agent knows `now`. Returns the rows that are final.
    pub(super) fn record(&mut self, look: &Look, now: Moment) -> Vec<Row> {
        self.note_pauses(look, now);
        self.note_sight(look, now);
        let is_settled = self.sight_since.is_some_and(|since| now.mono >= since + look.settling);
        let subjects = look.states.keys().chain(self.outages.keys());
        // Each host sorts before its services, which depend on its row.
        for subject in subjects.cloned().collect::<BTreeSet<Subject>>() {
            match look.states.get(&subject) {
                Some(state) if is_settled || subject.0 == look.own => {
                    self.follow(subject, state, look, now);
                }
                None if is_settled => self.follow(subject, &SubjectState::Fine, look, now),
                Some(_) | None => {
                    self.outages.get_mut(&subject).into_iter().for_each(Track::lose_sight);
                }
            }
        }
        if is_settled {
            self.has_news |= self.unseen.end(now);
        }
        self.last_look = now;
        self.latest = self.latest.max(now.wall);

        let tracks = self.outages.values_mut().chain([&mut self.unseen]);
        let finished: Vec<Row> = tracks.flat_map(|track| track.take_final(now.wall)).collect();
        self.outages.retain(|_, track| !track.pieces.is_empty());
        self.has_news |= !finished.is_empty();
        finished
    }

    /// Returns the open rows.
    pub(super) fn rows(&self, now: Moment) -> Vec<Row> {
        let mut rows = Vec::new();
        for mut track in self.outages.values().chain([&self.unseen]).cloned() {
            track.go_on(now);
            rows.extend(merged(track.pieces));
        }
        rows
    }

    /// Returns what the next process needs if this one ends `now`, for the reason `end`.
    pub(super) fn checkpoint(&self, end: Unseen, now: Moment) -> Vec<Row> {
        let mut unseen = self.unseen.clone();
        unseen.end(now);
        unseen.begin(end.row(now.wall, now.wall), now);
        let mut rows = unseen.pieces;
        for mut track in self.outages.values().cloned() {
            track.go_on(now);
            rows.extend(track.pieces);
        }
        rows
    }

    /// Returns whether the disk lacks a change, and takes note that it gets it.
    pub(super) const fn take_news(&mut self) -> bool {
        std::mem::replace(&mut self.has_news, false)
    }

    /// Returns whether time alone may soon change a row.
    pub(super) fn is_settling(&self) -> bool {
        let has_ended = |track: &Track| track.pieces.iter().any(|piece| !piece.ongoing);
        !self.unseen.pieces.is_empty() || self.outages.values().any(has_ended)
    }

    fn is_waking(&self, look: &Look, now: Moment) -> bool {
        now.mono < self.awake_since + look.settling
    }

    /// Records a stall, a suspend or a step of the clock since the last look.
    fn note_pauses(&mut self, look: &Look, now: Moment) {
        let elapsed = now.mono - self.last_look.mono;
        let expected = self.last_look.wall + elapsed;
        let (cause, from) = if (now.wall - expected).max(expected - now.wall) >= STEP_MIN {
            // A clock that was behind, as after a boot, skips time that is recorded already.
            let from = if self.latest <= now.wall { expected.max(self.latest) } else { expected };
            (Unseen::ClockStep, from)
        } else if !look.stall.is_zero() {
            (Unseen::Stalled, now.wall - look.stall)
        } else {
            return;
        };
        self.unseen.end(Moment { mono: now.mono - look.stall, wall: expected - look.stall });
        self.unseen.begin(cause.row(from, now.wall), now);
        self.outages.values_mut().for_each(Track::lose_sight);
        (self.awake_since, self.sight_since, self.has_news) = (now.mono, None, true);
    }

    /// Records whether the agent sees the other hosts.
    fn note_sight(&mut self, look: &Look, now: Moment) {
        self.unseen.extend(now);
        if look.has_sight {
            self.sight_since.get_or_insert(now.mono);
            return;
        }
        let had_sight = self.sight_since.take().is_some();
        // The time that an agent needs to find the others belongs to its start or its stall.
        let is_waking = self.is_waking(look, now);
        let from = match self.unseen.ongoing() {
            Some(row) if is_waking || Unseen::NoMajority.is_reason_of(row) => return,
            None if had_sight => self.retract_verdicts(look, now),
            Some(_) | None => now.wall,
        };
        self.unseen.end(now);
        self.unseen.begin(Unseen::NoMajority.row(from, now.wall), now);
        self.has_news = true;
    }

    /// A new minority declares the far side down before it knows that it is one. Takes those
    /// outages back, and returns when the loss of sight began.
    fn retract_verdicts(&mut self, look: &Look, now: Moment) -> WallTime {
        let earliest = now.wall - look.settling - look.patience;
        let is_doubtful = |piece: &mut Row| {
            let is_local = piece.host.as_ref() == Some(&look.own);
            piece.ongoing && !piece.planned && !is_local && piece.from >= earliest
        };
        let retracted =
            self.outages.values_mut().filter_map(|track| track.pieces.pop_if(is_doubtful));
        retracted.map(|piece| piece.from).fold(now.wall - look.patience, WallTime::min)
    }

    /// Records the `state` of a subject that the agent can see.
    fn follow(&mut self, subject: Subject, state: &SubjectState, look: &Look, now: Moment) {
        let state = self.beneath_host(&subject, state, look, now);
        let SubjectState::Out(trouble) = state else {
            let Some(track) = self.outages.get_mut(&subject) else { return };
            track.go_on(now);
            self.has_news |= matches!(state, SubjectState::Fine) && track.end(now);
            return;
        };
        let piece = self.new_piece(&subject, trouble, look, now);
        let is_waking = self.is_waking(look, now);
        let track = self.outages.entry(subject).or_default();
        match track.ongoing() {
            Some(old) if old.planned == piece.planned => {
                // The cause of a verdict, and with it the length of the silence, can arrive later.
                if old.reason.is_empty() && !piece.reason.is_empty() {
                    track.explain(piece);
                }
                // An agent that has just woken up still shows the state from before.
                if is_waking { track.go_on(now) } else { track.extend(now) }
            }
            Some(_) | None => {
                track.end(now);
                track.begin(piece, now);
                self.has_news = true;
            }
        }
        track.has_host_answered |= trouble.reach == Reach::OnlyAgent;
    }

    /// Returns the state of a subject, unless the outage of its host explains that.
    fn beneath_host<'a>(
        &mut self,
        subject: &Subject,
        state: &'a SubjectState,
        look: &Look,
        now: Moment,
    ) -> &'a SubjectState {
        let (host, Some(service)) = subject else { return state };
        let has_own_row = self.outages.get_mut(subject).and_then(Track::ongoing).is_some();
        let host_state = look.states.get(&(host.clone(), None));
        let is_lost = match (state, host_state) {
            (SubjectState::Unknown, Some(SubjectState::Out(host))) => {
                host.reach == Reach::WholeHost
            }
            (state, _) => matches!(state, SubjectState::Out(_)),
        };
        if let Some(track) = self.outages.get_mut(&(host.clone(), None))
            && let Some(row) = track.pieces.last_mut()
        {
            // If the host has outlived its agent, the row is longer than the outage of the service.
            if is_lost && row.ongoing && !has_own_row && !track.has_host_answered {
                self.has_news |= row.services.insert(service.clone());
            }
            // The services of a host need a moment longer than its agent.
            let is_current = row.ongoing || now.wall < row.until + look.settling;
            if is_lost && is_current && row.services.contains(service) {
                return &SubjectState::Unknown;
            }
        }
        // A service has not recovered just because an agent that is not there lists none.
        if host_state.is_some() && matches!(state, SubjectState::Fine) {
            &SubjectState::Unknown
        } else {
            state
        }
    }

    fn last_piece_of(&mut self, host: &Name) -> Option<&mut Row> {
        self.outages.get_mut(&(host.clone(), None))?.pieces.last_mut()
    }

    /// Returns the piece for an outage that this look is the first to show.
    fn new_piece(&mut self, subject: &Subject, trouble: &Trouble, look: &Look, now: Moment) -> Row {
        let (host, service) = subject.clone();
        let unseen = self.unseen.ongoing().filter(|_| host != look.own);
        // In a minority, the agent may have declared the host down long before it died.
        let is_age_doubtful =
            unseen.as_ref().is_some_and(|row| Unseen::NoMajority.is_reason_of(row));
        let mut from = if is_age_doubtful { now.wall } else { now.wall - trouble.age };
        let from_is_bound = trouble.is_bound || unseen.is_some() || self.is_waking(look, now);
        let covering = self
            .last_piece_of(&host)
            .filter(|row| service.iter().any(|name| row.services.contains(name)));
        if let Some(row) = covering {
            from = from.max(row.until.min(now.wall));
        }
        Row {
            host: Some(host),
            service,
            from,
            from_is_bound,
            until: now.wall,
            count: 1,
            planned: trouble.is_planned,
            reason: trouble.reason.clone(),
            why: trouble.why.clone(),
            ..Row::default()
        }
    }
}
