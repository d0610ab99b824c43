//! Ordinary tables whose losses, delays or hosts are in a column that a reader could overlook.
//!
//! The samples have one probe a second. In most, six in a row fail, which is a silence of 7 s.

use serde_json::json;

use crate::{json_of, run_on, sample};

fn text(name: &str) -> String {
    String::from_utf8(sample(name)).expect("text")
}

/// Checks that `input` is read as 114 arrivals with that silence, and without a doubt.
fn has_blackout(input: &str, flags: &str) {
    let facts = json_of(input, &format!("traces show in {flags}"));
    let facts = facts.get(0).expect("one recording");
    let found = ["arrived", "longest_silence_periods", "doubts"].map(|key| facts.get(key));
    assert_eq!(json!(found), json!([114, 7.0, []]), "{facts}");
}

/// Checks also that it gets no reassurance. Returns the answer.
fn needs_a_change(input: &str, flags: &str) -> String {
    has_blackout(input, flags);
    let said = run_on(input, &format!("whatif --trace in {flags}")).1;
    assert!(said.starts_with("A change is needed."), "{said}");
    said
}

#[test]
fn rows_with_a_failed_status_are_lost() {
    assert!(needs_a_change(&text("table-status.csv"), "").contains("losses `status`"));
}

#[test]
fn a_flag_does_not_end_the_search_for_other_columns() {
    needs_a_change(&text("table-named.csv"), "--arrival when");
    for flags in ["--delay rtt_ms", "--arrival when --delay rtt_ms", ""] {
        has_blackout(&text("table-named.csv"), flags);
    }
}

#[test]
fn two_hosts_are_not_merged() {
    let table = text("table-two-hosts.csv");
    for flags in ["", "--arrival time"] {
        let (is_read, said, _) = run_on(&table, &format!("whatif --trace in {flags}"));
        let parts = ["`192.0.2.1`", "`192.0.2.2`", "--host"];
        assert!(!is_read && parts.iter().all(|part| said.contains(part)), "{said}");
        has_blackout(&table, &format!("{flags} --host 192.0.2.2"));
    }
}

#[test]
fn delays_count_if_the_times_are_those_of_sending() {
    let table = text("table-spikes.csv");
    let facts = json_of(&table, "traces show in").to_string();
    let as_sent = json_of(table.replace("timestamp", "sent"), "traces show in").to_string();
    assert_eq!(facts.replace("timestamp", "sent"), as_sent);
    let said = run_on(&table, "whatif --trace in").1;
    assert!(said.contains("a live host down\n2 times") && said.contains("delayed by up"), "{said}");
}

#[test]
fn words_in_place_of_a_delay_are_losses() {
    let table = text("table-false.csv");
    for word in
        ["False", "None", "FAIL", "Request timed out.", "Zeitüberschreitung", "*", "Error: 11010"]
    {
        has_blackout(&table.replace("False", word), "");
    }
}

#[test]
fn a_time_limit_among_the_delays_is_a_doubt() {
    let table = text("table-named.csv").replacen("timeout", "1000.4", 3).replace("timeout", "1002");
    assert!(run_on(&table, "traces show in").1.contains("--lost 'rtt_ms=>991'"));
    has_blackout(&table, "--lost rtt_ms=>991");
    assert_eq!(json_of(&table, "traces show in --lost rtt_ms=none")[0]["doubts"], json!([]));
}

#[test]
fn an_unused_clock_with_a_gap_is_a_doubt_in_any_unit() {
    // Milliseconds, seconds, hours, and the days of a spreadsheet.
    for step in [1e3, 1.0, 1.0 / 3_600.0, 1.0 / 86_400.0] {
        for (missing, has_doubt) in [(50..56, true), (0..0, false)] {
            let rows = (0..120).filter(|k| !missing.contains(k));
            let rows = rows.map(|k| format!("{:.8},12.5\n", 46_095.4 + f64::from(k) * step));
            let table = format!("when,rtt_ms\n{}", rows.collect::<Vec<_>>().concat());
            assert!(run_on(&table, "whatif in").1.contains("--arrival"));
            let said = run_on(&table, "whatif in --period 1s").1;
            assert_eq!(said.contains("use --arrival when"), has_doubt, "{said}");
            assert_eq!(said.contains("No change is needed"), !has_doubt, "{said}");
        }
    }
}

#[test]
fn a_row_of_units_is_no_loss() {
    let facts = &json_of("time,rtt_ms\n,(ms)\n1,5\n2,5\n", "traces show in")[0];
    assert_eq!(json!([facts["arrived"], facts["lost"]]), json!([2, null]));
}

#[test]
fn a_plain_ping_log_is_read_at_one_second() {
    let said = needs_a_change(&text("ping-plain.log"), "");
    assert!(said.contains("ping's default of one probe in 1 s"), "{said}");
}

#[test]
fn whatif_takes_a_file_without_a_flag() {
    let (is_read, said, _) = run_on(sample("table-clean.csv"), "whatif in");
    assert!(is_read && said.starts_with("No change is needed."), "{said}");
}

#[test]
fn a_first_row_of_data_is_no_header() {
    for word in ["ping", "time", "rtt", "host", "seq", "ok"] {
        for start in ["2026-03-14 10:00:0", "177348240", ""] {
            let table =
                [1, 2, 3, 4].map(|second| format!("{start}{second},{word},12.5\n")).concat();
            let (is_read, said, _) = run_on(&table, "traces show in");
            assert!(!is_read && said.contains("in:1: ") && said.contains("--arrival"), "{said}");
            assert_eq!(json_of(&table, "traces show in --arrival 1")[0]["arrived"], 4, "{table}");
        }
    }
}

#[test]
fn an_answer_starts_with_its_doubt_also_after_an_import() {
    let table = text("table-status.csv").replace("OK", "200").replace("FAIL", "503");
    let imported = run_on(&table, "traces import csv in --out out").2;
    for (input, command, flag) in [
        (&table, "whatif in", "--lost status=503"),
        (&table, "report --trace in --detector constant", "--lost status=503"),
        (&imported, "whatif in", "Import it again"),
    ] {
        let said = run_on(input, command).1;
        let start = said.split("\n\n").next().expect("text");
        assert!(start.starts_with("in may be misread") && start.contains(flag), "{said}");
        assert!(!said.contains("No change is needed"), "{said}");
    }
    has_blackout(&table, "--lost status=503");
    assert_eq!(json_of(&table, "traces show in --ignore status")[0]["doubts"], json!([]));
}
