//! Goal: a time stamp takes no cell that is not its own, and no measurement is taken for a clock.

use fastrand::Rng;
use jiff::Timestamp;
use serde_json::json;

use crate::hints::{hint, read, rounded};
use crate::{run_on, seeds};

/// What `date` prints by default in several locales and zones, and what C's `ctime` prints.
const DATE_FORMS: [&str; 7] = [
    "%a %b %e %T UTC %Y",
    "%a %b %e %T CEST %Y",
    "%a %b %e %T +03 %Y",
    "%a %b %e %I:%M:%S %p UTC %Y",
    "%a %e %b %T BST %Y",
    "%a %d %b %Y %I:%M:%S %p UTC",
    "%a %b %e %T %Y",
];

/// A header, the row of an answered probe, and that of a lost one. `@` stands for the stamp.
const LAYOUTS: [[&str; 3]; 10] = [
    ["", "@ up", "@ down"],
    ["", "@: host is up", "@: timeout"],
    ["", "[@] OK", "[@] FAIL"],
    ["", "@ - db1 alive", "@ - db1 unreachable"],
    ["", "@ ok peer=db1", "@ timeout peer=db1"],
    ["time,status\n", "@,up", "@,down"],
    ["time;status;host\n", "@;ok;db1", "@;failed;db1"],
    ["host\ttime\tsuccess\n", "db1\t@\t1", "db1\t@\t0"],
    ["time,rtt_ms\n", "\"@\",12.5", "\"@\","],
    ["time,result,rtt_ms\n", "@,ok,12.5", "@,timeout,50"],
];

fn stamp(form: &str, unix_s: i64) -> String {
    Timestamp::from_second(unix_s).expect("in range").strftime(form).to_string()
}

/// Asserts that a log with one blackout at a random moment is read right, and without a doubt.
fn assert_blackout_is_read(form: &str, [header, answered, lost]: [&str; 3], random: &mut Rng) {
    let start_s = random.i64(1_600_000_000..1_800_000_000);
    let (count, first_lost, losses) = (random.i64(60..120), random.i64(5..40), random.i64(1..9));
    let row = |second: i64| {
        let is_lost = (first_lost..first_lost + losses).contains(&second);
        let layout = if is_lost { lost } else { answered };
        layout.replace('@', &stamp(form, start_s + second)) + "\n"
    };
    let file = header.to_owned() + &(0..count).map(row).collect::<String>();
    assert_eq!(read(&file, ""), json!([count - losses, (losses + 1) * 1_000, 0]), "{file}");
}

#[test]
fn the_word_or_column_after_the_stamp_of_date_marks_losses() {
    for seed in 0..seeds(1, 10) {
        let mut random = Rng::with_seed(seed);
        for form in DATE_FORMS {
            for layout in LAYOUTS {
                assert_blackout_is_read(form, layout, &mut random);
            }
        }
    }
}

/// Returns a table with a probe each second. Its `row` has `@` for the stamp, `#` for the number
/// and `~` for the round trip.
fn round_trips(header: &str, row: &str, count: i64, random: &mut Rng) -> String {
    let (least_ms, decimals) = (random.f64() * 80.0 + 2.0, random.usize(0..4));
    let row = |number: i64| {
        let round_trip_ms = least_ms + random.f64().powi(3) * 30.0;
        row.replace('@', &stamp("%F %T", 1_700_000_000 + number))
            .replace('#', &number.to_string())
            .replace('~', &format!("{round_trip_ms:.decimals$}"))
            + "\n"
    };
    header.to_owned() + &(1..=count).map(row).collect::<String>()
}

#[test]
fn round_trips_under_the_name_of_a_clock_are_refused_with_the_flag_that_reads_them() {
    let layouts = [
        ("date,icmp_seq,time\n", "@,#,~", "time"),
        ("seq;ttl;Time\n", "#;57;~", "Time"),
        ("bytes\ticmp_seq\ttime_ms\n", "64\t#\t~", "time_ms"),
        ("when,host,t\n", "@,db1,~ ms", "t"),
        ("seq,received\n", "#,~", "received"),
        ("time\n", "~", "time"),
        ("", "seq=# time=~", "time"),
    ];
    for seed in 0..seeds(1, 10) {
        let mut random = Rng::with_seed(seed);
        for (header, row, column) in layouts {
            let count = random.i64(60..300);
            let file = round_trips(header, row, count, &mut random);
            let (is_read, said, _) = run_on(&file, "traces show in");
            assert!(!is_read && said.contains(&format!("--arrival {column}\n")), "{said}\n{file}");
            let flags = hint(&file, "", "or delays, add ") + " --delay-unit ms --period 1s";
            assert_eq!(rounded(read(&file, &flags), 100), json!([count, 1_000, 0]), "{file}");
        }
    }
}

#[test]
fn a_lost_probe_among_such_round_trips_leads_to_the_same_flag() {
    for word in ["", "timeout", "-1"] {
        let file = round_trips("seq,time\n", "#,~", 100, &mut Rng::with_seed(1));
        let file = format!("{file}101,{word}\n102,20\n");
        let flags = hint(&file, "", "or delays, add ") + " --delay-unit ms --period 1s";
        assert_eq!(rounded(read(&file, &flags), 1_000), json!([101, 2_000, 0]), "{word}");
    }
}

#[test]
fn a_real_clock_is_read_with_reordered_rows() {
    for seed in 0..seeds(3, 30) {
        let mut random = Rng::with_seed(seed);
        let count = random.usize(60..300);
        let table = |order: &[usize], start_s: usize| {
            let row = |number: &usize| format!("{number},{}.5\n", start_s + number);
            "seq,time\n".to_owned() + &order.iter().map(row).collect::<String>()
        };
        let mut order: Vec<usize> = (1..=count).collect();
        for _ in 0..random.usize(1..=count / 10) {
            let place = random.usize(1..count);
            order.swap(place - 1, place);
        }
        assert_eq!(read(table(&order, 0), "")[0], count, "a few rows");

        // Only a flag or Unix times show that this column is a clock.
        order.sort_unstable();
        order.as_chunks_mut::<2>().0.iter_mut().for_each(|pair| pair.reverse());
        assert!(!run_on(table(&order, 0), "traces show in").0);
        assert_eq!(read(table(&order, 0), "--arrival time")[0], count, "with the flag");
        assert_eq!(read(table(&order, 1_700_000_000), "")[0], count, "Unix times");
    }
}

#[test]
fn the_clock_of_one_host_is_judged_without_the_rows_of_others() {
    let rows = |second: u32| format!("{second}.08,far\n{second}.01,near\n");
    let table = "time,host\n".to_owned() + &(0..100).map(rows).collect::<String>();
    assert_eq!(read(table, "--host near"), json!([100, 1_000, 0]));
}
