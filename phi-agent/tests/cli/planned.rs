//! Goal: work that follows a guide raises no alarm, and hides none.

use std::net::UdpSocket;
#[cfg(target_os = "linux")]
use std::net::{TcpListener, TcpStream};

#[cfg(target_os = "linux")]
use phi_node::Cluster;
#[cfg(target_os = "linux")]
use serde_json::Value;

use super::declared::{ask, with_settings};
#[cfg(target_os = "linux")]
use super::lists::get;
use super::lists::wait_for;
use super::*;

fn metrics(agent: &Running) -> String {
    let mut stream = UnixStream::connect(agent.socket()).expect("it listens");
    write!(stream, "GET /metrics HTTP/1.0\r\n\r\n").expect("it reads");
    std::io::read_to_string(stream).expect("text")
}

#[test]
fn a_running_wait_follows_a_renamed_host() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let _two = Running::start("two", &["--seed", &seed]);
    let mut old = Running::start("old", &["--seed", &seed]);
    let addr = old.addr();
    assert_eq!(ask(&one, "wait old up --timeout 30s").0, 0);
    // The warning about the unknown service shows that the command has looked the host up.
    let words = ["wait", "old/job", "up", "--timeout", "60s", "--socket", &one.socket()];
    let mut wait = program(&words).stderr(Stdio::piped()).spawn().expect("it starts");
    let warnings = lines_of(wait.stderr.take().expect("piped"));
    let next_warning = || warnings.recv_timeout(LIMIT).expect("a line");
    assert!(next_warning().contains("does not know old/job yet"));

    send(&old.child, Signal::SIGTERM);
    old.child.wait().expect("it ends");
    let dir = std::mem::replace(&mut old.dir, tempfile::tempdir().expect("a directory"));
    let new = Running::start_in(dir, "new", &["--seed", &seed, "--bind", &addr]);
    assert!(next_warning().contains("old is called new now"));
    wait_for("the agent takes a report", || ask(&new, "beat job --every 1h").0 == 0);
    assert!(wait.wait().expect("it ends").success());
}

#[test]
fn a_reload_with_unchanged_settings_keeps_a_dead_seed_dead() {
    let silent = UdpSocket::bind("127.0.0.1:0").expect("a free port");
    let dead = format!("localhost:{}", silent.local_addr().expect("bound").port());
    let one = Running::start("one", &[]);
    let two = with_settings("two", &format!("seeds = ['{}', '{dead}']", one.addr()), &[]);
    two.logged(&["A seed does not answer", &dead]);
    // The second reload marks the end of all that the first one has logged.
    for _ in 0..2 {
        send(&two.child, Signal::SIGHUP);
        loop {
            let line = two.logged(&[]);
            assert!(!line.contains(&dead), "{line}");
            if line.contains("Reloaded the settings") {
                break;
            }
        }
        let (code, text, _) = ask(&two, "status");
        assert!(code == 4 && text.contains(&dead), "{code} {text}");
    }
}

#[test]
fn a_host_that_lacks_only_the_newest_key_gets_a_note() {
    let dir = tempfile::tempdir().expect("a directory");
    let [old, both] = ["a", "b"].map(|name| dir.path().join(name).display().to_string());
    let first = outcome(&["key", "new", "--keys", &old]).1;
    fs::create_dir(&both).expect("a folder");
    fs::copy(first.trim(), Path::new(&both).join("0.key")).expect("a copy");
    let one = Running::start("one", &["--keys", &old]);
    let two = Running::start("two", &["--keys", &both, "--seed", &one.addr()]);
    two.until("up", "name");
    one.until("up", "name");
    assert_eq!(outcome(&["key", "new", "--keys", &both]).0, 0);
    send(&two.child, Signal::SIGHUP);
    wait_for("the note", || {
        let (code, text, _) = ask(&one, "status");
        assert_eq!(code, 0, "{text}");
        text.contains("lacks the newest key of two")
    });
}

