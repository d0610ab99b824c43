//! Jobs that the settings declare, and the deadline of one that they do not.

use std::assert_matches;
use std::num::NonZeroU8;

use super::*;
use crate::services::{LastSuccess, ProgramEnd};

const SEEDS: std::ops::Range<u64> = 0..20;
const SUCCESS: ProgramEnd = ProgramEnd::Status(0);
const SIGTERM: ProgramEnd = ProgramEnd::Signal(NonZeroU8::new(15).unwrap());

fn job(every: u64, grace: u64) -> DeclaredJob {
    let [every, grace] = [every, grace].map(Duration::from_secs);
    DeclaredJob { name: "a".parse().unwrap(), uid: 1, every, grace }
}

/// The last report of a wrapped run. Its `reason` is what any other service would get.
fn run(token: u32, reason: ServiceReason, end: ProgramEnd) -> Beat {
    Beat { program_end: Some(end), is_last: true, ..reported(token, reason) }
}

fn with_times(every: u64, grace: u64, beat: Beat) -> Beat {
    let [every, grace] = [every, grace].map(|seconds| Some(Duration::from_secs(seconds)));
    Beat { every, grace, ..beat }
}

impl Host {
    fn job(&mut self, every: u64, grace: u64) -> &mut Self {
        self.registry.declare(&[], &[job(every, grace)], 5, self.now).unwrap();
        self
    }

    /// Checks that the job keeps this `reason` for so many seconds, and is overdue from then on.
    #[track_caller]
    fn is_due_in(&mut self, seconds: u64, reason: ServiceReason) -> &mut Self {
        let due_at = self.registry.job_deadlines().into_values().next();
        assert_eq!(due_at, Some(self.now + Duration::from_secs(seconds)));
        self.wait(seconds - 1).is(reason, false);
        assert_eq!(self.wait(1).services()[0].reason, Overdue);
        self
    }
}

#[test]
fn a_job_is_due_after_its_first_declaration_or_its_last_success() {
    let mut host = Host::default();
    host.job(60, 5).is_due_in(65, Starting).is(Overdue, true);
    let old_cron_line = with_times(DAY, DAY, own("a", 1, Alive));
    let with_leftovers = run(1, Detached, SUCCESS);
    for success in [own("a", 1, Alive), own("a", 1, Ended), old_cron_line, with_leftovers] {
        host.wait(9).beat(success).is_due_in(65, Alive).is(Overdue, true);
    }
}

/// Method: many processes die before their first look.
#[test]
fn no_reload_restart_or_crash_loop_moves_the_deadline() {
    for seed in SEEDS {
        let mut random = fastrand::Rng::with_seed(seed);
        let (every, grace, has_run) = (random.u64(10..200), random.u64(..60), random.bool());
        let mut host = Host::in_2020();
        host.job(every, grace);
        if has_run {
            host.wait(random.u64(..every)).beat(own("a", 1, Alive));
        }
        let due = host.calendar().unix + Duration::from_secs(every + grace);
        while host.calendar().unix < due + Duration::from_secs(30) {
            host.job(every, grace).wait(random.choice([0, 0, 1, 7]).unwrap());
            assert_eq!(host.registry.save(host.calendar())[0].slack, Duration::ZERO);
            host.reboot(random.u64(..3));
            let on_time = if has_run { Alive } else { Starting };
            host.is(if host.calendar().unix < due { on_time } else { Overdue }, false);
        }
    }
}

#[test]
fn any_other_end_than_status_0_is_an_alarm_that_only_a_success_clears() {
    for (failure, reason, code) in [
        (run(1, Exited, ProgramEnd::Status(3)), Exited, 3),
        (run(1, Ended, ProgramEnd::Status(143)), Exited, 143),
        (run(1, Ended, SIGTERM), Killed, 15),
        (own("a", 1, Failed), Failed, 0),
    ] {
        let mut host = Host::in_2020();
        host.job(60, 5).beat(failure).is(reason, true);
        host.beat(reported(2, Starting)).beat(reported(2, Alive)).beat(own("a", 1, Starting));
        host.job(DAY, 5).wait(99).is(reason, true).reboot(9).job(60, 5).wait(99).is(reason, true);
        assert_eq!(host.services()[0].code, code);
        host.beat(run(2, Ended, SUCCESS)).is_due_in(65, Alive);
    }
}

#[test]
fn a_run_that_hangs_becomes_overdue_and_blocks_no_other() {
    let mut host = Host::default();
    host.job(60, 5).beat(own("a", 1, Alive));
    host.repeat(&with_times(DAY, DAY, reported(1, Alive)), 60);
    for watchdog in [Silent, Failed] {
        host.beat(reported(1, watchdog));
    }
    host.is_due_in(5, Alive).beat(reported(1, Alive)).is(Overdue, true);
    host.beat(run(2, Ended, SUCCESS)).is(Alive, false);
    host.beat(run(1, Ended, SIGTERM)).is(Killed, true);
}

