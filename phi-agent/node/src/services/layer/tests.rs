//! What a reader answers after stalls, suspends, cuts and restarts.

use super::*;
use crate::proto::test_network::{Net, config, id};
use crate::services::Beat;
use crate::wire::service::{Service, ServiceReason};

/// The services of one node, with their readiness, as the engine has them.
pub(crate) struct Reader {
    pub(crate) services: Layer,
    tracker: Tracker,
}

impl Reader {
    pub(crate) fn new(registry: Registry, node: &Node) -> Self {
        Self { services: Layer::new(registry, node), tracker: Tracker::new(node) }
    }

    pub(crate) fn take_events(
        &mut self,
        node: &mut Node,
        now: Timestamp,
    ) -> Vec<Arc<ServiceEvent>> {
        self.services.take_events(node, &mut self.tracker, now)
    }

    fn readiness<'a>(&'a self, node: &'a Node, now: Timestamp) -> Readiness<'a> {
        self.tracker.at(node, now)
    }

    pub(crate) fn verdict(
        &self,
        who: Option<&Who>,
        question: Question,
        node: &Node,
        now: Timestamp,
    ) -> Verdict {
        self.services.verdict(who, question, self.readiness(node, now))
    }
}

const fn calendar(now: Timestamp) -> Calendar {
    Calendar { now, unix: Duration::ZERO }
}

#[test]
fn after_a_suspend_there_is_no_verdict_until_a_neighbour_has_confirmed_the_records() {
    let mut net = Net::agents(3);
    let killed = Service::new("pg".parse().unwrap(), ServiceReason::Killed);
    net.nodes.get_mut(&2).unwrap().edit_record(net.now).services =
        vec![Service { failed: Some(true), ..killed }];
    let mut reader = Reader::new(Registry::default(), &net.nodes[&1]);
    let has_failed_after = |millis, reader: &mut Reader, net: &mut Net| {
        net.run_ms(millis);
        let node = net.nodes.get_mut(&1).unwrap();
        reader.take_events(node, net.now);
        reader.verdict(Some(&"/pg".parse().unwrap()), Question::Failure, node, net.now).failed()
    };
    assert_eq!(has_failed_after(5_000, &mut reader, &mut net), Some(true));
    // A step of the wall clock looks the same, and must cost no more than a moment.
    reader.tracker.on_resume(Duration::from_secs(2), net.nodes.get_mut(&1).unwrap(), net.now);
    assert_eq!(has_failed_after(0, &mut reader, &mut net), None);
    assert_eq!(has_failed_after(1_000, &mut reader, &mut net), Some(true));

    net.cuts.extend([(1, 2), (1, 3), (2, 1), (3, 1)]);
    reader.tracker.on_resume(Duration::from_secs(2), net.nodes.get_mut(&1).unwrap(), net.now);
    for _ in 0..100 {
        assert_eq!(has_failed_after(100, &mut reader, &mut net), None);
    }
}

#[test]
fn a_valid_proof_answers_at_once_after_a_stall_but_not_after_a_suspend() {
    use crate::services::ServiceState::{Down, Unknown, Up};

    for (stall_ms, slept_s, state) in
        [(2_000, 0, Up), (13_000, 0, Down), (0, 2, Unknown), (2_000, 9, Unknown)]
    {
        let mut net = Net::agents(3);
        let (before, now) = (net.now, net.now + Duration::from_millis(stall_ms));
        let node = net.node_mut(1);
        let mut reader = Reader::new(Registry::default(), node);
        reader.take_events(node, before);
        reader.tracker.on_wake(before, now);
        node.wake(now);
        if slept_s > 0 {
            reader.tracker.on_resume(Duration::from_secs(slept_s), node, now);
        }
        reader.take_events(node, now);
        let verdict = reader.verdict(None, Question::State, node, now);
        assert_eq!((verdict.state, verdict.since), (state, now), "{stall_ms} {slept_s}");
    }
}

