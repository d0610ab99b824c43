//! Goal: the program starts from a state directory that release d2b94f3 wrote.
//!
//! Method: `tests/released` has the files. No test writes them. The deadlines in them pass as time
//! goes by, so the tests check only what holds on any date.

use std::fs;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::hosts::is_in_namespace;
use super::{Running, Signal, outcome, program, send};

const STATE: &str = include_str!("../released/d2b94f3/state.json");
const SERVICES: &str = include_str!("../released/d2b94f3/services.json");

fn state_dir(name: &str, text: &str) -> TempDir {
    let dir = tempfile::tempdir().expect("a directory");
    for (name, text) in [("state.json", STATE), (name, text)] {
        fs::write(dir.path().join(name), text).expect("writable");
    }
    dir
}

fn ask(agent: &Running, command: &str) -> Value {
    let json = outcome(&[command, "--json", "--socket", &agent.socket()]).1;
    serde_json::from_str(&json).expect("JSON")
}

/// Method: one more service makes the agent write the file again, from what it has understood.
#[test]
fn identity_and_services_open_whole() {
    let mut own = Running::start_in(state_dir("services.json", SERVICES), "own", &[]);
    own.logged(&["Listening"]);
    assert!(STATE.contains(own.member("own")["id"].as_str().expect("an id")));
    let check = &ask(&own, "services")["services"][2];
    let shown = ["service", "reason", "code", "message"].map(|key| check[key].clone());
    assert_eq!(json!(shown), json!(["check", "check-failed", 1, "no route"]));

    assert_eq!(outcome(&["beat", "zone", "--every", "1h", "--socket", &own.socket()]).0, 0);
    send(&own.child, Signal::SIGTERM);
    assert!(own.child.wait().expect("it ends").success());
    let saved = fs::read_to_string(own.dir.path().join("services.json")).expect("written");
    let [saved, released] =
        [&saved, SERVICES].map(|text| serde_json::from_str::<Vec<Value>>(text).expect("a list"));
    assert_eq!(saved.len(), released.len() + 1);
    for (saved, released) in saved.iter().zip(&released) {
        let fields = released.as_object().expect("fields").iter();
        for (key, value) in fields.filter(|(key, _)| !key.ends_with("_ms")) {
            assert_eq!(&saved[key], value, "{key} of {released}");
        }
    }
}

/// Method: the file has five members that vote, and one that has left. The agent calls their
/// addresses, so it runs in a namespace.
#[test]
fn members_open_whole() {
    if !is_in_namespace() {
        return;
    }
    let dir = state_dir("members", include_str!("../released/d2b94f3/members"));
    let own = Running::start_in(dir, "own", &["--forget-after", "100years"]);
    own.logged(&["Listening"]);
    assert_eq!(ask(&own, "status")["majority"], json!({"present": 1, "known": 6, "held": false}));
    assert_eq!(own.member("left")["state"], "left");
}

#[test]
fn a_host_that_has_left_says_so() {
    let dir = state_dir("left", include_str!("../released/d2b94f3/left"));
    let mut bare = program(&[]);
    bare.env("PHI_SOCKET", "/nonexistent/phi.sock").env("STATE_DIRECTORY", dir.path());
    let why = String::from_utf8(bare.output().expect("it runs").stderr).expect("text");
    assert!(why.contains("left the cluster for good"), "{why}");
}
