//! Goal: services, `phi beat`, `phi wait`, handlers and embedded agents work from end to end.

#![expect(clippy::expect_used, reason = "the values in these tests are legal")]

use std::assert_matches;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::Pid;
use phi_agent::api::ask_error::AskError;
use phi_agent::api::client::ApiClient;
use phi_node::internal::driver::{Agent, Control, Options};
use phi_node::internal::proto::Liveness;
use phi_node::internal::services::ServiceReason as Reason;
use phi_node::internal::wire::Labels;
use phi_node::proto::Leave;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::Command;
use tokio::time::{sleep, timeout};

use super::agents::{LIMIT, options, serve, start, until_up};
use super::openapi::{ask, check, until};
use crate::launcher;

const HOUR: Duration = Duration::from_hours(1);

fn phi(socket: &Path, words: &str) -> Command {
    let mut command = Command::from(launcher::program(&[]));
    command.env("PHI_SOCKET", socket).args(words.split(' ')).kill_on_drop(true);
    command
}

async fn code(command: &mut Command) -> i32 {
    let output = timeout(LIMIT, command.output()).await.expect("in time").expect("it runs");
    output.status.code().expect("no signal")
}

async fn until_service(agent: &Control, name: &str, reason: Reason) {
    let is_so = async || {
        let all = agent.services().await.expect("it runs");
        all.iter().any(|it| it.name.as_str() == name && it.reason == reason)
    };
    let reached = async {
        while !is_so().await {
            sleep(Duration::from_millis(20)).await;
        }
    };
    assert!(timeout(LIMIT, reached).await.is_ok(), "{name} is not {reason:?}");
}

async fn with_state(name: &str, seed: &Agent, dir: &Path) -> Agent {
    // On a slow disk, the last agent still writes, and holds the directory.
    let lock = dir.join(name).join("lock");
    let free = tokio::task::spawn_blocking(move || {
        std::fs::File::open(lock).and_then(|file| file.lock().and_then(|()| file.unlock()))
    });
    let _none_at_first = free.await;
    let options = options(name, Some(seed.handle().local_addr()));
    Agent::start(Options { state_dir: Some(dir.join(name)), ..options }).expect("it starts")
}

#[tokio::test]
async fn each_source_reports_its_reason() {
    let (dir, db) = (tempfile::tempdir().expect("a directory"), start("db", None));
    let ((socket, _stop), db) = (serve(&db, dir.path()), Control::of(&db));
    for (script, status, reason) in [
        ("exit 3", (Some(3), None), Reason::Exited),
        ("true", (Some(0), None), Reason::Ended),
        ("kill -9 $$", (None, Some(9)), Reason::Killed),
        ("kill $PPID; exec sleep 99", (None, Some(15)), Reason::Ended),
    ] {
        let end = timeout(LIMIT, phi(&socket, "beat job -- sh -c").arg(script).status()).await;
        let end = end.expect("in time").expect("it runs");
        assert_eq!((end.code(), end.signal()), status);
        until_service(&db, "job", reason).await;
    }
    let mut nohup = Command::new("nohup");
    nohup.args([launcher::PHI, "beat", "job", "--", "sh", "-c", "kill -HUP $$"]);
    assert_eq!(code(nohup.env("PHI_SOCKET", &socket)).await, 0);
    for (words, script, reason) in [
        ("beat a --while", "true", Reason::Alive),
        ("beat b --while", "false", Reason::CheckFailed),
        ("beat c --ended-on 7 --while", "exit 7", Reason::Ended),
        ("beat d --limit 50ms --while", "sleep 2", Reason::CheckTimeout),
        ("beat e --every 50ms -- sh -c", "kill -STOP $$", Reason::Silent),
    ] {
        let beat = phi(&socket, words).arg(script).process_group(0).spawn().expect("it runs");
        until_service(&db, &words[5..6], reason).await;
        kill_group(&beat);
    }
    let mut beat = phi(&socket, "beat w --watchdog --every 50ms -- sh -c");
    beat.arg("echo $NOTIFY_SOCKET; exec sleep 99").env("TMPDIR", dir.path());
    let mut beat = beat.stdout(Stdio::piped()).process_group(0).spawn().expect("it runs");
    let path = BufReader::new(beat.stdout.take().expect("piped")).lines().next_line().await;
    let program = std::os::unix::net::UnixDatagram::unbound().expect("a socket");
    program.send_to(b"STATUS=x\nWATCHDOG=1\n", path.expect("text").expect("a line")).expect("sent");
    until_service(&db, "w", Reason::Alive).await;
    until_service(&db, "w", Reason::Silent).await;
    kill_group(&beat);
}

