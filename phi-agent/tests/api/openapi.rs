//! Goal: the `OpenAPI` document describes what agents and commands really answer.
//!
//! Method: real agents, one of them gone. Each answer must match its schema. A schema names all
//! fields, and a field that it does not name is an error.
#![expect(clippy::expect_used, reason = "the document and the answers are legal")]

use std::path::Path;
use std::time::Duration;

use super::agents::{LIMIT, serve, start, until_up};
use crate::launcher;
use phi_node::internal::driver::Control;
use phi_node::internal::proto::Liveness;
use phi_node::proto::Leave;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::UnixStream;
use tokio::process::Command;

pub(crate) const DOCUMENT: &str = include_str!("../../openapi/phi.json");

/// Forbids fields that a schema does not name. The published schemas must allow them.
#[cfg(feature = "schema-tests")]
fn close(schema: &mut Value) {
    if let Some(items) = schema.as_array_mut() {
        items.iter_mut().for_each(close);
    } else if let Some(fields) = schema.as_object_mut() {
        fields.values_mut().for_each(close);
        if fields.contains_key("properties") {
            let published = fields.insert("additionalProperties".to_owned(), false.into());
            assert_eq!(published, None, "clients must accept new fields");
        }
    }
}

/// Checks `answer` against the schema `name` of the document.
#[cfg(feature = "schema-tests")]
pub(crate) fn check(name: &str, answer: &Value) {
    let mut document: Value = serde_json::from_str(DOCUMENT).expect("JSON");
    let schemas = document.pointer_mut("/components/schemas").and_then(Value::as_object_mut);
    let answers = schemas.expect("schemas").iter_mut().filter(|it| !it.0.ends_with("Request"));
    answers.for_each(|(_, schema)| close(schema));
    let reference = format!("#/components/schemas/{name}");
    let schema = serde_json::json!({ "$ref": reference, "components": document.get("components") });
    let validator = jsonschema::validator_for(&schema).expect("a schema");
    let errors: Vec<String> = validator
        .iter_errors(answer)
        .map(|error| format!("{}: {error}", error.instance_path()))
        .collect();
    assert!(errors.is_empty(), "{name}: {errors:#?}\n{answer:#}");
}

/// Without a validator, checks only that `answer` has the fields that the schema `name` requires.
#[cfg(not(feature = "schema-tests"))]
pub(crate) fn check(name: &str, answer: &Value) {
    let document: Value = serde_json::from_str(DOCUMENT).expect("JSON");
    let schema = document.pointer(&format!("/components/schemas/{name}")).expect(name);
    for field in schema.get("required").and_then(Value::as_array).into_iter().flatten() {
        assert!(answer.get(field.as_str().expect("text")).is_some(), "{name} lacks {field}");
    }
}

