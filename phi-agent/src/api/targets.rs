//! `GET /v1/targets`: members or the instances of a service, for Prometheus's `http_sd_configs`.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};

use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::routing::{MethodRouter, get};
use serde::{Deserialize, Serialize};

use super::json::Json;
use super::problem::Problem;
use super::view::{MemberView, MembersView};
use crate::driver::Handle;
use crate::ident::Name;
use crate::proto::Liveness;
use crate::views::filter::Filter;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct TargetsQuery {
    service: Option<Name>,
}

#[derive(Debug, Serialize)]
struct Group {
    targets: [SocketAddr; 1],
    labels: BTreeMap<String, String>,
}

/// Returns the route of an agent that serves its metrics at this port. It assumes that all do.
pub(super) fn route(metrics_port: Option<u16>) -> MethodRouter<Handle> {
    get(move |State(agent), query: Result<Query<TargetsQuery>, QueryRejection>| async move {
        list(&agent, query?.0.service, metrics_port).await.map(Json)
    })
}

async fn list(
    agent: &Handle,
    service: Option<Name>,
    metrics_port: Option<u16>,
) -> Result<Vec<Group>, Problem> {
    let members = MembersView::new(&agent.observe().await?, &Filter::default()).members;
    // Members that are down stay, so that Prometheus sees them fail and does not forget them.
    let members = members.iter().filter(|it| it.state != Liveness::Left);
    let Some(service) = service else {
        let port = metrics_port.ok_or(Problem::NoMetricsPort)?;
        return Ok(members.map(|it| Group::of(it, port)).collect());
    };
    let all = agent.services().await?.into_iter().filter(|it| it.name == service);
    let instances: BTreeMap<_, _> = all.map(|it| (it.id.to_string(), it)).collect();
    let of = |member: &MemberView| {
        let instance = instances.get(&member.id)?;
        let mut group = Group::of(member, instance.port?);
        group.label("service", service.as_str());
        group.label("service_state", instance.state.as_str());
        Some(group)
    };
    Ok(members.filter_map(of).collect())
}

impl Group {
    fn of(member: &MemberView, port: u16) -> Self {
        // An agent that has never met another one may not know its own address.
        let ip = Some(member.addr.ip()).filter(|ip| !ip.is_unspecified());
        let target = SocketAddr::new(ip.unwrap_or_else(|| Ipv4Addr::LOCALHOST.into()), port);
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
