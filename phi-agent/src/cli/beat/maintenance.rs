//! `phi beat --back-within`: warns if it is not safe to stop the service now.

use phi_node::ident::Name;
use phi_node::internal::services::{ServiceReason, ServiceState};

use crate::api::client::ApiClient;
use crate::api::own::SelfView;
use crate::diagnosis::words::few;

/// Returns a warning if the others cannot hear of the maintenance, or if it takes out the last
/// instance of `service`.
///
/// The maintenance has begun by now, so a failed request must not fail the command.
pub(super) async fn warning(client: &ApiClient, service: &Name) -> Option<String> {
    let own = client.own().await.ok()?;
    // Such a host may not know the present state of the other instances either.
    if !own.is_connected() {
        return Some(format!(
            "this host is cut off, so the others have not heard of the maintenance. \
             They can report {service} as failed, and start a failover. \
             Before you stop {service}, run: phi status"
        ));
    }
    last_instance_warning(client, &own, service).await
}

/// Returns a warning if `service` has instances on other hosts, and none of them is up.
async fn last_instance_warning(
    client: &ApiClient,
    own: &SelfView,
    service: &Name,
) -> Option<String> {
    let mut others = client.services(false).await.ok()?.services;
    others.retain(|other| {
        other.service == *service && other.id != own.id && other.reason != ServiceReason::AgentLeft
    });
    if others.is_empty() || others.iter().any(|other| other.state == ServiceState::Up) {
        return None;
    }
    let states = others.iter().map(|other| {
        let state = if other.maintenance { "in maintenance" } else { other.state.as_str() };
        format!("{} is {state}", other.path())
    });
    let states = few(&states.collect::<Vec<_>>());
    Some(format!(
        "no instance of {service} is up now: {states}. To end maintenance, run on that host: \
         phi beat /{service} --back-within 0s"
    ))
}
