//! One other member: who it is, its state, and everything that this node keeps about it.

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::{Phi, Timestamp};

use super::claim::Hearsay;
use super::contest::{Contest, Holder};
use super::jury::Jury;
use super::limit::Limits;
use super::seals::{Passes, Seals};
use super::telling::Account;
use crate::ident::{Incarnation, Name, NodeId, SessionId};
use crate::proto::io::{Change, Fault};
use crate::proto::local::{Local, Timer};
use crate::proto::state::{Liveness, State};
use crate::proto::watch::Watch;
use crate::wire::{Cause, Interval, Labels, Presence};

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
    /// How long it had been gone before that, as others say. It is for people.
    pub before: Duration,
    /// In which start its process began to run, and when. It is for people.
    pub(super) launch: Option<(u64, Timestamp)>,
    /// Who said so.
    pub(super) account: Account,
    /// Whether it is down but no other member could confirm that.
    pub unconfirmed: bool,
    /// Why it is down or suspect, as far as this node knows.
    pub cause: Option<Cause>,
    /// The watch over it, if this node is one of its observers, or was one before.
    pub watch: Option<Box<Watch>>,
    /// Whether its operator names its address, as with mapped ports.
    pub(crate) advertises: bool,
    /// The session of its process.
    pub session: SessionId,
    /// The keys that it and this node use.
    pub seals: Seals,
    /// What this process and this node show each other. `None` until both have proved themselves.
    pub(crate) passes: Option<Passes>,
    /// The incarnation in which it came to its address. Of two addresses, the later one counts.
    pub(crate) placed: Incarnation,
    /// The address that its datagrams come from, and where this node sends its own.
    pub(crate) source: SocketAddr,
    /// Whether two members have said the same about its process.
    pub(crate) is_confirmed: bool,
    /// When this node learned of its process at this address, or met it there.
    pub(crate) introduced: Timestamp,
    /// The accusations against it.
    pub(crate) jury: Jury,
    /// What others say about it, while it can still answer.
    pub(crate) hearsay: Option<Hearsay>,
    /// Since when it is in this other state, according to others.
    pub(super) told_since: Option<(Incarnation, Liveness, Timestamp)>,
    /// Questions that its host has not refused, since the member is down.
    pub(super) unrefused: u8,
    /// Another process wants to take its place.
    pub(super) contest: Option<Contest>,
    /// What the last other member said about it.
    word: Option<(State, NodeId)>,
    pub(super) limits: Limits,
}

