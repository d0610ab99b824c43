//! Property: no column hides a silence, whatever it is called and whichever flags name the others.
//!
//! A random table has a silence of 7 s that only one column shows. The reader must find it, or name
//! the flag with which it does. Harmless columns next to it must raise no doubt.

use fastrand::Rng;
use serde_json::Value;

use crate::{run_on, seeds};

/// Names that say what a column is, that say nothing, and that mislead.
const NAMES: [&str; 12] = [
    "status", "result", "ok", "code", "ip", "Ergebnis", "x", "value", "note", "ttl", "bytes", "id",
];

/// The cell of an answered probe, and that of a lost one.
#[rustfmt::skip]
const STATUSES: [(&str, &str); 14] = [
    ("OK", "FAIL"), ("up", "down"), ("True", "False"), ("false", "true"), ("1", "0"), ("0", "1"),
    ("200", "503"), ("Success", "TimedOut"), ("", "Request timed out."), ("gut", "weg"),
    ("64", ""), ("", "x"), ("12.5", "-1"), ("12.5", "timeout"),
];

const HOSTS: [[&str; 2]; 4] =
    [["192.0.2.1", "192.0.2.2"], ["2001:db8::1", "2001:db8::2"], ["db-1", "db-2"], ["7", "8"]];

/// Harmless columns. `{n}` counts the rows, `{t}` is the Unix time, and `{r}` a random digit.
const HARMLESS: [(&str, &str); 7] = [
    ("site", "office"),
    ("", "{n}"),
    ("logged", "{t}.{r}"),
    ("jitter_ms", "1{r}"),
    ("hops", "1{r}"),
    ("remark", ""),
    ("test", "timeout"),
];

/// A table without its harmless columns.
struct Case {
    /// The name of the column that shows the silence.
    name: &'static str,
    /// For each row: the time (ms), and the cell of that column.
    rows: Vec<(u64, String)>,
    /// What a user who knows the table would add, if the reader names the flag.
    flags: Vec<String>,
}

fn case(random: &mut Rng) -> Case {
    // The reader takes its first decisions on 1,024 lines.
    let count = if random.u8(..4) == 0 { 1_300 } else { 60 };
    let start = random.u64(count * 5 / 6..count - 8);
    let silence = start..start + 6;
    let cells = |cell: &dyn Fn(u64) -> String| (0..count).map(|k| (k * 1_000, cell(k))).collect();
    let pair = |good: &str, bad: &str| {
        cells(&|k| if silence.contains(&k) { bad } else { good }.to_owned())
    };
    let name = random.choice(NAMES).expect("some");
    match random.u8(..6) {
        0 => {
            let name = random.choice(["rtt_ms", "latency", "took_ms", "dauer"]).expect("some");
            let held = |k| if silence.contains(&k) { (silence.end - k) * 1_000 } else { 0 };
            let flags = [format!("--delay {name}"), "--sent TIME --delay-unit ms".to_owned()];
            Case { name, rows: cells(&|k| format!("{}.5", held(k) + 12)), flags: flags.into() }
        }
        1 => {
            let mark = random.choice(["0", "1000", "9999"]).expect("some");
            let flags = vec![format!("--lost rtt_ms={mark}"), "--sent TIME".to_owned()];
            Case { name: "rtt_ms", rows: pair("12.5", mark), flags }
        }
        2 => {
            let [steady, failing] = random.choice(HOSTS).expect("some");
            let mut rows: Vec<_> = cells(&|_| steady.to_owned());
            let answers = (0..count).filter(|k| !silence.contains(k));
            rows.extend(answers.map(|k| (k * 1_000 + 500, failing.to_owned())));
            rows.sort();
            let name = if ["ttl", "bytes"].contains(&name) { "server" } else { name };
            Case { name, rows, flags: vec![format!("--host {name}={failing}")] }
        }
        _ => {
            let (good, bad) = random.choice(STATUSES).expect("some");
            // A name that states the opposite of the values, or a size, is no ordinary table.
            let is_unfair = (name == "ok" && ["false", "0"].contains(&good))
                || (["ttl", "bytes"].contains(&name) && good == "200");
            let name = if is_unfair || name == "ip" { "x" } else { name };
            Case { name, rows: pair(good, bad), flags: vec![format!("--lost {name}={bad}")] }
        }
    }
}

fn table(case: &Case, time: &str, random: &mut Rng) -> String {
    let mut columns = vec![(time, "{time}"), (case.name, "{cell}")];
    columns.extend(HARMLESS.into_iter().filter(|_| random.u8(..3) == 0));
    random.shuffle(&mut columns);
    let separator = random.choice([",", ";", "\t"]).expect("some");
    let (header, row): (Vec<_>, Vec<_>) = columns.into_iter().unzip();
    let rows = case.rows.iter().enumerate().map(|(number, (ms, cell))| {
        let clock = format!("10:{:02}:{:02}.{:03}", ms / 60_000, ms / 1_000 % 60, ms % 1_000);
        let row = row.join(separator).replace("{time}", &clock).replace("{cell}", cell);
        let row = row.replace("{t}", &(1_773_482_400 + ms / 1_000).to_string());
        row.replace("{n}", &number.to_string()).replace("{r}", &random.u8(..10).to_string()) + "\n"
    });
    [header.join(separator) + "\n"].into_iter().chain(rows).collect()
}

#[test]
fn no_column_hides_a_silence() {
    let (mut asked, count) = (0, seeds(40, 400));
    for seed in 0..count {
        let mut random = Rng::with_seed(seed);
        let mut case = case(&mut random);
        let times = [("time", ""), ("time", "--arrival time"), ("when", "--arrival when")];
        let (time, flags) = random.choice(times).expect("some");
        let (table, mut flags) = (table(&case, time, &mut random), flags.to_owned());
        loop {
            let (is_read, said, _) = run_on(&table, &format!("traces show in --json {flags}"));
            let context = format!("seed {seed}, {flags}:\n{table:.300}\n{said}");
            if is_read && !said.contains("may be misread") {
                let facts: Value = said.lines().next().expect("JSON").parse().expect("JSON");
                assert_eq!(facts[0]["longest_silence_periods"], 7.0, "{context}");
                break;
            }
            let is_named = |flag: &String| said.contains(flag.split(' ').next().expect("a flag"));
            let flag = case.flags.remove(case.flags.iter().position(is_named).expect(&context));
            assert!(!flag.starts_with("--lost") || said.contains(&flag), "{context}");
            if flag.starts_with("--sent") {
                flags = flags.replace(&format!("--arrival {time}"), "");
            }
            flags = format!("{flags} {}", flag.replace("TIME", time));
            asked += 1;
        }
    }
    assert!((count / 4..count).contains(&asked), "both outcomes must occur: {asked}");
}
