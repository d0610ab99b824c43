//! Goal: no trouble with the agent keeps a program from starting, and no report is lost to it.

use std::fs;
use std::io::{Read, Write};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::os::unix::net::{UnixListener, UnixStream};
use std::os::unix::process::CommandExt;

use nix::sys::signal::Signal::{SIGCONT, SIGSTOP};
use serde_json::json;

use super::host::{Host, Run, send};
use crate::launcher::PHI;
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
