//! Chooses where one check connects: from the listeners, the host's addresses, and what has passed.
//!
//! 1. An address in the settings decides.
//! 2. If a listener covers the member's address, only that address counts. Clients go there.
//! 3. Otherwise the check tries the member's address, the other listeners, all other addresses, and
//!    loopback last. A NAT rule has no listener. The check keeps the address that has passed.

use std::net::IpAddr;

use super::{ADDRESSES_MAX, Freedom, HostAddresses, Whereabouts};
use crate::services::local::listeners::Listeners;
use crate::services::local::plan::Plan;

/// All that decides where one check goes, except for the present state of the host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Search {
    pub(super) known: Whereabouts,
    pub(super) freedom: Freedom,
    /// Whether it also tries the addresses at which another server may listen.
    pub(super) is_survey: bool,
}

impl Search {
    /// Returns whether the port has accepted in an earlier check.
    pub(crate) const fn has_accepted(&self) -> bool {
        self.known.home.is_some()
    }

    /// Returns where to connect. The error says why the check cannot be made.
    pub(crate) fn plan(&self, host: &HostAddresses, listeners: &Listeners) -> Result<Plan, String> {
        let lacks = |ip| match &host.error {
            Some(error) => format!("listing the addresses of this host failed: {error}"),
            None => format!("this host does not have the address {ip}"),
        };
        if let Freedom::Only(ip) = self.freedom {
            return if host.has(ip) { Ok(Plan::only(ip)) } else { Err(lacks(ip)) };
        }
        if let Some(missing) = self.missing_member(host) {
            // A server on all addresses would pass at any other one, such as that of `docker0`.
            let home = self.known.home.filter(|home| host.has(*home));
            return home.map(Plan::only).ok_or_else(|| lacks(missing));
        }
        let ranked = ranked(host, listeners);
        let mut plan = match (self.covered_member(host, listeners), self.known.home) {
            (Some(member), _) => self.at_member(member, &ranked, listeners),
            (None, None) => Plan::any_of(ranked.clone()),
            (None, Some(home)) if host.has(home) => self.at_home(home, &ranked, host),
            (None, Some(home)) => self.after_lost_home(&ranked, host).ok_or_else(|| lacks(home))?,
        };
        plan.listening = ranked.iter().copied().filter(|ip| listeners.cover(*ip)).collect();
        plan.alternative = self.alternative(&plan, listeners);
        plan.is_survey |= self.is_survey;
        if self.freedom == Freedom::FollowsMoves {
            let is_due = |ip: &IpAddr| self.is_survey || self.known.refused.contains(ip);
            let is_unknown = |ip: &IpAddr| !listeners.cover(*ip) && !plan.candidates.contains(ip);
            let eligible = ranked.into_iter().filter(|ip| self.is_eligible(*ip));
            plan.observed = eligible.filter(is_due).filter(is_unknown).collect();
        }
        Ok(plan)
    }

    /// Returns the member's address, if the host has lost it.
    fn missing_member(&self, host: &HostAddresses) -> Option<IpAddr> {
        // Without its address, the agent has no route from which it could tell.
        let last = self.known.agent.filter(|_| self.known.is_agent_confirmed);
        Some(host.agent.or(last)?.ip).filter(|ip| !host.has(*ip))
    }

    /// Returns the member's address, if the second rule applies.
    fn covered_member(&self, host: &HostAddresses, listeners: &Listeners) -> Option<IpAddr> {
        let known =
            host.agent.or(self.known.agent).map(|agent| agent.ip).filter(|ip| host.has(*ip));
        // Until the agent knows it, any address shows whether the server behind a wildcard works.
        let guess = || {
            let first = *host.reachable(&Listeners::default()).first()?;
            listeners.have_wildcard_for(first).then_some(first)
        };
        let member = known.or_else(guess).filter(|ip| listeners.cover(*ip))?;
        let is_move = self.known.home.is_some_and(|home| home != member)
            && (known.is_none() || self.is_elsewhere_for_good());
        (self.freedom == Freedom::FollowsMoves || !is_move).then_some(member)
    }