#[test]
fn a_reporter_without_a_status_can_report_a_crash_but_no_success() {
    let mut host = Host::default();
    host.job(60, 5).wait(5);
    for report in [reported(1, Ended), reported(1, Detached)] {
        assert_eq!(host.try_beat(report), Err(ServiceError::NoResult));
    }
    host.is_due_in(60, Starting).beat(reported(1, Exited)).is(Exited, false);
}

#[test]
fn only_its_user_and_root_report_a_job_and_only_the_settings_remove_it() {
    let (mut host, name) = (Host::default(), "a".parse().unwrap());
    host.beat(own("a", 2, Alive)).job(60, 5).beat(Beat { uid: ROOT, ..run(1, Ended, SUCCESS) });
    host.beat(own("a", 1, Alive)).reboot(0).job(60, 5);
    for uid in [2, 5] {
        assert_eq!(host.try_beat(own("a", uid, Failed)), Err(ServiceError::NotOwner(1)));
    }
    assert_eq!(host.registry.remove(&name, ROOT), Err(ServiceError::Declared));
    assert_eq!(host.is(Alive, false).declare(&[]).services(), []);
    assert_eq!(host.job(60, 5).reboot(0).declare(&[]).services(), []);
}

#[test]
fn new_times_count_from_the_last_success_and_clear_no_alarm() {
    for restarts in [false, true] {
        let change = |host: &mut Host, every| {
            if restarts {
                host.reboot(0);
            }
            host.job(every, 5);
        };
        let mut host = Host::in_2020();
        host.job(60, 5).wait(9).beat(own("a", 1, Alive)).wait(30);
        for every in [DAY, 40, 90] {
            change(&mut host, every);
        }
        host.is_due_in(65, Alive);
        change(&mut host, DAY);
        host.is(Overdue, !restarts).beat(own("a", 1, Alive)).wait(99);
        for every in [60, DAY] {
            change(&mut host, every);
            host.is(Overdue, !restarts);
        }
    }
}

#[test]
fn a_job_that_was_registered_by_hand_keeps_its_deadline() {
    let wrapped = Beat { is_last: true, ..reported(1, Ended) };
    for (first, reason) in
        [(own("a", 1, Alive), Alive), (own("a", 1, Starting), Starting), (wrapped, Ended)]
    {
        for (restarts, every) in [(false, 60), (true, 60), (false, 90), (true, 90)] {
            let mut host = Host::in_2020();
            host.beat(with_times(60, 5, first.clone())).wait(59);
            if restarts {
                host.reboot(0);
            }
            host.job(every, 5).reboot(0).is_due_in(every - 54, reason);
        }
    }
}

#[test]
fn a_job_that_was_registered_by_hand_keeps_its_alarm() {
    for (first, reason) in [(Alive, Overdue), (Ended, Overdue), (Exited, Exited)] {
        let mut host = Host::in_2020();
        host.beat(with_times(60, 5, own("a", 1, first))).wait(70).job(DAY, 5).wait(9);
        host.reboot(0).job(DAY, 5).wait(9).is(reason, reason == Exited);
    }
}

#[test]
fn neither_a_running_program_nor_a_server_gives_a_new_job_a_success() {
    Host::default().beat(reported(1, Alive)).job(60, 5).is_due_in(65, Starting);
    let mut host = Host::default();
    host.port(true).declare(&[declared(1, None)]).wait(2).job(60, 5).is_due_in(65, Starting);
    host.declare(&[declared(1, None)]).wait(2).is(Alive, false);
}

#[test]
fn maintenance_hides_the_alarm_and_moves_no_deadline() {
    let mut host = Host::in_2020();
    host.job(60, 5).maintain(30).wait(40).is_due_in(25, Starting);
    host.maintain(30).wait(29).is(Maintenance, false).wait(2).is(Overdue, true);
    // An announced reboot has nothing to hide while the job is not due.
    Host::in_2020().job(600, 5).leave(60).reboot(9).job(600, 5).is_due_in(596, Starting);
}

#[test]
fn a_stall_of_the_agent_moves_no_deadline() {
    let mut host = Host::default();
    host.job(600, 5).now = Timestamp::ORIGIN + Duration::from_secs(100);
    host.registry.judge(host.now);
    host.is_due_in(505, Starting);
}

