//! Checks one member's host and the ports of its services, and says what to publish about them.
//!
//! If the agent of `web2` falls silent, its neighbour `web1` must tell a dead host from a stopped
//! agent, so it opens TCP connections to that host. A firewall may block those anyway. So `web1`
//! also checks rarely while the agent is up, to learn whether such connects work at all.
//!
//! As soon as `web1` *misses* the agent, which means that it probes the agent or does not list it
//! as up, the checks of a host with services become quick. Their result is then ready when the
//! agent is declared down.
//!
//! Each published result is a new version of the data that `web1` sends to all members, its
//! *record*. So `web1` publishes one only when it can decide something.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::num::NonZeroU16;
use std::time::Duration;

use phi_core::Timestamp;

use super::port_check::{self, PortCheck};
use super::port_schedule::PortSchedule;
use super::series::{Series, Spacing};
use super::{reach, results};
use crate::ident::Incarnation;
use crate::proto::config::Safeguard;
use crate::proto::records::Reading;
use crate::proto::send::Transport;
use crate::proto::state::Liveness;
use crate::proto::table::Member;
use crate::wire::Interval;
use crate::wire::reach::{Reach, ReachReport};
use crate::wire::record::Check;
use crate::wire::service::{Service, ServiceReason};
use crate::wire::trial::{Outcome, Trial};

/// The least time between two checks of a missed agent's host while the outcome is open. It is
/// short, so that enough checks in a row have failed by the time that the agent is down.
const SPACING_WHILE_OPEN: Duration = Duration::from_millis(250);
/// The least time between two checks of an absent agent's host once the outcome is known. They go
/// on because the host may still die or return, but slowly, because an absence can last for days.
/// It also applies after a lost check while the agent is up.
const SPACING_WHILE_ABSENT: Duration = Duration::from_secs(1);
/// The time between two checks while the agent is up. Without them, a new firewall rule would go
/// unnoticed, and later make a running host look dead. They are rare, because they never end.
const SPACING_WHILE_UP: Duration = Duration::from_mins(1);
/// The time between two checks of a host without services while its agent is up. It is longer,
/// because the result matters only if a program asks about that host.
const SPACING_WITHOUT_SERVICES: Duration = Duration::from_mins(5);
/// How long a datagram of an absent agent counts as a sign of life, which keeps its host from being
/// called lost. An agent that hears no member sends one every 5 s or sooner, so one of them can be
/// lost. A longer time would delay the result if that host then dies.
const HEARD_FOR: Duration = Duration::from_secs(12);
/// The most lost host checks in a row that are put down to a lossy link. Further ones suggest that
/// the host has died, and make this node check its ports at once. Without a limit, one long outage
/// would make later losses look usual, and delay those checks.
const USUAL_MISSES_MAX: u8 = 3;

/// Returns how often a witness checks a lost host whose agent has this `interval`.
pub(crate) fn recheck_spacing(interval: Interval) -> Duration {
    interval.get().max(SPACING_WHILE_ABSENT)
}

/// Why this node checks a host.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    /// It has checked the host while the agent was up.
    Neighbour,
    /// It began when the agent was absent: for lack of others, or because it hears the agent.
    Helper,
    /// It was chosen when the agent was absent, because it is not a neighbour.
    Outsider,
}

/// The connects that are due.
#[derive(Debug, Default)]
pub(super) struct Connects {
    pub(super) hosts: Vec<SocketAddr>,
    pub(super) ports: Vec<SocketAddr>,
}

#[derive(Debug)]
pub(super) struct Target {
    pub(super) addr: SocketAddr,
    pub(super) role: Role,
    /// The incarnation in which the agent was missed in the last round of checks.
    missed: Option<Incarnation>,
    /// Until when the missed agent counts as heard, because of a datagram or a vouch.
    heard_until: Option<Timestamp>,
    /// The start of the member that was told of the last answer.
    notified_in: Option<u64>,
    host: Series,
    /// The most host checks in a row that the link has lost while the agent has been missed.
    usual_misses: u8,
    ports: BTreeMap<NonZeroU16, PortCheck>,
    pub(super) schedule: PortSchedule,
    /// Whether any witness reported a failure for routing in the last round of checks.
    is_in_question: bool,
}

impl Connects {
    fn add(&mut self, mut addr: SocketAddr, port: Option<NonZeroU16>) {
        let Some(port) = port else { return self.hosts.push(addr) };
        addr.set_port(port.get());
        self.ports.push(addr);
    }
}

