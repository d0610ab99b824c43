//! Goal: the local API of running agents answers as documented.
#![expect(clippy::expect_used, reason = "the values in these tests are legal")]

use std::assert_matches;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use phi_agent::api::ask_error::AskError;
use phi_agent::api::client::ApiClient;
use phi_agent::api::listener::{ApiListener, BindSocketError};
use phi_core::Timestamp;
use phi_node::internal::driver::{Agent, Control, Options, StartError};
use phi_node::internal::proto::{Change, Liveness};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::net::UnixStream;
use tokio::process::Command;

use super::agents::{LIMIT, options, serve, start, until_up};
use crate::needs::Need;

/// Sends `request` as it is. Returns the status line, and the lines after it as they come.
async fn raw_head(path: &Path, request: &str) -> (String, Lines<BufReader<UnixStream>>) {
    let mut stream = UnixStream::connect(path).await.expect("it is served");
    stream.write_all(request.as_bytes()).await.expect("it reads");
    let mut lines = BufReader::new(stream).lines();
    let line = tokio::time::timeout(LIMIT, lines.next_line()).await.expect("in time");
    (line.expect("text").expect("an answer"), lines)
}

/// Sends `request` as it is. Returns the status line and the body.
async fn raw(path: &Path, request: &str) -> (String, String) {
    let mut stream = UnixStream::connect(path).await.expect("it is served");
    stream.write_all(request.as_bytes()).await.expect("it reads");
    let mut answer = Vec::new();
    let read = tokio::time::timeout(LIMIT, stream.read_to_end(&mut answer)).await;
    let _reset_after_a_bad_request = read.expect("in time");
    let answer = String::from_utf8(answer).expect("text");
    let (head, body) = answer.split_once("\r\n\r\n").expect("an answer of HTTP");
    (head.lines().next().expect("a status line").to_owned(), body.to_owned())
}

fn get(target: &str) -> String {
    format!("GET {target} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n")
}

fn post(target: &str, body: &str) -> String {
    let len = body.len();
    let head = format!("POST {target} HTTP/1.1\r\nhost: x\r\nconnection: close");
    format!("{head}\r\ncontent-length: {len}\r\n\r\n{body}")
}

/// Method: tell one agent to leave and another one to restart. Each response comes when the agent
/// has ended. A third agent reports what both announced.
#[tokio::test]
async fn agents_leave_and_restart_on_request() {
    const RESTART: Duration = Duration::from_secs(20);
    let dirs = [0, 1].map(|_| tempfile::tempdir().expect("a directory"));
    let one = start("one", None);
    let seed = Some(one.handle().local_addr());
    let mut leaver = start("leaver", seed);
    let mut restarter = start("restarter", seed);
    until_up(&Control::of(&one), 2).await;
    let mut events = one.handle().subscribe().await.expect("it runs").events;
    let (path, _stop) = serve(&leaver, dirs[0].path());
    let (status, body) = raw(&path, &post("/v1/leave", "")).await;
    assert!(status.contains(" 200 ") && body.contains("\"left\":true"), "{status} {body}");
    leaver.ended().await.expect("it leaves");
    let (path, _stop) = serve(&restarter, dirs[1].path());
    let response = ApiClient::new(path).leave(Some(RESTART)).await.expect("it leaves");
    assert_eq!((response.left, response.back_within_s), (true, Some(20.0)));
    restarter.ended().await.expect("it leaves");
    let mut changes = Vec::new();
    while changes.len() < 2 {
        let event = tokio::time::timeout(LIMIT, events.recv()).await.expect("in time");
        let event = event.expect("an event");
        changes.push((event.name.to_string(), event.change, event.liveness));
    }
    assert_eq!(
        changes,
        [
            ("leaver".to_owned(), Change::State, Liveness::Left),
            ("restarter".to_owned(), Change::State, Liveness::Away),
        ]
    );
}

