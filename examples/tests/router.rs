//! Goal: the example `router` sends clients to all live instances, and to no dead one.
#![expect(clippy::expect_used, reason = "an example that does not run must stop the test")]

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

struct Instance(Child);

impl Drop for Instance {
    fn drop(&mut self) {
        self.0.kill().and_then(|()| self.0.wait()).expect("it ends");
    }
}

/// Returns an instance, its HTTP address and its seed.
fn start(args: &[&str]) -> (Instance, String, String) {
    let child =
        Command::new(env!("CARGO_BIN_EXE_router")).args(args).stdout(Stdio::piped()).spawn();
    let (mut instance, mut line) = (Instance(child.expect("it starts")), String::new());
    BufReader::new(instance.0.stdout.as_mut().expect("a pipe")).read_line(&mut line).expect("text");
    let addrs = line.trim().trim_start_matches("URL http://").split_once(" seed ");
    let (http, seed) = addrs.expect("two addresses");
    (instance, http.to_owned(), seed.to_owned())
}

/// Follows redirects. Returns the body.
fn get(addr: &str, path: &str) -> std::io::Result<String> {
    let (mut stream, mut answer) = (TcpStream::connect(addr)?, String::new());
    write!(stream, "GET /{path} HTTP/1.0\r\n\r\n")?;
    stream.read_to_string(&mut answer)?;
    match answer.lines().find_map(|line| line.strip_prefix("location: http://")?.split_once('/')) {
        Some((addr, path)) => get(addr, path),
        None => Ok(answer.lines().last().unwrap_or_default().to_owned()),
    }
}

fn wait_for_answers(http: &str, expected: &[&str]) {
    let is_met = (0..600).any(|_| {
        std::thread::sleep(Duration::from_millis(100));
        let answers: Result<BTreeSet<_>, _> = (0..4).map(|_| get(http, "")).collect();
        answers.is_ok_and(|answers| answers.iter().eq(expected))
    });
    assert!(is_met, "the answers never were {expected:?}");
}

/// Method: start two instances, and kill one.
#[test]
fn requests_follow_the_live_instances() {
    let (_a, http, seed) = start(&["a"]);
    let b = start(&["b", &seed]);
    wait_for_answers(&http, &["done by a", "done by b"]);
    drop(b);
    wait_for_answers(&http, &["done by a"]);
}
