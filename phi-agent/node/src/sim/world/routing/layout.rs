//! What stays the same during a run: the hosts of a site, their network, and the clients' query.

use crate::services::Query;
use crate::sim::rng::SimRng;
use crate::sim::workload::Monitoring;
use crate::wire::Labels;

/// The first hosts run the service, and the rest are only clients.
#[derive(Clone, Copy, Debug)]
pub(super) struct Layout {
    pub(super) hosts: usize,
    pub(super) servers: usize,
    /// So many of the first hosts run several servers, …
    pub(super) crowded: usize,
    /// … namely this many each.
    pub(super) per_crowded_host: usize,
    pub(super) monitoring: Monitoring,
    pub(super) drops_icmp: bool,
    pub(super) has_rate_limit: bool,
    /// The share of all packets that are lost.
    pub(super) loss: f64,
    /// If clients ask for a label: how many of the first hosts have it.
    pub(super) zone: Option<usize>,
    pub(super) floor: Option<usize>,
}

/// Where a server runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Slot {
    pub(super) host: usize,
    /// Its place among the programs of that host.
    pub(super) program: usize,
}

impl Layout {
    pub(super) fn draw(hosts_max: usize, rng: &mut SimRng) -> Self {
        let hosts = 2 + rng.below(hosts_max.max(2) - 1);
        let clients_max = if rng.chance(0.7) { 1 } else { hosts - 1 };
        let servers = hosts - rng.below(clients_max + 1);
        let monitoring = match rng.below(20) {
            0..3 => Monitoring::NoPort,
            3..10 => Monitoring::Port,
            _ => Monitoring::PortAndCheck,
        };
        Self {
            hosts,
            servers,
            monitoring,
            drops_icmp: rng.chance(0.2),
            has_rate_limit: rng.chance(0.2),
            loss: if rng.chance(0.25) { rng.unit() * 0.05 } else { 0.0 },
            zone: rng.chance(0.3).then(|| 1 + rng.below(servers)),
            floor: rng.chance(0.4).then(|| 25 * (1 + rng.below(4))),
            crowded: if rng.chance(0.3) { 1 + rng.below(servers) } else { 0 },
            per_crowded_host: 2 + rng.below(3),
        }
    }

    /// Returns all servers in the order of their numbers. The first one of each host has the number
    /// of that host.
    pub(super) fn slots(self) -> Vec<Slot> {
        let first = (0..self.servers).map(|host| Slot { host, program: 0 });
        let others = (1..self.per_crowded_host)
            .flat_map(|program| (0..self.crowded).map(move |host| Slot { host, program }));
        first.chain(others).collect()
    }

    pub(super) fn has_ports(self) -> bool {
        self.monitoring != Monitoring::NoPort
    }

    /// Returns how many of the first hosts the query selects.
    pub(super) fn selected(self) -> usize {
        self.zone.unwrap_or(self.servers)
    }

    /// Returns the query of the routing guide.
    pub(super) fn query(self) -> Query {
        let key = "zone".parse().ok().filter(|_| self.zone.is_some());
        Query {
            service: if self.crowded > 0 { "s*" } else { "s0" }.parse().ok(),
            label: key.map(|key| (key, "a".to_owned())),
            below: Some(2.0),
            floor: self.floor,
        }
    }

    /// Returns the labels of the first hosts.
    pub(super) fn labels(self) -> Vec<Labels> {
        let labels = Labels::new(self.query().label.into_iter().collect());
        vec![labels.unwrap_or_default(); self.selected()]
    }
}
