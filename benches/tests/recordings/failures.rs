//! The rows of failed probes count as losses, even if they have another shape than the rest.

use fastrand::Rng;
use serde_json::{Value, json};

use crate::hints::hint;
use crate::{json_of, run_on, sample, seeds};

/// Returns how many probes arrived, how many were lost, and the doubts.
fn counts(input: impl AsRef<[u8]>, flags: &str) -> Value {
    let facts = json_of(input, &format!("traces show in {flags}"));
    json!(["/0/arrived", "/0/lost", "/0/doubts"].map(|path| facts.pointer(path)))
}

/// Returns the lines of 60 probes. `SS` stands for the second.
fn probes(answered: &str, failed: &str, lost: &std::ops::Range<u32>) -> String {
    let line = |second: u32| {
        let form = if lost.contains(&second) { failed } else { answered };
        form.replace("SS", &format!("{second:02}")) + "\n"
    };
    (0..60).map(line).collect()
}

#[test]
fn the_samples_have_three_losses() {
    assert_eq!(counts(sample("short-rows.csv"), ""), json!([147, 3, []]));
    let flags = hint(sample("commas.log"), "", "like this: ");
    assert_eq!(counts(sample("commas.log"), &flags), json!([147, 3, []]));
}

#[test]
fn a_short_row_is_read_like_one_with_empty_fields() {
    for seed in 0..seeds(2, 10) {
        let mut random = Rng::with_seed(seed);
        let first = if seed == 0 { 0 } else { random.u32(1..30) };
        let lost = first..first + random.u32(1..15);
        for (header, answered, failed, flags) in [
            ("time,rtt_ms\n", "08:00:SS,11.5", "08:00:SS", ""),
            ("seq,rtt_ms\n", "1SS,11.5", "1SS", "--period 1s"),
            ("sent,received\n", "17734824SS.0,17734824SS.1", "17734824SS.0", ""),
            ("", "08:00:SS,db,11.5", "08:00:SS,db", "--sent 1 --delay 3 --delay-unit ms"),
        ] {
            let table = |failed: &str| format!("{header}{}", probes(answered, failed, &lost));
            let wanted = counts(table(&format!("{failed},")), flags);
            assert_eq!(wanted[0], 60 - lost.len());
            for separator in [",", ";", "\t", " "] {
                let short = table(failed).replace(',', separator);
                assert_eq!(counts(&short, flags), wanted, "{short}");
            }
        }
    }
}

#[test]
fn a_column_that_no_row_has_is_still_an_error() {
    let table = probes("08:00:SS,11.5", "", &(0..0));
    let (is_read, said, _) = run_on(table, "traces show in --arrival 1 --delay 3");
    assert!(!is_read && said.contains("column 3 is missing"), "{said}");
}

#[test]
fn separators_in_error_messages_make_no_table() {
    for seed in 0..seeds(2, 10) {
        let mut random = Rng::with_seed(seed);
        let first = if seed == 0 { 0 } else { random.u32(1..30) };
        let lost = first..first + random.u32(2..25);
        for sign in [',', ';', '|'] {
            let failed = format!("ERROR 2026-04-07 08:00:SS web2 Timeout(port=80{sign} tries=2)");
            let log = probes("INFO 2026-04-07 08:00:SS web2 200", &failed, &lost);
            let flags = hint(&log, "", "like this: ");
            assert_eq!(counts(&log, &flags)[0], 60 - lost.len(), "{flags}: {log}");
        }
    }
}

#[test]
fn the_hint_for_several_kinds_of_line_keeps_the_lost_probes() {
    let lines = |result| format!("08:00:SS sending 64 bytes\n08:00:SS {result}");
    let log = probes(&lines("all is well"), &lines("no reply"), &(55..57));
    let command = hint(&log, "", "grep -F ");
    let patterns: Vec<&str> = command.split('\'').skip(1).step_by(2).collect();
    let is_kept = |line: &&str| patterns.iter().any(|pattern| line.contains(pattern));
    let kept: String = log.split_inclusive('\n').filter(is_kept).collect();
    assert_eq!(counts(kept, ""), json!([58, 2, []]));
}
