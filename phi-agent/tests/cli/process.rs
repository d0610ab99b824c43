//! Goal: the agent copes with signals, damaged files and a poor environment.

use super::*;
use crate::beat::host::until;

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

/// Goal: a log filter reaches a module of the library under the documented prefix.
#[test]
fn log_filters_name_the_library_as_phi_agent() {
    let filter = "off,phi_agent::cli=info,phi_agent::driver=info";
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

/// Starts a long trace of the member `two` into the file `out`.
fn start_trace(agent: &Running, out: &Path) -> std::process::Child {
    let mut trace = program(&["trace", "two", "--for", "1h", "--socket", &agent.socket(), "--out"]);
    trace.arg(out).spawn().expect("it runs")
}

/// Waits until the trace in the file `out` has `more` heartbeats than it has now.
fn await_heartbeats(out: &Path, more: usize) {
    let text = || fs::read_to_string(out).unwrap_or_default();
    let beats = || text().lines().filter(|line| !line.starts_with('#')).count();
    let wanted = beats() + more;
    until("the trace has more heartbeats", || beats() >= wanted);
}

/// Method: freeze a member until it is down, resume it, and freeze it again before the end.
#[test]
fn a_trace_goes_on_through_a_false_verdict_and_keeps_the_silence_at_its_end() {
    let one = Running::start("one", &[]);
    let two = Running::start("two", &["--seed", &one.addr()]);
    assert_eq!(one.next_event()["event"], "up");
    let out = one.dir.path().join("trace");
    let mut trace = start_trace(&one, &out);
    await_heartbeats(&out, 3);
    send(&two.child, Signal::SIGSTOP);
    one.until("down", "name");
    send(&two.child, Signal::SIGCONT);
    await_heartbeats(&out, 3);
    send(&two.child, Signal::SIGSTOP);
    one.until("down", "name");
    send(&trace, Signal::SIGINT);
    assert!(trace.wait().expect("it ends").success());
    send(&two.child, Signal::SIGCONT);
    let text = fs::read_to_string(&out).expect("it is kept");
    let last = text.lines().last().expect("a line");
    assert!(last.starts_with("# silence_at_end_ns: "), "{text}");
}

#[test]
fn a_trace_that_ends_before_its_time_is_an_error() {
    let one = Running::start("one", &[]);
    let two = Running::start("two", &["--seed", &one.addr()]);
    assert_eq!(one.next_event()["event"], "up");
    let out = one.dir.path().join("trace");
    let mut trace = start_trace(&one, &out);
    await_heartbeats(&out, 1);
    send(&two.child, Signal::SIGTERM);
    assert_eq!(trace.wait().expect("it ends").code(), Some(1));
    assert!(!fs::read_to_string(&out).expect("it is kept").contains("silence_at_end"));
}