#[test]
fn a_corrected_clock_restores_the_deadline() {
    for ahead in [-400_000, -30, 30, 400_000] {
        let mut host = Host::in_2020();
        let disk = host.job(600, 5).beat(own("a", 1, Alive)).wait(100).disk();
        host.boot_from(disk, 0, ahead).job(600, 5).wait(20);
        host.boot = host.boot.saturating_add_signed(-ahead);
        host.registry.on_clock_set(host.calendar());
        host.is_due_in(485, Alive);
    }
}

#[test]
fn the_neighbours_restore_an_alarm_that_the_disk_has_lost_but_no_older_one() {
    for (failure, reason) in [(own("a", 1, Starting), Overdue), (run(1, Ended, SIGTERM), Killed)] {
        let mut host = Host::in_2020();
        let before = host.job(60, 5).disk();
        let record = host.beat(failure).wait(70).record();
        let after = host.beat(own("a", 1, Alive)).disk();
        host.boot_from(after, 0, 0).job(60, 5).remind(&record, 0).is(Alive, false);
        host.boot_from(Vec::new(), 0, 0).job(60, 5).remind(&record, 0).is(reason, true);
        host.boot_from(Vec::new(), 0, 0).remind(&record, 0).job(60, 5).is(reason, false);
        let unsaved = LastRecord { is_unsaved: true, ..record };
        host.boot_from(before, 0, 0).job(60, 5).remind(&unsaved, 0).is(reason, true);
    }
}

#[test]
fn a_job_whose_success_the_disk_has_missed_is_unmonitored_until_it_must_have_run() {
    for last_saved in [Alive, Failed] {
        let mut host = Host::in_2020();
        let old = host.job(60, 5).beat(own("a", 1, last_saved)).disk();
        let record = host.wait(60).beat(own("a", 1, Alive)).record();
        host.boot_from(old, 9, 0).job(60, 5).remind(&LastRecord { is_unsaved: true, ..record }, 9);
        host.wait(64).is(DeadlineLost, false).wait(1).is(Overdue, false);
    }
}

#[test]
fn a_restart_does_not_postpone_an_undeclared_job_in_the_middle_of_a_run() {
    for (seed, word) in SEEDS.zip([Starting, Detached].into_iter().cycle()) {
        let mut random = fastrand::Rng::with_seed(seed);
        let (every, age) = (random.u64(70..200), random.u64(..60));
        let ahead = random.choice([0, -9_000, 9_000]).unwrap();
        let mut host = Host::in_2020();
        let disk = host.beat(with_times(every, 5, own("a", 1, word))).wait(age).disk();
        host.boot_from(disk, 0, ahead).wait(12);
        if ahead != 0 {
            host.boot = host.boot.saturating_add_signed(-ahead);
            host.registry.on_clock_set(host.calendar());
        }
        let is_down = |host: &mut Host| host.services()[0].reason.state() == ServiceState::Down;
        assert!(!is_down(host.wait(every - age - 8)), "seed {seed}");
        assert!(is_down(host.wait(1)), "seed {seed}");
    }
}

#[test]
fn a_reboot_hides_a_missing_run_but_no_failed_one() {
    for fails_before_the_boot in [false, true] {
        let mut host = Host::in_2020();
        host.job(60, 3_600).beat(own("a", 1, Alive)).leave(DAY);
        if fails_before_the_boot {
            host.beat(run(1, Ended, SIGTERM)).reboot(9).job(60, 3_600);
        } else {
            host.reboot(9).job(60, 3_600).is(Alive, false).beat(run(1, Ended, SIGTERM));
        }
        host.is(Killed, true);
    }
    let mut host = Host::in_2020();
    host.job(60, 30).leave(DAY).reboot(99).job(60, 30).is(Maintenance, false);
    host.beat(run(1, Ended, SIGTERM)).is(Killed, true);
}

#[test]
fn a_second_reboot_hides_a_missing_run_only_if_its_alarm_has_not_come_yet() {
    for (waited, reason) in [(29, Maintenance), (31, Overdue)] {
        let mut host = Host::in_2020();
        host.job(60, 30).leave(DAY).reboot(99).job(60, 30).wait(waited);
        assert_eq!(host.services()[0].reason, reason);
        host.leave(60).reboot(9).job(60, 30).wait(1);
        assert_eq!(host.services()[0].reason, reason);
    }
}

#[test]
fn a_wrapped_run_without_times_gives_a_later_declaration_no_deadline() {
    for (word, restarts) in [(Ended, false), (Detached, false), (Ended, true), (Detached, true)] {
        let mut host = Host::in_2020();
        host.beat(run(1, word, SUCCESS)).wait(99);
        if restarts {
            host.reboot(0).wait(99);
        }
        host.job(60, 5).is_due_in(65, Starting);
    }
}

