//! Fuzz target: any bytes give an error, or arrivals in order of time with distinct numbers.
#![no_main]

#[path = "../../src/recording/mod.rs"]
#[expect(unused, reason = "only the readers are fuzzed")]
mod recording;

use std::collections::BTreeSet;

use phi_core::model::Nanos;
use recording::Options;
use recording::lines::Lines;
use recording::reader::Reader;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let column = |name: &str| Some(name.to_owned());
    let plain = Options::default();
    let options = match data.len() % 6 {
        0 => Options { period: Some(Nanos::new(1_000_000_000)), ..plain },
        1 => Options { sequence: column("1"), arrival: column("2"), no_header: true, ..plain },
        2 => Options { sent: column("1"), delay: column("2"), ..plain },
        _ => plain,
    };
    let reader = Lines::of(data, "fuzz").and_then(|lines| Reader::start(lines, &options));
    let Ok(mut reader) = reader else { return };
    let (mut last, mut numbers) = (None, BTreeSet::new());
    while let Some(line) = reader.next().expect("small files are checked at the start") {
        assert!(last.replace(line.arrival.at) <= Some(line.arrival.at));
        assert!(numbers.insert(line.arrival.sequence));
    }
    assert!(numbers.len() > 1 && reader.header().period > Nanos::ZERO);
});
