//! Goal: a job that never succeeds is reported, and `phi status` speaks of it as a job.

use std::time::SystemTime;

use jiff::Timestamp;
use jiff::tz::Offset;

use super::host::{Host, until};
use crate::launcher::PHI;
use crate::needs::Need;

fn status(host: &Host) -> String {
    let output = host.phi("status /job").output().expect("it runs");
    String::from_utf8(output.stdout).expect("text")
}

#[test]
fn the_guide_registers_a_job_by_hand_and_allows_for_a_night_of_25_hours() {
    let guide = include_str!("../../docs/guides/services.md");
    let by_hand = guide.lines().find_map(|line| line.strip_prefix("sudo -u backup phi "));
    let host = Host::start();
    assert_eq!(host.code(&by_hand.expect("a command").replace("backup", "job")), 0);
    until("it is due", || status(&host).contains("Due   its next heartbeat, by "));
    let due = humantime::parse_rfc3339(host.job()["due"].as_str().expect("text")).expect("a time");
    #[expect(clippy::disallowed_methods, reason = "the API gives that time on the wall clock")]
    let minutes = due.duration_since(SystemTime::now()).expect("ahead").as_secs() / 60;
    assert!((25 * 60 + 30..=26 * 60).contains(&minutes), "{minutes}");
}

#[test]
fn a_job_that_never_runs_goes_down_and_needs_no_restart() {
    let host = Host::start();
    assert_eq!(host.code("beat job --every 200ms --grace 200ms"), 0);
    until("it is down", || status(&host).contains("DOWN"));
    let text = status(&host);
    assert!(text.contains("did not start") && !text.contains("restart"), "{text}");
}

/// Runs the guide's commands for playbooks with `sh -e`, and returns whether they succeed.
fn run_playbook(host: &Host) -> bool {
    let guide = include_str!("../../docs/guides/services.md");
    let block = guide.split("```").find(|block| block.contains("case $? in")).expect("a block");
    let commands = block.trim_start_matches("sh").replace("sudo -u backup ", "");
    let commands = commands.replace("db1/", "db/").replace("backup", "job");
    let script = format!("phi() {{ '{PHI}' \"$@\"; }}\n{commands}");
    host.command("sh").args(["-ec", &script]).output().expect("it runs").status.success()
}

#[test]
fn a_playbook_registers_a_job_once_and_neither_postpones_nor_ends_its_alarm() {
    let host = Host::start();
    assert!(run_playbook(&host));
    until("it is due", || status(&host).contains("Due   its next heartbeat, by "));

    // Each further heartbeat of the playbook would restore its interval of a day.
    assert_eq!(host.code("beat job --every 1h --grace 1m"), 0);
    assert!(run_playbook(&host));
    let due: Timestamp = host.job()["due"].as_str().expect("text").parse().expect("a time");
    assert!(due.duration_since(Timestamp::now()).as_hours() < 2, "{due}");

    assert_eq!(host.code("beat job --every 200ms --grace 200ms"), 0);
    until("it is down", || status(&host).contains("DOWN"));
    assert!(run_playbook(&host));
    assert!(status(&host).contains("DOWN"));
}

#[test]
fn a_playbook_fails_if_no_agent_can_register_the_job() {
    let host = Host::start();
    assert_eq!(host.code("leave"), 0);
    until("the agent has ended", || host.code("status") == 69);
    assert!(!run_playbook(&host));
}

/// Method: Tokyo has no daylight saving time. An unknown zone means UTC, as in the C library.
#[test]
fn the_due_time_is_in_the_zone_that_tz_names() {
    if Need::TimeZones.is_missing() {
        return;
    }
    let host = Host::start();
    assert_eq!(host.code("beat job --every 1h"), 0);
    until("it is due", || status(&host).contains("Due   its next heartbeat, by "));
    for (zone, hours) in [("Asia/Tokyo", 9), (":Asia/Tokyo", 9), ("JST-9", 9), ("No/Such", 0)] {
        let due: Timestamp = host.job()["due"].as_str().expect("text").parse().expect("a time");
        let output = host.phi("status /job").env("TZ", zone).output().expect("it runs");
        let text = String::from_utf8(output.stdout).expect("text");
        let (_, shown) = text.split_once("its next heartbeat, by ").expect("a due time");
        // Each answer converts the time again, so two answers can differ by a moment.
        let is_shown = |error_s| {
            let time = due + jiff::SignedDuration::from_secs(error_s);
            shown.contains(&Offset::constant(hours).to_datetime(time).strftime("%H:%M").to_string())
        };
        assert!(is_shown(-1) || is_shown(1), "{zone}: {due} is shown as {shown}");
    }
}
