//! Goal: a job that never succeeds is reported, and `phi status` speaks of it as a job.

use std::time::SystemTime;

use super::host::{Host, until};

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
