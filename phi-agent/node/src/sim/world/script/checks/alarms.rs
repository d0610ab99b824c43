//! `alarms`: no alarm is missing, none is false, and *failed* needs a failure that a running agent
//! has seen. So an alarm ends only when its subject recovers, or when an operator acts.

use phi_core::Timestamp;

use super::agents::listed;
use super::{Agents, Checked, Excuse, Report};
use crate::engine::Engine;
use crate::ident::{Name, NodeId};
use crate::proto::{Liveness, Member};
use crate::services::ServiceReason;
use crate::sim::world::script::ledger::{
    Absence, Agent, HostFacts, JobFacts, Knowledge, Ledger, Life, Power, Server, ServerFacts,
};
use crate::sim::world::script::{AWAY_ON_STOP, LAG, SECOND, SLOWEST_BOOT, START_LAG};

/// What an agent shows about a host or a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Shown {
    NotListed,
    Quiet,
    Alarm,
}

/// What the truth allows it to show.
#[derive(Clone, Copy, Debug)]
enum Expected {
    Exactly(Shown),
    /// With or without an alarm.
    Listed,
    /// The same, because of a limit.
    Excused(Excuse),
    NoAlarm,
    Anything,
}

/// The truth about one host.
#[derive(Clone, Copy, Debug)]
struct Truth<'a> {
    ledger: &'a Ledger,
    host: &'a HostFacts,
    now: Timestamp,
}

pub(super) fn look(ledger: &Ledger, agents: &Agents<'_>, report: &mut Report) -> Checked {
    let now = ledger.now;
    let readers = ledger.select(|host| host.runs() && host.steady_since() <= now - START_LAG);
    for host in &ledger.hosts {
        for &reader in &readers {
            let Some(engine) = agents.engine(reader) else { continue };
            let ends = [reader, host.number];
            let is_apart = !ledger.has_link(reader, host.number, now - LAG)
                && ledger.hubs(ends, now - LAG).len() < 2;
            let excuse = Excuse::CutOff.when(host.cut_off_until() > now - LAG);
            if !report.accepts(excuse.or_else(|| Excuse::OneHub.when(is_apart))) {
                let checked = Truth { ledger, host, now }.check(&ledger[reader], engine, report);
                checked.map_err(|fault| format!("n{reader} {fault} of n{}", host.number))?;
            }
        }
    }
    Ok(())
}

pub(crate) fn shown_host(id: NodeId, engine: &Engine) -> Shown {
    let node = engine.node();
    match node.member(id) {
        Some(it) if it.state.liveness == Liveness::Down || it.is_missing() => Shown::Alarm,
        Some(_) => Shown::Quiet,
        None if node.has_not_met(id) => Shown::Alarm,
        None if id == node.config().identity.id => Shown::Quiet,
        None => Shown::NotListed,
    }
}

/// Returns the words for what is wrong with an alarm, or with its absence.
fn compare(expected: Expected, shown: Shown, report: &mut Report) -> Result<(), &'static str> {
    match expected {
        Expected::Exactly(Shown::Alarm) => report.in_force("alarms"),
        Expected::Excused(excuse) => _ = report.accepts(Some(excuse)),
        _ => {}
    }
    match (expected, shown) {
        (Expected::Exactly(expected), _) if expected == shown => Ok(()),
        (Expected::Listed | Expected::Excused(_), Shown::Quiet | Shown::Alarm)
        | (Expected::NoAlarm, Shown::NotListed | Shown::Quiet)
        | (Expected::Anything, _) => Ok(()),
        (_, Shown::NotListed) => Err("has lost"),
        (Expected::Exactly(Shown::NotListed), _) => Err("still lists"),
        (_, Shown::Quiet) => Err("has no alarm for"),
        (_, Shown::Alarm) => Err("has a false alarm for"),
    }
}

