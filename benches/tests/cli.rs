//! The program from the view of its users: exit codes, output and files.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::{fs, io};

use needs::Need;
use phi_bench::results::Results;

#[path = "../../phi-agent/tests/needs/mod.rs"]
#[expect(dead_code, reason = "the benchmark has only one of these needs")]
mod needs;

fn phi_bench(folder: &Path, arguments: &[&str]) -> io::Result<Output> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_phi-bench"));
    // The tests of `recordings` check the simulations of the advice.
    command.env("PHI_BENCH_RUNS", "1").current_dir(folder).args(arguments).output()
}

/// Returns what the program prints on a terminal. This needs Python.
fn on_a_terminal(folder: &Path, arguments: &[&str]) -> io::Result<String> {
    let mut command = Command::new("python3");
    command.args([
        "-c",
        "import pty, sys; pty.spawn(sys.argv[1:])",
        env!("CARGO_BIN_EXE_phi-bench"),
    ]);
    command.env("PHI_BENCH_RUNS", "1").current_dir(folder).args(arguments);
    Ok(String::from_utf8_lossy_owned(command.output()?.stdout))
}

/// Returns a recording with a heartbeat every millisecond. Some are lost and some are late.
fn recording() -> String {
    let mut lines = vec!["# name: small".to_owned(), "# period_ns: 1000000".to_owned()];
    lines.extend((0..1_500_u64).filter(|sequence| sequence % 37 != 36).map(|sequence| {
        format!("{sequence} {}", sequence * 1_000_000 + sequence * 7_919 % 90_001)
    }));
    lines.join("\n")
}

/// Goal: it is not an error when the reader of the output stops early, like `head`.
#[test]
fn a_closed_pipe_is_not_an_error() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    fs::write(folder.path().join("small.txt"), recording()).expect("writable");
    for arguments in [&["traces", "show", "small.txt"][..], &["traces", "list", "--json"]] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_phi-bench"));
        command.current_dir(folder.path()).args(arguments);
        command.stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().expect("starts");
        drop(child.stdout.take());
        let output = child.wait_with_output().expect("ends");
        assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
    }
}

/// Goal: the command without arguments draws the committed results. The page loads nothing from
/// elsewhere, and no number is missing.
#[test]
fn the_committed_results_are_drawn() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let output = phi_bench(folder.path(), &["report"]).expect("runs");
    assert!(output.status.success(), "{output:?}");
    let page = fs::read_to_string(folder.path().join("target/phi-bench/report.html"));
    let page = page.expect("written");
    for part in
        ["How soon is a crash noticed?", "fixed timeout", "What the defaults cost", "what is wrong"]
    {
        assert!(page.contains(part), "{part}");
    }
    for wrong in ["NaN", ">inf", "src=", "<script", "@import", "url(http", "&lt;svg"] {
        assert!(!page.contains(wrong), "{wrong}");
    }
}

#[test]
fn on_a_terminal_the_report_ends_with_its_headline_and_its_page() {
    if Need::Python3.is_missing() {
        return;
    }
    let folder = tempfile::tempdir().expect("a folder for the test");
    let text = on_a_terminal(folder.path(), &["report"]).expect("runs");
    let lines: Vec<&str> = text.lines().collect();
    let [notes @ .., headline, "", page] = &lines[..] else { panic!("{text}") };
    assert!(notes.len() < 10 && headline.starts_with("phi beats a tuned timeout"), "{text}");
    assert_eq!(*page, "page  target/phi-bench/report.html");
}

/// Goal: a recording gives a page, a threshold for its network, and the same results each time.
#[test]
fn a_recording_gives_a_page_and_a_threshold() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    fs::write(folder.path().join("small.txt"), recording()).expect("writable");
    let run = || {
        let arguments = "report --trace small.txt --detector calibrated akka --save made/r.json";
        let arguments: Vec<&str> = arguments.split(' ').collect();
        let output = phi_bench(folder.path(), &arguments).expect("runs");
        assert!(output.status.success(), "{output:?}");
        let results = fs::read_to_string(folder.path().join("made/r.json")).expect("written");
        (String::from_utf8_lossy(&output.stdout).into_owned(), results)
    };
    let (stdout, results) = run();
    assert!(stdout.contains("raises at most one false alarm in 1m"), "{stdout}");
    assert_eq!(run().1, results);
    let results: Results = serde_json::from_str(&results).expect("JSON");
    let names: Vec<&str> = results.detectors.iter().map(|one| one.name.as_str()).collect();
    assert_eq!(names, ["constant", "calibrated", "akka", "akka-pause0"]);
    let rates: Vec<f64> = results.detectors[1].known.iter().map(|at| at.rate).collect();
    assert_eq!(rates, [1e-2], "1,450 heartbeats are too few for other rates");
}

