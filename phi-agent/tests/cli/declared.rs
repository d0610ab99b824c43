//! Goal: a service in the config file needs no other process.
#![expect(clippy::indexing_slicing, reason = "a test may fail with a panic")]

use std::net::TcpListener;
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};

use phi_node::internal::driver::clock;
use serde_json::{Value, json};

use super::*;

/// Starts a server that answers each request with the current status. Returns its port.
pub(super) fn serve(status: Arc<AtomicU16>) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let port = listener.local_addr().expect("bound").port();
    thread::spawn(move || {
        for mut client in listener.incoming().flatten() {
            let _request = client.read(&mut [0; 999]);
            let _has_left = write!(client, "HTTP/1.1 {} X\r\n\r\n", status.load(Ordering::Relaxed));
        }
    });
    port
}

/// Starts an agent with these settings. Its file is `phi.toml` in its directory.
pub(super) fn with_settings(name: &str, text: &str, args: &[&str]) -> Running {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("phi.toml").display().to_string();
    fs::write(&file, text).expect("writable");
    Running::start_in(dir, name, &[&["--config", &file], args].concat())
}

pub(super) fn ask(agent: &Running, words: &str) -> (i32, String, String) {
    let (command, rest) = words.split_once(' ').unwrap_or((words, ""));
    let socket = agent.socket();
    outcome(
        &[command, "--socket", &socket]
            .into_iter()
            .chain(rest.split_whitespace())
            .collect::<Vec<_>>(),
    )
}

/// Waits until the services of `agent` fit, and returns them.
pub(super) fn until(agent: &Running, fits: impl Fn(&[Value]) -> bool) -> Vec<Value> {
    let deadline = clock::now() + LIMIT;
    loop {
        let answer: Value =
            serde_json::from_str(&ask(agent, "services --json").1).unwrap_or_default();
        match answer["services"].as_array() {
            Some(all) if fits(all) => return all.clone(),
            _ => assert!(clock::now() < deadline, "{answer:#}"),
        }
        thread::sleep(Duration::from_millis(50));
    }
}

#[test]
fn the_agent_checks_a_declared_service_and_follows_a_reload() {
    let status = Arc::new(AtomicU16::new(200));
    let port = serve(Arc::clone(&status));
    let web = format!("[services.web]\nport = {port}\nevery = '50ms'\n");
    let agent = with_settings("one", &format!("{web}http = '/healthz'"), &[]);
    let all = until(&agent, |all| all.iter().any(|it| it["state"] == "up"));
    assert_eq!((&all[0]["ip"], &all[0]["port"]), (&json!("127.0.0.1"), &json!(port)));
    for words in ["beat web", "beat web --forget"] {
        let (code, _, why) = ask(&agent, words);
        assert!(code == 1 && why.contains("settings declare"), "{why}");
    }
    assert_eq!(ask(&agent, "beat web -- echo runs").1, "runs\n");

    status.store(503, Ordering::Relaxed);
    let all = until(&agent, |all| all[0]["failed"] == true);
    assert_eq!(all[0]["message"], "GET /healthz: status 503");
    assert_eq!(ask(&agent, "beat web --back-within 1h").0, 0);
    until(&agent, |all| all[0]["reason"] == "maintenance");
    assert_eq!(ask(&agent, "beat web --back-within 0s").0, 0);

    for (text, names) in [
        (format!("{web}[services.also]\nport = {port}"), &["also", "web"][..]),
        (web.replace("web", "only"), &["only"]),
        (String::new(), &[]),
    ] {
        fs::write(agent.dir.path().join("phi.toml"), text).expect("writable");
        send(&agent.child, Signal::SIGHUP);
        until(&agent, |all| {
            all.iter().map(|it| &it["service"]).eq(names)
                && all.iter().all(|it| it["state"] == "up")
        });
    }
}