/// Method: start two agents, and read every document of one about the other.
#[tokio::test]
async fn members_are_shown_with_all_figures() {
    let dir = tempfile::tempdir().expect("a directory");
    let one = start("one", None);
    let two = start("two", Some(one.handle().local_addr()));
    until_up(&Control::of(&one), 1).await;
    let (path, _stop) = serve(&one, dir.path());
    let client = ApiClient::new(path);
    let own = client.own().await.expect("an answer");
    assert_eq!((own.name.as_str(), own.cluster.as_str()), ("one", "test"));
    assert_eq!((own.addr, own.pid), (one.handle().local_addr(), std::process::id()));
    let member = client.member("two").await.expect("a member");
    assert_eq!(member.state, Liveness::Up);
    assert_eq!(member.addr, two.handle().local_addr());
    assert!(member.observed && member.phi.is_some_and(|phi| phi < 8.0));
    assert!(member.mean_s > 0.0 && member.std_dev_s > 0.0);
    assert!(member.why.is_none() && member.link_fault.is_none() && member.labels.is_empty());
    assert_eq!(own.standing, "connected");
    assert!(own.majority.held);
    assert!(member.deadline_in_s.is_some_and(|left| left > 0.0));
    let by_id = client.member(&member.id).await.expect("the same member");
    assert_eq!((by_id.name, by_id.id), (member.name, member.id));
    let all = client.members().await.expect("an answer");
    assert_eq!((all.members.len(), all.seq), (2, 1), "this agent is in the list");
}

/// Method: ask for the first events long after they happened.
/// Goal: Prometheus can tell which member is down, and the number of series is bounded.
#[tokio::test]
async fn metrics_name_members_that_are_down() {
    let dir = tempfile::tempdir().expect("a directory");
    let one = start("one", None);
    let seed = one.handle().local_addr();
    // This agent dies with its runtime.
    let (tell, told) = tokio::sync::oneshot::channel();
    let (kill, killed) = tokio::sync::oneshot::channel::<()>();
    let victim = std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.expect("a runtime").block_on(async {
            let two = start("two", Some(seed));
            tell.send(two.handle().local_addr()).expect("the test waits");
            let _dropped = killed.await;
        });
    });
    let addr = told.await.expect("it starts");
    until_up(&Control::of(&one), 1).await;
    let (path, _stop) = serve(&one, dir.path());
    let (status, body) = raw(&path, &get("/metrics")).await;
    assert!(status.contains(" 200 "), "{status}");
    assert!(body.contains("\nphi_members{state=\"up\"} 1.0\n"), "{body}");
    assert!(body.contains("\nphi_suspicion_level{member=\"two\",addr=\""), "{body}");
    assert!(!body.contains("\nphi_member_down{"), "{body}");
    assert!(body.ends_with("# EOF\n"), "{body}");
    let mut events = one.handle().subscribe().await.expect("it runs").events;
    drop(kill);
    victim.join().expect("it ends");
    let is_down =
        async { while events.recv().await.expect("an event").liveness != Liveness::Down {} };
    tokio::time::timeout(LIMIT, is_down).await.expect("in time");
    let (_status, body) = raw(&path, &get("/metrics")).await;
    let down = format!("\nphi_member_down{{member=\"two\",addr=\"{addr}\"}} 1.0\n");
    assert!(body.contains(&down), "{body}");
}

#[tokio::test]
async fn metrics_follow_accept_and_start_at_zero() {
    let (dir, one) = (tempfile::tempdir().expect("a directory"), start("one", None));
    let (path, _stop) = serve(&one, dir.path());
    for (accept, suffix) in [
        ("*/*", "_total"),
        ("application/openmetrics-text;q=0.1, text/plain", "_total"),
        ("application/openmetrics-text;version=1.0.0;q=0.5,text/plain;q=0.3", ""),
    ] {
        let request = format!("GET /metrics HTTP/1.1\r\nhost: x\r\naccept: {accept}\r\n\r\n");
        let (_, body) = raw(&path, request.as_ref()).await;
        assert!(body.contains(&format!("# TYPE phi_stalls{suffix} counter\n")), "{body}");
        assert!(body.contains("phi_rejected_datagrams_total{reason=\"busy\"} 0\n"), "{body}");
    }
}

#[tokio::test]
async fn the_first_events_are_not_lost() {
    let mut one = start("one", None);
    let two = start("two", Some(one.handle().local_addr()));
    until_up(&Control::of(&one), 1).await;
    until_up(&Control::of(&two), 1).await;
    let mut events = one.take_first_events().expect("not taken before");
    let first = events.recv().await.expect("an event");
    assert_eq!((first.number, first.name.as_str()), (1, "two"));
    assert!(one.take_first_events().is_none());
}