impl Target {
    pub(super) fn new(addr: SocketAddr, role: Role) -> Self {
        let (host, ports, schedule) = Default::default();
        Self {
            addr,
            role,
            missed: None,
            heard_until: None,
            notified_in: None,
            host,
            usual_misses: 0,
            ports,
            schedule,
            is_in_question: false,
        }
    }

    /// Records that the host answers. Returns whether a check of it was open.
    pub(super) fn on_answer(&mut self) -> bool {
        self.notified_in = None;
        self.usual_misses = self.host.misses().clamp(self.usual_misses, USUAL_MISSES_MAX);
        self.host.on_answer()
    }

    /// Returns the connects to the service at `addr`, if that is on this host.
    pub(super) fn port_mut(&mut self, addr: SocketAddr) -> Option<&mut Series> {
        let port = NonZeroU16::new(addr.port()).filter(|_| addr.ip() == self.addr.ip())?;
        Some(&mut self.ports.get_mut(&port)?.series)
    }

    /// Returns whether the agent is missed, and its host has answered the last check.
    pub(super) fn is_only_agent_missed(&self) -> bool {
        self.is_missed() && self.host.answered_at().is_some()
    }

    /// Records a datagram of the agent. Returns whether that is news.
    pub(super) fn on_heard(&mut self, member: &Member, now: Timestamp) -> bool {
        // With a long interval, the next datagram may take longer: allow for three lost ones.
        let until = now + HEARD_FOR.max(member.interval.get() * 4);
        self.hear_until(until)
    }

    /// Counts the agent as heard at least `until` then. Returns whether that is news.
    pub(super) fn hear_until(&mut self, until: Timestamp) -> bool {
        let is_news = self.heard_until.is_none();
        self.heard_until = self.heard_until.max(Some(until));
        is_news
    }

    /// Returns whether the agent is missed, and its host has not answered the first checks.
    pub(super) fn is_failing(&self) -> bool {
        self.is_missed() && self.host.outcome(false) >= Outcome::Tried
    }

    pub(super) const fn is_missed(&self) -> bool {
        self.missed.is_some()
    }

    /// Returns whether the agent is not missed, and the check of its host has a result.
    pub(super) const fn is_settled(&self) -> bool {
        !self.is_missed() && self.host.is_settled()
    }

    /// Discards all failures.
    pub(super) fn excuse(&mut self) {
        self.ports
            .values_mut()
            .map(|check| &mut check.series)
            .chain([&mut self.host])
            .for_each(Series::excuse);
    }

    /// Returns whether the member must be told now that its host answers.
    pub(super) fn take_news(&mut self, member: &Member) -> bool {
        let start = member.state.incarnation.start;
        self.host.outcome(false) == Outcome::Answers
            && self.notified_in.replace(start) != Some(start)
    }

    /// Checks the ports of `services` from now on, but no more than `room` allows.
    pub(super) fn follow(&mut self, member: &Member, services: &[Service], room: &mut usize) {
        // A service that is not up has no open port. Its failures would look like a firewall.
        let is_wanted =
            |service: &&Service| !member.is_present() || service.reason == ServiceReason::Alive;
        let ports =
            services.iter().filter(is_wanted).filter_map(Service::witnessed_port).take(*room);
        let known = |port| self.ports.get(&port).copied().unwrap_or_default();
        self.ports = ports.map(|port| (port, known(port))).collect();
        *room -= self.ports.len();
    }

    /// Ends the pauses of the open ports of an absent member, if this witness has its turn or
    /// another one has a new failure. Returns when to call again.
    pub(super) fn plan_ports(&mut self, member: &Member, records: Reading<'_>) -> Timestamp {
        let now = records.cx.now;
        let is_in_question = !member.is_present() && reach::is_in_question(member, records);
        let was_in_question = std::mem::replace(&mut self.is_in_question, is_in_question);
        for (port, check) in &mut self.ports {
            check.answers_another =
                is_in_question && reach::answers_another(member, *port, records);
        }
        let last = self.ports.values().filter_map(|check| check.series.answered_at()).max();
        let Some(last) = last.filter(|_| !member.is_present()) else { return Timestamp::MAX };
        self.wait_for_first_turn(member, now);
        let must_recheck = is_in_question && !was_in_question;
        if !must_recheck {
            // Getting into turn can wait, so it must leave some of the budget for a retry.
            let mut open = self.ports.values().filter(|check| check.series.answered_at().is_some());
            let turn = self.schedule.shift_at(last, member.lasted(now), now);
            let turn = turn.filter(|turn| open.all(|check| *turn >= check.rested_at()));
            if turn.is_none_or(|turn| turn > now) {
                return turn.unwrap_or(Timestamp::MAX);
            }
        }
        self.hurry_ports();
        Timestamp::MAX
    }

