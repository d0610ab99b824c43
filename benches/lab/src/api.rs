//! Sends requests to the local sockets of `phi-agent`: HTTP, one request per connection.

use std::io::{Read as _, Write as _};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;

/// The longest wait for an answer. The agent may have no processor time.
const ANSWER_MAX: Duration = Duration::from_secs(30);

/// The longest answer that is accepted (bytes).
const ANSWER_BYTES_MAX: u64 = 64 << 20;

/// Returns the JSON document at `path` of the agent with this socket.
pub(crate) fn get(socket: &Path, path: &str) -> Result<Value> {
    ask(socket, "GET", path, "").with_context(|| format!("{}: {path}", socket.display()))
}

/// Sends a JSON document to `path`, and returns the answer.
pub(crate) fn put(socket: &Path, path: &str, body: &Value) -> Result<Value> {
    let answer = ask(socket, "PUT", path, &body.to_string());
    answer.with_context(|| format!("{}: {path}", socket.display()))
}

fn ask(socket: &Path, method: &str, path: &str, body: &str) -> Result<Value> {
    let mut stream = UnixStream::connect(socket)?;
    stream.set_read_timeout(Some(ANSWER_MAX))?;
    let request = format!(
        "{method} {path} HTTP/1.1\r\nHost: agent\r\nConnection: close\r\n\
         Content-Length: {}\r\n\r\n{body}",
        body.len()
    );
    stream.write_all(request.as_bytes())?;
    let mut answer = String::new();
    stream.take(ANSWER_BYTES_MAX).read_to_string(&mut answer)?;
    let (head, body) = answer.split_once("\r\n\r\n").context("the answer is incomplete")?;
    let status = head.lines().next().unwrap_or_default();
    ensure!(status.contains(" 200 "), "{status}");
    Ok(serde_json::from_str(body)?)
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead as _, BufReader};
    use std::os::unix::net::UnixListener;
    use std::thread;

    use super::*;

    fn answered(answer: &'static str) -> Result<Value> {
        let folder = tempfile::tempdir().expect("a folder for the test");
        let socket = folder.path().join("agent.sock");
        let listener = UnixListener::bind(&socket).expect("free");
        let server = thread::spawn(move || {
            let (mut client, _) = listener.accept().expect("a client connects");
            let lines = BufReader::new(&client).lines().map(|line| line.expect("a request"));
            let request: Vec<_> = lines.take_while(|line| !line.is_empty()).collect();
            client.write_all(answer.as_bytes()).expect("the client reads");
            request
        });
        let value = get(&socket, "/v1/self");
        let request = server.join().expect("served");
        assert_eq!(request[0], "GET /v1/self HTTP/1.1");
        value
    }

    /// Goal: a JSON document is returned, and any other answer is an error.
    #[test]
    fn only_json_documents_are_accepted() {
        let value = answered("HTTP/1.1 200 OK\r\na: b\r\n\r\n{\"pid\":5}").expect("a document");
        assert_eq!(value["pid"], 5);
        for bad in ["", "HTTP/1.1 404 No\r\n\r\n{}", "HTTP/1.1 200 OK\r\n\r\n{"] {
            assert!(answered(bad).is_err(), "{bad}");
        }
    }
}