/// Only on Linux does a program die with its `phi beat`.
fn kill_group(leader: &tokio::process::Child) {
    let group = leader.id().map(|id| Pid::from_raw(id.cast_signed()));
    let _has_ended = group.map(|group| killpg(group, Signal::SIGKILL));
}

#[tokio::test]
async fn answers_and_exit_codes_follow_the_state() {
    let (dir, db) = (tempfile::tempdir().expect("a directory"), start("db", None));
    let (socket, _stop) = serve(&db, dir.path());
    for (words, expected) in [
        ("wait /pg down --timeout 0s", 75),
        ("beat pg --every 1h", 0),
        ("wait db/pg up --for 200ms", 0),
        ("wait db/pg down --timeout 0s", 1),
        ("wait db up --for 1h --timeout 0s", 75),
        ("wait --majority", 0),
        ("status db/pg", 0),
        ("beat pg -- false", 1),
        ("wait /pg down", 0),
        ("status db/pg", 4),
        ("status", 4),
        ("wait db/pg", 2),
        ("beat other --forget", 1),
    ] {
        assert_eq!(code(&mut phi(&socket, words)).await, expected, "{words}");
    }
    for (schema, method, target) in [
        ("Services", "GET", "/v1/services?history=true"),
        ("ServiceSnapshot", "GET", "/v1/service-events"),
        ("Verdict", "GET", "/v1/verdict?who=/pg"),
        ("Status", "GET", "/v1/status"),
        ("Problem", "PUT", "/v1/services/a%20b"),
    ] {
        check(schema, &ask(&socket, method, target, 1).await[0]);
    }
    let metrics = ApiClient::new(socket).metrics().await.expect("it answers");
    assert!(metrics.contains("phi_service_down{member=\"db\",name=\"pg\"} 1"), "{metrics}");
    assert!(metrics.contains("phi_service_up{member=\"db\",name=\"pg\"} 0"), "{metrics}");
}

#[tokio::test]
async fn only_evidence_about_the_instance_that_was_up_last_is_a_failure() {
    let (dir, a) = (tempfile::tempdir().expect("a directory"), start("a", None));
    let [b, c] = ["b", "c"].map(|name| start(name, Some(a.handle().local_addr())));
    let served = [(&a, "a"), (&b, "b"), (&c, "c")].map(|(agent, name)| {
        std::fs::create_dir(dir.path().join(name)).expect("writable");
        serve(agent, &dir.path().join(name))
    });
    until_up(&Control::of(&a), 2).await;
    let steps = async |steps: &[(usize, &str, i32)]| {
        for (host, words, expected) in steps {
            assert_eq!(code(&mut phi(&served[*host].0, words)).await, *expected, "{words}");
        }
    };
    steps(&[
        (1, "beat pg --every 1h", 0),
        (0, "wait b/pg up", 0),
        (0, "wait /pg failed --timeout 0s", 1),
        (1, "beat pg -- false", 1),
        (0, "wait /pg failed --for 200ms", 0),
        (0, "wait b failed --timeout 0s", 1),
        (1, "beat pg --back-within 1h", 0),
        (1, "status", 0),
        (1, "wait b/pg failed --timeout 0s", 75),
        (1, "beat pg --back-within 0s", 0),
        (2, "beat pg --every 1h", 0),
        (0, "wait c/pg up", 0),
        (0, "wait /pg failed --timeout 0s", 1),
        (2, "beat pg -- true", 0),
        (0, "wait /pg down", 0),
        (0, "wait /pg failed --timeout 0s", 1),
        (0, "wait b/pg failed --timeout 5s", 0),
        (2, "beat pg --every 1h", 0),
        (0, "wait /pg up", 0),
        (2, "leave", 0),
        (0, "wait /pg down", 0),
        (0, "wait /pg failed --timeout 0s", 1),
    ])
    .await;
    let listed = ask(&served[0].0, "GET", "/v1/services", 1).await;
    assert_eq!(listed[0]["services"][0]["failed"], true);
}

