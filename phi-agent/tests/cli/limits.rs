//! Goal: an agent that is short of files or connections answers, or ends with an error.

use std::assert_matches;
use std::fs;
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::os::unix::net::{UnixDatagram, UnixStream};
use std::process::{Command, Stdio};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use super::hosts::is_in_namespace;
use super::{LIMIT, Running, agent, outcome, program};

const STATE: [(&str, &str); 2] = [
    ("state.json", include_str!("../released/4bf7314/state.json")),
    ("services.json", include_str!("../released/4bf7314/services.json")),
];

/// Returns a command that runs `inner` after `ulimit` with these `flags`.
fn with_ulimit(flags: &str, inner: &Command) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", &format!(r#"ulimit {flags} && exec "$0" "$@""#)]);
    command.arg(inner.get_program()).args(inner.get_args()).stdin(Stdio::null());
    for (name, value) in inner.get_envs() {
        match value {
            Some(value) => command.env(name, value),
            None => command.env_remove(name),
        };
    }
    command
}

/// Goal: a low soft limit, as on macOS, does not limit the agent. It needs more than 16 files.
#[test]
fn an_agent_raises_its_soft_limit_on_files() {
    let dir = tempfile::tempdir().expect("a directory");
    let one = Running::spawn(with_ulimit("-S -n 16", &agent("one", dir.path())), dir, &[]);
    one.addr();
    assert_eq!(one.member("one")["state"], "up");
}

/// Method: start it from the same state with each limit. One that starts must be the same member,
/// with its services. Any other one must not report that it is ready.
#[test]
fn with_any_limit_on_files_an_agent_works_or_fails_and_keeps_its_state() {
    let mut started = 0;
    for limit in 6..=32 {
        let dir = tempfile::tempdir().expect("a directory");
        for (name, text) in STATE {
            fs::write(dir.path().join(name), text).expect("writable");
        }
        let systemd = UnixDatagram::bind(dir.path().join("notify")).expect("free");
        let mut command = with_ulimit(&format!("-n {limit}"), &agent("one", dir.path()));
        command.env("NOTIFY_SOCKET", dir.path().join("notify"));
        let mut one = Running::spawn(command, dir, &[]);
        let log = std::iter::from_fn(|| one.log.recv_timeout(LIMIT).ok());
        let log = log.filter(|line| line.contains("Listening") || line.starts_with("phi: "));
        let last = log.take(1).collect::<String>();
        let has_started = last.contains("Listening");
        if has_started {
            started += 1;
            assert!(!one.dir.path().join("services.json.damaged").exists(), "{limit}");
            let (_, list, error) = outcome(&["services", "--socket", &one.socket()]);
            assert!(list.contains("backup"), "{limit}: {list}{error}");
            assert!(STATE[0].1.contains(one.member("one")["id"].as_str().expect("an id")));
            systemd.set_read_timeout(Some(LIMIT)).expect("legal");
        } else {
            assert!(last.contains("Too many open files"), "{limit}: {last}");
            // With the lowest limits, it cannot even read its settings.
            let code = one.child.wait().expect("it ends").code();
            assert_matches!(code, Some(1 | 78), "{limit}: {code:?}");
            let services = fs::read_to_string(one.dir.path().join(STATE[1].0));
            assert_eq!(services.expect("kept"), STATE[1].1);
            systemd.set_nonblocking(true).expect("legal");
        }
        assert_eq!(systemd.recv(&mut [0; 64]).is_ok(), has_started, "{limit}: READY=1");
    }
    assert!((1..25).contains(&started), "{started}");
}

/// Method: open 24 more idle connections than a listener has places, and then send a request. Only
/// the oldest 25 may be closed when the answer comes. A timeout would close the next one, too.
fn assert_idle_clients_yield<S: Read + Write>(connect: impl Fn() -> S, places: usize, path: &str) {
    let mut idle: Vec<S> = (0..places + 24).map(|_| connect()).collect();
    for half in idle.iter_mut().step_by(2) {
        let _closed_already = half.write_all(b"GET /");
    }
    let ask = |stream: &mut S| -> io::Result<String> {
        write!(stream, "GET {path} HTTP/1.1\r\nhost: localhost\r\n\r\n")?;
        io::read_to_string(stream)
    };
    assert!(ask(&mut connect()).expect("an answer").contains(" 200 "));
    let answer = ask(idle.get_mut(25).expect("opened")).expect("it is still open");
    assert!(answer.contains(" 200 "), "{answer}");
    let mut is_open =
        |place| ask(idle.get_mut(place).expect("opened")).is_ok_and(|it| !it.is_empty());
    assert!(!is_open(1), "the number of connections is bounded");
}

#[test]
fn idle_clients_do_not_delay_the_probes() {
    if is_in_namespace() {
        let one = Running::start("one", &["--metrics", "127.0.0.1:16181"]);
        one.addr();
        let connect = || TcpStream::connect("127.0.0.1:16181").expect("open");
        assert_idle_clients_yield(connect, 64, "/healthz");
    }
}

#[test]
fn idle_clients_do_not_lock_their_user_out_of_the_socket() {
    let one = Running::start("one", &[]);
    one.addr();
    assert_idle_clients_yield(|| UnixStream::connect(one.socket()).expect("open"), 32, "/v1/self");
}

/// Method: `phi web` starts with the limit on files that macOS gives it. This test needs more, too.
#[test]
fn idle_clients_do_not_delay_the_page() {
    let own = getrlimit(Resource::Nofile);
    let current = own.current.map(|soft| soft.max(1_024));
    setrlimit(Resource::Nofile, Rlimit { current, ..own }).expect("below the hard limit");
    let one = Running::start("one", &[]);
    one.addr();
    let mut command = with_ulimit("-S -n 256", &program(&["web", "--socket", &one.socket()]));
    let web = Running::of(&mut command, tempfile::tempdir().expect("a directory"));
    let url = web.events.recv_timeout(LIMIT).expect("its address");
    let (addr, path) = url.trim_start_matches("http://").split_once('/').expect("a path");
    assert_idle_clients_yield(|| TcpStream::connect(addr).expect("open"), 256, &format!("/{path}"));
}

/// Method: the host lacks the address of a service. Without descriptors, the agent cannot tell.
#[cfg(target_os = "linux")]
#[test]
fn an_agent_without_descriptors_gives_the_real_error() {
    use rustix::process::{Pid, prlimit};

    use super::declared::{ask, with_settings};

    if !is_in_namespace() {
        return;
    }
    let web = "[services.web]\nport = 80\naddress = '192.0.2.1'\nevery = '50ms'\n";
    let one = with_settings("one", web, &[]);
    one.logged(&["name=web", "does not have the address"]);
    // The next state comes with the message of its own time.
    assert_eq!(ask(&one, "beat web --back-within 3s").0, 0);
    let none = Rlimit { current: Some(3), maximum: Some(3) };
    prlimit(Some(Pid::from_child(&one.child)), Resource::Nofile, none).expect("its own child");
    one.logged(&["name=web", "the agent cannot check", "Too many open files"]);
}
