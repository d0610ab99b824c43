//! The life of services on one host, second by second.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::num::NonZeroU16;

use super::ServiceReason::*;
use super::*;
use crate::services::{AgentAddress, CheckResult, ConnectProbe, HostAddresses};
use crate::wire::service::ListenAddress;

mod boots;
mod fallbacks;
mod jobs;
mod ports;
mod shutdowns;

const MEMBER: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1));
const DAY: u64 = 86_400;
const PORT: NonZeroU16 = NonZeroU16::new(80).unwrap();

#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
struct Host {
    registry: Registry,
    now: Timestamp,
    /// The Unix time of the boot (s).
    boot: u64,
    is_port_open: bool,
    /// Whether another server has the port on loopback.
    has_proxy: bool,
    has_udp_socket: bool,
    /// Whether the agent does not know its address yet.
    is_alone: bool,
    /// The result of all checks, in place of what the port says.
    result: Option<CheckResult>,
    checks: usize,
}

fn own(name: &str, uid: u32, reason: ServiceReason) -> Beat {
    Beat::own(name.parse().unwrap(), uid, reason)
}

fn reported(token: u32, reason: ServiceReason) -> Beat {
    let source = Source::Reporter(Reporter { token, pid: Some(7) });
    Beat { source, is_evidence: false, ..own("a", 1, reason) }
}

fn daily(beat: Beat) -> Beat {
    Beat { every: Some(Duration::from_secs(DAY)), grace: Some(Duration::from_hours(1)), ..beat }
}

fn declared(every: u64, grace: Option<u64>) -> Declared {
    let ([every, limit], grace) =
        ([every, 5].map(Duration::from_secs), grace.map(Duration::from_secs));
    Declared {
        name: "a".parse().unwrap(),
        port: PORT,
        address: None,
        http: None,
        every,
        limit,
        grace,
    }
}

impl Host {
    #[expect(clippy::needless_pass_by_value, reason = "the tests read better")]
    fn try_beat(&mut self, beat: Beat) -> Result<(), ServiceError> {
        self.registry.beat(&beat, |_| true, self.now)
    }

    fn beat(&mut self, beat: Beat) -> &mut Self {
        self.try_beat(beat).unwrap();
        self
    }

    fn repeat(&mut self, beat: &Beat, seconds: u64) -> &mut Self {
        (0..seconds).for_each(|_| _ = self.wait(1).beat(beat.clone()));
        self
    }

    fn wait(&mut self, seconds: u64) -> &mut Self {
        self.now = self.now + Duration::from_secs(seconds);
        while self.registry.due_at() <= self.now || !self.registry.checks.is_empty() {
            let now = self.registry.due_at().min(self.now);
            self.registry.judge(now);
            for check in self.registry.take_checks() {
                self.make(&check, now);
            }
        }
        self
    }

    fn make(&mut self, check: &OwnCheck, now: Timestamp) {
        let checked = self.answer(check);
        if check.trigger.fires(|| checked.listeners.clone()) {
            self.registry.on_checked(&checked, now);
            self.checks += 1;
        }
    }

    fn answer(&self, check: &OwnCheck) -> Checked {
        let mut addresses = HostAddresses::of_one(MEMBER);
        addresses.agent.take_if(|_| self.is_alone);
        let is_open = |ip| if ip == MEMBER { self.is_port_open } else { self.has_proxy };
        let checked = check.answer(&addresses, |ip| {
            if is_open(ip) { ConnectProbe::Accepted } else { ConnectProbe::Refused }
        });
        let result = self.result.clone().unwrap_or_else(|| checked.result.clone());
        Checked { result, has_udp_socket: self.has_udp_socket, ..checked }
    }

    fn port(&mut self, is_open: bool) -> &mut Self {
        self.is_port_open = is_open;
        self
    }

    fn declare(&mut self, all: &[Declared]) -> &mut Self {
        self.registry.declare(all, &[], 5, self.now).unwrap();
        self
    }

    fn calendar(&self) -> Calendar {
        let uptime = Duration::from_nanos(self.now.as_nanos());
        Calendar { now: self.now, unix: Duration::from_secs(self.boot) + uptime }
    }