#[test]
fn a_mistake_in_a_declaration_is_named_with_its_line() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("phi.toml").display().to_string();
    for (text, words) in [
        ("[services.web]\nport = 0", [":2:8", "1 to 65535"]),
        ("[services.web]\nport = '80'", [":2:8", "1 to 65535"]),
        ("\n[services.web]\nhttp = '/'", [":2:", "port"]),
        ("[services.a]\nevery = '1h'\ngrace = '1h'", ["needs `port`", "needs `user`"]),
        ("[services.a]\nport = 1\nuser = 1", [":1:", "only one"]),
        ("[services.a]\nuser = 1\nevery = '1h'", [":1:", "`every` and `grace`"]),
        ("[services.a]\nuser = 1\nevery = '9s'\ngrace = '1h'", [":1:", "10 s or more"]),
        ("[services.a]\nuser = 1\nlimit = '1h'", [":1:", "no health check"]),
        ("[services.a]\nuser = -1", [":2:8", "or a uid"]),
        ("[services.a]\nuser = 4294967295", [":2:8", "or a uid"]),
        ("[services.a]\nuser = ''", [":2:8", "or a uid"]),
        ("[services.a]\nuid = 1", [":2:1", "did you mean `user`?"]),
        ("[services.web]\nport = 1\nhttp = 'ftp://a/'", [":3:8", "must be a path"]),
        ("[services.web]\nport = 1\nhttp = 'healthz'", [":3:8", "`http = \"/healthz\"`"]),
        ("[services.web]\nport = 1\nhttp = 'http://a:0/'", [":3:8", "1 to 65535"]),
        (
            &format!("[services.web]\nport = 1\nhttp = '{}'", "/".repeat(1_001)),
            [":3:8", "1000 bytes"],
        ),
        ("[services.web]\nport = 1\nhttp = '/'\nstatus = 204", [":4:10", "`status = [204]`"]),
        ("[services.web]\nport = 1\nhttp = '/'\nstatus = [99]", [":4:10", "200 to 599"]),
        ("[services.web]\nport = 1\nstatus = [200]", [":1:", "need `http`"]),
        ("[services.web]\nport = 1\naddress = '0.0.0.0'", [":3:11", "one IP address"]),
        ("[services.web]\nport = 8080\ninterval = \"10s\"", [":3:1", "did you mean `every`?"]),
        ("[services.web]\nport = 8080\ntimeout = \"10s\"", [":3:1", "did you mean `limit`?"]),
        ("[services.web]\nport = 8080\nevery = 10", [":3:9", "`every = \"10s\"`"]),
        ("[services.web]\nport = 8080\ngrace = 5m", [":3:", "`grace = \"5m\"`"]),
        ("[[services]]\nname = \"web\"\nport = 8080", [":1:", "[services.NAME]"]),
        ("[[services.web]]\nport = 8080", [":1:", "single brackets"]),
        ("[services.web]\nport = 1\nhttp = \"/a\\r\\nb\"", [":3:8", "must be a path"]),
        ("[services.web]\nport = 1\nevery = '0s'", [":3:9", "10 ms"]),
        ("[services.web]\nport = 1\ngrace = '1y'", [":3:9", "32 days"]),
        ("[services.web]\nport = 1\ncommand = 'true'", [":3:1", "`http`"]),
        ("[services]\nweb = 80", [":2:7", "[services.web]"]),
        ("[services.'a b']\nport = 1", [":1:", "name"]),
        ("[service.web]\nport = 1", [":1:2", "did you mean `services`?"]),
    ] {
        fs::write(&file, text).expect("writable");
        let (code, _, why) = outcome(&["check-config", &file]);
        assert!(code == 78 && words.iter().all(|word| why.contains(word)), "{text}: {why}");
    }
    // What it prints is a config file with the same services.
    fs::write(&file, "[services.'a.b']\nport = 1\nhttp = '/'\ngrace = '2m'").expect("writable");
    fs::write(&file, outcome(&["check-config", &file]).1).expect("writable");
    let again: Value =
        serde_json::from_str(&outcome(&["check-config", "--json", &file]).1).expect("JSON");
    assert_eq!(again["services"]["value"], json!({"a.b": {"port": 1, "http": "/", "grace": "2m"}}));
}

#[test]
fn a_service_whose_checker_is_lost_is_a_problem_although_its_port_answers() {
    let (agent, port) = (Running::start("one", &[]), serve(Arc::default()).to_string());
    let words = ["beat", "pg", "--every", "100ms", "--port", &port, "--while", "true"];
    let mut checker = program(&words).env("PHI_SOCKET", agent.socket()).spawn().expect("it starts");
    until(&agent, |all| all.iter().any(|it| it["state"] == "up"));
    checker.kill().and_then(|()| checker.wait()).expect("it ends");
    until(&agent, |all| all[0]["reason"] == "unreported");
    let (code, text, _) = ask(&agent, "status");
    assert!(code == 4 && text.contains("NOT WATCHED") && text.contains("one/pg"), "{text}");
}

