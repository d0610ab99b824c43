//! What the agent itself finds out about a service: by its port, or by its declared check.

use std::num::NonZeroU16;
use std::time::Duration;

use phi_core::Timestamp;

use super::{Entry, Origin, Reports};
use crate::services::check::{CheckResult, Checker, Declared, OwnCheck};
use crate::services::failure;
use crate::services::report::{Beat, ServiceError};
use crate::wire::service::ServiceReason::{Alive, Starting};

/// How long a port may take to accept: a second for each address of this host.
const PORT_WAIT: Duration = Duration::from_secs(3);

impl Entry {
    pub(in crate::services) const fn is_declared(&self) -> bool {
        !matches!(self.origin, Origin::Report)
    }

    /// Lets the agent check the service from now on. It keeps its state until the first result.
    pub(in crate::services) fn declare(
        &mut self,
        declared: &Declared,
        uid: u32,
        now: Timestamp,
    ) -> Result<(), ServiceError> {
        if self.checker().is_some_and(|it| it.declared == *declared) {
            return Ok(());
        }
        // What another source or another check has said is no evidence for this one.
        let reason = Some(self.own_reason()).filter(|it| it.is_reportable());
        let beat = Beat {
            every: Some(declared.every),
            port: Some(declared.port),
            code: self.said.code,
            message: self.message.clone(),
            is_evidence: false,
            ..Beat::own(declared.name.clone(), uid, reason.unwrap_or(Starting))
        };
        self.grace = None; // the check ends a start that takes too long
        self.on_report(&beat, now)?;
        self.origin = Origin::Settings(Box::new(Checker::new(declared.clone(), now)));
        (self.uid, self.warms_up) = (uid, declared.grace.map(|grace| now.saturating_add(grace)));
        Ok(())
    }

    /// Returns when the next declared check is due.
    pub(in crate::services) fn check_at(&self) -> Option<Timestamp> {
        self.checker()?.due_at()
    }

    /// Returns the check to make now, with this number.
    pub(in crate::services) fn take_check(
        &mut self,
        number: u64,
        now: Timestamp,
    ) -> Option<OwnCheck> {
        if let Origin::Settings(checker) = &mut self.origin {
            let Declared { port, limit, .. } = checker.declared;
            let is_due = checker.take_turn(number, now);
            return is_due.then(|| OwnCheck {
                number,
                port,
                http: checker.declared.http.clone(),
                limit,
            });
        }
        let is_needed = self.is_port_needed();
        // While the reporter works, the only aim is to see the port work once.
        let is_wanted = is_needed || self.is_followed() && self.said.reason() == Alive;
        let port = self.port.as_mut().filter(|_| is_wanted)?;
        let check = OwnCheck { number, port: port.number, http: None, limit: PORT_WAIT };
        port.take_turn(is_needed, now).then_some(check)
    }

    /// Records the result of a check of any service of this host.
    pub(in crate::services) fn on_checked(
        &mut self,
        (number, port): (u64, NonZeroU16),
        result: &CheckResult,
        now: Timestamp,
    ) {
        if let Origin::Settings(checker) = &mut self.origin {
            let Some(found) = checker.on_result(number, result, now) else { return };
            let beat = Beat::own(self.published.name.clone(), self.uid, found.reason);
            let beat = Beat { message: found.message, is_evidence: found.is_evidence, ..beat };
            let _keeps_its_interval = self.on_report(&beat, now);
        } else if let Some(own) = self.port.as_mut().filter(|it| it.number == port) {
            own.on_result(result, self.said.is_crash().then_some(self.said.is_evidence));
            self.is_outdated = false;
        }
    }

    /// Returns whether only the port can show now whether the service works.
    pub(in crate::services) fn is_port_needed(&self) -> bool {
        self.port.is_some_and(|port| match self.reports {
            _ if self.is_declared() => false,
            Reports::Stopped => failure::should_listen(self.said.reason()),
            // Nothing that the port does makes a crash from the disk evidence.
            Reports::NotExpected | Reports::Arrive => {
                self.said.is_crash() && self.restored.is_none() && !port.outlives_program()
            }
        })
    }

    pub(super) fn checker(&self) -> Option<&Checker> {
        if let Origin::Settings(checker) = &self.origin { Some(checker) } else { None }
    }
}
