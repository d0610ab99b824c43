//! The lines for the events of whole nodes.

use super::*;
use crate::log::capture::Capture;
use crate::proto::test_network::{Net, id};
use crate::services::{Reader, Registry};
use crate::wire::{Cause, Span};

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
fn a_host_that_has_only_lost_its_power_is_missing_and_old_news_has_its_age() {
    let net = Net::agents(3);
    let member = net.node(2).member(id(1)).unwrap();
    let late = Cause::did_not_return(member.id, member.state.incarnation);
    let missing = Cause { silent: Some(Span::of(Duration::from_secs(4))), ..late.clone() };
    for (cause, reason) in [(late, "did-not-return"), (missing, "missing")] {
        let (liveness, cause, before) = (Liveness::Down, Some(cause), Duration::from_secs(90));
        let event = Event { liveness, before, cause, ..member.event(Change::State, net.now) };
        let log = Capture::start();
        Journal::default().on_member(&Arc::new(event), false);
        let line = log.take().pop().unwrap();
        assert!(line.contains(&format!("reason=\"{reason}\"")), "{line}");
        assert!(line.ends_with("confirmed=true state_age_s=90.0"), "{line}");
    }
}

#[test]
fn another_host_logs_an_outage_until_its_end_and_nothing_else() {
    use ServiceReason::{Alive, CheckFailed, Ended, Removed, Starting};
    for end in [Alive, Ended, Removed] {
        let (mut net, mut journal) = (Net::agents(3), Journal::default());
        let mut layer = Reader::new(Registry::default(), &net.nodes[&2]);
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

#[test]
fn the_length_of_an_outage_that_began_before_the_start_is_a_minimum() {
    let (mut net, mut journal) = (Net::agents(3), Journal::default());
    let mut layer = Reader::new(Registry::default(), &net.nodes[&2]);
    let log = Capture::start();
    for reason in [ServiceReason::CheckFailed, ServiceReason::Alive] {
        net.report(1, reason);
        net.run_ms(5_000);
        for event in layer.take_events(net.nodes.get_mut(&2).unwrap(), net.now) {
            journal.on_service(&event, id(2));
        }
    }
    let line = log.take().pop().unwrap();
    assert!(line.ends_with("outage_s=5.0 outage_is_minimum=true"), "{line}");
}