#[test]
fn the_value_of_a_header_shows_nowhere() {
    use std::os::unix::fs::PermissionsExt as _;

    let start = "[services.web]\nport = 1\nhttp = '/'\n";
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("phi.toml").display().to_string();
    for (text, expected) in [
        ("headers = { Authorization = 'Bearer 4711' }", 0),
        ("headers = 'Authorization: Bearer 4711'", 78),
        ("headers = ['Authorization: Bearer 4711']", 78),
        ("headers = { 'Authorization: Bearer 4711' = '' }", 78),
        ("headers = { Key = 4711 }", 78),
        ("headers = { Key = \"4711\\n\" }", 78),
        ("headers = { Key = '(hidden)' }", 78),
        ("[services.web.headers]\nname = x4711", 78),
        ("Authorization = 'Bearer 4711'", 78),
    ] {
        fs::write(&file, format!("{start}{text}")).expect("writable");
        for args in [&["check-config", &file][..], &["check-config", "--json", &file]] {
            let (code, out, why) = outcome(args);
            let all = (out + &why).replace(&file, "");
            assert!(code == expected && !all.contains("4711"), "{text}: {all}");
        }
    }
    fs::write(&file, format!("{start}headers.Key = 'a'")).expect("writable");
    for (mode, warns) in [(0o644, true), (0o640, false)] {
        fs::set_permissions(&file, fs::Permissions::from_mode(mode)).expect("ours");
        assert_eq!(outcome(&["check-config", &file]).2.contains("all users can read"), warns);
    }
}

#[test]
fn a_server_that_refuses_the_checker_gets_advice_about_the_check() {
    let port = serve(Arc::new(AtomicU16::new(401)));
    let text = format!(
        "[services.web]\nport = {port}\nhttp = '/'\nheaders.Key = 'SECRET'\nevery = '10ms'"
    );
    let agent = with_settings("one", &text, &["--log", "trace"]);
    let all = until(&agent, |all| all.iter().any(|it| it["check_refused"] == true));
    assert_eq!((&all[0]["state"], &all[0]["failed"]), (&json!("down"), &json!(false)));
    let (code, text, _) = ask(&agent, "status");
    assert!(code == 4 && text.contains("status 401") && text.contains("`headers`"), "{text}");
    assert!(!text.contains("--forget") && !text.contains("SECRET"), "{text}");
}

#[test]
fn an_address_that_the_host_lacks_is_never_tried() {
    let agent = with_settings("one", "[services.web]\nport = 1\naddress = '192.0.2.99'", &[]);
    let all = until(&agent, |all| all.iter().any(|it| it["state"] == "down"));
    assert_eq!(all[0]["failed"], false);
    let text = ask(&agent, "status").1;
    assert!(text.contains("does not have the address") && text.contains("`ip address`"), "{text}");
}

#[test]
fn each_file_in_the_directory_declares_services() {
    let port = serve(Arc::default());
    let table = |name: &str| format!("[services.{name}]\nport = {port}\n");
    let agent = with_settings("one", &table("a"), &[]);
    until(&agent, |all| all.len() == 1);
    let services_dir = agent.dir.path().join("services.d");
    fs::create_dir(&services_dir).expect("writable");
    for (file, name) in [("b.toml", "b"), ("c.toml~", "c"), (".d.toml", "d")] {
        fs::write(services_dir.join(file), table(name)).expect("writable");
    }
    send(&agent.child, Signal::SIGHUP);
    until(&agent, |all| all.iter().map(|it| &it["service"]).eq(["a", "b"]));

    let file = agent.dir.path().join("phi.toml").display().to_string();
    assert!(outcome(&["check-config", &file]).1.contains("services.d/b.toml:1:"));
    let many: String = (0..63).map(|number| table(&number.to_string())).collect();
    for (text, words) in [
        (table("b"), "b.toml declares the service b too"),
        ("interval = '2s'".to_owned(), "belongs into the settings file"),
        ("port = 80".to_owned(), "needs a heading"),
        (many, "64 services at most"),
    ] {
        fs::write(services_dir.join("e.toml"), text).expect("writable");
        let (code, _, why) = outcome(&["check-config", &file]);
        assert!(code == 78 && why.contains("e.toml:") && why.contains(words), "{why}");
    }
}