/// Method: start three agents with the same name, and ask one for this name. The response lists the
/// ids of all three.
#[tokio::test]
async fn an_ambiguous_name_is_a_conflict() {
    let dir = tempfile::tempdir().expect("a directory");
    let one = start("twin", None);
    let seed = Some(one.handle().local_addr());
    let _others = [start("twin", seed), start("twin", seed)];
    until_up(&Control::of(&one), 2).await;
    let (path, _stop) = serve(&one, dir.path());
    let (status, body) = raw(&path, &get("/v1/members/twin")).await;
    assert!(status.contains(" 409 "), "{status}");
    let problem: serde_json::Value = serde_json::from_str(&body).expect("JSON");
    let ids = problem["ids"].as_array().expect("a list of ids");
    assert_eq!((ids.len(), problem["code"].as_str()), (3, Some("ambiguous-name")));
    for id in ids {
        let member = ApiClient::new(path.clone()).member(id.as_str().expect("text")).await;
        assert_eq!(member.expect("a member").name.as_str(), "twin");
    }
}

/// Method: send invalid requests, and requests for things that do not exist.
#[tokio::test]
async fn bad_requests_get_a_problem_document() {
    let dir = tempfile::tempdir().expect("a directory");
    let one = start("one", None);
    let (path, _stop) = serve(&one, dir.path());
    for (request, status, code) in [
        (get("/v1/members/unknown"), " 404 ", "no-such-member"),
        (get("/v1/members/%FF"), " 400 ", "bad-path"),
        (get("/nowhere"), " 404 ", "no-such-path"),
        (get("/v1/self").replace("GET", "POST"), " 405 ", "method-not-allowed"),
        (get("/v1/self").replace("GET", "g\u{0}t"), " 400 ", ""),
        (get("/v1/leave"), " 405 ", "method-not-allowed"),
        (post("/v1/leave", "{"), " 400 ", "bad-body"),
        (post("/v1/leave", "{"), " 400 ", "invalid request body: EOF"),
        (post("/v1/leave", "{\"back_within_s\":0}"), " 400 ", "above 0"),
        (post("/v1/leave", "{\"back_within_s\":86401}"), " 400 ", "at most 86400"),
        (post("/v1/leave", "{\"for\":1}"), " 400 ", "back_within_s"),
        (post("/v1/leave", &" ".repeat(70_000)), " 413 ", "body-too-long"),
        (get("/v1/self").replace('x', &"x".repeat(17_000)), " 431 ", ""),
    ] {
        let (line, body) = raw(&path, &request).await;
        assert!(line.contains(status) && body.contains(code), "{request}: {line} {body}");
    }
    assert!(one.handle().observe().await.is_ok(), "no request made the agent leave");
    let error = ApiClient::new(path).member("two words").await.expect_err("unknown");
    assert_matches!(error, AskError::Refused { status: 404, .. }, "{error}");
}

/// Method: close the sending side after the request, as `nc -N` does.
#[tokio::test]
async fn a_half_closed_request_is_answered() {
    let dir = tempfile::tempdir().expect("a directory");
    let one = start("one", None);
    let (path, _stop) = serve(&one, dir.path());
    let mut stream = UnixStream::connect(&path).await.expect("it is served");
    stream.write_all(get("/v1/self").as_bytes()).await.expect("it reads");
    stream.shutdown().await.expect("it is open");
    let mut answer = String::new();
    let read = tokio::time::timeout(LIMIT, stream.read_to_string(&mut answer)).await;
    read.expect("in time").expect("text");
    assert!(answer.contains(" 200 ") && answer.contains("\"name\":\"one\""), "{answer:?}");
}

/// Goal: a user who opens 300 connections locks out no other user.
///
/// Method: another process runs [`open_300_connections`] as another user. Only root can start it.
#[tokio::test]
#[ignore = "needs root"]
async fn as_root_one_user_cannot_take_all_connections() {
    const OTHER_USER: u32 = 65_534;
    let dir = tempfile::tempdir().expect("a directory");
    let one = start("one", None);
    let (path, _stop) = serve(&one, dir.path());
    // The other user needs access to the socket and to a copy of this program.
    let program = dir.path().join("program");
    // If this process wrote the copy, a child of another test could keep it open, and so busy.
    let own = std::env::current_exe().expect("Linux");
    assert!(Command::new("cp").arg(own).arg(&program).status().await.expect("cp").success());
    for path in [dir.path(), &program, &path] {
        fs::set_permissions(path, fs::Permissions::from_mode(0o777)).expect("its own");
    }
    let mut greedy = Command::new(program)
        .args(["--ignored", "--exact", "--nocapture", "api::clients::open_300_connections"])
        .env("SOCKET", &path)
        .uid(OTHER_USER)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .expect("it starts");
    let mut lines = BufReader::new(greedy.stdout.take().expect("piped")).lines();
    let opened = async {
        while !lines.next_line().await.expect("text").expect("a line").contains(OPENED) {}
    };
    tokio::time::timeout(LIMIT, opened).await.expect("in time");
    ApiClient::new(path).members().await.expect("a place for this user");
}

