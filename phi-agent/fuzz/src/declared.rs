//! Made-up declarations of services, and made-up answers to their HTTP checks.
//!
//! A declaration that is accepted has a path that stays within its line of the request. A response
//! has the same status however its bytes are split.

use std::io::Write as _;

use phi_agent::driver::read_status;
use phi_agent::settings::{Layer, Sources, Surroundings};
use tokio::io::AsyncReadExt as _;

/// Bytes from 128 on stand for these pieces, so that random inputs get past the first line.
const SETTINGS: [&str; 16] = [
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
    "services = { a = { port = 1 } }\n",
];
const RESPONSE: [&str; 8] = [
    "HTTP/1.1 200 OK\r\n",
    "HTTP/1.1 100 Continue\r\n\r\n",
    "HTTP/1.1 103 Hints\r\n",
    "HTTP/1.0 ",
    "503",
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
    for it in settings.values.services.unwrap_or_default().declared() {
        let path = it.http.unwrap_or_else(|| "/".to_owned());
        assert!(path.starts_with('/') && !path.contains([' ', '\r', '\n', '\0']), "{path:?}");
        assert!(!it.every.is_zero() && !it.limit.is_zero());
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