#[test]
fn a_host_that_is_cut_off_judges_no_other_one_although_its_majority_lasts_a_moment() {
    use crate::proto::{ForgetError, Standing};
    use crate::services::ServiceState::{Down, Unknown, Up};

    let mut net = Net::agents(5);
    net.power_off(5);
    net.run_ms(20_000);
    let mut reader = Reader::new(Registry::default(), net.node(1));
    net.partition(&[1], &[2, 3, 4], true);
    net.blocked.extend([(1, 2), (1, 3), (1, 4)]);
    while net.node(1).standing().0 == Standing::Connected {
        reader.take_events(net.nodes.get_mut(&1).unwrap(), net.now);
        net.run_ms(10);
    }
    for (millis, majority) in [(0, Up), (1_200, Up), (100, Down)] {
        net.run_ms(millis);
        let node = net.nodes.get_mut(&1).unwrap();
        reader.take_events(node, net.now);
        let state = |who| reader.verdict(who, Question::State, node, net.now).state;
        assert_eq!([None, Some(&"n5".parse().unwrap())].map(state), [majority, Unknown]);
        assert!(reader.readiness(node, net.now).for_lists().is_err());
        assert_eq!(node.may_forget(id(5), false), Err(ForgetError::NoMajority));
    }
}

#[test]
fn a_restarted_agent_awaits_reminders_for_a_second_after_catching_up_unless_it_is_alone() {
    for (count, expected) in [(3, [true, true, false]), (1, [false; 3])] {
        let mut net = Net::agents(count);
        let start = net.now;
        let node = net.node_mut(1);
        if count == 1 {
            *node = Node::new(config(1, 2), &[0; 32], start);
        }
        let mut reader = Reader::new(Registry::rejoin(Vec::new(), calendar(start)), node);
        reader.take_events(node, start);
        let awaits = [5, 999, 1_000].map(|millis| {
            let now = start + Duration::from_millis(millis);
            reader.services.judge(node, calendar(now));
            reader.services.registry.interruptions.awaits_reminder(now)
        });
        assert_eq!(awaits, expected);
    }
}

#[test]
fn a_short_suspend_restarts_the_time_of_a_failure_only_if_it_has_hidden_a_recovery() {
    for (slept_s, changes, is_restarted) in [(2, 0, false), (2, 2, true), (5, 0, true)] {
        let mut net = Net::agents(3);
        let mut reader = Reader::new(Registry::default(), net.node(1));
        let failed_since = |changes, reader: &mut Reader, net: &mut Net| {
            let killed = Service::new("pg".parse().unwrap(), ServiceReason::Killed);
            net.nodes.get_mut(&2).unwrap().edit_record(net.now).services =
                vec![Service { failed: Some(true), changes, ..killed }];
            net.run_ms(1_000);
            let node = net.nodes.get_mut(&1).unwrap();
            reader.take_events(node, net.now);
            let who = "/pg".parse().unwrap();
            let verdict = reader.verdict(Some(&who), Question::Failure, node, net.now);
            assert_eq!(verdict.failed(), Some(true));
            verdict.since
        };
        let before = failed_since(0, &mut reader, &mut net);
        reader.tracker.on_resume(
            Duration::from_secs(slept_s),
            net.nodes.get_mut(&1).unwrap(),
            net.now,
        );
        assert_eq!(failed_since(changes, &mut reader, &mut net) > before, is_restarted);
    }
}