impl Member {
    /// Creates the member that others describe, or that it describes itself.
    pub(super) fn new(presence: &Presence, source: SocketAddr, now: Timestamp) -> Self {
        Self {
            id: presence.id,
            name: presence.name.clone(),
            addr: presence.addr,
            labels: presence.labels.clone(),
            interval: presence.interval,
            state: State::told(presence.finding, presence.incarnation, now),
            since: now,
            before: Duration::ZERO,
            launch: None,
            account: Account::Unknown,
            unconfirmed: false,
            cause: None,
            watch: None,
            seals: Seals::default(),
            advertises: false,
            session: presence.session,
            passes: None,
            placed: presence.placed,
            source,
            is_confirmed: false,
            introduced: now,
            jury: Jury::default(),
            hearsay: None,
            told_since: None,
            unrefused: 0,
            contest: None,
            word: None,
            limits: Limits::default(),
        }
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
    pub fn back_within(&self, now: Timestamp) -> Option<Duration> {
        self.state.back_by.map(|back_by| back_by.saturating_since(now).into())
    }

    /// Returns how long the member has been in its state.
    #[must_use]
    pub fn lasted(&self, now: Timestamp) -> Duration {
        Duration::from(now.saturating_since(self.since)).saturating_add(self.before)
    }

    /// Returns how long its process has been running, if it is there and this node knows.
    #[must_use]
    pub fn runs_for(&self, now: Timestamp) -> Option<Duration> {
        let (start, since) = self.launch?;
        let is_this = start == self.state.incarnation.start && self.is_present();
        is_this.then(|| now.saturating_since(since).into())
    }

    /// Returns whether the member did not come back after a power cut, as others did.
    pub(crate) fn is_missing(&self) -> bool {
        self.known_cause().is_some_and(Cause::is_missing)
    }

    /// Returns whether this node is one of its observers now.
    #[must_use]
    pub fn is_observed(&self) -> bool {
        self.active_watch().is_some()
    }

    /// Returns whether its process has proved itself to this node, at its present address.
    pub(crate) const fn is_met(&self) -> bool {
        self.passes.is_some()
    }

    /// Returns whether others are told about it. What one liar says must not come back as a second word.
    pub(crate) const fn is_reported(&self) -> bool {
        self.is_met() || self.is_confirmed || !self.is_present()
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

    /// Ends the fault of the link, if there is one, because the watch ends or starts again.
    pub(crate) fn forget_fault(&mut self, local: &mut Local) {
        let fault = self.watch.as_mut().and_then(|watch| watch.fault.take());
        // The link to a member that is gone has not healed.
        if fault.is_some() && self.is_present() {
            self.tell(Change::Link(None), local);
        }
    }

    /// Records in which direction the link seems to be broken, and reports a change.
    pub(crate) fn note_fault(&mut self, found: Option<Fault>, local: &mut Local) {
        let Some(watch) = self.active_watch_mut() else { return };
        if watch.note_fault(found, local.now) {
            let fault: Option<Fault> = watch.fault;
            self.tell(Change::Link(fault), local);
        }
    }

    /// Enters the state `new`, with everything that follows for this member alone. `is_alone` says
    /// that no other member is present that could confirm it.
    pub(super) fn enter(&mut self, new: State, is_alone: bool, local: &mut Local) {
        let old = self.state;
        // A member comes back only with a higher incarnation, so both can be true.
        let has_returned = new.liveness.is_present() && !old.liveness.is_present();
        let is_renewed = new.incarnation > old.incarnation;
        if has_returned {
            self.forget_fault(local);
            local.unknown_keys.on_met(self.source); // it uses a common key again
        }
        self.state = new;
        let has_restarted = new.incarnation.start > old.incarnation.start;
        // A refutation in the same state does not change since when it is there.
        if old.liveness != new.liveness || has_restarted {
            let told = self.told_since(new);
            self.told_since = None;
            let before = told.map(|since| local.now.saturating_since(since).into());
            self.account = if before.is_some() { Account::Others } else { Account::Own };
            // After a pause of this process, the news is as old as the datagram that brought it.
            (self.since, self.before) = (local.now, before.unwrap_or(local.waited));
            self.unconfirmed = new.liveness == Liveness::Down && is_alone;
        }
        if let Some(watch) = &mut self.watch {
            if has_returned {
                watch.resume(local.now);
            } else if is_renewed {
                // Some member heard it, or it could not have a higher incarnation.
                watch.record_vouch(local.now, None);
            }
        }
        if new.liveness == Liveness::Up || (is_renewed && new.liveness != Liveness::Down) {
            self.cause = None;
        }
        // The accusation was about the old incarnation.
        if is_renewed && let Some(watch) = self.active_watch_mut() {
            watch.accusing = None;
        }
        if is_renewed || !new.liveness.is_present() {
            // Accusations are about an incarnation, and no member accuses one that is gone.
            self.jury.clear();
            local.timers.cancel(Timer::Count(self.id));
        }
        self.plan_end(local);
        // A suspicion leaves the question open. Every other state answers it.
        if new.liveness != Liveness::Suspect {
            self.drop_hearsay(local);
        }
        if old.liveness != new.liveness {
            self.tell(Change::State, local);
        } else if has_restarted && new.liveness.is_present() {
            self.tell(Change::Restarted, local);
        }
    }

    /// Sets when the member must be back, if it is away, or when it is forgotten, if it is gone.
    pub(super) fn plan_end(&self, local: &mut Local) {
        let forget_at = self.since.saturating_add(local.me.config().forget_after);
        if self.is_present() {
            local.timers.cancel(Timer::Gone(self.id));
        } else {
            local.timers.set(Timer::Gone(self.id), self.state.back_by.unwrap_or(forget_at));
        }
    }

    /// Returns what is known about its process, because another one wants to take its place.
    pub(crate) fn contest(&mut self, now: Timestamp) -> Holder {
        Contest::proceed(&mut self.contest, now)
    }

    /// Records that its process has answered a question of this node.
    pub(crate) fn on_answer(&mut self, asked: Timestamp, now: Timestamp) {
        self.contest.iter_mut().for_each(|contest| contest.on_answer(asked, now));
    }

    /// Records what `teller` says about the member. Returns what two others agree on.
    pub(crate) fn hear_say(&mut self, claim: State, teller: NodeId) -> Option<State> {
        let (before, other) = self.word.replace((claim, teller))?;
        let incarnation = before.incarnation.min(claim.incarnation);
        (other != teller && before.liveness == claim.liveness)
            .then_some(State { incarnation, ..claim })
    }

    /// Keeps what others say about the member, and gives it until `until` to answer. Hearsay that
    /// is there already stays.
    pub(crate) fn expect_answer(&mut self, hearsay: Hearsay, until: Timestamp, local: &mut Local) {
        if self.hearsay.is_none() {
            let State { incarnation, liveness, .. } = hearsay.state;
            let told = self.told_since(hearsay.state);
            let since = told.unwrap_or_else(|| local.now.saturating_sub(local.waited));
            self.told_since = Some((incarnation, liveness, since));
            self.hearsay = Some(hearsay);
            local.timers.set(Timer::Answer(self.id), until);
        }
    }

    /// Forgets what others say about the member.
    pub(crate) fn drop_hearsay(&mut self, local: &mut Local) {
        if self.hearsay.take().is_some() {
            local.timers.cancel(Timer::Answer(self.id));
        }
    }
}