    fn reboot(&mut self, off: u64) -> &mut Self {
        let text = serde_json::to_string(&self.registry.save(self.calendar())).unwrap();
        (self.boot, self.now) = (self.calendar().unix.as_secs() + off, Timestamp::ORIGIN);
        self.registry = Registry::restore(serde_json::from_str(&text).unwrap(), self.calendar());
        self
    }

    fn maintain(&mut self, seconds: u64) -> &mut Self {
        let time = Duration::from_secs(seconds);
        self.registry.maintain(&"a".parse().unwrap(), 1, time, self.now).unwrap();
        self
    }

    fn leave(&mut self, back_within: u64) -> &mut Self {
        self.registry.announce_reboot(Duration::from_secs(back_within), self.now);
        self
    }

    fn services(&self) -> Vec<Service> {
        self.registry.entries.values().map(|entry| entry.service(self.now)).collect()
    }

    #[track_caller]
    fn is(&mut self, reason: ServiceReason, failed: bool) -> &mut Self {
        let it = &self.services()[0];
        assert_eq!((it.reason, it.failed), (reason, Some(failed)));
        self
    }
}

#[test]
fn a_hang_is_noticed_within_five_seconds_at_any_age() {
    for age in [1, 4, 1_000] {
        let mut host = Host::default();
        host.repeat(&own("a", 1, Alive), age).wait(3).is(Alive, false).wait(1).is(Silent, true);
    }
}

#[test]
fn a_stall_of_the_agent_is_not_held_against_a_service() {
    let mut host = Host::default();
    host.beat(own("a", 1, Alive)).now = Timestamp::from_nanos(100_000_000_000);
    host.registry.judge(host.now);
    host.wait(5).is(Alive, false).wait(6).is(Silent, true);
}

#[test]
fn owners_and_planned_ends_survive_a_restart() {
    let mut host = Host::default();
    host.beat(own("a", 1, Alive)).beat(own("b", 1, Ended)).reboot(50);
    assert_eq!(host.try_beat(own("a", 2, Ended)), Err(ServiceError::NotOwner(1)));
    assert_eq!(host.registry.remove(&"b".parse().unwrap(), 2), Err(ServiceError::NotOwner(1)));
    assert_eq!(host.wait(10).is(AgentRestarted, false).services()[1].reason, AgentRestarted);
    assert_eq!(host.wait(5).is(Silent, false).services()[1].reason, Ended);
}

#[test]
fn a_full_host_drops_an_ended_service_of_the_same_user_or_any_for_root() {
    let mut host = Host::default();
    (0..SERVICES_MAX)
        .for_each(|it| _ = host.beat(own(&it.to_string(), 1 + u32::from(it < 9), Alive)));
    assert_eq!(host.try_beat(own("a", 1, Alive)), Err(ServiceError::TooMany));
    host.beat(daily(own("10", 1, Ended))).beat(own("7", 2, Ended));
    assert_eq!(host.try_beat(own("a", 1, Alive)), Err(ServiceError::TooMany));
    host.beat(own("a", 2, Alive)).beat(own("b", ROOT, Alive));
    let count = |uid| host.registry.entries.values().filter(|it| it.uid == uid).count();
    assert_eq!([0, 1, 2].map(count), [1, 54, 9]);
}

#[test]
fn root_takes_a_name_over_with_a_reporter_but_not_with_one_heartbeat() {
    let mut host = Host::default();
    host.beat(own("a", 1, Alive)).beat(own("a", ROOT, Alive)).beat(own("a", 1, Ended));
    host.beat(Beat { uid: ROOT, ..reported(1, Alive) }).reboot(0).wait(60);
    assert_eq!(host.try_beat(own("a", 1, Failed)), Err(ServiceError::NotOwner(ROOT)));
}

