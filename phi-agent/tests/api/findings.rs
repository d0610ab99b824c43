//! Goal: a finding reaches people and programs alike, and matches the published schemas.

use std::path::Path;
use std::process::Output;
use std::time::Duration;

use phi_agent::driver::{Agent, Options};
use phi_agent::proto::Liveness;
use phi_agent::wire::Labels;
use serde_json::{Value, json};
use tokio::process::Command;

use crate::agents::{LIMIT, options, serve, until_up};
use crate::openapi::{ask, check, until};

const ZONE: &str = "b\"} <i>";

async fn phi(socket: &Path, words: &[&str]) -> std::io::Result<Output> {
    Command::new(env!("CARGO_BIN_EXE_phi")).args(words).arg("--socket").arg(socket).output().await
}

/// Method: both hosts of one zone do not return in time.
#[tokio::test]
async fn a_lost_zone_is_one_problem() {
    let (dir, mut agents) = (tempfile::tempdir().unwrap(), Vec::<Agent>::new());
    for (name, zone) in [("a1", "a"), ("a2", "a"), ("a3", "a"), ("b1", ZONE), ("b2", ZONE)] {
        let labels = Labels::new([("zone".parse().unwrap(), zone.to_owned())].into()).unwrap();
        let seed = agents.first().map(|it| it.handle().local_addr());
        agents.push(Agent::start(Options { labels, ..options(name, seed) }).unwrap());
    }
    for agent in &agents {
        until_up(&agent.handle(), 4).await;
    }
    let (socket, _stop) = serve(&agents[0], dir.path());
    let get = async |target| ask(&socket, "GET", target, 1).await.remove(0);
    let links = get("/v1/links").await;
    check("Links", &links);
    assert_eq!(links["matrices"][0]["groups"][1], json!({ "value": ZONE, "members": 2 }));

    let lose = async {
        for (agent, name) in agents[3..].iter().zip(["b1", "b2"]) {
            agent.handle().leave(Some(Duration::from_millis(300))).await.unwrap();
            until(&agents[0].handle(), name, Liveness::Down).await;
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

    let events = async |flags: &[&str]| -> Vec<Value> {
        let lines = phi(&socket, &[&["events", "--json"], flags].concat()).await.unwrap().stdout;
        let all = serde_json::Deserializer::from_slice(&lines).into_iter().map(Result::unwrap);
        all.filter(|it: &Value| it["event"] == "finding-began").collect()
    };
    assert!(events(&["--services"]).await.is_empty());
    check("FindingEvent", &events(&["--findings"]).await[0]);
    let metrics = phi_agent::api::client::ApiClient::new(socket.clone()).metrics().await.unwrap();
    assert!(metrics.contains(r#"phi_finding{kind="lost",subject="zone=b\"} <i>"} 1"#), "{metrics}");
}
