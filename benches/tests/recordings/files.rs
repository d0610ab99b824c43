//! Files as people have them, each with its right reading.

use serde_json::json;

use crate::{arrivals, json_of, run_on, sample};

const CSV: &str = "csv --sequence seq --arrival time";
const FIVE_OF_SIX: &str = "0@0 1@1000 2@2000 4@4000 5@5000";
const SIX: &str = "0@0 1@1000 2@2000 3@3000 4@4000 5@5000";

/// Checks the arrivals of an import, as `number@ms`, and a part of what it prints.
fn check(input: impl AsRef<[u8]>, format: &str, wanted: &str, said: &str) {
    let (_, printed, out) = run_on(&input, &format!("traces import {format} in --out out"));
    let found: Vec<_> =
        arrivals(&out).iter().map(|(number, ms)| format!("{number}@{ms}")).collect();
    let input = String::from_utf8_lossy(input.as_ref());
    assert!(found.join(" ") == wanted && printed.contains(said), "{input}\n{found:?}\n{printed}");
}

#[test]
fn spelling_does_not_change_the_result() {
    for (format, files) in [
        ("ping", "ping-cut.log ping-german.log ping-dated.log ping-dated-brackets.log fping.log"),
        ("ping --period 1s", "ping-windows.log"),
        (CSV, "csv-wrap.csv csv-epoch-ms.csv csv-excel-de.csv csv-pandas.csv csv-time-of-day.csv"),
        (CSV, "csv-latin1.csv csv-comment.csv"),
        ("", "rec-blank.txt rec-bom.txt rec-tabs.txt rec-cut.txt"),
    ] {
        for file in files.split(' ') {
            if !format.is_empty() {
                check(sample(file), format, FIVE_OF_SIX, "5 arrivals, one every 1000 ms, 1 lost");
            }
            let facts = &json_of(sample(file), "traces show in")[0];
            let found =
                ["arrived", "lost", "period_s", "longest_silence_periods"].map(|it| &facts[it]);
            assert_eq!(json!(found), json!([5, 1, 1.0, 2.0]), "{file}");
        }
    }
    let fping = String::from_utf8(sample("fping.log")).expect("text").replace(' ', "\u{a0}");
    check(fping.replace('\n', "\n\u{1b}[1;32m"), "ping", FIVE_OF_SIX, "1 lost");
    assert!(run_on(sample("rec-cut.txt"), "traces show in").1.contains("line 8 is cut off"));
}

#[test]
fn runs_wraps_clock_steps_and_ends_are_repaired() {
    let file = |name, format, wanted: &str, said| check(sample(name), format, wanted, said);
    let four = "0@0 1@1000 2@2000 3@3000";
    file("ping-two-runs.log", "ping", &format!("{SIX} 6@6000 7@7000 11@11000"), "3 lost");
    file("csv-restart.csv", CSV, &format!("{four} 4@34000 5@35000 7@37000"), "line 6");
    let outage = "0@0 1@200 2@400 3@600 40004@8000800 40005@8001000";
    file("ping-outage-after-wrap.log", "ping", outage, "40000 lost");
    file("ping-clock-back.log", "ping", SIX, "line 5: a clock step");
    file("csv-summer-time.csv", CSV, SIX, "line 5: a clock step");
    file("ping-lost-tail.log", "ping", four, "the last 6 got no reply");
    file("ping-cut-number.log", "ping", &format!("{four} 4@4000"), "0 lost");
    check("seq,time\n1,101\n2,102\n3,103\n4,54\n5,55\n6,56\n", CSV, SIX, "-50.0 s");
    check("seq,time\n0,0\n1,1\n2,2\n0,0\n1,1\n2,2\n", CSV, SIX, "restart");
    let twice = json_of(sample("rec-blank.txt").repeat(2), "traces show in");
    assert_eq!(json!([twice[0]["arrived"], twice[0]["lost"]]), json!([10, 2]));
    let log = String::from_utf8(sample("ping-lost-tail.log")).expect("text");
    check(log.replace("4 received", "9 received"), "ping", four, "ping counted 9 replies");
}

#[test]
fn late_and_repeated_heartbeats_are_no_restart_or_clock_step() {
    let late = "0@0 1@1000 3@3000 4@4000 5@5000 2@8000";
    check("seq,time\n1,1\n2,2\n3,9\n4,4\n5,5\n6,6\n", CSV, late, "0 lost");
    check("seq,time\n1,1\n2,2\n4,4\n5,5\n6,6\n3,9\n", CSV, late, "0 lost");
    check("seq,time\n1,1\n2,2\n3,3\n4,4\n3,4.1\n4,4.2\n5,5\n6,6\n", CSV, SIX, "2 duplicates");
    check("seq,time\n1,1\n2,2\n3,3\n4,4\n2,2\n3,3\n4,4\n5,5\n6,6\n", CSV, SIX, "3 duplicates");
    check("seq,time\n4,4\n5,5\n6,6\n1,1\n2,2\n3,3\n", CSV, SIX, "0 lost");
    check("seq,time\n6,6\n5,5\n3,3\n2,2\n1,1", CSV, FIVE_OF_SIX, "1 lost");
}

