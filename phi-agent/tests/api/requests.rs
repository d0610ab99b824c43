//! Goal: the `OpenAPI` document allows the same requests as the agent.
//!
//! Method: each text parameter and each field gets legal and illegal values. The agent must respond
//! with 400 if and only if the schema rejects the value.
#![expect(clippy::expect_used, reason = "the document and the responses are legal")]

use std::path::Path;

use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::UnixStream;

use super::agents::{LIMIT, serve, start};
use super::openapi::DOCUMENT;

async fn is_accepted(socket: &Path, method_and_target: &str, body: &str) -> bool {
    let mut stream = UnixStream::connect(socket).await.expect("it is served");
    let length = body.len();
    let request = format!("{method_and_target} HTTP/1.0\r\ncontent-length: {length}\r\n\r\n{body}");
    stream.write_all(request.as_bytes()).await.expect("it reads");
    let mut lines = BufReader::new(stream).lines();
    let status = tokio::time::timeout(LIMIT, lines.next_line()).await.expect("in time");
    !status.expect("text").expect("a response").contains(" 400 ")
}

/// Returns each key with each value.
fn pairs<K: Copy, V>(keys: impl Iterator<Item = K>, values: &[V]) -> Vec<(K, &V)> {
    keys.flat_map(|key| values.iter().map(move |value| (key, value))).collect()
}

#[tokio::test]
async fn text_parameters_match_the_document() {
    let (agent, dir) = (start("db", None), tempfile::tempdir().expect("a directory"));
    let (socket, _stop) = serve(&agent, dir.path());
    let document: Value = serde_json::from_str(DOCUMENT).expect("JSON");
    let texts = "|up|down,left|up,|a=|a=b=c|=b|db/pg|/pg|db/|a/b/c|0|90|90s|1.5h|2days3min|1x";
    let texts: Vec<&str> = texts.split('|').collect();
    for path in ["/v1/members", "/v1/available", "/v1/events", "/v1/history", "/v1/verdict"] {
        let parameters = document["paths"][path]["get"]["parameters"].as_array().expect(path);
        let of_text = parameters.iter().filter(|it| it["schema"]["type"] == "string");
        for (parameter, text) in pairs(of_text, &texts) {
            let name = parameter["name"].as_str().expect("text");
            let request = format!("GET {path}?{name}={text}");
            let is_allowed = jsonschema::is_valid(&parameter["schema"], &json!(text));
            assert_eq!(is_accepted(&socket, &request, "").await, is_allowed, "{request}");
        }
    }
}

#[tokio::test]
async fn bodies_match_the_document() {
    let document: Value = serde_json::from_str(DOCUMENT).expect("JSON");
    let values =
        json!([null, true, false, -1, 0, 0.5, 1, 256, 86_401, 2_764_801, "alive", "silent"]);
    for (request, name, base) in [
        ("POST /v1/leave", "LeaveRequest", json!({})),
        ("PUT /v1/services/job", "BeatRequest", json!({})),
        ("PUT /v1/services/job", "BeatRequest", json!({"reason": "silent"})),
        ("PUT /v1/services/job", "BeatRequest", json!({"back_within_s": 1})),
        ("PUT /v1/services/job", "BeatRequest", json!({"reporter": 1, "last": true})),
        ("PUT /v1/services/job", "BeatRequest", json!({"reporter": 1, "signal": 15})),
    ] {
        let (agent, dir) = (start("db", None), tempfile::tempdir().expect("a directory"));
        let (socket, _stop) = serve(&agent, dir.path());
        let schema = &document["components"]["schemas"][name];
        let validator = jsonschema::validator_for(schema).expect("a schema");
        let fields = schema["properties"].as_object().expect("fields").keys();
        for (field, value) in pairs(fields, values.as_array().expect("a list")) {
            let mut body = base.clone();
            body[field] = value.clone();
            let is_accepted = is_accepted(&socket, request, &body.to_string()).await;
            assert_eq!(is_accepted, validator.is_valid(&body), "{request} {body}");
        }
    }
}
