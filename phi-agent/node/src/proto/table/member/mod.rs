//! One other member: who it is, its state, and everything that this node keeps about it.
//!
//! `web1` has one [`Member`] for `db1`. Each layer keeps its part there, such as the last signs of
//! life, the keys and the accusations, so that all of it goes when `db1` is removed. When the state
//! of `db1` changes, [`Member::enter`] resets the parts that held only for the old state.

mod trust;

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::{Phi, Timestamp};

use super::claim::{Claims, UnconfirmedClaim};
use super::contest::{Contest, Holder};
use super::history::{Age, AgeSource, History, SinceVerdict};
use super::path::Path;
use super::seals::Seals;
use super::transition::{Origin, Transition};
use crate::ident::{Name, NodeId, SessionId};
use crate::proto::absent::Absent;
use crate::proto::leave_token::has_valid_leave_token;
use crate::proto::state::{Liveness, State};
use crate::proto::watch::Watch;
use crate::wire::{Cause, Interval, Labels, Presence, WireState};
pub(crate) use trust::Evidence;
use trust::Trust;

/// Another member of the cluster, as this node sees it.
#[derive(Clone, Debug)]
pub struct Member {
    /// Its id, which never changes.
    pub id: NodeId,
    /// Its name.
    pub name: Name,
    /// The address where others reach it.
    pub addr: SocketAddr,
    /// The labels that its operator gave it.
    pub labels: Labels,
    /// The interval that it promises.
    pub interval: Interval,
    /// Its state.
    pub state: State,
    /// When it entered this state, or when this node learned of it.
    pub since: Timestamp,
    /// How long it had been gone before that, as others say.
    pub(crate) before: Duration,
    /// Whether it is down but no other member could confirm that.
    pub(crate) unconfirmed: bool,
    /// Why it is down or suspect, as far as this node knows.
    pub(crate) cause: Option<Cause>,
    /// The watch over it, if this node is one of its observers, or was one before.
    pub(crate) watch: Option<Box<Watch>>,
    /// The session of its process.
    pub(crate) session: SessionId,
    /// The keys that it and this node use.
    pub(crate) seals: Seals,
    /// How this node reaches it.
    pub(crate) path: Path,
    /// What other members say about it.
    pub(crate) claims: Claims,
    /// How far this node believes in it and in its address.
    pub(crate) trust: Trust,
    pub(crate) history: History,
    pub(crate) since_verdict: SinceVerdict,
}

impl Member {
    /// Creates the member that others describe, or that it describes itself.
    pub(crate) fn new(presence: &Presence, source: SocketAddr, now: Timestamp) -> Self {
        let mut trust = Trust::default();
        trust.record(Evidence::of_report(presence.is_single_source));
        if presence.wire_state == WireState::Alive {
            trust.record(Evidence::Listed);
        }
        Self {
            id: presence.id,
            name: presence.name.clone(),
            addr: presence.addr,
            labels: presence.labels.clone(),
            interval: presence.interval,
            state: State::from_wire(presence.wire_state, presence.incarnation, now),
            since: now,
            before: Duration::ZERO,
            unconfirmed: false,
            cause: None,
            watch: None,
            session: presence.session,
            seals: Seals::default(),
            path: Path::new(source, presence.placed, now),
            claims: Claims::default(),
            trust,
            history: History {
                entered_in: presence.incarnation,
                age_source: AgeSource::Unknown,
                launch: None,
                has_announced_leave: is_graceful_leave(presence.wire_state, presence.session),
                has_expired: false,
            },
            since_verdict: SinceVerdict {
                unrefused: 0,
                refusable_from: now,
                refused_in: None,
                heard_again: None,
            },
        }
    }

    /// Returns the address at which this node reaches its host.
    pub(crate) const fn host(&self) -> SocketAddr {
        if self.path.is_translated { self.addr } else { self.path.source }
    }