    /// All witnesses connect when an absence begins, and get into turn with an early connect. One
    /// that cannot afford that leaves out the first of the two.
    ///
    /// A server that opens its port late costs all witnesses retries. Without this rule, they would
    /// then connect at the same moments, and leave the port unchecked for a whole pause.
    fn wait_for_first_turn(&mut self, member: &Member, now: Timestamp) {
        let turn = self.schedule.first_turn(member.lasted(now), now);
        if self.ports.values().any(|check| turn < check.rested_at()) {
            self.ports.values_mut().for_each(|check| check.waits_until = turn);
        }
    }

    fn hurry_ports(&mut self) {
        self.ports.values_mut().for_each(|check| check.series.hurry());
    }

    /// Returns the failed host checks in a row that the loss of the link does not explain.
    const fn host_misses(&self) -> u8 {
        self.host.misses().saturating_sub(self.usual_misses)
    }

    /// Starts the checks that are due. Returns when to call again.
    pub(super) fn proceed(
        &mut self,
        member: &Member,
        has_services: bool,
        connects: &mut Connects,
        net: &Transport,
    ) -> Timestamp {
        let now = net.cx.now;
        let is_doubted = member.active_watch().is_some_and(|watch| watch.probing().is_some());
        let is_missed = is_doubted || member.state.liveness != Liveness::Up;
        let missed = is_missed.then_some(member.state.incarnation);
        if std::mem::replace(&mut self.missed, missed).is_some_and(|old| Some(old) != missed) {
            self.excuse(); // the outage explains these failures
        }
        if !is_missed {
            self.usual_misses = 0;
        }
        self.heard_until.take_if(|until| now >= *until || !is_missed);
        let interval = recheck_spacing(member.interval);
        let answer = net.answer_wait(member.active_watch());
        let is_heard =
            !net.cx.health.seems_unheard(interval.saturating_add(SPACING_WHILE_OPEN), now);
        let spacing = |series: &Series| {
            // The quick checks begin with the first probe of the agent, to be done when the agent
            // is down.
            if !member.is_present() || is_missed && has_services && series.has_worked() {
                let open = SPACING_WHILE_OPEN.max(interval / 4).max(net.slack()).max(answer);
                let steady = interval.max(answer);
                return Spacing { open, answered: steady, settled: steady, is_heard };
            }
            let rare = if has_services { SPACING_WHILE_UP } else { SPACING_WITHOUT_SERVICES };
            Spacing { open: interval.max(answer), answered: rare, settled: rare, is_heard }
        };
        let port_spacing = |series: &Series| {
            let usual = spacing(series);
            Spacing { answered: usual.answered.max(port_check::PAUSE), ..usual }
        };
        if self.host.take_turn(spacing(&self.host), !is_missed, now) && member.may_check_host() {
            connects.add(self.addr, None);
            // If the host has died, an old answer of a port must not hold up the verdict.
            if is_missed && self.host_misses() == 1 {
                self.hurry_ports();
            }
        }
        let mut due =
            self.host.due_at(spacing(&self.host)).min(self.heard_until.unwrap_or(Timestamp::MAX));
        // A witness's report of a failure counts as one miss, so a lost connect is retried at once.
        let other_misses = self.host_misses().saturating_add(self.is_in_question.into());
        for (port, check) in &mut self.ports {
            let is_due =
                check.take_turn(port_spacing(&check.series), other_misses, !is_missed, now);
            if is_due && member.may_check_host() {
                connects.add(self.addr, Some(*port));
            }
            due = due.min(check.due_at(port_spacing(&check.series), other_misses));
        }
        due
    }

    /// Returns what agents of all versions must know. An answer matters only if another member
    /// fails to reach the host.
    pub(super) fn check(&self, member: &Member, records: Reading<'_>) -> Option<Check> {
        match self.host_outcome(member, records) {
            Outcome::Exhausted if self.role == Role::Neighbour => Some(Check::Blocked),
            _ if member.is_present() => None,
            Outcome::Lost => Some(Check::Fails(member.state.incarnation.start)),
            Outcome::Answers => results::is_accused(records, member.id).then_some(Check::Answers),
            Outcome::Open | Outcome::Tried | Outcome::Exhausted => None,
        }
    }

