//! An agent starts from a made-up `services.json`, takes made-up reports, and starts again.
//!
//! Each report is accepted or refused, and the list stays legal. A restart loses no service, and
//! restored state has never failed.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::net::TcpListener;
use std::path::Path;
use std::time::Duration;

use arbitrary::Arbitrary;
use phi_agent::api::listener::ApiListener;
use phi_agent::api::server;
use phi_node::internal::driver::{Agent, Control, Options};
use phi_node::internal::services::{ServiceObservation, ServiceState};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::UnixStream;

/// The name of a field, and values at its limits.
type Field = (&'static str, &'static [&'static str]);

const NAMES: [&str; 4] = ["a", "b", "-c", "d"];
const FLAGS: &[&str] = &["true", "false"];
const SECONDS: &[&str] = &["0", "1e-9", "0.05", "1", "86401", "2764800", "2764801", "1e300"];
/// The agent connects to a legal port, so that one is always a listener of this run.
const PORTS: &[&str] = &["0", "PORT", "PORT", "65536"];
const CODES: &[&str] = &["0", "9", "255", "256"];
const MOMENTS: &[&str] = &["0", "1800000000000", "9223372036854775807", "18446744073709551615"];
const LENGTHS: &[&str] = &[
    r#"{"secs":0,"nanos":0}"#,
    r#"{"secs":1,"nanos":0}"#,
    r#"{"secs":2764800,"nanos":0}"#,
    r#"{"secs":18446744073709551615,"nanos":999999999}"#,
];
const REASONS: &[&str] = &[
    r#""alive""#,
    r#""ended""#,
    r#""starting""#,
    r#""failed""#,
    r#""exited""#,
    r#""killed""#,
    r#""check-failed""#,
    r#""silent""#,
    r#""detached""#,
    r#""maintenance""#,
    r#""overdue""#,
    r#""host-unreachable""#,
    r#""removed""#,
];
const MESSAGES: &[&str] = &[r#""""#, r#""a\nb\u0000""#, r#""\u001b[31mred\u001b[""#, r#""LONG""#];
/// Any field may get one of these.
const WRONG: [&str; 5] = ["null", "-1", "1.5", "\"\"", "[]"];

const SAVED: [Field; 14] = [
    ("uid", &["0", "1000", "4294967295"]),
    ("every", LENGTHS),
    ("ended", FLAGS),
    ("long_every", LENGTHS),
    ("grace", LENGTHS),
    ("port", PORTS),
    ("reason", REASONS),
    ("code", CODES),
    ("message", MESSAGES),
    ("deadline_ms", MOMENTS),
    ("back_by_ms", MOMENTS),
    ("back_within_s", &["0", "60", "4294967295"]),
    ("lost", &[r#""last-run""#, r#""schedule""#]),
    ("reporter", &[r#"{"token":1}"#, r#"{"token":2,"pid":-1}"#, r#"{"token":2,"pid":2147483647}"#]),
];

const REPORT: [Field; 11] = [
    ("every_s", SECONDS),
    ("reason", REASONS),
    ("reason", REASONS),
    ("code", CODES),
    ("grace_s", SECONDS),
    ("port", PORTS),
    ("message", MESSAGES),
    ("reporter", &["1", "2", "4294967295"]),
    ("evidence", FLAGS),
    ("last", FLAGS),
    ("back_within_s", SECONDS),
];

#[derive(Arbitrary, Debug)]
pub(crate) struct Input {
    #[arbitrary(with = crate::few)]
    saved: Vec<Object>,
    /// Where the file is cut off.
    end: Option<Option<u16>>,
    #[arbitrary(with = crate::rest)]
    reports: Vec<Object>,
}

#[derive(Arbitrary, Debug)]
struct Object {
    name: u8,
    /// Pairs of a field and a value.
    #[arbitrary(with = crate::few)]
    fields: Vec<(u8, u8)>,
}

impl Object {
    fn name(&self) -> &'static str {
        pick(&NAMES, self.name)
    }

    /// Returns JSON with the fields of `usual`, unless the input has them, too.
    fn json(&self, all: &[Field], usual: &[(&'static str, &str)]) -> String {
        let chosen = self.fields.iter().map(|(field, value)| {
            let (name, values) = pick(all, *field);
            (name, pick(if *value < 248 { values } else { &WRONG }, *value))
        });
        let fields: BTreeMap<_, _> = usual.iter().copied().chain(chosen).collect();
        let fields: Vec<_> = fields.iter().map(|(name, it)| format!("\"{name}\":{it}")).collect();
        format!("{{{}}}", fields.join(",")).replace("LONG", &"\u{e9}".repeat(100))
    }
}

fn pick<T: Copy>(all: &[T], number: u8) -> T {
    all[usize::from(number) % all.len()]
}

pub(crate) fn run(input: Input) {
    let temporary = tempfile::tempdir().expect("a folder");
    let (dir, socket) = (temporary.path(), temporary.path().join("phi.sock"));
    let service = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let port = service.local_addr().expect("bound").port().to_string();
    fs::write(dir.join("services.json"), input.file(&port)).expect("writable");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.expect("a runtime").block_on(async {
        let agent = start(dir).await;
        let listener = ApiListener::bind(&socket).expect("a free path");
        tokio::spawn(server::serve(listener, Control::of(&agent), std::future::pending()));
        // The list can lag behind the reports, because a host limits its changes.
        let mut accepted = names(&agent).await;
        for report in &input.reports {
            let body = report.json(&REPORT, &[]).replace("PORT", &port);
            if put(&socket, report.name(), &body).await {
                accepted.insert(report.name().to_owned());
            }
            list(&agent).await;
        }
        agent.leave().await.expect("it leaves");

        let copy = dir.join("services.json.damaged");
        let _may_be_missing = fs::remove_file(&copy);
        let agent = start(dir).await;
        assert_eq!(names(&agent).await, accepted);
        assert!(!copy.exists(), "the agent rejects its own file");
        agent.leave().await.expect("it leaves");
        wait_for_writes(dir).await;
    });
}

impl Input {
    fn file(&self, port: &str) -> Vec<u8> {
        let entry = |it: &Object| {
            let name = format!("\"{}\"", it.name());
            let usual = [("name", &*name), ("uid", "0"), ("every", LENGTHS[1]), ("ended", "false")];
            it.json(&SAVED, &usual)
        };
        let entries: Vec<_> = self.saved.iter().map(entry).collect();
        let mut file = format!("[{}]", entries.join(",")).replace("PORT", port).into_bytes();
        if let Some(end) = self.end.flatten() {
            file.truncate(usize::from(end) % file.len());
        }
        file
    }
}

/// On a slow disk, the last agent still writes, and holds the directory.
async fn wait_for_writes(dir: &Path) {
    let lock = dir.join("lock");
    let free = tokio::task::spawn_blocking(|| File::open(lock).and_then(|file| file.lock()));
    let _none_at_first = free.await;
}

async fn start(dir: &Path) -> Agent {
    wait_for_writes(dir).await;
    let legal = |name: &str| name.parse().expect("a name");
    let options = Options {
        bind: "127.0.0.1:0".parse().expect("an address"),
        interval: Duration::from_millis(10),
        state_dir: Some(dir.to_owned()),
        ..Options::new(legal("host"), legal("test"))
    };
    let agent = Agent::start(options).expect("it starts");
    let restored = list(&agent).await;
    assert!(!restored.iter().any(|it| it.failed), "{restored:?}");
    agent
}

async fn list(agent: &Agent) -> Vec<ServiceObservation> {
    let all = agent.handle().services().await.expect("it runs");
    for it in &all {
        let message = it.message.as_deref().unwrap_or_default();
        assert!(message.len() <= 120 && !message.contains(char::is_control), "{it:?}");
        assert!(!it.failed || (it.state == ServiceState::Down && !it.maintenance), "{it:?}");
    }
    all
}

async fn names(agent: &Agent) -> BTreeSet<String> {
    list(agent).await.iter().map(|it| it.name.to_string()).collect()
}

/// Returns whether the agent accepts the report.
async fn put(socket: &Path, name: &str, body: &str) -> bool {
    let head = format!("PUT /v1/services/{name} HTTP/1.0\r\ncontent-length: {}", body.len());
    let mut stream = UnixStream::connect(socket).await.expect("it listens");
    stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes()).await.expect("it reads");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.expect("text");
    let is_legal = ["HTTP/1.0 200", "HTTP/1.0 4"].iter().any(|it| answer.starts_with(it));
    assert!(is_legal, "{body}: {answer}");
    answer.starts_with("HTTP/1.0 200")
}