    /// A firewall may admit clients only at another address of the same socket. That counts unless
    /// a better address has passed.
    fn at_member(&self, member: IpAddr, ranked: &[IpAddr], listeners: &Listeners) -> Plan {
        let home = self.known.home;
        let may_improve = |home: IpAddr| {
            home.is_loopback() && home != member && self.freedom == Freedom::FollowsMoves
        };
        let is_fallback = |ip: &IpAddr| {
            *ip != member
                && listeners.share_wildcard(member, *ip)
                && home.is_none_or(|home| home == *ip || may_improve(home))
        };
        Plan::unless_blocked(member, ranked.iter().copied().filter(is_fallback))
    }

    fn at_home(&self, home: IpAddr, ranked: &[IpAddr], host: &HostAddresses) -> Plan {
        let follows_moves = self.freedom == Freedom::FollowsMoves;
        // A server on loopback may yet listen on a better address.
        let may_improve = follows_moves && home.is_loopback() && host.preferred() != Some(home);
        let first_choice = self.first_choice(host);
        let is_better = |ip: &IpAddr| Some(*ip) == first_choice || may_improve && !ip.is_loopback();
        let is_free = |ip: &IpAddr| {
            follows_moves
                && self.is_eligible(*ip)
                && self.known.refused.contains(ip)
                && !is_better(ip)
        };
        let mut plan = Plan::only(home);
        plan.candidates.splice(..0, ranked.iter().copied().filter(is_better));
        plan.candidates.extend(ranked.iter().copied().filter(is_free));
        plan
    }

    /// Searches again, because the host has got new addresses.
    fn after_lost_home(&self, ranked: &[IpAddr], host: &HostAddresses) -> Option<Plan> {
        let first_choice = self.first_choice(host);
        let is_candidate = |ip: &IpAddr| {
            let is_free = self.is_eligible(*ip) && !self.known.taken.contains(ip);
            Some(*ip) == first_choice || self.freedom == Freedom::FollowsMoves && is_free
        };
        let candidates: Vec<_> = ranked.iter().copied().filter(is_candidate).collect();
        (!candidates.is_empty()).then(|| Plan::any_of(candidates))
    }

    /// Returns an address that the operator may have meant, should the plan find the port closed.
    fn alternative(&self, plan: &Plan, listeners: &Listeners) -> Option<IpAddr> {
        let asked = plan.expected()?;
        let mut others = plan.listening.iter().copied().filter(|ip| *ip != asked);
        if !listeners.cover(asked) {
            return others.next();
        }
        // A firewall that rejects looks like a container without its server.
        others.find(|ip| ip.is_loopback() && self.is_eligible(*ip))
    }

    /// After a pass elsewhere, loopback never counts: a proxy may listen there.
    fn is_eligible(&self, ip: IpAddr) -> bool {
        !ip.is_loopback() || self.known.home.is_none_or(|home| home.is_loopback())
    }

    /// Returns the agent's address, if it must be tried before the one that has passed: the agent
    /// did not know its address then, or has got a new one since.
    fn first_choice(&self, host: &HostAddresses) -> Option<IpAddr> {
        let Whereabouts { home, refused, agent, .. } = &self.known;
        // An address that stays silent would delay each check.
        let is_due = self.is_survey || *agent != host.agent;
        let is_open = |ip: &IpAddr| Some(*ip) != *home && !refused.contains(ip);
        host.preferred().filter(is_open).filter(|_| is_due && !self.is_elsewhere_for_good())
    }

    fn is_elsewhere_for_good(&self) -> bool {
        self.known.chosen_for.is_some() && self.known.chosen_for != self.known.home
    }
}

/// Returns all addresses at which the service may be, in the order of the third rule.
fn ranked(host: &HostAddresses, listeners: &Listeners) -> Vec<IpAddr> {
    let mut all = host.reachable(listeners);
    for ip in host.loopback().into_iter().chain(listeners.on_loopback().take(ADDRESSES_MAX)) {
        if !all.contains(&ip) {
            all.push(ip);
        }
    }
    all
}