#[test]
fn a_second_reporter_waits_until_the_first_is_gone() {
    let mut host = Host::default();
    host.beat(reported(1, Alive));
    for second in [reported(2, Exited), own("a", 1, Failed)] {
        assert_eq!(host.try_beat(second), Err(ServiceError::Reported));
    }
    assert_eq!(host.reboot(0).try_beat(reported(2, Exited)), Err(ServiceError::Reported));
    host.registry.beat(&reported(2, Alive), |_| false, host.now).unwrap();
    host.wait(6).beat(Beat { is_last: true, ..reported(3, Ended) }).beat(reported(4, Alive));
    host.beat(own("a", 1, Alive)).wait(5).is(Silent, false);
}

#[test]
fn evidence_lasts_only_while_its_reporter_does_or_if_it_was_the_last_word() {
    let failed = Beat { is_evidence: true, ..reported(1, CheckFailed) };
    let mut host = Host::default();
    host.beat(reported(1, CheckFailed)).is(CheckFailed, false);
    host.repeat(&failed, 9).is(CheckFailed, true).wait(4).is(CheckFailed, false);
    host.beat(Beat { is_last: true, reason: Killed, ..failed }).wait(99).is(Killed, true);
    host.reboot(0).is(Killed, false).wait(99).is(Killed, false);
}

#[test]
fn grace_and_an_open_port_never_delay_a_watchdog() {
    let grace = Some(Duration::from_secs(DAY));
    let fed = Beat { grace, port: Some(PORT), ..reported(1, Alive) };
    let hung = Beat { reason: Silent, is_evidence: true, ..fed.clone() };
    let mut host = Host { is_port_open: true, ..Host::default() };
    host.repeat(&fed, 9).wait(3).repeat(&hung, 1).is(Silent, true);
    host.wait(9).is(Silent, false);
}

