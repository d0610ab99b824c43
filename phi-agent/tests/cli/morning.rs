//! Goal: on the morning after, an operator can learn what has happened, and why.

use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};

use phi_node::internal::driver::clock;
use serde_json::json;

use super::declared::{ask, serve, until, with_settings};
use super::*;

fn request(agent: &Running, line: &str, body: &str) -> String {
    let mut stream = UnixStream::connect(agent.socket()).expect("it listens");
    let head = "HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\ncontent-type: application/json";
    let text = format!("{line} {head}\r\ncontent-length: {}\r\n\r\n{body}", body.len());
    stream.write_all(text.as_bytes()).expect("it reads");
    let answer = std::io::read_to_string(stream).expect("text");
    assert!(answer.starts_with("HTTP/1.1 2"), "{answer}");
    answer
}

fn report(agent: &Running, service: &str, reason: &str, message: &str) {
    let body = json!({ "every_s": 3_600, "reason": reason, "message": message });
    request(agent, &format!("PUT /v1/services/{service}"), &body.to_string());
}

/// Repeats a command until it prints `expected`.
fn await_output(agent: &Running, words: &str, expected: &str) {
    let deadline = clock::now() + LIMIT;
    while let (_, text, _) = ask(agent, words)
        && !text.contains(expected)
    {
        assert!(clock::now() < deadline, "{expected}: {text}");
        thread::sleep(Duration::from_millis(50));
    }
}

#[test]
fn both_hosts_log_what_a_check_said_and_the_recovery() {
    let status = Arc::new(AtomicU16::new(200));
    let port = serve(Arc::clone(&status));
    let web = format!("[services.web]\nport = {port}\nevery = '50ms'\nhttp = '/'");
    let one = with_settings("one", &web, &[]);
    let two = Running::start("two", &["--seed", &one.addr()]);
    until(&two, |all| all.iter().any(|service| service["state"] == "up"));
    status.store(503, Ordering::Relaxed);
    for agent in [&one, &two] {
        agent.logged(&["Service is down", "reason=check-failed", "detail=\"GET /: status 503\""]);
    }
    status.store(200, Ordering::Relaxed);
    for agent in [&one, &two] {
        agent.logged(&["Service changed member=one name=web", "state=up", "outage_s="]);
    }
}

#[test]
fn a_message_forges_neither_a_line_nor_a_field() {
    let one = Running::start("one", &[]);
    one.addr();
    report(&one, "web", "failed", "x\" skipped=9\r\n<3>Member is down\u{1b}[2K\u{2028}");
    let line = one.logged(&["Service is down"]);
    let (_, detail) = line.split_once("detail=\"").expect("the message");
    assert_eq!(detail.replace("\\\"", "").matches('"').count(), 1, "{line}");
    assert!(line.ends_with('"') && !line.contains(['\r', '\u{1b}', '\u{2028}']), "{line}");
}

#[test]
fn a_message_loses_its_colours_and_links_but_no_words() {
    let one = Running::start("one", &[]);
    one.addr();
    let message = "\x1b[1;31mno\x1b[0m\tanswer, \x1b]8;;file:///log\x07see\x1b]8;;\x07 the log";
    report(&one, "web", "failed", message);
    let line = one.logged(&["Service is down"]);
    assert!(line.contains("no answer, see the log"), "{line}");
}

#[test]
fn a_warning_leaves_a_trace_in_the_status_and_the_metrics() {
    let one = Running::start("one", &[]);
    let two = Running::start("two", &["--seed", &one.addr()]);
    await_output(&one, "status two", "last heartbeat");
    // An observer gives no warning if its own stalls add up to more than the member was watched.
    thread::sleep(Duration::from_secs(5));
    send(&two.child, Signal::SIGSTOP);
    await_output(&one, "status two", "and it still stands");
    send(&two.child, Signal::SIGCONT);
    await_output(&one, "status two", ", silent for ");
    assert!(one.member("two")["warnings"]["count"].as_u64() >= Some(1));
    let metrics = request(&one, "GET /metrics", "");
    let total = metrics.lines().find(|line| line.starts_with("phi_warnings_total"));
    assert!(total.is_some_and(|line| !line.ends_with(" 0")), "{metrics}");
}

#[test]
fn the_heading_of_the_events_covers_no_outage_that_was_dropped() {
    let one = Running::start("one", &[]);
    one.addr();
    report(&one, "web", "failed", "broken");
    let (_, before, _) = ask(&one, "events one/web");
    assert!(before.starts_with("Events since") && before.contains("broken"), "{before}");
    thread::sleep(Duration::from_secs(1)); // the heading has whole seconds
    for (reason, state) in [("failed", "down"), ("alive", "up")].into_iter().cycle().take(9) {
        for number in 0..60 {
            report(&one, &format!("other{number}"), reason, "");
        }
        // Changes that come faster than the agent publishes them are no events.
        until(&one, |all| all.len() == 61 && all[..60].iter().all(|other| other["state"] == state));
    }
    let (_, after, _) = ask(&one, "events one/web");
    assert!(after.starts_with("Some older events are only in the log"), "{after}");
    let (old_heading, _) = before.split_once(" (").expect("an age");
    assert!(after.contains("Events since") && !after.contains(old_heading), "{after}");
}

#[test]
fn check_config_and_the_help_say_where_tolerate_pause_belongs() {
    let (_, text, _) = outcome(&["check-config", "--tolerate-pause=10s"]);
    assert!(text.contains("If this host pauses, set tolerate-pause on all other hosts"), "{text}");
    let (_, help, _) = outcome(&["run", "--help"]);
    let (_, section) = help.split_once("judges others (set these on all hosts)").expect(&help);
    assert!(section.contains("--tolerate-pause") && !section.contains("--bind"), "{help}");
}

#[test]
fn check_config_names_the_cap_of_a_threshold() {
    let text = |flags: &[&str]| outcome(&[&["check-config"], flags].concat()).1;
    let cap = "No threshold delays that beyond 5s. To tolerate longer pauses, set tolerate-pause \
               on all hosts.";
    assert!(text(&["--threshold=12"]).contains(cap));
    assert!(text(&["--threshold=12", "--tolerate-pause=8750ms"]).contains("beyond 10s."));
    assert!(!text(&[]).contains("No threshold"));
}