    /// Returns φ at `now`, if this node watches the member. φ is 0 for a member that is away or has
    /// left, because no heartbeat is expected from it.
    #[must_use]
    pub fn phi(&self, now: Timestamp) -> Option<Phi> {
        match self.state.liveness {
            Liveness::Away | Liveness::Left => Some(Phi::ZERO),
            Liveness::Up | Liveness::Suspect | Liveness::Down => {
                self.watch.as_ref().map(|watch| watch.detector.phi(now))
            }
        }
    }

    /// Returns how much longer the member may be away, if it is.
    #[must_use]
    pub(crate) fn back_within(&self, now: Timestamp) -> Option<Duration> {
        self.state.back_by.map(|back_by| back_by - now)
    }

    /// Returns how long the member has been in its state.
    #[must_use]
    pub(crate) fn lasted(&self, now: Timestamp) -> Duration {
        (now - self.since).saturating_add(self.before)
    }

    /// Returns how long its process has been running, if it is there and this node knows.
    #[must_use]
    pub(crate) fn runs_for(&self, now: Timestamp) -> Option<Duration> {
        let (start, since) = self.history.launch?;
        let is_this = start == self.state.incarnation.start && self.is_present();
        is_this.then(|| since.at(now))
    }

    /// Returns whether it has announced its stop, also if it is overdue by now.
    pub(crate) const fn has_announced_leave(&self) -> bool {
        self.history.has_announced_leave
    }

    /// Returns whether it is only listed, and no longer counts against the majority.
    pub(crate) const fn has_expired(&self) -> bool {
        self.history.has_expired
    }

    /// Returns in which way the member is absent, or `None` if it is present.
    pub(crate) fn absent(&self) -> Option<Absent> {
        if self.has_expired() {
            return Some(Absent::Expired);
        }
        Absent::in_table(self.state.liveness, self.known_cause())
    }

    /// Returns whether this node is one of its observers now.
    #[must_use]
    pub(crate) fn is_observed(&self) -> bool {
        self.active_watch().is_some()
    }

    pub(crate) const fn is_present(&self) -> bool {
        self.state.liveness.is_present()
    }

    /// Returns the watch over it, while this node is one of its observers.
    pub(crate) fn active_watch(&self) -> Option<&Watch> {
        self.watch.as_deref().filter(|watch| watch.duty.is_active())
    }

    pub(crate) fn active_watch_mut(&mut self) -> Option<&mut Watch> {
        self.watch.as_deref_mut().filter(|watch| watch.duty.is_active())
    }

    /// Ends the fault of the link, because the watch ends or starts again. Returns whether to
    /// report that the link has healed, which it has not if the member is gone.
    pub(crate) fn forget_fault(&mut self) -> bool {
        let fault = self.watch.as_mut().and_then(|watch| watch.fault.take());
        fault.is_some() && self.is_present()
    }

