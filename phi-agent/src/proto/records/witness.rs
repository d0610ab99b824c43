//! Checks the hosts of the neighbours that have services: is only the agent gone, or the host?

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::io::Output;
use crate::proto::send::Transport;
use crate::proto::state::Liveness;
use crate::proto::table::{Member, Table};
use crate::wire::record::{CHECKED_MAX, Check};

/// So many checks in a row must fail. With 30 % loss, one series in 800 does so by chance.
const MISSES: u8 = 10;
/// Between two checks while a verdict is open, …
const QUICK: Duration = Duration::from_millis(250);
/// … while the agent is absent or a check was lost, …
const STEADY: Duration = Duration::from_secs(1);
/// … and otherwise. A firewall may have changed.
const RARE: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
pub(super) struct Witness(BTreeMap<NodeId, Host>);

#[derive(Debug)]
struct Host {
    addr: SocketAddr,
    has_worked: bool,
    /// Whether the agent was in doubt or absent at the last look.
    is_missed: bool,
    /// The checks since the last answer. The last one may still be answered.
    unanswered: u8,
    checked: Option<Timestamp>,
}

impl Witness {
    pub(super) fn is_idle(&self) -> bool {
        self.0.is_empty()
    }

    /// Checks the hosts of `neighbours` from now on. Absent members stay, although they have no
    /// neighbours.
    pub(super) fn review(&mut self, neighbours: &[NodeId], table: &Table) {
        self.0.retain(|id, host| {
            let member = table.get(*id).filter(|member| member.host() == host.addr);
            member.is_some_and(|member| match member.state.liveness {
                Liveness::Up => neighbours.contains(id),
                Liveness::Suspect | Liveness::Away | Liveness::Down => true,
                Liveness::Left => false,
            })
        });
        // Only a handshake shows that an address is the member's own.
        for member in neighbours.iter().filter_map(|id| table.get(*id)).filter(|it| it.is_met()) {
            if self.0.len() < CHECKED_MAX {
                self.0.entry(member.id).or_insert_with(|| Host::new(member.host()));
            }
        }
    }

    /// Records that the host at `addr` answers. Returns whether a check of it was open.
    pub(super) fn on_answer(&mut self, addr: SocketAddr) -> bool {
        let mut was_open = false;
        for host in self.0.values_mut().filter(|host| host.addr == addr) {
            was_open |= host.unanswered > 0;
            (host.has_worked, host.unanswered) = (true, 0);
        }
        was_open
    }

    /// Discards the failures of absent members' hosts. In a minority, the fault may be here.
    pub(super) fn abstain(&mut self) {
        for host in self.0.values_mut().filter(|host| host.is_missed) {
            host.unanswered = host.unanswered.min(1);
        }
    }

    /// Starts the checks that are due. Returns when the next one is.
    pub(super) fn proceed(&mut self, table: &Table, net: &mut Transport) -> Timestamp {
        let hosts = self.0.iter_mut().filter_map(|(id, host)| Some((table.get(*id)?, host)));
        hosts.map(|(member, host)| host.proceed(member, net)).min().unwrap_or(Timestamp::MAX)
    }

    /// Returns what the others must know. An answer matters only if the host `is_accused`.
    pub(super) fn results(
        &self,
        table: &Table,
        is_accused: impl Fn(NodeId) -> bool,
    ) -> Vec<(NodeId, Check)> {
        let result = |(id, host): (&NodeId, &Host)| {
            let member = table.get(*id)?;
            let check = match (host.has_worked, host.unanswered > MISSES) {
                (false, true) => Check::Blocked,
                _ if member.is_present() => return None,
                (true, true) => Check::Fails(member.state.incarnation.start),
                (true, false) if host.unanswered < MISSES / 2 && is_accused(*id) => Check::Answers,
                (_, false) => return None,
            };
            Some((*id, check))
        };
        self.0.iter().filter_map(result).collect()
    }
}

impl Host {
    const fn new(addr: SocketAddr) -> Self {
        Self { addr, has_worked: false, is_missed: false, unanswered: 0, checked: None }
    }

    fn proceed(&mut self, member: &Member, net: &mut Transport) -> Timestamp {
        let is_doubted = member.active_watch().is_some_and(|watch| watch.probing().is_some());
        let is_missed = is_doubted || member.state.liveness != Liveness::Up;
        if std::mem::replace(&mut self.is_missed, is_missed) && !is_missed && self.has_worked {
            self.unanswered = self.unanswered.min(1); // the outage explains these failures
        }
        if self.due_at(member, net) <= net.cx.now {
            (self.checked, self.unanswered) = (Some(net.cx.now), self.unanswered.saturating_add(1));
            self.has_worked &= is_missed || self.unanswered <= MISSES;
            // Behind a mapped port, another host would answer.
            if !member.advertises {
                net.cx.outbox.push(Output::CheckHost(self.addr));
            }
        }
        self.due_at(member, net)
    }

    fn due_at(&self, member: &Member, net: &Transport) -> Timestamp {
        let interval = member.interval.get().max(STEADY);
        let answer = net.answer_wait(member.watch.as_deref());
        let pause =
            match ((1..=MISSES).contains(&self.unanswered), self.is_missed && self.has_worked) {
                (true, true) => QUICK.max(interval / 4).max(net.slack()).max(answer),
                (true, false) | (false, true) => interval.max(answer),
                (false, false) => RARE,
            };
        self.checked.map_or(net.cx.now, |last| last.saturating_add(pause))
    }
}
