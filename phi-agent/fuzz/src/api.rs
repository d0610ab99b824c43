//! Random requests to the local API of an agent that has one other member.
//!
//! Each request gets a legal response without a server error, or a closed connection. Afterwards
//! the agent still answers.

use std::cell::RefCell;
use std::path::PathBuf;
use std::time::Duration;

use arbitrary::Arbitrary;
use phi_agent::api::listener::ApiListener;
use phi_agent::api::server;
use phi_node::internal::driver::{Agent, Control, Options};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::UnixStream;
use tokio::runtime::{self, Runtime};
use tokio::time::timeout;

const METHODS: [&str; 6] = ["GET", "GET", "POST", "PUT", "HEAD", "OPTIONS"];

/// Parts of paths. `b` is the name of the other member.
const WORDS: [&str; 14] = [
    "/v1",
    "/self",
    "/members",
    "/events",
    "/leave",
    "/arrivals",
    "/b",
    "/a",
    "/",
    "?",
    "%",
    "%00",
    "%ff",
    "/\u{e9}",
];

const HEADERS: [&str; 10] = [
    "Host: phi",
    "Content-Type: application/json",
    "Content-Length: 2",
    "Content-Length: 99999999999999999999",
    "Content-Length: 70000",
    "Transfer-Encoding: chunked",
    "Connection: keep-alive",
    "Connection: upgrade",
    "Expect: 100-continue",
    "Accept: text/html",
];

const BODIES: [&str; 6] = [
    "{}",
    "{\"back_within_s\":1}",
    "{\"back_within_s\":-1e999}",
    "[[[[",
    "2\r\n{}\r\n0\r\n\r\n",
    "null",
];

/// The wait for a response before the client closes its side.
const PATIENCE: Duration = Duration::from_millis(2);

/// The longest wait for anything. None comes near it.
const LIMIT: Duration = Duration::from_mins(1);

#[derive(Arbitrary, Debug)]
pub(crate) enum Input {
    Bytes(#[arbitrary(with = crate::bytes)] Vec<u8>),
    Request {
        method: u8,
        #[arbitrary(with = crate::few)]
        path: Vec<u8>,
        #[arbitrary(with = crate::few)]
        headers: Vec<u8>,
        body: u8,
        #[arbitrary(with = crate::bytes)]
        rest: Vec<u8>,
    },
}

impl Input {
    fn bytes(self) -> Vec<u8> {
        let (method, path, headers, body, rest) = match self {
            Self::Bytes(bytes) => return bytes,
            Self::Request { method, path, headers, body, rest } => {
                (method, path, headers, body, rest)
            }
        };
        let path = path.into_iter().map(|word| pick(&WORDS, word)).collect::<String>();
        let mut request = format!("{} /v1{path} HTTP/1.1\r\n", pick(&METHODS, method));
        for header in headers {
            request += pick(&HEADERS, header);
            request += "\r\n";
        }
        request += "\r\n";
        request += pick(&BODIES, body);
        [request.into_bytes(), rest].concat()
    }
}

fn pick(words: &[&'static str], number: u8) -> &'static str {
    words[usize::from(number) % words.len()]
}

/// Two agents, and the API of one of them.
struct Served {
    runtime: Runtime,
    agents: [Agent; 2],
    socket: PathBuf,
    _dir: TempDir,
}

thread_local! {
    /// Starting agents takes longer than a request, so they serve many.
    static SERVED: RefCell<Option<Served>> = const { RefCell::new(None) };
}

pub(crate) fn run(input: Input) {
    SERVED.with_borrow_mut(|served| {
        let running = served.get_or_insert_with(Served::start);
        let answer = running.ask(&input.bytes(), PATIENCE);
        let after = running.ask(b"GET /v1/members/b HTTP/1.1\r\nHost: phi\r\n\r\n", LIMIT);
        if [&answer, &after].iter().any(|answer| has_code(answer, "stopping")) {
            running.wait_for_end(); // the request was to leave
            *served = None;
            return;
        }
        // Streams of half-closed requests keep their places for some seconds, so 503 is legal.
        let has_status = [&b"HTTP/1.1 "[..], b"HTTP/1.0 "].iter().any(|it| answer.starts_with(it));
        let is_fault = answer.get(9) == Some(&b'5') && answer.get(9..12) != Some(b"503");
        let is_legal = has_status && !is_fault;
        assert!(answer.is_empty() || is_legal, "{}", answer.escape_ascii());
        assert!(after.starts_with(b"HTTP/1.1 200 "), "{}", after.escape_ascii());
    });
}

/// Returns whether this is the problem document with this code.
fn has_code(answer: &[u8], code: &str) -> bool {
    let text = String::from_utf8_lossy(answer);
    text.starts_with("HTTP/1.1 503 ") && text.contains(&format!("\"code\":\"{code}\""))
}

impl Served {
    fn start() -> Self {
        let runtime = runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.expect("a runtime");
        let dir = tempfile::tempdir().expect("a folder");
        let socket = dir.path().join("phi.sock");
        let agents = runtime.block_on(async {
            let a = Agent::start(options("a")).expect("it starts");
            let mut b = options("b");
            b.seeds = vec![a.handle().local_addr().to_string().parse().expect("a seed")];
            let b = Agent::start(b).expect("it starts");
            let mut met = a.handle().subscribe().await.expect("it runs");
            if met.snapshot.members.is_empty() {
                met.events.recv().await.expect("it meets the other one");
            }
            let listener = ApiListener::bind(&socket).expect("a free path");
            tokio::spawn(server::serve(listener, Control::of(&a), std::future::pending()));
            [a, b]
        });
        Self { runtime, agents, socket, _dir: dir }
    }

    /// Sends a request and returns the beginning of the response, because some responses never end.
    /// If there is none for as long as `patience`, the request may be incomplete: it ends then.
    fn ask(&self, request: &[u8], patience: Duration) -> Vec<u8> {
        let mut answer = vec![0; 1 << 10];
        let exchange = async {
            let mut stream = UnixStream::connect(&self.socket).await.expect("it listens");
            // The server may close the connection before it has read everything.
            let _closed = stream.write_all(request).await;
            let head = if let Ok(read) = timeout(patience, stream.read(&mut answer)).await {
                read
            } else {
                let _closed = stream.shutdown().await;
                timeout(LIMIT, stream.read(&mut answer)).await.expect("the connection ends")
            };
            answer.truncate(head.unwrap_or(0));
            // The code of the problem may come after the head.
            if answer.starts_with(b"HTTP/1.1 503 ") {
                let rest = timeout(LIMIT, stream.read_to_end(&mut answer)).await;
                let _closed = rest.expect("the connection ends");
            }
        };
        self.runtime.block_on(exchange);
        answer
    }

    fn wait_for_end(&mut self) {
        let [agent, _other] = &mut self.agents;
        let end = async { timeout(LIMIT, agent.ended()).await };
        self.runtime.block_on(end).expect("it ends in time").expect("it leaves");
    }
}

fn options(name: &str) -> Options {
    let legal = |name: &str| name.parse().expect("a name");
    Options {
        bind: "127.0.0.1:0".parse().expect("an address"),
        interval: Duration::from_millis(10),
        ..Options::new(legal(name), legal("test"))
    }
}
