//! Goal: the lists and the verdicts stay right through routine work in an untidy fleet.
//!
//! Method: nodes on the test network publish the service `web`, and each has a reader.

mod expired;
mod lists;
mod partitions;
mod verdicts;

use std::collections::BTreeMap;
use std::num::NonZeroU16;
use std::time::Duration;

use super::Sources;
use crate::proto::test_network::{Net, Ports, addr, config, id};
use crate::proto::{Config, Safeguards};
use crate::seal::Ring;
use crate::services::verdict::Question;
use crate::services::{Query, Reader, Registry, ServiceObservation, ServiceReason};
use crate::wire::service::Service;

/// It stands for the three days of the default.
const FORGET_AFTER: Duration = Duration::from_secs(90);
const SEEDS: [u16; 2] = [4, 5];

struct Fleet {
    net: Net,
    readers: BTreeMap<u16, Reader>,
    starts: BTreeMap<u16, u64>,
    /// What each agent of a host publishes.
    services: BTreeMap<u16, Vec<Service>>,
}

fn web(port: Option<u16>, reason: ServiceReason) -> Service {
    let failed = Some(reason == ServiceReason::Killed);
    let port = port.and_then(NonZeroU16::new);
    Service { failed, port, ..Service::new("web".parse().unwrap(), reason) }
}

impl Fleet {
    fn empty() -> Self {
        let mut net = Net::new();
        (net.ports, net.boot) = (Ports::Open, Some(1));
        let (readers, starts, services) = Default::default();
        Self { net, readers, starts, services }
    }

    /// Returns five hosts, of which the first `servers` run `web` with this `port`.
    fn new(servers: u16, port: Option<u16>) -> Self {
        let mut fleet = Self::empty();
        fleet.serve(servers, port);
        (1..=5).for_each(|host| fleet.start(host));
        fleet.pass(15);
        fleet
    }

    fn serve(&mut self, servers: u16, port: Option<u16>) {
        (1..=servers).for_each(|host| self.publish(host, vec![web(port, ServiceReason::Alive)]));
    }

    fn start(&mut self, host: u16) {
        let start = *self.starts.entry(host).and_modify(|start| *start += 1).or_insert(1);
        let safeguards = Safeguards::default().with_short_days();
        let config = Config { safeguards, forget_after: FORGET_AFTER, ..config(host, start) };
        self.net.start_from_disk(config, &Ring::plaintext(), &SEEDS.map(addr));
        self.readers.insert(host, Reader::new(Registry::default(), self.net.node(host)));
        self.publish(host, self.services.get(&host).cloned().unwrap_or_default());
    }

    fn publish(&mut self, host: u16, services: Vec<Service>) {
        if let Some(node) = self.net.nodes.get_mut(&host) {
            node.edit_record(self.net.now).services.clone_from(&services);
        }
        self.services.insert(host, services);
    }

    /// Stops these agents as SIGTERM does. Their hosts run on.
    fn stop(&mut self, hosts: &[u16]) {
        for host in hosts {
            self.net.restart(*host, Duration::from_secs(20));
        }
        self.pass(1);
        for host in hosts {
            self.net.kill(*host);
        }
    }

    fn restart(&mut self, hosts: &[u16]) {
        self.stop(hosts);
        for host in hosts {
            self.start(*host);
        }
    }

    fn set_ports(&mut self, host: u16, ports: Ports) {
        self.net.ports_of.insert(addr(host).ip(), ports);
    }

    fn power_off(&mut self, host: u16) {
        self.net.power_off(host);
        self.set_ports(host, Ports::Silent);
    }

    fn pass(&mut self, seconds: u64) {
        (0..4 * seconds).for_each(|_| self.step());
    }

    fn step(&mut self) {
        self.net.run_ms(250);
        for (host, node) in &mut self.net.nodes {
            self.readers.get_mut(host).unwrap().take_events(node, self.net.now);
        }
    }

    /// Returns the hosts in the list of `reader` for `web`.
    fn list(&self, reader: u16) -> Vec<u16> {
        let (node, listing) =
            (self.net.node(reader), self.readers[&reader].services.board.listing());
        let sources = Sources { node, listing, own_addr: addr(reader), now: self.net.now };
        let query = Query { service: "web".parse().ok(), ..Query::default() };
        let targets = sources.route(&query).targets;
        (1..20).filter(|host| targets.iter().any(|target| target.id == id(*host))).collect()
    }

    /// Returns what `reader` says about the service `name` on `host`.
    fn seen(&self, reader: u16, host: u16, name: &str) -> &ServiceObservation {
        let mut all = self.readers[&reader].services.board.listing().iter();
        all.find(|service| service.id == id(host) && service.name.is(name)).unwrap()
    }

    /// Returns the answer of `phi wait WHO failed`, or `None` if `reader` cannot tell.
    fn has_failed(&self, reader: u16, who: &str) -> Option<bool> {
        let (who, node) = (who.parse().unwrap(), self.net.node(reader));
        self.readers[&reader].verdict(Some(&who), Question::Failure, node, self.net.now).failed()
    }
}
