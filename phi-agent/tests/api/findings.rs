//! Goal: a finding reaches people and programs alike, and matches the published schemas.
#![expect(clippy::unwrap_used, reason = "a test may stop when something is wrong")]

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Output;
use std::time::Duration;

use nix::sys::signal::Signal;
use phi_agent::api::client::ApiClient;
use phi_agent::api::view::MemberView;
use phi_node::internal::driver::{Agent, Control, Options};
use phi_node::internal::proto::{Detection, Liveness};
use phi_node::internal::wire::Labels;
use serde_json::{Value, json};
use tokio::process::Command;

use super::agents::{first, options, patiently, serve, until_up};
use super::openapi::{ask, check, until};
use crate::launcher::{self, Running};

const ZONE: &str = "b\"} <i>";

/// The agents that stay up wait so many intervals of a silent member: 3 s for one in [`ZONE`], and
/// a minute for each other. So a busy machine does not make them accuse each other.
const TOLERATED_INTERVALS: u32 = 60;

/// Runs the program. It gives up on a slow agent after seconds, but this waits longer.
async fn phi(socket: &Path, words: &[&str]) -> Output {
    first(async || {
        let mut command = Command::from(launcher::program(&[]));
        let output = command.args(words).arg("--socket").arg(socket).output().await.unwrap();
        let has_given_up = String::from_utf8_lossy(&output.stderr).contains("did not respond");
        (!has_given_up).then_some(output)
    })
    .await
}

/// Starts an agent in [`ZONE`] as a process, which can be stopped without closing its port.
fn process(name: &str, seed: SocketAddr) -> Running {
    let dir = tempfile::tempdir().unwrap();
    let mut command = launcher::agent(name, dir.path());
    command.args([
        "--cluster=test",
        "--interval=50ms",
        "--tolerate-pause=10m",
        "--host-check=false",
    ]);
    command.args([format!("--seed={seed}"), format!("--label=zone={ZONE}")]);
    Running::of(&mut command, dir)
}

/// Starts an agent in the zone that stays up.
fn survivor(name: &str, seed: Option<SocketAddr>) -> Agent {
    let labels = Labels::new([("zone".parse().unwrap(), "a".to_owned())].into()).unwrap();
    let detection = Detection::default().with_tolerated_intervals(TOLERATED_INTERVALS);
    let (interval, usual) = (Duration::from_secs(1), options(name, seed));
    Agent::start(Options { labels, detection, interval, host_check: false, ..usual }).unwrap()
}

/// Returns an answer to `question` from a time in which exactly the `lost` members were not up. A
/// busy machine can stop the other members of [`ZONE`] too, at any moment.
async fn while_lost<T>(socket: &Path, lost: &[&str], question: impl AsyncFn() -> T) -> T {
    let client = ApiClient::new(socket.to_owned());
    let members = async || patiently(async || client.members().await).await.unwrap();
    first(async || {
        let before = members().await;
        let is_expected = |member: &MemberView| {
            let is_up = member.state == Liveness::Up;
            is_up != lost.contains(&member.name.as_str()) && !member.labels.is_empty()
        };
        if !before.members.iter().all(is_expected) {
            return None;
        }
        let answer = question().await;
        // A member that was down in between has a new incarnation.
        let life = |member: &MemberView| (member.state, member.incarnation);
        let after = members().await;
        before.members.iter().map(life).eq(after.members.iter().map(life)).then_some(answer)
    })
    .await
}

/// Returns the problems, except those that a busy machine has in truth.
fn faults(status: &Value) -> Vec<&Value> {
    let is_load =
        |problem: &Value| matches!(problem["problem"].as_str(), Some("stalling" | "slow"));
    status["problems"].as_array().unwrap().iter().filter(|problem| !is_load(problem)).collect()
}

