//! Goal: `phi` says what the agent knows about its own setup, and a host that moves leaves its old
//! cluster behind.

use std::net::UdpSocket;
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};

use serde_json::Value;

use super::declared::{ask, serve, until, with_settings};
use super::lists::wait_for;
use super::*;

/// Returns a directory with a new key.
fn new_key(dir: &TempDir, name: &str) -> String {
    let key_dir = dir.path().join(name).display().to_string();
    assert_eq!(outcome(&["key", "new", "--keys", &key_dir]).0, 0);
    key_dir
}

/// Waits until `phi` says `words`. Returns its exit code and its text.
fn says(agent: &Running, words: &str) -> (i32, String) {
    let mut answer = ask(agent, "status");
    wait_for(words, || {
        answer = ask(agent, "status");
        answer.1.contains(words)
    });
    (answer.0, answer.1)
}

/// Waits for the end of an agent, and returns its directory.
fn dir_of(mut agent: Running) -> TempDir {
    agent.child.wait().expect("it ends");
    std::mem::replace(&mut agent.dir, tempfile::tempdir().expect("a directory"))
}

fn reload(agent: &Running, text: &str) {
    fs::write(agent.dir.path().join("phi.toml"), text).expect("writable");
    send(&agent.child, Signal::SIGHUP);
    agent.logged(&["Reloaded the settings"]);
}

/// Method: the host leaves, or it only stops and gets another key.
#[test]
fn a_host_that_moves_leaves_its_old_cluster_behind() {
    let dir = tempfile::tempdir().expect("a directory");
    let [old_key, other_key] = ["a", "b"].map(|name| new_key(&dir, name));
    for (leaves, key) in [(true, &old_key), (false, &other_key)] {
        let staging = Running::start("staging", &["--keys", &old_key]);
        let production = Running::start("production", &["--keys", key]);
        let host = Running::start("host", &["--keys", &old_key, "--seed", &staging.addr()]);
        says(&host, "2 up");
        if leaves {
            assert_eq!(ask(&host, "leave").0, 0);
        } else {
            send(&host.child, Signal::SIGTERM);
        }
        let args = ["--keys", key, "--seed", &production.addr()];
        let host = Running::start_in(dir_of(host), "host", &args);
        says(&host, "All is well: 2 up");
        for agent in [&host, &production] {
            assert!(!ask(agent, "events").1.contains("staging"));
        }
        assert!(!ask(&staging, "events").1.contains("production"));
    }
}

/// Method: the member returns at its address without its state, as a restarted container does.
#[test]
fn a_restarted_ephemeral_member_is_not_called_reinstalled() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let mut first = Running::start("pod", &["--ephemeral", "--seed", &seed]);
    let addr = first.addr();
    says(&one, "2 up");
    says(&first, "2 up");
    send(&first.child, Signal::SIGTERM);
    first.child.wait().expect("it ends");
    says(&one, "1 left");

    let _second = Running::start("pod", &["--ephemeral", "--seed", &seed, "--bind", &addr]);
    wait_for("the event", || ask(&one, "events").1.contains("replaced by a member"));
    assert!(!ask(&one, "events").1.contains("installed"));
}

/// Method: both agents stop, and only one of them starts again.
#[test]
fn forget_names_the_flag_that_removes_a_remembered_member() {
    let one = Running::start("one", &[]);
    let two = Running::start("two", &["--seed", &one.addr()]);
    assert_eq!(one.next_event()["event"], "up");
    wait_for("the saved members", || one.dir.path().join("members").exists());
    drop(two);
    send(&one.child, Signal::SIGKILL);
    let one = Running::start_in(dir_of(one), "one", &[]);
    one.addr();

    let (code, _, why) = ask(&one, "forget two");
    assert!(code == 1 && why.contains("this agent remembers it at 127.0.0.1:"), "{code} {why}");
    assert!(why.contains("--without-majority"), "{why}");
    assert_eq!(ask(&one, "forget two --without-majority").0, 0);
    let (code, _, why) = ask(&one, "forget two");
    assert!(code == 1 && why.contains("no member has the name"), "{code} {why}");
}

#[test]
fn the_help_warns_that_forget_after_affects_the_whole_cluster() {
    let (_, help, _) = outcome(&["run", "--help"]);
    // The help is wrapped to the width of the terminal.
    let help = help.split_whitespace().collect::<Vec<_>>().join(" ");
    let warning = "The shortest value of any member applies to all. Below 3days, it also ends the \
                   alarm for a dead host";
    assert!(help.contains(warning), "{help}");
}

#[test]
fn an_agent_with_seeds_and_no_key_names_the_key() {
    // An address would stop the start. This counts as a name, and means 192.0.2.1 without a DNS.
    // The agent is bound to loopback, so it sends nothing there.
    let agent = Running::start("one", &["--seed", "192.0.513"]);
    let (code, text) = says(&agent, "this host has no key");
    assert!(code == 3 && !text.contains("ping") && !text.contains("`bind`"), "{code} {text}");
}

#[test]
fn the_list_of_keys_does_not_show_plaintext_as_encrypted() {
    let agent = Running::start("one", &[]);
    agent.addr();
    let (code, table, warning) = ask(&agent, "key");
    assert!(code == 0 && table.contains("plaintext  no "), "{code} {table}");
    assert!(table.contains("this host"), "{table}");
    assert!(warning.contains("it sends plaintext"), "{warning}");

    let (_, json, warning) = ask(&agent, "key --json");
    let json: Value = serde_json::from_str(&json).expect("JSON");
    assert_eq!(json.pointer("/keys/0/seals"), Some(&Value::Bool(true)), "{json}");
    assert!(warning.contains("it sends plaintext"), "{warning}");
}

