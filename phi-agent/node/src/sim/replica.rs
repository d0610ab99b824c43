//! What a client knows that has followed the streams of a process since its start.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use crate::engine::{Engine, Output};
use crate::ident::{Name, NodeId};
use crate::proto::{self, Liveness};
use crate::services::{ServiceObservation, ServiceReason, ServiceState};
use crate::wire::Labels;

#[derive(Debug, Default)]
pub(super) struct Replica {
    members: BTreeMap<NodeId, MemberRow>,
    services: BTreeMap<(NodeId, Name), ServiceRow>,
}

#[derive(Debug, PartialEq, Eq)]
struct MemberRow {
    liveness: Liveness,
    addr: SocketAddr,
    labels: Labels,
}

#[derive(Debug, PartialEq, Eq)]
struct ServiceRow {
    state: ServiceState,
    ip: IpAddr,
    port: Option<u16>,
}

impl ServiceRow {
    fn of(service: &ServiceObservation) -> Self {
        Self { state: service.state, ip: service.ip(), port: service.port }
    }
}

impl Replica {
    pub(super) fn apply(&mut self, output: &Output) {
        if let Output::Node(proto::Output::Event(event)) = output {
            let labels = event.labels.clone();
            let row = MemberRow { liveness: event.liveness, addr: event.addr, labels };
            self.members.insert(event.id, row);
        } else if let Output::Relabelled(member) = output {
            self.members.entry(member.id).and_modify(|row| row.labels = member.labels.clone());
        } else if let Output::Service(event) = output {
            let key = (event.service.id, event.service.name.clone());
            if event.service.reason == ServiceReason::Removed {
                self.services.remove(&key);
            } else {
                self.services.insert(key, ServiceRow::of(&event.service));
            }
        }
    }

    /// Describes the first difference from what a new client would get as its snapshots.
    pub(super) fn difference(&self, engine: &Engine) -> Option<String> {
        for member in engine.node().members() {
            let labels = member.labels.clone();
            let listed = MemberRow { liveness: member.state.liveness, addr: member.addr, labels };
            let known = self.members.get(&member.id);
            if known != Some(&listed) {
                return Some(format!(
                    "{} as {listed:?}, but its events say {known:?}",
                    member.name
                ));
            }
        }
        let listing = engine.services().board.listing();
        for service in listing.iter() {
            let listed = ServiceRow::of(service);
            let known = self.services.get(&(service.id, service.name.clone()));
            if known != Some(&listed) {
                let path = format!("{}/{}", service.member, service.name);
                return Some(format!("{path} as {listed:?}, but its events say {known:?}"));
            }
        }
        let (listed, known) = (listing.iter().count(), self.services.len());
        (listed != known).then(|| format!("{listed} services, but its events say {known}"))
    }
}
