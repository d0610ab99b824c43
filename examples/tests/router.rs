//! Goal: the example `router` sends clients to all live instances, and to no dead one. It and
//! `sharded_cache` leave gracefully on SIGTERM.
#![expect(clippy::expect_used, reason = "an example that does not run must stop the test")]

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

const ROUTER: &str = env!("CARGO_BIN_EXE_router");

struct Instance(Child);

#[cfg(unix)]
impl Instance {
    /// Sends SIGTERM. An instance that has left gracefully ends with success.
    fn terminate(mut self) {
        use nix::sys::signal::{Signal, kill};
        let pid = nix::unistd::Pid::from_raw(self.0.id().try_into().expect("a pid"));
        kill(pid, Signal::SIGTERM).expect("it runs");
        let status = (0..6_000).find_map(|_| {
            std::thread::sleep(Duration::from_millis(10));
            self.0.try_wait().expect("a child")
        });
        assert!(status.is_some_and(|it| it.success()), "{status:?}");
    }
}

impl Drop for Instance {
    fn drop(&mut self) {
        self.0.kill().and_then(|()| self.0.wait()).expect("it ends");
    }
}

/// Returns an instance, its HTTP address and its seed.
fn start(program: &str, args: &[&str]) -> (Instance, String, String) {
    let child = Command::new(program).args(args).stdout(Stdio::piped()).spawn();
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
    let (_a, http, seed) = start(ROUTER, &["a"]);
    let b = start(ROUTER, &["b", &seed]);
    wait_for_answers(&http, &["done by a", "done by b"]);
    drop(b);
    wait_for_answers(&http, &["done by a"]);
}

#[cfg(unix)]
#[test]
fn the_router_leaves_on_sigterm() {
    let (_a, http, seed) = start(ROUTER, &["a"]);
    let (b, ..) = start(ROUTER, &["b", &seed]);
    wait_for_answers(&http, &["done by a", "done by b"]);
    b.terminate();
    wait_for_answers(&http, &["done by a"]);
}

/// Returns whether an instance of the cache stores `key`, or names its owner.
#[cfg(unix)]
fn takes(http: &str, key: usize) -> bool {
    let mut stream = TcpStream::connect(http).expect("it listens");
    write!(stream, "PUT /key{key} HTTP/1.0\r\n\r\n").expect("it reads");
    let status = BufReader::new(stream).lines().next().expect("a line").expect("text");
    status.contains(" 204 ") || status.contains(" 307 ")
}

/// Method: replace three processes ten times, as soon as the new ones have their tenure. If the old
/// ones did not leave, the first deploy would end the majority, and the cache would answer 503.
#[cfg(unix)]
#[test]
fn the_cache_serves_through_ten_deploys_by_sigterm() {
    const CACHE: &str = env!("CARGO_BIN_EXE_sharded_cache");
    let mut all = std::collections::VecDeque::from([start(CACHE, &["pod0"])]);
    for deploy in 0..=10 {
        for number in (3 * deploy).max(1)..3 * deploy + 3 {
            let (.., seed) = all.back().expect("one runs");
            all.push_back(start(CACHE, &[&format!("pod{number}"), seed]));
        }
        for (_, http, _) in all.iter().rev().take(3) {
            let becomes_ready = (0..600).any(|_| {
                std::thread::sleep(Duration::from_millis(50));
                takes(http, deploy)
            });
            assert!(becomes_ready, "deploy {deploy}");
        }
        while all.len() > 3 {
            all.pop_front().expect("four run").0.terminate();
            assert!(all.iter().all(|(_, http, _)| takes(http, all.len())), "deploy {deploy}");
        }
    }
}
