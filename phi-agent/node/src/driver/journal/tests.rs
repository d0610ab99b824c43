//! The lines for the events of whole nodes.

use super::*;
use crate::log::capture::Capture;
use crate::proto::test_network::{Net, id};
use crate::services::{Layer, Registry};

#[test]
fn a_hung_agent_and_a_pulled_cable_read_differently() {
    for hangs in [true, false] {
        let mut net = Net::agents(3);
        net.nodes.remove(&1);
        if !hangs {
            net.power_off(1);
        }
        net.run_ms(6_000);
        let (log, mut journal) = (Capture::start(), Journal::default());
        for (_, event) in net.events.into_iter().filter(|(by, _)| *by == 2) {
            journal.on_member(&Arc::new(event), false);
        }
        let line = log.take().pop().unwrap();
        let facts = format!("host_answers={hangs} accused_by=\"n2,n3\" observers=2 confirmed=true");
        assert!(line.starts_with("Member is down name=n1") && line.contains(&facts), "{line}");
    }
}

#[test]
fn another_host_logs_an_outage_until_its_end_and_nothing_else() {
    use ServiceReason::{Alive, CheckFailed, Ended, Removed, Starting};
    for end in [Alive, Ended, Removed] {
        let (mut net, mut journal) = (Net::agents(3), Journal::default());
        let mut layer = Layer::new(Registry::default(), &net.nodes[&2]);
        let mut lines = Vec::new();
        for reason in [Starting, Alive, CheckFailed, Starting, end, Starting, Alive] {
            net.report(usize::from(reason != Removed), reason);
            net.run_ms(5_000);
            for event in layer.take_events(net.nodes.get_mut(&2).unwrap(), net.now) {
                let log = Capture::start();
                journal.on_service(&event, id(2));
                lines.extend(log.take());
            }
        }
        let [down, starting, over] = &lines[..] else { panic!("{lines:?}") };
        assert!(down.starts_with("Service is down") && starting.contains("reason=starting"));
        assert!(
            over.contains(&format!("reason={end:?}").to_lowercase())
                && over.ends_with("outage_s=10.0")
        );
        assert!(journal.outages.is_empty());
    }
}
