//! Describes a member to other members and to the users of the agent, and reads such descriptions.
//!
//! `db1` is down. A joining `web3` and an operator both need more than that state: since when, why,
//! and whether the process has ended or is only silent. These methods work that out from a
//! [`Member`], as a [`Presence`] for other members or an [`Event`] for users. They also take over
//! the age and the cause that another member reports.

use phi_core::Timestamp;

use super::history::{Age, AgeSource};
use super::member::Member;
use crate::ident::{Incarnation, NodeId};
use crate::proto::io::{Change, Event, EventDetail};
use crate::proto::state::{Liveness, State};
use crate::wire::{Cause, Presence, Reason, Span, WireState};

/// How the process of a member is known to have ended, as opposed to being silent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    /// It has said so itself.
    Announced,
    /// Only other members say that it has stopped as planned.
    Reported,
    /// Its port refuses datagrams. A firewall can do that for a process that runs.
    Refused,
}

impl Member {
    /// Returns how its process has ended, if that is known.
    pub(crate) fn ending(&self) -> Option<Ending> {
        match (self.state.liveness, self.known_cause()) {
            (Liveness::Away | Liveness::Down | Liveness::Left, _) if self.has_announced_leave() => {
                Some(Ending::Announced)
            }
            (Liveness::Left, _) => Some(Ending::Reported),
            // A missing member is away too, and its cause can arrive later.
            (Liveness::Up | Liveness::Away, _) | (Liveness::Suspect, None) => None,
            (_, Some(cause)) if cause.is_missing() => None,
            (_, Some(cause)) => match cause.reason {
                Reason::Refused => Some(Ending::Refused),
                Reason::DidNotReturn => Some(Ending::Reported),
                Reason::Silent | Reason::Deaf => None,
            },
            // If many agents crash at once, a verdict can arrive without its cause.
            (Liveness::Down, None) => {
                let is_refused =
                    self.since_verdict.refused_in == Some(self.state.incarnation.start);
                is_refused.then_some(Ending::Refused)
            }
        }
    }

    pub(crate) fn has_agent_ended(&self) -> bool {
        self.ending().is_some()
    }

    /// Returns whether it was not found again after the other agents had restarted.
    pub(crate) fn is_missing(&self) -> bool {
        self.known_cause().is_some_and(Cause::is_missing)
    }

    /// Returns whether its host still ran when its agent had ended or fallen silent.
    pub(crate) fn has_host_outlived_agent(&self) -> bool {
        self.has_agent_ended() || self.known_cause().is_some_and(|cause| cause.host_answers)
    }

    /// Returns whether it is known to have run after the `absent` member went away.
    pub(crate) fn has_outlasted(&self, absent: &Self, now: Timestamp) -> bool {
        // The age of a member that did not return counts from its deadline, not from its stop.
        let is_overdue =
            self.known_cause().is_some_and(|cause| cause.reason == Reason::DidNotReturn);
        self.is_present() || !is_overdue && self.lasted(now) < absent.lasted(now)
    }

    /// Returns what others are told about it at `now`.
    pub(crate) fn presence(&self, now: Timestamp) -> Presence {
        let gone_for = || (self.history.age_source != AgeSource::Unknown).then(|| self.lasted(now));
        let lasted = if self.is_present() { self.runs_for(now) } else { gone_for() };
        let is_single_source = self.is_reported_with_mark();
        let placed =
            if is_single_source { Presence::BEFORE_ANY_START } else { self.path.addr_incarnation };
        let presence = Presence {
            id: self.id,
            name: self.name.clone(),
            addr: self.addr,
            session: self.session,
            incarnation: self.state.incarnation,
            interval: self.interval,
            labels: self.labels.clone(),
            placed,
            wire_state: self.state.wire_state(now),
            lasted: Span::of(lasted.unwrap_or_default()),
            is_single_source,
            has_expired: false,
            cause: self.known_cause().cloned(),
        };
        if self.has_expired() { presence.into_expired() } else { presence }
    }

    /// Returns why the member is not there, as far as this node knows.
    #[must_use]
    pub(crate) fn known_cause(&self) -> Option<&Cause> {
        let is_shown = |cause: &&Cause| match self.state.liveness {
            Liveness::Suspect | Liveness::Down => true,
            // It did not say that it would be away.
            Liveness::Away => cause.reason == Reason::DidNotReturn,
            Liveness::Up | Liveness::Left => false,
        };
        self.cause.as_ref().filter(is_shown)
    }

    /// Takes over the age and the cause from what `source` says about the same state.
    pub(crate) fn learn_details(
        &mut self,
        reported: &Presence,
        source: Option<NodeId>,
        now: Timestamp,
    ) {
        let told_state = State::from_wire(reported.wire_state, reported.incarnation, now);
        let is_same = self.state.incarnation == reported.incarnation
            && self.state.liveness == told_state.liveness;
        if is_same {
            self.cause = self.cause.take().or_else(|| reported.cause.clone());
        }
        if reported.lasted == Span::default() {
            return;
        }
        if reported.wire_state == WireState::Alive {
            self.learn_launch(reported, source, now);
            return;
        }
        if !is_same {
            // This node may ask the member before it adopts the state. The age is kept for then.
            let since = Age { was: reported.lasted.get(), then: now };
            self.claims.reported_since = Some((reported.incarnation, told_state.liveness, since));
            if reported.wire_state == WireState::Down
                && self.state.incarnation == reported.incarnation
            {
                self.cause = reported.cause.clone().or_else(|| self.cause.take());
            }
            return;
        }
        let known_for = now - self.since;
        let before = reported.lasted.get().saturating_sub(known_for);
        if self.history.age_source < AgeSource::Others
            || self.history.age_source == AgeSource::Others && before > self.before
        {
            (self.before, self.history.age_source) = (before, AgeSource::Others);
        }
    }

    /// Takes over since when the process runs. The member itself knows best.
    fn learn_launch(&mut self, reported: &Presence, source: Option<NodeId>, now: Timestamp) {
        let start = reported.incarnation.start;
        let known = self.history.launch.map(|(start, _)| start);
        if known < Some(start) || known == Some(start) && source == Some(self.id) {
            self.history.launch = Some((start, Age { was: reported.lasted.get(), then: now }));
        }
    }

    /// Returns the incarnation that this member has to refute, unless it is up.
    pub(crate) const fn accused(&self) -> Option<Incarnation> {
        match self.state.liveness {
            Liveness::Up => None,
            Liveness::Suspect | Liveness::Away | Liveness::Down | Liveness::Left => {
                Some(self.state.incarnation)
            }
        }
    }

    /// Returns the event that reports a change of the member. The outbox numbers it.
    pub(crate) fn event(&self, change: Change, now: Timestamp) -> Event {
        Event {
            number: 0,
            at: now,
            change,
            liveness: self.state.liveness,
            id: self.id,
            name: self.name.clone(),
            addr: self.addr,
            incarnation: self.state.incarnation,
            phi: self.phi(now),
            labels: self.labels.clone(),
            before: self.before,
            cause: self.known_cause().cloned(),
            back_within: self.back_within(now),
            detail: EventDetail {
                runs_for: self.runs_for(now),
                unconfirmed: self.unconfirmed,
                has_expired: self.has_expired(),
            },
        }
    }
}
