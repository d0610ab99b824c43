//! Goal: `phi web` listens where it is told to, and keeps its checks there.

use std::net::TcpStream;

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