/// Sends a request. Returns the documents in the lines of the answer, as they come.
pub(crate) async fn ask(socket: &Path, method: &str, target: &str, lines: usize) -> Vec<Value> {
    let mut stream = UnixStream::connect(socket).await.expect("it is served");
    let request = format!("{method} {target} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.expect("it reads");
    let mut reader = BufReader::new(stream).lines();
    let mut documents = Vec::new();
    while documents.len() < lines {
        let line = tokio::time::timeout(LIMIT, reader.next_line()).await.expect("in time");
        let line = line.expect("text").expect("an answer");
        // Between the documents are the headers, and the sizes of the chunks.
        documents.extend(serde_json::from_str::<Value>(&line).ok().filter(Value::is_object));
    }
    documents
}

async fn one(socket: &Path, target: &str) -> Value {
    ask(socket, "GET", target, 1).await.remove(0)
}

/// Runs the program, and returns the JSON that it prints.
async fn program(socket: &Path, args: &[&str]) -> Value {
    let mut command = Command::from(launcher::program(&[]));
    let output = command.args(args).arg("--socket").arg(socket).output().await.expect("it runs");
    serde_json::from_slice(&output.stdout).expect("JSON")
}

pub(crate) async fn until(agent: &Control, name: &str, state: Liveness) {
    let reached = async {
        while !agent
            .observe()
            .await
            .expect("it runs")
            .members
            .iter()
            .any(|member| member.name.as_str() == name && member.liveness == state)
        {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(LIMIT, reached).await.expect("in time");
}

#[tokio::test]
async fn answers_match_the_document() {
    let dir = tempfile::tempdir().expect("a directory");
    let db = start("db", None);
    let seed = Some(db.handle().local_addr());
    let (_web, late) = (start("web", seed), start("late", seed));
    until_up(&Control::of(&db), 2).await;
    let (socket, _stop) = serve(&db, dir.path());
    let socket = socket.as_path();

    check("Self", &one(socket, "/v1/self").await);
    let arrivals = ask(socket, "GET", "/v1/members/web/arrivals", 2).await;
    check("Listening", &arrivals[0]);
    check("Heartbeat", &arrivals[1]);
    late.handle().leave(Leave::Restart(Duration::from_millis(300))).await.expect("it runs");
    until(&Control::of(&db), "late", Liveness::Down).await;

    let members = one(socket, "/v1/members").await;
    check("Members", &members);
    let names = |document: &Value| -> Vec<String> {
        let members = document["members"].as_array().expect("a list").iter();
        members.map(|member| member["name"].as_str().expect("text").to_owned()).collect()
    };
    assert_eq!(names(&members), ["db", "late", "web"], "this host is in the list");
    assert_eq!(names(&one(socket, "/v1/members?state=down,suspect").await), ["late"]);
    check("Problem", &one(socket, "/v1/members?state=dead").await);
    for name in ["db", "late", "web"] {
        check("Member", &one(socket, &format!("/v1/members/{name}")).await);
    }
    check("Snapshot", &one(socket, "/v1/events").await);
    let history = one(socket, "/v1/history").await;
    check("History", &history);
    let events = history["events"].as_array().expect("a list");
    let down = events.iter().find(|event| event["event"] == "down").expect("one is down");
    assert_eq!((&down["name"], &down["reason"]), (&"late".into(), &"did-not-return".into()));
    check("Problem", &one(socket, "/v1/history?since=soon").await);
    check("Outages", &one(socket, "/v1/outages?who=late&since=30d").await);
    check("Outages", &one(socket, "/v1/outages?timeline=true&search=e").await);
    check("Problem", &one(socket, "/v1/outages?until=soon").await);

    for status in [one(socket, "/v1/status").await, program(socket, &["status", "--json"]).await] {
        check("Status", &status);
        let problem = &status["problems"][0];
        assert_eq!((&status["well"], &problem["problem"]), (&false.into(), &"down".into()));
        assert!(problem["what"].as_str().expect("text").contains("; away since "), "{problem}");
    }
    check("MemberStatus", &program(socket, &["status", "late", "--json"]).await);
    check("Members", &program(socket, &["members", "--json"]).await);
    check("Member", &program(socket, &["forget", "late", "--json"]).await);
    check("LeaveResponse", &ask(socket, "POST", "/v1/leave", 1).await[0]);
}

/// Generators of clients cannot follow a reference into another schema, and need names.
#[test]
fn references_name_whole_components_and_operations_have_ids() {
    let targets = DOCUMENT.split("\"$ref\": \"#/components/schemas/").skip(1);
    for target in targets.filter_map(|rest| Some(rest.split_once('"')?.0)) {
        assert!(!target.contains('/'), "{target}");
    }
    let document: Value = serde_json::from_str(DOCUMENT).expect("JSON");
    for (path, item) in document["paths"].as_object().expect("paths") {
        let operations = item.as_object().expect("a path").iter().filter(|it| it.0 != "parameters");
        operations.for_each(|(_, it)| assert!(it["operationId"].is_string(), "{path}"));
    }
}
