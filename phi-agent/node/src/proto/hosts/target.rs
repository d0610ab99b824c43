//! The checks of one member: of its host, and of the ports of its services.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::num::NonZeroU16;
use std::time::Duration;

use phi_core::Timestamp;

use super::results;
use super::series::{Series, Spacing};
use crate::ident::Incarnation;
use crate::proto::config::Safeguard;
use crate::proto::records::Reading;
use crate::proto::send::Transport;
use crate::proto::state::Liveness;
use crate::proto::table::Member;
use crate::wire::record::Check;
use crate::wire::service::{Service, ServiceReason};
use crate::wire::trial::{Outcome, Trial};

/// Between two checks while a verdict is open, …
const QUICK: Duration = Duration::from_millis(250);
/// … while the agent is absent or a check was lost, …
const STEADY: Duration = Duration::from_secs(1);
/// … and otherwise. A firewall may have changed.
const RARE: Duration = Duration::from_secs(60);
/// The same for a host without services.
const RARE_BARE: Duration = Duration::from_secs(300);
/// The shortest pause after a port has answered. `ufw limit` rejects the sixth connection in 30 s,
/// which would look like a closed port, and lock this host out.
const OPEN_PORT: Duration = Duration::from_secs(10);
/// How long a datagram of an absent agent counts. One that hears nobody sends every 5 s or sooner.
const HEARD_FOR: Duration = Duration::from_secs(12);

/// Why this node checks a host.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    /// It has checked the host while the agent was up.
    Neighbour,
    /// It began when the agent was absent: for lack of others, or because it hears the agent.
    Helper,
    /// It was chosen when the agent was absent, because it is no neighbour.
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
    /// The incarnation in which the agent was in doubt or absent at the last look.
    missed: Option<Incarnation>,
    heard_until: Option<Timestamp>,
    /// The start of the member that was told of the last answer.
    told: Option<u64>,
    host: Series,
    ports: BTreeMap<NonZeroU16, Series>,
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
        let (host, ports) = Default::default();
        Self { addr, role, missed: None, heard_until: None, told: None, host, ports }
    }

    /// Records that the host answers. Returns whether a check of it was open.
    pub(super) const fn on_answer(&mut self) -> bool {
        self.told = None;
        self.host.on_answer()
    }

    pub(super) fn on_connected(&mut self, addr: SocketAddr) {
        let port = NonZeroU16::new(addr.port()).filter(|_| addr.ip() == self.addr.ip());
        let _was_open = port.and_then(|port| self.ports.get_mut(&port)).map(Series::on_answer);
    }

    /// Records a datagram of the agent. Returns whether that is news.
    pub(super) fn on_heard(&mut self, member: &Member, now: Timestamp) -> bool {
        // With a long interval, the next datagram may take longer: allow for three lost ones.
        let until = now.saturating_add(HEARD_FOR.max(member.interval.get() * 4));
        self.heard_until.replace(until).is_none()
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
        self.ports.values_mut().chain([&mut self.host]).for_each(Series::excuse);
    }

    /// Returns whether the member must be told now that its host answers.
    pub(super) fn take_news(&mut self, member: &Member) -> bool {
        let start = member.state.incarnation.start;
        self.host.outcome(false) == Outcome::Answers && self.told.replace(start) != Some(start)
    }

    /// Checks the ports of `services` from now on, but no more than `room` allows.
    pub(super) fn follow(&mut self, member: &Member, services: &[Service], room: &mut usize) {
        // A service that is not up has no open port. Its failures would look like a firewall.
        let is_wanted = |it: &&Service| !member.is_present() || it.reason == ServiceReason::Alive;
        let ports =
            services.iter().filter(is_wanted).filter_map(Service::witnessed_port).take(*room);
        let known = |port| self.ports.get(&port).copied().unwrap_or_default();
        self.ports = ports.map(|port| (port, known(port))).collect();
        *room -= self.ports.len();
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
        self.heard_until.take_if(|until| now >= *until || !is_missed);
        let interval = member.interval.get().max(STEADY);
        let answer = net.answer_wait(member.active_watch());
        let is_heard = !net.cx.health.seems_unheard(interval.saturating_add(QUICK), now);
        let spacing = |series: &Series| {
            // The quick checks begin with the first doubt, to be done when the agent is down.
            if !member.is_present() || is_missed && has_services && series.has_worked() {
                let open = QUICK.max(interval / 4).max(net.slack()).max(answer);
                let steady = interval.max(answer);
                return Spacing { open, answered: steady, settled: steady, is_heard };
            }
            let rare = if has_services { RARE } else { RARE_BARE };
            Spacing { open: interval.max(answer), answered: rare, settled: rare, is_heard }
        };
        let port_spacing = |series: &Series| {
            let usual = spacing(series);
            Spacing { answered: usual.answered.max(OPEN_PORT), ..usual }
        };
        if self.host.take_turn(spacing(&self.host), !is_missed, now) && may_connect(member) {
            connects.add(self.addr, None);
            // If the host has died, an old answer of a port must not hold up the verdict.
            if is_missed && self.host.has_first_miss() {
                self.ports.values_mut().for_each(Series::hurry);
            }
        }
        let mut due =
            self.host.due_at(spacing(&self.host)).min(self.heard_until.unwrap_or(Timestamp::MAX));
        for (port, series) in &mut self.ports {
            if series.take_turn(port_spacing(series), !is_missed, now) && may_connect(member) {
                connects.add(self.addr, Some(*port));
            }
            due = due.min(series.due_at(port_spacing(series)));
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
            ports: self.ports.iter().map(|(port, it)| (*port, it.outcome(false))).collect(),
        };
        let has = |wanted| trial.outcomes().any(|it| it == wanted);
        let is_awaited = trial.is_outsider && trial.host != Outcome::Open;
        let matters = is_awaited || trial.hears || has(Outcome::Answers);
        // Each trial is a new record for all members. Good news waits until it refutes something.
        let is_due = results::raises_question(&trial)
            || matters && results::is_in_question(records, member.id);
        is_due.then_some(trial)
    }

    fn host_outcome(&self, member: &Member, records: Reading<'_>) -> Outcome {
        // A new witness has never seen the check work. It relies on the member's own word.
        let can_work = may_connect(member)
            && records.cx.has(Safeguard::HostFact)
            && records.current(records.cx.me.id()).is_some_and(|own| own.is_witness)
            && records.current(member.id).is_some_and(|theirs| theirs.is_reached)
            && !results::is_check_blocked(records, member.id);
        self.host.outcome(can_work)
    }
}

/// Behind a mapped port, another host would answer. And one member's word shows no address.
const fn may_connect(member: &Member) -> bool {
    !member.path.advertises && (member.is_met() || member.claims.is_confirmed)
}