#[test]
fn a_failed_run_counts_while_a_new_agent_joins() {
    let mut host = Host::in_2020();
    let disk = host.job(60, 5).leave(DAY).beat(run(1, Ended, SIGTERM)).disk();
    host.registry = Registry::rejoin(disk, host.calendar());
    host.job(60, 5).is(Killed, true);
}

#[test]
fn a_new_agent_holds_back_no_alarm_that_its_disk_has_missed() {
    let mut host = Host::in_2020();
    let disk = host.job(60, 5).beat(own("a", 1, Alive)).disk();
    host.wait(66).is(Overdue, true);
    host.registry = Registry::rejoin(disk, host.calendar());
    host.job(60, 5).is(Overdue, false);
}

impl Host {
    /// Checks the last success and the deadline, in seconds since the first boot.
    #[track_caller]
    fn shows(&mut self, last_success: Option<u64>, due: Option<u64>) -> &mut Self {
        let times = self.registry.job_times().into_values().next().unwrap();
        let unix_ms = |seconds: u64| (Self::in_2020().boot + seconds) * 1_000;
        assert_eq!(times.last_success.unix_ms(), last_success.map(unix_ms));
        assert_eq!(times.due_ms, due.map(unix_ms));
        self
    }

    fn last_success(&self) -> LastSuccess {
        self.registry.job_times().into_values().next().unwrap().last_success
    }
}

#[test]
fn the_last_success_and_the_deadline_are_shown_in_each_state_and_after_a_restart() {
    let mut host = Host::in_2020();
    host.wait(1).job(60, 5).shows(None, Some(66)).wait(70).reboot(0).shows(None, Some(66));
    assert_matches!(host.last_success(), LastSuccess::Never { .. });
    host.beat(own("a", 1, Alive)).shows(Some(71), Some(136));
    host.wait(9).beat(own("a", 1, Failed)).shows(Some(71), Some(136));
    host.reboot(999).job(60, 5).maintain(30).shows(Some(71), Some(136));
    host.job(90, 5).shows(Some(71), Some(166));
    Host::in_2020().beat(daily(own("a", 1, Alive))).wait(9).job(60, 5).shows(Some(0), Some(65));
}

#[test]
fn a_last_success_that_the_disk_lacks_follows_from_the_deadline_or_is_not_known() {
    for (word, last_success) in [(Alive, Some(9)), (Failed, None)] {
        let mut host = Host::in_2020();
        let mut disk = host.job(60, 5).wait(9).beat(own("a", 1, word)).wait(9).disk();
        (disk[0].last_success, disk[0].failed) = (None, None);
        host.boot_from(disk, 0, 0).job(60, 5).reboot(0).is(word, word == Failed);
        host.shows(last_success, last_success.map(|at| at + 65));
        assert_eq!(host.last_success() == LastSuccess::Unknown, word == Failed);
    }
}

#[test]
fn only_an_alarm_in_a_record_from_after_the_last_success_overrules_the_disk() {
    use crate::ident::Incarnation;

    let version = |counter| Version { incarnation: Incarnation::of_start(3), counter };
    for (counter, expected) in [(6, Alive), (7, Alive), (8, Exited)] {
        let mut host = Host::default();
        host.job(DAY, 5).beat(run(1, Exited, ProgramEnd::Status(1)));
        let alarm = LastRecord { version: version(counter), ..host.record() };
        host.beat(run(2, Ended, SUCCESS)).registry.date_results(|| version(7));
        host.reboot(60).job(DAY, 5).remind(&alarm, 0).is(expected, expected == Exited);
        host.reboot(60).job(DAY, 5).is(expected, expected == Exited);
        host.beat(run(3, Ended, SUCCESS)).is(Alive, false);
    }
}

/// Method: the snapshot is from start 3, so the success gets a lower version than the alarm.
#[test]
fn a_success_after_a_restored_snapshot_stands_against_the_alarm_of_a_later_start() {
    use crate::ident::Incarnation;

    let version = |start| Version { incarnation: Incarnation::of_start(start), counter: 1 };
    let mut failing = Host::default();
    failing.job(DAY, 5).beat(run(1, Exited, ProgramEnd::Status(1)));
    let alarm = LastRecord { version: version(6), ..failing.record() };
    let mut host = Host::default();
    host.job(DAY, 5).reboot(60).job(DAY, 5);
    host.beat(run(2, Ended, SUCCESS)).registry.date_results(|| version(4));
    host.remind(&alarm, 0).is(Alive, false);
    assert_ne!(host.last_success(), LastSuccess::Unknown);
}
