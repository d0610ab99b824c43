//! `whatif` and `report` judge a recording alike, and the code that `whatif` prints keeps its word.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

use serde_json::{Value, json};

use crate::{arrivals, json_of, phi_bench, run_on, sample, text};

/// The advice for the sample with an outage of 270 s. It takes long, so the tests share it.
static OUTAGE: LazyLock<Value> = LazyLock::new(|| advice(&sample("outage.csv")));

fn advice(input: &[u8]) -> Value {
    json_of(input, "whatif in --period 1s")
}

/// Feeds a recording to printed code, which takes the place of `PEERS` and `DETECTOR`. Prints for
/// each the silence after which it suspects the peer, after every arrival (ms).
const CASE: &str = r#"
fn NAME() -> Result<(), Box<dyn std::error::Error>> {
    let arrivals: &[(u64, u64)] = &ARRIVALS;
    let at = |ms: u64| phi_core::Timestamp::from_nanos(ms * 1_000_000);
    {
        PEERS
        let clock = phi_core::Clock::new();
        let mut downs = Vec::new();
        for &(number, ms) in arrivals {
            while let Some(now) = peers.next_deadline().filter(|it| *it < clock.instant(at(ms))) {
                while let Some(change) = peers.poll(now) {
                    if change == phi_core::Change::Down(()) { downs.push(number); }
                }
            }
            peers.heartbeat_at((), Some(number), clock.instant(at(ms)));
        }
        let down = loop {
            let now = peers.next_deadline().ok_or("never down")?;
            if std::iter::from_fn(|| peers.poll(now)).last() == Some(phi_core::Change::Down(())) {
                break clock.at(now);
            }
        };
        let last = at(arrivals[arrivals.len() - 1].1);
        println!("[{downs:?}, {}]", down.saturating_since(last).get());
    }
    {
        DETECTOR
        let mut downs = Vec::new();
        for &(number, ms) in arrivals {
            if detector.deadline(threshold) < at(ms) { downs.push(number); }
            detector.heartbeat_seq(number, at(ms));
        }
        let timeout = detector.deadline(threshold).saturating_since(detector.last());
        println!("[{downs:?}, {}]", timeout.get());
    }
    Ok(())
}
"#;

/// Runs `program` in a package that depends on phi-core, and returns its output.
fn run_rust(program: &str) -> String {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let package = folder.path();
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let core = json!(root.join("phi-core")); // TOML quotes a string as JSON does
    let manifest = format!(
        r#"package = {{ name = "printed", edition = "2024" }}
        bin = [{{ name = "printed", path = "main.rs" }}]
        dependencies = {{ phi-core = {{ path = {core} }} }}
        [workspace]"#
    );
    fs::write(package.join("Cargo.toml"), manifest).expect("writable");
    fs::write(package.join("main.rs"), program).expect("writable");
    // These versions of the crates are on this machine already.
    fs::copy(root.join("Cargo.lock"), package.join("Cargo.lock")).expect("writable");
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["run", "--quiet", "--offline", "--target-dir", "target"]).current_dir(package);
    let output = cargo.output().expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    text(&output)
}

/// Returns a table of 200 probes with random delays, a blackout, and an outage.
fn table(seed: u64, blackout: u64, outage: u64) -> String {
    let mut random = fastrand::Rng::with_seed(seed);
    let (first, second) = (random.u64(60..90), random.u64(110..150));
    let is_lost =
        |n| (first..first + blackout).contains(&n) || (second..second + outage).contains(&n);
    let rows = (0..200 + outage).filter(|n| !is_lost(*n));
    let rows = rows.map(|n| format!("{n},{}\n", random.u64(10..60)));
    ["seq,rtt_ms\n".to_owned()].into_iter().chain(rows).collect()
}

#[test]
fn the_printed_code_does_what_was_promised() {
    let inputs = [
        sample("outage.csv"),
        table(1, 0, 0).into(),
        table(2, 5, 14).into(),
        table(3, 3, 90).into(),
    ];
    let (mut program, mut calls, mut cases) = (String::new(), String::new(), Vec::new());
    for (number, input) in inputs.iter().enumerate() {
        let advice = if number == 0 { OUTAGE.clone() } else { advice(input) };
        let arrivals = arrivals(&run_on(input, "traces import csv in --period 1s --out out").2);
        let code = |at: &str| advice.pointer(at).and_then(Value::as_str).expect("code");
        let case = CASE.replace("NAME", &format!("case{number}"));
        let case = case.replace("PEERS", code("/peers/rust")).replace("DETECTOR", code("/rust"));
        program += &case.replace("ARRIVALS", &format!("{arrivals:?}"));
        write!(calls, "case{number}().unwrap();").expect("in memory");
        let pairs = arrivals.iter().zip(&arrivals[1..]);
        let outages: Vec<u64> = pairs.filter(|(a, b)| b.0 - a.0 > 11).map(|(_, b)| b.0).collect();
        assert_eq!(advice["outages"].as_array().map(Vec::len), Some(outages.len()));
        let peers = &advice["peers"]["advised"];
        cases.push((
            outages.clone(),
            ["false_alarms", "outages_missed", "timeout_end_s"].map(|it| peers[it].clone()),
        ));
        cases.push((
            outages,
            ["false_alarms_recorded", "outages_missed", "timeout_s"].map(|it| advice[it].clone()),
        ));
    }
    let output = run_rust(&format!("{program}fn main() {{ {calls} }}"));
    assert_eq!(output.lines().count(), cases.len());
    for (line, (outages, [alarms, missed, timeout_s])) in output.lines().zip(cases) {
        let (downs, timeout_ns): (Vec<u64>, f64) = serde_json::from_str(line).expect("JSON");
        let noticed = outages.iter().filter(|end| downs.contains(end)).count();
        assert_eq!(
            json!([downs.len() - noticed, outages.len() - noticed]),
            json!([alarms, missed])
        );
        assert_eq!(noticed, outages.len(), "no advice may tolerate an outage");
        let error = timeout_ns / 1e9 / timeout_s.as_f64().expect("a figure") - 1.0;
        assert!(error.abs() < 1e-4, "{line}: {timeout_s}");
    }
}

