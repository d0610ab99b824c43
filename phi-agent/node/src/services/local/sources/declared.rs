//! A service that the settings declare, and that the agent checks itself.

use std::num::NonZeroU16;
use std::time::Duration;

use phi_core::Timestamp;

use super::last_status::LastReport;
use crate::services::CheckResult;
use crate::services::failure::Evidence;
use crate::services::local::address::{Freedom, Whereabouts};
use crate::services::local::check::{
    Blame, CheckId, Checked, Checker, Declared, OwnCheck, Trigger,
};
use crate::services::local::interruptions::{Interruptions, Stall, Stamp};
use crate::services::local::saved::{Calendar, Saved, SavedPass};
use crate::wire::service::ServiceReason::{self, AgentRestarted, Alive};
use crate::wire::service::{ListenAddress, ServiceState};

#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(in crate::services::local) struct ByCheck {
    pub(super) last_report: LastReport,
    state: DeclarationState,
    whereabouts: Whereabouts,
    /// Where an earlier declaration has passed at the same port, until this one passes itself.
    earlier_pass: Option<SavedPass>,
    /// Until when failed checks are no evidence, unless one passes before.
    warms_up: Option<Timestamp>,
    /// When the check ended that `last_report` rests on, if one of this declaration has.
    checked: Option<Stamp>,
    /// Whether the server has refused that check, and so has shown that it runs.
    pub(super) refuses_check: bool,
    /// Whether the port has accepted a connection during that check.
    port_accepts: bool,
    /// Whether a check has passed since the port was last closed. Until then, the server warms up.
    has_served: bool,
}

#[derive(Debug)]
enum DeclarationState {
    /// The last process had this declaration. The settings of this one are not known yet.
    Restored {
        every: Duration,
        port: Option<NonZeroU16>,
        /// The digest of the declaration, if it has passed.
        passed: Option<u64>,
    },
    Checking(Checker),
}

impl ByCheck {
    /// Begins to check. What the `old` source has learnt counts only for the same declaration.
    pub(super) fn new(
        declared: Declared,
        last_report: LastReport,
        old: Option<&Self>,
        now: Timestamp,
    ) -> Self {
        let same = old.filter(|it| it.passed() == Some(declared.digest()));
        let earlier = old.filter(|old| same.is_none() && old.has_served_at(&declared));
        Self {
            last_report,
            whereabouts: same.map_or_default(|it| it.whereabouts.clone()),
            earlier_pass: earlier.and_then(Self::last_pass),
            warms_up: declared.grace.map(|grace| now + grace),
            state: DeclarationState::Checking(Checker::new(declared, same.is_some(), now)),
            checked: None,
            refuses_check: false,
            port_accepts: false,
            has_served: false,
        }
    }

    /// Records that the server has served under an earlier source, and so needs no warming up.
    pub(super) const fn keep_serving(&mut self, is_fallback: bool) {
        self.has_served = true;
        self.port_accepts = is_fallback;
    }

    /// Returns whether it has served at the socket that is `declared`, and has not closed that.
    pub(super) fn has_served_at(&self, declared: &Declared) -> bool {
        let is_home = |ip| self.last_pass().is_some_and(|pass| pass.at.is_home(ip));
        self.has_served
            && self.port() == Some(declared.port)
            && declared.address.is_none_or(is_home)
    }

    pub(super) fn restore(saved: &Saved) -> Self {
        let passed = saved.passed.as_ref().map(|it| it.declaration);
        Self {
            last_report: LastReport::restore(saved),
            state: DeclarationState::Restored { every: saved.every(), port: saved.port, passed },
            whereabouts: saved.passed.as_ref().map_or_default(|it| it.at.clone()),
            earlier_pass: None,
            warms_up: None,
            checked: None,
            refuses_check: false,
            port_accepts: saved.fallback,
            has_served: saved.has_served(),
        }
    }

    pub(super) fn save(&self, saved: &mut Saved, calendar: Calendar) {
        saved.every = match &self.state {
            DeclarationState::Restored { every, .. } => *every,
            DeclarationState::Checking(checker) => checker.declared.every,
        };
        saved.port = self.port();
        saved.warms_up_ms = self.warms_up.map(|at| calendar.unix_ms(at));
        saved.declared = true;
        saved.passed = self.last_pass();
    }

    pub(super) fn is_for(&self, declared: &Declared) -> bool {
        self.checker().is_some_and(|it| it.declared == *declared)
    }

    pub(super) fn reason(&self) -> ServiceReason {
        // An alarm outlasts a restart. All else may have changed in between.
        let is_alarm = self.last_report.word.state() == ServiceState::Down;
        if self.checker().is_some() || is_alarm { self.last_report.word } else { AgentRestarted }
    }

