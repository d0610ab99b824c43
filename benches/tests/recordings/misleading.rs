//! Goal: files that look like a worse or a better network than they show do not mislead.

use super::{json_of, run_on, sample};

#[test]
fn a_gap_in_a_capture_is_a_pause_of_the_prober_only_if_it_has_no_request() {
    let (_, said, _) = run_on(sample("capture-of-three-runs.csv"), "traces show in");
    assert!(said.contains("the prober paused"), "{said}");

    let row = |number: u32, kind, fraction| {
        format!("{number}.{fraction},\"Echo (ping) {kind} id=0x0001, seq={number}/0, ttl=64\"\n")
    };
    let mut blackout = "Time,Info\n".to_owned();
    for number in 1..=80 {
        blackout += &row(number, "request", "000");
        blackout.extend((!(30..38).contains(&number)).then(|| row(number, "reply", "004")));
    }
    let (_, said, _) = run_on(blackout, "traces show in");
    assert!(said.contains("8 lost") && !said.contains("paused"), "{said}");
}

#[test]
fn an_unknown_word_in_all_rows_of_a_host_names_its_column() {
    let file = String::from_utf8(sample("host-never-answers.csv")).expect("text");
    for (column, word) in [("result", "NG"), ("probe", "KO"), ("status", "weg")] {
        let file = file.replace("result", column).replace("NG", word);
        let ignored = format!("db2 --ignore {column}");
        for (flags, is_named) in [("db2", true), ("db1", false), (&ignored, false)] {
            let (_, said, _) = run_on(&file, &format!("traces show in --host {flags}"));
            assert_eq!(said.contains(&format!("column `{column}` has")), is_named, "{said}");
        }
    }
}

#[test]
fn a_table_with_the_words_of_ping_in_its_cells_is_read() {
    let row =
        |seq: u32| format!("{}.5,icmp_seq={seq},ttl=57,time=3{}.6\n", 1_700_000_000 + seq, seq % 7);
    let rows: String = (1..=100).filter(|seq| seq % 30 != 0).map(row).collect();
    for separator in [",", ";"] {
        let file = format!("time,seq,ttl,rtt\n{rows}").replace(',', separator);
        let shown = &json_of(file, "traces show in")[0];
        assert_eq!([&shown["arrived"], &shown["lost"]], [97, 3]);
    }
}

#[test]
fn counts_for_a_long_recording_say_whether_they_are_of_the_whole_or_of_parts() {
    let line = |seq: u32| {
        format!("[{}.01] 64 bytes from a: icmp_seq={seq} ttl=57 time=10 ms\n", 1_700_000_000 + seq)
    };
    for (seconds, whole, parts) in
        [(7_201, "2h", "the 12 worst five-minute parts of 2h"), (601, "10m", "10m")]
    {
        let log: String = (1..=seconds).filter(|seq| !(400..405).contains(seq)).map(line).collect();
        let (_, said, _) = run_on(log, "whatif in");
        assert!(said.contains(&format!("once in {whole}. The longest silence")), "{said}");
        assert!(said.contains(&format!("the live host once in {parts}")), "{said}");
    }
}
