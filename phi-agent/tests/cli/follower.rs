//! Goal: the follower in the guide for programs works as it is printed.

use super::lists::wait_for;
use super::views::{crash, fresh, impatient};
use super::*;
use crate::needs::Need;

const GUIDE: &str = include_str!("../../docs/guides/program.md");

/// Method: replace a host, rename its successor, and restart the follower's agent.
#[test]
fn the_follower_keeps_a_replaced_host_and_reconnects() {
    if Need::Python3.is_missing() {
        return;
    }
    let (_, rest) = GUIDE.split_once("```python\n# members.py\n").expect("the program");
    let (source, _) = rest.split_once("```").expect("its end");
    let mut one = impatient(fresh(), "one", &[]);
    let seed = one.addr();
    let mut python = Command::new("python3");
    python.args(["-u", "-c", source]).env("PHI_SOCKET", one.socket());
    let follower = Running::of(&mut python, fresh());
    let prints = |expected: &str| {
        while follower.events.recv_timeout(LIMIT).expect(expected) != expected {}
    };
    let _two = impatient(fresh(), "two", &["--seed", &seed]);
    let old = impatient(fresh(), "web", &["--seed", &seed]);
    prints("one is up, two is up, web is up");

    send(&old.child, Signal::SIGSTOP);
    prints("one is up, two is up, web is down");
    let mut new = impatient(fresh(), "web", &["--seed", &seed]);
    let addr = new.addr();
    prints("one is up, two is up, web is down, web is up");
    wait_for("the old host is forgotten", || {
        outcome(&["forget", "web", "--socket", &one.socket()]).0 == 0
    });
    prints("one is up, two is up, web is up");

    let _renamed = impatient(crash(&mut new), "www", &["--seed", &seed, "--bind", &addr]);
    prints("one is up, two is up, www is up");

    let dir = crash(&mut one);
    prints("Cannot tell");
    let _one = impatient(dir, "one", &["--bind", &seed]);
    prints("one is up, two is up, www is up");
}