#[test]
fn a_failure_ends_behind_a_single_hub_even_if_the_recovery_cannot_be_read() {
    let mut net = Net::agents(4);
    let mut reader = Reader::new(Registry::default(), net.node(3));
    net.partition(&[1], &[3, 4], true);
    for (reason, has_failed) in [(ServiceReason::Killed, true), (ServiceReason::Alive, false)] {
        let service = Service::new("pg".parse().unwrap(), reason);
        net.nodes.get_mut(&1).unwrap().edit_record(net.now).services =
            vec![Service { failed: Some(has_failed), ..service }];
        net.run_ms(5_000);
        reader.take_events(net.nodes.get_mut(&3).unwrap(), net.now);
        assert_eq!(reader.services.board.listing().iter().next().unwrap().failed, has_failed);
        net.refute(1);
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_new_minority_gives_no_verdict_about_a_host_whose_agent_was_absent_before() {
    for phase in (0..1_000).step_by(100) {
        let mut net = Net::agents(5);
        net.report(1, ServiceReason::Alive);
        net.run_ms(5_000);
        let mut reader = Reader::new(Registry::default(), &net.nodes[&2]);
        reader.take_events(net.nodes.get_mut(&2).unwrap(), net.now);
        net.nodes.remove(&1);
        net.run_ms(20_000 + phase);
        net.blocked.extend([(2, 1), (3, 1)]);
        net.cuts.extend([(2, 4), (2, 5), (3, 4), (3, 5), (4, 2), (5, 2), (4, 3), (5, 3)]);
        for _ in 0..500 {
            net.run_ms(20);
            let node = net.nodes.get_mut(&2).unwrap();
            reader.take_events(node, net.now);
            let who = Who { host: Some(config(1, 1).identity.name), service: None };
            let verdict = reader.verdict(Some(&who), Question::Failure, node, net.now);
            assert_ne!(verdict.failed(), Some(true));
        }
    }
}

#[test]
fn other_members_learn_of_a_maintenance_that_is_extended_by_the_same_time() {
    let mut net = Net::agents(3);
    let mut reader = Reader::new(Registry::default(), &net.nodes[&1]);
    let beat = Beat::own("pg".parse().unwrap(), 1, ServiceReason::Alive);
    reader.services.registry.beat(&beat, |_| true, net.now).unwrap();
    let time = Duration::from_secs(30);
    for _ in 0..3 {
        let promised = net.now + time;
        reader.services.registry.maintain(&beat.name, 1, time, net.now).unwrap();
        reader.services.judge(net.nodes.get_mut(&1).unwrap(), calendar(net.now));
        net.run_ms(20_000);
        let record = net.nodes[&2].records().get(id(1)).unwrap();
        assert!(record.maintenance_ends(&record.body.content.services[0]) >= Some(promised));
    }
}

#[test]
fn an_outage_outlasts_a_later_start_of_the_same_process() {
    use ServiceReason::{Alive, Exited, Killed};
    let mut net = Net::agents(3);
    let mut own = Reader::new(Registry::default(), &net.nodes[&1]);
    let mut other = Reader::new(Registry::default(), &net.nodes[&2]);
    let mut new_failures = |report: Option<ServiceReason>| {
        if let Some(reason) = report {
            let beat = Beat::own("pg".parse().unwrap(), 1, reason);
            own.services.registry.beat(&beat, |_| true, net.now).unwrap();
            own.services.judge(net.nodes.get_mut(&1).unwrap(), calendar(net.now));
        } else {
            net.step_over(1);
        }
        net.run_ms(3_000);
        let events = other.take_events(net.nodes.get_mut(&2).unwrap(), net.now);
        events.iter().filter(|event| event.is_newly_failed).count()
    };
    let steps = [Some(Alive), Some(Killed), None, Some(Exited), Some(Alive), Some(Killed)];
    assert_eq!(steps.map(&mut new_failures), [0, 1, 0, 0, 0, 1]);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_node_that_was_deaf_takes_no_old_failure_from_a_member_that_others_have_lost() {
    for phase in (0..1_000).step_by(200) {
        let mut net = Net::agents(5);
        let killed = Service::new("pg".parse().unwrap(), ServiceReason::Killed);
        net.nodes.get_mut(&1).unwrap().edit_record(net.now).services =
            vec![Service { failed: Some(true), ..killed }];
        net.run_ms(5_000);
        let mut reader = Reader::new(Registry::default(), &net.nodes[&2]);
        net.cuts.extend((1..=5).map(|from| (from, 2)));
        net.nodes.remove(&1);
        net.run_ms(20_000 + phase);
        reader.take_events(net.nodes.get_mut(&2).unwrap(), net.now);
        net.cuts.clear();
        for _ in 0..200 {
            net.run_ms(50);
            let events = reader.take_events(net.nodes.get_mut(&2).unwrap(), net.now);
            assert!(events.iter().all(|event| !event.service.failed));
        }
        assert!(net.nodes[&2].majority().is_held());
    }
}
