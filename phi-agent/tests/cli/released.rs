//! Goal: the program starts from the files that the releases since d2b94f3 wrote.
//!
//! Method: `tests/released` has the files. No test writes them. The deadlines in them pass as time
//! goes by, so the tests check only what holds on any date.

use std::io::{Read, Write};
use std::net::{TcpListener, UdpSocket};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::{fs, thread};

use serde_json::{Map, Value, json};
use tempfile::TempDir;

use super::declared::until;
use super::hosts::{ip, is_in_namespace};
use super::{LIMIT, Running, Signal, outcome, program, send};

const STATE: &str = include_str!("../released/d2b94f3/state.json");
const SERVICES: &str = include_str!("../released/d2b94f3/services.json");

fn state_dir(name: &str, text: &str) -> TempDir {
    let dir = tempfile::tempdir().expect("a directory");
    for (name, text) in [("state.json", STATE), (name, text)] {
        fs::write(dir.path().join(name), text).expect("writable");
    }
    dir
}

fn ask(agent: &Running, command: &str) -> Value {
    let json = outcome(&[command, "--json", "--socket", &agent.socket()]).1;
    serde_json::from_str(&json).expect("JSON")
}

/// Method: one more service makes the agent write the file again, from what it has understood.
#[test]
fn identity_and_services_open_whole() {
    let mut own = Running::start_in(state_dir("services.json", SERVICES), "own", &[]);
    own.logged(&["Listening"]);
    assert!(STATE.contains(own.member("own")["id"].as_str().expect("an id")));
    let check = &ask(&own, "services")["services"][2];
    let shown = ["service", "reason", "code", "message"].map(|key| check[key].clone());
    assert_eq!(json!(shown), json!(["check", "check-failed", 1, "no route"]));

    assert_eq!(outcome(&["beat", "zone", "--every", "1h", "--socket", &own.socket()]).0, 0);
    assert_saves_again(&mut own, SERVICES);
}

/// Stops the agent. Its file must have all that `released` has, and one more service.
fn assert_saves_again(own: &mut Running, released: &str) {
    send(&own.child, Signal::SIGTERM);
    assert!(own.child.wait().expect("it ends").success());
    let saved = fs::read_to_string(own.dir.path().join("services.json")).expect("written");
    let [saved, released] =
        [&saved, released].map(|text| serde_json::from_str::<Vec<Value>>(text).expect("a list"));
    assert_eq!(saved.len(), released.len() + 1);
    for (saved, released) in saved.iter().zip(&released) {
        let mut fields = released.as_object().expect("fields").clone();
        if let Some(every) = fields.remove("long_every") {
            fields.insert("every".to_owned(), every);
        }
        for (key, value) in fields.iter().filter(|(key, _)| !key.ends_with("_ms")) {
            assert_eq!(&saved[key], value, "{key} of {released}");
        }
    }
}

/// Method: `checked.toml` is what `phi check-config` printed for the agent that saved the services.
/// As then, one server answers, and the other ports are closed. Fixed ports need a namespace.
#[test]
fn declared_services_of_10f3fe9_open_whole() {
    if !is_in_namespace() {
        return;
    }
    let server = TcpListener::bind("127.0.0.1:8080").expect("a free port");
    thread::spawn(move || {
        for mut client in server.incoming().flatten() {
            let mut request = [0; 999];
            let _has_left = client.read(&mut request);
            let status = if request.starts_with(b"GET /healthz ") { 200 } else { 503 };
            let _has_left = write!(client, "HTTP/1.1 {status} X\r\n\r\n");
        }
    });
    let state = include_str!("../released/10f3fe9/state.json");
    let services = include_str!("../released/10f3fe9/services.json");
    let dir = state_dir("services.json", services);
    fs::write(dir.path().join("state.json"), state).expect("writable");
    let settings = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/10f3fe9/checked.toml");
    let mut own = Running::start_in(dir, "own", &["--config", settings, "--keys", "/nonexistent"]);
    own.logged(&["Listening"]);
    assert!(state.contains(own.member("own")["id"].as_str().expect("an id")));
    let has = |all: &[Value], name: &str, key: &str, value: Value| {
        all.iter().any(|it| it["service"] == name && it[key] == value)
    };
    until(&own, |all| {
        has(all, "web", "state", json!("up"))
            && has(all, "broken", "failed", json!(true))
            && has(all, "closed", "failed", json!(true))
    });
    assert_eq!(outcome(&["beat", "zone", "--every", "1h", "--socket", &own.socket()]).0, 0);
    // The words of a check are no part of the format.
    let mut entries: Vec<Map<String, Value>> = serde_json::from_str(services).expect("a list");
    for entry in &mut entries {
        entry.retain(|key, _| key != "message");
    }
    assert_saves_again(&mut own, &json!(entries).to_string());
}

