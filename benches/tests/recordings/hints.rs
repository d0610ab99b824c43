//! A hint leads to the right reading: to all replies of one host, with their exact times.

use std::fmt::Write as _;

use fastrand::Rng;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::{json_of, run_on, sample, seeds};

/// Returns the arrivals, the longest silence (ms), and the number of doubts.
pub(crate) fn read(input: impl AsRef<[u8]>, flags: &str) -> Value {
    let facts = json_of(input, &format!("traces show in {flags}"));
    let fact = |key: &str| facts.pointer(&format!("/0/{key}")).expect("a fact");
    let figure = |key: &str| fact(key).as_f64().expect("a figure");
    let silence_ms = (figure("longest_silence_periods") * figure("period_s") * 1e3).round() as u64;
    json!([fact("arrived"), silence_ms, fact("doubts").as_array().map(Vec::len)])
}

/// Returns the flags that the program prints after `lead`.
pub(crate) fn hint(input: impl AsRef<[u8]>, flags: &str, lead: &str) -> String {
    let said = run_on(input, &format!("traces show in {flags}")).1;
    let rest = said.split_once(lead).expect(&said).1.lines().next().expect("flags");
    rest.split(". ").next().expect("flags").to_owned()
}

pub(crate) fn rounded(mut facts: Value, step_ms: u64) -> Value {
    let silence = facts.get_mut(1).expect("a silence");
    *silence = json!((silence.as_u64().expect("a figure") + step_ms / 2) / step_ms * step_ms);
    facts
}

#[test]
fn the_samples_are_read_whole() {
    for flags in ["", "--arrival 1", "--no-header --arrival 1", "--no-header --arrival 2"] {
        assert_eq!(rounded(read(sample("python-logging.log"), flags), 10), json!([118, 750, 0]));
    }
    for flags in ["", "--host www.example"] {
        let facts = read(sample("one-name-two-addresses.log"), flags);
        assert_eq!(rounded(facts, 100), json!([114, 7_000, 0]));
    }
    let flags = hint(sample("mesh.csv"), "", "like ");
    assert_eq!(flags, "--host src_addr=192.0.2.1 --host dst_addr=198.51.100.1");
    assert_eq!(rounded(read(sample("mesh.csv"), &flags), 100), json!([54, 7_000, 0]));
}

#[test]
fn no_hint_drops_the_fraction_after_a_comma() {
    let forms = [
        "%F %T,%3f INFO heartbeat received",
        "%F %T,%3f - app - INFO - alive, thanks",
        "[%F %T,%3f] INFO db1 is alive",
        "%T,%3f [main] DEBUG tick",
        "INFO %F %T,%6f beat",
        "%FT%T,%9f+00:00 beat",
        "%F %T,%3f,INFO,db1",
        "db1,%F %T,%3f",
        "%F %T,%3f",
    ];
    for seed in 0..seeds(1, 10) {
        let mut random = Rng::with_seed(seed);
        for form in forms {
            let (period, count) = (random.i64(40..400), random.i64(40..90));
            let (start, gap) =
                (random.i64(1_600_000_000..1_800_000_000) * 1_000, random.i64(5..30));
            let line = |number: i64| {
                let at = Timestamp::from_millisecond(start + number * period).expect("in range");
                format!("{}\n", at.strftime(form))
            };
            let log: String = (0..gap).chain(gap + 2..count).map(line).collect();
            let is_read = run_on(&log, "traces show in").0;
            let flags = if is_read { String::new() } else { hint(&log, "", "like this: ") };
            assert_eq!(read(&log, &flags), json!([count - 2, 3 * period, 0]), "{flags}\n{log}");
        }
    }
}

#[test]
fn three_digits_after_a_time_can_be_a_fraction_or_a_delay() {
    let table = "10:00:00,250,db1\n10:00:01,250,db1\n10:00:02,750,db1\n10:00:03,250,db1\n";
    let flags = hint(table, "--arrival 1", "fractions of the seconds, add ");
    assert_eq!(read(table, &format!("--arrival 1 {flags}")), json!([4, 1_500, 0]));
    assert_eq!(read(table, "--sent 1 --delay 2 --delay-unit us")[1], 1_001);
}

