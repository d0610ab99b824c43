//! Goal: a program gets the list to route by, and a snapshot plus its events equals the list.
#![expect(clippy::expect_used, reason = "the values in these tests are legal")]

use std::num::NonZeroU16;
use std::path::Path;
use std::time::Duration;

use phi_node::internal::driver::{Agent, Control};
use phi_node::internal::proto::Liveness;
use phi_node::internal::services::{Beat, Reporter, ServiceReason, Source};
use phi_node::internal::wire::Labels;
use phi_node::proto::Leave;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::net::UnixStream;
use tokio::process::Command;

use super::agents::{LIMIT, options, serve, start, until_up};
use super::openapi::{ask, check, until};
use crate::launcher;

struct Stream(Lines<BufReader<UnixStream>>);

impl Stream {
    async fn open(socket: &Path, target: &str) -> Self {
        let mut stream = UnixStream::connect(socket).await.expect("it is served");
        let request = format!("GET {target} HTTP/1.1\r\nhost: x\r\n\r\n");
        stream.write_all(request.as_bytes()).await.expect("it reads");
        Self(BufReader::new(stream).lines())
    }

    /// Returns the next document that is wanted. Between them are the sizes of the chunks.
    async fn until(&mut self, is_wanted: impl Fn(&Value) -> bool) -> Value {
        tokio::time::timeout(LIMIT, self.find(is_wanted)).await.expect("in time")
    }

    async fn find(&mut self, is_wanted: impl Fn(&Value) -> bool) -> Value {
        loop {
            let line = self.0.next_line().await.expect("text").expect("a line");
            let document = serde_json::from_str(&line).unwrap_or(Value::Null);
            if document.is_object() && is_wanted(&document) {
                return document;
            }
        }
    }

    async fn until_ports(&mut self, expected: &[u16]) -> Value {
        self.until(|list| ports(list) == Some(json!(expected))).await
    }
}

fn ports(list: &Value) -> Option<Value> {
    Some(list.get("available")?.as_array()?.iter().map(|it| it["port"].clone()).collect())
}

async fn report(agent: &Control, name: &str, port: u16, reason: ServiceReason) {
    let mut beat = Beat::own(name.parse().expect("a name"), 0, reason);
    (beat.every, beat.port) = (Some(Duration::from_mins(10)), NonZeroU16::new(port));
    agent.report_service(beat).await.expect("it is legal");
}

async fn set_label(agent: &Control, pool: &str, rack: &str) {
    let pairs = [("pool", pool), ("rack", rack)];
    let pairs = pairs.map(|(key, value)| (key.parse().expect("a name"), value.to_owned()));
    agent.set_labels(Labels::new(pairs.into()).expect("legal")).await.expect("it runs");
}

async fn three() -> [Agent; 3] {
    let first = start("a", None);
    let seed = Some(first.handle().local_addr());
    let others = [start("b", seed), start("c", seed)];
    until_up(&Control::of(&first), 2).await;
    let [second, third] = others;
    [first, second, third]
}

#[tokio::test]
async fn the_list_follows_ports_and_failures_but_not_an_absent_agent() {
    let dir = tempfile::tempdir().expect("a directory");
    let [a, b, c] = three().await;
    let (socket, _stop) = serve(&a, dir.path());
    let mut lists = Stream::open(&socket, "/v1/available?service=web&follow=true").await;
    report(&Control::of(&b), "web", 81, ServiceReason::Alive).await;
    report(&Control::of(&c), "web", 82, ServiceReason::Alive).await;
    check("Available", &lists.until_ports(&[81, 82]).await);
    report(&Control::of(&b), "web", 91, ServiceReason::Alive).await;
    lists.until_ports(&[91, 82]).await;

    c.handle().leave(Leave::Restart(Duration::from_mins(5))).await.expect("it runs");
    until(&Control::of(&a), "c", Liveness::Away).await;
    report(&Control::of(&b), "web", 91, ServiceReason::Failed).await;
    lists.until_ports(&[82]).await;
    let services = ask(&socket, "GET", "/v1/services", 1).await.remove(0);
    let levels = [0, 1].map(|place| services["services"][place]["suspicion"].clone());
    assert_eq!(levels, [json!(10.0), json!(1.0)]);
    Stream::open(&socket, "/v1/available?service=web&below=1&follow=true")
        .await
        .until_ports(&[])
        .await;

    for wrong in
        ["below=0", "below=nan", "services=web", "label=x", "floor=50", "service=a&floor=101"]
    {
        let problem = ask(&socket, "GET", &format!("/v1/available?{wrong}"), 1).await.remove(0);
        assert_eq!(problem["code"], "bad-query", "{wrong}");
    }
}

