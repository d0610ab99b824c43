//! Goal: Prometheus and resolvers get only addresses that they can use, and never half a list.
#![expect(clippy::indexing_slicing, reason = "a test may fail with a panic")]

use std::net::{TcpListener, TcpStream};
use std::sync::Arc;

use phi_node::internal::driver::clock;
use serde_json::{Value, json};

use super::declared::{ask, serve, until, with_settings};
use super::hosts::{ip, is_in_namespace};
use super::*;

pub(super) fn get(mut stream: impl Read + Write, target: &str) -> Value {
    write!(stream, "GET {target} HTTP/1.0\r\n\r\n").expect("it reads");
    let text = std::io::read_to_string(stream).expect("text");
    serde_json::from_str(text.split_once("\r\n\r\n").expect("a body").1).expect("JSON")
}

fn web_targets(agent: &Running) -> Value {
    get(UnixStream::connect(agent.socket()).expect("it listens"), "/v1/targets?service=web")
}

fn addresses(groups: &Value) -> Vec<&str> {
    let groups = groups.as_array().unwrap_or_else(|| panic!("no list: {groups}"));
    groups.iter().filter_map(|it| it["targets"][0].as_str()).collect()
}

pub(super) fn wait_for(what: &str, mut holds: impl FnMut() -> bool) {
    let deadline = clock::now() + LIMIT;
    while !holds() {
        assert!(clock::now() < deadline, "not in time: {what}");
        thread::sleep(Duration::from_millis(2));
    }
}

#[test]
fn targets_are_the_members_that_have_not_left_or_the_instances_with_a_port() {
    let free = TcpListener::bind("127.0.0.1:0").and_then(|it| it.local_addr()).expect("a port");
    let one = Running::start("one", &["--metrics", &free.to_string()]);
    let (seed, port) = (one.addr(), serve(Arc::default()));
    let text = format!("labels = {{ 'a.b-c' = 'x\"y' }}\n[services.web]\nport = {port}");
    let mut others = ["two", "gone"].map(|name| with_settings(name, &text, &["--seed", &seed]));
    assert_eq!(ask(&one, "beat web --every 1h").0, 0);
    until(&one, |all| all.len() == 3 && all.iter().all(|it| it["state"] == "up"));
    let socket = |agent: &Running| UnixStream::connect(agent.socket()).expect("it listens");
    assert_eq!(get(socket(&others[0]), "/v1/targets")["code"], "no-metrics-port");
    assert_eq!(ask(&others[1], "leave").0, 0);
    others[0].child.kill().expect("it runs");
    until(&one, |all| all.iter().filter(|it| it["state"] == "up").count() < 3);
    until(&one, |all| all.iter().any(|it| it["reason"] == "agent-left"));

    let members = get(TcpStream::connect(free).expect("it listens"), "/v1/targets");
    let names =
        members.as_array().expect("a list").iter().map(|it| &it["labels"]["__meta_phi_member"]);
    assert!(names.eq(&["one", "two"]), "{members}");
    assert_eq!(members[1]["targets"], json!([free]));
    assert_eq!(members[1]["labels"]["__meta_phi_label_a_b_c"], "x\"y");
    let instances = get(socket(&one), "/v1/targets?service=web");
    assert_eq!(instances.as_array().map(Vec::len), Some(1), "{instances}");
    assert_eq!(instances[0]["targets"], json!([format!("127.0.0.1:{port}")]));
}

/// Method: the other agent is paused while this one restarts, first with seeds and then with only
/// its memory. From the end of the pause on, no answer may be a list without the instance.
#[test]
fn an_agent_that_starts_cut_off_gives_no_list_until_it_has_caught_up() {
    let other = Running::start("other", &[]);
    let seed = other.addr();
    assert_eq!(ask(&other, "beat web --every 1h --port 80").0, 0);
    let state = tempfile::tempdir().expect("a directory");
    let state_dir = ["--state-dir", state.path().to_str().expect("text")];
    for seeds in [&["--seed", &seed][..], &[]] {
        send(&other.child, Signal::SIGSTOP);
        let mut own = Running::start("own", &[&state_dir, seeds].concat());
        own.logged(&["Listening"]);
        assert_eq!(web_targets(&own)["status"], 503);
        let (code, lines, why) = ask(&own, "services --format hosts");
        assert!(code == 75 && lines.is_empty() && why.contains("no majority"), "{lines}{why}");

        send(&other.child, Signal::SIGCONT);
        let mut answer = Value::Null;
        wait_for("a list", || {
            answer = web_targets(&own);
            answer["status"] != 503
        });
        assert_eq!(addresses(&answer), ["127.0.0.1:80"]);
        send(&own.child, Signal::SIGTERM);
        assert!(own.child.wait().expect("it ends").success());
    }
}

/// Method: the questions come long before the end of its first interval.
#[test]
fn an_agent_without_seeds_or_members_gives_its_lists_at_once() {
    let lone = Running::start("lone", &["--interval", "10s"]);
    lone.logged(&["Listening"]);
    assert_eq!(web_targets(&lone), json!([]));
    assert_eq!(ask(&lone, "services --format hosts").0, 0);
}

