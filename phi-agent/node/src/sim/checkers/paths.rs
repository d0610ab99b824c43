//! Paths: no list has a member or a server at an address that its reader cannot get to.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use super::{Checker, Report};
use crate::sim::history::Observation;
use crate::sim::place::{Address, HostId};
use crate::sim::scenario::InnerMembers;
use crate::sim::truth::Truth;

#[derive(Debug)]
pub(super) struct Paths {
    inner: InnerMembers,
    /// The readers that have a finding already.
    reported: BTreeSet<HostId>,
}

impl Paths {
    pub(super) const fn new(inner: InnerMembers) -> Self {
        Self { inner, reported: BTreeSet::new() }
    }
}

impl Checker for Paths {
    fn check(&mut self, observation: &Observation<'_>, _truth: &Truth, report: Report<'_>) {
        let Observation::Target { reader, subject, ip } = *observation else { return };
        let address = Address::of_host(SocketAddr::new(ip, 0));
        let has_path =
            address.is_some_and(|address| self.inner.has_path(reader, subject, address.scope));
        if !has_path && self.reported.insert(reader) {
            let (reader, subject) = (reader.index(), subject.index());
            report(format!("n{reader} routes to n{subject} at {ip}, but has no path there"));
        }
    }

    fn is_in_force(&self, _truth: &Truth) -> bool {
        !self.inner.all.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checkers::settled::Stage;
    use crate::sim::scenario::Scenario;

    #[test]
    fn an_inner_address_is_found_in_the_list_of_another_host() {
        let scenario = Scenario::named("partitions").unwrap();
        let mut drawn = (0..).map(|seed| scenario.sized_by(seed).inner.clone());
        let inner = drawn.find(|inner| !inner.all.is_empty()).unwrap();
        let (subject, member) = inner.iter().next().map(|(id, member)| (id, *member)).unwrap();
        let ip = member.address.socket_addr().ip();
        let other_host = HostId::new((member.home.index() + 1) % 3);
        for (reader, findings) in [(member.home, 0), (other_host, 1)] {
            let mut stage = Stage::new(3, Paths::new(inner.clone()));
            assert_eq!(
                stage.show(&Observation::Target { reader, subject, ip }).found.len(),
                findings
            );
        }
    }
}