/// Reports the result of a check, as `phi beat web --while` does.
async fn report_check(agent: &Agent, port: u16, reason: ServiceReason) {
    let beat = Beat {
        source: Source::Reporter(Reporter { token: 1, pid: None }),
        every: Some(Duration::from_mins(10)),
        port: NonZeroU16::new(port),
        ..Beat::own("web".parse().expect("a name"), 0, reason)
    };
    Control::of(agent).report_service(beat).await.expect("it is legal");
}

#[tokio::test]
async fn below_its_floor_the_list_has_all_candidates_and_says_so() {
    let dir = tempfile::tempdir().expect("a directory");
    let [a, b, c] = three().await;
    let (socket, _stop) = serve(&a, dir.path());
    let servers = [(); 3].map(|()| std::net::TcpListener::bind("127.0.0.1:0").expect("a port"));
    let all = servers.each_ref().map(|server| server.local_addr().expect("bound").port());
    let lists = async |query: &str, expected: &[u16], below_floor: bool| {
        let target = format!("/v1/available?service=web&follow=true&{query}");
        let is_right = |list: &Value| {
            ports(list) == Some(json!(expected)) && list["below_floor"] == below_floor
        };
        check("Available", &Stream::open(&socket, &target).await.until(is_right).await);
    };
    for (agent, port) in [&a, &b, &c].into_iter().zip(all) {
        report_check(agent, port, ServiceReason::Alive).await;
    }
    lists("floor=100", &all, false).await;
    report_check(&c, all[2], ServiceReason::CheckFailed).await;
    lists("floor=67", &all, true).await;
    lists("floor=66", &all[..2], false).await;
    set_label(&Control::of(&c), "live", "1").await;
    lists("floor=50&label=pool=live", &all[2..], true).await;

    report_check(&b, all[1], ServiceReason::CheckTimeout).await;
    lists("floor=50", &all, true).await;
    lists("floor=0", &all[..1], false).await;
    c.handle().leave(Leave::Restart(Duration::from_mins(5))).await.expect("it runs");
    until(&Control::of(&a), "c", Liveness::Away).await;
    lists("floor=50&below=2", &all, true).await;

    // One of two is not less than half.
    let [_first, second, _third] = servers;
    drop(second);
    lists("floor=50", &all[..1], false).await;
    lists("floor=51", &[all[0], all[2]], true).await;
}

#[tokio::test]
async fn a_pattern_makes_one_list_whose_entries_name_their_service() {
    let dir = tempfile::tempdir().expect("a directory");
    let [a, b, _c] = three().await;
    let (socket, _stop) = serve(&a, dir.path());
    let mut lists = Stream::open(&socket, "/v1/available?service=web-*&follow=true").await;
    for (name, port) in [("web-2", 82), ("web-1", 81), ("web", 80), ("webmail", 83)] {
        report(&Control::of(&b), name, port, ServiceReason::Alive).await;
    }
    report(&Control::of(&a), "web-3", 84, ServiceReason::Alive).await;
    let list = lists.until_ports(&[84, 81, 82]).await;
    check("Available", &list);
    assert_eq!(list["available"][1]["service"], "web-1");
    let id = list["available"][1]["id"].as_str().expect("an id");

    report(&Control::of(&b), "web-1", 81, ServiceReason::Ended).await;
    lists.until_ports(&[84, 82]).await;
    let get = async |target: &str| ask(&socket, "GET", target, 1).await.remove(0);
    for (service, key) in [("web-*", format!("{id}/web-1")), ("web-1", id.to_owned())] {
        let answer = get(&format!("/v1/available?service={service}")).await;
        let reasons = answer["left_out"].as_object().expect("reasons");
        assert!(reasons.keys().eq([&key]), "{answer}");
    }
    let plain = get("/v1/available?service=web-2").await;
    assert_eq!((plain["available"][0].get("service"), &plain["left_out"]), (None, &json!({})));

    for route in ["targets?service=", "service-events?service=", "verdict?who=/"] {
        let problem = get(&format!("/v1/{route}web-*")).await;
        assert!(problem["detail"].as_str().expect("text").contains("no pattern"), "{problem}");
    }
    assert_eq!(get("/v1/available?service=*-1").await["code"], "bad-query");
}

