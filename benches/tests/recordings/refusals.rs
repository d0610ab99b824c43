//! A refusal names its real cause, and its command works for that file.

use std::fs;
use std::io::Write as _;
use std::process::Command;

use flate2::Compression;
use flate2::write::GzEncoder;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::hints::{hint, read};
use crate::{run_on, sample};

/// The seconds of 114 arrivals, with a silence of 7 s.
fn seconds() -> impl Iterator<Item = i64> + Clone {
    (0..40).chain(46..120).map(|second| 1_790_000_000 + second)
}

fn stamp(second: i64, form: &str) -> String {
    Timestamp::from_second(second).expect("in range").strftime(form).to_string()
}

fn shell(script: &str, input: &[u8], output: &str) -> Vec<u8> {
    let folder = tempfile::tempdir().expect("a folder for the test");
    fs::write(folder.path().join("in"), input).expect("writable");
    let ran = Command::new("sh").current_dir(folder.path()).args(["-c", script]).output();
    assert!(ran.as_ref().is_ok_and(|ran| ran.status.success()), "{script}: {ran:?}");
    fs::read(folder.path().join(output)).expect("written")
}

/// Runs the command in the refusal of `input`, and returns the file that it writes.
fn converted(input: impl AsRef<[u8]>, cause: &str) -> Vec<u8> {
    let (is_read, said, _) = run_on(&input, "traces show in");
    assert!(!is_read && said.contains(cause), "{said}");
    let command = said.split_once(" with: ").expect(&said).1.trim();
    shell(command, input.as_ref(), command.rsplit(' ').next().expect("a file"))
}

#[test]
fn a_log_with_sequence_numbers_is_not_taken_for_ping() {
    for flags in ["", "--no-header --arrival 2 --sequence 6"] {
        assert_eq!(read(sample("message-seq.log"), flags), json!([114, 7_000, 0]));
        let (_, said, _) = run_on(sample("message-seq.log"), &format!("traces show in {flags}"));
        assert!(said.contains("read as a table") && said.contains(" 6 lost"), "{said}");
    }
}

#[test]
fn a_comment_is_not_taken_for_the_header() {
    assert_eq!(read(sample("comment.txt"), ""), json!([114, 7_000, 0]));
    let rows: Vec<String> = seconds().map(|second| format!("db-2 {second}")).collect();
    let input = format!("# started by cron\n{}\n", rows.join("\n"));
    assert_eq!(read(&input, &hint(&input, "", "like this: ")), json!([114, 7_000, 0]));
}

#[test]
fn jq_converts_each_form_of_json() {
    let list = |record: &dyn Fn(i64) -> Value| seconds().map(record).collect::<Value>();
    // The padding makes a file longer than the part that is looked at.
    let padded = list(&|it| json!({"at": stamp(it, "%FT%TZ"), "it's": "a, \"b\" ]".repeat(20)}));
    let nested = list(&|it| json!({"event": {"@timestamp": it * 1_000, "tags": ["a"]}}));
    let lines = |list: &Value| {
        let records = list.as_array().expect("a list").iter();
        records.map(Value::to_string).collect::<Vec<_>>().join("\n")
    };
    let probes = (0..120).map(|it| json!({"ts": it, "ok": !(40..46).contains(&it)}));
    let prometheus = json!({"data": {"result": [{"values": list(&|it| json!([it, "1"]))}]}});
    let times: Value = (0..120).collect();
    let delays: Value = (0..120).map(|it| (!(40..46).contains(&it)).then_some(20)).collect();
    for input in [
        String::from_utf8(sample("heartbeats.jsonl")).expect("text"),
        padded.to_string(),
        format!("{padded:#}"),
        lines(&padded),
        lines(&nested),
        json!({"created": 1_790_000_000, "items": padded}).to_string(),
        list(&|it| json!(it)).to_string(),
        probes.collect::<Value>().to_string(),
        prometheus.to_string(),
        json!({"host": "a", "time": times, "rtt_ms": delays}).to_string(),
    ] {
        let table = converted(&input, "this is JSON");
        assert_eq!(read(table, ""), json!([114, 7_000, 0]), "{input:.200}");
    }
    for (input, cause) in [("{\"a\": 1}\n", "no time stamp"), ("{'a': 1}\n", "not valid")] {
        assert!(run_on(input, "traces show in").1.contains(cause), "{input}");
    }
}