    /// Enters a new state, with everything that follows for this member alone. `is_alone` says that
    /// no other member is present that could confirm it.
    pub(super) fn enter(&mut self, change: Transition, is_alone: bool, origin: Origin) {
        let (Transition { old, new }, now) = (change, origin.now);
        self.state = new;
        self.history.has_expired = false;
        if new.liveness.is_present() {
            self.trust.record(Evidence::Listed);
        }
        let heard_again = self.since_verdict.heard_again.take();
        if new.liveness != Liveness::Down || change.is_renewed() {
            self.history.has_announced_leave = is_graceful_leave(new.wire_state(now), self.session);
        }
        // A refutation in the same state does not change since when it is there.
        if old.liveness != new.liveness || change.has_restarted() {
            let before = self.reported_since(new).map(|since| since.at(now));
            // A suspicion leaves an unconfirmed verdict open, and so must keep its age.
            self.claims.reported_since.take_if(|_| change.ends_claims());
            self.history.age_source =
                if before.is_some() { AgeSource::Others } else { AgeSource::Own };
            // After a pause of this process, the news is as old as the datagram that brought it.
            (self.since, self.before) = (now, before.unwrap_or(origin.waited));
            self.history.entered_in = new.incarnation;
            self.unconfirmed = new.liveness == Liveness::Down && is_alone;
        }
        if origin.is_reported {
            self.history.age_source = self.history.age_source.min(AgeSource::Others);
        }
        if let Some(watch) = &mut self.watch {
            // The verdict has ended the watch, which has therefore not seen the silence end.
            let has_survived = old.liveness == Liveness::Down && !change.has_restarted();
            if has_survived && change.has_returned() {
                watch.end_silence(heard_again.unwrap_or(now));
            }
            if change.has_returned() {
                watch.fault = None;
                watch.resume(now);
            } else if change.is_renewed() {
                // Some member heard it, or it could not have a higher incarnation.
                watch.record_vouch(now, None);
                watch.accusing = None;
            }
        }
        if new.liveness == Liveness::Up || change.is_renewed() && new.liveness != Liveness::Down {
            self.cause = None;
        }
        if change.ends_accusations() {
            self.claims.votes.clear();
        }
        if change.ends_claims() {
            self.claims.unconfirmed_claim = None;
        }
    }

    /// Returns what is known about its process, because another process claims its id.
    pub(crate) fn contest(&mut self, now: Timestamp) -> Holder {
        Contest::proceed(&mut self.claims.contest, now)
    }

    /// Records that its process has answered a question of this node.
    pub(crate) fn on_answer(&mut self, asked: Timestamp, now: Timestamp) {
        self.claims.contest.iter_mut().for_each(|contest| contest.on_answer(asked, now));
    }

    /// Records what `source` says about the member. Returns the state that this report and the last
    /// one agree on, if they come from different members.
    pub(crate) fn record_claim(&mut self, claim: State, source: NodeId) -> Option<State> {
        let (before, other) = *self.claims.last_report.replace(Box::new((claim, source)))?;
        let incarnation = before.incarnation.min(claim.incarnation);
        (other != source && before.liveness == claim.liveness)
            .then_some(State { incarnation, ..claim })
    }

    /// Returns whether others say that it is down, and this node still waits for its answer.
    pub(crate) fn is_said_to_be_down(&self) -> bool {
        self.unconfirmed_claim().is_some()
    }

    /// Returns what others say about the member, while it can still answer.
    pub(crate) fn unconfirmed_claim(&self) -> Option<UnconfirmedClaim> {
        self.claims.unconfirmed_claim.as_deref().copied()
    }

    /// Keeps what others have said about the member since `arrived`, while it can answer.
    pub(crate) fn hold_claim(&mut self, unconfirmed_claim: UnconfirmedClaim, arrived: Timestamp) {
        let State { incarnation, liveness, .. } = unconfirmed_claim.state;
        let since = self
            .reported_since(unconfirmed_claim.state)
            .unwrap_or(Age { was: Duration::ZERO, then: arrived });
        self.claims.reported_since = Some((incarnation, liveness, since));
        self.claims.unconfirmed_claim = Some(Box::new(unconfirmed_claim));
    }

    /// Drops a claim that the member has answered. Its age must not shorten a later absence.
    pub(super) fn drop_claim(&mut self) {
        self.claims.unconfirmed_claim = None;
        self.claims.reported_since = None;
    }

    /// Returns since when the member is in `state`, if others have said so.
    pub(super) fn reported_since(&self, state: State) -> Option<Age> {
        let (incarnation, liveness, since) = self.claims.reported_since?;
        ((incarnation, liveness) == (state.incarnation, state.liveness)).then_some(since)
    }
}

fn is_graceful_leave(wire_state: WireState, session: SessionId) -> bool {
    matches!(wire_state, WireState::Away { .. } | WireState::Left { .. })
        && has_valid_leave_token(wire_state, session)
}
