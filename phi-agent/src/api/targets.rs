//! `GET /v1/targets`: members or the instances of a service, for Prometheus's `http_sd_configs`.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use axum::extract::rejection::QueryRejection;
use axum::extract::{Extension, Query, State};
use axum::routing::{MethodRouter, get};
use phi_node::ident::Name;
use phi_node::internal::driver::{Control, Observation};
use phi_node::internal::proto::Liveness;
use phi_node::internal::services::OneService;
use serde::{Deserialize, Serialize};

use super::connections::AskedAt;
use super::json::Json;
use super::problem::Problem;
use super::view::{MemberView, MembersView};
use crate::views::filter::Filter;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct TargetsQuery {
    service: Option<OneService>,
}

#[derive(Debug, Serialize)]
struct Group {
    targets: [SocketAddr; 1],
    labels: BTreeMap<String, String>,
}

/// Where Prometheus runs, as far as its connection shows.
#[derive(Clone, Copy, Debug)]
enum Client {
    /// It asks through the local socket, or on loopback.
    Local,
    /// It reaches this host at this address.
    Remote(IpAddr),
}

/// Returns the route of an agent that serves its metrics at this port. It assumes that all do.
pub(super) fn route(metrics_port: Option<u16>) -> MethodRouter<Control> {
    get(
        move |State(agent),
              asked_at: Option<Extension<AskedAt>>,
              query: Result<Query<TargetsQuery>, QueryRejection>| async move {
            let client = match asked_at {
                Some(Extension(AskedAt(ip))) if !ip.is_loopback() => Client::Remote(ip),
                _ => Client::Local,
            };
            let groups = match query?.0.service {
                Some(OneService(service)) => instances(&agent, &service, client).await,
                None => agents(&agent, metrics_port.ok_or(Problem::NoMetricsPort)?, client).await,
            };
            groups.map(Json)
        },
    )
}

/// Members that are down stay, so that Prometheus sees them fail and does not forget them.
fn members(seen: &Observation) -> Vec<MemberView> {
    let mut members = MembersView::new(seen, &Filter::default()).members;
    members.retain(|member| member.state != Liveness::Left && !member.single_source);
    members
}

async fn agents(agent: &Control, port: u16, client: Client) -> Result<Vec<Group>, Problem> {
    let seen = agent.observe().await?;
    let members = members(&seen);
    let embedded = seen.members.iter().filter(|it| it.detail.is_embedded);
    let embedded: BTreeSet<String> = embedded.map(|it| it.id.to_string()).collect();
    let agents = members.iter().filter(|it| !embedded.contains(&it.id));
    let has_agent: BTreeSet<IpAddr> = agents.map(|it| it.addr.ip()).collect();
    let of = |member: &MemberView| {
        let ip = match client {
            // The client has just reached these metrics, wherever the member itself is bound.
            Client::Remote(own) if member.is_self && is_loopback(member.addr.ip()) => own,
            Client::Local | Client::Remote(_) => client.reach(member.addr.ip())?,
        };
        let mut group = Group::of(member, SocketAddr::new(ip, port));
        // The alert rules need this label, so it is no meta label. Next to an agent, it would make
        // Prometheus scrape that agent twice.
        if !has_agent.contains(&member.addr.ip()) {
            group.labels.insert("phi_embedded".to_owned(), "true".to_owned());
        }
        Some(group)
    };
    Ok(members.iter().filter_map(of).collect())
}

async fn instances(agent: &Control, service: &Name, client: Client) -> Result<Vec<Group>, Problem> {
    let snapshot = agent.service_snapshot().await?;
    // Prometheus keeps its targets after an error, but drops all that a short list lacks.
    if !snapshot.has_been_current {
        return Err(Problem::NotCaughtUp);
    }
    let all =
        snapshot.sorted().into_iter().filter(|it| it.name == *service && !it.detail.local_only);
    let instances: BTreeMap<_, _> = all.map(|it| (it.id.to_string(), it)).collect();
    let of = |member: &MemberView| {
        let instance = instances.get(&member.id)?;
        let target = SocketAddr::new(client.reach(instance.ip())?, instance.port?);
        let mut group = Group::of(member, target);
        group.label("service", service.as_str());
        group.label("service_state", instance.state.as_str());
        Some(group)
    };
    Ok(members(&agent.observe().await?).iter().filter_map(of).collect())
}

impl Client {
    /// Returns the address at which the client reaches what listens at `ip`, if there is one.
    fn reach(self, ip: IpAddr) -> Option<IpAddr> {
        match self {
            // An agent that has never met another one may not know its own address.
            Self::Local if ip.is_unspecified() => Some(Ipv4Addr::LOCALHOST.into()),
            Self::Remote(own) if ip.is_unspecified() => Some(own),
            // The client would scrape its own host.
            Self::Remote(_) if is_loopback(ip) => None,
            Self::Local | Self::Remote(_) => Some(ip),
        }
    }
}

const fn is_loopback(ip: IpAddr) -> bool {
    ip.to_canonical().is_loopback()
}

impl Group {
    fn of(member: &MemberView, target: SocketAddr) -> Self {
        let mut group = Self { targets: [target], labels: BTreeMap::new() };
        group.label("member", member.name.as_str());
        group.label("state", member.state.as_str());
        // Of `a.b` and `a_b`, the one that needs no change sorts last, and so wins.
        for (key, value) in &member.labels {
            group.label(&format!("label_{}", key.as_str().replace(['.', '-'], "_")), value);
        }
        group
    }

    fn label(&mut self, key: &str, value: &str) {
        self.labels.insert(format!("__meta_phi_{key}"), value.to_owned());
    }
}