/// Goal: the detector in the documents, written in Python, takes part in the comparison. A program
/// that prints something else is rejected with the reason.
#[test]
fn a_program_takes_part_in_the_comparison() {
    if Need::Python3.is_missing() {
        return;
    }
    let folder = tempfile::tempdir().expect("a folder for the test");
    fs::write(folder.path().join("small.txt"), recording()).expect("writable");
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/own-data.md");
    let page = fs::read_to_string(page).expect("readable");
    let (_, code) = page.split_once("```python\n").expect("a program");
    let (code, _) = code.split_once("```").expect("it ends");
    assert!(code.lines().count() <= 20, "the page promises 20 lines");
    for (name, text) in [("mine", code), ("broken", "#!/bin/sh\necho 1 2\ncat >/dev/null\n")] {
        let path = folder.path().join(name);
        fs::write(&path, text).expect("writable");
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).expect("allowed");
    }
    let run = |program: &str| {
        let arguments = ["report", "--trace", "small.txt", "--detector", "akka", "--exec", program];
        phi_bench(folder.path(), &arguments).expect("runs")
    };
    let output = run("./mine");
    assert!(output.status.success(), "{output:?}");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.starts_with("mine ") && text.contains("| mine | "), "{text}");
    assert!(text.contains("as long as phi. phi was not tuned on this recording."), "{text}");
    let message = String::from_utf8_lossy_owned(run("mine").stderr);
    assert!(message.contains("`./` is missing, write ./mine"), "{message}");
    let output = run("./broken");
    let message = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1));
    assert!(
        message.contains("./broken: it printed silences for 0 of 1460 heartbeats"),
        "{message}"
    );
}

#[test]
fn a_silence_at_the_end_of_a_trace_is_reported() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let advice = |rest: &str| -> serde_json::Value {
        let beats: Vec<_> = (0..70_u64).map(|seq| format!("{seq} {seq}000000000\n")).collect();
        let text = format!("# name: n0\n# period_ns: 1000000000\n{}{rest}", beats.concat());
        fs::write(folder.path().join("n0.txt"), text).expect("writable");
        let output = phi_bench(folder.path(), &["whatif", "n0.txt", "--json"]).expect("runs");
        serde_json::from_slice(&output.stdout).expect("JSON")
    };
    let short = advice("# silence_at_end_ns: 7000000000\n");
    assert_eq!(short["longest_silence_s"], 7.0);
    assert!(short["doubts"][0].as_str().expect("a doubt").contains("ends in a silence of 7.0 s"));
    let long = advice("# silence_at_end_ns: 25000000000\n");
    assert_eq!(long["outages"][0]["length_s"], 25.0);
    assert!(long["doubts"][0].is_null(), "{long}");
    let continued = advice("# silence_at_end_ns: 25000000000\n70 70000000000\n");
    assert_eq!(continued["longest_silence_s"], 1.0);
}

#[test]
fn a_report_begins_with_the_doubt_that_its_advice_mentions() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let beats: Vec<_> = (0..70_u64).map(|seq| format!("{seq} {seq}000000000\n")).collect();
    for (end, has_doubt) in [("# silence_at_end_ns: 7000000000\n", true), ("", false)] {
        let text = format!("# name: n0\n# period_ns: 1000000000\n{}{end}", beats.concat());
        fs::write(folder.path().join("n0.txt"), text).expect("writable");
        let words = ["report", "--trace", "n0.txt", "--detector", "constant", "--out", "n0.html"];
        let output = phi_bench(folder.path(), &words).expect("runs");
        let said = String::from_utf8_lossy(&output.stdout);
        let page = fs::read_to_string(folder.path().join("n0.html")).expect("a page");
        assert_eq!(said.starts_with("n0 ends in a silence of 7.0 s"), has_doubt, "{said}");
        assert_eq!(page.contains("<body>\n<pre>n0 ends in a silence of 7.0 s"), has_doubt);
        assert_eq!(page.contains("Settle this doubt"), has_doubt);
    }
}

