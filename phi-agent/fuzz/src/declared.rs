//! Made-up declarations of services, and made-up answers to their HTTP checks.
//!
//! A declaration that is accepted has a request with one line for each header, whose values no
//! output shows. A response has the same status however its bytes are split.

use std::io::Write as _;

use phi_agent::settings::{Layer, Sources, Surroundings};
use phi_node::internal::driver::read_status;
use tokio::io::AsyncReadExt as _;

/// Bytes from 128 on stand for these pieces, so that random inputs get past the first line.
const SETTINGS: [&str; 30] = [
    "\n[services.web]\nport = 80\n",
    "\n[services.'-a.b']\nport = 65535\n",
    "\n[services.",
    "]\n",
    "\nport = ",
    "\nhttp = \"/",
    "\nhttp = '/healthz'\n",
    "\nevery = \"",
    "\nlimit = '10ms'\n",
    "\ngrace = \"",
    "32days\"\n",
    "999999999999y\"\n",
    "\"\n",
    "\\r\\n",
    "\\u0000",
    "\naddress = \"",
    "127.0.0.1\"\n",
    "\nhttp = \"https://",
    "\nhttp = 'http://localhost:81/a?b'\n",
    "[::1]",
    ":8443/",
    "\nheaders = { Authorization = \"",
    "\nheaders.Key = 'SECRET'\n",
    "SECRET\" }\n",
    "\nstatus = [200, ",
    "\nstatus = [429]\n",
    "\n[[services]]\n",
    "\n[services.job]\nevery = '1h'\ngrace = '0s'\n",
    "\nuser = ",
    "services = { a = { port = 1 } }\n",
];
const RESPONSE: [&str; 10] = [
    "HTTP/1.1 200 OK\r\n",
    "HTTP/1.1 100 Continue\r\n\r\n",
    "HTTP/1.1 103 Hints\r\n",
    "HTTP/1.0 ",
    "503",
    "Content-Length: ",
    "99999999999999999999",
    "Name: value\r\n",
    "\r\n",
    "\n",
];

pub(crate) fn run(data: &[u8]) {
    settings(&spell(data, &SETTINGS));
    response(&spell(data, &RESPONSE), data.len());
}

fn spell(data: &[u8], pieces: &[&str]) -> Vec<u8> {
    let piece = |byte: &u8| match byte {
        ..128 => vec![*byte],
        _ => pieces[usize::from(*byte) % pieces.len()].as_bytes().to_vec(),
    };
    data.iter().flat_map(piece).collect()
}

fn settings(text: &[u8]) {
    let mut file = tempfile::NamedTempFile::new().expect("a file");
    file.write_all(text).expect("room");
    let Ok(sources) = Sources::of(Layer::default()).over_file(file.path()) else { return };
    let Ok(settings) = sources.resolve(&Surroundings::here()) else { return };
    let services = settings.values.services.unwrap_or_default();
    for it in services.declared() {
        assert!(!it.every.is_zero() && !it.limit.is_zero());
        let Some(http) = it.http else { continue };
        assert!(http.path.starts_with('/') && !http.path.contains(' '), "{http:?}");
        let request = http.request(([127, 0, 0, 1], 80).into());
        let lines: Vec<_> =
            request.strip_suffix("\r\n\r\n").expect("an end").split("\r\n").collect();
        assert!(lines.iter().all(|line| !line.is_empty() && !line.contains(char::is_control)));
        assert!(lines.len() <= http.headers.len() + 5, "{lines:?}");
        let shown = serde_json::to_value(&services).expect("JSON");
        let shown = &shown[it.name.as_str()]["headers"];
        assert!(http.headers.iter().all(|header| shown[&header.name] != *header.value), "{shown}");
    }
}

fn response(bytes: &[u8], roll: usize) {
    let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
    let status = |split| {
        let (first, second) = bytes.split_at(split);
        runtime.block_on(read_status(&mut first.chain(second))).ok()
    };
    let whole = status(0);
    assert!(whole.is_none_or(|status| (200..1_000).contains(&status)), "{whole:?}");
    assert_eq!(status(roll * 7 % (bytes.len() + 1)), whole);
}
