//! Boots with a wrong clock, and with a disk that has missed the last writes.

use super::*;

const HOUR: u64 = 3_600;
const SEEDS: std::ops::Range<u64> = 0..20;

impl Host {
    pub(super) fn in_2020() -> Self {
        let mut host = Self { boot: 18_262 * DAY, ..Self::default() };
        host.registry.calendar = host.calendar();
        host
    }

    /// Starts from `disk` after `off` seconds, with a clock that is `ahead` by so many.
    pub(super) fn boot_from(&mut self, disk: Vec<Saved>, off: u64, ahead: i64) -> &mut Self {
        self.boot = (self.calendar().unix.as_secs() + off).saturating_add_signed(ahead);
        self.now = Timestamp::ORIGIN;
        self.registry = Registry::restore(disk, self.calendar());
        self
    }

    pub(super) fn disk(&self) -> Vec<Saved> {
        let text = serde_json::to_string(&self.registry.save(self.calendar())).unwrap();
        serde_json::from_str(&text).unwrap()
    }

    /// Boots with a wrong clock, which is corrected after 40 s. The agent may restart before that.
    fn boot_with_wrong_clock(&mut self, all: &[Declared], random: &mut fastrand::Rng) -> &mut Self {
        let ahead = random.choice([-1, 1]).unwrap() * random.i64(60..400_000);
        self.boot_from(self.disk(), 0, ahead).declare(all).wait(20);
        if random.bool() {
            self.reboot(0).declare(all);
        }
        self.wait(20);
        self.boot = self.boot.saturating_add_signed(-ahead);
        self.registry.on_clock_set(self.calendar());
        self
    }

    pub(super) fn record(&self) -> LastRecord {
        LastRecord { services: self.services(), age: Some(Duration::ZERO), ..LastRecord::default() }
    }

    pub(super) fn remind(&mut self, record: &LastRecord, age: u64) -> &mut Self {
        let record = LastRecord { age: Some(Duration::from_secs(age)), ..record.clone() };
        self.registry.inherit(&record, self.calendar());
        self
    }
}