#[tokio::test]
async fn the_advice_works_for_a_name_that_looks_like_a_flag() {
    let (dir, db) = (tempfile::tempdir().expect("a directory"), start("db", None));
    let (socket, _stop) = serve(&db, dir.path());
    assert_eq!(code(&mut phi(&socket, "beat /-rf -- false")).await, 1);
    let status = ask(&socket, "GET", "/v1/status", 1).await;
    let advice = status[0]["problems"][0]["advice"].as_str().expect("an advice");
    assert_eq!(code(&mut phi(&socket, advice.split_once(": phi ").expect("a command").1)).await, 0);
    assert!(Control::of(&db).services().await.expect("it runs").is_empty());
}

#[tokio::test]
async fn a_wait_names_an_unknown_service_and_does_not_hang_on_a_frozen_agent() {
    let (dir, db) = (tempfile::tempdir().expect("a directory"), start("db", None));
    let (socket, _stop) = serve(&db, dir.path());
    let mut wait =
        phi(&socket, "wait typo/pg down").stderr(Stdio::piped()).spawn().expect("it runs");
    let mut lines = BufReader::new(wait.stderr.take().expect("piped")).lines();
    let line = timeout(LIMIT, lines.next_line()).await.expect("in time").expect("text");
    assert!(line.is_some_and(|line| line.contains("does not know typo/pg")));
    let frozen = dir.path().join("frozen");
    let _listener = tokio::net::UnixListener::bind(&frozen).expect("a free path");
    let output = phi(&frozen, "wait db/pg down --timeout 0s").output().await.expect("it runs");
    assert_eq!(output.status.code(), Some(69));
    assert!(String::from_utf8_lossy(&output.stderr).contains("did not answer in time"));
}

/// Method: a mock agent answers at once that it is pending, three times, and then with a yes.
#[tokio::test]
async fn a_wait_asks_again_while_the_answer_is_pending() {
    let answer = |is_pending: bool| {
        let state = if is_pending { "unknown" } else { "down" };
        let verdict = serde_json::json!({
            "state": state, "why": "", "as_of_ns": "2", "since_ns": "1", "never_seen": false,
            "failed": (!is_pending).then_some(true), "paused": false, "pending": is_pending,
        });
        verdict.to_string()
    };
    for (words, expected) in [("failed", 0), ("down", 0), ("up", 75), ("failed --for 1s", 75)] {
        let dir = tempfile::tempdir().expect("a directory");
        let socket = dir.path().join("mock");
        let listener = tokio::net::UnixListener::bind(&socket).expect("a free path");
        let questions = Arc::new(AtomicUsize::new(0));
        let verdict = async move || answer(questions.fetch_add(1, Ordering::Relaxed) < 3);
        let mock = axum::Router::new().route("/v1/verdict", axum::routing::get(verdict));
        let agent = tokio::spawn(async { axum::serve(listener, mock).await });
        let exit = code(&mut phi(&socket, &format!("wait db/pg {words} --timeout 0s"))).await;
        assert_eq!(exit, expected, "{words}");
        agent.abort();
    }
}

async fn serve_after_closing(count: usize, listener: tokio::net::UnixListener, mock: axum::Router) {
    for _ in 0..count {
        drop(listener.accept().await);
    }
    axum::serve(listener, mock).await.expect("it serves");
}

