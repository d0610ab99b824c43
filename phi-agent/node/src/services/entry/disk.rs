//! What of a service survives a restart of the agent.

use std::time::Duration;

use super::{Comeback, Entry, Heartbeats, Origin, RECONNECT, Reports, Restored, Said};
use crate::services::port::Port;
use crate::services::report::{Source, TIME_MAX};
use crate::services::saved::{Calendar, OLD_EVERY_MAX, Saved};
use crate::wire::service::ServiceReason::{Alive, Detached, Ended, Overdue, Silent, Starting};
use crate::wire::service::{ServiceState, plain_text};

impl Entry {
    /// Restores a service. An alarm stays, and so does a job that is not due. All else is unknown
    /// at first, because it may have changed in between.
    pub(in crate::services) fn restore(saved: Saved, calendar: Calendar) -> Option<Self> {
        let (now, every) = (calendar.now, saved.every());
        let mut it = Self::new(saved.name, saved.uid, every, now).ok()?;
        it.grace = saved.grace.map(|grace| grace.min(TIME_MAX));
        let (is_silent, is_overdue) = (saved.reason == Some(Silent), saved.reason == Some(Overdue));
        it.heartbeats = if is_silent { Heartbeats::Stopped } else { Heartbeats::InTime };
        it.port = saved.port.map(if is_silent { Port::closed } else { Port::new });
        let said = match saved.reason.filter(|reason| reason.is_reportable()) {
            _ if saved.ended => Ended,
            None if is_overdue => Starting,
            reason => reason.unwrap_or(Alive),
        };
        it.said = Said { word: said, code: saved.code.unwrap_or(0), is_evidence: false };
        it.message = plain_text(&saved.message.unwrap_or_default());
        let soonest = now.saturating_add(RECONNECT);
        if let Some(reporter) = saved.reporter {
            (it.source, it.held_until, it.reports) =
                (Source::Reporter(reporter), Some(soonest), Reports::Arrive);
        }
        let longest = it.grace.map_or(Duration::ZERO, |grace| every + grace).max(it.silence());
        let deadline = saved.deadline_ms.map(|ms| calendar.at(ms, longest));
        let job = deadline.filter(|_| said == Alive);
        it.comeback = match deadline {
            _ if is_overdue => Comeback::Overdue,
            Some(at) if said != Alive => Comeback::Due(at),
            Some(_) | None => Comeback::NotExpected,
        };
        // A service that had ended may have started since. Its first report is worth a short wait.
        let wait = if said == Ended { it.silence().min(RECONNECT) } else { it.limit() };
        let waits_until = match job {
            Some(at) => at.max(soonest),
            None if is_silent || is_overdue => now,
            None => soonest.saturating_add(wait),
        };
        let is_in_doubt = said != Detached && job.is_none_or(|at| at <= now);
        it.restored = Some(Restored { waits_until, is_in_doubt });
        it.back_by = saved.back_by_ms.map(|ms| calendar.at(ms, TIME_MAX)).filter(|at| *at > now);
        it.warms_up = saved.warms_up_ms.map(|ms| calendar.at(ms, it.grace.unwrap_or_default()));
        it.origin = if saved.declared { Origin::OldSettings } else { Origin::Report };
        Some(it)
    }

    pub(in crate::services) fn save(&self, calendar: Calendar) -> Saved {
        let (said, code) = (self.said.reason(), self.said.code);
        let reason = self.own_reason();
        let is_down = reason.state() == ServiceState::Down;
        let deadline = match (self.comeback, self.restored) {
            _ if is_down => None,
            (Comeback::Due(at), _) if said != Alive => Some(at),
            (Comeback::Overdue, _) if said != Alive => Some(calendar.now),
            _ if said != Alive => None,
            (_, Some(it)) => (!it.is_in_doubt).then_some(it.waits_until),
            (_, None) => self.is_job().then(|| self.heard.saturating_add(self.limit())),
        };
        let name = self.published.name.clone();
        Saved {
            long_every: Some(self.every).filter(|every| *every > OLD_EVERY_MAX),
            grace: self.grace,
            port: self.port.map(|port| port.number),
            reason: if is_down {
                Some(reason)
            } else {
                Some(said).filter(|it| matches!(it, Starting | Detached))
            },
            code: Some(code).filter(|code| is_down && *code > 0),
            message: Some(self.published.message.clone()).filter(|it| !it.is_empty()),
            deadline_ms: deadline.map(|at| calendar.unix_ms(at)),
            back_by_ms: self.back_by.map(|at| calendar.unix_ms(at)),
            reporter: self.reporter().filter(|_| self.is_followed()),
            warms_up_ms: self.warms_up.map(|at| calendar.unix_ms(at)),
            declared: self.is_declared(),
            ..Saved::new(name, self.uid, self.every.min(OLD_EVERY_MAX), said == Ended)
        }
    }
}
