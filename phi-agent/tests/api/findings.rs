//! Goal: a finding reaches people and programs alike, and matches the published schemas.
#![expect(clippy::unwrap_used, reason = "a test may stop when something is wrong")]

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Output;
use std::time::Duration;

use nix::sys::signal::Signal;
use phi_node::internal::driver::{Agent, Control, Options};
use phi_node::internal::proto::Liveness;
use phi_node::internal::wire::Labels;
use serde_json::{Value, json};
use tokio::process::Command;

use super::agents::{LIMIT, options, serve, until_up};
use super::openapi::{ask, check, until};
use crate::launcher::{self, Running};

const ZONE: &str = "b\"} <i>";

async fn phi(socket: &Path, words: &[&str]) -> std::io::Result<Output> {
    Command::from(launcher::program(&[])).args(words).arg("--socket").arg(socket).output().await
}

/// Starts an agent in [`ZONE`] as a process, which can be stopped without closing its port.
fn process(name: &str, seed: SocketAddr) -> Running {
    let dir = tempfile::tempdir().unwrap();
    let mut command = launcher::agent(name, dir.path());
    command.args(["--cluster=test", "--interval=100ms", "--host-check=false"]);
    command.args([format!("--seed={seed}"), format!("--label=zone={ZONE}")]);
    Running::of(&mut command, dir)
}

/// Method: both hosts of one zone fall silent. The host check is off, because on loopback each
/// host would answer it, and so would not be lost.
#[tokio::test]
async fn a_lost_zone_is_one_problem() {
    let (dir, mut agents) = (tempfile::tempdir().unwrap(), Vec::<Agent>::new());
    for name in ["a1", "a2", "a3"] {
        let labels = Labels::new([("zone".parse().unwrap(), "a".to_owned())].into()).unwrap();
        let seed = agents.first().map(|it| it.handle().local_addr());
        agents.push(
            Agent::start(Options { labels, host_check: false, ..options(name, seed) }).unwrap(),
        );
    }
    let zone = ["b1", "b2"].map(|name| process(name, agents[0].handle().local_addr()));
    for agent in &agents {
        until_up(&Control::of(agent), 4).await;
    }
    let (socket, _stop) = serve(&agents[0], dir.path());
    let get = async |target| ask(&socket, "GET", target, 1).await.remove(0);
    let links = get("/v1/links").await;
    check("Links", &links);
    assert_eq!(
        links["matrices"][0]["groups"][1],
        json!({ "value": ZONE, "members": 2, "unheard": 0 })
    );

    let lose = async {
        for agent in &zone {
            launcher::send(&agent.child, Signal::SIGSTOP);
        }
        for name in ["b1", "b2"] {
            until(&Control::of(&agents[0]), name, Liveness::Down).await;
        }
    };
    let both = async { tokio::join!(ask(&socket, "GET", "/v1/finding-events", 1), lose) };
    check("FindingSnapshot", &both.await.0[0]);
    let named = async {
        while get("/v1/findings").await["findings"] == json!([]) {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(LIMIT, named).await.unwrap();
    check("Findings", &get("/v1/findings?history=true").await);

    let status = get("/v1/status").await;
    check("Status", &status);
    let [problem] = &status["problems"].as_array().unwrap()[..] else { panic!("{status}") };
    assert_eq!(
        (&problem["problem"], &problem["beneath"][1]["name"]),
        (&json!("lost"), &json!("b2"))
    );
    let text = phi(&socket, &["status"]).await.unwrap();
    assert_eq!(text.status.code(), Some(4));
    let text = String::from_utf8(text.stdout).unwrap();
    assert!(
        text.starts_with(&format!("zone={ZONE}  IS LOST")) && text.contains("Down b1, b2"),
        "{text}"
    );

    check_events_and_metrics(socket.clone()).await;
    let by_zone = get("/v1/links").await["matrices"][0].take();
    assert_eq!(by_zone["groups"][1]["unheard"], 2);
    assert_eq!(by_zone["cells"].as_array().unwrap().len(), 1, "{by_zone}");

    for (agent, name, is_lost) in [(&zone[0], "b1", true), (&zone[1], "b2", false)] {
        launcher::send(&agent.child, Signal::SIGCONT);
        until(&Control::of(&agents[0]), name, Liveness::Up).await;
        let text = String::from_utf8(phi(&socket, &["status"]).await.unwrap().stdout).unwrap();
        assert_eq!([text.contains("IS LOST"), text.contains("was lost")], [is_lost, !is_lost]);
        let text = String::from_utf8(phi(&socket, &["status", name]).await.unwrap().stdout);
        assert!(!text.unwrap().contains("IS LOST"));
    }
    let is_well = async {
        // A member that has just woken may not be heard on each link yet.
        while !phi(&socket, &["status"]).await.unwrap().status.success() {}
    };
    tokio::time::timeout(LIMIT, is_well).await.unwrap();
    assert_eq!(get("/v1/findings").await["findings"][0]["over"], false);
}

async fn check_events_and_metrics(socket: PathBuf) {
    let events = async |flags: &[&str]| -> Vec<Value> {
        let lines = phi(&socket, &[&["events", "--json"], flags].concat()).await.unwrap().stdout;
        let all = serde_json::Deserializer::from_slice(&lines).into_iter().map(Result::unwrap);
        all.filter(|it: &Value| it["event"] == "finding-began").collect()
    };
    assert!(events(&["--services"]).await.is_empty());
    check("FindingEvent", events(&["--findings"]).await.first().unwrap());
    for words in [&["events"][..], &["events", "b1"], &["events", "--services"], &["status", "b1"]]
    {
        let text = String::from_utf8(phi(&socket, words).await.unwrap().stdout).unwrap();
        assert!(text.contains("IS LOST"), "{words:?}: {text}");
    }
    for words in [&["events", "a2"][..], &["events", "--json"], &["status", "a2"]] {
        let text = String::from_utf8(phi(&socket, words).await.unwrap().stdout).unwrap();
        assert!(!text.is_empty() && !text.contains("IS LOST"), "{words:?}: {text}");
    }
    let metrics = phi_agent::api::client::ApiClient::new(socket.clone()).metrics().await.unwrap();
    assert!(metrics.contains(r#"phi_finding{kind="lost",subject="zone=b\"} <i>"} 1"#), "{metrics}");
    let count = |name| {
        let line = metrics.lines().find(|it| it.starts_with(&format!("{name}{{member=\"a2\"")));
        line.unwrap().rsplit(' ').next().unwrap().parse::<u64>().unwrap()
    };
    assert!(count("phi_received_heartbeats_total") > count("phi_lost_heartbeats_total"));
}
