//! Goal: the program works from the outside. Real processes show its exit codes, messages and
//! signals.
#![expect(clippy::expect_used, clippy::panic, reason = "a test may fail with a panic")]

#[path = "cli/boots.rs"]
mod boots;
#[path = "cli/declared.rs"]
mod declared;
#[path = "cli/hosts.rs"]
mod hosts;
#[path = "cli/limits.rs"]
mod limits;
#[path = "cli/lists.rs"]
mod lists;
#[path = "cli/morning.rs"]
mod morning;
mod needs;
#[path = "cli/newcomer.rs"]
mod newcomer;
#[path = "cli/planned.rs"]
mod planned;
#[path = "cli/pods.rs"]
mod pods;
#[path = "cli/released.rs"]
mod released;
#[path = "cli/setup.rs"]
mod setup;
#[cfg(feature = "sim")]
#[path = "cli/simulate.rs"]
mod simulate;
#[path = "cli/web.rs"]
mod web;

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::sys::stat::Mode;
use nix::unistd::{Group, Pid, getgid, mkfifo};
use tempfile::TempDir;

/// Whether agents learn that a port is refused.
const HAS_REFUSALS: bool = cfg!(all(target_os = "linux", not(phi_portable)));

/// The maximum wait for anything. No test needs nearly as long.
const LIMIT: Duration = Duration::from_secs(30);

/// Returns the program with `args`, and without `PHI_` variables of the user.
fn program(args: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_phi"));
    command.args(args).stdin(Stdio::null());
    for (key, _value) in std::env::vars_os() {
        if key.to_string_lossy().starts_with("PHI_") {
            command.env_remove(key);
        }
    }
    // The settings and keys of this host must not matter.
    command.env("PHI_CONFIG", "/dev/null").env("PHI_KEYS", "/nonexistent");
    command
}

/// Returns the command for an agent that keeps its files in `dir`.
fn agent(name: &str, dir: &Path) -> Command {
    let mut command = program(&["run", &format!("--name={name}"), "--bind", "127.0.0.1:0"]);
    command.arg("--state-dir").arg(dir).arg("--socket").arg(dir.join("phi.sock"));
    command
}

fn send(child: &Child, signal: Signal) {
    let pid = i32::try_from(child.id()).expect("a process id");
    kill(Pid::from_raw(pid), signal).expect("it runs");
}

/// Runs the program, and returns its exit code, standard output and standard error.
fn outcome(args: &[&str]) -> (i32, String, String) {
    let Output { status, stdout, stderr } = program(args).output().expect("it runs");
    let text = |bytes| String::from_utf8(bytes).expect("text");
    (status.code().expect("it exits"), text(stdout), text(stderr))
}

/// A running agent with its own directory. It ends with the test.
struct Running {
    child: Child,
    dir: TempDir,
    events: Receiver<String>,
    log: Receiver<String>,
}

/// Returns the lines of `pipe` as they arrive.
fn lines_of(pipe: impl Read + Send + 'static) -> Receiver<String> {
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        let lines = BufReader::new(pipe).lines().map_while(Result::ok);
        lines.for_each(|line| drop(sender.send(line)));
    });
    receiver
}

impl Running {
    fn start(name: &str, args: &[&str]) -> Self {
        Self::start_in(tempfile::tempdir().expect("a directory"), name, args)
    }

    fn start_in(dir: TempDir, name: &str, args: &[&str]) -> Self {
        Self::spawn(agent(name, dir.path()), dir, args)
    }

    fn spawn(mut command: Command, dir: TempDir, args: &[&str]) -> Self {
        command.args(["--interval", "100ms", "--tolerate-pause", "20s", "--events", "-"]);
        Self::of(command.args(args), dir)
    }

    fn of(command: &mut Command, dir: TempDir) -> Self {
        let mut child =
            command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it starts");
        let events = lines_of(child.stdout.take().expect("piped"));
        let log = lines_of(child.stderr.take().expect("piped"));
        Self { child, dir, events, log }
    }

    /// Returns the next line of the log that contains all `words`.
    fn logged(&self, words: &[&str]) -> String {
        loop {
            let line = self.log.recv_timeout(LIMIT).expect("the line in time");
            if words.iter().all(|word| line.contains(word)) {
                return line;
            }
        }
    }

    /// Returns the address, which the agent logs after its start.
    fn addr(&self) -> String {
        let line = self.logged(&["Listening"]);
        let addr = line.split("addr=").nth(1).and_then(|rest| rest.split(' ').next());
        addr.expect("the log has the address").to_owned()
    }

    fn socket(&self) -> String {
        self.dir.path().join("phi.sock").display().to_string()
    }

    fn next_event(&self) -> serde_json::Value {
        let line = self.events.recv_timeout(LIMIT).expect("an event in time");
        serde_json::from_str(&line).unwrap_or_else(|error| panic!("{error}: {line:?}"))
    }

    /// Returns what this agent reports about the member `name`.
    fn member(&self, name: &str) -> serde_json::Value {
        let (_, json, _) = outcome(&["members", "--json", "--socket", &self.socket()]);
        let members: serde_json::Value = serde_json::from_str(&json).expect("JSON");
        let members = members.get("members").and_then(|list| list.as_array()).expect("a list");
        let member = members.iter().find(|member| member.get("name") == Some(&name.into()));
        member.expect("it is a member").clone()
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ended_already = self.child.kill();
        let _status = self.child.wait();
    }
}

/// Method: copy the state directory of a running agent, and start a second agent with it. The copy
/// must become a member of its own, with another identity on disk. For a third agent, the original
/// never restarts or goes down.
#[test]
fn a_copied_state_directory_gets_a_new_identity() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let original = Running::start("original", &["--seed", &seed]);
    assert_eq!(one.next_event()["event"], "up");
    let dir = tempfile::tempdir().expect("a directory");
    let id = |dir: &Path| {
        let state = fs::read(dir.join("state.json")).expect("written");
        let state: serde_json::Value = serde_json::from_slice(&state).expect("JSON");
        state["id"].clone()
    };
    fs::copy(original.dir.path().join("state.json"), dir.path().join("state.json")).expect("free");
    let before = id(original.dir.path());
    let mut copy = Running::start_in(dir, "copy", &["--seed", &seed]);
    let joined = one.next_event();
    assert_eq!((&joined["event"], &joined["name"]), (&"up".into(), &"copy".into()));
    assert_ne!(joined["id"], before);
    copy.logged(&["a state directory was copied"]);
    assert_eq!(id(original.dir.path()), before);
    // The new identity is written in the background, but at the end at the latest.
    send(&copy.child, Signal::SIGTERM);
    assert_eq!(one.next_event()["event"], "away");
    let _status = copy.child.wait().expect("it ends");
    assert_eq!(id(copy.dir.path()), joined["id"]);
}

/// Method: two agents. One gets a signal, and the other must expect it back within five minutes. It
/// may also be told to leave for good.
#[test]
fn an_agent_is_away_after_a_signal() {
    for (signal, setting, event, back) in
        [(Signal::SIGTERM, "5m", "away", Some(300.0)), (Signal::SIGINT, "0s", "left", None)]
    {
        let one = Running::start("one", &[]);
        let seed = one.addr();
        let mut two = Running::start("two", &["--seed", &seed, "--away-on-stop", setting]);
        let up = one.next_event();
        assert_eq!((&up["event"], &up["name"]), (&"up".into(), &"two".into()));
        assert_eq!(two.next_event()["name"], "one");
        assert!(up["mono_ns"].is_string() && up["addr"].is_string() && up["phi"].is_null());
        send(&two.child, signal);
        let left = one.next_event();
        assert_eq!((&left["event"], &left["name"]), (&event.into(), &"two".into()));
        assert_eq!(left["back_within_s"].as_f64(), back);
        assert!(two.child.wait().expect("it ends").success());
        assert!(!Path::new(&two.socket()).exists(), "its socket goes with it");
        let (_, status, _) = outcome(&["status", "--json", "--socket", &one.socket()]);
        assert_eq!(status.contains("two has been away since"), back.is_some(), "{status}");
    }
}