/// Method: the file has one member that has left, and six others. One of those is a `Cluster`.
#[test]
fn members_of_10f3fe9_open_whole() {
    if !is_in_namespace() {
        return;
    }
    let dir = state_dir("members", include_str!("../released/10f3fe9/members"));
    let state = include_str!("../released/10f3fe9/state.json");
    fs::write(dir.path().join("state.json"), state).expect("writable");
    let own = Running::start_in(dir, "own", &["--cluster", "router", "--forget-after", "100years"]);
    own.logged(&["Listening"]);
    assert_eq!(ask(&own, "status")["majority"], json!({"present": 1, "known": 7, "held": false}));
    assert_eq!(own.member("left")["state"], "left");
}

/// Method: the file has five members that vote, and one that has left. The agent calls their
/// addresses, so it runs in a namespace.
#[test]
fn members_open_whole() {
    if !is_in_namespace() {
        return;
    }
    let dir = state_dir("members", include_str!("../released/d2b94f3/members"));
    let own = Running::start_in(dir, "own", &["--forget-after", "100years"]);
    own.logged(&["Listening"]);
    assert_eq!(ask(&own, "status")["majority"], json!({"present": 1, "known": 6, "held": false}));
    assert_eq!(own.member("left")["state"], "left");
}

#[test]
fn a_host_that_has_left_says_so() {
    let dir = state_dir("left", include_str!("../released/d2b94f3/left"));
    let mut bare = program(&[]);
    bare.env("PHI_SOCKET", "/nonexistent/phi.sock").env("STATE_DIRECTORY", dir.path());
    let why = String::from_utf8(bare.output().expect("it runs").stderr).expect("text");
    assert!(why.contains("left the cluster permanently"), "{why}");
}

/// Starts an agent with the identity, the key and the settings of a release, and these state files.
///
/// `checked.toml` is what `phi check-config` printed. `services.d` may have more services.
fn start_from(release: &str, names: &[&str], args: &[&str]) -> Running {
    let released = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(release);
    let dir = tempfile::tempdir().expect("a directory");
    for name in names.iter().chain(&["state.json", "test.key"]) {
        fs::copy(released.join(name), dir.path().join(name)).expect("writable");
    }
    let key = dir.path().join("test.key");
    fs::set_permissions(key, fs::Permissions::from_mode(0o600)).expect("its own");
    let state = fs::read_to_string(released.join("state.json")).expect("committed");
    let mut command = program(&["run", "--forget-after", "100years"]);
    command.arg("--config").arg(released.join("checked.toml"));
    command.arg("--keys").arg(dir.path()).arg("--state-dir").arg(dir.path());
    command.arg("--socket").arg(dir.path().join("phi.sock"));
    let own = Running::spawn(command, dir, args);
    own.logged(&["Listening"]);
    assert!(state.contains(own.member("own").get("id").and_then(Value::as_str).expect("an id")));
    own
}

