//! Goal: `phi events --exec` keeps running through ordinary trouble, and stops cleanly.

#![expect(clippy::expect_used, reason = "the values in these tests are legal")]

use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use phi_agent::api::client::ApiClient;
use phi_node::internal::driver::{Agent, Control};
use serde_json::Value;
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncWriteExt, BufReader, Lines};
use tokio::net::UnixStream;
use tokio::process::{Child, ChildStderr, ChildStdout, Command};
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use super::agents::{LIMIT, serve, start, until_up};
use crate::launcher;

const ECHO: &str = "echo $PHI_EVENT:$PHI_EVENT_SERVICE";
/// Reports its start, and finishes when the file `go` exists, or the test has removed its
/// directory.
const SLOW: &str = "echo begun; until [ -e go ] || [ ! -e handler ]; do sleep 0.05; done; \
                    echo finished";

struct Host {
    agent: Agent,
    served: Option<oneshot::Sender<()>>,
    dir: TempDir,
}

struct Follower {
    child: Child,
    out: Lines<BufReader<ChildStdout>>,
    err: Lines<BufReader<ChildStderr>>,
}

impl Host {
    fn new(script: &str) -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let host = Self { agent: start("db", None), served: None, dir };
        host.write_handler(script);
        host
    }

    fn serving(mut self) -> Self {
        self.served = Some(serve(&self.agent, self.dir.path()).1);
        self
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn write_handler(&self, script: &str) {
        let path = self.path("handler");
        fs::write(&path, format!("#!/bin/sh\n{script}\n")).expect("writable");
        fs::set_permissions(path, PermissionsExt::from_mode(0o700)).expect("its own file");
    }

    fn follow(&self, words: &str) -> Follower {
        let mut command = Command::from(launcher::program(&[]));
        command.args(["events", "-f", "--exec", "./handler"]).args(words.split(' '));
        command.env("PHI_SOCKET", self.path("phi.sock")).current_dir(&self.dir);
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
        let mut child = command.spawn().expect("it runs");
        let out = BufReader::new(child.stdout.take().expect("piped")).lines();
        let err = BufReader::new(child.stderr.take().expect("piped")).lines();
        Follower { child, out, err }
    }

    async fn beat(&self, name: &str) {
        let (name, hour) = (name.parse().expect("a name"), Duration::from_hours(1));
        Control::of(&self.agent).beat(&name, hour).await.expect("accepted");
    }
}

impl Follower {
    async fn next(&mut self) -> String {
        next(&mut self.out).await
    }

    async fn until_warning(&mut self, part: &str) {
        while !next(&mut self.err).await.contains(part) {}
    }

    fn send(&self, signal: Signal) {
        let pid = Pid::from_raw(self.child.id().expect("it runs").cast_signed());
        kill(pid, signal).expect("its own child");
    }

    async fn code(&mut self) -> Option<i32> {
        timeout(LIMIT, self.child.wait()).await.expect("in time").expect("it ends").code()
    }
}

async fn next(lines: &mut Lines<BufReader<impl AsyncRead + Unpin>>) -> String {
    timeout(LIMIT, lines.next_line()).await.expect("in time").expect("text").expect("a line")
}

#[tokio::test]
async fn it_waits_for_the_agent_and_outlives_a_hangup() {
    let host = Host::new(ECHO);
    let mut follower = host.follow("/web");
    follower.until_warning("waiting for the agent").await;
    let host = host.serving();
    assert_eq!(follower.next().await, "service-snapshot:");
    follower.send(Signal::SIGHUP);
    host.beat("web").await;
    assert_eq!(follower.next().await, "service-up:web");
    follower.send(Signal::SIGTERM);
    assert_eq!(follower.code().await, Some(0));
}

#[tokio::test]
async fn a_handler_learns_whether_a_service_has_failed() {
    let host = Host::new("echo $PHI_EVENT:$PHI_EVENT_FAILED$PHI_EVENT_NEWLY_FAILED").serving();
    let mut follower = host.follow("/web");
    assert_eq!(follower.next().await, "service-snapshot:00");
    host.beat("web").await;
    assert_eq!(follower.next().await, "service-up:00");
    let mut stream = UnixStream::connect(host.path("phi.sock")).await.expect("it listens");
    let body = r#"{"reason":"failed"}"#;
    let head = format!("PUT /v1/services/web HTTP/1.0\r\ncontent-length: {}", body.len());
    stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes()).await.expect("it reads");
    assert_eq!(follower.next().await, "service-down:11");
}

#[tokio::test]
async fn a_handler_learns_where_a_service_listens() {
    let host = Host::new("echo $PHI_EVENT:$PHI_EVENT_IP:$PHI_EVENT_LOCAL_ONLY").serving();
    let mut follower = host.follow("/web");
    assert_eq!(follower.next().await, "service-snapshot::0");
    let other = start("other", Some(host.agent.handle().local_addr()));
    let (name, hour) = ("web".parse().expect("a name"), Duration::from_hours(1));
    Control::of(&other).beat(&name, hour).await.expect("accepted");
    assert_eq!(follower.next().await, "service-up:127.0.0.1:0");
}