/// Method: one of two agents is killed. Its host refuses datagrams, so the other agent reports
/// `down` long before the tolerated pause is over. The event has the reason, and says that no third
/// agent could confirm it. After a restart, the agent is `up` with a new incarnation.
#[test]
fn a_killed_process_and_its_restart_are_reported() {
    let (pause, reason) = if HAS_REFUSALS { ("1h", "refused") } else { ("1s", "silent") };
    let one = Running::start("one", &["--tolerate-pause", pause]);
    let seed = one.addr();
    let mut two = Running::start("two", &["--seed", &seed]);
    assert_eq!(one.next_event()["event"], "up");
    two.child.kill().expect("it runs");
    // On a busy machine, the agent can be suspect for a moment before the kill.
    let down = std::iter::repeat_with(|| one.next_event()).find(|event| event["event"] == "down");
    let down = down.expect("the kill is noticed");
    assert!(down["phi"].is_number(), "it was watched: {down}");
    assert_eq!((&down["reason"], &down["confirmed"]), (&reason.into(), &false.into()));
    assert_eq!(down["accused_by"][0], "one");
    let dir = two.dir.path().display().to_string();
    let again = Running::start("two", &["--seed", &seed, "--state-dir", &dir]);
    let up = std::iter::repeat_with(|| one.next_event()).find(|event| event["event"] == "up");
    let up = up.expect("it is back");
    assert_eq!(up["id"], down["id"]);
    assert_eq!((up["incarnation"]["start"].as_u64(), again.dir.path().exists()), (Some(2), true));
}

/// Method: the client commands with a running agent.
#[test]
fn client_commands_show_a_running_agent() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let _two = Running::start("two", &["--seed", &seed]);
    assert_eq!(one.next_event()["event"], "up");
    let socket = one.socket();
    let (code, table, _) = outcome(&["members", "--socket", &socket]);
    assert!(code == 0 && table.contains("two") && table.contains("up"), "{table}");
    let (code, json, _) = outcome(&["members", "--json", "--socket", &socket]);
    let members: serde_json::Value = serde_json::from_str(&json).expect("JSON");
    assert_eq!((code, &members["members"][1]["name"]), (0, &"two".into()));
    let count = ["--count", "3", "--every", "10ms", "--socket", &socket];
    let (code, lines, _) = outcome(&[&["watch", "two"], &count[..]].concat());
    assert_eq!((code, lines.lines().count()), (0, 3), "{lines}");
    let (code, lines, _) = outcome(&[&["watch"], &count[..]].concat());
    assert!(code == 0 && lines.contains('φ') && lines.contains("this host"), "{lines}");
    let (code, _, why) = outcome(&["watch", "stranger", "--socket", &socket]);
    assert!(code == 1 && why.contains("stranger"), "{why}");
}

/// Method: an agent says that it will be back within a second, and does not come back. `phi` must
/// say since when it is away, and not only since when it is late.
#[test]
fn the_time_of_an_outage_begins_with_the_restart() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let others = ["two", "three"].map(|name| Running::start(name, &["--seed", &seed]));
    let next = || std::iter::repeat_with(|| one.next_event());
    assert_eq!(next().filter(|event| event["event"] == "up").take(2).count(), 2);
    outcome(&["leave", "--back-within", "1s", "--socket", &others[0].socket()]);
    assert!(next().any(|event| event["event"] == "down"));
    let (code, text, _) = outcome(&["status", "--socket", &one.socket()]);
    assert!(code == 4 && text.contains("not back in time"), "{text}");
    assert!(text.contains("; away since "), "{text}");
}

/// Goal: a planned restart raises no alarm.
///
/// Method: of four agents, `two` says that it will be back, `three` leaves, and `four` is killed.
/// An alarm about `two` would come before the alarm about `four`. Then `two` starts again.
#[test]
fn a_planned_restart_raises_no_alarm() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let mut others = ["two", "three", "four"].map(|name| Running::start(name, &["--seed", &seed]));
    for _ in 0..3 {
        assert_eq!(one.next_event()["event"], "up");
    }
    let [two, three, four] = &mut others;
    let (code, said, _) = outcome(&["leave", "--back-within", "90s", "--socket", &two.socket()]);
    assert!(code == 0 && said.contains("two") && said.contains("1m 30s"), "{code} {said}");
    assert!(two.child.wait().expect("it ends").success());
    let event = one.next_event();
    assert_eq!(
        (&event["event"], &event["name"], &event["back_within_s"]),
        (&"away".into(), &"two".into(), &90.0.into())
    );
    let away = one.member("two");
    let left = away["back_within_s"].as_f64().expect("a time");
    assert!(left > 0.0 && left <= 90.0 && away["state"] == "away", "{away}");
    let (_, table, _) = outcome(&["members", "--socket", &one.socket()]);
    assert!(table.contains("away, back by "), "{table}");
    let time = |value: &serde_json::Value| -> jiff::Timestamp {
        value.as_str().expect("a text").parse().expect("a time")
    };
    let promised = time(&away["back_by"]).duration_since(time(&event["time"]));
    assert!((89..=91).contains(&promised.as_secs()), "{promised}");
    let (code, said, _) = outcome(&["leave", "--socket", &three.socket()]);
    assert!(code == 0 && said.contains("three has left"), "{said}");
    assert_eq!(one.next_event()["event"], "left");
    four.child.kill().expect("it runs");
    let dir = two.dir.path().display().to_string();
    let alarm = one.next_event();
    assert_eq!((&alarm["event"], &alarm["name"]), (&"suspect".into(), &"four".into()));
    let _back = Running::start("two", &["--seed", &seed, "--state-dir", &dir]);
    // It has another port now, which is an event of its own.
    let mut events = std::iter::repeat_with(|| one.next_event());
    let back = events.find(|event| event["name"] == "two" && event["event"] != "address-changed");
    let back = back.expect("it is back");
    assert_eq!(back["event"], "up", "without an alarm before");
    assert_eq!(back["incarnation"]["start"], 2);
    assert!(one.member("two")["back_within_s"].is_null());
}