/// Runs `report` on a table. Returns its text, its results and its page.
fn report(input: &[u8], flags: &str) -> (String, Value, String) {
    let folder = tempfile::tempdir().expect("a folder for the test");
    fs::write(folder.path().join("in"), input).expect("writable");
    let command =
        format!("report --trace in --period 1s --detector phi --save json --out page {flags}");
    let output = phi_bench(folder.path(), &command.split_whitespace().collect::<Vec<_>>());
    let said = text(&output.expect("runs"));
    let read = |name| fs::read_to_string(folder.path().join(name)).expect("written");
    (said, read("json").parse().expect("JSON"), read("page"))
}

#[test]
fn whatif_and_report_agree_about_an_outage() {
    let advice = &*OUTAGE;
    let (said, results, page) = report(&sample("outage.csv"), "");
    for place in 0..2 {
        let (preset, cost) =
            (&advice["peers"]["presets"][place], &results["defaults"][place]["known"]);
        assert_eq!(preset["timeout_mean_s"], cost["periods"]);
        assert_eq!(json!([preset["false_alarms"], cost["rate"]]), json!([0, 0.0]));
    }
    // The bare model has learnt the outage, in both commands.
    let figure = |value: &Value| value.as_f64().expect("a figure");
    let line = results["detectors"][1]["line"].as_array().expect("a line");
    let above = line.iter().find(|at| figure(&at[0]) >= figure(&advice["phi"])).expect("a point");
    assert!(figure(&advice["timeout_without_limit_s"]) > 270.0 && figure(&above[1]) > 270.0);
    assert_eq!(json!([advice["timeout_s"], advice["limit_s"]]), json!([11.0, 11.0]));
    for part in ["Outages: 1.", "Outages missed", "| 0 of 1 |", "with and without the rule"] {
        assert!(said.contains(part), "{part}: {said}");
    }
    let answer = said.lines().next().expect("an answer");
    assert!(answer.starts_with("phi does not clearly beat a tuned timeout on this network: "));
    let body = page.split_once("<body>\n").expect("a body").1;
    assert!(body.starts_with(&format!("<h1 class=\"answer\">{answer}</h1>")), "{body:.300}");
    assert!(!page.contains("known network") && !said.contains("known network"));

    let (said, results, _) = report(table(4, 0, 70).as_bytes(), "--outage 5m");
    assert!(figure(&results["defaults"][0]["known"]["rate"]) > 0.0, "it is a false alarm now");
    assert!(!said.contains("Outages"), "{said}");
}

#[test]
fn the_answer_ends_with_a_plain_timeout_only_if_it_is_as_good() {
    // The plain timeout needs a margin above a silence of 4 s, which the quick preset just bridges.
    for (lost, timeout) in [(0..0, Some("3.00")), (20..23, None), (70..77, Some("10.0"))] {
        let rows = (0..130).filter(|n| !lost.contains(n)).map(|n| format!("{n},20\n"));
        let table: String = ["seq,rtt_ms\n".to_owned()].into_iter().chain(rows).collect();
        let said = run_on(table, "whatif in --period 1s").1;
        let (answer, _) = said.split_once("\n\n").expect("paragraphs");
        let last = answer.lines().last().expect("a line");
        let plain =
            last.strip_prefix("For the library only: on this recording, a plain timeout of ");
        let named = plain.and_then(|it| it.split_once(" s is as good"));
        assert_eq!(named.map(|it| it.0), timeout, "{said}");
    }
}

#[test]
fn the_page_has_a_table_of_advice_and_no_empty_chart() {
    for (input, is_long) in [(sample("outage.csv"), true), (table(1, 0, 0).into(), false)] {
        let (_, _, page) = report(&input, "");
        let advised = "<td><b>Peers::responsive</b> (advised)</td>\
                       <td data-heading=\"false alarms\">0</td>\
                       <td data-heading=\"outages missed\">0</td>";
        assert!(page.contains(advised));
        for chart in ["<svg class=\"bars\"", "All thresholds"] {
            assert_eq!(page.contains(chart), is_long, "{chart}");
        }
    }
}
