//! The JSON documents of `GET /v1/available`.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use phi_node::ident::Name;
use phi_node::internal::driver::{Stale, Target};
use serde::{Deserialize, Serialize};

use super::own::MajorityView;
use super::value::label_table;

/// The whole list. It has no times and no levels, so that it is equal as long as it is the same.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AvailableView {
    /// Sorted by name.
    pub(crate) available: Vec<TargetView>,
    pub(crate) majority: MajorityView,
    /// Whether the list also has instances that fail their check. It is absent without a floor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) below_floor: Option<bool>,
    /// Why the others are left out, by their [`entry_key`]. It has no names of hosts, so that a
    /// search of the line for one finds only what is listed. Commands omit it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) left_out: Option<BTreeMap<String, String>>,
}

/// A member, or the instance of a service on it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TargetView {
    pub(crate) name: Name,
    pub(crate) id: String,
    /// Only in the list of a pattern.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) service: Option<Name>,
    /// The address of the member's agent.
    pub(crate) addr: SocketAddr,
    /// Where clients connect.
    pub(crate) ip: IpAddr,
    pub(crate) port: Option<u16>,
    pub(crate) labels: BTreeMap<Name, String>,
}

/// The keep-alive of a stream that has no list to send.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "event", rename = "keep-alive")]
pub(crate) struct StaleView {
    pub(crate) stale: String,
    /// The reason, for people.
    pub(crate) why: String,
}

/// Returns `ID`, or `ID/SERVICE` in the list of a pattern.
pub(crate) fn entry_key(id: &str, service: Option<&Name>) -> String {
    match service {
        Some(service) => format!("{id}/{service}"),
        None => id.to_owned(),
    }
}

impl TargetView {
    pub(crate) fn key(&self) -> String {
        entry_key(&self.id, self.service.as_ref())
    }

    /// Returns `HOST`, or `HOST/SERVICE` in the list of a pattern.
    pub(crate) fn title(&self) -> String {
        entry_key(self.name.as_str(), self.service.as_ref())
    }

    /// Returns where clients connect, for people.
    pub(crate) fn address(&self) -> String {
        match self.port {
            Some(port) => SocketAddr::new(self.ip, port).to_string(),
            None => self.ip.to_string(),
        }
    }
}

impl From<&Target> for TargetView {
    fn from(target: &Target) -> Self {
        Self {
            name: target.name.clone(),
            id: target.id.to_string(),
            service: target.service.clone(),
            addr: target.addr,
            ip: target.ip,
            port: target.port,
            labels: label_table(&target.labels),
        }
    }
}

impl From<Stale> for StaleView {
    fn from(stale: Stale) -> Self {
        let cause = match stale {
            Stale::Starting => "is starting",
            Stale::Stalled => "has just stalled",
            Stale::CutOff | _ => "is cut off from the other members, or was a moment ago",
        };
        let why = format!("this agent {cause}, so its list may be too short; keep the last one");
        Self { stale: stale.as_str().to_owned(), why }
    }
}
