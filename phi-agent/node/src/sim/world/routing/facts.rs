//! The truth about a site: which servers can serve, and what has become of their agents.

use std::fmt;
use std::time::Duration;

use phi_core::Timestamp;

use super::layout::{Layout, Slot};

#[derive(Debug)]
pub(super) struct Facts {
    pub(super) layout: Layout,
    pub(super) now: Timestamp,
    pub(super) hosts: Vec<HostFacts>,
    pub(super) all_servers: Vec<ServerFacts>,
    /// Until then, the network has a blip, or the cluster recovers from one.
    pub(super) blip_until: Timestamp,
    /// Two hosts that cannot reach each other, or could not a moment ago.
    pub(super) bad_link: Option<[usize; 2]>,
    /// The servers that all agents have just seen fail three times.
    pub(super) flapping: Vec<Slot>,
}

#[derive(Clone, Debug)]
pub(super) struct HostFacts {
    pub(super) machine: Machine,
    pub(super) agent: Agent,
    pub(super) agent_since: Timestamp,
    /// Whether all other agents have restarted while its own was absent.
    pub(super) is_missing: bool,
}

#[derive(Clone, Debug)]
pub(super) struct ServerFacts {
    pub(super) slot: Slot,
    /// Since when it cannot serve, if that is so.
    pub(super) broken_since: Option<Timestamp>,
    /// How long its agent has run since the server was last broken or sick, or the agent silent.
    pub(super) reported_for: Duration,
    /// If it fails its check although it serves: how long its agent has run since.
    pub(super) sick_for: Option<Duration>,
    /// How often it has stopped or failed its check since its last calm minute.
    pub(super) outages: u32,
    /// Whether its agent connects to its port.
    pub(super) checks_own_port: bool,
}

/// All that is true of one server.
#[derive(Clone, Copy, Debug)]
pub(super) struct Server<'a> {
    pub(super) number: usize,
    pub(super) own: &'a ServerFacts,
    pub(super) host: &'a HostFacts,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Machine {
    On,
    /// Only its kernel runs. That accepts connections, which no process answers.
    Hung,
    Off,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Agent {
    Runs,
    /// It has stopped or crashed, and the other members can tell.
    Ended,
    Silent,
    /// It was silent, and then a watchdog killed it.
    Killed,
}

impl Facts {
    pub(super) fn new(layout: Layout, now: Timestamp) -> Self {
        let host = HostFacts {
            machine: Machine::On,
            agent: Agent::Ended,
            agent_since: now,
            is_missing: false,
        };
        let server = |slot| ServerFacts {
            slot,
            broken_since: None,
            reported_for: Duration::ZERO,
            sick_for: None,
            outages: 0,
            checks_own_port: false,
        };
        Self {
            layout,
            now,
            hosts: vec![host; layout.hosts],
            all_servers: layout.slots().into_iter().map(server).collect(),
            blip_until: now,
            bad_link: None,
            flapping: Vec::new(),
        }
    }

    pub(super) fn advance(&mut self, now: Timestamp) {
        let passed = now - self.now;
        self.now = now;
        for server in &mut self.all_servers {
            let Some(host) = self.hosts.get(server.slot.host) else { continue };
            if host.agent == Agent::Runs {
                server.sick_for = server.sick_for.map(|time| time + passed);
            }
            if server.reported_for > Duration::from_secs(60) {
                server.outages = 0;
            }
            let has_outage = server.broken_since.is_some() || server.sick_for.is_some();
            if has_outage || host.is_silent() {
                server.reported_for = Duration::ZERO;
            } else if host.agent == Agent::Runs {
                server.reported_for += passed;
            }
        }
    }

    /// Returns the servers that the query selects.
    pub(super) fn servers(&self) -> impl Iterator<Item = Server<'_>> {
        let numbered = self.all_servers.iter().enumerate();
        let selected = numbered.filter(|(_, own)| own.slot.host < self.layout.selected());
        selected.filter_map(|(number, own)| {
            Some(Server { number, own, host: self.hosts.get(own.slot.host)? })
        })
    }

    /// Returns the servers that are `wanted`, with or without the label.
    pub(super) fn slots(&self, wanted: impl Fn(&ServerFacts) -> bool) -> Vec<Slot> {
        self.all_servers.iter().filter(|server| wanted(server)).map(|server| server.slot).collect()
    }

    /// Returns the numbers of the hosts that are `wanted`.
    pub(super) fn select(&self, wanted: impl Fn(&HostFacts) -> bool) -> Vec<usize> {
        let hosts = self.hosts.iter().enumerate();
        hosts.filter(|(_, host)| wanted(host)).map(|(number, _)| number).collect()
    }

    pub(super) fn running(&self) -> Vec<usize> {
        self.select(|host| host.agent == Agent::Runs)
    }

    pub(super) fn since(&self, then: Timestamp) -> Duration {
        self.now - then
    }
}

impl HostFacts {
    /// A missing agent is silent too, because no running one has seen how it ended.
    pub(super) const fn is_silent(&self) -> bool {
        matches!(self.agent, Agent::Silent | Agent::Killed) || self.is_missing
    }

    pub(super) const fn set_agent(&mut self, agent: Agent, now: Timestamp) {
        self.agent = agent;
        self.agent_since = now;
    }
}

impl fmt::Display for Server<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Slot { host, program } = self.own.slot;
        write!(f, "n{host}/s{program}")
    }
}