#[test]
fn after_the_loss_of_the_majority_targets_stay_and_the_hosts_format_fails() {
    let mut other = Running::start("other", &[]);
    let own = Running::start("own", &["--seed", &other.addr(), "--tolerate-pause", "1s"]);
    assert_eq!(ask(&other, "beat web --every 1h --port 80").0, 0);
    let hosts = || ask(&own, "services --format hosts");
    wait_for("the name", || hosts().1 == "127.0.0.1\tweb.phi.internal\n");
    other.child.kill().expect("it runs");
    wait_for("the loss", || ask(&own, "status --json").1.contains("\"held\": false"));
    assert_eq!((hosts().0, hosts().1.as_str()), (75, ""));
    assert_eq!(addresses(&web_targets(&own)), ["127.0.0.1:80"]);
}

#[test]
fn a_remote_prometheus_gets_no_loopback_address() {
    if !is_in_namespace() {
        return;
    }
    ip("addr add 10.1.0.1/32 dev lo");
    let targets = |host, path| get(TcpStream::connect((host, 9100)).expect("it listens"), path);
    let one = Running::start("one", &["--metrics", "0.0.0.0:9100"]);
    let two = Running::start("two", &["--seed", &one.addr()]);
    assert_eq!(ask(&two, "beat web --every 1h --port 80").0, 0);
    let web = "/v1/targets?service=web";
    wait_for("the instance", || addresses(&targets("127.0.0.1", web)) == ["127.0.0.1:80"]);
    assert_eq!(addresses(&targets("10.1.0.1", web)), [""; 0]);
    assert_eq!(addresses(&targets("10.1.0.1", "/v1/targets")), ["10.1.0.1:9100"]);
    drop((one, two));

    // This agent has met no other, so it does not know its address.
    let flags = ["--bind", "0.0.0.0", "--insecure-plaintext", "--metrics", "0.0.0.0:9100"];
    let lone = Running::start("lone", &flags);
    lone.logged(&["Listening"]);
    assert_eq!(ask(&lone, "beat web --every 1h --port 80").0, 0);
    assert_eq!(addresses(&targets("10.1.0.1", web)), ["10.1.0.1:80"]);
    assert_eq!(addresses(&targets("10.1.0.1", "/v1/targets")), ["10.1.0.1:9100"]);
}

#[test]
fn lists_have_the_address_of_a_service_and_skip_one_on_loopback() {
    if !is_in_namespace() {
        return;
    }
    ip("addr add 10.1.0.1/32 dev lo");
    ip("addr add 10.1.0.2/32 dev lo");
    let _servers = ["10.1.0.2:80", "127.0.0.1:81"].map(|it| TcpListener::bind(it).expect("free"));
    let flags = ["--bind", "10.1.0.1", "--insecure-plaintext"];
    let own = with_settings("own", "services = { web.port = 80, local.port = 81 }", &flags);
    let all = until(&own, |all| all.len() == 2 && all.iter().all(|it| it["state"] == "up"));
    let shown = all.iter().map(|it| json!([it["service"], it["ip"], it["local_only"]]));
    let expected = [json!(["local", "10.1.0.1", true]), json!(["web", "10.1.0.2", false])];
    assert_eq!(shown.collect::<Vec<_>>(), expected);

    assert_eq!(addresses(&web_targets(&own)), ["10.1.0.2:80"]);
    let socket = UnixStream::connect(own.socket()).expect("it listens");
    assert_eq!(get(socket, "/v1/targets?service=local"), json!([]));
    assert_eq!(ask(&own, "services --format hosts").1, "10.1.0.2\tweb.phi.internal\n");
    for command in ["status", "status own/local", "services"] {
        let (code, text, _) = ask(&own, command);
        assert!(code == 0 && text.contains("on loopback"), "{command}: {text}");
    }
    assert!(!ask(&own, "status own/web").1.contains("loopback"));
}

#[test]
fn a_hosts_file_has_only_safe_names_of_instances_that_are_up() {
    let agent = Running::start("one", &[]);
    agent.logged(&["Listening"]);
    let (longest, too_long) = ("x".repeat(63), "x".repeat(64));
    let legal = ["10.0.0.1", "Shop", "a_b", "example.com", "localhost", &longest];
    // `WEB` would stand in for `web`, which is down.
    let skipped = [".a", "a.", "a..b", "/-a", "a-", "a.-b", &too_long, "WEB"];
    for name in legal.iter().chain(&skipped) {
        assert_eq!(ask(&agent, &format!("beat {name} --every 1h")).0, 0, "{name}");
    }
    assert_eq!(ask(&agent, "beat web -- false").0, 1);
    assert_eq!(ask(&agent, "beat done -- true").0, 0);
    until(&agent, |all| all.len() == legal.len() + skipped.len() + 2);
    let line = |name: &str| format!("127.0.0.1\t{}.phi.internal\n", name.to_lowercase());
    let mut expected = legal.map(line);
    expected.sort();
    assert_eq!(ask(&agent, "services --format hosts"), (0, expected.concat(), String::new()));
    assert_eq!(ask(&agent, "services /Shop --format hosts").1, line("shop"));
    assert_eq!(ask(&agent, "services /WEB --format hosts").1, "");
}