#[test]
fn the_port_decides_about_a_lost_reporter_and_is_evidence_only_if_it_worked() {
    let beat = Beat { port: Some(PORT), ..reported(1, Alive) };
    Host::default().repeat(&beat, 99).wait(4).is(Unreported, false).wait(2).is(Silent, false);
    let mut host = Host { is_port_open: true, ..Host::default() };
    host.repeat(&beat, 2).wait(99).is(Unreported, false).reboot(0).wait(99).is(Unreported, false);
    host.is_port_open = false;
    host.wait(4).is(Silent, true).reboot(0).is(Silent, false).wait(99).is(Silent, false);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_job_keeps_its_state_and_deadline_over_a_reboot() {
    let mut host = Host::default();
    host.beat(daily(own("a", 1, Alive))).wait(600).reboot(DAY - 600).is(Alive, false);
    host.wait(1_800).reboot(0).wait(1_799).is(Alive, false).wait(2).is(Silent, false);
    host.beat(own("a", 1, Alive)).wait(DAY + 3_599).is(Alive, false).wait(2).is(Silent, true);
    host.beat(own("a", 1, Alive))
        .reboot(2 * DAY)
        .is(AgentRestarted, false)
        .wait(11)
        .is(Silent, false);
}

#[test]
fn a_service_that_stays_ended_or_starting_is_down_after_its_grace() {
    let mut host = Host::default();
    host.beat(daily(Beat { is_last: true, ..reported(1, Ended) })).reboot(DAY).wait(3_599);
    host.is(Ended, false).wait(2).is(Overdue, false).reboot(0).is(Overdue, false);
    host.beat(daily(Beat { is_last: true, ..reported(2, Ended) })).is(Ended, false);
    let grace = Some(Duration::from_secs(9));
    let starting = Beat { grace, every: Some(EVERY_USUAL), ..reported(3, Starting) };
    host.repeat(&starting, 10).is(Starting, false).repeat(&starting, 2).is(Overdue, false);
}

#[test]
fn maintenance_outlasts_reports_and_restarts() {
    let failed = Beat { is_evidence: true, ..reported(1, CheckFailed) };
    let mut host = Host::default();
    host.beat(failed.clone()).maintain(60).repeat(&failed, 30).is(Maintenance, false).reboot(0);
    host.repeat(&failed, 29).is(Maintenance, false).repeat(&failed, 2).is(CheckFailed, true);
    host.maintain(0).is(CheckFailed, true);
    // An early end waits for the next check, because the server may have just been started.
    host.maintain(60).maintain(0).is(Maintenance, false).repeat(&failed, 4).is(CheckFailed, true);
    host.maintain(60).maintain(0).repeat(&failed, 1).is(Maintenance, false);
    host.beat(reported(1, Alive)).is(Alive, false).beat(failed).is(CheckFailed, true);
}

#[test]
fn a_changed_message_arrives_at_a_limited_rate() {
    let says = |name: &str, text: &str| Beat { message: text.to_owned(), ..own(name, 1, Failed) };
    let message = |host: &mut Host| host.services()[0].message.clone();
    let mut host = Host::default();
    assert_eq!(message(host.beat(says("a", "one\n"))), "one");
    assert_eq!(message(host.beat(says("a", "two"))), "two");
    assert_eq!(message(host.beat(says("a", "three")).wait(9)), "two");
    assert_eq!(message(host.wait(2).reboot(0)), "three");
    assert_eq!(message(host.beat(Beat { reason: Alive, ..says("a", "four") })), "");

    // The limit is for the whole host, however many services change their messages.
    let mut records = 0;
    for second in 0..100 {
        for name in 0..20 {
            host.beat(says(&name.to_string(), &second.to_string()));
            records += usize::from(second > 0 && host.registry.take_news(host.now).is_some());
        }
        host.wait(1);
    }
    assert!((9..=12).contains(&records), "{records}");
}

#[test]
fn the_longest_interval_outlasts_a_reboot() {
    let mut host = Host::default();
    host.beat(Beat { every: Some(crate::services::TIME_MAX), ..own("a", 1, Alive) })
        .reboot(100 * DAY);
    host.is(Alive, false);
    let saved = host.registry.save(host.calendar());
    assert_eq!(saved[0].every().as_secs(), 32 * DAY);
}

#[test]
fn a_service_that_only_the_others_knew_is_unmonitored_and_belongs_to_anyone() {
    let mut host = Host::default();
    let services = vec![Service::new("a".parse().unwrap(), Alive)];
    host.registry.inherit(&LastRecord { services, ..LastRecord::default() }, host.calendar());
    host.wait(14).is(DeadlineLost, false).reboot(0).wait(DAY).is(DeadlineLost, false);
    host.beat(own("a", 2, Alive)).is(Alive, false);
    assert_eq!(host.try_beat(own("a", 1, Alive)), Err(ServiceError::NotOwner(2)));
}

#[test]
fn after_a_crash_a_port_that_opens_again_takes_back_the_failure_while_it_answers() {
    let alive = Beat { port: Some(PORT), ..reported(1, Alive) };
    let crash = Beat { reason: Killed, is_evidence: true, is_last: true, ..alive.clone() };
    for closed_for in [0, 1, 999] {
        let mut host = Host::default();
        host.port(true)
            .repeat(&alive, 3)
            .port(false)
            .beat(crash.clone())
            .wait(closed_for)
            .is(Killed, true);
        host.port(true).wait(1).is(Killed, false).wait(99).is(Killed, false);
        host.port(false).wait(4).is(Killed, true).port(true).wait(1).is(Killed, false);
    }
}

#[test]
fn a_port_that_outlives_the_last_process_is_tried_once() {
    let alive = Beat { port: Some(PORT), ..reported(1, Alive) };
    let mut host = Host::default();
    host.port(true).repeat(&alive, 3).checks = 0;
    host.beat(Beat { reason: Exited, is_evidence: true, is_last: true, ..alive })
        .wait(99)
        .is(Exited, true);
    assert_eq!(host.checks, 1);
}

#[test]
fn what_a_crash_leaves_behind_has_failed_when_its_port_closes() {
    for (port, has_worked, has_failed) in
        [(Some(PORT), true, true), (Some(PORT), false, false), (None, true, false)]
    {
        let alive = Beat { port, ..reported(1, Alive) };
        let mut host = Host::default();
        host.port(has_worked).repeat(&alive, 3).beat(Beat {
            reason: Killed,
            is_last: true,
            ..alive
        });
        host.wait(9).is(Killed, false).port(false).wait(4).is(Killed, has_failed);
    }
}

#[test]
fn a_port_never_overrules_a_check() {
    let failed = Beat { port: Some(PORT), is_evidence: true, ..reported(1, CheckFailed) };
    Host::default().repeat(&failed, 5).port(true).repeat(&failed, 99).is(CheckFailed, true);
}

#[test]
fn failed_checks_count_from_the_first_success_or_the_end_of_the_grace_period() {
    let alive = Beat { grace: Some(Duration::from_mins(5)), ..reported(1, Alive) };
    let failed = Beat { reason: CheckFailed, is_evidence: true, ..alive.clone() };
    Host::default()
        .repeat(&failed, 25)
        .is(CheckFailed, false)
        .beat(alive)
        .beat(failed.clone())
        .is(CheckFailed, true);
    let mut host = Host::default();
    host.repeat(&failed, 100).reboot(0).repeat(&failed, 200).is(CheckFailed, false);
    host.repeat(&failed, 2).is(CheckFailed, true);
    let mut host = Host::default();
    host.declare(&[declared(1, Some(60))])
        .wait(59)
        .is(CheckFailed, false)
        .wait(2)
        .is(CheckFailed, true);
    host.declare(&[declared(1, Some(90))]).wait(9).is(CheckFailed, false);
    host.port(true).wait(1).port(false).wait(3).is(CheckFailed, true);
}

#[test]
fn a_declared_service_is_down_after_one_failed_check_and_has_failed_after_three() {
    for every in [1, 7, DAY] {
        let mut host = Host::default();
        host.port(true)
            .declare(&[declared(every, None)])
            .is(Starting, false)
            .wait(3 * every)
            .is(Alive, false);
        assert_eq!(host.checks, 4);
        host.port(false).wait(every).is(CheckFailed, false).wait(1).is(CheckFailed, false);
        host.wait(1).is(CheckFailed, true).declare(&[declared(every, None)]).is(CheckFailed, true);
        host.port(true).wait(every).is(Alive, false);
    }
}

#[test]
fn errors_and_stalls_of_the_agent_are_no_evidence_about_a_declared_service() {
    let mut host = Host::default();
    host.port(true).declare(&[declared(1, None)]).wait(2).result =
        Some(CheckResult::OwnError("full".into()));
    host.wait(1).is(Alive, false).wait(99).is(CheckFailed, false).result = None;
    host.wait(1).is(Alive, false);
    for expected in [Alive, CheckTimeout, CheckTimeout, CheckTimeout, CheckTimeout] {
        host.registry.judge(host.registry.due_at().max(host.now + Duration::from_secs(1)));
        let check = host.registry.take_checks().pop().unwrap();
        host.now = host.now + Duration::from_secs(9);
        let checked = Checked { result: CheckResult::TimedOut, ..host.answer(&check) };
        host.registry.on_checked(&checked, host.now);
        host.is(expected, false);
    }
    host.result = Some(CheckResult::TimedOut);
    host.wait(4).is(CheckTimeout, true);
}

#[test]
fn a_declared_name_belongs_to_the_settings() {
    let (mut host, name) = (Host::default(), "a".parse().unwrap());
    host.port(true)
        .beat(reported(1, Alive))
        .declare(&[declared(1, None)])
        .wait(99)
        .is(Alive, false);
    for _restart in 0..2 {
        assert_eq!(host.try_beat(own("a", ROOT, Failed)), Err(ServiceError::Declared));
        assert_eq!(host.registry.remove(&name, ROOT), Err(ServiceError::Declared));
        let mut maintain = |uid| host.registry.maintain(&name, uid, Duration::ZERO, host.now);
        assert_eq!(
            [1, 5, ROOT].map(&mut maintain),
            [Err(ServiceError::NotOwner(5)), Ok(()), Ok(())]
        );
        host.reboot(0)
            .is(AgentRestarted, false)
            .declare(&[declared(1, None)])
            .wait(0)
            .is(Alive, false);
    }
    assert_eq!(host.reboot(0).declare(&[]).services(), []);
}

#[test]
fn a_full_host_makes_room_for_a_declared_service_and_never_drops_one() {
    let mut host = Host::default();
    (0..SERVICES_MAX).for_each(|it| _ = host.beat(own(&it.to_string(), 1, Alive)));
    let named = |number: usize| Declared {
        name: (number + 9).to_string().parse().unwrap(),
        ..declared(1, None)
    };
    host.declare(&(0..SERVICES_MAX).map(named).collect::<Vec<_>>());
    assert!(host.registry.entries.values().all(Entry::is_declared));
    assert_eq!(host.try_beat(own("a", ROOT, Alive)), Err(ServiceError::TooMany));
}

#[test]
fn after_a_stall_the_agent_looks_again_before_it_repeats_a_failure() {
    let crash = Beat { port: Some(PORT), is_evidence: true, is_last: true, ..reported(1, Killed) };
    for (reason, is_back) in
        [(Killed, false), (Killed, true), (CheckFailed, false), (CheckFailed, true)]
    {
        let mut host = Host::default();
        if reason == Killed {
            host.beat(crash.clone())
        } else {
            host.declare(&[declared(1, None)])
        };
        host.wait(9).is(reason, true).port(is_back).now = Timestamp::from_nanos(50_000_000_000);
        host.registry.judge(host.now);
        host.is(reason, false)
            .wait(1)
            .is(if is_back && reason != Killed { Alive } else { reason }, !is_back);
    }
}

#[test]
fn a_failure_ends_within_three_seconds_of_the_recovery_at_any_interval() {
    let mut rng = fastrand::Rng::with_seed(1);
    for _ in 0..100 {
        let (every, maintenance) = (rng.u64(1..600), rng.u64(..2) * rng.u64(1..30));
        let mut host = Host::default();
        host.port(true).declare(&[declared(every, None)]).wait(rng.u64(..every));
        host.port(false).wait(every + rng.u64(2..20)).is(CheckFailed, true);
        let time = Duration::from_secs(maintenance);
        host.registry.maintain(&"a".parse().unwrap(), ROOT, time, host.now).unwrap();
        host.port(true).wait(maintenance.max(2) + 1).is(Alive, false);
        let checks = host.checks;
        assert_eq!(host.wait(3 * every).checks, checks + 3, "back at the usual interval");
    }
}

#[test]
fn after_an_announced_reboot_a_service_is_in_maintenance_until_it_is_up_again() {
    let pg = [declared(1, None)];
    let mut host = Host::default();
    // It is still up while the agent leaves.
    host.port(true).declare(&pg).wait(5).leave(7_200).wait(2).is(Alive, false).port(false);
    for _boot in 0..3 {
        host.reboot(60).is(Maintenance, false).declare(&pg).wait(25).is(Maintenance, false);
    }
    host.port(true).wait(2).is(Alive, false).port(false).wait(4).is(CheckFailed, true);
    host.reboot(0).declare(&pg).wait(3).is(CheckFailed, true);
    // A service that was down before gets no maintenance.
    host.leave(7_200).reboot(60).declare(&pg).wait(3).is(CheckFailed, true);

    let failed = Beat { is_evidence: true, ..reported(2, CheckFailed) };
    let mut host = Host::default();
    host.beat(reported(1, Alive)).leave(7_200).reboot(60).wait(99).is(Maintenance, false);
    host.repeat(&failed, 99).is(Maintenance, false).beat(reported(2, Alive)).is(Alive, false);
    host.beat(failed).is(CheckFailed, true);
}

#[test]
fn the_wait_after_a_reboot_ends_with_the_grace_period_the_announced_time_or_a_command() {
    let rebooted = |grace| {
        let pg = [declared(1, grace)];
        let mut host = Host::default();
        host.port(true).declare(&pg).wait(5).leave(600).port(false).reboot(100).declare(&pg);
        host
    };
    assert_eq!(rebooted(None).services()[0].maintenance_s, 501);
    rebooted(None).wait(499).is(Maintenance, false).wait(2).is(CheckFailed, true);
    rebooted(Some(30)).wait(29).is(Maintenance, false).wait(2).is(CheckFailed, true);
    let mut host = rebooted(None);
    host.wait(9);
    host.registry.maintain(&"a".parse().unwrap(), ROOT, Duration::ZERO, host.now).unwrap();
    host.wait(4).is(CheckFailed, true).reboot(0).is(CheckFailed, false);
    // A second announcement covers the services that are not back from the first.
    let mut host = rebooted(None);
    host.wait(9).leave(900).wait(1).is(Maintenance, false).reboot(800).is(Maintenance, false);
}

#[test]
fn a_clock_that_is_set_back_makes_the_wait_no_longer_than_announced() {
    let mut host = Host { boot: 100 * DAY, ..Host::default() };
    host.beat(own("a", 1, Alive)).leave(600);
    let saved = host.registry.save(host.calendar());
    host.boot = 0;
    host.registry = Registry::restore(saved, host.calendar());
    host.wait(599).is(Maintenance, false).wait(2).is(Silent, false);
}

#[test]
fn a_job_stays_up_over_an_announced_reboot_and_may_miss_its_run() {
    let job = Beat { every: Some(Duration::from_secs(60)), ..own("a", 1, Alive) };
    let mut host = Host::default();
    host.beat(job).leave(600).reboot(100).is(Alive, false).wait(100).is(Maintenance, false);
    host.wait(401).is(Silent, false);
}

#[test]
fn a_server_that_refuses_the_checker_is_down_but_has_not_failed() {
    let misfit = Some(CheckResult::Misfit("status 404".into()));
    let web = [declared(1, None)];
    let mut host = Host { is_port_open: true, result: misfit.clone(), ..Host::default() };
    assert!(host.declare(&web).wait(99).is(CheckFailed, false).services()[0].refuses_check);
    host.result = None;
    host.wait(1).is(Alive, false).result = Some(CheckResult::Denied("status 401".into()));
    assert!(host.wait(99).is(CheckFailed, false).services()[0].refuses_check);
    // This declaration has passed, so now the server is at fault, also after a restart.
    host.result = misfit;
    assert!(!host.wait(3).is(CheckFailed, true).services()[0].refuses_check);
    host.reboot(0).reboot(0).declare(&web).wait(3).is(CheckFailed, true);
    host.reboot(0).declare(&[declared(2, None)]).wait(99).is(CheckFailed, false);
}

#[test]
fn a_proxy_on_loopback_counts_no_more_until_the_declaration_changes() {
    let redis = [declared(1, None)];
    let mut host = Host { has_proxy: true, ..Host::default() };
    host.declare(&redis).wait(1).is(Alive, false);
    assert_eq!(host.services()[0].listen_address, ListenAddress::Loopback);
    assert_eq!(host.port(true).wait(1).services()[0].listen_address, ListenAddress::Member);
    host.port(false).wait(3).is(CheckFailed, true);
    host.reboot(0).declare(&redis).wait(3).is(CheckFailed, true);
    host.declare(&[declared(2, None)]).wait(1).is(Alive, false);
}

#[test]
fn the_port_of_a_reported_service_has_one_address_too() {
    let alive = Beat { port: Some(PORT), ..reported(1, Alive) };
    let mut host = Host { has_proxy: true, ..Host::default() };
    assert_eq!(host.repeat(&alive, 2).services()[0].listen_address, ListenAddress::Loopback);
    assert_eq!(
        host.port(true).repeat(&alive, 11).services()[0].listen_address,
        ListenAddress::Member
    );
    host.port(false).wait(9).is(Silent, true);
}

#[test]
fn a_rare_check_is_repeated_when_the_agent_learns_its_address() {
    let mut host = Host { is_alone: true, is_port_open: true, ..Host::default() };
    let place = host.declare(&[declared(DAY, None)]).wait(9).services()[0].listen_address;
    assert_eq!(place, ListenAddress::Elsewhere(Some(MEMBER)));
    host.is_alone = false;
    host.registry.on_member(host.now);
    assert_eq!(host.wait(0).services()[0].listen_address, ListenAddress::Member);
}

#[test]
fn the_longest_file_is_short_enough_to_be_read() {
    let all: Vec<IpAddr> = (0..40).map(|it| Ipv6Addr::from(!0 >> 3 ^ it).into()).collect();
    let agent = Some(AgentAddress { ip: all[0], is_translated: false });
    let addresses = HostAddresses { agent, all: all.clone(), error: None };
    let named = |number: usize| Declared {
        name: format!("{number:064}").parse().unwrap(),
        port: NonZeroU16::MAX,
        every: crate::services::TIME_MAX.saturating_sub(Duration::from_nanos(1)),
        ..declared(1, Some(DAY))
    };
    let mut host = Host { boot: 100_000 * DAY, ..Host::default() };
    host.declare(&(0..SERVICES_MAX).map(named).collect::<Vec<_>>());
    host.registry.judge(host.now);
    for check in host.registry.take_checks() {
        let probe = |ip| if ip == all[1] { ConnectProbe::Accepted } else { ConnectProbe::Refused };
        host.registry.on_checked(&check.answer(&addresses, probe), host.now);
    }
    host.leave(DAY);
    let mut saved = host.registry.save(host.calendar());
    for it in &mut saved {
        assert!(it.passed.is_some() && it.reboot.is_some());
        it.reason = Some(CheckTimeout);
        it.fallback = true;
        it.message = Some("\"".repeat(120));
        it.back_by_ms = Some(100_000 * DAY * 1_000);
        it.warms_up_ms = it.back_by_ms;
        it.back_within_s = Some(32 * 86_400);
    }
    let len = Saved::encode_all(&saved).unwrap().len();
    assert!(len < 64 << 10, "{len}");
}

#[test]
fn a_rare_check_of_one_service_delays_no_verdict_about_another() {
    let rare = Declared { name: "b".parse().unwrap(), ..declared(DAY, None) };
    let mut host = Host::default();
    host.port(true).declare(&[rare]).wait(9).beat(own("a", 1, Alive)).wait(5).is(Silent, true);
}

#[test]
fn changes_within_an_outage_do_not_look_like_a_recovery() {
    let mut host = Host::default();
    host.beat(own("a", 1, Failed)).beat(own("a", 1, Starting)).beat(own("a", 1, Failed));
    assert_eq!(host.maintain(5).wait(9).services()[0].changes, 0);
    assert_eq!(host.beat(own("a", 1, Alive)).beat(own("a", 1, Failed)).services()[0].changes, 2);
}

#[test]
fn a_close_without_a_reply_proves_no_running_server() {
    let no_reply = Some(CheckResult::NoReply("reset".into()));
    let mut host = Host { is_port_open: true, result: no_reply.clone(), ..Host::default() };
    host.declare(&[declared(1, None)]).wait(9).is(CheckFailed, false).result = None;
    assert!(!host.services()[0].refuses_check);
    host.wait(1).is(Alive, false).result = no_reply;
    host.wait(3).is(CheckFailed, true);
}

#[test]
fn after_maintenance_only_a_check_that_began_afterwards_is_evidence() {
    for (rest, is_back) in [(0, true), (0, false), (2, true), (2, false)] {
        let mut host = Host::default();
        host.registry.declare(&[declared(1, None)], &[], 1, host.now).unwrap();
        host.maintain(60).wait(9);
        host.now = host.registry.entries.values().next().unwrap().watch.check_at().unwrap();
        host.registry.judge(host.now);
        let slow = host.registry.take_checks().pop().unwrap();
        host.maintain(rest).wait(4).is(CheckFailed, false).port(is_back);
        host.registry.on_checked(&host.answer(&slow), host.now);
        let reason = if is_back { Alive } else { CheckFailed };
        host.is(reason, false).wait(1).is(reason, !is_back);
    }
}

#[test]
fn after_maintenance_a_reporter_must_also_have_begun_its_check_afterwards() {
    let failed = |age_s| Beat {
        is_evidence: true,
        check_age: Duration::from_secs(age_s),
        ..reported(1, CheckFailed)
    };
    for rest in [0, 2] {
        let mut host = Host::default();
        host.beat(reported(1, Alive)).maintain(60).repeat(&failed(0), 9).maintain(rest);
        // The next check is slow, so the reporter repeats the last result.
        for age_s in 1..=9 {
            host.wait(1).beat(failed(age_s));
            assert_eq!(host.services()[0].failed, Some(false));
        }
        host.is(CheckFailed, false).beat(failed(4)).is(CheckFailed, true);
    }
}