/// Method: kill one of three agents. One that is there cannot be forgotten, the dead one can.
#[test]
fn a_dead_member_can_be_forgotten() {
    let mut three = Running::start("three", &[]);
    let seed = three.addr();
    let one = Running::start("one", &["--seed", &seed]);
    let _two = Running::start("two", &["--seed", &seed]);
    let socket = one.socket();
    let next = || std::iter::repeat_with(|| one.next_event());
    assert_eq!(next().filter(|event| event["event"] == "up").take(2).count(), 2);
    three.child.kill().expect("it runs");
    assert!(next().any(|event| event["event"] == "down" && event["name"] == "three"));
    let (code, _, why) = outcome(&["forget", "two", "--socket", &socket]);
    assert!(code == 1 && why.contains("the member is there"), "{code} {why}");
    let (code, said, why) = outcome(&["forget", "three", "--socket", &socket]);
    assert!(code == 0 && said.contains("three"), "{code} {said} {why}");
    assert!(said.contains(&format!("{seed} is still a seed here")), "{said}");
    assert!(next().any(|event| event["event"] == "forgotten" && event["name"] == "three"));
    let (code, _, why) = outcome(&["forget", "three", "--socket", &socket]);
    assert!(code == 1 && why.contains("three"), "{code} {why}");
    let (code, _, why) = outcome(&["status", "three", "--socket", &socket]);
    assert!(code == 1 && why.contains("forgotten"), "{code} {why}");
    let mut answers = (0..10_000).map(|_| outcome(&["status", "--socket", &socket]).1);
    let expected = format!("the seed {seed} does not answer: three was there, and is forgotten");
    assert!(answers.any(|text| text.contains(&expected)), "in time");
    let four = Running::start("three", &["--seed", &one.addr()]);
    assert!(next().any(|event| event["event"] == "up"));
    let (_, text, _) = outcome(&["status", "--socket", &socket]);
    assert!(text.contains(&format!("name {} in `seeds` instead", four.addr())), "{text}");
}

/// Goal: a host that returns alone after a power cut knows whom it misses.
///
/// Method: stop two agents, and start one of them again. Nothing listens where the other one was.
#[test]
fn a_host_that_returns_alone_names_the_others() {
    let mut one = Running::start("one", &[]);
    let seed = one.addr();
    let two = Running::start("two", &["--seed", &seed]);
    assert_eq!(one.next_event()["event"], "up");
    let memory = one.dir.path().join("members");
    let is_written = || {
        (0..3_000).any(|_| {
            thread::sleep(Duration::from_millis(10));
            memory.exists()
        })
    };
    assert!(is_written(), "{}", memory.display());
    drop(two);
    send(&one.child, Signal::SIGKILL);
    let _status = one.child.wait().expect("it ends");
    let dir = std::mem::replace(&mut one.dir, tempfile::tempdir().expect("a directory"));
    let one = Running::start_in(dir, "one", &[]);
    let _addr = one.addr();
    let (code, text, _) = outcome(&["status", "--socket", &one.socket()]);
    assert!(code == 3 && text.contains("before its start it knew two (127.0.0.1:"), "{text}");
    let (code, _, why) = outcome(&["status", "two", "--socket", &one.socket()]);
    assert!(code == 1 && why.contains("has not met \"two\" since its start"), "{code} {why}");
}

/// Method: two agents have the same name, and one of them has labels. A third agent must report
/// both ids, and show the labels in the table and in JSON.
#[test]
fn duplicate_names_and_labels_are_shown() {
    let one = Running::start("one", &["--label", "rack=a", "--label", "note=two words"]);
    let seed = one.addr();
    let twin = Running::start("twin", &["--seed", &seed, "--label", "rack=b"]);
    assert_eq!(one.next_event()["event"], "up");
    let _other = Running::start("twin", &["--seed", &seed]);
    assert_eq!(one.next_event()["event"], "up");
    let taken = one.next_event();
    assert_eq!((&taken["event"], &taken["name"]), (&"name-taken".into(), &"twin".into()));
    let (_, json, _) = outcome(&["members", "--json", "--socket", &one.socket()]);
    let members: serde_json::Value = serde_json::from_str(&json).expect("JSON");
    let [first, second] = [1, 2].map(|place| members["members"][place].clone());
    assert_eq!((&first["same_name"][0], &second["same_name"][0]), (&second["id"], &first["id"]));
    let both = [&taken["id"], &taken["taken_by"]];
    assert!(both.contains(&&first["id"]) && both.contains(&&second["id"]), "{taken}");
    let racks = [&first["labels"]["rack"], &second["labels"]["rack"]];
    assert!(racks.contains(&&"b".into()), "{members}");
    let (_, table, _) = outcome(&["members", "--wide", "--socket", &one.socket()]);
    assert!(table.contains("note=\"two words\" rack=a"), "its own: {table}");
    assert!(table.contains("LABELS") && table.contains("rack=b"), "{table}");
    for socket in [one.socket(), twin.socket()] {
        let (code, text, _) = outcome(&["status", "--socket", &socket]);
        assert!(code == 4 && text.contains("2 members are called twin"), "{text}");
    }
}

/// Goal: no operator removes a seed that another host answers now.
#[test]
fn a_seed_in_use_is_not_removed() {
    let old = Running::start("old", &[]);
    let seed = old.addr();
    let one = Running::start("one", &["--seed", &seed]);
    assert_eq!(one.next_event()["event"], "up");
    assert_eq!(outcome(&["leave", "--socket", &old.socket()]).0, 0);
    let _new = Running::start("new", &["--bind", &seed, "--seed", &one.addr()]);
    while one.next_event()["name"] != "new" {}
    let (code, said, why) = outcome(&["forget", "old", "--socket", &one.socket()]);
    assert!(code == 0 && !said.contains("seed"), "{said} {why}");
}

/// Goal: an operator can tell a dead member from the living one that has its name.
///
/// Method: kill an agent, and start another one with its name at another address.
#[test]
fn a_dead_member_and_its_namesake_are_told_apart() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let old = Running::start("twin", &["--seed", &seed]);
    let id = one.next_event()["id"].as_str().expect("an id").to_owned();
    let (old_addr, old_dir) = (old.addr(), old.dir.path().to_owned());
    drop(old);
    let until = |event: &str| loop {
        let next = one.next_event(); // there are also events about the majority
        if next["event"] == event {
            break next;
        }
    };
    until("down");
    let new = Running::start("twin", &["--seed", &seed]);
    until("up");
    assert!(!old_dir.exists());
    let digits = id.get(..8).expect("32 digits");
    let ask = |args: &[&str]| outcome(&[args, &["--socket", &one.socket()]].concat());
    let (_, table, _) = ask(&["members"]);
    assert!(table.contains(&format!("twin ({digits})")), "{table}");
    let (code, text, _) = ask(&["status", "twin"]);
    assert!(code == 0 && text.contains(&format!("phi status {digits}")), "{code} {text}");
    let (code, text, _) = ask(&["status", digits]);
    assert!(code == 4 && text.contains(&format!("phi forget {digits}")), "{code} {text}");
    let _other = Running::start("other", &["--bind", &old_addr, "--seed", &seed]);
    until("up");
    let (code, text, _) = ask(&["status", digits]);
    let expected = "the agent at its address is called other now";
    assert!(code == 4 && text.contains(expected) && !text.contains("systemctl"), "{code} {text}");
    let (code, said, why) = ask(&["forget", "twin", "--without-majority"]);
    assert_eq!(code, 0, "it means the dead one: {said} {why}");
    assert_eq!(until("forgotten")["id"], id.as_str());
    assert_eq!(outcome(&["leave", "--socket", &new.socket()]).0, 0);
    until("left");
    let mut next = Running::start("twin", &["--seed", &seed]);
    until("up");
    next.child.kill().expect("it runs");
    until("down");
    let (code, text, why) = ask(&["status", "twin"]);
    assert!(code == 4 && text.contains("DOWN"), "not the one that has left: {text} {why}");
    let (code, _, why) = ask(&["events", "nowhere"]);
    assert!(code == 1 && why.contains("no member has the name"), "{why}");
}

