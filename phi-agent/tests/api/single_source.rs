//! Goal: the commands respect the members that reach only one host.
//!
//! Method: a mock serves the documents of a real agent, with the fields about such members set.
#![expect(clippy::expect_used, reason = "the values in these tests are legal")]

use std::process::Output;

use axum::Router;
use axum::routing::get;
use serde_json::{Value, json};
use tokio::net::UnixListener;
use tokio::process::Command;

use super::agents::{serve, start};
use super::openapi::ask;
use crate::launcher;

/// Runs `phi` against a mock that has only the document at `path`, after this `change`.
async fn run_with(path: &str, change: fn(&mut Value), words: &str) -> Output {
    let (dir, agent) = (tempfile::tempdir().expect("a directory"), start("db", None));
    let (socket, _stop) = serve(&agent, dir.path());
    let mut document = ask(&socket, "GET", path, 1).await.remove(0);
    change(&mut document);
    let mock = Router::new().route(path, get(async move || document.to_string()));
    let socket = dir.path().join("mock");
    let listener = UnixListener::bind(&socket).expect("a free path");
    let server = tokio::spawn(async { axum::serve(listener, mock).await });
    let mut command = Command::from(launcher::program(&[]));
    let output = command.env("PHI_SOCKET", socket).args(words.split(' ')).output().await;
    server.abort();
    output.expect("it runs")
}

/// Method: the mock has no route for the order to leave, so a command that gives it fails with 404.
#[tokio::test]
async fn a_host_that_links_two_groups_refuses_to_leave_but_may_announce_a_reboot() {
    for (words, is_refused) in [("leave", true), ("leave --back-within 5m", false)] {
        let add_groups =
            |own: &mut Value| own["linked_groups"] = json!([["app-1", "app-2"], ["web"]]);
        let output = run_with("/v1/self", add_groups, words).await;
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(error.contains("only through db: (app-1, app-2), (web)."), "{error}");
        assert_eq!(error.contains("db has not left"), is_refused, "{error}");
        assert_eq!(error.contains("404"), !is_refused, "{error}");
    }
}

#[tokio::test]
async fn a_hosts_file_has_no_member_that_rests_on_one_source() {
    let add_members = |view: &mut Value| {
        let own = view["members"][0].take();
        let member = |name: &str, is_single_source: bool| {
            let mut member = own.clone();
            member["name"] = json!(name);
            member["addr"] = json!("172.17.0.2:16180");
            member["single_source"] = json!(is_single_source);
            member
        };
        view["members"] = json!([member("near", false), member("far", true)]);
    };
    let output = run_with("/v1/members", add_members, "members --format hosts").await;
    assert_eq!(String::from_utf8_lossy(&output.stdout), "172.17.0.2\tnear\n");
}