/// What [`open_300_connections`] prints.
const OPENED: &str = "300 connections were opened";

#[test]
#[ignore = "a part of `as_root_one_user_cannot_take_all_connections`"]
fn open_300_connections() {
    let path = std::env::var_os("SOCKET").expect("a path");
    let connect = |_| std::os::unix::net::UnixStream::connect(&path).expect("it is served");
    let connections: Vec<_> = (0..300).map(connect).collect();
    println!("{OPENED}");
    std::io::stdin().read_line(&mut String::new()).expect("open until the test ends");
    drop(connections);
}

/// Method: a server that sends the line for idle streams before a heartbeat.
#[tokio::test]
async fn other_lines_are_no_heartbeats() {
    const RESPONSE: &[u8] = b"HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n\
        {\"event\":\"keep-alive\"}\n\
        {\"event\":\"heartbeat\",\"number\":7,\"incarnation\":{\"start\":1,\"refutation\":0},\
        \"interval_ns\":1,\"mono_ns\":\"5\"}\n";
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("phi.sock");
    let listener = tokio::net::UnixListener::bind(&path).expect("free");
    tokio::spawn(async move {
        let mut stream = BufReader::new(listener.accept().await.expect("a client").0);
        while stream.read_line(&mut String::new()).await.expect("a request") > "\r\n".len() {}
        stream.write_all(RESPONSE).await.expect("it reads");
    });
    let mut arrivals = ApiClient::new(path).arrivals("one").await.expect("an answer");
    let keep_alive = arrivals.next().await.expect("valid").expect("a line");
    assert_eq!(keep_alive.arrived(), None, "it is no heartbeat");
    let heartbeat = arrivals.next().await.expect("valid").expect("a line");
    assert_eq!(heartbeat.arrived(), Some(Timestamp::from_nanos(5)));
    assert!(arrivals.next().await.expect("valid").is_none());
}

/// Method: send one request and keep the connection open. Then follow the events with more clients
/// than allowed. When the first one has left, the agent notices that as soon as it sends the next
/// line, which it does for all of them in turn.
#[tokio::test]
async fn idle_clients_do_not_block_others() {
    let dir = tempfile::tempdir().expect("a directory");
    let one = start("one", None);
    let (path, _stop) = serve(&one, dir.path());
    let (line, _) = raw(&path, &get("/v1/self").replace("connection: close\r\n", "")).await;
    assert!(line.contains(" 200 "), "the server closes the connection: {line}");
    let mut followers = Vec::new();
    let refused = loop {
        let (line, lines) = raw_head(&path, &get("/v1/events")).await;
        if !line.contains(" 200 ") {
            break line;
        }
        followers.push(lines);
        assert!(followers.len() < 64, "followers must not take all connections");
    };
    assert!(refused.contains(" 503 "), "{refused}");
    assert!(ApiClient::new(path.clone()).members().await.is_ok(), "short requests still work");
    let mut last = followers.pop().expect("a follower");
    drop(followers.remove(0));
    tokio::time::timeout(LIMIT, async {
        while !last.next_line().await.expect("text").expect("a line").contains("keep-alive") {}
    })
    .await
    .expect("idle streams get a line");
    let (line, _) = raw_head(&path, &get("/v1/events")).await;
    assert!(line.contains(" 200 "), "a client that leaves makes room: {line}");
}

