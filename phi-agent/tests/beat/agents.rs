//! Goal: no trouble with the agent keeps a program from starting, and no report is lost to it.

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::os::unix::net::{UnixListener, UnixStream};
use std::os::unix::process::CommandExt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};

use nix::sys::signal::Signal::{SIGCONT, SIGSTOP};
use serde_json::{Map, Value, json};

use super::host::{Host, Run, SEES_ALL, send};
use crate::launcher::{LIMIT, PHI};
use crate::needs::Need;

const SH: &str = "--every 100ms -- sh -c";
const PROGRAM: &str = "echo runs; read code; exit $code";

#[test]
fn a_second_phi_beat_cannot_overwrite_the_first() {
    let host = Host::start();
    let mut first = host.beat(SH, PROGRAM);
    host.until("up");
    assert_eq!(host.beat(SH, "exit 1").end().code(), Some(1));
    let mut third = host.beat(SH, PROGRAM);
    assert_eq!(third.line(), "runs");
    third.warning("will keep trying");
    host.stays("up");
    assert_eq!((host.history(), third.warnings()), (vec!["up".to_owned()], vec![]));
    first.say("0");
    first.end();
    host.until("up");
    third.say("1");
    host.until("failed");
}

#[test]
fn a_program_starts_on_a_full_host() {
    let host = Host::start();
    for number in 0..64 {
        assert_eq!(host.code(&format!("beat s{number} --every 1h")), 0);
    }
    let beat = host.beat(SH, PROGRAM);
    assert_eq!(beat.line(), "runs");
    beat.warning("64 services");
    assert_eq!(host.code("beat s0 --forget"), 0);
    host.until("up");
}

#[test]
fn a_program_starts_without_access_to_the_socket() {
    if Need::Root.is_missing() {
        return;
    }
    let host = Host::start();
    let copy = host.dir.path().join("phi"); // the user may have no access to the build either
    assert!(host.command("cp").arg(PHI).arg(&copy).status().expect("it runs").success());
    fs::set_permissions(host.socket(), PermissionsExt::from_mode(0o600)).expect("its own");
    let guest = |words: &[&str]| {
        Run::start(host.command(copy.to_str().expect("text")).uid(65_534).gid(65_534).args(words))
    };
    assert_eq!(guest(&["beat", "job", "--while", "true"]).end().code(), Some(77));
    let beat = guest(&["beat", "job", "--", "sh", "-c", PROGRAM]);
    assert_eq!(beat.line(), "runs");
    beat.warning("no access");
    fs::set_permissions(host.socket(), PermissionsExt::from_mode(0o666)).expect("its own");
    host.until("up");
}

#[test]
fn a_program_starts_before_a_frozen_agent_answers() {
    let host = Host::start();
    send(host.agent.pid(), SIGSTOP);
    let beat = host.beat(SH, "echo runs >&2; exec sleep 99");
    assert_eq!(beat.warning(""), "runs");
    beat.warning("did not respond");
    send(host.agent.pid(), SIGCONT);
    host.until("up");
}

#[test]
fn flags_reach_the_agent() {
    let host = Host::start();
    for (words, code) in [
        ("--every 32d --grace 1h --port 80", 0),
        ("--every 33d", 2),
        ("--port 0", 2),
        ("--forking", 2),
        ("--back-within 1h --every 1s", 2),
        ("--back-within 1h -- true", 2),
    ] {
        assert_eq!(host.code(&format!("beat job {words}")), code, "{words}");
    }
    let _hangs = host.beat("--watchdog --every 100ms --grace 500ms -- sleep", "99");
    host.until("down");
    assert_eq!(host.code("beat job --back-within 1h"), 0);
    host.stays("unknown");
    assert_eq!(host.code("beat job --back-within 0s"), 0);
    host.until("down");
}

#[test]
fn a_mistyped_name_gets_a_suggestion() {
    let host = Host::start();
    let refusal = |words: &str| {
        let output = host.phi(words).output().expect("it runs");
        let why = String::from_utf8(output.stderr).expect("text");
        assert!(output.status.code() == Some(1) && why.contains("no such service"), "{why}");
        why
    };
    assert!(!refusal("beat wbe --back-within 1h").contains("did you mean"));
    for name in ["backup", "pg", "web"] {
        assert_eq!(host.code(&format!("beat {name} --every 1h")), 0);
    }
    for (words, meant) in [("wbe --back-within 1h", "web"), ("bakup --forget", "backup")] {
        let why = refusal(&format!("beat {words}"));
        assert!(why.contains(&format!("did you mean {meant:?}?")), "{why}");
    }
}

/// Returns the request's connection, after `status` was sent as its answer.
fn refuse(listener: &UnixListener, status: u16) -> UnixStream {
    let (mut stream, _) = listener.accept().expect("a request");
    assert!(stream.read(&mut [0; 999]).expect("a request") > 0);
    let problem = json!({"code": "", "title": "", "status": status, "detail": "no"}).to_string();
    let head = format!("HTTP/1.0 {status} \r\ncontent-length: {}", problem.len());
    stream.write_all(format!("{head}\r\n\r\n{problem}").as_bytes()).expect("it reads");
    stream
}