/// Method: a mock agent closes connections unread, as the real one does for a user with too many.
#[tokio::test]
async fn a_wait_repeats_a_question_that_the_agent_has_not_taken_but_not_for_long() {
    let up = serde_json::json!({
        "state": "up", "why": "", "as_of_ns": "2", "since_ns": "1", "never_seen": false,
        "failed": null, "paused": false,
    });
    for (closed, is_met) in [(1, true), (usize::MAX, false)] {
        let dir = tempfile::tempdir().expect("a directory");
        let socket = dir.path().join("mock");
        let listener = tokio::net::UnixListener::bind(&socket).expect("a free path");
        let answer = axum::routing::get(up.to_string());
        let mock = axum::Router::new().route("/v1/verdict", answer);
        let agent = tokio::spawn(serve_after_closing(closed, listener, mock));
        let exit = code(&mut phi(&socket, "wait db/pg up --timeout 10s")).await;
        assert_eq!(exit == 0, is_met, "{exit}");
        agent.abort();
    }
}

#[tokio::test]
async fn services_and_handlers_survive_a_restart_of_the_agent() {
    let (dir, other) = (tempfile::tempdir().expect("a directory"), start("other", None));
    let (db, pg) = (with_state("db", &other, dir.path()).await, "pg".parse().expect("a name"));
    let (socket, stop) = serve(&db, dir.path());
    let script = dir.path().join("handler");
    std::fs::write(&script, "#!/bin/sh\ngrep -q $PHI_EVENT && echo $PHI_EVENT:$PHI_EVENT_SERVICE")
        .and_then(|()| std::fs::set_permissions(&script, PermissionsExt::from_mode(0o700)))
        .expect("writable");
    until_up(&Control::of(&db), 1).await;
    let handler = phi(&socket, "events /pg -f --exec").arg(script).stdout(Stdio::piped()).spawn();
    let mut handler = handler.expect("it runs");
    let mut lines = BufReader::new(handler.stdout.take().expect("piped")).lines();
    let mut next = async || timeout(LIMIT, lines.next_line()).await.ok()?.ok()?;
    assert_eq!(next().await.as_deref(), Some("service-snapshot:"));
    Control::of(&db).beat(&pg, HOUR).await.expect("accepted");
    assert_eq!(next().await.as_deref(), Some("service-up:pg"));
    until_service(&Control::of(&other), "pg", Reason::Alive).await;

    drop(stop);
    db.handle().leave(Leave::Restart(HOUR)).await.expect("it runs");
    assert_eq!(next().await.as_deref(), Some("gap:"));
    until_service(&Control::of(&other), "pg", Reason::AgentAbsent).await;
    let (minority, _stop) = serve(&other, &dir.path().join("db"));
    assert_eq!(code(&mut phi(&minority, "wait db down --timeout 0s")).await, 75);
    assert_eq!(code(&mut phi(&minority, "wait --majority --timeout 0s")).await, 1);
    assert_eq!(code(&mut phi(&socket, "wait --majority")).await, 69);

    let db = with_state("db", &other, dir.path()).await;
    let _served = serve(&db, dir.path());
    assert_eq!(next().await.as_deref(), Some("service-snapshot:"));
    until_service(&Control::of(&other), "pg", Reason::Alive).await; // its next heartbeat is not due
    Control::of(&db).end_service(&pg).await.expect("accepted");
    assert_eq!(next().await.as_deref(), Some("service-ended:pg"));
    let pid = Pid::from_raw(handler.id().expect("it runs").cast_signed());
    kill(pid, Signal::SIGTERM).expect("its own child");
    assert!(handler.wait().await.expect("it ends").success());
}