/// Goal: a wrong key is named as such, and not as a fault of the network.
#[test]
fn a_member_with_another_key_is_explained() {
    let dir = tempfile::tempdir().expect("a directory");
    let keys = ["a", "b"].map(|name| dir.path().join(name).display().to_string());
    for key_dir in &keys {
        assert_eq!(outcome(&["key", "new", "--keys", key_dir]).0, 0);
    }
    let one = Running::start("one", &["--keys", &keys[0]]);
    let two = Running::start("two", &["--keys", &keys[1], "--seed", &one.addr()]);
    let expected = format!(" of {}", two.addr());
    // Each question takes some milliseconds, and the next hello comes within a second.
    let mut answers = (0..10_000).map(|_| outcome(&["status", "--socket", &one.socket()]));
    let (code, text, _) = answers.find(|(_, text, _)| text.contains(&expected)).expect("in time");
    assert!(text.contains("compare `phi key`"), "{code} {text}");
    let (code, text, _) = outcome(&["status", "--socket", &two.socket()]);
    assert!(code == 3 && text.contains("has met no other member"), "{code} {text}");
}

/// Goal: no operator is told to mend the key of a host that has left.
#[test]
fn a_member_that_has_left_needs_no_key() {
    let dir = tempfile::tempdir().expect("a directory");
    let [old, both] = ["a", "b"].map(|name| dir.path().join(name));
    let new_key = |key_dir: &Path| {
        assert_eq!(outcome(&["key", "new", "--keys", &key_dir.display().to_string()]).0, 0);
    };
    new_key(&old);
    fs::create_dir(&both).expect("a folder");
    for file in fs::read_dir(&old).expect("a folder").flatten() {
        fs::copy(file.path(), both.join("0.key")).expect("a copy");
    }
    new_key(&both);
    let one = Running::start("one", &["--keys", &old.display().to_string()]);
    let seed = one.addr();
    let two = Running::start("two", &["--keys", &both.display().to_string(), "--seed", &seed]);
    while one.next_event()["event"] != "up" {}
    let mut answers = (0..10_000).map(|_| outcome(&["status", "--socket", &one.socket()]));
    assert!(answers.any(|(_, text, _)| text.contains("lacks the newest key")), "in time");
    assert_eq!(outcome(&["leave", "--socket", &two.socket()]).0, 0);
    while one.next_event()["event"] != "left" {}
    let (code, text, _) = outcome(&["status", "--socket", &one.socket()]);
    assert!(code == 0 && text.contains("1 left"), "{code} {text}");
}

/// Goal: no output contains characters that a reader could not see, even if another host chose
/// them. Programs still get the original text.
///
/// Method: such characters in a label, and in a path that the log contains.
#[test]
fn hidden_characters_are_escaped_in_every_output() {
    const HIDDEN: [char; 2] = ['\u{202e}', '\u{200b}'];
    const NOTE: &str = "\u{202e}gpj.\u{200b}";
    let dir = tempfile::tempdir().expect("a directory");
    let socket = dir.path().join("\u{202e}.sock").display().to_string();
    let one = Running::start("one", &["--socket", &socket]);
    let line = one.logged(&["Listening", "\\u202e.sock"]);
    assert!(!line.contains(HIDDEN), "{line}");
    let seed = line.split("addr=").nth(1).and_then(|rest| rest.split(' ').next());
    let label = format!("note={NOTE}");
    let _two = Running::start("two", &["--seed", seed.expect("an address"), "--label", &label]);
    assert_eq!(one.next_event()["event"], "up");
    let (_, json, _) = outcome(&["members", "--json", "--socket", &socket]);
    let members: serde_json::Value = serde_json::from_str(&json).expect("JSON");
    assert_eq!(members["members"][1]["labels"]["note"], NOTE);
    let (_, table, _) = outcome(&["members", "--socket", &socket]);
    let mut stream = UnixStream::connect(&socket).expect("it is served");
    stream.write_all(b"GET /v1/members HTTP/1.1\r\nhost: x\r\n\r\n").expect("it reads");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("text");
    for output in [json, table, response] {
        assert!(!output.contains(HIDDEN) && output.contains("202e"), "{output}");
    }
}

/// Method: kill one of three agents, and ask another one about it, as an operator would.
#[test]
fn a_dead_member_is_explained() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let _two = Running::start("two", &["--seed", &seed]);
    let mut three = Running::start("three", &["--seed", &seed, "--label", "role=db"]);
    let socket = one.socket();
    let ask = |args: &[&str]| outcome(&[args, &["--socket", &socket]].concat());
    let next = || std::iter::repeat_with(|| one.next_event());
    assert!(next().filter(|event| event["event"] == "up").nth(1).is_some());
    let (code, text, _) = ask(&["status"]);
    assert!(code == 0 && text.contains("3 up, seen by one"), "{text}");
    three.child.kill().expect("it runs");
    let down = next().find(|event| event["event"] == "down").expect("it is noticed");
    for field in ["time", "reason", "accused_by", "observers", "confirmed", "labels", "silent_s"] {
        assert!(!down[field].is_null(), "{field}: {down}");
    }
    one.logged(&["WARN", "Member is down", "three"]);

    let bare = program(&[]).env("PHI_SOCKET", &socket).output().expect("it runs");
    let text = String::from_utf8(bare.stdout).expect("text");
    assert!(text.starts_with("three  DOWN since "), "`phi` alone: {text}");
    assert_eq!(bare.status.code(), Some(4));
    let (code, text, _) = ask(&["status", "three"]);
    let (why, advice, line) = if HAS_REFUSALS {
        (
            "the host is up, but the agent has stopped",
            "Do    ssh three systemctl status phi",
            "  DOWN  port refused",
        )
    } else {
        (
            "hangs or has stopped, or its UDP is blocked",
            "Do    ssh three phi: ",
            "  DOWN  the host answers",
        )
    };
    let (words, more) = (["three  DOWN since ", "role=db", why], ["last heartbeat", advice]);
    assert!(code == 4 && words.iter().chain(&more).all(|word| text.contains(word)), "{text}");
    assert!(text.find("last heartbeat") < text.find(line), "{text}");
    check_lists(ask);
}

/// Returns whether a character stands before column `end`.
fn has_ink(row: &str, end: usize) -> bool {
    row.chars().nth(end - 1).is_some_and(|character| character != ' ')
}

/// Checks the lists of three agents. The one called `three` is dead.
fn check_lists(ask: impl Fn(&[&str]) -> (i32, String, String)) {
    let (code, text, _) = ask(&["members"]);
    assert!(code == 0 && text.lines().nth(1).expect("a row").contains("three"), "{text}");
    assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
    let (_, text, _) = ask(&["members", "--wide"]);
    let header = text.lines().next().expect("a header");
    let (before, _) = header.split_once(" RUNS").expect("a column");
    let end = before.chars().count() + " RUNS".len();
    let runs: Vec<bool> = text.lines().skip(1).take(3).map(|row| has_ink(row, end)).collect();
    assert_eq!(runs, [false, true, true], "three is dead: {text}");
    let (_, text, _) = ask(&["members", "--down", "--label", "role=db"]);
    // Until the agents have run for some seconds, a note follows.
    assert_eq!(text.lines().take_while(|line| !line.is_empty()).count(), 2, "{text}");
    let (_, text, _) = ask(&["members", "--format", "hosts"]);
    assert_eq!(text, "127.0.0.1\tone\n127.0.0.1\tthree\n127.0.0.1\ttwo\n");
    let (_, text, _) = ask(&["members", "--format", "prometheus"]);
    assert!(text.contains("phi_member_down{member=\"three\""), "{text}");
    let (_, text, _) = ask(&["events", "--since", "0s"]);
    assert!(text.ends_with(":\nnone\n"), "{text}");
    let (code, text, _) = ask(&["events", "--since", "1h", "three"]);
    assert!(code == 0 && text.starts_with("Events since ") && text.contains("DOWN"), "{text}");
    assert!(!text.contains("two  "), "{text}");
}

