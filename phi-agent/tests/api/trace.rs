//! Goal: the heartbeats of a member can be recorded at its observers, and only there.
#![expect(clippy::expect_used, reason = "the values in these tests are legal")]

use std::assert_matches;
use std::net::SocketAddr;
use std::time::Duration;

use phi_agent::api::arrivals::ArrivalView;
use phi_agent::api::ask_error::AskError;
use phi_agent::api::client::ApiClient;
use phi_agent::api::view::MemberView;
use phi_node::internal::driver::{Agent, Control, Options};
use phi_node::internal::proto::Detection;
use tokio::process::Command;

use super::agents::{LIMIT, first, options, patiently, serve, start, until_up};
use crate::launcher;

/// Method: start two agents, and record one at the other with the program. Then read the file.
#[tokio::test]
async fn the_program_writes_a_trace() {
    let dir = tempfile::tempdir().expect("a directory");
    let one = start("one", None);
    let _two = start("two", Some(one.handle().local_addr()));
    until_up(&Control::of(&one), 1).await;
    let (socket, _stop) = serve(&one, dir.path());
    let out = dir.path().join("two.txt");
    let record = async |more: &[&str]| {
        let mut command = Command::from(launcher::program(&[]));
        command.args(["trace", "two", "--count", "5", "--socket"]).arg(&socket).arg("--out");
        let output = command.arg(&out).args(more).output();
        tokio::time::timeout(LIMIT, output).await.expect("in time").expect("it runs")
    };
    let output = record(&[]).await;
    assert!(output.status.success(), "{output:?}");
    let text = std::fs::read_to_string(&out).expect("it exists");
    let (header, lines): (Vec<_>, Vec<_>) = text.lines().partition(|line| line.starts_with('#'));
    assert_eq!(header.first(), Some(&"# name: two"));
    assert!(header.contains(&"# period_ns: 100000000"), "{header:?}");
    let pair = |line: &&str| {
        let (sequence, at) = line.split_once(' ').expect("two numbers");
        (sequence.parse::<u64>().expect("a number"), at.parse::<u64>().expect("a number"))
    };
    let pairs: Vec<_> = lines.iter().map(pair).collect();
    assert_eq!((pairs.len(), pairs.first()), (5, Some(&(0, 0))));
    assert!(pairs.is_sorted_by(|a, b| a.0 != b.0 && a.1 <= b.1), "{pairs:?}");

    let again = record(&[]).await;
    assert_eq!(again.status.code(), Some(1), "an existing file is not overwritten");
    assert_eq!(std::fs::read_to_string(&out).expect("it exists"), text);
}

/// Starts an agent that accuses no member during the test. The observers of a member change with
/// each verdict, and a busy machine can keep any agent from running for seconds.
fn start_patient(name: &str, seed: Option<SocketAddr>) -> Agent {
    let detection = Detection::default().with_tolerated_pause(10 * LIMIT);
    // Many agents with a short interval would be much of that load themselves.
    let interval = Duration::from_millis(500);
    Agent::start(Options { detection, interval, ..options(name, seed) }).expect("it starts")
}

async fn members(client: &ApiClient) -> Vec<MemberView> {
    patiently(async || client.members().await).await.expect("an answer").members
}

/// Returns the observers that the agent names in its refusal.
fn observers_in(refused: AskError) -> Vec<String> {
    let text = refused.to_string();
    assert!(text.contains("ask an observer: a"), "{text}");
    let members = if let AskError::Refused { status: 409, members, .. } = refused {
        members
    } else {
        Vec::new()
    };
    assert!(members.len() >= 2, "{text}: {members:?}");
    members
}

/// Method: start so many agents that each one watches only some of the others. Then ask for the
/// arrivals of a member that is not watched, of an unknown one, and of one that is watched.
#[tokio::test]
async fn only_observers_can_record_a_member() {
    const AGENTS: usize = 9;
    let dir = tempfile::tempdir().expect("a directory");
    let a0 = start_patient("a0", None);
    let seed = a0.handle().local_addr();
    let _others: Vec<Agent> =
        (1..AGENTS).map(|number| start_patient(&format!("a{number}"), Some(seed))).collect();
    until_up(&Control::of(&a0), AGENTS - 1).await;
    let (socket, _stop) = serve(&a0, dir.path());
    let client = ApiClient::new(socket);
    let record = async |name: &str| patiently(async || client.arrivals(name).await).await;
    let neighbours = observers_in(record("a0").await.expect_err("it does not hear itself"));
    let unknown = record("unknown").await.expect_err("unknown");
    assert_matches!(unknown, AskError::Refused { status: 404, .. }, "{unknown}");

    // If observers are slow, the agent takes over their members, at any moment and for long.
    let is_unwatched = |member: &MemberView| !member.observed && !member.is_self;
    if let Some(unwatched) = members(&client).await.into_iter().find(is_unwatched) {
        if let Err(refused) = record(unwatched.name.as_str()).await {
            assert!(!observers_in(refused).contains(&"a0".to_owned()));
        } else {
            assert!(members(&client).await.iter().any(|it| it.id == unwatched.id && it.observed));
        }
    }

    // Unlike such a watch, that over a neighbour does not end.
    let is_watched = |it: &MemberView| it.observed && neighbours.contains(&it.name.to_string());
    let watched = first(async || members(&client).await.into_iter().find(is_watched)).await;
    let mut arrivals = record(watched.name.as_str()).await.expect("it is watched");
    let line = arrivals.next().await.expect("a line").expect("not the end");
    assert_matches!(line, ArrivalView::Listening { id, .. } if id == watched.id);
    let line = tokio::time::timeout(LIMIT, arrivals.next()).await.expect("in time");
    assert!(line.expect("a line").expect("not the end").arrived().is_some());
}