/// Method: both hosts of one zone fall silent. The host check is off, because on loopback each
/// host would answer it, and so would not be lost.
#[tokio::test]
async fn a_lost_zone_is_one_problem() {
    let (dir, mut agents) = (tempfile::tempdir().unwrap(), Vec::<Agent>::new());
    for name in ["a1", "a2", "a3"] {
        agents.push(survivor(name, agents.first().map(|it| it.handle().local_addr())));
    }
    let zone = ["b1", "b2"].map(|name| process(name, agents[0].handle().local_addr()));
    for agent in &agents {
        until_up(&Control::of(agent), 4).await;
    }
    let (socket, _stop) = serve(&agents[0], dir.path());
    let get = async |target| ask(&socket, "GET", target, 1).await.remove(0);
    let links = while_lost(&socket, &[], async || get("/v1/links").await).await;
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
    let loss = async || {
        let findings = get("/v1/findings").await;
        findings["findings"].as_array()?.iter().find(|it| it["kind"] == "lost").cloned()
    };
    first(loss).await;
    check("Findings", &get("/v1/findings?history=true").await);

    let status = get("/v1/status").await;
    check("Status", &status);
    let [problem] = faults(&status)[..] else { panic!("{status}") };
    assert_eq!(
        (&problem["problem"], &problem["beneath"][1]["name"]),
        (&json!("lost"), &json!("b2"))
    );
    let text = phi(&socket, &["status"]).await;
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

    for (agent, name, lost) in [(&zone[0], "b1", &["b2"][..]), (&zone[1], "b2", &[])] {
        launcher::send(&agent.child, Signal::SIGCONT);
        let text_of = async |words: &[&str]| {
            let output = while_lost(&socket, lost, async || phi(&socket, words).await).await;
            String::from_utf8(output.stdout).unwrap()
        };
        let text = text_of(&["status"]).await;
        let said = [text.contains("IS LOST"), text.contains("was lost")];
        assert_eq!(said, [!lost.is_empty(), lost.is_empty()], "{text}");
        assert!(!text_of(&["status", name]).await.contains("IS LOST"));
    }
    // A member that has just woken may not be heard on each link yet.
    first(async || {
        let output = phi(&socket, &["status", "--json"]).await;
        let status: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(output.status.success(), status["problems"] == json!([]), "{status}");
        faults(&status).is_empty().then_some(())
    })
    .await;
    assert_eq!(loss().await.unwrap()["over"], false);
}

async fn check_events_and_metrics(socket: PathBuf) {
    let events = async |flags: &[&str]| -> Vec<Value> {
        let lines = phi(&socket, &[&["events", "--json"], flags].concat()).await.stdout;
        let all = serde_json::Deserializer::from_slice(&lines).into_iter().map(Result::unwrap);
        all.filter(|it: &Value| it["event"] == "finding-began").collect()
    };
    assert!(events(&["--services"]).await.is_empty());
    check("FindingEvent", events(&["--findings"]).await.first().unwrap());
    for words in [&["events"][..], &["events", "b1"], &["events", "--services"], &["status", "b1"]]
    {
        let text = String::from_utf8(phi(&socket, words).await.stdout).unwrap();
        assert!(text.contains("IS LOST"), "{words:?}: {text}");
    }
    for words in [&["events", "a2"][..], &["events", "--json"], &["status", "a2"]] {
        let text = String::from_utf8(phi(&socket, words).await.stdout).unwrap();
        assert!(!text.is_empty() && !text.contains("IS LOST"), "{words:?}: {text}");
    }
    let client = ApiClient::new(socket.clone());
    let metrics = patiently(async || client.metrics().await).await.unwrap();
    assert!(metrics.contains(r#"phi_finding{kind="lost",subject="zone=b\"} <i>"} 1"#), "{metrics}");
    let count = |name| {
        let line = metrics.lines().find(|it| it.starts_with(&format!("{name}{{member=\"a2\"")));
        line.unwrap().rsplit(' ').next().unwrap().parse::<u64>().unwrap()
    };
    assert!(count("phi_received_heartbeats_total") > count("phi_lost_heartbeats_total"));
}
