//! Goal: a job that never succeeds is reported, and `phi status` speaks of it as a job.

use std::time::SystemTime;

use jiff::Timestamp;
use jiff::tz::Offset;

use super::host::{Host, until};
use crate::needs::Need;

fn status(host: &Host) -> String {
    let output = host.phi("status /job").output().expect("it runs");
    String::from_utf8(output.stdout).expect("text")
}

#[test]
fn the_guide_declares_a_job_and_allows_for_a_night_of_25_hours() {
    let guide = include_str!("../../docs/guides/jobs.md");
    let table = guide.split("```").find_map(|block| block.strip_prefix("toml\n[services.backup]"));
    let host = Host::with_settings(&format!("[services.job]{}", table.expect("a table")));
    until("it is due", || status(&host).contains("Due   a successful run, by "));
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