    /// Returns the details about an absent member, once they can decide something.
    pub(super) fn trial(&self, member: &Member, records: Reading<'_>) -> Option<Trial> {
        let trial = Trial {
            subject: member.id,
            incarnation: member.state.incarnation,
            is_outsider: self.role == Role::Outsider,
            hears: self.heard_until.is_some(),
            host: self.host_outcome(member, records),
            ports: self
                .ports
                .iter()
                .map(|(port, check)| (*port, check.series.outcome(false)))
                .collect(),
        };
        let has = |wanted| trial.outcomes().any(|outcome| outcome == wanted);
        let is_awaited = trial.is_outsider && trial.host != Outcome::Open;
        let matters = is_awaited || trial.hears || has(Outcome::Answers);
        // Each trial is a new record for all members. Good news waits until it refutes something.
        let is_due = results::raises_question(&trial, records)
            || trial.hears && member.has_agent_ended() && records.is_embedded(member.id)
            || matters && results::is_in_question(records, member.id);
        is_due.then_some(trial)
    }

    /// Returns the evidence for routing about an absent member, once any witness has a failure.
    pub(super) fn reach(&self, member: &Member, records: Reading<'_>) -> Option<ReachReport> {
        // After a restart of all agents, no other source says whether the host answers.
        let is_awaited =
            self.is_in_question || member.is_missing() || records.is_recalled(member.id);
        // A host that has died with its agent is in no list. That common case must cost no record.
        if !is_awaited && !member.has_host_outlived_agent() || !member.may_check_host() {
            return None;
        }
        let last_report = reach::report(records.draft(), member);
        let result = |(port, series): (Option<NonZeroU16>, &Series)| {
            // A new witness takes over from the others, so that a rolling restart loses nothing.
            if !series.has_worked() && reach::was_gone(member, port, records) {
                return Some((port, Reach::Gone));
            }
            let has_worked_elsewhere = port.is_none() && can_host_check_work(member, records);
            let found = series.streak.reach(recheck_spacing(member.interval), records.cx.now);
            // An open connect does not withdraw a result, but a first one waits for its answer.
            let reach = found.or_else(|| last_report?.result(port))?;
            // A witness whose retry must wait withdraws its result. If it repeated an old answer,
            // the witnesses could keep each other from retrying a dead port.
            let check = port.and_then(|port| self.ports.get(&port));
            if found.is_none() && check.is_some_and(|check| check.is_held_back(records.cx.now)) {
                return None;
            }
            series.should_work(has_worked_elsewhere).then_some((port, reach))
        };
        let ports = self.ports.iter().map(|(port, check)| (Some(*port), &check.series));
        let results = ports.chain([(None, &self.host)]).filter_map(result).collect();
        let report =
            ReachReport { subject: member.id, start: member.state.incarnation.start, results };
        (report.has_failure() || is_awaited).then_some(report)
    }

    fn host_outcome(&self, member: &Member, records: Reading<'_>) -> Outcome {
        self.host.outcome(can_host_check_work(member, records))
    }
}

/// Returns whether the member's record says that its host answers host checks. A new witness has
/// never seen that check work, and so relies on the record.
fn can_host_check_work(member: &Member, records: Reading<'_>) -> bool {
    member.may_check_host()
        && records.cx.has(Safeguard::HostFact)
        && records.current(records.cx.me.id()).is_some_and(|own| own.is_witness)
        && records.current(member.id).is_some_and(|theirs| theirs.is_reached)
        && !results::is_check_blocked(records, member.id)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns how many misses count after five failed host checks, if an earlier run of `lost`
    /// ones has ended with an answer.
    fn counted_misses(lost: u8) -> u8 {
        let mut target = Target::new(([10, 0, 0, 1], 1).into(), Role::Neighbour);
        let spacing = Spacing {
            open: SPACING_WHILE_OPEN,
            answered: SPACING_WHILE_OPEN,
            settled: SPACING_WHILE_OPEN,
            is_heard: true,
        };
        let mut now = Timestamp::ORIGIN;
        for connects in [lost + 1, 6] {
            target.on_answer();
            for _ in 0..connects {
                now = now + SPACING_WHILE_OPEN;
                assert!(target.host.take_turn(spacing, false, now));
            }
        }
        target.host_misses()
    }

    #[test]
    fn only_a_link_that_has_lost_checks_excuses_misses_and_only_a_few() {
        assert_eq!([0, 1, 8].map(counted_misses), [5, 4, 5 - USUAL_MISSES_MAX]);
    }
}