impl Truth<'_> {
    fn check(self, reader: &HostFacts, engine: &Engine, report: &mut Report) -> Checked {
        let host = self.host;
        compare(self.of_agent(), shown_host(host.id, engine), report)
            .map_err(|fault| format!("{fault} the agent"))?;
        // An agent reads the services of others from its disk only once it has met its cluster.
        let is_new = host.absence.is_some_and(|absence| reader.agent.at > absence.since);
        if report
            .accepts(Excuse::Minority.when(is_new && self.ledger.majority_since + LAG > self.now))
        {
            return Ok(());
        }
        let mut check = |name: &Name, expected| {
            let service = listed(engine, host.id, name);
            let shown = match service {
                Some(service) if service.is_alarm() => Shown::Alarm,
                Some(_) => Shown::Quiet,
                None => Shown::NotListed,
            };
            let reason = service.map(|service| service.reason);
            compare(expected, shown, report).map_err(|fault| format!("{fault} {name} ({reason:?})"))
        };
        for server in &host.servers {
            check(&server.name, self.of_service(server.added_at, || self.of_server(server)))?;
        }
        for job in &host.jobs {
            check(&job.declared.name, self.of_service(job.added_at, || self.of_job(job)))?;
        }
        let has_expired = engine.node().member(host.id).is_some_and(Member::has_expired);
        for server in &host.servers {
            if listed(engine, host.id, &server.name).is_some_and(|service| service.failed)
                && (has_expired || !self.may_be_failed(server))
                && !report.accepts(self.excuse_of_witnesses(server))
            {
                return Err(format!("has a wrong verdict about {}", server.name));
            }
        }
        Ok(())
    }

    fn of_agent(self) -> Expected {
        let Self { host, .. } = self;
        match (host.agent.state, host.absence) {
            (Agent::Spare | Agent::Forgotten, _) => self.after(host.agent.at, Shown::NotListed),
            (Agent::Left, _) if self.now >= host.agent.at + LAG => Expected::NoAlarm,
            (Agent::Left | Agent::Joining, _) => Expected::Anything,
            (_, None) => self.after(host.agent.at, Shown::Quiet),
            (_, Some(absence)) if self.may_be_unknown(absence, host.joined_at) => {
                Expected::Anything
            }
            (_, Some(absence)) if absence.has_verdict => Expected::Exactly(Shown::Alarm),
            (_, Some(absence)) if self.now >= absence.down_at + LAG => {
                Expected::Excused(Excuse::Minority)
            }
            (_, Some(_)) => Expected::Listed,
        }
    }

    /// Returns whether the others may have forgotten something that was `added_at` that time on an
    /// absent host, or never have heard of it.
    fn may_be_unknown(self, absence: Absence, added_at: Timestamp) -> bool {
        let is_kept = self.ledger.keeps_expired && !self.host.labels.is_ephemeral();
        absence.since < added_at + LAG || self.host.may_have_expired(self.now) && !is_kept
    }

    /// Returns what must be shown about any service, which is its `own` truth if its host counts.
    fn of_service(self, added_at: Timestamp, own: impl FnOnce() -> Expected) -> Expected {
        match self.host.absence {
            _ if !self.host.is_member() => self.of_agent(),
            Some(absence) if self.may_be_unknown(absence, added_at) => Expected::Anything,
            _ => own(),
        }
    }

    fn of_server(self, server: &ServerFacts) -> Expected {
        let Self { host, now, .. } = self;
        let changed = server.changed_at + server.delay;
        let is_planned = now < server.planned_until() + LAG;
        match (server.life.state, host.absence) {
            (Life::Removed, _) => self.after(server.life.at, Shown::NotListed),
            _ if now < server.deadline_lost_until => Expected::Anything,
            (Life::Starts | Life::Dead, _) if is_planned => Expected::Anything,
            (_, Some(absence)) => self.of_server_without_agent(server, absence),
            (Life::Works, None) if server.sick_for.is_some() => {
                self.alarm_after(changed.max(host.agent.at))
            }
            (Life::Works, None) => self.after(changed.max(host.agent.at), Shown::Quiet),
            (Life::Dead, None) if server.is_seen || server.is_declared() => {
                self.alarm_after(changed.max(host.agent.at))
            }
            // A server that has ended with a grace period must be back within it.
            (Life::Ended | Life::ShutDown, None) if server.is_seen && server.grace.is_none() => {
                self.after(changed.max(host.agent.at), Shown::Quiet)
            }
            (Life::NotStarted, None) if now < server.life.at + AWAY_ON_STOP => {
                Expected::Exactly(Shown::Quiet)
            }
            (Life::NotStarted, None) => self.alarm_after(host.agent.at.max(server.unit_due)),
            (Life::Starts | Life::Dead | Life::Ended | Life::ShutDown, None) => Expected::Listed,
        }
    }

    fn of_server_without_agent(self, server: &ServerFacts, absence: Absence) -> Expected {
        // It was healthy until all hosts lost their power.
        let is_slow = server.starts_at_boot
            && absence.knowledge == Knowledge::Saved
            && absence.lost_at == Some(absence.since)
            && self.now < absence.since + SLOWEST_BOOT
            && server.failing_at.is_none_or(|_| server.life.at >= absence.since);
        match server.life.state {
            Life::Works | Life::Dead if server.sick_for.is_some() => Expected::Listed,
            Life::Works | Life::Dead if is_slow => Expected::Exactly(Shown::Quiet),
            Life::Works if !self.host.may_have_expired(self.now) => {
                let quiet = || self.after(server.changed_at, Shown::Quiet);
                self.excuse_of_witnesses(server).map_or_else(quiet, Expected::Excused)
            }
            Life::Works | Life::Dead => self.of_silence(absence),
            // It has ended as planned, and the alarm is that for its host.
            _ => Expected::Listed,
        }
    }

    fn of_job(self, job: &JobFacts) -> Expected {
        let Self { host, now, .. } = self;
        let is_steady = job.is_alarm(now - LAG) == job.is_alarm(now + SECOND);
        // A disk from before a failure is wrong until the neighbours have corrected it.
        let since = job.calm_since().max(host.agent.at);
        match host.absence {
            _ if job.reason(now) == ServiceReason::Removed => {
                self.after(job.changed_at, Shown::NotListed)
            }
            None if !is_steady => Expected::Anything,
            None if job.is_alarm(now) => self.alarm_after(since),
            None => self.after(since, Shown::Quiet),
            Some(_) if job.is_alarm_known => Expected::Exactly(Shown::Alarm),
            Some(_) if now < job.calm_since() + LAG => Expected::Listed,
            Some(absence) => self.of_silence(absence),
        }
    }

    /// Returns what must be shown about any service of an absent agent, if only its host decides.
    fn of_silence(self, absence: Absence) -> Expected {
        let Self { ledger, host, now } = self;
        let has_stranger =
            ledger.heir(host).is_some_and(|heir| heir.steady_since() > now - LAG || !heir.runs());
        if host.has_expired(now) {
            return Expected::Exactly(Shown::Alarm);
        } else if host.power.state != Power::Off || has_stranger {
            return Expected::Excused(Excuse::HostAnswers);
        }
        // A new witness has yet to try.
        let witnessed_at = absence.verdict_at.max(absence.witnesses_since).max(host.power.at);
        match self.alarm_after(witnessed_at) {
            Expected::Exactly(_) if now < ledger.majority_since + START_LAG => {
                Expected::Excused(Excuse::Minority)
            }
            expected => expected,
        }
    }

    /// Returns why the witnesses may be wrong about a server that works.
    fn excuse_of_witnesses(self, own: &ServerFacts) -> Option<Excuse> {
        let server = Server { target: self.host.number.into(), own, host: self.host };
        Excuse::of_rate_limit(server, self.ledger)
    }

    /// Returns whether a program may replace `server`.
    fn may_be_failed(self, server: &ServerFacts) -> bool {
        // The host may have been replaced long ago, or a disk may have missed that it has returned.
        let is_from_disk = self.host.absence.is_some_and(|it| it.knowledge == Knowledge::Saved);
        server.failing_at.is_some_and(|at| self.now < at + LAG + server.delay) && !is_from_disk
    }

    fn after(self, change: Timestamp, shown: Shown) -> Expected {
        if self.now >= change + LAG { Expected::Exactly(shown) } else { Expected::Anything }
    }

    fn alarm_after(self, change: Timestamp) -> Expected {
        if self.now >= change + LAG { Expected::Exactly(Shown::Alarm) } else { Expected::Listed }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::world::script::Step;
    use crate::sim::world::script::tests::ledger_with_servers;

    #[test]
    fn a_lost_a_missing_and_a_false_alarm_are_rejected_and_so_is_a_verdict_from_a_disk() {
        let mut ledger = ledger_with_servers(4);
        for (step, host) in [(Step::PowerOff, 0), (Step::PowerOff, 3), (Step::Forget, 3)] {
            ledger.record(&step, host.into());
        }
        ledger.advance(ledger.now + 2 * START_LAG);
        let truth = |host| Truth { ledger: &ledger, host: &ledger[host], now: ledger.now };
        let fault = |expected, shown| compare(expected, shown, &mut Report::default()).err();
        let server = truth(0).of_server(&ledger[0].servers[0]);
        assert_eq!([truth(0).of_agent(), server].map(|it| fault(it, Shown::Alarm)), [None; 2]);
        assert_eq!(fault(truth(0).of_agent(), Shown::NotListed), Some("has lost"));
        assert_eq!(fault(server, Shown::NotListed), Some("has lost"));
        assert_eq!(fault(server, Shown::Quiet), Some("has no alarm for"));
        assert_eq!(fault(truth(1).of_agent(), Shown::Alarm), Some("has a false alarm for"));
        assert_eq!(fault(truth(3).of_agent(), Shown::Alarm), Some("still lists"));
        assert_eq!([0, 1].map(|it| truth(it).may_be_failed(&ledger[it].servers[0])), [true, false]);
        (1..3).for_each(|host| ledger.record(&Step::KillAgent, host.into()));
        let truth = Truth { ledger: &ledger, host: &ledger[0], now: ledger.now };
        assert!(!truth.may_be_failed(&ledger[0].servers[0]));
    }
}