/// Writes a ping log with a blackout of 6 s to `db-2.log`.
fn write_pings_with_a_blackout(folder: &Path) -> io::Result<()> {
    let line = |n| format!("[{n}.02] 64 bytes from 192.0.2.1: icmp_seq={n} ttl=57 time=20 ms\n");
    let log: String = (1..130).filter(|n| !(70..76).contains(n)).map(line).collect();
    fs::write(folder.join("db-2.log"), log)
}

const REPORT: [&str; 7] =
    ["report", "--trace", "db-2.log", "--detector", "phi", "--out", "db.html"];

#[test]
fn a_needed_setting_comes_first_with_its_file() -> io::Result<()> {
    let folder = tempfile::tempdir()?;
    write_pings_with_a_blackout(folder.path())?;
    let file = phi_agent::settings::FILE_DEFAULT;
    let change = format!("A change is needed. Set tolerate-pause = \"6s\" in {file} on all hosts.");
    for arguments in [&["whatif", "db-2.log"][..], &REPORT] {
        let said = String::from_utf8_lossy_owned(phi_bench(folder.path(), arguments)?.stdout);
        assert_eq!(said.lines().next(), Some(&*change));
    }
    let page = fs::read_to_string(folder.path().join("db.html"))?;
    let page = page.replace("&quot;", "\"").replace("&#x2f;", "/");
    assert!(page.contains(&format!("<body>\n<p class=\"change\">{change}</p>")), "{page}");

    if !Need::Python3.is_missing() {
        let said = on_a_terminal(folder.path(), &REPORT)?;
        let first = said.lines().find(|line| line.contains("timeout") || line.contains("change"));
        assert_eq!(first, Some(&*change), "{said}");
    }
    Ok(())
}

#[test]
fn the_page_and_the_text_name_the_same_two_times_of_a_detector() -> io::Result<()> {
    let folder = tempfile::tempdir()?;
    write_pings_with_a_blackout(folder.path())?;
    let said = String::from_utf8_lossy_owned(phi_bench(folder.path(), &REPORT)?.stdout);
    let page = fs::read_to_string(folder.path().join("db.html"))?;
    let row = page.lines().find(|line| line.contains("<td>a Detector at")).expect("a row");
    let [mean, end] =
        ["time to down, mean, s\">", "time to down at the end, s\">"].map(|heading| {
            let (_, cell) = row.split_once(heading).expect(row);
            cell.split_once('<').expect(row).0
        });
    assert_ne!(mean, end);
    let both = format!("after {mean} s on average, and after {end} s at the end of the recording");
    assert!(said.contains(&both), "{both}: {said}");
    Ok(())
}

#[test]
fn the_page_of_a_ping_log_has_no_empty_column_and_names_the_installed_program() -> io::Result<()> {
    let folder = tempfile::tempdir()?;
    write_pings_with_a_blackout(folder.path())?;
    phi_bench(folder.path(), &REPORT)?;
    let page = fs::read_to_string(folder.path().join("db.html"))?;
    assert!(page.contains("<th>recording</th><th>interval, s</th>"), "{page}");
    assert!(page.contains("<pre>phi-bench report --trace") && !page.contains("cargo run"));
    Ok(())
}

/// Goal: the error for an unknown detector lists the known ones.
#[test]
fn unknown_names_are_answered_with_a_list() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let output = phi_bench(folder.path(), &["report", "--detector", "oracle"]).expect("runs");
    let message = String::from_utf8_lossy(&output.stderr);
    assert!(message.contains("oracle") && message.contains("satzger"), "{message}");
    assert!(output.stdout.is_empty() && !folder.path().join("target").exists());
}

/// Goal: wrong input ends with exit code 1 and one line that names the file and the line.
#[test]
fn wrong_input_gives_one_clear_line() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    fs::write(folder.path().join("bad.txt"), "# name: x\n# period_ns: 5\n0 0\n1 x\n")
        .expect("writable");
    let output = phi_bench(folder.path(), &["report", "--trace", "bad.txt"]).expect("runs");
    assert_eq!(output.status.code(), Some(1));
    let message = String::from_utf8_lossy(&output.stderr);
    assert!(message.starts_with("phi-bench: bad.txt:4: arrival `x`"), "{message}");
    assert_eq!(message.lines().count(), 1);
    assert!(!folder.path().join("target").exists(), "nothing was written");
}