#[tokio::test]
async fn events_wait_for_a_handler_that_is_being_rewritten() {
    let host = Host::new(ECHO).serving();
    let mut follower = host.follow("--services");
    for _snapshot in 0..2 {
        follower.next().await;
    }
    let open = File::options().append(true).open(host.path("handler")).expect("writable");
    host.beat("a").await;
    follower.until_warning("cannot run").await;
    drop(open);
    while follower.next().await != "service-up:a" {}

    fs::remove_file(host.path("handler")).expect("its own file");
    host.beat("b").await;
    follower.until_warning("cannot run").await;
    host.write_handler("echo new:$PHI_EVENT_SERVICE");
    while follower.next().await != "new:b" {}
}

#[tokio::test]
async fn a_handler_that_never_existed_is_an_error() {
    let host = Host::new(ECHO).serving();
    fs::remove_file(host.path("handler")).expect("its own file");
    let mut follower = host.follow("/web");
    assert_eq!(follower.code().await, Some(1));
    follower.until_warning("cannot run ./handler").await;
}

#[tokio::test]
async fn a_full_pipe_stops_neither_events_nor_signals() {
    let host = Host::new(&format!("{ECHO}; yes >&2")).serving();
    let mut follower = host.follow("/web --limit 1s");
    assert_eq!(follower.next().await, "service-snapshot:");
    host.beat("web").await;
    assert_eq!(follower.next().await, "service-up:web");
    follower.send(Signal::SIGTERM);
    assert_eq!(follower.code().await, Some(0));
}

#[tokio::test]
async fn a_running_handler_finishes_unless_a_second_signal_comes() {
    for is_patient in [true, false] {
        let host = Host::new(SLOW).serving();
        let mut follower = host.follow("/web --limit 1h");
        assert_eq!(follower.next().await, "begun");
        host.beat("web").await;
        follower.send(Signal::SIGTERM);
        follower.until_warning("waiting for the handler").await;
        if is_patient {
            fs::write(host.path("go"), "").expect("writable");
            assert_eq!(follower.next().await, "finished");
        } else {
            follower.send(Signal::SIGINT);
        }
        assert_eq!(follower.code().await, Some(0));
        let end = timeout(LIMIT, follower.out.next_line()).await.expect("no handler is left");
        assert_eq!(end.expect("text"), None, "no further handler starts");
    }
}

#[tokio::test]
async fn an_old_event_causes_a_warning() {
    let host = Host::new(SLOW).serving();
    let mut follower = host.follow("/web --limit 1h");
    assert_eq!(follower.next().await, "begun");
    host.beat("web").await;
    sleep(Duration::from_secs(6)).await; // the event must grow old
    fs::write(host.path("go"), "").expect("writable");
    follower.until_warning("does not keep up").await;
}

#[tokio::test]
async fn snapshots_hold_only_what_was_asked_for() {
    let host = Host::new("cat").serving();
    let _other = start("other", Some(host.agent.handle().local_addr()));
    until_up(&Control::of(&host.agent), 1).await;
    host.beat("web").await;
    host.beat("pg").await;
    for (who, list, field, expected) in [
        ("/web", "services", "service", &["web"][..]),
        ("db/pg", "services", "service", &["pg"]),
        ("other/pg", "services", "service", &[]),
        ("other", "members", "name", &["other"]),
    ] {
        let line: Value = serde_json::from_str(&host.follow(who).next().await).expect("JSON");
        let names: Vec<_> = line[list].as_array().expect("a list").iter().collect();
        let names: Vec<_> = names.iter().filter_map(|it| it[field].as_str()).collect();
        assert_eq!(names, expected, "{who}");
    }
}

/// A user has eight streams. A client that closes only its own side still reads, and keeps one.
#[tokio::test]
async fn the_stream_of_a_client_that_left_is_free_at_once() {
    let host = Host::new(ECHO).serving();
    let open = async || {
        let mut stream = UnixStream::connect(host.path("phi.sock")).await.expect("it listens");
        stream.write_all(b"GET /v1/service-events HTTP/1.0\r\n\r\n").await.expect("it reads");
        let mut lines = BufReader::new(stream).lines();
        assert!(next(&mut lines).await.contains(" 200 "));
        while !next(&mut lines).await.contains("service-snapshot") {}
        lines
    };
    let mut half_closed = open().await;
    half_closed.get_mut().shutdown().await.expect("it is open");
    for _ in 0..24 {
        drop(open().await);
    }
    ApiClient::new(host.path("phi.sock")).events().await.expect("a free place");
    host.beat("web").await;
    while !next(&mut half_closed).await.contains("service-up") {}
}