/// Method: stop the processes of all other agents. Then stop the agent itself.
#[test]
fn a_host_that_is_cut_off_or_hangs_says_so() {
    let quick = ["--tolerate-pause", "400ms"];
    let one = Running::start("one", &quick);
    let seed = one.addr();
    let others = ["two", "three"]
        .map(|name| Running::start(name, &[&quick[..], &["--seed", &seed]].concat()));
    let next = || std::iter::repeat_with(|| one.next_event());
    assert_eq!(next().filter(|event| event["event"] == "up").take(2).count(), 2);
    for other in &others {
        send(&other.child, Signal::SIGSTOP);
    }
    assert!(next().any(|event| event["event"] == "cut-off"));
    let socket = one.socket();
    let (code, text, _) = outcome(&["status", "--socket", &socket]);
    assert!(code == 3 && text.starts_with("one  CUT OFF since "), "{text}");
    let (code, text, _) = outcome(&["members", "--socket", &socket]);
    assert!(code == 3 && text.starts_with("CUT OFF for ") && text.contains("before"), "{text}");
    send(&one.child, Signal::SIGSTOP);
    let (code, _, why) = outcome(&["status", "--socket", &socket]);
    assert!(code == 69 && why.contains("did not respond"), "{why}");
}

/// Method: other users run a copy of the program. Only root can start it for them.
#[test]
#[ignore = "needs root"]
fn as_root_other_users_get_exit_code_77() {
    const OTHER: u32 = 65_534;
    let one = Running::start("one", &[]);
    one.addr();
    let (copy, socket) = (one.dir.path().join("phi"), one.socket());
    fs::set_permissions(one.dir.path(), fs::Permissions::from_mode(0o755)).expect("its own");
    // If this process wrote the copy, the children of other tests could hold it open for a moment.
    let installed = Command::new("install")
        .args([env!("CARGO_BIN_EXE_phi").as_ref(), copy.as_os_str()])
        .status();
    assert!(installed.expect("a part of Debian").success());
    let run = |command: &str, group: u32| {
        let mut program = Command::new(&copy);
        program.args([command, "--socket", &socket]).uid(OTHER).gid(group);
        let Output { status, stderr, .. } = program.output().expect("it runs");
        (status.code(), String::from_utf8(stderr).expect("text"))
    };
    for command in ["status", "members", "events", "watch", "leave"] {
        let (code, why) = run(command, OTHER);
        assert!(code == Some(77) && why.contains("user 65534 has no access"), "{command}: {why}");
    }
    // The group of the socket may ask, but not give orders.
    assert_eq!(run("members", 0).0, Some(0));
    let (code, why) = run("leave", 0);
    assert!(code == Some(77) && why.contains("may not control"), "{why}");
}

/// Goal: `phi` helps on a host without an agent, also if there was one before.
#[test]
fn the_next_steps_are_shown_without_an_agent() {
    let ask = |dir: &Path| {
        let mut bare = program(&[]);
        bare.env("PHI_SOCKET", "/nonexistent/phi.sock").env("STATE_DIRECTORY", dir);
        let bare = bare.output().expect("it runs");
        let why = String::from_utf8(bare.stderr).expect("text");
        assert!(bare.status.code() == Some(69) && why.contains("no agent"), "{why}");
        why
    };
    let why = ask(tempfile::tempdir().expect("a directory").path());
    assert!(["1  ", "2  ", "3  "].iter().all(|step| why.contains(step)), "{why}");
    for (back, expected) in [(None, "left the cluster for good at "), (Some("5m"), "see why")] {
        let mut agent = Running::start("one", &[]);
        agent.logged(&["Listening"]);
        let socket = agent.socket();
        let mut leave = vec!["leave", "--socket", &socket];
        leave.extend(back.iter().flat_map(|time| ["--back-within", time]));
        assert_eq!(outcome(&leave).0, 0);
        assert!(agent.child.wait().expect("it ends").success());
        let why = ask(agent.dir.path());
        assert!(why.contains("systemctl start phi") && why.contains(expected), "{why}");
    }
    let (code, help, _) = outcome(&["--help"]);
    assert!(code == 0 && help.contains("phi status db3"), "{help}");
    assert!(help.contains("simulate") && help.contains("trace"), "{help}");
}

/// Goal: without an agent, client commands print one clear line, and end with exit code 69.
#[test]
fn a_missing_agent_is_exit_code_69() {
    for command in [&["members"][..], &["watch"], &["events"], &["leave"]] {
        let (code, out, why) = outcome(&[command, &["--socket", "/nonexistent/phi.sock"]].concat());
        assert_eq!((code, out.as_str(), why.lines().count()), (69, "", 1), "{why}");
        assert!(why.contains("/nonexistent/phi.sock") && why.contains("phi run"), "{why}");
    }
}

/// Goal: an unknown flag or an illegal value is exit code 2, and the message names it.
#[test]
fn wrong_usage_is_exit_code_2() {
    for (args, word) in [
        (&["run", "--bnd", "x"][..], "--bnd"),
        (&["run", "--bind", "10.0.0.0/40"], "10.0.0.0/40"),
        (&["run", "--seed", "a:b"], "HOST:PORT"),
        (&["run", "--interval", "soon"], "soon"),
        (&["run", "--threshold", "0"], "1000000"),
        (&["run", "--name", "two words"], "ASCII"),
        (&["run", "--events", "file"], "file"),
        (&["run", "--label", "rack"], "rack=a"),
        (&["run", "--profile", "moon"], "moon"),
        (&["run", "--observers", "some"], "--observers"),
        (&["leave", "--back-within", "0s"], "above 0"),
        (&["leave", "--back-within", "25h"], "at most 1day"),
        (&["status", ""], "value is required"),
        (&["members", "--format", "xml"], "prometheus"),
        (&["demo", "--interval", "5s"], "50ms to 1s"),
        (&["fly"], "fly"),
    ] {
        let (code, _, why) = outcome(args);
        assert!(code == 2 && why.contains(word), "{args:?}: {code} {why}");
    }
}

/// Method: a config file, with variables and flags that take precedence, as text and as JSON.
#[test]
fn check_config_prints_values_and_origins() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("phi.toml");
    let path = file.display().to_string();
    fs::write(&file, "interval = \"2s\"\nthreshold = 5\n").expect("writable");
    let mut command = program(&["check-config", &path, "--interval", "3s"]);
    let out = command.env("PHI_INTERVAL", "4s").env("PHI_THRESHOLD", "6").output().expect("runs");
    let text = String::from_utf8(out.stdout).expect("text");
    assert!(text.contains("interval = \"3s\"") && text.contains("threshold = 6"), "{text}");
    let origin = |key: &str| {
        let line = text.lines().find(|line| line.starts_with(key)).expect("it is listed");
        line.rsplit("# ").next().expect("an origin").to_owned()
    };
    assert_eq!(
        [origin("interval"), origin("threshold"), origin("model")],
        ["--interval", "PHI_THRESHOLD", "default"]
    );
    assert!(text.contains("accused after 9s 750ms"), "{text}");
    let printed = dir.path().join("printed.toml");
    fs::write(&printed, &text).expect("writable");
    let (code, reread, why) = outcome(&["check-config", &printed.display().to_string()]);
    assert!(
        code == 0 && reread.contains("interval = \"3s\""),
        "the output is a settings file: {why}"
    );
    let (code, again, _) = outcome(&["check-config", &path, "--json", "--profile", "wan"]);
    let json: serde_json::Value = serde_json::from_str(&again).expect("JSON");
    assert_eq!((code, &json["interval"]["from"]), (0, &format!("{path}:1:1").into()));
    assert_eq!(json["profile"], serde_json::json!({ "value": "wan", "from": "--profile" }));
    assert!(text.contains("# tolerate-pause: 2 intervals"), "{text}");
}