/// Method: two servers have changed, so only the file can explain the verdicts. `shop` answers 404,
/// which is a failure only after a pass. `second` has died, and only loopback has its port open.
#[test]
fn services_of_349287f_keep_their_addresses_and_passes() {
    if !is_in_namespace() {
        return;
    }
    ip("addr add 192.0.2.1/32 dev lo");
    ip("addr add 192.0.2.100/32 dev lo");
    let _listeners =
        ["127.0.0.1:8081", "127.0.0.1:8082"].map(|addr| TcpListener::bind(addr).expect("free"));
    let server = TcpListener::bind("192.0.2.1:8080").expect("a free port");
    thread::spawn(move || {
        for mut client in server.incoming().flatten() {
            let mut request = [0; 999];
            let _has_left = client.read(&mut request);
            let request = String::from_utf8_lossy(&request);
            let declared = ["GET /healthz?deep=1 ", "shop.example:8080", "Bearer test"];
            let status = if declared.iter().all(|part| request.contains(part)) { 404 } else { 401 };
            let _has_left = write!(client, "HTTP/1.1 {status} X\r\n\r\n");
        }
    });
    // As its own seed, the agent has the majority that `failed` needs.
    let own = start_from("349287f", &["services.json"], &["--seed", "192.0.2.1"]);
    let expected = [
        ("backup", "declared", json!(false)),
        ("local", "local_only", json!(true)),
        ("locked", "check_refused", json!(true)),
        ("pinned", "ip", json!("192.0.2.100")),
        ("second", "ip", json!("192.0.2.100")),
        ("second", "failed", json!(true)),
        ("shop", "failed", json!(true)),
        ("tls", "failed", json!(true)),
    ];
    until(&own, |all| {
        expected.iter().all(|(name, key, value)| {
            all.iter().any(|service| service["service"] == *name && service[key] == *value)
        })
    });
}

/// Method: the file has five members that vote, one that has left, and a tombstone.
#[test]
fn members_of_349287f_open_whole() {
    if !is_in_namespace() {
        return;
    }
    ip("addr add 192.0.2.1/24 dev lo");
    let not_a_seed = UdpSocket::bind("192.0.2.3:16180").expect("a free port");
    not_a_seed.set_read_timeout(Some(LIMIT)).expect("not zero");
    let own = start_from("349287f", &["members"], &[]);
    assert_eq!(ask(&own, "status")["majority"], json!({"present": 1, "known": 6, "held": false}));
    let left = own.member("left");
    assert_eq!((&left["state"], &left["labels"]), (&json!("left"), &json!({"zone": "a"})));
    not_a_seed.recv(&mut [0; 1_500]).expect("the agent calls the saved addresses");
}

/// Method: the files have three members that are up, one that is down, one that has left, and three
/// services. One more service makes the agent write its file again.
fn assert_members_and_services_open(release: &str, services: &str, reasons: &[(&str, &str)]) {
    if !is_in_namespace() {
        return;
    }
    ip("addr add 192.0.2.1/24 dev lo");
    let _web = TcpListener::bind("192.0.2.1:8080").expect("a free port");
    let mut own = start_from(release, &["members", "services.json"], &[]);
    let known = if matches!(release, "dc40637" | "b7207db") { 7 } else { 5 };
    let majority = json!({"present": 1, "known": known, "held": false});
    assert_eq!(ask(&own, "status").get("majority"), Some(&majority));
    assert_eq!(own.member("left").get("state"), Some(&json!("left")));
    for &(name, reason) in reasons {
        until(&own, |all| all.iter().any(|it| it["service"] == name && it["reason"] == reason));
    }
    assert_eq!(outcome(&["beat", "zone", "--every", "1h", "--socket", &own.socket()]).0, 0);
    assert_saves_again(&mut own, services);
}

#[test]
fn members_and_services_of_605e3dd_open_whole() {
    let services = include_str!("../released/605e3dd/services.json");
    assert_members_and_services_open("605e3dd", services, &[("web", "alive")]);
}

/// Method: the same cluster, with one more job. Its agent had lost its file, and with it the
/// deadline of that job.
#[test]
fn members_and_services_of_7c8afa5_open_whole() {
    // Whether `backup` is overdue by now depends on the date. That only adds a field.
    let services = include_str!("../released/7c8afa5/services.json");
    let reasons = [("web", "alive"), ("nightly", "deadline-lost")];
    assert_members_and_services_open("7c8afa5", services, &reasons);
}

