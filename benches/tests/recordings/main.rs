//! Recordings from the view of users: importing them, showing them, and deriving settings.
#![expect(clippy::expect_used, reason = "a test may fail with a panic")]

mod advice;
mod clocks;
mod columns;
mod delays;
mod failures;
mod files;
mod forms;
mod hints;
mod invented;
mod keyed;
mod logs;
mod misleading;
mod pace;
mod promises;
mod refusals;
mod scripts;
mod tables;
mod warnings;

use std::assert_matches;
use std::path::Path;
use std::process::{Command, Output};
use std::{fs, io};

/// Returns `few`, or `all` if `PHI_ALL_SEEDS=1` asks for the full number of random runs.
fn seeds(few: u64, all: u64) -> u64 {
    if std::env::var_os("PHI_ALL_SEEDS").is_some_and(|it| it == "1") { all } else { few }
}

fn phi_bench(folder: &Path, arguments: &[&str]) -> io::Result<Output> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_phi-bench"));
    // Nearly all the time of `whatif` goes into the seeds of its simulations.
    command.env("PHI_BENCH_RUNS", seeds(1, 20).to_string());
    command.current_dir(folder).args(arguments).output()
}

/// Runs `command` next to the file `in`. Returns whether it succeeded, all that it printed, and the
/// file `out`.
fn run_on(input: impl AsRef<[u8]>, command: &str) -> (bool, String, String) {
    let folder = tempfile::tempdir().expect("a folder for the test");
    fs::write(folder.path().join("in"), &input).expect("writable");
    let arguments: Vec<&str> = command.split_whitespace().collect();
    let output = phi_bench(folder.path(), &arguments).expect("runs");
    assert_matches!(output.status.code(), Some(0 | 1), "{output:?}");
    assert!(fs::read(folder.path().join("in")).expect("still there") == input.as_ref());
    let printed = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
    let out = fs::read_to_string(folder.path().join("out")).unwrap_or_default();
    (output.status.success(), printed, out)
}

/// Returns the JSON document that `command` prints.
fn json_of(input: impl AsRef<[u8]>, command: &str) -> serde_json::Value {
    let (_, printed, _) = run_on(input, &format!("{command} --json"));
    serde_json::from_str(printed.lines().next().expect("output")).expect(&printed)
}

fn sample(name: &str) -> Vec<u8> {
    fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/recordings/inputs").join(name))
        .expect(name)
}

/// Returns the numbers and times in a recording (ms).
fn arrivals(recording: &str) -> Vec<(u64, u64)> {
    let lines = recording.lines().filter(|line| !line.starts_with('#'));
    let pairs = lines.map(|line| line.split_once(' ').expect("two figures"));
    let parse = |text: &str| text.parse::<u64>().expect("a number");
    pairs.map(|(number, ns)| (parse(number), parse(ns) / 1_000_000)).collect()
}

fn text(output: &Output) -> String {
    assert!(output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Returns a log of `ping -D` with a reply every 100 ms. Delays follow a power law, and one reply
/// in 97 is lost.
fn ping_log() -> String {
    let line = |number: u64| {
        let spread = (number * 7_919 % 1_000 + 1) as f64 / 1_000.0;
        let late = 0.002 / spread.sqrt();
        let stamp = 1_700_000_000.0 + number as f64 / 10.0 + late;
        let rtt = late * 1e3;
        format!("[{stamp:.6}] 64 bytes from 192.0.2.1: icmp_seq={number} ttl=57 time={rtt:.3} ms\n")
    };
    (1..8_000_u64).filter(|number| number % 97 != 0).map(line).collect()
}

const IMPORT: &[&str] =
    &["traces", "import", "ping", "ping.log", "--period", "100ms", "--out", "office.txt.gz"];

/// Goal: three commands lead from a log of ping to a threshold and settings.
#[test]
fn from_ping_to_a_threshold() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let path = folder.path();
    fs::write(path.join("ping.log"), ping_log()).expect("writable");
    let imported = text(&phi_bench(path, IMPORT).expect("runs"));
    assert!(
        imported.contains("7917 arrivals, one every 100") && imported.contains("82 lost"),
        "{imported}"
    );

    let shown = text(&phi_bench(path, &["traces", "show", "office.txt.gz"]).expect("runs"));
    assert!(shown.contains("7999 in 13.3 min, 82 lost (1.03 %)"), "{shown}");

    let arguments = ["whatif", "--trace", "office.txt.gz", "--alarms-per", "10h", "--json"];
    let output = phi_bench(path, &arguments).expect("runs");
    let document: serde_json::Value = serde_json::from_str(&text(&output)).expect("JSON");
    let phi = document["phi"].as_f64().expect("a number");
    assert!((5.56..5.6).contains(&phi), "log₁₀ of 360,000 heartbeats: {phi}");
    assert_eq!(document["false_alarms_recorded"], 0);
    let settings = document["settings"].as_str().expect("settings");
    assert_eq!(settings, "interval = \"1s\"\ntolerate-pause = \"2s\"\n", "the defaults are good");

    let refused = phi_bench(path, &[&arguments[..4], &["30d"]].concat()).expect("runs");
    assert_eq!(refused.status.code(), Some(1), "30 days are too long for 13 minutes");
    let message = String::from_utf8_lossy(&refused.stderr);
    assert!(message.contains("Record for 7h 12m or longer"), "{message}");
}

/// Goal: the error for a wrong file names the line, and no file is left behind.
#[test]
fn a_failed_import_leaves_no_file() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    fs::write(folder.path().join("t.csv"), "seq,at\n1,1.0\n2,later\n").expect("writable");
    let arguments = ["traces", "import", "csv", "t.csv", "--arrival", "at", "--out", "t.txt.gz"];
    let output = phi_bench(folder.path(), &arguments).expect("runs");
    let message = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1));
    assert_eq!(message, "phi-bench: t.csv:3: `later` is not a decimal number\n");
    let left: Vec<_> = fs::read_dir(folder.path()).expect("readable").collect();
    assert_eq!(left.len(), 1, "{left:?}");
}

/// Goal: published data sets are listed with licence and instructions, and the included traces are
/// listed.
#[test]
fn the_list_names_origin_and_licence() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let listed = text(&phi_bench(folder.path(), &["traces", "list"]).expect("runs"));
    for part in ["veth_pause_10ms", "zxr805/CICV5G", "CC BY-SA 4.0", "traces import"] {
        assert!(listed.contains(part), "{part}: {listed}");
    }
    let json = text(&phi_bench(folder.path(), &["traces", "list", "--json"]).expect("runs"));
    let document: serde_json::Value = serde_json::from_str(&json).expect("JSON");
    assert_eq!(document["included"].as_array().map(Vec::len), Some(9));
    assert_eq!(document["of_others"].as_array().map(Vec::len), Some(4));
}