/// Method: open the event stream first. Then a member joins and leaves, and the agent ends.
#[tokio::test]
async fn events_follow_a_snapshot_without_gaps() {
    let dir = tempfile::tempdir().expect("a directory");
    let one = start("one", None);
    let (path, stop) = serve(&one, dir.path());
    let mut stream = UnixStream::connect(&path).await.expect("it is served");
    stream.write_all(get("/v1/events").as_bytes()).await.expect("it reads");
    let mut lines = BufReader::new(stream).lines();
    let mut next = async || loop {
        let line = tokio::time::timeout(LIMIT, lines.next_line()).await.expect("in time");
        let line = line.expect("text")?;
        if let Ok(document) = serde_json::from_str::<serde_json::Value>(&line)
            && document.is_object()
        {
            return Some(document);
        }
    };
    let first = next().await.expect("a snapshot");
    assert_eq!((&first["event"], &first["seq"]), (&"snapshot".into(), &0.into()));
    assert!(
        first["as_of_ns"].is_string()
            && first["members"].as_array().is_some_and(|it| it.len() == 1)
    );
    let two = start("two", Some(one.handle().local_addr()));
    let up = next().await.expect("an event");
    assert_eq!((&up["event"], &up["name"], &up["seq"]), (&"up".into(), &"two".into(), &1.into()));
    assert!(up["mono_ns"].is_string() && up["incarnation"]["start"] == 1);
    assert!(up["phi"].is_null(), "the member is not watched yet: {up}");
    until_up(&Control::of(&two), 1).await;
    two.leave().await.expect("it leaves");
    let left = next().await.expect("an event");
    assert_eq!((&left["event"], &left["seq"]), (&"left".into(), &2.into()));
    one.leave().await.expect("it leaves");
    drop(stop);
    assert_eq!(next().await, None, "the stream ends with the agent");
}

/// Method: bind the path of a socket that is served, of one that was left behind, and of a file.
#[tokio::test]
async fn stale_sockets_are_replaced_and_live_ones_are_not() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("phi.sock");
    let live = ApiListener::bind(&path).expect("free");
    let error = ApiListener::bind(&path).expect_err("served");
    assert!(error.to_string().contains(&format!("process {}", std::process::id())), "{error}");
    drop(live);
    assert!(!path.exists(), "removed with its listener");

    drop(std::os::unix::net::UnixListener::bind(&path).expect("free"));
    assert!(path.exists(), "left behind");
    drop(ApiListener::bind(&path).expect("replaced"));

    let _served = std::os::unix::net::UnixListener::bind(&path).expect("free");
    let error = ApiListener::bind(&path).expect_err("served by something else");
    let has_pid = cfg!(all(target_os = "linux", not(phi_portable)));
    assert_matches!(&error, BindSocketError::InUse { pid, .. } if pid.is_some() == has_pid,
        "{error}");

    fs::remove_file(&path).expect("removable");
    fs::write(&path, "precious").expect("writable");
    let error = ApiListener::bind(&path).expect_err("not a socket");
    assert_matches!(error, BindSocketError::NoSocket { .. }, "{error}");
    assert_eq!(fs::read_to_string(&path).expect("there"), "precious");
}

/// Method: check the mode of a new socket.
#[tokio::test]
async fn only_owner_and_group_can_use_the_socket() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("phi.sock");
    let _listener = ApiListener::bind(&path).expect("free");
    let mode = fs::metadata(&path).expect("there").permissions().mode();
    assert_eq!(mode & 0o777, 0o660);
}

/// Method: start agents with illegal options.
#[tokio::test]
async fn illegal_options_are_rejected() {
    let one = start("one", None);
    let beyond = Options { bind: "0.0.0.0:0".parse().expect("an address"), ..options("x", None) };
    let error = Agent::start(beyond).expect_err("not authenticated");
    assert!(error.to_string().contains("--insecure-plaintext"), "{error}");
    let taken = Options { bind: one.handle().local_addr(), ..options("x", None) };
    let error = Agent::start(taken).expect_err("in use");
    assert!(error.to_string().contains("another process has this port"), "{error}");
    let never = Options { interval: Duration::ZERO, ..options("x", None) };
    assert_matches!(Agent::start(never), Err(StartError::Config(_)));
}

/// Method: start agents on IPv6. The seeds include one that never answers, and one without an
/// address.
#[tokio::test]
async fn ipv6_works_and_bad_seeds_do_no_harm() {
    if Need::Ipv6.is_missing() {
        return;
    }
    let bind = "[::1]:0".parse().expect("an address");
    let one = Agent::start(Options { bind, ..options("one", None) }).expect("it starts");
    let seeds = [one.handle().local_addr().to_string(), "[::1]:9".into(), "nowhere.invalid".into()];
    let seeds = seeds.map(|seed| seed.parse().expect("a seed")).to_vec();
    let two = Agent::start(Options { bind, seeds, ..options("two", None) }).expect("it starts");
    until_up(&Control::of(&one), 1).await;
    until_up(&Control::of(&two), 1).await;
}
