//! Goal: the record of outages reaches the user, and outlasts the agent and a failing disk.

use serde_json::Value;

use super::declared::ask;
use super::lists::wait_for;
use super::*;
use crate::api::openapi::check;

fn record(agent: &Running) -> Value {
    let (code, text, error) = ask(agent, "outages --json");
    assert_eq!(code, 0, "{error}");
    let record = serde_json::from_str(&text).expect("JSON");
    check("Outages", &record);
    record
}

/// Returns an agent whose job has failed.
fn with_failed_job(dir: TempDir) -> Running {
    let agent = Running::start_in(dir, "db", &[]);
    agent.addr();
    wait_for("the agent answers", || ask(&agent, "outages").0 == 0);
    assert_eq!(ask(&agent, "beat job --every 1h --grace 1h -- false").0, 1);
    wait_for("the outage is listed", || record(&agent).pointer("/outages/0/ongoing").is_some());
    agent
}

#[test]
fn an_outage_outlasts_a_kill_and_the_time_between_is_unseen() {
    let mut agent = with_failed_job(tempfile::tempdir().expect("a directory"));
    let before = record(&agent)["outages"][0].clone();
    let open = agent.dir.path().join("outages-open.jsonl");
    wait_for("it is saved", || fs::read_to_string(&open).is_ok_and(|text| text.contains("job")));
    send(&agent.child, Signal::SIGKILL);
    agent.child.wait().expect("it ends");

    let dir = std::mem::replace(&mut agent.dir, tempfile::tempdir().expect("a directory"));
    let agent = Running::start_in(dir, "db", &[]);
    wait_for("the agent answers", || ask(&agent, "outages").0 == 0);
    let after = record(&agent);
    assert_eq!(after["outages"].as_array().map(Vec::len), Some(1), "{after}");
    assert_eq!(after["outages"][0]["from"], before["from"]);
    assert_eq!(after["unseen"][1]["reason"], "agent-lost", "{after}");
    assert!(after["summary"][1]["unknown_s"].as_f64() > Some(0.0), "{after}");
    let (_, text, _) = ask(&agent, "outages /job --since 5m");
    for words in ["db/job", "exited with status 1", "Another host may know more"] {
        assert!(text.contains(words), "{text}");
    }
}

#[test]
fn a_wrong_name_or_time_is_an_error() {
    let agent = with_failed_job(tempfile::tempdir().expect("a directory"));
    for (words, expected) in [
        ("outages web", 1),
        ("outages /jbo", 1),
        ("outages --since 1h --until 2h", 1),
        ("outages --since soon", 2),
        ("outages --since 02:00+05:30", 2),
        ("outages db --until 1h", 0),
        ("events --since 00:00", 0),
    ] {
        assert_eq!(ask(&agent, words).0, expected, "{words}");
    }
}

/// Method: a directory in the place of a file makes its writes fail.
#[test]
fn a_record_that_cannot_be_written_or_read_is_a_note_and_no_problem() {
    for obstacle in ["outages-open.new", "outages.jsonl"] {
        let dir = tempfile::tempdir().expect("a directory");
        fs::create_dir(dir.path().join(obstacle)).expect("writable");
        let agent = with_failed_job(dir);
        assert_eq!(ask(&agent, "beat job --every 1h --grace 1h -- true").0, 0);
        wait_for("the note", || ask(&agent, "status").1.contains("record of outages has a gap"));
        assert_eq!(ask(&agent, "status").0, 0);
        assert!(record(&agent)["gap"].is_string());
    }
}

#[test]
fn a_job_with_a_grace_period_is_not_out_between_its_runs_but_a_stopped_service_is() {
    let agent = with_failed_job(tempfile::tempdir().expect("a directory"));
    assert_eq!(ask(&agent, "beat cron --every 1h --grace 1h -- true").0, 0);
    assert_eq!(ask(&agent, "beat worker -- true").0, 0);
    let figure = |name: &str| {
        let record = record(&agent);
        let mut summary = record["summary"].as_array().expect("a list").iter();
        summary.find(|figure| figure["service"] == name).cloned().unwrap_or_default()
    };
    wait_for("the stop counts", || figure("worker")["ended_s"].as_f64() > Some(0.0));
    wait_for("it is a job", || figure("cron")["job"] == true);
    assert_eq!(figure("cron")["count"], 0);
}

#[test]
fn text_from_the_file_is_escaped_and_a_date_of_another_year_names_it() {
    let dir = tempfile::tempdir().expect("a directory");
    let lines = [
        r#"{"at":"2020-01-08T12:00:00Z","sight":"all","own":"db"}"#,
        r#"{"at":"2020-01-08T12:00:00Z","host":"web","state":"down","why":"a\u001b[2J\nb"}"#,
        r#"{"at":"2020-01-08T12:01:00Z","sight":"agent-stopped"}"#,
    ];
    fs::write(dir.path().join("outages.jsonl"), lines.join("\n")).expect("writable");
    let agent = with_failed_job(dir);
    let (_, text, _) = ask(&agent, "outages web --since 2020-01-01");
    assert!(text.contains(r"a\u{1b}[2J\nb") && text.contains(" 2020 "), "{text}");
}

#[test]
fn a_file_that_is_deleted_while_the_agent_runs_loses_no_subject() {
    let mut agent = with_failed_job(tempfile::tempdir().expect("a directory"));
    send(&agent.child, Signal::SIGTERM);
    agent.child.wait().expect("it ends");
    let dir = std::mem::replace(&mut agent.dir, tempfile::tempdir().expect("a directory"));
    let (file, open) = (dir.path().join("outages.jsonl"), dir.path().join("outages-open.jsonl"));
    let agent = Running::start_in(dir, "db", &[]);
    let has_saved = || fs::read_to_string(&open).is_ok_and(|text| text.contains("agent-lost"));
    wait_for("the new process has saved", has_saved);
    fs::remove_file(file).expect("it exists");
    assert_eq!(ask(&agent, "beat other -- false").0, 1);
    wait_for("the old outage is listed again", || {
        let outages = record(&agent)["outages"].to_string();
        outages.contains("\"job\"") && outages.contains("\"other\"")
    });
}
