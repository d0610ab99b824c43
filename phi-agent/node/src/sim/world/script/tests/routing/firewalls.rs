//! A firewall between two sites passes phi's port, but no ICMP.

use super::*;
use crate::wire::Reason;

impl Site {
    /// Puts the client alone into the other site, and crashes the agent of the first server.
    fn crash_behind_firewall(&mut self) {
        let client = HostId::new(self.client());
        self.world.hosts[0].drops_icmp_to.push(client);
        self.take(KillAgent, 0);
        self.pass(3 * SECOND);
    }

    fn reason_at_client(&self) -> Option<Reason> {
        let node = self.node(self.client());
        Some(node.member(self.world.hosts[0].id)?.known_cause()?.reason)
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_other_site_keeps_the_reason_and_the_server_until_the_host_dies() {
    on_sites(5..=10, |site| {
        site.crash_behind_firewall();
        for _ in 0..60 {
            site.assert_stays_without(&[], 2);
            assert_eq!(site.reason_at_client(), Some(Reason::Refused));
        }
        site.take(PowerOff, 0);
        site.pass(10 * SECOND);
        site.assert_stays_without(&[0], 20);
        assert_eq!(site.reason_at_client(), Some(Reason::Silent));
    });
}