#[tokio::test]
async fn an_agent_that_has_met_nobody_has_no_list_and_says_why() {
    let dir = tempfile::tempdir().expect("a directory");
    let silent = std::net::UdpSocket::bind("127.0.0.1:0").expect("a free port");
    let agent = Agent::start(options("a", silent.local_addr().ok())).expect("it starts");
    let (socket, _stop) = serve(&agent, dir.path());
    let problem = ask(&socket, "GET", "/v1/available", 1).await.remove(0);
    assert_eq!((&problem["status"], &problem["code"]), (&json!(503), &json!("stale")));
    let mut lines = Stream::open(&socket, "/v1/available?follow=true").await;
    let is_cut_off = |line: &Value| {
        assert_eq!(line["event"], "keep-alive");
        line["stale"] == "cut-off"
    };
    check("KeepAlive", &lines.until(is_cut_off).await);
    assert_eq!(ask(&socket, "GET", "/v1/members", 1).await[0]["stale"], "cut-off");
    let mut command = Command::from(launcher::program(&[]));
    let output = command.args(["available", "--socket"]).arg(&socket).output().await;
    assert_eq!(output.expect("it runs").status.code(), Some(75));
}

#[tokio::test]
async fn a_stream_tells_on_request_who_enters_or_leaves_its_filter() {
    let dir = tempfile::tempdir().expect("a directory");
    let [a, b, _c] = three().await;
    let (socket, _stop) = serve(&a, dir.path());
    let mut events = Stream::open(&socket, "/v1/events?label=pool=live&labels=true").await;
    assert_eq!(events.until(|_| true).await["members"], json!([]));
    for agent in [&b, &a] {
        for (pool, rack, expected) in [
            ("live", "1", "filter-entered"),
            ("live", "2", "labels-changed"),
            ("spare", "2", "filter-left"),
        ] {
            set_label(&Control::of(agent), pool, rack).await;
            let line = events.until(|it| it["seq"].is_null() && it["name"].is_string()).await;
            check("LabelEvent", &line);
            assert_eq!((&line["event"], &line["labels"]["rack"]), (&json!(expected), &json!(rack)));
        }
    }
}

#[tokio::test]
async fn a_stream_of_one_service_has_its_new_port_and_says_whether_it_is_current() {
    let dir = tempfile::tempdir().expect("a directory");
    let [a, b, c] = three().await;
    let (socket, _stop) = serve(&a, dir.path());
    report(&Control::of(&a), "db", 5432, ServiceReason::Alive).await;
    let mut events = Stream::open(&socket, "/v1/service-events?service=web&current=true").await;
    let snapshot = events.until(|_| true).await;
    assert_eq!(snapshot["services"], json!([]));
    if snapshot["current"] == false {
        events.until(|it| it["current"] == true).await;
    }
    for port in [81, 91] {
        report(&Control::of(&a), "db", port, ServiceReason::Alive).await;
        report(&Control::of(&b), "web", port, ServiceReason::Alive).await;
        let event = events.until(|it| it["port"] == port).await;
        assert_eq!(event["service"], "web");
    }
    for agent in [b, c] {
        agent.handle().leave(Leave::Restart(Duration::from_mins(5))).await.expect("it runs");
    }
    check("ServiceCurrent", &events.until(|it| it["current"] == false).await);
}

#[tokio::test]
async fn a_user_has_24_streams_of_which_8_are_recordings() {
    let dir = tempfile::tempdir().expect("a directory");
    let [a, _b, _c] = three().await;
    let (socket, _stop) = serve(&a, dir.path());
    let mut open = Vec::new();
    for (target, room) in [("/v1/members/b/arrivals", 8), ("/v1/events", 16)] {
        for number in 0..=room {
            let mut stream = Stream::open(&socket, target).await;
            let is_refused = stream.until(|_| true).await["code"] == "too-many-streams";
            assert_eq!(is_refused, number == room, "{target} {number}");
            open.push(stream);
        }
    }
}
