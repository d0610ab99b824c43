//! The last word about a service: a report, or the result of the agent's own check.

use crate::services::local::report::Beat;
use crate::services::local::saved::Saved;
use crate::wire::service::ServiceReason::{
    self, Alive, CheckFailed, CheckTimeout, Detached, Ended, Exited, Killed, Overdue, Silent,
    Starting,
};
use crate::wire::service::{Service, ServiceState, plain_text};

#[derive(Clone, Debug)]
pub(in crate::services::local) struct LastReport {
    /// `Silent` means that the reporter works, but its program hangs.
    pub(super) word: ServiceReason,
    /// The exit status or the signal, or 0.
    code: u8,
    pub(in crate::services::local) message: String,
    /// Whether a word that means down is evidence of a failure.
    pub(super) is_evidence: bool,
}

impl LastReport {
    pub(super) fn new(word: ServiceReason, message: &str, is_evidence: bool) -> Self {
        Self { word, code: 0, message: plain_text(message), is_evidence }
    }

    pub(super) fn of(beat: &Beat) -> Self {
        let code = if beat.reason == Silent { 0 } else { beat.code };
        Self { code, ..Self::new(beat.reason, &beat.message, beat.is_evidence) }
    }

    /// Reads the word from the disk. It is no evidence, because it may be out of date.
    pub(super) fn restore(saved: &Saved) -> Self {
        let word = match saved.reason {
            _ if saved.ended => Ended,
            Some(Overdue) => Starting,
            Some(reason) if reason.is_reportable() => reason,
            Some(_) | None => Alive,
        };
        let message = saved.message.as_deref().unwrap_or_default();
        Self { code: saved.code.unwrap_or(0), ..Self::new(word, message, false) }
    }

    /// Reads the word from the record of an earlier process.
    pub(super) fn recall(last: &Service) -> Self {
        Self { code: last.code, ..Self::new(last.reason, &last.message, false) }
    }

    /// Writes what holds without a new report. `reason` is the present reason of the service.
    pub(super) fn save(&self, reason: ServiceReason, saved: &mut Saved) {
        saved.ended = self.word == Ended;
        if reason.state() == ServiceState::Down {
            saved.reason = Some(reason);
            saved.code = Some(self.code).filter(|code| *code > 0);
        } else {
            saved.reason = Some(self.word).filter(|word| matches!(word, Starting | Detached));
        }
    }

    /// Returns the word with which a new check begins, if the service has this `reason` now. What
    /// another source or another check has said is no evidence for the new one.
    pub(super) fn handed_over(&self, reason: ServiceReason) -> Self {
        let word = if reason.is_reportable() { reason } else { Starting };
        Self { word, is_evidence: false, ..self.clone() }
    }

    /// Returns the reason that follows from this word alone. The detector decides about a hang,
    /// so that it gets the same time as any other silence.
    pub(super) const fn reason(&self) -> ServiceReason {
        if matches!(self.word, Silent) { Alive } else { self.word }
    }

    /// Returns the code, if it belongs to `reason`.
    pub(in crate::services::local) fn code_of(&self, reason: ServiceReason) -> u8 {
        if reason == self.word { self.code } else { 0 }
    }

    pub(super) fn says_failed(&self) -> bool {
        self.is_evidence && self.word.state() == ServiceState::Down
    }

    pub(super) const fn is_crash(&self) -> bool {
        matches!(self.word, Exited | Killed)
    }

    pub(in crate::services::local) const fn is_failed_check(&self) -> bool {
        matches!(self.word, CheckFailed | CheckTimeout)
    }
}