    pub(super) fn evidence(&self, interruptions: &Interruptions) -> Evidence<'static> {
        if !self.checked.is_some_and(|ended| interruptions.is_result_current(ended)) {
            return Evidence::Outdated;
        }
        Evidence::Check {
            is_confirmed: self.last_report.says_failed(),
            warms_up: self.warms_up.is_some(),
        }
    }

    pub(super) fn is_fallback(&self) -> bool {
        self.last_report.is_failed_check() && self.port_accepts && self.has_served
    }

    pub(super) const fn port(&self) -> Option<NonZeroU16> {
        match &self.state {
            DeclarationState::Restored { port, .. } => *port,
            DeclarationState::Checking(checker) => Some(checker.declared.port),
        }
    }

    pub(super) fn listen_address(&self) -> ListenAddress {
        let known = self.earlier_pass.as_ref().map_or(&self.whereabouts, |pass| &pass.at);
        known.listen_address(self.checker().map_or(Freedom::Stays, |it| it.declared.freedom()))
    }

    pub(super) fn grace(&self) -> Option<Duration> {
        self.checker()?.declared.grace
    }

    pub(super) fn judge(&mut self, now: Timestamp) {
        self.warms_up.take_if(|at| now >= *at);
    }

    /// Repeats the check at once if a stall has outdated its result.
    pub(super) fn credit(&mut self, stall: Stall, now: Timestamp) {
        if let DeclarationState::Checking(checker) = &mut self.state
            && stall.is_long
        {
            checker.hurry(now);
        }
    }

    /// Asks for new evidence. A slow server may be back, and the check that shows it under way.
    pub(super) fn on_maintenance_end(&mut self, now: Timestamp) {
        if let DeclarationState::Checking(checker) = &mut self.state {
            checker.counts_from = now;
            if std::mem::take(&mut self.last_report.is_evidence) {
                checker.hurry(now);
            }
        }
    }

    /// Repeats the check at once if it had to guess the address, which the agent knows now.
    pub(super) fn on_first_member(&mut self, now: Timestamp) {
        if let DeclarationState::Checking(checker) = &mut self.state
            && self.whereabouts.is_provisional()
        {
            checker.hurry(now);
        }
    }

    /// Returns whether time alone can change anything before the next check begins. During a
    /// check, the agent must notice its own stalls.
    pub(super) fn is_waiting(&self) -> bool {
        let is_checking = self.checker().is_some_and(|it| it.due_at().is_none());
        self.warms_up.is_some() || is_checking
    }

    pub(super) fn check_at(&self) -> Option<Timestamp> {
        self.checker()?.due_at()
    }

    pub(super) fn take_check(
        &mut self,
        id: CheckId,
        stamp: Stamp,
        now: Timestamp,
    ) -> Option<OwnCheck> {
        let DeclarationState::Checking(checker) = &mut self.state else { return None };
        if !checker.take_turn(id.number, stamp, now) {
            return None;
        }
        let declared = &checker.declared;
        Some(OwnCheck {
            id,
            port: declared.port,
            search: self.whereabouts.search(declared.freedom(), now),
            http: declared.http.clone(),
            limit: declared.limit,
            trigger: Trigger::Always,
        })
    }

    /// Records the result of a check. Returns whether the disk must learn of it.
    pub(super) fn on_checked(
        &mut self,
        checked: &Checked,
        interruptions: &Interruptions,
        now: Timestamp,
    ) -> bool {
        let DeclarationState::Checking(checker) = &mut self.state else { return false };
        if !checker.awaits(checked.id.number) {
            return false;
        }
        let had_passed = checker.has_passed;
        let known = self.whereabouts.to_save();
        self.whereabouts.on_agent(checked.agent);
        if let (CheckResult::Passed, Some(sighting)) = (&checked.result, &checked.sighting) {
            self.whereabouts.on_pass(sighting, now);
            self.earlier_pass = None;
        }
        if let Some(found) = checker.on_result(&checked.result, interruptions, now) {
            self.last_report = LastReport::new(found.reason, found.message, found.is_evidence);
            self.checked = Some(interruptions.stamp());
            self.refuses_check = found.blame == Blame::Declaration;
            self.port_accepts = checked.sighting.is_some();
            self.has_served = found.reason == Alive || self.has_served && !checked.is_refused();
            self.warms_up.take_if(|_| found.reason == Alive);
        }
        checker.has_passed && (!had_passed || known != self.whereabouts.to_save())
    }

    fn last_pass(&self) -> Option<SavedPass> {
        let own = |declaration| SavedPass { declaration, at: self.whereabouts.to_save() };
        self.passed().map(own).or_else(|| self.earlier_pass.clone())
    }

    /// Returns the digest of the declaration, if one of its checks has ever passed.
    fn passed(&self) -> Option<u64> {
        match &self.state {
            DeclarationState::Restored { passed, .. } => *passed,
            DeclarationState::Checking(checker) => {
                checker.has_passed.then(|| checker.declared.digest())
            }
        }
    }

    const fn checker(&self) -> Option<&Checker> {
        if let DeclarationState::Checking(checker) = &self.state { Some(checker) } else { None }
    }
}