/// Goal: an invalid config file is exit code 78, and the message names the place.
#[test]
fn invalid_config_files_are_exit_code_78() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("phi.toml");
    let path = file.display().to_string();
    for (content, words) in [
        ("treshold = 5", &[":1:1: ", "threshold"][..]),
        ("\ninterval = 5", &[":2:12: "]),
        ("interval = '1ms'", &["interval", "10ms"]),
        ("bind = '0.0.0.0:1'", &["insecure-plaintext"]),
        (
            "name = 'a'\ntolerate-pause = '1s'\ninterval = '2s'",
            &[":2:1: tolerate-pause and interval", ":3:1", "1s 500ms or more"],
        ),
        ("interval = '0s'", &[":1:1: ", "interval", "10ms to 1h"]),
        ("observers = 5", &[":1:1: observers", "even"]),
        ("observers = 0", &[":1:1: observers", "even"]),
        ("observers = 8\n members-max = 4", &[":1:1: observers and members-max", ":2:2"]),
        ("labels = { rack = \"a\\u001b[2J\" }", &[":1:1: labels", "control characters"]),
        ("[label]\nrack = 'a'", &[":1:2: ", "did you mean `labels`?"]),
    ] {
        fs::write(&file, content).expect("writable");
        let (code, _, why) = outcome(&["check-config", &path]);
        assert!(code == 78 && words.iter().all(|word| why.contains(word)), "{content}: {why}");
        let (code, _, _) = outcome(&["run", "--config", &path]);
        assert_eq!(code, 78);
    }
    let (code, _, why) = outcome(&["check-config", "/nonexistent.toml"]);
    assert!(code == 78 && why.contains("/nonexistent.toml"), "{why}");
}

/// Goal: flags and variables that contradict each other are exit code 78, and the message names
/// them.
#[test]
fn contradictory_settings_are_exit_code_78() {
    for (flags, variable, words) in [
        (
            &["--interval", "4s"][..],
            ("PHI_TOLERATE_PAUSE", "2s"),
            ["--interval", "PHI_TOLERATE_PAUSE"],
        ),
        (
            &["--threshold", "3"],
            ("PHI_FALSE_ALARMS_PER_DAY", "1"),
            ["--threshold", "PHI_FALSE_ALARMS_PER_DAY"],
        ),
        (&["--observers", "3"], ("PHI_NAME", "a"), ["observers", "--observers"]),
    ] {
        let out =
            program(&[&["check-config"], flags].concat()).env(variable.0, variable.1).output();
        let out = out.expect("runs");
        let why = String::from_utf8(out.stderr).expect("text");
        assert!(words.iter().all(|word| why.contains(word)), "{why}");
        assert_eq!(out.status.code(), Some(78));
    }
    let out = program(&["check-config"]).env("PHI_THRESHOLD", "0").output().expect("runs");
    let why = String::from_utf8(out.stderr).expect("text");
    assert!(out.status.code() == Some(78) && why.contains("PHI_THRESHOLD"), "{why}");
}

/// Goal: an empty variable counts as not set, and a misspelt one is reported.
#[test]
fn empty_and_misspelt_variables_are_harmless() {
    let mut command = program(&["members"]);
    let out = command.env("PHI_SOCKET", "").env_remove("XDG_RUNTIME_DIR").output().expect("runs");
    assert_eq!(out.status.code(), Some(69), "it uses the default socket: {out:?}");
    let mut command = program(&["check-config"]);
    // This host may have settings of its own.
    let config = if Path::new("/etc/phi/phi.toml").exists() { "/dev/null" } else { "" };
    let out = command.env("PHI_CONFIG", config).env("PHI_INTERVALL", "2s").output().expect("runs");
    assert!(out.status.success(), "{out:?}");
    let [said, warned] =
        [out.stdout, out.stderr].map(|text| String::from_utf8(text).expect("text"));
    assert!(said.contains("interval = \"1s\"") && warned.contains("PHI_INTERVALL"), "{said}");
}

/// Goal: the name of another member does not become an option, or redirect `localhost`.
#[test]
fn names_of_members_stay_text() {
    let one = Running::start("DB2.example.com", &[]);
    let (seed, socket) = (one.addr(), one.socket());
    let ask = |args: &[&str]| outcome(&[&[args[0], "--socket", &socket], &args[1..]].concat());
    let _local = Running::start("localhost", &["--seed", &seed]);
    assert_eq!(one.next_event()["event"], "up");
    let mut dash = Running::start("-V", &["--seed", &seed]);
    dash.logged(&["WARN", "`-V` cannot serve"]);
    while one.next_event()["name"] != "-V" {}
    assert_eq!(ask(&["members", "--format", "hosts"]).1, "127.0.0.1\tDB2.example.com\n");
    for name in ["db2", "db2.EXAMPLE.com"] {
        let (code, _, why) = ask(&["status", name]);
        assert!(code == 1 && why.contains("try \"DB2.example.com\""), "{why}");
    }
    dash.child.kill().expect("it runs");
    while one.next_event()["event"] != "down" {}
    let (_, text, _) = ask(&["status", "--", "-V"]);
    assert!(text.contains("ssh 127.0.0.1 ") && !text.contains("forget -V"), "{text}");
}

#[test]
#[cfg(feature = "sim")]
fn doubtful_input_gets_a_warning_and_succeeds() {
    let (code, _, why) = outcome(&["check-config", "--label", "a=b,c=d"]);
    assert!(code == 0 && why.contains("repeat --label"), "{why}");
    let file = tempfile::NamedTempFile::new().expect("a file");
    let fault = "[[fault]]\nat = '2m'\nfault = 'pause'\nnodes = [1]";
    fs::write(&file, format!("title = 't'\nnodes = 4\nduration = '1m'\n{fault}")).expect("free");
    let (code, _, why) = outcome(&["simulate", "--scenario", &file.path().display().to_string()]);
    assert!(code == 0 && why.contains("2m never happens: it is after the duration"), "{why}");
}

/// Goal: all hosts can share one config file.
///
/// Method: `bind` names a network, and the name of an interface.
#[test]
fn the_address_to_listen_on_can_be_a_network() {
    for place in ["127.0.0.0/8:0", "lo:0"] {
        let one = Running::start("one", &["--bind", place]);
        assert!(one.addr().starts_with("127.0.0.1:"), "{place}");
    }
    let (code, said, _) = outcome(&["check-config", "--bind", "lo"]);
    assert!(code == 0 && said.contains("listens on 127.0.0.1:16180"), "{said}");
    let (code, _, why) = outcome(&["check-config", "--bind", "nowhere"]);
    assert!(code == 78 && why.contains("nowhere"), "{code} {why}");
}