#[test]
fn the_message_of_a_log_hides_no_loss() {
    let log = |bad: &str| -> String {
        let message = |second| if (20..26).contains(&second) { bad } else { "INFO alive" };
        let mut log = String::new();
        for second in 0..60 {
            writeln!(log, "2026-03-14 10:00:{second:02},016 {}", message(second)).expect("memory");
        }
        log
    };
    assert_eq!(read(log("ERROR timed out"), ""), json!([54, 7_000, 0]));
    assert_eq!(read(log("WARNING nothing"), ""), json!([60, 1_000, 1]));
    let (is_read, said, _) = run_on(log("WARNING took 900 ms"), "traces show in");
    assert!(!is_read && said.contains("in:1: "), "the lines before are no title: {said}");
}

/// The banner and a reply of each ping. `{h}` is the name, `{a}` the address and `{n}` the number.
const PINGS: [[&str; 2]; 4] = [
    [
        "PING {h} ({a}) 56(84) bytes of data.",
        "64 bytes from x.example ({a}): icmp_seq={n} time=9 ms",
    ],
    [
        "PING {h}(r{a}.example ({a})) 56 data bytes",
        "64 bytes from {a}: icmp_seq={n} ttl=5 time=9 ms",
    ],
    ["Pinging {h} [{a}] with 32 bytes of data:", "Reply from {a}: bytes=32 time=9ms TTL=57"],
    ["Ping wird ausgeführt für {h} [{a}] mit 32 Bytes Daten:", "Antwort von {a}: Zeit=9ms TTL=57"],
];

#[test]
fn a_name_keeps_the_replies_of_all_its_addresses() {
    let mut random = Rng::with_seed(1);
    for [banner, reply] in PINGS {
        let run = |name: &str, address: &str, count: u64| {
            let replies =
                (1..=count).map(|number| reply.replace("{n}", &number.to_string()) + "\n");
            let run = format!("{banner}\n{}", replies.collect::<String>());
            run.replace("{h}", name).replace("{a}", address)
        };
        let counts: Vec<u64> = (0..random.u8(2..5)).map(|_| random.u64(3..20)).collect();
        let runs =
            (1..).zip(&counts).map(|(last, count)| run("www", &format!("192.0.2.{last}"), *count));
        let mut runs: Vec<String> = runs.collect();
        let wanted = json!([counts.iter().sum::<u64>(), 1_000, 0]);
        assert_eq!(read(runs.concat(), ""), wanted, "{banner}");
        runs.insert(random.usize(1..=runs.len()), run("db", "198.51.100.1", 5));
        assert_eq!(read(runs.concat(), &hint(runs.concat(), "", "like ")), wanted, "{banner}");
    }
}

#[test]
fn a_table_gives_each_pair_of_source_and_target() {
    let mut random = Rng::with_seed(1);
    for (header, prefix) in [
        ("source,target", "db-"),
        ("src_ip,dst_ip", "192.0.2."),
        ("from,to", "2001:db8::"),
        ("Client,Server", "10.0.0."),
    ] {
        let (hosts, rounds, start) = (random.u64(3..5), random.u64(30..50), random.u64(5..20));
        let mut table = format!("time,{header},rtt_ms\n");
        for round in 0..rounds {
            // Each host is a source and a target. Only the first pair fails, and in one direction.
            let pairs = (1..=hosts).flat_map(|from| (1..=hosts).map(move |to| [from, to]));
            let is_lost = |pair: &[u64; 2]| *pair == [1, 2] && (start..start + 6).contains(&round);
            for [from, to] in pairs.filter(|pair| pair[0] != pair[1] && !is_lost(pair)) {
                writeln!(table, "{round},{prefix}{from},{prefix}{to},20").expect("in memory");
            }
        }
        let flags = hint(&table, "", "like ");
        assert_eq!(read(&table, &flags), json!([rounds - 6, 7_000, 0]), "{flags}");
        let back = flags
            .replace(&format!("{prefix}1"), "@")
            .replace(&format!("{prefix}2"), &format!("{prefix}1"));
        assert_eq!(
            read(&table, &back.replace('@', &format!("{prefix}2"))),
            json!([rounds, 1_000, 0])
        );
        // With only the source, the next hint names the target.
        let (source, _) = flags.rsplit_once(" --host").expect("two flags");
        assert!(hint(&table, source, "choose one: add ").starts_with("--host "));
    }
}

