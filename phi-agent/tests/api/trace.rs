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

/// Returns the members once the agent watches exactly its own observers. It knows those as soon as
/// it knows all members, but begins to watch each one only after a handshake.
async fn settled_members(client: &ApiClient) -> Vec<MemberView> {
    first(async || {
        let refused = refusal(client, "a0").await;
        let AskError::Refused { members: observers, .. } = refused else { panic!("{refused}") };
        let members = patiently(async || client.members().await).await.expect("an answer").members;
        let is_settled = |it: &MemberView| it.observed == observers.contains(&it.name.to_string());
        members.iter().all(is_settled).then_some(members)
    })
    .await
}

async fn refusal(client: &ApiClient, name: &str) -> AskError {
    patiently(async || client.arrivals(name).await).await.expect_err("it is not watched")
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
    let members = settled_members(&client).await;
    let unwatched = members.iter().find(|it| !it.observed && !it.is_self).expect("some are not");
    for name in ["a0", unwatched.name.as_str()] {
        let refused = refusal(&client, name).await;
        let text = refused.to_string();
        assert!(text.contains("ask an observer: a"), "{text}");
        let AskError::Refused { status: 409, members, .. } = refused else { panic!("{refused}") };
        assert!(members.len() >= 2, "{members:?}");
    }
    let unknown = refusal(&client, "unknown").await;
    assert_matches!(unknown, AskError::Refused { status: 404, .. }, "{unknown}");

    let watched = members.iter().find(|member| member.observed).expect("some are");
    let arrivals = patiently(async || client.arrivals(watched.name.as_str()).await).await;
    let mut arrivals = arrivals.expect("it is watched");
    let line = arrivals.next().await.expect("a line").expect("not the end");
    assert_matches!(line, ArrivalView::Listening { id, .. } if id == watched.id);
    let line = tokio::time::timeout(LIMIT, arrivals.next()).await.expect("in time");
    assert!(line.expect("a line").expect("not the end").arrived().is_some());
}