/// Returns the two kinds of hourly jobs, each with its reason before and after its deadline.
fn jobs() -> [(Beat, ServiceReason, ServiceReason); 2] {
    let (every, grace) = (Some(Duration::from_secs(HOUR)), Some(Duration::from_secs(60)));
    let wrapped = Beat { every, grace, is_last: true, ..reported(1, Ended) };
    [(Beat { every, grace, ..own("a", 1, Alive) }, Alive, Silent), (wrapped, Ended, Overdue)]
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_job_is_overdue_on_time_after_the_clock_is_corrected() {
    for (seed, (job, before, after)) in SEEDS.zip(jobs().into_iter().cycle()) {
        let mut random = fastrand::Rng::with_seed(seed);
        let (mut host, age) = (Host::in_2020(), random.u64(..3_000));
        host.beat(job).wait(age).boot_with_wrong_clock(&[], &mut random);
        host.wait(HOUR + 60 - age - 42).is(before, false).wait(4).is(after, false);
    }
}

#[test]
fn maintenance_ends_on_time_after_the_clock_is_corrected() {
    for seed in SEEDS {
        let mut random = fastrand::Rng::with_seed(seed);
        let (mut host, length, pg) = (Host::in_2020(), random.u64(200..900), [declared(1, None)]);
        host.port(true).declare(&pg).wait(5).port(false);
        if seed % 2 == 0 {
            host.leave(length);
        } else {
            let time = Duration::from_secs(length);
            host.registry.maintain(&pg[0].name, ROOT, time, host.now).unwrap();
        }
        host.reboot(100).boot_with_wrong_clock(&pg, &mut random).is(Maintenance, false);
        host.wait(length - 142).is(Maintenance, false).wait(6).is(CheckFailed, true);
    }
}

#[test]
fn a_clock_that_stays_behind_delays_no_job_beyond_its_interval_and_grace() {
    for (job, before, after) in jobs() {
        let mut host = Host::in_2020();
        let disk = host.beat(job).disk();
        host.boot_from(disk, 0, -400_000).wait(HOUR + 59).is(before, false);
        host.wait(2).is(after, false);
    }
}

#[test]
fn a_clock_that_stays_behind_prolongs_no_maintenance_beyond_its_length() {
    let mut host = Host::in_2020();
    let disk = host.beat(own("a", 1, Failed)).maintain(600).disk();
    host.boot_from(disk, 0, -400_000).wait(599).is(Maintenance, false);
    assert_ne!(host.wait(2).services()[0].reason, Maintenance);
}

#[test]
fn a_step_of_the_clock_revives_no_maintenance_that_this_process_has_ended() {
    let pg = [declared(1, None)];
    let mut host = Host::in_2020();
    host.port(true).declare(&pg).wait(5).leave(600).reboot(60).declare(&pg).wait(2).port(false);
    host.wait(4).boot -= HOUR;
    host.registry.on_clock_set(host.calendar());
    host.is(CheckFailed, true);
}

#[test]
fn the_neighbours_replace_a_lost_write_and_a_clock_that_is_ahead() {
    for (is_lost, ahead) in [(true, 0), (false, 7_200)] {
        let pg = [declared(1, None)];
        let mut host = Host::in_2020();
        let old = host.port(true).declare(&pg).wait(5).disk();
        let back_within = Some(Duration::from_mins(10));
        let record = LastRecord { back_within, ..host.leave(600).record() };
        let disk = if is_lost { old } else { host.disk() };
        host.port(false).boot_from(disk.clone(), 100, ahead);
        host.registry = Registry::rejoin(disk, host.calendar());
        host.declare(&pg).wait(4).is(AgentRestarted, false).wait(16).is(CheckFailed, false);
        // The first neighbour has learned of the absence late.
        host.remind(&record, 30).remind(&record, 120);
        host.registry.on_caught_up(host.now);
        host.wait(479).is(Maintenance, false).wait(4).is(CheckFailed, true);
    }
}

#[test]
fn a_late_reminder_hides_no_failure_of_a_service_that_was_back() {
    let pg = [declared(1, None)];
    let mut host = Host::in_2020();
    let back_within = Some(Duration::from_mins(10));
    let record = LastRecord { back_within, ..host.port(true).declare(&pg).wait(5).record() };
    host.reboot(60).declare(&pg).wait(2).port(false).wait(4).remind(&record, 66);
    host.is(CheckFailed, true);
}

#[test]
fn a_job_whose_last_run_the_disk_has_missed_is_unmonitored_until_it_must_have_run() {
    for ((job, before, after), is_disk_full) in
        jobs().into_iter().cycle().zip([true, true, false, false])
    {
        let mut host = Host::in_2020();
        let old = host.beat(job.clone()).disk();
        let record = LastRecord { is_unsaved: true, ..host.record() };
        host.boot_from(old, HOUR, 0);
        if is_disk_full {
            host.registry.doubt_disk();
        } else {
            host.remind(&record, 0);
        }
        host.wait(59).is(before, false).wait(2).is(DeadlineLost, false);
        host.reboot(0).wait(HOUR + 59).is(DeadlineLost, false).wait(2).is(after, false);
        host.beat(job).is(before, false);
    }
}

#[test]
fn an_alarm_from_a_failing_disk_stays_unless_the_neighbours_saw_the_job_recover() {
    for (job, _, after) in jobs() {
        let mut host = Host::in_2020();
        let record = LastRecord { is_unsaved: true, ..host.beat(job).record() };
        host.wait(2 * HOUR).reboot(0).registry.doubt_disk();
        host.wait(20).is(after, false).remind(&record, 0).wait(1).is(DeadlineLost, false);
    }
}

#[test]
fn without_any_disk_a_job_is_unmonitored_and_an_alarm_or_a_final_end_stays() {
    let [(job, ..), (wrapped, ..)] = jobs();
    let cases = [
        (job, DeadlineLost),
        (wrapped, DeadlineLost),
        (own("a", 1, Ended), Ended),
        (own("a", 1, Failed), Failed),
    ];
    for (beat, expected) in cases {
        let mut host = Host::in_2020();
        let record = host.beat(beat).record();
        host.boot_from(Vec::new(), 5, 0).remind(&record, 5).wait(2 * HOUR).is(expected, false);
    }
}

#[test]
fn a_maintenance_that_a_user_began_lasts_although_only_the_neighbours_know_it() {
    let mut host = Host::in_2020();
    let old = host.beat(own("a", 1, Alive)).disk();
    let record = host.maintain(600).record();
    host.boot_from(old, 100, 0).remind(&record, 100).repeat(&own("a", 1, Alive), 499);
    host.is(Maintenance, false).repeat(&own("a", 1, Alive), 3).is(Alive, false);
}
