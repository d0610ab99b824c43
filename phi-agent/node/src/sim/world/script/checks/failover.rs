//! `failover`: `phi wait … failed` says yes soon after a death, and never while an instance serves.

use std::collections::BTreeSet;
use std::time::Duration;

use phi_core::Timestamp;

use super::{Agents, Checked, Excuse, Report};
use crate::ident::Name;
use crate::services::verdict::Who;
use crate::sim::world::script::ledger::{Agent, Ledger, Life, Power, Server};
use crate::sim::world::script::{LAG, SECOND};

/// When a server died, and how much later than usual that may be known.
type Death = (Timestamp, Duration);

#[derive(Debug, Default)]
pub(super) struct Failover {
    /// Each question that has had its yes, with the host that was asked and the time of the death.
    answered: BTreeSet<(usize, String, Timestamp)>,
}

impl Failover {
    pub(super) fn look(
        &mut self,
        ledger: &Ledger,
        agents: &mut Agents<'_>,
        report: &mut Report,
    ) -> Checked {
        let names: BTreeSet<&Name> = ledger.servers().map(|server| &server.own.name).collect();
        for name in names {
            let instances: Vec<_> = ledger.servers().filter(|it| it.own.name == *name).collect();
            let deaths: Vec<_> = instances.iter().map(|server| death(*server, ledger)).collect();
            for (server, death) in instances.iter().zip(&deaths) {
                let who = Who { host: server.host.name.clone(), service: Some(name.clone()) };
                death.iter().try_for_each(|it| self.demand((&who, *it), ledger, agents, report))?;
            }
            let anywhere = Who { host: None, service: Some(name.clone()) };
            let last = deaths.iter().flatten().max();
            let mut others = instances.iter().zip(&deaths).filter(|(_, death)| death.is_none());
            match last {
                Some(&last) if others.all(|(server, _)| is_past(*server, last)) => {
                    self.demand((&anywhere, last), ledger, agents, report)?;
                }
                _ => forbid(&anywhere, &instances, ledger, agents)?,
            }
        }
        Ok(())
    }

    /// Asks each member until it says that `who` has failed.
    fn demand(
        &mut self,
        (who, (died_at, delay)): (&Who, Death),
        ledger: &Ledger,
        agents: &mut Agents<'_>,
        report: &mut Report,
    ) -> Checked {
        if report.accepts(Excuse::Minority.when(ledger.majority_since >= died_at)) {
            return Ok(());
        }
        report.in_force("failover");
        let bound = ledger.bounds.down_within + delay;
        for asked in ledger.present() {
            let key = (asked, who.to_string(), died_at);
            if self.answered.contains(&key) || agents.has_failed(asked, who) {
                self.answered.insert(key);
            } else if ledger.since(died_at) >= bound {
                return Err(format!("n{asked} has not found in {bound:.0?} that {who} has failed"));
            }
        }
        Ok(())
    }
}

/// Returns the death of a server, if there is evidence, and no agent or link has changed since.
fn death(Server { own, host, .. }: Server<'_>, ledger: &Ledger) -> Option<Death> {
    let died_at = own.life.at;
    let is_planned = died_at < own.planned_until();
    let is_cut = ledger.hosts.iter().any(|host| host.cut_off_until() > died_at - LAG);
    if own.life.state != Life::Dead || died_at < ledger.changed_at || is_planned || is_cut {
        return None;
    }
    match (host.agent.state, host.power.state) {
        (Agent::Runs, _) if own.is_seen => Some((died_at, own.delay)),
        (Agent::Silent, Power::Off) if host.agent.at == died_at => {
            (!host.may_have_expired(ledger.now)).then_some((died_at, Duration::ZERO))
        }
        _ => None,
    }
}

/// Returns whether an instance must not hold up the verdict on a later death. That is so if its
/// host had left or expired, or if a reboot had ended it.
fn is_past(Server { own, host, .. }: Server<'_>, (died_at, _): Death) -> bool {
    let is_agent_known = host.agent.at + LAG < died_at;
    let has_left = !host.is_member() && is_agent_known;
    let has_missed_boot = own.life.state == Life::Dead && own.life.at < host.power.at;
    let is_lost_in_reboot = has_missed_boot && host.runs() && is_agent_known;
    has_left || is_lost_in_reboot || host.has_expired(died_at)
}

/// Asks one member whether a service has failed, if its agent has long reported an instance as up.
fn forbid(
    who: &Who,
    instances: &[Server<'_>],
    ledger: &Ledger,
    agents: &mut Agents<'_>,
) -> Checked {
    let serves = |server: &&Server<'_>| {
        server.host.is_present() && server.own.reported_for >= LAG + server.own.delay
    };
    let Some(healthy) = instances.iter().find(serves) else { return Ok(()) };
    match asker(ledger) {
        Some(asked) if agents.has_failed(asked, who) => {
            Err(format!("n{asked} says that {who} has failed, while {:?} serves", healthy.target))
        }
        _ => Ok(()),
    }
}

/// Returns the present member whose turn it is to get the questions of this second.
pub(super) fn asker(ledger: &Ledger) -> Option<usize> {
    let present = ledger.present();
    let second = (ledger.now - Timestamp::ORIGIN).as_nanos() / SECOND.as_nanos();
    present.get(usize::try_from(second).ok()?.checked_rem(present.len())?).copied()
}