/// Goal: a seed that does not answer is named, with the reason, once.
#[test]
fn a_seed_that_does_not_answer_is_named() {
    let one = Running::start("one", &["--seed", "127.0.0.1:1", "--seed", "no-host.invalid"]);
    one.logged(&["no-host.invalid", "cannot be resolved"]);
    let problem = if HAS_REFUSALS { "refused the port" } else { "host or agent is down" };
    one.logged(&["127.0.0.1:1", problem]); // after several attempts
    let (_, text, _) = outcome(&["status", "--socket", &one.socket()]);
    // A silent seed is named too, because it may have another key.
    assert!(text.contains("the seed 127.0.0.1:1 does not answer"), "{text}");
}

/// Goal: an agent that can open no more files still sends heartbeats, and answers again later.
///
/// Method: allow it no more files than it has, and open connections until it accepts none.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs procfs")]
fn a_lack_of_file_descriptors_does_not_stop_the_heartbeats() {
    let one = Running::start("one", &[]);
    let two = Running::start("two", &["--seed", &one.addr()]);
    assert_eq!(one.next_event()["event"], "up");
    let files = fs::read_dir(format!("/proc/{}/fd", two.child.id())).expect("it runs").count();
    let limit = format!("--nofile={}", files + 2);
    let process = two.child.id().to_string();
    let limited = Command::new("prlimit").args(["--pid", &process, &limit]).status();
    assert!(limited.expect("a part of Debian").success());
    let clients: Vec<UnixStream> =
        (0..20).map(|_| UnixStream::connect(two.socket()).expect("room in the queue")).collect();
    two.logged(&["Cannot accept API clients"]);
    let out = one.dir.path().join("trace").display().to_string();
    let record = ["trace", "two", "--count", "10", "--socket", &one.socket(), "--out", &out];
    assert_eq!(outcome(&record).0, 0, "heartbeats must arrive");
    drop(clients);
    // On a busy machine, the agent needs some time to close the other connections.
    let mut answers = (0..10).map(|_| outcome(&["members", "--socket", &two.socket()]));
    assert!(answers.any(|(code, ..)| code == 0), "it must answer again");
    assert!(one.events.try_recv().is_err(), "there is no further event");
}

/// Method: an agent gets SIGHUP after its config file names a seed and another log level. It must
/// join that seed and log less, and say that the interval needs a restart. A broken file changes
/// nothing.
#[test]
fn a_hangup_reads_the_settings_again() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("phi.toml");
    fs::write(&file, "observers = 2").expect("writable");
    let path = file.display().to_string();
    let two = Running::start("two", &["--config", &path]);
    two.addr();
    fs::write(&file, "observers = ").expect("writable");
    send(&two.child, Signal::SIGHUP);
    two.logged(&["settings are invalid", &path]);
    fs::write(&file, format!("observers = 4\nseeds = ['{seed}']\nlog = 'warn'")).expect("writable");
    send(&two.child, Signal::SIGHUP);
    two.logged(&["Restart the agent to change observers"]);
    assert_eq!(one.next_event()["name"], "two");
}

/// Method: give the socket to a group of this host, and to a group that does not exist.
#[test]
fn a_group_can_get_access_to_the_socket() {
    let group = Group::from_gid(getgid()).expect("readable").expect("this process has a group");
    let one = Running::start("one", &["--socket-group", &group.name]);
    one.addr();
    assert_eq!(fs::metadata(one.socket()).expect("there").gid(), group.gid.as_raw());
    let dir = tempfile::tempdir().expect("a directory");
    let mut lost = agent("lost", dir.path());
    let out = lost.args(["--socket-group", "no-such-group"]).output().expect("it runs");
    let why = String::from_utf8(out.stderr).expect("text");
    assert!(out.status.code() == Some(78) && why.contains("no-such-group"), "{why}");
}

/// Goal: in containers, in CI and after `su`, no flags are needed. The agent and the client
/// commands use the same socket.
///
/// Method: `PATH` is the only variable.
#[test]
fn an_almost_empty_environment_is_enough() {
    let bare = |args: &[&str]| {
        let path = std::env::var_os("PATH").unwrap_or_default();
        program(args).env_clear().env("PATH", path).output().expect("it runs")
    };
    let settings = bare(&["check-config", "--json"]);
    assert!(settings.status.success(), "{settings:?}");
    let settings: serde_json::Value = serde_json::from_slice(&settings.stdout).expect("JSON");
    let socket = settings["socket"]["value"].as_str().expect("a path");
    assert!(settings["state-dir"]["value"].is_string(), "{settings}");
    let members = bare(&["members"]);
    let why = String::from_utf8(members.stderr).expect("text");
    assert!(members.status.code() == Some(69) && why.contains(socket), "{why}");
}

/// Goal: a service of systemd needs no settings for its files.
#[test]
fn a_service_uses_the_directories_of_systemd() {
    let mut command = program(&["check-config", "--json"]);
    command.env("STATE_DIRECTORY", "/var/lib/x").env("RUNTIME_DIRECTORY", "/run/x");
    let settings = command.output().expect("it runs").stdout;
    let settings: serde_json::Value = serde_json::from_slice(&settings).expect("JSON");
    assert_eq!(settings["state-dir"]["value"], "/var/lib/x");
    assert_eq!(settings["socket"]["value"], "/run/x/phi.sock");
}

/// Method: an unknown log level for the whole program, and for a part of it.
#[test]
fn an_unknown_log_level_is_an_error() {
    for level in ["inof", "info,phi_agent::proto=loud"] {
        let out = program(&["run", "--log", level]).output().expect("runs");
        let why = String::from_utf8(out.stderr).expect("text");
        assert!(why.contains("unknown level") && why.contains("use off, error"), "{why}");
        assert_eq!(out.status.code(), Some(2));
    }
}

/// Method: a second agent gets the port, the state directory or the socket of the first one.
#[test]
fn agents_cannot_share_resources() {
    let one = Running::start("one", &[]);
    let addr = one.addr();
    let dir = tempfile::tempdir().expect("a directory");
    let (state, socket) = (dir.path().join("s").display().to_string(), dir.path().join("x.sock"));
    let socket = socket.display().to_string();
    let run = |bind: &str, state: &str, socket: &str| {
        outcome(&["run", "--bind", bind, "--state-dir", state, "--socket", socket])
    };
    let (code, _, why) = run(&addr, &state, &socket);
    assert!(code == 1 && why.contains("another process has this port"), "{why}");
    let (code, _, why) = run("127.0.0.1:0", &one.dir.path().display().to_string(), &socket);
    assert!(code == 1 && why.contains("in use by another agent"), "{why}");
    let (code, _, why) = run("127.0.0.1:0", &state, &one.socket());
    assert!(code == 1 && why.contains(&format!("process {}", one.child.id())), "{why}");
    let file = format!("{}/file", dir.path().display());
    fs::write(&file, "").expect("writable");
    let (code, _, why) = run("127.0.0.1:0", &format!("{file}/below"), &socket);
    assert!(code == 1 && why.contains("--state-dir"), "{why}");
    let seeded = ["run", "--seed", "10.0.0.1", "--state-dir", &state, "--socket", &socket];
    let (code, _, why) = outcome(&seeded);
    assert!(code == 78 && why.contains("10.0.0.1:16180 is on another host"), "{why}");
    let (code, _, why) = run("0.0.0.0:0", &state, &socket);
    assert!(code == 78 && why.contains("--insecure-plaintext"), "{why}");
}

/// Goal: with a damaged state file, the agent starts as a new member. It logs that, and keeps the
/// file.
#[test]
fn a_damaged_state_file_is_kept() {
    let dir = tempfile::tempdir().expect("a directory");
    fs::write(dir.path().join("state.json"), "{\"version\":1,").expect("writable");
    let one = Running::start("one", &["--state-dir", &dir.path().display().to_string()]);
    one.logged(&["damaged", "new member"]);
    assert!(dir.path().join("state.json.damaged-1").exists());
}