#[tokio::test]
async fn the_members_show_new_labels_and_a_panic_is_down() {
    let db = start("db", None);
    let web = start("web", Some(db.handle().local_addr()));
    until_up(&Control::of(&db), 1).await;
    let labels = Labels::new([("a".parse().expect("a name"), "b".into())].into()).expect("legal");
    web.handle().set_labels(labels.clone()).await.expect("it runs");
    let relabelled = async {
        while db.handle().observe().await.expect("it runs").members[0].labels != labels {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(LIMIT, relabelled).await.expect("in time");
    let owner = tokio::spawn(async move {
        let _web = web;
        panic!("as planned");
    });
    assert!(owner.await.is_err());
    until(&Control::of(&db), "web", Liveness::Down).await;
}

#[tokio::test]
async fn the_program_shows_the_values_of_a_cluster_and_each_sees_the_services_of_the_other() {
    let (dir, db) = (tempfile::tempdir().expect("a directory"), start("db", None));
    let (socket, _stop) = serve(&db, dir.path());
    Control::of(&db).beat(&"pg".parse().expect("a name"), HOUR).await.expect("it runs");
    let web = phi_node::Cluster::builder("test", "web").seed(db.handle().local_addr());
    let web = web.set("a key", "\"text\"\n\u{1b}[2J").start().expect("it starts");
    web.beat("api", HOUR).expect("room");
    timeout(LIMIT, web.joined()).await.expect("in time").expect("it runs");
    let both_see = async {
        while Control::of(&db).services().await.expect("it runs").len() < 2
            || !web.members()[0].is_serving("pg")
        {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(LIMIT, both_see).await.expect("in time");
    let output = phi(&socket, "members --json").output().await.expect("it runs").stdout;
    let list: serde_json::Value = serde_json::from_slice(&output).expect("JSON");
    check("Members", &list);
    let values = list["members"].as_array().expect("a list").iter().map(|it| &it["values"]);
    let expected = serde_json::json!({ "a key": "\"text\"\n\u{1b}[2J" });
    assert!(values.eq([&serde_json::Value::Null, &expected]), "{list}");
}

#[tokio::test]
async fn a_graceful_leave_right_after_a_rejoin_arrives() {
    let (dir, a) = (tempfile::tempdir().expect("a directory"), start("a", None));
    let b = start("b", Some(a.handle().local_addr()));
    for (name, met) in [("at-once", 0), ("after-the-seed", 1)] {
        let first = with_state(name, &a, dir.path()).await;
        until(&Control::of(&b), name, Liveness::Up).await;
        first.handle().leave(Leave::Restart(HOUR)).await.expect("it runs");
        until(&Control::of(&b), name, Liveness::Away).await;
        let second = with_state(name, &a, dir.path()).await;
        until_up(&Control::of(&second), met).await;
        second.leave().await.expect("it leaves");
        until(&Control::of(&a), name, Liveness::Left).await;
        until(&Control::of(&b), name, Liveness::Left).await;
    }
}

#[tokio::test]
async fn a_stream_notices_a_frozen_agent() {
    let dir = tempfile::tempdir().expect("a directory");
    let frozen = tokio::net::UnixListener::bind(dir.path().join("s")).expect("a free path");
    let begin = async {
        let (mut stream, _) = frozen.accept().await.expect("a client");
        stream.read_u8().await.expect("a request");
        let head = b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n";
        stream.write_all(head).await.expect("it reads");
        stream
    };
    let client = ApiClient::new(dir.path().join("s"));
    let (_open, events) = tokio::join!(begin, client.events());
    let end = timeout(LIMIT, events.expect("a stream").next()).await.expect("in time");
    assert_matches!(end, Err(AskError::TimedOut { .. }));
}

#[tokio::test]
async fn a_service_that_reports_its_own_crash_has_failed() {
    let (dir, db) = (tempfile::tempdir().expect("a directory"), start("db", None));
    let (socket, _stop) = serve(&db, dir.path());
    let crash = r#"{"every_s":60,"reason":"exited","code":3}"#;
    let request =
        format!("PUT /v1/services/app HTTP/1.0\r\ncontent-length: {}\r\n\r\n{crash}", crash.len());
    let mut stream = tokio::net::UnixStream::connect(&socket).await.expect("it is served");
    stream.write_all(request.as_bytes()).await.expect("it reads");
    assert_eq!(code(&mut phi(&socket, "wait db/app failed --timeout 30s")).await, 0);
}

#[tokio::test]
async fn an_illegal_label_is_blamed_with_a_pattern_too() {
    let (dir, db) = (tempfile::tempdir().expect("a directory"), start("db", None));
    let (socket, _stop) = serve(&db, dir.path());
    let mut errors = Vec::new();
    for service in ["/web", "/web-*"] {
        let words = format!("available {service} --label topology.kubernetes.io/zone=a");
        let output = phi(&socket, &words).output().await.expect("it runs");
        errors.push(String::from_utf8(output.stderr).expect("text"));
    }
    assert!(errors[0].contains("label") && errors[0] == errors[1], "{errors:?}");
}
