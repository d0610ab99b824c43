//! At which of this host's addresses a service listens, and so where its checks must go.
//!
//! Another server may have the same port at another address. So a service has one address, and
//! what answers elsewhere says nothing about it.

mod search;

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::time::Duration;

use phi_core::Timestamp;
use serde::{Deserialize, Serialize};

use super::listeners::Listeners;
use super::plan::Sighting;
use crate::wire::service::ListenAddress;
pub(crate) use search::Search;

/// The most addresses that one check tries, next to loopback.
const ADDRESSES_MAX: usize = 32;
/// The most refusing addresses that go to the disk. All services must fit into 64 KiB there.
const SAVED_MAX: usize = 4;
/// The time between two looks at all addresses of the host.
const SURVEY_PAUSE: Duration = Duration::from_mins(1);

/// The addresses of this host, as they are just before a check.
#[derive(Clone, Debug, Default)]
pub(crate) struct HostAddresses {
    pub(crate) agent: Option<AgentAddress>,
    pub(crate) all: Vec<IpAddr>,
    /// Why `all` is empty, if the agent could not read the addresses.
    pub(crate) error: Option<String>,
}

/// The address of this host through which the agent talks to the other members. An agent that
/// listens on all addresses knows it only once it has met a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AgentAddress {
    pub(crate) ip: IpAddr,
    /// Whether the members know the host under another one, because of `advertise` or NAT.
    pub(crate) is_translated: bool,
}

/// How free a check is in its choice of an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Freedom {
    FollowsMoves,
    /// Its request has secrets, which a new listener at another address must not get.
    Stays,
    /// The settings name the address.
    Only(IpAddr),
}

/// What the checks so far have shown about the address of a service.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Whereabouts {
    /// Where the last check has passed.
    home: Option<IpAddr>,
    /// The addresses that refused while `home` passed. No other server has the port there.
    refused: Vec<IpAddr>,
    agent: Option<AgentAddress>,
    /// The address of the agent that `home` is, or was chosen in spite of.
    chosen_for: Option<IpAddr>,
    #[serde(skip)]
    surveyed: Option<Timestamp>,
    /// The addresses that had a server when `home` last passed.
    #[serde(skip)]
    taken: Vec<IpAddr>,
    /// Whether this process has had `agent`. An address from the disk may be gone for good.
    #[serde(skip)]
    is_agent_confirmed: bool,
}

impl HostAddresses {
    /// Returns those of a host with one address next to loopback.
    #[cfg(any(test, feature = "sim"))]
    pub(crate) fn of_one(ip: IpAddr) -> Self {
        Self { agent: Some(AgentAddress { ip, is_translated: false }), all: vec![ip], error: None }
    }

    fn has(&self, ip: IpAddr) -> bool {
        // All of 127.0.0.0/8 is this host, although only one address of it is listed.
        self.all.contains(&ip) || ip.is_ipv4() && ip.is_loopback()
    }

    /// Returns the agent's address, if this host really has it.
    fn preferred(&self) -> Option<IpAddr> {
        self.agent.map(|it| it.ip).filter(|ip| self.has(*ip))
    }

    /// Returns the addresses that others can connect to, the best first.
    fn reachable(&self, listeners: &Listeners) -> Vec<IpAddr> {
        let preferred = self.preferred();
        // A link-local address would need its interface.
        let is_link_local =
            |ip: &IpAddr| matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local());
        let others = self.all.iter().copied().filter(|ip| !ip.is_loopback() && !is_link_local(ip));
        let mut others: Vec<_> = others.filter(|ip| Some(*ip) != preferred).collect();
        others.sort_by_key(|ip| (!listeners.cover(*ip), ip.is_ipv6()));
        preferred.into_iter().chain(others).take(ADDRESSES_MAX).collect()
    }

    /// Returns the addresses of the name `localhost`.
    pub(crate) fn loopback(&self) -> Vec<IpAddr> {
        let both = [Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()];
        both.into_iter().filter(|ip| self.has(*ip)).collect()
    }
}

impl Whereabouts {
    pub(super) fn search(&self, freedom: Freedom, now: Timestamp) -> Search {
        let is_survey = self.surveyed.is_none_or(|at| now >= at + SURVEY_PAUSE);
        Search { known: self.clone(), freedom, is_survey }
    }

    /// Records the address of the agent. An agent that is alone keeps the last one.
    pub(super) fn on_agent(&mut self, agent: Option<AgentAddress>) {
        self.is_agent_confirmed |= agent.is_some();
        if agent.is_some() && agent != self.agent {
            self.agent = agent;
            self.surveyed = None;
        }
    }

    /// Records what a check that has passed found at each address.
    pub(super) fn on_pass(&mut self, seen: &Sighting, now: Timestamp) {
        if self.home != Some(seen.at) {
            self.home = Some(seen.at);
            self.chosen_for = None;
            self.refused.clear();
        }
        self.taken.clone_from(&seen.taken);
        self.refused.retain(|ip| !seen.taken.contains(ip));
        for ip in &seen.refused {
            if !self.refused.contains(ip) {
                self.refused.push(*ip);
            }
        }
        // Addresses come and go. The oldest are the least likely to exist.
        self.refused.drain(..self.refused.len().saturating_sub(ADDRESSES_MAX));
        let has_answered = |ip: &IpAddr| *ip == seen.at || self.refused.contains(ip);
        if let Some(ip) = self.agent.map(|it| it.ip).filter(has_answered) {
            self.chosen_for = Some(ip);
        }
        if seen.is_survey {
            self.surveyed = Some(now);
        }
        debug_assert!(!self.refused.contains(&seen.at), "an address cannot pass and refuse");
    }

    /// Returns whether the last check has passed at `ip`.
    pub(super) fn is_home(&self, ip: IpAddr) -> bool {
        self.home == Some(ip)
    }

    /// Returns whether the choice was made without an answer from the agent's address.
    pub(super) const fn is_provisional(&self) -> bool {
        self.chosen_for.is_none()
    }

    /// Returns where the members must look for the service.
    pub(super) fn listen_address(&self, freedom: Freedom) -> ListenAddress {
        let home = if let Freedom::Only(ip) = freedom { Some(ip) } else { self.home };
        match (home, self.agent) {
            (None, _) => ListenAddress::Member,
            (Some(home), Some(agent)) if home == agent.ip => ListenAddress::Member,
            (Some(home), _) if home.is_loopback() => ListenAddress::Loopback,
            // No member could use an address from behind the translation.
            (Some(_), Some(agent)) if agent.is_translated => ListenAddress::Elsewhere(None),
            (Some(home), _) => ListenAddress::Elsewhere(Some(home)),
        }
    }

    /// Returns what the next process must know.
    pub(super) fn to_save(&self) -> Self {
        let refused = self.refused.iter().copied().take(SAVED_MAX).collect();
        Self {
            home: self.home,
            refused,
            agent: self.agent,
            chosen_for: self.chosen_for,
            ..Self::default()
        }
    }
}

#[cfg(test)]
mod hosts;
#[cfg(test)]
mod tests;
