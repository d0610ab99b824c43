//! Goal: `phi web` listens where it is told to, keeps its checks there, and rests when unused.

use std::net::TcpStream;
use std::os::unix::net::UnixListener;

use super::*;

/// Method: a Linux host has all of 127.0.0.0/8, so 127.0.0.2 stands in for a container's address.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs 127.0.0.2")]
fn another_address_needs_bind_and_still_the_token_and_a_loopback_host() {
    let agent = Running::start("one", &[]);
    agent.addr();
    for (flags, expected) in
        [(&[][..], [None; 3]), (&["--bind", "127.0.0.2"], [Some(200), Some(403), Some(403)])]
    {
        let mut web = program(&["web", "--socket", &agent.socket()]);
        let mut web = web.args(flags).stdout(Stdio::piped()).spawn().expect("it starts");
        let url = lines_of(web.stdout.take().expect("piped")).recv_timeout(LIMIT).expect("a URL");
        let rest = url.strip_prefix("http://127.0.0.1:").expect("a loopback address");
        let (port, token) = rest.split_once('/').expect("a path");
        let status = |(host, path): (&str, &str)| {
            let mut stream = TcpStream::connect(format!("127.0.0.2:{port}")).ok()?;
            write!(stream, "GET /{path} HTTP/1.0\r\nHost: {host}\r\n\r\n").expect("it reads");
            std::io::read_to_string(stream).expect("text").split(' ').nth(1)?.parse::<u16>().ok()
        };
        let found = [("127.0.0.1", token), ("127.0.0.1", ""), ("127.0.0.2", token)].map(status);
        web.kill().expect("it runs");
        web.wait().expect("it ends");
        assert_eq!(found, expected, "{flags:?}");
    }
}

/// Method: `phi web` finds its agent through a link. Before and after a visit, a socket of this
/// test takes the place of that link.
#[test]
fn the_agent_is_asked_only_for_a_browser_whose_first_message_is_current() {
    let agent = Running::start("one", &[]);
    agent.addr();
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("phi.sock");
    let link = || std::os::unix::fs::symlink(agent.socket(), &path).expect("a free path");
    link();
    let web = Running::of(program(&["web", "--socket"]).arg(&path), dir);
    let url = web.events.recv_timeout(LIMIT).expect("a URL");
    let (addr, token) = url.trim_start_matches("http://").split_once('/').expect("a path");
    let is_quiet = || {
        fs::remove_file(&path).expect("the link");
        let listener = UnixListener::bind(&path).expect("a free path");
        listener.set_nonblocking(true).expect("a socket");
        thread::sleep(Duration::from_secs(1));
        fs::remove_file(&path).expect("the socket");
        link();
        listener.accept().is_err()
    };
    for service in ["first-job", "second-job"] {
        assert!((0..10).any(|_| is_quiet()), "it asks without a browser");
        assert_eq!(outcome(&["beat", service, "--every", "1h", "--socket", &agent.socket()]).0, 0);
        let mut browser = TcpStream::connect(addr).expect("it listens");
        browser.set_read_timeout(Some(LIMIT)).expect("not zero");
        write!(browser, "GET /{token}stream HTTP/1.0\r\nHost: {addr}\r\n\r\n").expect("it reads");
        let mut lines = BufReader::new(&browser).lines().map_while(Result::ok);
        // A slow agent causes messages that say only that.
        let first = lines.find(|line| line.contains("\"tiles\"")).expect("a message");
        assert!(first.contains(service), "{first}");
        assert!((0..10).any(|_| !is_quiet()), "it does not ask for a browser");
    }
}

#[test]
fn a_new_browser_gets_no_old_data_while_the_agent_is_slow() {
    let agent = Running::start("one", &[]);
    agent.addr();
    let dir = tempfile::tempdir().expect("a directory");
    let web = Running::of(&mut program(&["web", "--socket", &agent.socket()]), dir);
    let url = web.events.recv_timeout(LIMIT).expect("a URL");
    let (addr, token) = url.trim_start_matches("http://").split_once('/').expect("a path");
    assert_eq!(outcome(&["beat", "new-job", "--every", "1h", "--socket", &agent.socket()]).0, 0);

    send(&agent.child, Signal::SIGSTOP);
    let mut browser = TcpStream::connect(addr).expect("it listens");
    browser.set_read_timeout(Some(LIMIT)).expect("not zero");
    write!(browser, "GET /{token}stream HTTP/1.0\r\nHost: {addr}\r\n\r\n").expect("it reads");
    let lines = BufReader::new(&browser).lines().map_while(Result::ok);
    let mut messages = lines.filter(|line| line.starts_with("data:"));
    let first = messages.next().expect("a message");
    send(&agent.child, Signal::SIGCONT);

    assert!(first.contains("does not respond") && !first.contains("\"tiles\""), "{first}");
    let data = messages.find(|line| line.contains("\"tiles\"")).expect("a message");
    assert!(data.contains("new-job"), "{data}");
}