/// Goal: the majority rests on the saved member list, so its loss is logged.
#[test]
fn a_damaged_member_list_is_logged() {
    for damage in [&b""[..], b"\xff\xfe", b"0123456789abcdef\n1.0\n"] {
        let dir = tempfile::tempdir().expect("a directory");
        fs::write(dir.path().join("members"), damage).expect("writable");
        Running::start_in(dir, "one", &[]).logged(&["member list is damaged"]);
    }
}

/// Goal: an agent whose disk is full says so when it is asked.
#[test]
fn a_full_disk_is_reported() {
    let dir = tempfile::tempdir().expect("a directory");
    fs::create_dir(dir.path().join("state.new")).expect("an obstacle");
    let one = Running::start_in(dir, "one", &[]);
    let _addr = one.addr();
    let says_so = || {
        let (_, text, _) = outcome(&["status", "--socket", &one.socket()]);
        text.contains("cannot save what it knows")
    };
    assert!(std::iter::repeat_with(says_so).take(100).any(|said| said), "it never says so");
}

/// Goal: a log filter reaches a module of the library under its released name.
#[test]
fn log_filters_name_the_library_as_phi_agent() {
    let filter = "off,phi_agent::cli=info,phi_agent::driver::outputs=info";
    let one = Running::start("one", &["--log", filter]);
    let _two = Running::start("two", &["--seed", &one.addr()]);
    one.logged(&["Member changed", "two"]);
}

/// Goal: a signal ends an agent that hangs during its start, and the log says why.
///
/// Method: a file of the state directory is a named pipe. Opening it blocks, as on a disk that does
/// not respond, because no process opens the other end. The agent has made its socket before it
/// locks the directory.
#[test]
fn a_signal_ends_a_hanging_start() {
    for (file, signal) in [("state.json", Signal::SIGTERM), ("members", Signal::SIGINT)] {
        let dir = tempfile::tempdir().expect("a directory");
        mkfifo(&dir.path().join(file), Mode::S_IRWXU).expect("Linux");
        let state_dir = dir.path().display().to_string();
        let mut one = Running::start("one", &["--state-dir", &state_dir]);
        let socket = one.socket();
        while !dir.path().join("lock").exists() {
            assert!(one.child.try_wait().expect("a child").is_none(), "it ended early");
            thread::yield_now();
        }
        send(&one.child, signal);
        one.logged(&[signal.as_str(), "before the agent had started", &state_dir]);
        assert!(one.child.wait().expect("it ends").success());
        assert!(!Path::new(&socket).exists(), "its socket goes with it");
    }
}

/// Goal: if the reader of the events is gone, the agent continues, and leaves on SIGTERM.
#[test]
fn a_closed_standard_output_does_not_stop_the_agent() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let dir = tempfile::tempdir().expect("a directory");
    let mut deaf = agent("deaf", dir.path())
        .args(["--seed", &seed, "--interval", "100ms", "--events", "-"])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("it starts");
    drop(deaf.stdout.take());
    let log = lines_of(deaf.stderr.take().expect("piped"));
    assert_eq!(one.next_event()["event"], "up");
    let closed = std::iter::from_fn(|| log.recv_timeout(LIMIT).ok());
    assert!(closed.into_iter().any(|line| line.contains("Standard output is closed")));
    send(&deaf, Signal::SIGTERM);
    assert_eq!(one.next_event()["event"], "away");
    assert!(deaf.wait().expect("it ends").success());
}

/// Goal: if the reader of the log stops reading, the agent continues, and leaves on SIGTERM.
///
/// Method: standard error is a full pipe.
#[test]
fn a_full_standard_error_does_not_block_the_agent() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let dir = tempfile::tempdir().expect("a directory");
    let (reader, mut writer) = std::io::pipe().expect("a pipe");
    writer.write_all(&vec![b'x'; 1 << 16]).expect("the pipe holds 64 KiB");
    let mut mute = agent("mute", dir.path())
        .args(["--seed", &seed])
        .stdout(Stdio::null())
        .stderr(writer)
        .spawn()
        .expect("it starts");
    assert_eq!(one.next_event()["event"], "up");
    send(&mute, Signal::SIGTERM);
    assert_eq!(one.next_event()["event"], "away");
    assert!(mute.wait().expect("it ends").success());
    drop(reader);
}

/// Goal: the demo ends by itself, all agents notice the kill, and no file is left.
#[test]
fn the_demo_ends_and_cleans_up() {
    let dir = tempfile::tempdir().expect("a directory");
    let out = program(&["demo", "--json", "--interval", "250ms"])
        .env("TMPDIR", dir.path())
        .output()
        .expect("it runs");
    let sum: serde_json::Value = serde_json::from_slice(&out.stdout).expect("one document");
    assert!(out.status.success(), "{sum}");
    assert_eq!(
        (&sum["killed"]["observers"], &sum["restarted"]["seen_up_by"]),
        (&4.into(), &4.into())
    );
    for figure in ["first_s", "median_s", "last_s"] {
        assert!(sum["killed"][figure].is_number(), "{sum}");
    }
    let silent = &sum["silent_host"];
    assert_eq!((&silent["down_by"], &silent["seen_up_by"]), (&4.into(), &4.into()));
    assert!(sum["paused"]["down_by"].is_u64() && sum["false_alarms"].is_u64(), "{sum}");
    assert_eq!(fs::read_dir(dir.path()).expect("there").count(), 0, "no file is left");
}

/// Goal: the story fits a screen. It begins with a silent agent, whose φ rises until the verdict.
#[test]
fn the_demo_fits_a_screen_and_shows_phi_rising() {
    let out = program(&["demo"]).output().expect("it runs");
    let story = String::from_utf8(out.stdout).expect("text");
    assert!(out.status.success(), "{story}");
    assert!(story.lines().count() <= 24, "{story}");
    assert!(story.lines().all(|line| line.chars().count() <= 80), "{story}");

    let (before, after) = story.split_once("4 of 4 agents report it down (silent)").expect(&story);
    let readings = before.lines().filter_map(|line| line.split_once("φ = ")?.1.split_once(' '));
    let levels: Vec<f64> = readings.map(|(phi, _bar)| phi.parse().expect("a number")).collect();
    assert!(levels.first() < levels.last(), "{story}");
    assert!(before.contains("suspicion 0.0"), "{story}");
    assert!(!after.contains('φ'), "an agent that is down has no φ: {story}");
    let subjects = ["agent-4 crashes", "agent-2 stalls", "agent-3/web hangs", "False alarms"];
    let places = subjects.map(|subject| after.find(subject).expect(&story));
    assert!(places.is_sorted(), "{story}");
}

/// Method: Ctrl-C during the demo.
#[test]
fn an_interrupted_demo_cleans_up() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut demo = program(&["demo"])
        .env("TMPDIR", dir.path())
        .stdout(Stdio::piped())
        .spawn()
        .expect("it starts");
    let out = lines_of(demo.stdout.take().expect("piped"));
    let mut lines = std::iter::from_fn(|| out.recv_timeout(LIMIT).ok());
    assert!(lines.any(|line| line.contains("They met")), "the demo ended before the agents met");
    send(&demo, Signal::SIGINT);
    assert_eq!(demo.wait().expect("it ends").code(), Some(130));
    assert_eq!(fs::read_dir(dir.path()).expect("there").count(), 0, "no file is left");
}