/// Method: the socket answers as an agent that stops, then hangs up, and then leads to the agent.
/// A test in `link.rs` covers a dead or missing socket, because attempts there leave no trace.
#[test]
fn a_single_heartbeat_outlasts_a_restart() {
    let host = Host::start();
    let path = host.dir.path().join("old.sock");
    let listener = UnixListener::bind(&path).expect("a free path");
    let mut beat = host.beat("--every 1h --socket", "old.sock");
    let _stopping = refuse(&listener, 503);
    drop(listener.accept().expect("a second attempt"));
    drop(listener);
    fs::remove_file(&path).expect("its own");
    symlink(host.socket(), &path).expect("a free path");
    assert!(beat.end().success());
    assert_eq!((host.state().as_str(), beat.warnings()), ("up", vec![]));
}

#[test]
fn a_single_heartbeat_gives_up_and_repeats_no_refusal() {
    let host = Host::start();
    assert_eq!(host.beat("--socket", "absent.sock").end().code(), Some(69));
    let listener = UnixListener::bind(host.dir.path().join("other.sock")).expect("a free path");
    // A second attempt would get no answer, and end with 69.
    for (status, code) in [(403, 77), (409, 1)] {
        let mut beat = host.beat("--socket", "other.sock");
        let _stream = refuse(&listener, status);
        assert_eq!(beat.end().code(), Some(code));
    }
}

/// Answers a request as version 0.2.0 or 0.5.0 does. Returns the body if it is accepted.
fn answer(stream: &UnixStream, is_old: bool) -> Option<Value> {
    let mut reader = BufReader::new(stream);
    let head = reader.by_ref().lines().map_while(Result::ok).take_while(|it| !it.is_empty());
    let len = head.filter_map(|it| it.strip_prefix("content-length: ")?.parse().ok()).last()?;
    let body: Map<String, Value> = serde_json::from_reader(reader.take(len)).ok()?;
    let is_known = body.keys().all(|key| ["every_s", "reason", "code"].contains(&key.as_str()))
        && !["silent", "detached"].iter().any(|it| body.get("reason") == Some(&json!(it)));
    let is_new = ["check_age_s", "exit_status", "signal"].iter().any(|key| body.contains_key(*key));
    let is_rejected = is_new || (is_old && !is_known);
    let status = if is_rejected { 400 } else { 200 };
    let problem = json!({"code": "", "title": "", "status": status, "detail": "unknown field"});
    write!(&mut &*stream, "HTTP/1.0 {status} \r\n\r\n{problem}").ok()?;
    (status == 200).then_some(body.into())
}

#[test]
fn an_older_agent_gets_what_it_understands() {
    let host = Host::start();
    let path = host.dir.path().join("old.sock");
    let listener = UnixListener::bind(&path).expect("a free path");
    let (is_old, (sender, accepted)) = (Arc::new(AtomicBool::new(true)), mpsc::channel());
    let version = Arc::clone(&is_old);
    std::thread::spawn(move || {
        let streams = listener.incoming().map_while(Result::ok);
        let mut bodies = streams.filter_map(|it| answer(&it, version.load(Ordering::SeqCst)));
        bodies.try_for_each(|body| sender.send(body))
    });
    let until = |key: &str, value: Value| {
        let bodies = std::iter::from_fn(|| accepted.recv_timeout(LIMIT).ok());
        bodies.take(300).find(|it| it.get(key) == Some(&value)).expect("a report")
    };
    let socket = format!("--socket {}", path.display());
    let mut beat = host.beat(&format!("{socket} --port 80 {SH}"), PROGRAM);
    assert_eq!(until("reason", json!("alive")), json!({"every_s": 0.1, "reason": "alive"}));
    beat.warning("--port");
    is_old.store(false, Ordering::SeqCst);
    until("port", json!(80));
    is_old.store(true, Ordering::SeqCst);
    beat.say("3");
    until("code", json!(3));
    beat.end();
    assert_eq!(beat.warnings(), [""; 0]);
    assert_eq!(host.code(&format!("beat job {socket} --back-within 1h")), 1);
    host.beat(&format!("{socket} --every 1h -- sh -c"), "sleep 99 &").end();
    let last = accepted.try_iter().last();
    let reason = if SEES_ALL { "starting" } else { "ended" };
    assert_eq!(last, Some(json!({"every_s": 3600.0, "reason": reason})));
}

#[test]
fn an_agent_that_rejects_the_age_of_a_check_still_gets_the_port() {
    let host = Host::start();
    let listener = UnixListener::bind(host.dir.path().join("old.sock")).expect("a free path");
    // Only a failed check has an age. This one passes once.
    let _beat = host.beat("--socket old.sock --port 80 --while", "mkdir once");
    let mut requests = listener.incoming().map_while(Result::ok).take(300);
    let is_rejected = requests.any(|request| answer(&request, false).is_none());
    assert!(is_rejected, "a report has the age");
    let repeated = answer(&requests.next().expect("a second attempt"), false).expect("accepted");
    assert_eq!((&repeated["evidence"], &repeated["port"]), (&json!(true), &json!(80)));
}

#[test]
fn an_agent_that_rejects_the_status_of_a_program_still_gets_its_end() {
    let host = Host::start();
    let listener = UnixListener::bind(host.dir.path().join("old.sock")).expect("a free path");
    let mut beat = host.beat("--socket old.sock --every 24h --grace 2h --", "true");
    let requests = listener.incoming().map_while(Result::ok);
    let mut accepted = requests.filter_map(|request| answer(&request, false));
    let last = accepted.find(|body| body["last"] == true).expect("a last report");
    assert_eq!((&last["reason"], &last["grace_s"]), (&json!("ended"), &json!(7_200.0)));
    assert_eq!((beat.end().code(), beat.all_warnings()), (Some(0), vec![]));
}