#[test]
fn an_error_names_only_flags_that_can_be_its_cause() {
    let ping = |times: [&str; 3]| {
        let line = |(number, time)| format!("{time} from a: icmp_seq={number} ttl=5 time=1 ms\n");
        (1..).zip(times).map(line).collect::<Vec<_>>().concat()
    };
    let dated = "time\n2026-01-01 10:00:00\n2026-01-01 10:00:01\n2026-01-01 10:00:02\n";
    for (input, flags, wanted, wrong) in [
        (format!("{dated}2026-03-01 10:00:00\n"), "", "Correct the date", "--unit"),
        ("time\n1\n2\n3\n9000000\n".to_owned(), "", "--unit", "date"),
        ("time\n10:00:00\n10:00:00\n".to_owned(), "", "--period", "--unit"),
        (ping(["[7.0]"; 3]), "", "--period", "--unit"),
        (ping(["[9.0]", "[8.0]", "[7.0]"]), "", "Sort the lines", "--sequence"),
        ("sent,rtt\n1,20\n2,21\n".to_owned(), "", "--delay-unit ms", " --unit"),
        ("host,time\na,1\nb,1\n".to_owned(), "--host c", "no row fits --host c", "too few"),
        ("host,time\na,1\nb,1\n".to_owned(), "--host a --host b", "--ignore host", "too few"),
    ] {
        let (is_read, said, _) = run_on(&input, &format!("traces show in {flags}"));
        assert!(!is_read && said.contains(wanted) && !said.contains(wrong), "{input}{said}");
    }
}

/// Returns a minute of probes, by their times of sending. Some are slow, and six have `marks`.
fn times_and_delays(marks: &[&str]) -> String {
    let mut marks = marks.iter().cycle();
    let mut table = "time,delay\n".to_owned();
    for second in 0..60 {
        let delay = match second {
            20..26 => marks.next().expect("a mark"),
            _ if second % 7 == 3 => "0.9",
            _ => "0.02",
        };
        writeln!(table, "{},{delay}", 1_700_000_000 + second).expect("memory");
    }
    table
}

#[test]
fn no_hint_to_ignore_the_delays_drops_their_losses() {
    for marks in [&["inf"][..], &[""], &["-1"], &["inf", "timeout", "-1"]] {
        let table = times_and_delays(marks);
        let hint = hint(&table, "", "time of arrival, use ");
        let flags = hint.strip_suffix(", without --delay").expect(&hint);
        assert_eq!(read(&table, flags), json!([54, 7_000, 0]), "{flags}");
    }
    let without_losses = times_and_delays(&["0.02"]);
    assert_eq!(hint(without_losses, "", "of arrival, use "), "--ignore delay, without --delay");
    let said = run_on(times_and_delays(&["-1", "-2", "-3", "-4"]), "traces show in").1;
    assert!(said.contains("this reading is right") && !said.contains("--ignore"), "{said}");
}

#[test]
fn no_hint_to_ignore_a_status_drops_its_losses() {
    let mut table = "time,status\n".to_owned();
    for second in 0..60 {
        let status = match second {
            20..26 => "timeout",
            40 => "cached",
            _ => "ok",
        };
        writeln!(table, "{},{status}", 1_700_000_000 + second).expect("memory");
    }
    let flags = hint(&table, "", "If it does not matter, add ");
    assert_eq!(read(&table, &flags), json!([54, 7_000, 0]), "{flags}");
}

#[test]
fn a_date_in_an_unknown_form_is_named_as_the_cause() {
    let table = |form: &str| -> String {
        let time = |second: i64| Timestamp::from_second(1_676_454_496 + second).expect("in range");
        let rows = (0..60).map(|second| format!("{},0.02\n", time(second).strftime(form)));
        std::iter::once("time,delay\n".to_owned()).chain(rows).collect()
    };
    for form in ["%d-%m-%Y-%H-%M-%S", "%Y_%m_%d_%H_%M_%S", "%Y%m%dT%H%M%S", "%F %H.%M.%S"] {
        for flags in ["", "--arrival time"] {
            let (is_read, said, _) = run_on(table(form), &format!("traces show in {flags}"));
            assert!(!is_read && said.contains("is a date in an unknown form"), "{said}");
            assert!(!said.contains("add --"), "{said}");
        }
    }
    assert_eq!(read(table("%d-%m-%Y %T"), ""), json!([60, 1_000, 0]));
    for no_date in ["slow", "10.1.20.4", "1.5x"] {
        let said = run_on(format!("time\n0.5\n0.7\n{no_date}\n0.9\n"), "traces show in").1;
        assert!(said.contains("is not a decimal number"), "{said}");
    }
}