#[test]
fn an_announced_absence_is_a_metric_until_the_host_is_overdue() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let [long, short] = ["long", "short"].map(|name| Running::start(name, &["--seed", &seed]));
    for agent in [&long, &short] {
        wait_for("all have met", || ask(agent, "status").1.contains("3 up"));
    }
    assert_eq!(ask(&short, "leave --back-within 100ms").0, 0);
    assert_eq!(one.until("down", "name"), "short");
    assert_eq!(ask(&long, "leave --back-within 2h").0, 0);
    assert_eq!(one.until("away", "name"), "long");
    let page = metrics(&one);
    let absent: Vec<_> = page.lines().filter(|it| it.starts_with("phi_member_absent{")).collect();
    assert!(absent.len() == 1 && absent[0].contains("member=\"long\""), "{page}");
}

/// Method: a Linux host has all of 127.0.0.0/8, so a member can have an address to itself.
#[test]
#[cfg(target_os = "linux")]
fn only_an_embedded_member_without_an_agent_next_to_it_is_marked_as_a_target() {
    let free = TcpListener::bind("127.0.0.1:0").and_then(|it| it.local_addr()).expect("a port");
    let one = Running::start("one", &["--metrics", &free.to_string()]);
    let seed = one.addr();
    let _embedded = [("apart", "127.0.0.2:0"), ("next", "127.0.0.1:0")].map(|(name, addr)| {
        let builder = Cluster::builder("phi", name).bind(addr).insecure_plaintext().seed(&seed);
        builder.set("role", name).start().expect("it starts")
    });
    wait_for("their records", || ask(&one, "members --json").1.matches("\"role\"").count() == 2);
    let targets = get(TcpStream::connect(free).expect("it listens"), "/v1/targets");
    let labels = targets.as_array().expect("a list").iter().map(|it| &it["labels"]);
    let marked = |it: &Value| (it["__meta_phi_member"].clone(), it["phi_embedded"] == "true");
    let expected = [("apart", true), ("next", false), ("one", false)];
    assert!(labels.map(marked).eq(expected.map(|(name, is)| (name.into(), is))), "{targets}");
}

#[test]
fn maintenance_warns_if_it_takes_out_the_last_of_several_instances() {
    let one = Running::start("one", &[]);
    let two = Running::start("two", &["--seed", &one.addr()]);
    one.until("up", "name");
    let beat = |agent: &Running, words: &str| {
        let (code, output, warning) = ask(agent, &format!("beat {words}"));
        assert_eq!((code, output.as_str()), (0, ""), "{warning}");
        warning
    };
    for (agent, name) in [(&one, "web"), (&two, "web"), (&two, "single"), (&one, "other")] {
        beat(agent, &format!("{name} --every 1h"));
    }
    assert_eq!(ask(&one, "wait two/web up --timeout 30s").0, 0);
    assert_eq!(beat(&one, "web --back-within 1h"), "");
    wait_for("the news", || ask(&two, "status").1.contains("without alarms: one/web"));
    assert_eq!(beat(&two, "single --back-within 1h"), "");
    let warning = beat(&two, "web --back-within 1h");
    assert!(warning.contains("of web is up now: one/web is in maintenance"), "{warning}");
    assert_eq!(beat(&two, "/web --back-within 0s"), "");
}

/// Method: stop the processes of all other agents, and let them continue.
#[test]
fn maintenance_warns_while_the_host_is_cut_off() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let others = ["two", "three"].map(|name| Running::start(name, &["--seed", &seed]));
    one.until("up", "name");
    one.until("up", "name");
    let warning_for = |time: &str| {
        let (code, output, warning) = ask(&one, &format!("beat pg --back-within {time}"));
        assert_eq!((code, output.as_str()), (0, ""), "{warning}");
        warning
    };
    assert_eq!(ask(&one, "beat pg --every 1h").0, 0);
    assert_eq!(warning_for("1h"), "");

    for other in &others {
        send(&other.child, Signal::SIGSTOP);
    }
    one.until("cut-off", "name");
    assert_eq!(warning_for("0s"), "", "the end of maintenance causes no failover");
    let warning = warning_for("1h");
    assert!(warning.contains("cut off") && warning.contains("pg as failed"), "{warning}");

    for other in &others {
        send(&other.child, Signal::SIGCONT);
    }
    one.until("connected", "name");
    assert_eq!(warning_for("1h"), "");
}
