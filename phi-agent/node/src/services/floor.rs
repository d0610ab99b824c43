//! The floor of the list to route by.
//!
//! A shared dependency can fail the checks of all instances, although they still serve. The few
//! that are left would then get all requests. Below the floor, the list therefore also has the
//! *fallbacks*: instances that have been up, and now fail their check while their port accepts.

use super::board::ServiceObservation;
use super::usability::Usability;
use crate::proto::{Node, Suspicion};
use crate::wire::service::{Service, ServiceReason};

/// Returns the level of `instance` if it is a fallback. `host` is the level of its member.
///
/// The failed check must be its only fault, so it is judged as if the check had passed.
pub(crate) fn fallback_level(
    instance: &ServiceObservation,
    host: Suspicion,
    node: &Node,
) -> Option<Suspicion> {
    let services = &node.records()?.get(instance.id)?.body.content.services;
    let written = services.iter().find(|service| service.name == instance.name)?;
    if !written.is_fallback || instance.local_only {
        return None;
    }
    let passing = Service { reason: ServiceReason::Alive, ..written.clone() };
    // Any other reason is a conclusion about its host, and still holds.
    let reason = if instance.reason == written.reason { passing.reason } else { instance.reason };
    let usability = Usability::of(instance.id, &passing, reason, node).given(instance.evidence());
    usability.is_usable().then(|| usability.suspicion(host))
}