#[test]
fn a_file_that_is_not_text_is_named() {
    let log = sample("comment.txt");
    for (script, cause) in [
        ("xz -c in > out", "compressed with xz"),
        ("tar -cf out in", "a tar archive"),
        ("tar -czf out in", "a tar archive"),
        ("gzip -c in | gzip > out", "compressed twice"),
        ("iconv -t UTF-32 in > out", "UTF-32"),
    ] {
        let text = converted(shell(script, &log, "out"), cause);
        assert_eq!(read(text, ""), json!([114, 7_000, 0]), "{script}");
    }
    let mut random = fastrand::Rng::with_seed(1);
    let noise: Vec<u8> = (0..5_000).map(|_| random.u8(..)).collect();
    for (start, cause) in [
        (&b"\x28\xb5\x2f\xfd"[..], "zstd -dc in"),
        (b"BZh91AY&SY", "bzip2 -dc in"),
        (b"PK\x03\x04\x14\0ping.log", "unzip -p in"),
        (b"PK\x03\x04\x14\0[Content_Types].xml", "workbook"),
        (b"SQLite format 3\0", "sqlite3 -csv"),
        (b"\x89PNG\r\n\x1a\n", "not a text file"),
        (&[0; 2_000], "not a text file"),
        (b"", "not a text file"),
    ] {
        let (is_read, said, _) = run_on([start, &noise].concat(), "traces show in");
        assert!(!is_read && said.contains(cause), "{said}");
    }
}

#[test]
fn stamps_without_seconds_are_read_if_they_differ() {
    let file = |header: &str, form: &str, period: i64| {
        let rows = seconds().map(|it| stamp(1_790_000_000 + it % 1_000 * period, form));
        format!("{header}{}\n", rows.collect::<Vec<_>>().join("\n"))
    };
    for (form, period) in [("%F %R", 300), ("%m/%d/%Y %I:%M %p", 60), ("%F", 86_400)] {
        assert_eq!(read(file("time\n", form, period), ""), json!([114, 7_000 * period, 0]));
    }
    for input in [file("time\n", "%R", 60), file("", "%F %R alive", 60)] {
        assert_eq!(read(converted(input, "have no seconds"), ""), json!([114, 420_000, 0]));
    }
}

#[test]
fn stamps_that_many_rows_share_are_refused() {
    for form in ["%F %R", "%F %R:00", "%F", "1.79E+09"] {
        let times = || (0..300).map(|it| (it, stamp(1_790_000_000 + 2 * it, form)));
        let row = |(it, time)| format!("{time},{}", if (40..46).contains(&it) { "" } else { "20" });
        let input = format!("time,rtt_ms\n{}\n", times().map(row).collect::<Vec<_>>().join("\n"));
        let flags = hint(&input, "", "with the true interval, like this: ");
        let period = if form.contains("%R") { 2_000 } else { 1_000 };
        assert_eq!(read(&input, &flags), json!([294, 7 * period, 0]), "{form}");

        let input = format!("time\n{}\n", times().map(|it| it.1).collect::<Vec<_>>().join("\n"));
        let (is_read, said, _) = run_on(input, "traces show in");
        assert!(!is_read && said.contains("too coarse") && said.contains("ping -D"), "{said}");
    }
}

#[test]
fn a_large_compressed_file_shows_progress() {
    let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
    writeln!(gzip, "time").expect("in memory");
    let rows: Vec<String> = (0..300_000).map(|second| second.to_string()).collect();
    gzip.write_all(rows.join("\n").as_bytes()).expect("in memory");
    let (is_read, said, _) = run_on(gzip.finish().expect("in memory"), "traces show in");
    assert!(is_read && said.contains("in: still reading: 262143 of at most 4000000"), "{said}");
}