#[test]
fn delays_and_fractions_count() {
    let paused = "0@0 1@1000 2@2000 3@32000 4@33000 5@34000";
    check(sample("csv-sent-delay.csv"), "csv --sent sent --delay rtt", paused, "losses unknown");
    check(sample("csv-comma-millis.csv"), CSV, "0@0 1@1250 2@2500 4@5000 5@6250", "1250 ms");
    let format = "csv --sequence seq --delay rtt_ms --period 1s";
    check(sample("csv-delay-ms.csv"), format, "0@0 1@1025 2@2001 3@3000 4@4002", "0 lost");
    let (_, _, imported) = run_on("time\n1\n2\n4\n", "traces import csv in --out out");
    assert!(run_on(imported, "traces show in").1.contains("losses unknown"));
}

#[test]
fn an_ambiguous_file_names_its_line_and_the_flag_that_settles_it() {
    let fping = "[1.0] a : [0], 64 bytes, 1 ms\n[1.1] b : [0], 64 bytes, 1 ms\n\
        [2.0] a : [1], 64 bytes, 1 ms\n";
    for (input, line, flags) in [
        (fping, 2, "--host a"),
        ("host,time\na,1\nb,1\na,2\n", 3, "--host a"),
        ("seq,time\n1,\"1,250\"\n2,\"2,250\"\n", 2, "--decimal comma"),
        ("seq,time\n1,1,5\n2,2,5\n", 2, "--decimal point"),
        ("sent,rtt\n1,20\n2,21\n", 2, "--delay-unit ms"),
        ("time\n46000.50000\n46000.50001\n", 2, "--unit s"),
        ("time,timestamp\n1,5\n2,6\n", 1, "--arrival time"),
        ("1,5\n2,6\n", 1, "--no-header --arrival 2"),
    ] {
        let (is_read, said, _) = run_on(input, "traces show in");
        let flag = flags.split(' ').next().expect("a flag");
        assert!(
            !is_read && said.contains(&format!("in:{line}: ")) && said.contains(flag),
            "{said}"
        );
        assert_eq!(json_of(input, &format!("traces show in {flags}"))[0]["arrived"], 2, "{input}");
    }
}

#[test]
fn other_files_are_refused_with_the_cause() {
    for (input, cause) in [
        (&b"\xd4\xc3\xb2\xa1\x02\0"[..], "tshark -r 'in'"),
        (b"time,note\n1,a\n2,\"b\n3,c\n", "in:3: a quote is never closed"),
        (b"[x] 64 bytes from a: icmp_seq=7 time=1 ms\n", "in:1: `x`"),
        (b"[1.0] from a: icmp_seq=1 time=1 ms\nfrom a: icmp_seq=2 time=1 ms\n", "some have none"),
        (b"time\n46000.50000\n46000.50001\n46000.50002\n46000.6\n", "date of a spreadsheet"),
        (b"seq,time\n0,1\n99999999,2\n", "in parts"),
        (b"PING a (192.0.2.1) 56(84) bytes of data.\n", "no reply"),
    ] {
        let (is_read, said, _) = run_on(input, "traces show in");
        assert!(!is_read && said.contains(cause), "{said}");
    }
}

#[test]
fn no_output_overwrites_an_input() {
    for command in [
        "traces import ping in --out in",
        "traces import ping in --out new/../in",
        "report --trace in --out ./in",
        "report --trace in --save in",
    ] {
        let (is_done, said, _) = run_on(sample("ping-clean.log"), command);
        assert!(!is_done && said.contains("would be overwritten"), "{said}");
    }
}

/// Method: version 0.1.0 wrote these recordings, and the figures next to them.
#[test]
fn recordings_of_the_first_release_open() {
    for name in ["0.1.0-trace.txt", "0.1.0-import.txt.gz"] {
        let mut then: serde_json::Value =
            serde_json::from_slice(&sample(&format!("{name}.json"))).expect("JSON");
        // That version could print a quantile above the maximum.
        let figure = |key: &str| then[0][key].as_f64().expect("a figure");
        let (longest, period_s) = (figure("longest_silence_periods"), figure("period_s"));
        then[0]["interval_median_s"] = json!(figure("interval_median_s").min(longest * period_s));
        for quantile in then[0]["silence"].as_object_mut().expect("quantiles").values_mut() {
            *quantile = json!(quantile.as_f64().expect("a figure").min(longest));
        }
        let now = json_of(sample(name), "traces show in");
        for (key, value) in then[0].as_object().expect("figures") {
            assert_eq!(&now[0][key], value, "{name}: {key}");
        }
    }
}
