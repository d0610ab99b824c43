//! A unit that the shutdown has stopped must be back after the boot. No other end must.

use super::*;

const AWAY_ON_STOP: u64 = 300;

fn end(is_in_shutdown: bool) -> Beat {
    Beat { is_in_shutdown, is_last: true, ..reported(1, Ended) }
}

impl Host {
    /// Returns a host whose service has ended so many seconds before its agent stops.
    fn stopped(end: Beat, seconds_before: u64) -> Self {
        let mut host = Self::default();
        host.repeat(&reported(1, Alive), 3).beat(end).wait(seconds_before);
        host.registry.back_within = Some(Duration::from_secs(AWAY_ON_STOP));
        host
    }
}

#[test]
fn a_unit_that_does_not_return_is_overdue_until_it_reports_and_never_failed() {
    let mut host = Host::stopped(end(true), 90);
    host.start_in_boot(1, 2).wait(AWAY_ON_STOP - 1).is(Ended, false).wait(1).is(Overdue, false);
    assert_eq!(host.services()[0].message, "it has not started since the boot");
    host.start_in_boot(2, 2).is(Overdue, false).wait(DAY).is(Overdue, false);
    host.start_in_boot(2, 3).is(Overdue, false).wait(60).is(Overdue, false);
    host.beat(reported(2, Alive)).is(Alive, false);
}

#[test]
fn the_wait_outlasts_a_restart_of_the_agent_and_a_second_boot() {
    for boot in [2, 3] {
        let mut host = Host::stopped(end(true), 0);
        host.start_in_boot(1, 2).wait(100).start_in_boot(2, boot);
        host.wait(AWAY_ON_STOP).is(Overdue, false);
    }
}

#[test]
fn a_unit_that_starts_three_minutes_late_has_no_alarm_and_may_then_end() {
    let mut host = Host::stopped(end(true), 0);
    host.start_in_boot(1, 2).wait(180).is(Ended, false).repeat(&reported(2, Alive), 9);
    host.beat(Beat { is_last: true, ..reported(2, Ended) }).wait(AWAY_ON_STOP).is(Ended, false);
    host.start_in_boot(2, 3).wait(AWAY_ON_STOP).is(Ended, false);
}

#[test]
fn no_other_end_is_awaited() {
    // A stop by hand, one long before the shutdown, and one before a mere restart of the agent.
    for (is_in_shutdown, seconds_before, boot) in [(false, 0, 2), (true, 120, 2), (true, 0, 1)] {
        let mut host = Host::stopped(end(is_in_shutdown), seconds_before);
        host.start_in_boot(1, boot).wait(2 * AWAY_ON_STOP).is(Ended, false);
        host.start_in_boot(boot, 3).wait(2 * AWAY_ON_STOP).is(Ended, false);
    }
}

#[test]
fn an_awaited_unit_does_not_make_room_for_another_service() {
    for seconds in [20, AWAY_ON_STOP] {
        let mut host = Host::stopped(end(true), 0);
        host.start_in_boot(1, 2).wait(seconds);
        (1..SERVICES_MAX).for_each(|number| _ = host.beat(own(&number.to_string(), 1, Alive)));
        assert_eq!(host.try_beat(own("b", 1, Alive)), Err(ServiceError::TooMany));
    }
}