/// Method: the same cluster. The service `sick` fails its check while its port accepts, so the file
/// marks it as a fallback.
#[test]
fn members_and_services_of_3d4c99b_open_whole() {
    let services = include_str!("../released/3d4c99b/services.json");
    assert_members_and_services_open("3d4c99b", services, &[("web", "alive")]);
}

/// Method: the same cluster. The file names the boot in which it was written, and the agent writes
/// the present one in its place.
#[test]
fn members_and_services_of_46e4bab_open_whole() {
    let text = include_str!("../released/46e4bab/services.json");
    let mut services: Vec<Value> = serde_json::from_str(text).expect("a list");
    for service in &mut services {
        let fields = service.as_object_mut().expect("fields");
        assert!(fields.remove("boot").is_some());
        // A server has stopped with that boot, so it is no fallback any more.
        fields.remove("fallback");
    }
    assert_members_and_services_open("46e4bab", &json!(services).to_string(), &[("web", "alive")]);
}

/// Method: the same cluster, with two more programs under `phi beat --port`. The port of one was
/// open, and that of the other had closed. Their reporters have ended since, so the agent writes
/// other reasons.
#[test]
fn members_and_services_of_ed8ff7f_open_whole() {
    let services = without_boot(include_str!("../released/ed8ff7f/services.json"));
    assert_members_and_services_open("ed8ff7f", &services, &[("web", "alive")]);
}

/// Method: the same cluster, without the program whose port had closed.
#[test]
fn members_and_services_of_54e8a3e_open_whole() {
    let services = without_boot(include_str!("../released/54e8a3e/services.json"));
    assert_members_and_services_open("54e8a3e", &services, &[("web", "alive")]);
}

/// Method: the same cluster, with three declared jobs in place of the programs. One has succeeded,
/// one has failed, and one has never run.
#[test]
fn members_and_services_of_9c39669_open_whole() {
    assert_members_and_jobs_open("9c39669", include_str!("../released/9c39669/services.json"));
}

/// Method: the same cluster. The file also has the last success of each job.
#[test]
fn members_and_services_of_f12c8fc_open_whole() {
    assert_members_and_jobs_open("f12c8fc", include_str!("../released/f12c8fc/services.json"));
}

/// Method: the same cluster, with two more members that only one host reaches. The file marks them
/// as known from a single source, and they count.
#[test]
fn members_and_services_of_dc40637_open_whole() {
    assert_members_and_jobs_open("dc40637", include_str!("../released/dc40637/services.json"));
}

/// Method: the same cluster, with a host that has expired and does not count, the services of other
/// hosts, and a unit that the shutdown has stopped. The agent finds that it has booted since.
#[test]
fn members_and_services_of_b7207db_open_whole() {
    let text = include_str!("../released/b7207db/services.json");
    let has_booted = text.replace(r#""has_booted":false"#, r#""has_booted":true"#);
    assert_ne!(text, has_booted);
    assert_members_and_jobs_open("b7207db", &has_booted);
}

fn assert_members_and_jobs_open(release: &str, services: &str) {
    let services = without_boot(services);
    // The job that has never run is overdue by now, or will be.
    let mut services: Vec<Value> = serde_json::from_str(&services).expect("a list");
    for service in services.iter_mut().filter(|service| service["name"] == "new") {
        service.as_object_mut().expect("fields").remove("reason");
    }
    let reasons = [("web", "alive"), ("failing", "exited")];
    assert_members_and_services_open(release, &json!(services).to_string(), &reasons);
}

/// Returns the file of services without the boot in which it was written.
fn without_boot(text: &str) -> String {
    let mut services: Vec<Value> = serde_json::from_str(text).expect("a list");
    for service in &mut services {
        assert!(service.as_object_mut().expect("fields").remove("boot").is_some());
    }
    json!(services).to_string()
}
