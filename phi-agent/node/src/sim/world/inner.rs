//! Runs the members that reach only one host, and the networks that they share with it.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::World;
use super::event_queue::{Event, Flight};
use super::script::Agents;
use crate::ident::NodeId;
use crate::services::Query;
use crate::sim::history::Observation;
use crate::sim::network::rule::Ways;
use crate::sim::place::{Address, Endpoint, HostId, Hosts, Scope};
use crate::sim::process::Process;
use crate::sim::scenario::{Legacy, Step, Stop};

/// The other checkers expect that all members come to list each other, whatever their number.
const CHECKERS: [&str; 7] =
    ["split-brain", "paths", "false-failure", "resurrection", "incarnations", "events", "sizes"];

impl World {
    pub(super) fn schedule_inner_members(&mut self) {
        let inner = self.scenario.inner.clone();
        if inner.all.is_empty() {
            return;
        }
        self.checkers.retain(|name| CHECKERS.contains(&name));
        for (id, member) in inner.iter() {
            if let Some(host) = self.hosts.get_mut(id.index()) {
                host.place.address = member.address;
                host.seeds = Some(vec![Address::gateway(member.address.scope).socket_addr()]);
            }
            let start = Event::Deploy(Step::Start(id, Legacy::default()));
            self.event_queue.schedule(self.now + member.starts_at, start);
            if let Some(at) = member.leaves_at {
                self.event_queue
                    .schedule(self.now + at, Event::Deploy(Step::Stop(id, Stop::Leave)));
            }
        }
        for home in 0..self.scenario.nodes {
            let is_there = |host: &usize| inner.machine_of(HostId::new(*host)).index() == home;
            let (there, elsewhere): (Vec<_>, Vec<_>) = (0..self.hosts.len()).partition(is_there);
            let behind = there.into_iter().filter(|host| *host != home);
            let ways = Ways::Both(Hosts::of(behind), Hosts::of(elsewhere));
            // The faults have the low numbers.
            self.switch_cut(usize::MAX - home, &ways, true);
        }
        self.event_queue.schedule(self.now + inner.lead, Event::SettleInnerMembers);
    }

    /// Tells the checkers that all members have had the time to count each other.
    pub(super) fn settle_inner_members(&mut self) {
        self.check(Observation::HadTimeToConverge);
        let inner = &self.scenario.inner;
        let staying: Vec<_> =
            inner.all.iter().filter(|member| member.leaves_at.is_none()).collect();
        let addresses: BTreeSet<Address> = staying.iter().map(|member| member.address).collect();
        let has_scope = |scope| staying.iter().any(|member| member.address.scope == scope);
        let has_only_own_neighbours = |home: HostId| {
            let Some(node) = self.process(home).map(Process::node) else { return false };
            let mut neighbours = node.observers(node.config().identity.id).into_iter();
            neighbours.all(|id| {
                self.truth.home(id).is_some_and(|host| inner.machine_of(HostId::new(host)) == home)
            })
        };
        let kinds = [
            ("inner-containers", has_scope(Scope::Internal)),
            ("inner-loopback", has_scope(Scope::Loopback)),
            ("inner-same-addresses", addresses.len() < staying.len()),
            ("inner-deploys", staying.len() < inner.all.len()),
            ("inner-room-reused", inner.need_room_of_left()),
            ("inner-neighbours", staying.iter().any(|member| has_only_own_neighbours(member.home))),
        ];
        for (name, _) in kinds.into_iter().filter(|(_, has_occurred)| *has_occurred) {
            self.tally.count(name);
        }
    }

    /// Returns who has the inner `address` on the machine of `sender`.
    pub(super) fn inner_place(&self, sender: HostId, address: Address) -> Option<Endpoint> {
        let inner = &self.scenario.inner;
        let machine = inner.machine_of(sender);
        if address.is_gateway() {
            return Some(Endpoint { host: machine, address });
        }
        let holders = inner.iter().filter(|(_, member)| member.home == machine);
        let holders = holders.filter(|(_, member)| member.address == address);
        // The newest one keeps it after a crash of its agent, because its servers run on.
        let (host, _) = holders.filter(|(_, member)| member.starts_at <= self.elapsed()).last()?;
        Some(Endpoint { host, address })
    }

    /// Lets a host use its inner address towards the members behind it.
    pub(super) fn pass_gateway(&self, flight: &mut Flight) {
        if flight.to.address.is_gateway() {
            flight.to = self.hosts.get(flight.to.host.index()).map_or(flight.to, |host| host.place);
        } else if flight.from.address.scope == Scope::World
            && flight.to.address.scope != Scope::World
        {
            flight.from.address = Address::gateway(flight.to.address.scope);
        }
    }

    /// Shows the checkers all that the member on `reader` lists: members, and servers.
    pub(super) fn read_lists(&mut self, reader: HostId) {
        if self.scenario.inner.all.is_empty() {
            return;
        }
        for service in [None, "s*".parse().ok()] {
            let query = Query { service, ..Query::default() };
            let Some(route) = Agents::of(self).route(reader.index(), &query) else { continue };
            for target in route.targets {
                self.show_target(reader, target.id, target.ip);
            }
        }
    }

    fn show_target(&mut self, reader: HostId, id: NodeId, ip: IpAddr) {
        if let Some(subject) = self.truth.home(id).map(HostId::new) {
            self.check(Observation::Target { reader, subject, ip });
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use crate::sim::{Scenario, run};

    #[test]
    #[ignore = "long: .ci/run"]
    fn long_runs_with_inner_members_vary_and_break_no_promise() {
        let scenario = Scenario::named("partitions").unwrap();
        let has_any = |seed: &u64| !scenario.sized_by(*seed).inner.all.is_empty();
        let mut kinds = BTreeMap::new();
        for seed in (0..).filter(has_any).take(6) {
            let outcome = run(&scenario, seed);
            assert_eq!(outcome.findings, [], "seed {seed}");
            kinds.extend(outcome.occurred);
        }
        // A host with only such neighbours is rare, and has a test of its own in the protocol.
        for kind in ["containers", "loopback", "same-addresses", "deploys", "room-reused"] {
            assert!(kinds.contains_key(format!("inner-{kind}").as_str()), "{kind}");
        }
    }
}