#[test]
fn a_seed_that_a_new_bind_would_reach_asks_for_the_restart() {
    let dir = tempfile::tempdir().expect("a directory");
    let keys = new_key(&dir, "a");
    let file = dir.path().join("phi.toml");
    fs::write(&file, "bind = '127.0.0.1:0'").expect("writable");
    // The agent stays bound to loopback, so it sends nothing to that seed.
    let mut command = program(&["run", "--name=one", "--keys", &keys, "--seed", "192.0.513"]);
    command.arg("--config").arg(file).arg("--state-dir").arg(dir.path());
    command.arg("--socket").arg(dir.path().join("phi.sock"));
    let agent = Running::spawn(command, dir, &[]);
    agent.addr();
    says(&agent, "correct `seeds` or `bind`");
    reload(&agent, "bind = '0.0.0.0'");
    says(&agent, "`bind` has changed");
}

#[test]
fn a_seed_with_another_key_is_named_with_the_key_as_its_likely_cause() {
    let dir = tempfile::tempdir().expect("a directory");
    let one = Running::start("one", &["--keys", &new_key(&dir, "a")]);
    let seed = one.addr();
    let two = Running::start("two", &["--keys", &new_key(&dir, "b"), "--seed", &seed]);
    let (code, text) = says(&two, &format!("the seed {seed} does not answer"));
    let (key, ping) = (text.find("another key"), text.find("ping"));
    assert!(code == 3 && key.is_some() && key < ping, "{code} {text}");
}

#[test]
fn a_setting_that_needs_a_restart_is_named_until_it_is_taken_back() {
    let agent = with_settings("one", "", &[]);
    agent.addr();
    for _ in 0..2 {
        reload(&agent, "trust-refusals = false\nlabels = { role = 'db' }");
        let (code, text) = says(&agent, "The change of `trust-refusals` needs a restart");
        assert_eq!(code, 0, "{text}");
    }
    reload(&agent, "");
    wait_for("the note is gone", || !ask(&agent, "status").1.contains("needs a restart"));
}

#[test]
fn a_mistyped_or_copied_advertise_is_named() {
    let silent = UdpSocket::bind("127.0.0.1:0").expect("a free port");
    let one = Running::start("one", &[]);
    let seed = one.addr();
    for wrong in [silent.local_addr().expect("bound").to_string(), seed.clone()] {
        let two = Running::start("two", &["--seed", &seed, "--advertise", &wrong]);
        let (code, text) = says(&two, "WRONG ADDRESS");
        assert!(code == 4 && text.contains(&wrong), "{code} {text}");
        assert_eq!(ask(&two, "status two").0, 4);
        assert_eq!(ask(&two, "leave").0, 0);
    }
}

#[test]
fn people_see_the_failure_of_a_service_with_its_host_and_among_the_events() {
    let status = Arc::new(AtomicU16::new(200));
    let port = serve(Arc::clone(&status));
    let web = format!("[services.web]\nport = {port}\nevery = '50ms'\nhttp = '/'");
    let one = with_settings("one", &web, &[]);
    let two = Running::start("two", &["--seed", &one.addr()]);
    until(&two, |all| all.iter().any(|it| it["state"] == "up"));
    let (code, text, _) = ask(&two, "status one");
    assert!(code == 0 && text.contains("one/web  up"), "{code} {text}");
    assert!(ask(&two, "events --services").1.contains("one/web"));
    assert!(!ask(&two, "events").1.contains("one/web"), "a start is no failure");
    let words = ["events", "-f", "one", "--socket", &two.socket()];
    let mut follower = program(&words).stdout(Stdio::piped()).spawn().expect("it starts");
    let followed = lines_of(follower.stdout.take().expect("piped"));
    let follows = |word: &str| {
        let mut lines = std::iter::repeat_with(|| followed.recv_timeout(LIMIT).expect("a line"));
        assert!(lines.any(|line| line.contains("one/web") && line.contains(word)));
    };

    status.store(503, Ordering::Relaxed);
    follows("FAILED");
    let (code, text, _) = ask(&two, "status one");
    assert!(code == 4 && text.contains("status 503") && text.contains("restart it"), "{text}");
    let json: Value = serde_json::from_str(&ask(&two, "status one --json").1).expect("JSON");
    assert_eq!(json["services"][0]["service"], "web");
    assert_eq!(ask(&two, "status two").0, 0, "another host is not concerned");
    assert!(!ask(&two, "events two").1.contains("one/web"));
    assert!(!ask(&two, "events --json").1.contains("service"), "programs must ask");

    assert_eq!(ask(&one, "beat web --back-within 1h").0, 0);
    wait_for("maintenance is no problem", || ask(&two, "status one").0 == 0);
    status.store(200, Ordering::Relaxed);
    assert_eq!(ask(&one, "beat web --back-within 0s").0, 0);
    follows(" up");
    let text = ask(&two, "events").1;
    assert!(text.contains("FAILED") && text.ends_with(" up\n"), "{text}");
    drop(two);
    assert_eq!(follower.wait().expect("it ends").code(), Some(69));
}

#[test]
fn events_of_an_unknown_name_are_an_error_with_any_flags() {
    let one = Running::start("one", &[]);
    one.addr();
    wait_for("the agent answers", || ask(&one, "events one --services").0 == 0);
    for flags in ["", "--services", "--findings", "--json", "--json --services", "-f --services"] {
        let (code, _, why) = ask(&one, &format!("events nosuch {flags}"));
        assert!(code == 1 && why.contains("no member has the name"), "{flags}: {why}");
    }
    let (code, _, why) = ask(&one, "events one/nosuch");
    assert!(code == 1 && why.contains("no service is called"), "{why}");
}
